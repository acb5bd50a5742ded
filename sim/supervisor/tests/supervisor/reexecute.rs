//! Runs a test again in a child process, for tests that change or kill the whole process.

use std::process::Command;

const VARIABLE: &str = "SQUALL_TEST_CHILD";

/// Returns the argument of [`command`] in the child process, and `None` in the parent.
pub fn child_argument() -> Option<String> {
    std::env::var(VARIABLE).ok()
}

/// Returns the command that runs only the test `name`.
pub fn command(name: &str, argument: &str) -> Command {
    let mut command = Command::new("/proc/self/exe");
    command
        .args(["--exact", name, "--nocapture", "--include-ignored"])
        .env(VARIABLE, argument);
    command
}

/// Runs a [`command`], whose test must exist and pass.
pub fn assert_passes(command: &mut Command) {
    let output = command.output().unwrap();
    let text = [output.stdout, output.stderr].concat();
    let text = String::from_utf8_lossy(&text);
    assert!(
        output.status.success() && text.contains("1 passed"),
        "{text}"
    );
}
