//! Selects a test of a binary that uses Rust's test harness.

use squall_scenario::LIST_TESTS;

/// The options whose value may be a separate argument.
const WITH_VALUE: [&str; 7] = [
    "--color",
    "--format",
    "--logfile",
    "--shuffle-seed",
    "--skip",
    "--test-threads",
    "-Z",
];

pub(super) fn arguments(given: &[String], name: &str) -> Vec<String> {
    let is_list = name == LIST_TESTS;
    let (added, replaced): (&[&str], &[&str]) = if is_list {
        (&["--list", "--format=terse"], &["--format"])
    } else {
        (
            &["--test-threads=1", "--exact", name],
            &["--test-threads", "--exact", "--skip"],
        )
    };
    let (mut all, mut given) = (
        Vec::from_iter(added.iter().map(ToString::to_string)),
        given.iter(),
    );
    while let Some(arg) = given.next() {
        let value = WITH_VALUE.contains(&arg.as_str()).then(|| given.next());
        let option = arg.split('=').next().unwrap_or_default();
        if !replaced.contains(&option) && (is_list || arg.starts_with('-')) {
            all.extend([arg].into_iter().chain(value.flatten()).cloned());
        }
    }
    all
}
