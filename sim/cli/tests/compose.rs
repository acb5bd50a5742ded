//! Tests of `squall init --compose`. `.ci/images/compose.sh` compares its syntax with Compose's.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod runs;

use crate::support::{expect_exit, squall, text};
use std::{fs, process::Output};
use tempfile::TempDir;

fn project(files: &[(&str, &str)]) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    for (name, contents) in files {
        fs::write(dir.path().join(name), contents).unwrap();
    }
    dir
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

const SHOP_ROLES: &str = r#"nodes:
  web:
    service: web
    image: shop-web
    count: 1
    ports: { client: 80 }
    publish: { 8080: 80 }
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
  db:
    service: db
    image: "db:${DB_TAG:-1}"
    count: 1
    cache: true
    clients: false
    ports: { client: 5432 }
    publish: { 5433: 5432 }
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
        "these keys have no effect: tty (migrate).",
        "share the volume `files`, so it has no disk faults",
        "are left out: admin.",
    ] {
        assert!(summary.contains(part), "{part}: {summary}");
    }
    let root = dir.path().join("chaos");
    let system = fs::read_to_string(root.join("system.yaml")).unwrap();
    assert!(
        system.contains(SHOP_ROLES) && !system.contains("literal"),
        "{system}"
    );
    expect_exit(&squall(&root, &["lint"]), 0);

    // Only a change that the roles would miss is an error.
    fs::write(dir.path().join(".env"), "WEB_PORT=8080\nDB_TAG=2\n").unwrap();
    for (from, to, is_stale) in [
        ("image: db:", "image: other:", true),
        ("'files:/files', ", "", true),
        ("interval: 2s", "interval: 3s", true),
        ("literal", "changed", false),
    ] {
        fs::write(dir.path().join("compose.yaml"), SHOP.replace(from, to)).unwrap();
        let errors = text(&squall(&root, &["lint"]).stderr);
        assert_eq!(
            errors.contains("Compose files have changed"),
            is_stale,
            "{from}: {errors}"
        );
    }

    for (from, to, message) in [
        ("service: db", "service: bd", "`services` has no `bd`"),
        ("5433:", "8080:", "the port 8080 is published twice"),
        ("5433:", "sql:", "must be a number from 1 to 65535"),
        (
            "\ncompose:",
            "\nx-compose:",
            "`service` needs the top-level key `compose`",
        ),
    ] {
        fs::write(root.join("system.yaml"), system.replace(from, to)).unwrap();
        let errors = text(&squall(&root, &["lint"]).stderr);
        assert!(errors.contains(message), "{errors}");
    }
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
