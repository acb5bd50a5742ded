//! Runs a project from `init --compose`.

use super::{init, project};
use crate::support::{binary, expect_exit, files_below, root, test_image::TestImage, text};
use std::{
    fs,
    io::Read,
    path::Path,
    process::{Command, Output},
};

const COMPOSE: &str = r#"name: pair
services:
  a:
    image: app:$APP_TAG
    command: sh -c 'echo $FROM_DOTENV $$FROM_FILE; cat /run/secrets/*; exec server {a}'
    env_file: a.env
    secrets: [file, inline]
    ports: ["8001:80"]
  b: { image: "app:1", entrypoint: server, command: b, ports: ["8002:80"] }
  idle: { image: "app:1", command: sleep 1000, hostname: "h-${FROM_DOTENV}" }
secrets:
  file: { file: secret.txt }
  inline: { environment: INLINE }
"#;

const TEST: &str = r#"set -e
expect() { exec 3<>"/dev/tcp/$1"; echo >&3; read -r name <&3; [ "$name" = "$2" ]; }
expect localhost/8001 '{a}'
expect 127.0.0.1/8002 b
expect ::1/8002 b
expect b/80 b
"#;

const SCENARIO: &str =
    "format: 1\nname: quiet\nduration: 1s\nworkloads: [commands: { clients: 1, think: 1s }]\n";

const PRIVATE: [(&str, &str); 3] = [
    (
        ".env",
        "APP_TAG=1\nFROM_DOTENV=xyzzy-one\nINLINE=\"xyzzy-two\\n\"\n",
    ),
    ("a.env", "FROM_FILE=xyzzy-three\n"),
    ("secret.txt", "xyzzy-four\n"),
];

fn squall(dir: &Path, line: &str) -> Output {
    let mut command = crate::support::command(binary());
    command
        .env("SQUALL_IMAGE_CACHE", dir.join("cache"))
        .current_dir(dir);
    command.args(line.split(' ')).output().unwrap()
}

fn assert_no_secret(name: &str, bytes: &[u8]) {
    assert!(
        !String::from_utf8_lossy(bytes).contains("xyzzy"),
        "{name} has a secret"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_test_reaches_published_ports_and_nothing_stores_a_secret() {
    let public = [
        ("compose.yaml", COMPOSE),
        ("test.sh", TEST),
        ("quiet.yaml", SCENARIO),
    ];
    let temporary = project(&[public, PRIVATE].concat());
    let (dir, server) = (temporary.path(), temporary.path().join("server"));
    let source = root().join("sim/cli/tests/compose/server.c");
    assert!(
        Command::new("cc")
            .arg(source)
            .arg("-o")
            .arg(&server)
            .status()
            .unwrap()
            .success()
    );
    TestImage::new()
        .program("/usr/bin/server", &server)
        .write(&dir.join("images/app.tar"), "app:1");
    expect_exit(&init(&temporary, &["--test", "bash test.sh"]), 0);
    expect_exit(&squall(dir, "run quiet.yaml --save"), 0);

    let saved = files_below(&dir.join("reports"));
    let log = saved.iter().find(|it| it.ends_with("n1.log")).unwrap();
    let log = fs::read_to_string(log).unwrap();
    for hidden in ["${FROM_DOTENV} ${FROM_FILE}", "${file}", "${INLINE}"] {
        assert!(log.contains(hidden), "{log}");
    }
    for path in saved.iter().chain([&dir.join("system.yaml")]) {
        assert_no_secret(&path.to_string_lossy(), &fs::read(path).unwrap());
    }

    let record = saved.iter().find(|it| it.ends_with("run.json")).unwrap();
    let record = fs::read_to_string(record).unwrap();
    assert!(
        record.contains("\"role b\"") && record.contains("8002"),
        "{record}"
    );

    let run = saved
        .iter()
        .find(|it| it.ends_with("plan.yaml"))
        .unwrap()
        .parent()
        .unwrap();
    let elsewhere = project(&[]);
    let archive = elsewhere.path().join("run.zip");
    expect_exit(
        &squall(
            dir,
            &format!(
                "export {} --portable --out {}",
                run.display(),
                archive.display()
            ),
        ),
        0,
    );
    let mut archive = zip::ZipArchive::new(fs::File::open(archive).unwrap()).unwrap();
    for index in 0..archive.len() {
        let (mut entry, mut bytes) = (archive.by_index(index).unwrap(), Vec::new());
        entry.read_to_end(&mut bytes).unwrap();
        assert_no_secret("the archive", &bytes);
    }

    fs::write(
        dir.join("compose.yaml"),
        COMPOSE.replace("exec server", "exit 3;"),
    )
    .unwrap();
    let failed = squall(dir, "run quiet.yaml");
    let report = text(&failed.stdout) + &text(&failed.stderr);
    assert!(
        report.contains("${INLINE}") && !report.contains("xyzzy"),
        "{report}"
    );

    drop(temporary);
    let replay = || squall(elsewhere.path(), "replay run.zip --run-programs");
    let errors = text(&replay().stderr);
    assert!(errors.contains("copy it to ./.env"), "{errors}");
    for (name, contents) in PRIVATE {
        fs::write(elsewhere.path().join(name), contents).unwrap();
    }
    expect_exit(&replay(), 0);
}

#[test]
fn a_service_has_the_names_and_the_standard_input_that_docker_gives_it() {
    let services = "name: shop
services:
  db: { image: app:1, command: sleep 999, scale: 2 }
  console: { image: app:1, command: cat, stdin_open: true, extra_hosts: ['self.test:127.0.0.1'] }
";
    let system = "format: 1
name: shop
compose: { files: [compose.yaml] }
checks: { names: { on: console, run: [getent, ahostsv4, shop-db-2, self.test, db.shop_default] }, own: { on: console, run: [getent, hosts, self.test] } }
";
    let idle = "format: 1\nname: idle\nduration: 1s\nworkloads: []\n";
    let temporary = project(&[
        ("compose.yaml", services),
        ("system.yaml", system),
        ("idle.yaml", idle),
    ]);
    let dir = temporary.path();
    TestImage::new()
        .tools(&["getent"])
        .write(&dir.join("images/app.tar"), "app:1");
    expect_exit(&squall(dir, "run idle.yaml --system system.yaml --save"), 0);
    let saved = files_below(&dir.join("reports"));
    let log = fs::read_to_string(saved.iter().find(|it| it.ends_with("n3.log")).unwrap()).unwrap();
    assert!(!log.contains("fd00:"), "{log}");
    let found = log.lines().filter(|it| it.contains("STREAM"));
    let addresses = found.filter_map(|line| {
        line.split(' ')
            .rfind(|it| it.starts_with("10.0.") || it.starts_with("127."))
    });
    assert_eq!(
        Vec::from_iter(addresses),
        ["10.0.0.2", "127.0.0.1", "10.0.0.1"],
        "{log}"
    );
}
