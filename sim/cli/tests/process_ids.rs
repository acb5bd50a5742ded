//! The process ids of programs that run outside a container.

use crate::support::{expect_exit, squall};
use std::{collections::BTreeSet, fs};
use tempfile::tempdir;

const SYSTEM: &str = r#"format: 1
name: ids
binary: /bin/sh
args: [-c, 'echo "id $$"; exec sleep 1000']
checks: { alive: { run: ["true"] } }
"#;

const SCENARIO: &str = "format: 1\nname: ids\ncluster: { nodes: 3 }\nworkloads: []\nduration: 2s\n\
    allow_early_faults: true\nfaults: [{ at: 500ms, restart: { target: all } }]\n";

#[test]
fn ids_differ_between_nodes_and_between_starts() {
    let dir = tempdir().unwrap();
    fs::write(dir.path().join("system.yaml"), SYSTEM).unwrap();
    fs::write(dir.path().join("ids.yaml"), SCENARIO).unwrap();
    let args = ["run", "ids.yaml", "--system=system.yaml", "--save"];
    expect_exit(&squall(dir.path(), &args), 0);
    let mut ids = BTreeSet::new();
    for node in ["n1", "n2", "n3"] {
        let log = format!("reports/latest/ids/0/nodes/{node}.log");
        let log = fs::read_to_string(dir.path().join(log)).unwrap();
        let printed = log.lines().filter_map(|it| it.rsplit_once(" id "));
        ids.extend(printed.map(|it| it.1.parse::<u32>().unwrap()));
    }
    assert_eq!(ids.len(), 6, "{ids:?}");
}
