//! Tests of `squall init --compose`. `.ci/images/compose.sh` compares its syntax with Compose's.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod runs;

use crate::support::{binary, command, expect_exit, files_below, root, text};
use serde_yaml::Value as Yaml;
use std::{fs, os::unix::process::CommandExt, path::Path, process::Output};
use tempfile::TempDir;

fn project(files: &[(&str, &str)]) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    for (name, contents) in files {
        fs::write(dir.path().join(name), contents).unwrap();
    }
    dir
}

/// Runs Squall with container engines that have no images.
pub fn squall(dir: &Path, args: &[&str]) -> Output {
    let tools = root().join("sim/cli/tests/compose/tools");
    let path = format!("{}:{}", tools.display(), std::env::var("PATH").unwrap());
    let mut squall = command(binary());
    squall.arg0("squall").args(args).env("PATH", path);
    squall.current_dir(dir).output().unwrap()
}

fn init(dir: &TempDir, options: &[&str]) -> Output {
    squall(
        dir.path(),
        &[&["init", "--compose", "compose.yaml"], options].concat(),
    )
}

const SHOP: &str = "name: shop
x-app: &app
  build: .
  restart: unless-stopped
  environment: { ANYTHING: a-literal-value }
services:
  web:
    <<: *app
    command: serve --token another-literal
    ports: ['80:80']
    volumes: ['files:/files', './.env:/conf:ro', '.:/app']
    depends_on: { db: { condition: service_healthy }, migrate: { condition: service_completed_successfully } }
  migrate: { <<: *app, restart: 'no', volumes: ['files:/files:ro'], tty: true }
  db:
    image: db:${DB_TAG:-1}
    ports: ['5433:5432']
    healthcheck: { test: check third-literal, interval: 2s }
    stop_signal: SIGINT
    tmpfs: /run
    x-squall: { cache: true }
  admin: { image: admin, privileged: true, profiles: [tools] }
volumes: { files: }
";

/// Returns the roles that the project in `dir` has now.
fn roles(dir: &Path) -> Yaml {
    serde_yaml::from_str(&expect_exit(&squall(dir, &["list", "roles"]), 0)).unwrap()
}

fn yaml(text: &str) -> Yaml {
    serde_yaml::from_str(text).unwrap()
}

fn append(path: &Path, text: &str) {
    fs::write(path, fs::read_to_string(path).unwrap() + text).unwrap();
}

const SHOP_ROLES: &str = r#"
web:
  service: web
  image: shop-web
  count: 1
  ports: { client: 80 }
  publish: { "8080": 80 }
  volumes: { "/files": { shared: files }, "/app": { from: ".." } }
  mounts: { "/conf": "../.env" }
  depends_on: { db: healthy, migrate: completed }
  restart: always
migrate:
  service: migrate
  image: shop-migrate
  count: 1
  job: true
  volumes: { "/files": { shared: files, read_only: true } }
  stdin_open: true
db:
  service: db
  image: "db:1"
  count: 1
  cache: true
  clients: false
  ports: { client: 5432 }
  publish: { "5433": 5432 }
  volumes: { "/run": memory }
  health: { interval: 2s }
  stop: { signal: SIGINT }
"#;

#[test]
fn services_become_roles_without_their_variables_and_commands() {
    let dir = project(&[
        ("compose.yaml", SHOP),
        (
            "compose.override.yaml",
            "services: { web: { ports: !override ['$WEB_PORT:80'] } }",
        ),
        (".env", "\u{feff}export WEB_PORT='8080' # text\r\n"),
    ]);
    let summary = expect_exit(&init(&dir, &["chaos"]), 0);
    for part in [
        "docker compose -f compose.yaml -f compose.override.yaml build web migrate\n",
        "no program gets a terminal",
        "are left out: admin.",
    ] {
        assert!(summary.contains(part), "{part}: {summary}");
    }
    let root = dir.path().join("chaos");
    let system = fs::read_to_string(root.join("system.yaml")).unwrap();
    assert!(
        !system.contains("\nnodes:") && !system.contains("literal"),
        "{system}"
    );
    assert_eq!(roles(&root), yaml(SHOP_ROLES));
    expect_exit(&squall(&root, &["lint"]), 0);
}

const APP: &str = "services:
  app:
    image: app:1
    ports: ['80:80']
    user: ${WHO}
    volumes: ['./${MODE}.conf:/conf:ro', './sql:/sql:ro', '/etc/passwd:/etc/passwd:ro']
";

const APP_FILES: [(&str, &str); 4] = [
    ("compose.yaml", APP),
    (".env", "WHO=a\nMODE=safe\n"),
    ("safe.conf", ""),
    ("fast.conf", ""),
];

/// The edits that change the project of [`APP_FILES`] without touching `compose.yaml`.
const EDITS: [(&str, &str); 4] = [
    (".env", "WHO=b\nMODE=safe\n"),
    (".env", "WHO=a\nMODE=fast\n"),
    ("sql", ""),
    ("compose.override.yaml", "services: { app: { init: true } }"),
];

#[test]
fn a_mount_that_only_an_unshared_write_could_fill_is_rejected() {
    let compose = |volumes: &str| {
        format!(
            "services:\n  app: {{ image: a, ports: ['80:80'], volumes: [{volumes}] }}\n  \
             proxy: {{ image: b, volumes: ['./static:/static:ro'] }}\n"
        )
    };
    let output = init(&project(&[("compose.yaml", &compose("'.:/app'"))]), &[]);
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success());
    assert!(errors.contains("`proxy` would always find"), "{errors}");
    let shared = compose("'.:/app', './static:/app/static'");
    expect_exit(&init(&project(&[("compose.yaml", &shared)]), &[]), 0);
}

#[test]
fn each_command_reads_the_compose_files_again() {
    let dir = project(&APP_FILES);
    expect_exit(&init(&dir, &[]), 0);
    let first = &roles(dir.path())["app"];
    assert_eq!(
        first["mounts"],
        yaml("{ /conf: ./safe.conf, /etc/passwd: .../passwd }")
    );
    let expected = [
        ("user", "b"),
        ("mounts", "{ /conf: ./fast.conf, /etc/passwd: .../passwd }"),
        (
            "mounts",
            "{ /conf: ./fast.conf, /sql: ./sql, /etc/passwd: .../passwd }",
        ),
        ("init", "true"),
    ];
    for ((name, contents), (key, value)) in EDITS.into_iter().zip(expected) {
        fs::write(dir.path().join(name), contents).unwrap();
        assert_eq!(roles(dir.path())["app"][key], yaml(value), "{name}");
    }
    append(
        &dir.path().join("compose.yaml"),
        "  added: { image: other }\n",
    );
    assert_eq!(roles(dir.path())["added"]["image"], "other");
    expect_exit(&squall(dir.path(), &["lint"]), 0);
}

#[test]
fn a_system_file_that_repeats_its_services_notices_when_it_is_stale() {
    // `init` of 75e0ba9b wrote these keys.
    let system = "format: 1
name: app
compose: { files: [./compose.yaml], checksum: \"822ef2ad\" }
nodes:
  app:
    service: app
    image: app:1
    count: 1
    ports: { client: 80 }
    publish: { 80: 80 }
    user: a
    volumes: { /sql: { read_only: true } }
    mounts: { /conf: ./safe.conf, /etc/passwd: /etc/passwd }
";
    let reasons = [
        "a variable has changed `user` of `app`",
        "a variable has changed `/conf` of `app`",
        "`app` does not mount sql, which now exists",
        "it ignores compose.override.yaml",
    ];
    for ((name, contents), reason) in EDITS.into_iter().zip(reasons) {
        let dir = project(&[&APP_FILES[..], &[("system.yaml", system)]].concat());
        let lint = || squall(dir.path(), &["lint", "system.yaml"]);
        let fresh = text(&lint().stderr);
        assert!(
            !fresh.contains("stale") && !fresh.contains("error"),
            "{fresh}"
        );
        fs::write(dir.path().join(name), contents).unwrap();
        let output = lint();
        expect_exit(&output, 0);
        assert!(
            text(&output.stderr).contains(&format!("is stale: {reason};")),
            "{output:?}"
        );
    }
}

#[test]
fn the_system_file_holds_the_choices_and_overrides_parts_of_roles() {
    let dir = project(&[
        ("compose.yaml", SHOP),
        ("compose.override.yaml", "services: { web: { init: true } }"),
        (".env", ""),
    ]);
    let choices = "--no-override --profile tools --skip admin --cache web --port 5433";
    expect_exit(&init(&dir, &Vec::from_iter(choices.split(' '))), 0);
    let chosen = roles(dir.path());
    let of_web = ["cache", "clients", "init"].map(|it| chosen["web"][it].as_bool());
    assert_eq!(of_web, [Some(true), Some(false), None]);
    assert!(chosen.get("admin").is_none());

    let path = dir.path().join("system.yaml");
    let system = fs::read_to_string(&path).unwrap();
    let changes = "db: { health: { retries: 9 }, stop: ~, mounts: { /run: . } }";
    fs::write(
        &path,
        system.replace("\nnodes:", &format!("\nnodes:\n  {changes}")),
    )
    .unwrap();
    let db = &roles(dir.path())["db"];
    assert_eq!(db["health"], yaml("{ interval: 2s, retries: 9 }"));
    assert_eq!(db["mounts"], yaml("{ /run: . }"));
    assert!(db.get("stop").or(db.get("volumes")).is_none(), "{db:?}");

    for (from, to, message) in [
        ("\"web\":", "wbe:", "no service `wbe` runs"),
        (
            "{ cache: true }",
            "{ publish: { 5433: 1 } }",
            "the port 5433 is published twice",
        ),
        (
            "{ cache: true }",
            "{ publish: { sql: 1 } }",
            "must be a number from 1 to 65535",
        ),
        (
            "{ cache: true }",
            "{ service: web }",
            "`skip` has no effect if a role has a `service`",
        ),
        (
            "port: 5433",
            "checksum: a",
            "`checksum` has no effect unless",
        ),
        (
            "[\"admin\"]",
            "[amdin]",
            "`compose.skip`: the top-level `services` has no `amdin`",
        ),
        (
            "[\"admin\"]",
            "[]",
            "compose.yaml:21: `privileged` of `admin` is not supported",
        ),
    ] {
        let source = system.replace(from, to).replace(
            "override_file: false, profiles: [\"tools\"], skip: [\"admin\"]",
            "skip: [admin]",
        );
        fs::write(&path, source).unwrap();
        let errors = text(&squall(dir.path(), &["lint"]).stderr);
        assert!(errors.contains(message), "{message}: {errors}");
    }
}

#[test]
fn a_missing_image_is_reported_with_the_command_that_provides_it() {
    let services =
        "name: shop\nservices: { web: { build: ., ports: [80] }, kv: { image: 'no-such-kv:1' } }";
    let dir = project(&[("compose.yaml", services), (".gitignore", "target")]);
    let summary = expect_exit(&init(&dir, &[]), 0);
    assert!(summary.contains("pass --cache SERVICE"), "{summary}");
    let ignored = fs::read_to_string(dir.path().join(".gitignore")).unwrap();
    assert_eq!(ignored, "target\nreports/\n");

    let build = "docker compose -f compose.yaml build web";
    for (args, code) in [(&["lint"][..], 0), (&["run", "scenarios/faults.yaml"], 2)] {
        let output = squall(dir.path(), args);
        expect_exit(&output, code);
        let errors = text(&output.stderr);
        assert!(
            errors.contains(&format!("Build it with `{build}`")),
            "{errors}"
        );
        assert!(!errors.contains("docker://shop-web"), "{errors}");
    }

    let line = "night init --scheduler github --release https://example.org/squall.tar.gz";
    let output = squall(dir.path(), &Vec::from_iter(line.split(' ')));
    expect_exit(&output, 0);
    let is_warning = |line: &str| line.starts_with("warning") && line.contains("shop-web");
    assert!(!text(&output.stderr).lines().any(is_warning), "{output:?}");
    let workflow = fs::read_to_string(&files_below(&dir.path().join(".github"))[0]).unwrap();
    assert!(
        workflow.contains(build) && workflow.contains("docker pull no-such-kv:1"),
        "{workflow}"
    );
}

#[test]
fn a_key_that_cannot_work_is_rejected_with_its_line() {
    for (line, message) in [
        (
            "volumes: ['./docker.sock:/s']",
            "docker.sock cannot be mounted",
        ),
        (
            "network_mode: host",
            "`network_mode: host` of `web` is not supported",
        ),
        ("privileged: true", "`privileged` of `web` is not supported"),
        (
            "networks: { default: { ipv4_address: 10.1.1.1 } }",
            "Squall assigns the addresses",
        ),
        ("enviroment: []", "did you mean `environment`?"),
        ("x-squall: { cach: true }", "did you mean `cache`?"),
        ("image: other", "`image` appears twice"),
        ("ports: ['80:http']", "found `80:http`"),
        (
            "ports: ['80:80', '80:81']",
            "the port 80 is published twice",
        ),
        ("user: ${WEB_USER:?}", "the variable WEB_USER needs a value"),
        ("command: a 'b", "unclosed quotation mark"),
        ("extra_hosts: ['db:far']", "found `db:far`"),
        ("env_file: none.env", "none.env is missing"),
        ("depends_on: [db]", "`services` has no `db`"),
        ("extends: web", "`extends` is circular"),
    ] {
        let dir = project(&[(
            "compose.yaml",
            &format!("services:\n  web:\n    image: web\n    {line}\n"),
        )]);
        let output = init(&dir, &[]);
        expect_exit(&output, 2);
        let errors = text(&output.stderr);
        assert!(
            errors.contains("compose.yaml:4: ") && errors.contains(message),
            "{errors}"
        );
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }
}

#[test]
fn an_error_in_a_file_of_variables_does_not_quote_it() {
    let growing = "GROWS=hunter2\n".to_string() + &"GROWS=$GROWS$GROWS\n".repeat(60);
    for (variables, place) in [
        ("\nA='hunter2\n", ".env:2: "),
        ("hunter2!\n", ".env:1: "),
        (&growing, ".env:19: "),
    ] {
        let dir = project(&[("compose.yaml", SHOP), (".env", variables)]);
        let errors = text(&init(&dir, &[]).stderr);
        assert!(
            errors.contains(place) && !errors.contains("hunter2"),
            "{errors}"
        );
    }
}

#[test]
fn a_kubernetes_job_does_not_embed_the_variables() {
    let dir = project(&[
        (
            "compose.yaml",
            "services: { web: { image: ./web.tar, ports: [80] } }",
        ),
        (".env", "A=b"),
    ]);
    expect_exit(&init(&dir, &[]), 0);
    let line = "night init --scheduler kubernetes --install true --release https://example.org/squall.tar.gz";
    let output = squall(dir.path(), &Vec::from_iter(line.split(' ')));
    let errors = text(&output.stderr);
    assert!(errors.contains("ConfigMap must not hold .env"), "{errors}");
}
