//! Tests of the first steps with a store: the protocol that `init` finds, and the service's tools in
//! commands. The stages `binaries` and `systems/stores` of CI test the clients on real servers.

mod responses;

use crate::support::{expect_exit, squall};
use std::{fs, os::unix::fs::PermissionsExt, path::Path};

fn write_program(path: &Path, text: &str) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, text).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
}

#[test]
fn every_command_finds_the_services_tools_where_the_service_sees_them() {
    let dir = tempfile::tempdir().unwrap();
    let at = |name: &str| dir.path().join(name);
    write_program(
        &at("install/bin/store"),
        "#!/usr/bin/perl\nuse IO::Socket;\n$server = IO::Socket::INET->new(LocalPort => 80, Listen => 5);\n\
         print { $server->accept } qq(hello) while 1;\n",
    );
    write_program(
        &at("install/bin/ctl"),
        "#!/bin/sh\n[ $0 = /opt/service/bin/ctl ]\n",
    );
    write_program(&at("form.sh"), "#!/bin/sh\nctl && neighbour\n");
    write_program(
        &at("neighbour"),
        "#!/bin/sh\n[ $0 = /opt/command/bin/neighbour ]\n",
    );
    let system = "format: 1\nname: s\nbinary: ./install/bin/store\n\
        setup: [{ run: [./form.sh] }, { run: [ctl] }, { run: [sh, -c, ctl] }]\n\
        checks: { ok: { run: [ctl] } }\n\
        ports: { client: 80 }\ncommands: { load: { run: [bash, -c, 'ctl && cat </dev/tcp/n1/80'] } }\n";
    fs::write(at("system.yaml"), system).unwrap();
    let scenario = "format: 1\nname: s\ncluster: { nodes: 1 }\nduration: 1s\n\
        workloads: [commands: { clients: 1, think: 500ms }]\n";
    fs::write(at("s.yaml"), scenario).unwrap();
    expect_exit(
        &squall(dir.path(), &["run", "s.yaml", "--system", "system.yaml"]),
        0,
    );
}

#[test]
fn init_writes_the_protocol_and_the_port_that_the_program_uses() {
    let dir = tempfile::tempdir().unwrap();
    let server = "#!/usr/bin/perl\nuse IO::Socket::INET;\nmkdir '/tmp/db';\n\
        my $server = IO::Socket::INET->new(LocalPort => 7000, Listen => 5);\n\
        while (my $client = $server->accept) { /^PING/ and print $client qq(+PONG\\r\\n) while <$client> }\n";
    write_program(&dir.path().join("server"), server);
    write_program(&dir.path().join("broken"), "#!/bin/sh\nexit 3\n");
    for (project, options, output, keys) in [
        (
            "a",
            "./server",
            "speaks `redis` on port 7000.\nNote: the program writes \"/tmp/db\"",
            ["protocol: redis", "client: 7000"],
        ),
        (
            "b",
            "./server --client mysql",
            "Wrote",
            ["protocol: mysql", "client: 3306"],
        ),
        (
            "c",
            "./broken",
            "it did not start",
            ["protocol: http", "client: 8080"],
        ),
    ] {
        let line = format!("init {project} --binary {options}");
        let summary = expect_exit(&squall(dir.path(), &Vec::from_iter(line.split(' '))), 0);
        assert!(summary.contains(output), "{summary}");
        let system = fs::read_to_string(dir.path().join(project).join("system.yaml")).unwrap();
        assert!(keys.iter().all(|it| system.contains(it)), "{system}");
        expect_exit(&squall(&dir.path().join(project), &["lint"]), 0);
    }
}
