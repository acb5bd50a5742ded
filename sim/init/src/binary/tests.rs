//! Tests of the files that `create_for_binary` writes. The `binaries` stage of CI runs them.

use super::*;
use std::{fs, os::unix::fs::PermissionsExt as _};

/// Returns a directory with the executable `app/bin/My_Server`, and that service.
fn service() -> (tempfile::TempDir, Service) {
    let dir = tempfile::tempdir().unwrap();
    let app = dir.path().join("app");
    fs::create_dir_all(app.join("bin")).unwrap();
    fs::write(app.join("app.conf"), "").unwrap();
    fs::write(app.join("bin/My_Server"), "#!/bin/sh\n").unwrap();
    fs::set_permissions(app.join("bin/My_Server"), fs::Permissions::from_mode(0o755)).unwrap();
    let mut service = Service::new("bin/My_Server", "2030-01-02");
    service.working_dir = app;
    (dir, service)
}

fn system_file(dir: &Path, service: &Service) -> String {
    create_for_binary(dir, service, &Backing::default()).unwrap();
    fs::read_to_string(dir.join("system.yaml")).unwrap()
}

#[test]
fn paths_are_relative_to_the_system_file() {
    let (dir, mut service) = service();
    service.args = ["--config=app.conf", "bin", "{id}"]
        .map(String::from)
        .to_vec();
    let beside = system_file(&service.working_dir, &service);
    let expected = r#"binary: "./bin/My_Server"
args: ["--config={system_dir}/app.conf", "bin", "{id}"]
# env"#;
    assert!(beside.contains(expected), "{beside}");
    assert!(beside.contains("name: \"my-server\"\n"), "{beside}");

    let elsewhere = system_file(&dir.path().join("tests/chaos"), &service);
    let expected = r#"binary: "../../app/bin/My_Server"
args: ["--config=/mnt/1/app.conf", "bin", "{id}"]
mounts: { /mnt/1: "../../app" }
"#;
    assert!(elsewhere.contains(expected), "{elsewhere}");
}

#[test]
fn a_python_client_replaces_the_templates_only_on_request() {
    let (dir, mut service) = service();
    for (has_python_client, protocol) in [(false, "http"), (true, "json-lines")] {
        service.has_python_client = has_python_client;
        let project = dir.path().join(protocol);
        let file = system_file(&project, &service);
        assert!(
            file.contains(&format!("\nprotocol: {protocol}\n")),
            "{file}"
        );
        assert_eq!(project.join("client.py").exists(), has_python_client);
    }
}

#[test]
fn arguments_stay_text() {
    let (dir, mut service) = service();
    service.args = vec!["a\"\\\nprotocol: @PORT@".to_string()];
    let file = system_file(dir.path(), &service);
    assert!(
        file.contains(r#"args: ["a\"\\\u000aprotocol: @PORT@"]"#),
        "{file}"
    );
}

#[test]
fn an_interpreter_is_found_in_path_and_its_script_names_the_system() {
    let (dir, mut service) = service();
    service.binary = "sh".into();
    service.args = ["-e", "bin/My_Server", "localhost:80"]
        .map(String::from)
        .to_vec();
    let summary = create_for_binary(dir.path(), &service, &Backing::default()).unwrap();
    assert!(
        summary.contains("cannot reach \"localhost:80\""),
        "{summary}"
    );
    let file = fs::read_to_string(dir.path().join("system.yaml")).unwrap();
    assert!(file.contains("name: \"my-server\"\n") && file.contains("binary: \"sh\"\n"));
}

#[test]
fn nothing_is_written_after_an_error() {
    let (dir, mut service) = service();
    service.has_python_client = true;
    fs::write(dir.path().join("client.py"), "mine").unwrap();
    let error = |service: &Service| {
        create_for_binary(dir.path(), service, &Backing::default()).unwrap_err()
    };
    assert!(matches!(error(&service), Error::Exists(_)));
    service.binary = "app.conf".into();
    assert!(matches!(error(&service), Error::NotExecutable(_)));
    service.binary = "no-such-program".into();
    assert!(matches!(error(&service), Error::NoBinary(_)));
    assert!(!dir.path().join("system.yaml").exists());
    assert_eq!(
        fs::read_to_string(dir.path().join("client.py")).unwrap(),
        "mine"
    );
}

#[test]
fn modules_and_class_paths_are_found_in_the_working_directory() {
    let (dir, mut service) = service();
    let python = service.working_dir.join("bin/python3.12");
    fs::copy(service.working_dir.join("bin/My_Server"), &python).unwrap();
    service.binary = python;
    service.args = ["-m", "app", "-cp", "bin:app.conf:bin/*:absent"]
        .map(String::from)
        .to_vec();
    let file = system_file(&dir.path().join("out"), &service);
    let expected = r#""-cp", "/mnt/1/bin:/mnt/1/app.conf:/mnt/1/bin/*:absent"]
mounts: { /mnt/1: "../app" }
env: { PYTHONPATH: "/mnt/1" }
"#;
    assert!(file.contains(expected), "{file}");
}

#[test]
fn pytest_gets_the_working_directory_only_without_a_path() {
    let (dir, service) = service();
    let app = &service.working_dir;
    fs::copy(app.join("bin/My_Server"), app.join("pytest")).unwrap();
    let outside = dir.path().join("test_x.py");
    fs::write(&outside, "").unwrap();
    for (args, expected) in [
        ("-q", r#""-q", "{system_dir}"]"#),
        ("/usr/bin", r#"pytest", "/usr/bin"]"#),
        ("--pyargs app", r#""--pyargs", "app"]"#),
        (outside.to_str().unwrap(), r#"pytest", "/mnt/1/test_x.py"]"#),
    ] {
        let section = existing_test::section(
            app,
            app,
            &format!("./pytest {args}"),
            existing_test::Address::FirstNode,
            &Backing::default(),
        )
        .unwrap();
        assert!(section.contains(expected), "{section}");
    }
}

#[test]
fn a_role_takes_the_number_of_nodes_out_of_the_scenarios() {
    let (dir, service) = service();
    for needs_role in [true, false] {
        let (project, mut backing) = (dir.path().join(needs_role.to_string()), Backing::default());
        backing.needs_role = needs_role;
        create_for_binary(&project, &service, &backing).unwrap();
        let [system, scenario] = ["system.yaml", "scenarios/faults.yaml"]
            .map(|it| fs::read_to_string(project.join(it)).unwrap());
        assert_eq!(
            system.contains("\nnodes:\n  app: { count: 1 }\n"),
            needs_role,
            "{system}"
        );
        assert_eq!(scenario.contains("nodes: 1"), !needs_role, "{scenario}");
    }
}

#[test]
fn a_preparation_without_a_database_runs_on_the_disk_of_the_service() {
    let (_dir, service) = service();
    let backing = |line: &str| Backing {
        prepare: Some(line.to_string()),
        ..Backing::default()
    };
    let dir = &service.working_dir;
    let error = create_for_binary(dir, &service, &backing("a | b")).unwrap_err();
    assert!(
        error.to_string().starts_with("--prepare: it needs a shell"),
        "{error}"
    );
    create_for_binary(dir, &service, &backing("A=1 bin/My_Server app.conf")).unwrap();
    let file = fs::read_to_string(dir.join("system.yaml")).unwrap();
    let prepare = r#"prepare: { run: ["./bin/My_Server", "{system_dir}/app.conf"] }"#;
    assert!(
        file.contains(prepare) && file.contains(r#"env: { A: "1" }"#),
        "{file}"
    );
}
