//! Counts the documentation tests of `cargo test`, which cannot be simulated.

use crate::{plural::plural, search::test_command::omissions::Omitted};
use std::process::{Command, Stdio};

/// The beginnings of the options with which `cargo test` leaves out documentation tests.
const TARGETS: [&str; 6] = [
    "--lib",
    "--bin",
    "--example",
    "--test",
    "--bench",
    "--all-targets",
];

/// Returns whether `cargo test` with `args` includes the documentation tests.
pub(super) fn are_selected(args: &[String]) -> bool {
    let mut own = args.iter().take_while(|arg| *arg != "--");
    !own.any(|arg| TARGETS.iter().any(|target| arg.starts_with(target)))
}

/// Returns an omission if `cargo_test` with `args` would run a documentation test.
pub(super) fn omission(cargo_test: &dyn Fn() -> Command, args: &[String]) -> Option<Omitted> {
    let Some(listed) = count(cargo_test(), args, &["--list"]) else {
        return Some(Omitted::doc_tests("the documentation tests"));
    };
    if listed == 0 {
        return None;
    }
    let ignored = count(cargo_test(), args, &["--list", "--ignored"]).unwrap_or(0);
    let active = listed.saturating_sub(ignored);
    (active > 0).then(|| Omitted::doc_tests(&plural(active, "documentation test")))
}

/// Returns the number of tests that the runner lists with `options`, or `None` if that fails.
fn count(mut cargo_test: Command, args: &[String], options: &[&str]) -> Option<usize> {
    cargo_test.arg("--doc").args(args).stderr(Stdio::piped());
    if args.iter().all(|arg| arg != "--") {
        cargo_test.arg("--");
    }
    let output = cargo_test.args(options).output().ok()?;
    let has_no_library = String::from_utf8_lossy(&output.stderr).contains("no library targets");
    let list = String::from_utf8_lossy(&output.stdout);
    let tests = list.lines().filter(|line| line.ends_with(": test"));
    (output.status.success() || has_no_library).then(|| tests.count())
}
