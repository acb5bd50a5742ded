//! Divides a command of JUnit 4's `JUnitCore` or of JUnit 5's console launcher into its classes.

use super::{Case, Program};
use std::collections::BTreeSet;
use walkdir::WalkDir;

const CORE: &str = "org.junit.runner.JUnitCore";
const CONSOLE: &str = "org.junit.platform.console.ConsoleLauncher";
const SELECTORS: [&str; 4] = ["-c", "--select-class", "-m", "--select-method"];
const CLASS_PATHS: [&str; 4] = ["-cp", "-classpath", "--classpath", "--class-path"];
const SCANS: [&str; 2] = ["--scan-classpath", "--scan-class-path"];

/// Returns the name and the arguments of each test, or nothing if `java` cannot be divided.
pub(super) fn cases(java: &Program) -> Vec<Case> {
    let is_console_jar =
        |path: &str| path.contains("junit-platform-console") && !path.contains(':');
    let main = java
        .args
        .windows(2)
        .position(|pair| pair[0] == "-jar" && is_console_jar(&pair[1]));
    let main = main.map(|at| at + 1).or(java
        .args
        .iter()
        .position(|arg| arg == CORE || arg == CONSOLE));
    let Some((head, rest)) = main.map(|at| java.args.split_at(at + 1)) else {
        return vec![];
    };
    let Separated {
        values: selected,
        others,
    } = take_values(rest, &SELECTORS);
    let has = |options: &[&str]| !take_values(rest, options).values.is_empty();
    let case = |name: &str, shared: &[String], own| Case {
        name: name.to_string(),
        args: [head, shared, &[own]].concat(),
    };
    if head.last().is_some_and(|arg| arg == CORE) {
        let Separated {
            values: filters,
            others: classes,
        } = take_values(rest, &["--filter"]);
        // A filter that leaves a class without tests is an error.
        let classes = classes.iter().filter(|_| filters.is_empty());
        classes
            .map(|class| case(class, &[], class.clone()))
            .collect()
    } else if has(&SCANS) && !has(&["-n", "--include-classname", "--fail-if-no-tests"]) {
        let only = |class: &str| format!(r"--include-classname=^\Q{class}\E(\$.*)?$");
        test_classes(java)
            .iter()
            .map(|class| case(class, rest, only(class)))
            .collect()
    } else {
        let only = |selector: &str| {
            format!(
                "--select-{}={selector}",
                if selector.contains('#') {
                    "method"
                } else {
                    "class"
                }
            )
        };
        selected
            .iter()
            .map(|selector| case(selector, &others, only(selector)))
            .collect()
    }
}

/// The values of some options, and the other arguments.
struct Separated {
    values: Vec<String>,
    others: Vec<String>,
}

/// Separates the values of `options` from the other arguments. A missing value is empty.
fn take_values(args: &[String], options: &[&str]) -> Separated {
    let mut values = Vec::new();
    let mut others = Vec::new();
    let mut args = args.iter().peekable();
    while let Some(arg) = args.next() {
        match arg.split_once('=') {
            Some((name, value)) if options.contains(&name) => values.push(value.to_string()),
            None if options.contains(&arg.as_str()) => values.push(
                args.next_if(|value| !value.starts_with('-'))
                    .cloned()
                    .unwrap_or_default(),
            ),
            _ => others.push(arg.clone()),
        }
    }
    Separated { values, others }
}

/// Returns the classes in the scanned directories whose names the launcher accepts by default, or
/// nothing if it must scan an archive.
fn test_classes(java: &Program) -> BTreeSet<String> {
    let paths = |options: &[&str]| {
        let list = take_values(&java.args, options).values.join(":");
        Vec::from_iter(
            list.split(':')
                .filter(|entry| !entry.is_empty())
                .map(|entry| java.dir.join(entry)),
        )
    };
    let mut roots = paths(&SCANS);
    let mut classes = BTreeSet::new();
    if roots.is_empty() {
        roots = paths(&CLASS_PATHS);
    } else if roots.iter().any(|root| root.is_file()) {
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
                    let is_test = name.split(['/', '$']).any(|part| part.starts_with("Test"))
                        || name.ends_with("Test")
                        || name.ends_with("Tests");
                    name.split('$')
                        .next()
                        .filter(|_| is_test)
                        .map(|class| class.replace('/', "."))
                }),
        );
    }
    classes
}
