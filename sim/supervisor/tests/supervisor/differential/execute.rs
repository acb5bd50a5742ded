//! Executes sequences in one process. Each yields a transcript: its calls with their results.

use crate::{programs::program, simulation::Node};
use squall_machine::{Machine, MachineConfig, take_abort};
use squall_supervisor::Exit;
use std::{fs, process::Command};
use tempfile::TempDir;

/// Returns a directory with the file `input`.
fn write_input(sequences: &[String]) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("input"), sequences.join("\n")).unwrap();
    dir
}

/// Runs `sequences` on Linux, and gives each packet `pause_micros` to arrive.
pub fn natively(sequences: &[String], pause_micros: u32) -> Vec<String> {
    let (input, dir) = (write_input(sequences), tempfile::tempdir().unwrap());
    let output = Command::new(program("sequences", "run").executable)
        .arg("run")
        .arg(input.path().join("input"))
        .arg(pause_micros.to_string())
        .current_dir(&dir)
        .output()
        .unwrap();
    let (text, errors) = (
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr),
    );
    assert!(
        output.status.success(),
        "{}: {errors} {:?}",
        output.status,
        text.lines().last()
    );
    assert_eq!(text.lines().count(), sequences.len());
    text.lines().map(String::from).collect()
}

/// Runs `sequences` on a simulated machine with the timing seed `seed`.
pub fn supervised(sequences: &[String], seed: u64) -> Vec<String> {
    let input = write_input(sequences);
    let mut program = program("sequences", "run /sequences/input 20000");
    program
        .mounts
        .push(("/sequences".into(), input.path().into()));
    let control = |machine| async move { Node::new(&machine, 1).start(program).finish().await };
    let Ok(output) = Machine::run(MachineConfig::minimal(seed), control) else {
        panic!("the batch from seed {seed} ended early: {:?}", take_abort());
    };
    assert_eq!(output.exit, Exit::Code(0), "{:?}", output.lines.last());
    assert_eq!(output.lines.len(), sequences.len());
    output.lines
}
