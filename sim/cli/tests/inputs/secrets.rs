//! An edit of a secret is noticed even if its one-byte checksum stays the same.

use super::{Project, REQUEST, SCENARIO, SWEEP};
use crate::support::{files_below, test_image::TestImage};
use serde_json::json;
use std::fs;

/// The SHA-256 hashes of these values start with the same byte.
const OLD: &str = "password-000000";
const NEW: &str = "password-000011";

/// Another such pair, for the file.
const IN_FILE: [&str; 2] = ["in-a-file-000", "in-a-file-112"];

const UNCERTAIN: &str = "misses 1 edit in 256";

const COMPOSE: &str = "services:
  app: { image: 'app:1', expose: [80], secrets: [pass], environment: [APP_TOKEN] }
secrets: { pass: { file: pass.txt } }
";

#[test]
#[ignore = "unpacks an image; CI runs it"]
fn results_with_other_secrets_are_not_combined_silently() {
    let project = Project::new(&[
        ("compose.yaml", COMPOSE),
        ("pass.txt", IN_FILE[0]),
        (
            "test.sh",
            &format!("#!/bin/bash\n{}", REQUEST.replace("n1", "app")),
        ),
        ("s.yaml", SCENARIO),
    ]);
    project.build_server();
    project.shell("chmod +x test.sh");
    let script = "read pass </run/secrets/pass; exec server 1";
    let image = TestImage::new().program("/usr/bin/server", &project.at("server"));
    let image = image.config("Cmd", json!(["sh", "-c", script]));
    image.write(&project.at("images/app.tar"), "app:1");
    let run = |line: &str, token: &str, computer: &str, code: i32| {
        let cache = project.0.path().join(computer);
        let variables = [
            ("APP_TOKEN", token),
            ("XDG_CACHE_HOME", cache.to_str().unwrap()),
        ];
        let (found, all) = project.run_with(line, &variables);
        assert_eq!(found, code, "{line}: {all}");
        all
    };
    run("init --compose compose.yaml --test ./test.sh", OLD, "a", 0);
    run(SWEEP, OLD, "a", 0);
    assert!(!run("sweep --resume", OLD, "a", 0).contains(UNCERTAIN));
    let all = run("sweep --resume", NEW, "a", 2);
    assert!(
        all.contains("$APP_TOKEN") && !all.contains("checksum"),
        "{all}"
    );
    fs::write(project.at("pass.txt"), IN_FILE[1]).unwrap();
    let all = run("sweep --resume", OLD, "a", 2);
    assert!(
        all.contains("pass.txt") && !all.contains("checksum"),
        "{all}"
    );
    assert!(run("sweep --resume", OLD, "b", 0).contains(UNCERTAIN));

    run(&format!("{SWEEP} --shard 1/2 --reports first"), OLD, "a", 0);
    for (computer, code, part) in [("a", 2, "$APP_TOKEN"), ("b", 0, UNCERTAIN)] {
        run(
            &format!("{SWEEP} --shard 2/2 --reports {computer}"),
            NEW,
            computer,
            0,
        );
        let all = run(&format!("merge first {computer}"), OLD, "a", code);
        assert!(all.contains(part), "{all}");
    }
    for path in files_below(&project.at("first")) {
        let stored = String::from_utf8_lossy(&fs::read(&path).unwrap()).into_owned();
        assert!(
            !stored.contains(OLD) && !stored.contains(IN_FILE[1]),
            "{}",
            path.display()
        );
    }
}
