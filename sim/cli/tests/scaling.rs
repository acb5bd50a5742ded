//! The cost of a scenario grows linearly with its steps and faults.

use crate::support::{binary, command, text};
use std::{fmt::Write, fs};

/// Returns a scenario with `count` faults and as many steps, which all wait in vain.
fn scenario(count: usize) -> String {
    let never = "when: { event: leader-changed, count: 99 }";
    let mut faults = String::new();
    let mut steps = String::new();
    for n in 0..count {
        let pause = "pause: { target: n1, for: 1ms }";
        writeln!(faults, "  - {{ id: f{n}, {never}, {pause} }}").unwrap();
        let pause = format!("pause: {{ target: {{ as: x{n} }} }}");
        writeln!(steps, "  - {{ as: x{n}, {never}, end: f{n}, {pause} }}").unwrap();
    }
    format!(
        "format: 1\nname: many\nduration: 2s\ncluster: {{ nodes: 3 }}\nallow_untested: [faults]\n\
         workloads: [register: {{ clients: 1, think: 500ms }}]\nfaults:\n{faults}steps:\n{steps}"
    )
}

/// Returns the number of instructions that `squall run` executes for the scenario of this size.
fn instructions(count: usize) -> u64 {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("many.yaml"), scenario(count)).unwrap();
    let output = command("valgrind")
        .args([
            "--tool=cachegrind",
            "--cache-sim=no",
            "--cachegrind-out-file=counts",
        ])
        .arg(binary())
        .args(["run", "many.yaml", "--seed", "1"])
        .current_dir(dir.path())
        .output()
        .expect("valgrind must be installed");
    assert!(output.status.success(), "{}", text(&output.stderr));
    let counts = fs::read_to_string(dir.path().join("counts")).unwrap();
    let (_, total) = counts.rsplit_once("summary:").unwrap();
    total.split_whitespace().next().unwrap().parse().unwrap()
}

#[test]
#[ignore = "needs valgrind; CI runs it"]
fn later_steps_and_faults_cost_no_more_than_earlier_ones() {
    let [few, more, most] = [20, 120, 220].map(instructions);
    let (earlier, later) = (more - few, most - more);
    // Ordered maps add a logarithmic factor.
    assert!(later < earlier + earlier / 10, "{earlier} and {later}");
}
