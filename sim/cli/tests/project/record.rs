//! Records real servers with the clients of a system file.

use super::{KNOWN, Project, SCENARIO, SYSTEM, json};
use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    net::{SocketAddr, TcpListener},
};

/// Starts a store with one register. If it `forgets`, it keeps only the first write.
fn store(forgets: bool) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        let mut value = String::new();
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
            let written = head.first().and_then(|line| line.split(['?', ' ']).nth(2));
            let written = written.filter(|_| head[0].starts_with("PUT"));
            value = written
                .filter(|_| !forgets || value.is_empty())
                .map_or(value, str::to_string);
            let status = if written.is_none() && value.is_empty() {
                404
            } else {
                200
            };
            _ = write!(stream, "HTTP/1.0 {status} -\r\n\r\n{value}");
        }
    });
    address
}

fn project(system: &str) -> Project {
    let project = Project::empty();
    project.write("squall.toml", "format = 1\nsystem = 'system.yaml'\n");
    project.write("system.yaml", system);
    let scenario = SCENARIO.replace("1s", "300ms").replace("50ms", "1ms");
    project.write("scenarios/x.yaml", scenario);
    project
}

#[test]
fn request_templates_reach_a_real_server() {
    let project = project(SYSTEM);
    let address = store(false);
    let headline = format!("VALID  x (seed 0) on serve at {address}\n");
    project.expect("", &format!("record --endpoints {address}"), 0, &headline);

    let record = |code| {
        let line = format!(
            "record --endpoints {} --json --junit out/junit.xml",
            store(true)
        );
        let result = json(&project.run("", &line, code).0);
        assert_eq!(
            (&result["verdict"], &result["system"]),
            (&"invalid".into(), &"serve".into())
        );
        let junit = fs::read_to_string(project.at("out/junit.xml")).unwrap();
        (result["known"].as_bool(), junit.contains("<failure"))
    };
    assert_eq!(record(1), (Some(false), true));
    project.write("known-failures.yaml", KNOWN);
    assert_eq!(record(0), (Some(true), false));
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_client_program_gets_the_real_address() {
    let (nodes, _) = SYSTEM.split_once("protocol:").unwrap();
    let client = "protocol: json-lines\n\
        client: { binary: ./client, args: ['{client_port}', '{param.bug}'], workloads: [register] }\n";
    let project = project(&format!("{nodes}{client}"));
    let script = "#!/bin/sh\nwhile read -r line; do\n  \
        echo '{\"outcome\": \"fail\", \"error\": \"port '$1', bug '$2'\"}'\ndone\n";
    project.install("client", script);
    let scenario = SCENARIO.replace("1s", "100ms") + "clients: { retries: 0 }\n";
    project.write("scenarios/x.yaml", scenario);
    let address = store(false);
    let error = format!("The first error was: port {}, bug none", address.port());
    project.expect(
        "",
        &format!("record --endpoints {address} --set bug=none"),
        4,
        &error,
    );
}
