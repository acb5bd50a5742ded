//! Divides a command of JUnit 4's `JUnitCore` or of JUnit 5's console launcher into its classes.

use super::Program;
use std::collections::BTreeSet;
use walkdir::WalkDir;

const CORE: &str = "org.junit.runner.JUnitCore";
const CONSOLE: &str = "org.junit.platform.console.ConsoleLauncher";
const SELECTORS: [&str; 4] = ["-c", "--select-class", "-m", "--select-method"];
const CLASS_PATHS: [&str; 4] = ["-cp", "-classpath", "--classpath", "--class-path"];
const SCANS: [&str; 2] = ["--scan-classpath", "--scan-class-path"];

/// Returns the name and the arguments of each test, or nothing if `java` cannot be divided.
pub(super) fn cases(java: &Program) -> Vec<(String, Vec<String>)> {
    let is_console_jar = |it: &str| it.contains("junit-platform-console") && !it.contains(':');
    let main = java
        .args
        .windows(2)
        .position(|it| it[0] == "-jar" && is_console_jar(&it[1]));
    let main = main
        .map(|at| at + 1)
        .or(java.args.iter().position(|it| it == CORE || it == CONSOLE));
    let Some((head, rest)) = main.map(|at| java.args.split_at(at + 1)) else {
        return vec![];
    };
    let (selected, others) = take_values(rest, &SELECTORS);
    let has = |options: &[&str]| !take_values(rest, options).0.is_empty();
    let case =
        |name: &str, shared: &[String], own| (name.to_string(), [head, shared, &[own]].concat());
    if head.last().is_some_and(|it| it == CORE) {
        let (filters, classes) = take_values(rest, &["--filter"]);
        // A filter that leaves a class without tests is an error.
        let classes = classes.iter().filter(|_| filters.is_empty());
        classes.map(|it| case(it, &[], it.clone())).collect()
    } else if has(&SCANS) && !has(&["-n", "--include-classname", "--fail-if-no-tests"]) {
        let only = |it: &str| format!(r"--include-classname=^\Q{it}\E(\$.*)?$");
        test_classes(java)
            .iter()
            .map(|it| case(it, rest, only(it)))
            .collect()
    } else {
        let only = |it: &str| {
            format!(
                "--select-{}={it}",
                if it.contains('#') { "method" } else { "class" }
            )
        };
        selected
            .iter()
            .map(|it| case(it, &others, only(it)))
            .collect()
    }
}

/// Separates the values of `options` from the other arguments. A missing value is empty.
fn take_values(args: &[String], options: &[&str]) -> (Vec<String>, Vec<String>) {
    let (mut values, mut others, mut args) = (Vec::new(), Vec::new(), args.iter().peekable());
    while let Some(arg) = args.next() {
        match arg.split_once('=') {
            Some((name, value)) if options.contains(&name) => values.push(value.to_string()),
            None if options.contains(&arg.as_str()) => values.push(
                args.next_if(|it| !it.starts_with('-'))
                    .cloned()
                    .unwrap_or_default(),
            ),
            _ => others.push(arg.clone()),
        }
    }
    (values, others)
}

/// Returns the classes in the scanned directories whose names the launcher accepts by default, or
/// nothing if it must scan an archive.
fn test_classes(java: &Program) -> BTreeSet<String> {
    let paths = |options: &[&str]| {
        let list = take_values(&java.args, options).0.join(":");
        Vec::from_iter(
            list.split(':')
                .filter(|it| !it.is_empty())
                .map(|it| java.dir.join(it)),
        )
    };
    let (mut roots, mut classes) = (paths(&SCANS), BTreeSet::new());
    if roots.is_empty() {
        roots = paths(&CLASS_PATHS);
    } else if roots.iter().any(|it| it.is_file()) {
        return classes;
    }
    for root in roots {
        classes.extend(
            WalkDir::new(&root)
                .into_iter()
                .flatten()
                .filter_map(|entry| {
                    let name = entry
                        .path()
                        .strip_prefix(&root)
                        .ok()?
                        .to_str()?
                        .strip_suffix(".class")?;
                    let is_test = name.split(['/', '$']).any(|it| it.starts_with("Test"))
                        || name.ends_with("Test")
                        || name.ends_with("Tests");
                    name.split('$')
                        .next()
                        .filter(|_| is_test)
                        .map(|it| it.replace('/', "."))
                }),
        );
    }
    classes
}
