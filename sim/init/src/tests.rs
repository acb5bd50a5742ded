//! Tests of the project files that `create` writes. The `init` stage of CI builds and runs the
//! generated projects.

use super::*;
use std::{fs, path::Path};

const COMMIT: &str = "0123456789abcdef0123456789abcdef01234567";

fn git() -> Source {
    Source::git(Some("git@example.org:team/squall.git"), Some(COMMIT)).unwrap()
}

fn read(dir: &Path, name: &str) -> String {
    fs::read_to_string(dir.join(name)).unwrap()
}

fn write(dir: &Path, name: &str, contents: &str) {
    fs::create_dir_all(dir.join(name).parent().unwrap()).unwrap();
    fs::write(dir.join(name), contents).unwrap();
}

#[test]
fn a_git_source_is_pinned_in_manifests_and_lock_files() {
    let dir = tempfile::tempdir().unwrap();
    create(dir.path(), &git()).unwrap();
    let url = "ssh://git@example.org/team/squall.git";
    for manifest in ["harness/Cargo.toml", "service/Cargo.toml"] {
        assert!(
            read(dir.path(), manifest).contains(&format!("git = \"{url}\", rev = \"{COMMIT}\"")),
            "{manifest}"
        );
    }
    for lock in ["Cargo.lock", "harness/Cargo.lock"] {
        let lock: toml_edit::DocumentMut = read(dir.path(), lock).parse().unwrap();
        let packages = lock["package"].as_array_of_tables().unwrap();
        let host = packages
            .iter()
            .find(|package| package["name"].as_str() == Some("squall-host"))
            .unwrap();
        assert_eq!(
            host["source"].as_str().unwrap(),
            format!("git+{url}?rev={COMMIT}#{COMMIT}")
        );
        let mut local = packages
            .iter()
            .filter(|package| !package.contains_key("source"));
        assert!(
            local.all(|package| matches!(package["name"].as_str(), Some("harness" | "ledger")))
        );
    }
}

#[test]
fn only_the_harness_has_the_simulators_flags() {
    let dir = tempfile::tempdir().unwrap();
    create(dir.path(), &git()).unwrap();
    assert!(read(dir.path(), HARNESS_CONFIG).contains("\"madsim\""));
    assert!(!read(dir.path(), ".cargo/config.toml").contains("rustflags"));
}

#[test]
fn a_checkout_is_referenced_by_a_relative_path() {
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), "my squall/sim/harness/Cargo.toml", "");
    create(
        &dir.path().join("apps/new"),
        &Source::path(&dir.path().join("my squall")).unwrap(),
    )
    .unwrap();
    assert!(
        read(dir.path(), "apps/new/harness/Cargo.toml")
            .contains("path = \"../../../my squall/sim/cli\"")
    );
    assert!(!read(dir.path(), "apps/new/harness/Cargo.lock").contains("git+"));
}

#[test]
fn an_existing_workspace_keeps_its_settings() {
    let dir = tempfile::tempdir().unwrap();
    write(
        dir.path(),
        "Cargo.toml",
        "# Our crates.\n[workspace]\nmembers = [\"*\"]\n",
    );
    write(
        dir.path(),
        ".cargo/config.toml",
        "[alias]\nb = \"build\" # short\n",
    );
    create(dir.path(), &git()).unwrap();
    assert_eq!(
        read(dir.path(), "Cargo.toml"),
        "# Our crates.\n[workspace]\nmembers = [\"*\"]\nexclude = [\"harness\"]\n"
    );
    assert_eq!(
        read(dir.path(), ".cargo/config.toml"),
        format!(
            "[alias]\nb = \"build\" # short\nharness = \"{}\"\n",
            template::ALIAS
        )
    );
    assert!(
        dir.path().join("harness/service/src/lib.rs").exists()
            && !dir.path().join("service").exists()
    );
}

#[test]
fn a_workspace_is_edited_only_if_a_pattern_matches_the_new_directory() {
    let dir = tempfile::tempdir().unwrap();
    let manifest = "[workspace]\nmembers = [\"crates/*\"]\n";
    write(dir.path(), "Cargo.toml", manifest);
    create(&dir.path().join("chaos"), &git()).unwrap();
    assert_eq!(read(dir.path(), "Cargo.toml"), manifest);
    create(&dir.path().join("crates/chaos"), &git()).unwrap();
    assert_eq!(
        read(dir.path(), "Cargo.toml"),
        format!("{manifest}exclude = [\"crates/chaos\"]\n")
    );
}

#[test]
fn a_conflict_leaves_the_project_untouched() {
    for (name, contents, message) in [
        (
            "scenarios/faults.yaml",
            "mine",
            "faults.yaml already exists",
        ),
        (
            ".cargo/config.toml",
            "[alias]\nharness = \"test\"\n",
            "already defined",
        ),
        (".cargo/config.toml", "[alias\n", "line 1"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        write(dir.path(), "Cargo.toml", "[package]\nname = \"app\"\n");
        write(dir.path(), name, contents);
        let error = create(dir.path(), &git()).unwrap_err().to_string();
        assert!(error.contains(message), "{error}");
        assert_eq!(read(dir.path(), name), contents);
        assert!(!dir.path().join("harness").exists());
    }
}

#[test]
fn invalid_arguments_are_rejected() {
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), "notes.txt", "");
    assert!(matches!(
        create(dir.path(), &git()),
        Err(Error::NotEmpty(_))
    ));
    assert!(matches!(
        Source::path(dir.path()),
        Err(Error::NoCheckout(_))
    ));
    assert!(matches!(
        Source::git(Some("https://example.org/s"), Some("main")),
        Err(Error::InvalidCommit(_))
    ));
    for url in [
        "no-such-repository",
        "https://example.org/s?rev=1",
        "https://example.org/a\nb",
    ] {
        assert!(
            matches!(
                Source::git(Some(url), Some(COMMIT)),
                Err(Error::InvalidUrl(_))
            ),
            "{url}"
        );
    }
}
