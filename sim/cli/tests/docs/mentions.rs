//! Checks that every Markdown path mentioned in a source file, script or scenario refers to an
//! existing file.

use super::{
    links::has_anchor,
    repository::{Problem, Repository, assert_none, assert_reported, resolve},
};

const SOURCE_EXTENSIONS: &[&str] = &["rs", "yaml", "yml", "toml", "sh", "py", "js", "proto"];

/// The prefixes that identify a path in this repository. Any other path refers to another project
/// or to generated output.
const ROOTS: &[&str] = &[
    "docs/",
    "sim/",
    "scenarios/",
    "cluster-under-test/",
    "findings/",
    "reports/",
    ".ci/",
    "../",
];

/// Returns each Markdown path in `line`, with its anchor (empty if there is none).
fn mentions(line: &str) -> impl Iterator<Item = (&str, &str)> {
    let words = line.split(|c: char| !c.is_ascii_alphanumeric() && !"/._-#{}$*".contains(c));
    words
        .map(|word| word.trim_end_matches('.'))
        .map(|word| word.split_once('#').unwrap_or((word, "")))
        .filter(|(path, _)| {
            let Some(stem) = path.strip_suffix(".md") else {
                return false;
            };
            let is_capitals = |name: &str| {
                name.starts_with(|c: char| c.is_ascii_uppercase()) && name == name.to_uppercase()
            };
            match stem.rsplit_once('/') {
                // Without a directory, only names in capitals are conventional enough to be
                // checked.
                None => is_capitals(stem),
                Some((directory, _)) => {
                    let has_placeholder =
                        path.contains(['{', '$', '*']) || directory.split('/').any(is_capitals);
                    ROOTS.iter().any(|root| path.starts_with(root))
                        && !has_placeholder
                        && !path.starts_with("reports/latest/")
                }
            }
        })
}

fn exists(repository: &Repository, source: &str, path: &str, anchor: &str) -> bool {
    let file = if path.starts_with("../") {
        resolve(source, path)
    } else if path.contains('/') {
        Some(path.to_string())
    } else {
        return repository
            .files()
            .any(|file| file.rsplit('/').next() == Some(path));
    };
    file.is_some_and(|file| {
        repository.has_file(&file) && (anchor.is_empty() || has_anchor(repository, &file, anchor))
    })
}

fn stale_mentions(repository: &Repository) -> Vec<Problem> {
    let mut problems = Vec::new();
    // Scripts often have no extension.
    let is_source = |path: &&str| {
        path.rsplit('/')
            .next()
            .unwrap()
            .rsplit_once('.')
            .is_none_or(|(_, end)| SOURCE_EXTENSIONS.contains(&end))
    };
    for source in repository.files().filter(is_source) {
        let is_test =
            source.ends_with(".rs") && (source.contains("/tests/") || source.ends_with("tests.rs"));
        for (line, number) in repository.read(source).lines().zip(1..) {
            // String literals of tests name made-up files. Elsewhere they are messages, which must
            // be right too.
            let text = if is_test {
                line.split_once("//").map_or("", |(_, comment)| comment)
            } else {
                line
            };
            if !text.contains(".md") {
                continue;
            }
            for (path, anchor) in
                mentions(text).filter(|(path, anchor)| !exists(repository, source, path, anchor))
            {
                let separator = if anchor.is_empty() { "" } else { "#" };
                problems.push(Problem::new(
                    source,
                    number,
                    format!("{path}{separator}{anchor} does not exist"),
                ));
            }
        }
    }
    problems
}

#[test]
fn markdown_files_mentioned_in_sources_exist() {
    assert_none(stale_mentions(&Repository::checkout()));
}

#[test]
fn a_mention_of_a_missing_file_is_reported() {
    let comment = "/".repeat(2);
    let source = format!(
        "{comment} See `docs/a.md#title`, docs/TOPIC/a.md and other/b.md.\n\
         {comment} See docs/a.md#gone and GONE.md.\n"
    );
    let files = [
        ("docs/a.md", "# Title\n"),
        ("sim/a.rs", source.as_str()),
        ("scenarios/a.yaml", "# (docs/gone.md.)\n"),
    ];
    let dir = tempfile::tempdir().unwrap();
    assert_reported(
        &stale_mentions(&Repository::create(dir.path(), &files)),
        &[
            "scenarios/a.yaml:1: docs/gone.md does not exist",
            "sim/a.rs:2: docs/a.md#gone does not",
            "sim/a.rs:2: GONE.md does not",
        ],
    );
}
