//! Runs the commands of every page and compares their exit codes and output with the page.

use super::{
    markdown::Page,
    pattern::first_mismatch,
    repository::{Problem, Repository, assert_none, assert_reported},
    shell::{Outcome, Shell},
    steps::{Step, steps},
};
use crate::support::in_parallel;
use std::{fs, process::Command, thread, time::Duration};

/// The time limit for all commands of one page. It only guards against hangs: a page should need a
/// few seconds.
const PAGE_TIMEOUT: Duration = Duration::from_secs(300);

/// The maximum number of lines of stdout and of stderr that a failure message shows.
const LINES_SHOWN: usize = 80;

fn run_page(page: &Page, mut shell: Shell, timeout: Duration) -> Vec<Problem> {
    let steps = steps(page);
    let mut problems = Vec::new();
    for (step, outcome) in steps.iter().zip(shell.run(&steps, timeout)) {
        let (line, action, exit_code, expected) = match step {
            Step::Write { line, path, .. } => (*line, format!("write {path}"), 0, Vec::new()),
            Step::Run(run) => {
                let expected = run
                    .output
                    .iter()
                    .map(|line| shell.ports.replace(line))
                    .collect();
                (
                    run.line,
                    format!("$ {}", run.source),
                    run.exit_code,
                    expected,
                )
            }
        };
        if let Some(difference) = difference(exit_code, &expected, &outcome, timeout) {
            let streams = [
                ("expected output", &expected.join("\n")),
                ("actual output", &outcome.stdout),
                ("stderr", &outcome.stderr),
            ];
            let details: String = streams
                .iter()
                .map(|(name, text)| section(name, text))
                .collect();
            problems.push(Problem::new(
                &page.path,
                line,
                format!("{difference}\n  {action}\n{details}"),
            ));
        }
    }
    problems
}

/// Describes how a command's actual `outcome` differs from the exit code and output that the page
/// documents.
fn difference(
    exit_code: i32,
    expected: &[String],
    outcome: &Outcome,
    timeout: Duration,
) -> Option<String> {
    match outcome.exit_code {
        None => Some(format!(
            "did not finish: the shell exited, or the page ran for more than {timeout:?}"
        )),
        Some(actual) if actual != exit_code => {
            Some(format!("exit code {actual}, expected {exit_code}"))
        }
        Some(_) if expected.is_empty() => None,
        Some(_) => {
            first_mismatch(expected, &outcome.stdout).map(|index| match expected.get(index) {
                Some(line) => format!("output does not match at {line:?}"),
                None => "output has more lines than expected".to_string(),
            })
        }
    }
}

fn section(name: &str, text: &str) -> String {
    let shown: String = text
        .lines()
        .take(LINES_SHOWN)
        .map(|line| format!("    |{line}\n"))
        .collect();
    match text.lines().count() {
        0 => String::new(),
        count if count > LINES_SHOWN => {
            format!("  {name} (first {LINES_SHOWN} of {count} lines):\n{shown}")
        }
        _ => format!("  {name}:\n{shown}"),
    }
}

/// Runs the commands of the pages that the `SQUALL_DOCS` environment variable selects, or of a
/// fixed sample of pages if it is not set.
#[test]
fn commands_behave_as_documented() {
    run_pages(
        &std::env::var("SQUALL_DOCS").unwrap_or_else(|_| "/README.md,/docs/install.md".to_string()),
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn all_commands_behave_as_documented() {
    run_pages("");
}

/// Runs the commands of each page whose path contains one of the comma-separated substrings in
/// `filter`. One that starts with a slash must be the whole path.
fn run_pages(filter: &str) {
    let mut pages = Repository::checkout().manual();
    pages.retain(|page| !steps(page).is_empty());
    let parts: Vec<&str> = filter.split(',').collect();
    let is_selected = |page: &Page, part: &str| match part.strip_prefix('/') {
        Some(path) => page.path == path,
        None => page.path.contains(part),
    };
    for part in &parts {
        assert!(
            pages.iter().any(|page| is_selected(page, part)),
            "no page with commands matches SQUALL_DOCS={part}"
        );
    }
    pages.retain(|page| parts.iter().any(|part| is_selected(page, part)));

    let problems = in_parallel(&pages, |page| {
        let shell = match page.path.as_str() {
            "README.md" | "CONTRIBUTING.md" => Shell::in_clone(),
            _ => Shell::with_examples(),
        };
        run_page(page, shell, PAGE_TIMEOUT)
    });
    assert_none(problems.into_iter().flatten().collect());
}

fn run_source(source: &str) -> Vec<Problem> {
    run_page(&Page::parse("p.md", source), Shell::bare(), PAGE_TIMEOUT)
}

#[test]
fn blocks_share_one_shell_and_titled_blocks_become_files() {
    let source = r#"
```console
$ mkdir project && cd project && name=world
$ echo hello \
    "$name"
hello w...

$ false  # exits 1
$ echo $?
1
$ echo not compared
```

```yaml title="conf/a.yaml"
listen: 127.0.0.1:2379
```

```console
$ cat ../project/conf/a.yaml
listen: 127.0.0.1:2379
$ grep -c :2379 conf/a.yaml  # exits 1
0
```
"#;
    assert_eq!(steps(&Page::parse("p.md", source)).len(), 8);
    assert_none(run_source(source));
}

#[test]
fn wrong_output_is_reported_with_both_versions() {
    let problems = run_source(
        "```console\n$ echo actual\nexpected\n$ echo only-stderr >&2\nonly-stderr\n$ seq 2\n1\n\
         ```\n",
    );
    let first = "p.md:2: output does not match at \"expected\"\n  $ echo actual\n  expected \
         output:\n    |expected\n  actual output:\n    |actual\n";
    assert_reported(
        &problems,
        &[
            first,
            "p.md:4: output does not match",
            "p.md:6: output has more lines",
        ],
    );
}

#[test]
fn wrong_exit_codes_are_reported() {
    let problems = run_source(
        "```console\n$ false\n$ true # exits 1\n$ (exit 2) # exits 1\n$ echo 'unclosed\n\
         $ exit 0\n$ true\n```\n",
    );
    assert_reported(
        &problems,
        &[
            "p.md:2: exit code 1, expected 0",
            "p.md:3: exit code 0, expected 1",
            "p.md:4: exit code 2, expected 1",
            "p.md:5: exit code",
            "p.md:6: did not finish",
        ],
    );
}

#[test]
fn a_page_that_hangs_is_stopped() {
    let page = Page::parse("p.md", "```console\n$ sleep 600\n$ true\n```\n");
    assert_reported(
        &run_page(&page, Shell::bare(), Duration::from_millis(200)),
        &["p.md:2: did not finish"],
    );
}

#[test]
fn background_jobs_are_stopped_at_the_end_of_the_page() {
    let dir = tempfile::tempdir().unwrap();
    let fifo = dir.path().join("fifo");
    assert!(
        Command::new("mkfifo")
            .arg(&fifo)
            .status()
            .unwrap()
            .success()
    );
    let source = format!(
        "```console\n$ trap - EXIT; exec 3>'{}'\n$ (sleep 120; echo survived >&3) &\n```\n",
        fifo.display()
    );
    // Reading ends when the last process that has the pipe open is gone.
    let reader = thread::spawn(move || fs::read_to_string(fifo).unwrap());
    assert_none(run_source(&source));
    assert_eq!(reader.join().unwrap(), "");
}
