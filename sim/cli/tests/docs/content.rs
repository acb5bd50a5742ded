//! Checks of particular pages: their code excerpts and their completeness.

use super::{
    markdown::Page,
    repository::{Problem, Repository, assert_none, assert_reported},
};
use crate::support::{commands_in, expect_exit, scenarios, squall};

const TEMPLATE_SOURCES: [&str; 2] = [
    "sim/init/template/harness/src/main.rs",
    "sim/init/template/service/src/lib.rs",
];

/// The tests that run the examples in docs/extending.md.
const EXTENSION_SOURCES: [&str; 2] = [
    "sim/judge/src/no_panic/rule_tests.rs",
    "sim/scenario/src/strategy/tests.rs",
];

/// Removes white space and trailing commas from `code`, because they vary with the line width used
/// to format it.
fn compact(code: &str) -> String {
    let code: String = code.split_whitespace().collect();
    [")", "]", "}", ">"]
        .iter()
        .fold(code, |code, close| {
            code.replace(&format!(",{close}"), close)
        })
        .trim_end_matches(',')
        .to_string()
}

/// Reports each Rust block of `page` that is not part of one of the `sources`, ignoring white space
/// and trailing commas.
fn foreign_excerpts(page: &Page, sources: &[String]) -> Vec<Problem> {
    let blocks = page.blocks.iter().filter(|block| block.language == "rust");
    let foreign = blocks.filter(|block| {
        !sources
            .iter()
            .any(|source| compact(source).contains(&compact(&block.text)))
    });
    foreign
        .map(|block| {
            Problem::new(
                &page.path,
                block.line,
                "not an excerpt of the sources that the test names",
            )
        })
        .collect()
}

/// Returns whether `text` mentions `subcommand`, either as `squall NAME` or at the start of a code
/// span.
fn documents(text: &str, subcommand: &str) -> bool {
    let is_whole_word = |rest: &str| !rest.starts_with(|c: char| c.is_alphanumeric() || c == '-');
    [format!("squall {subcommand}"), format!("`{subcommand}")]
        .iter()
        .any(|start| text.split(start.as_str()).skip(1).any(is_whole_word))
}

#[track_caller]
fn assert_rust_comes_from(page: &str, sources: [&str; 2]) {
    let repository = Repository::checkout();
    let page = repository.page(page);
    assert!(
        page.blocks.iter().any(|block| block.language == "rust"),
        "{} has no Rust blocks",
        page.path
    );
    assert_none(foreign_excerpts(
        &page,
        &sources.map(|path| repository.read(path)),
    ));
}

#[test]
fn rust_in_the_service_guide_comes_from_the_template() {
    assert_rust_comes_from("docs/library/in-process.md", TEMPLATE_SOURCES);
}

#[test]
fn rust_in_the_guide_to_extending_comes_from_tests() {
    assert_rust_comes_from("docs/extending.md", EXTENSION_SOURCES);
}

#[test]
fn every_subcommand_is_in_the_command_reference() {
    let help = expect_exit(&squall(&scenarios(), &["help", "--all"]), 0);
    let names = commands_in(&help);
    assert!(
        names.contains(&"run") && names.contains(&"completions"),
        "cannot find the subcommands in:\n{help}"
    );
    let path = "docs/reference/commands.md";
    let text = Repository::checkout().read(path);
    let missing = names.iter().filter(|name| !documents(&text, name));
    assert_none(
        missing
            .map(|name| Problem::new(path, 1, format!("`squall {name}` is not documented")))
            .collect(),
    );
}

/// Returns the options that `text` names, such as `--seed`.
fn options(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric() && c != '-')
        .filter(|word| {
            word.strip_prefix("--")
                .is_some_and(|name| name.starts_with(char::is_alphabetic))
        })
}

/// The help hides deprecated spellings, so this also keeps them out of the reference.
#[test]
fn options_in_the_command_reference_are_in_the_help() {
    let path = "docs/reference/commands.md";
    let text = Repository::checkout().read(path);
    let (mut section, mut problems) = ("", Vec::new());
    let (mut all_help, mut shared) = (String::new(), Vec::new());
    for (line, number) in text.lines().zip(1..) {
        section = line.strip_prefix("## ").unwrap_or(section);
        if section == "Shared options" {
            shared.extend(options(line).map(|option| (option, number)));
        }
        let Some(row) = line.strip_prefix("| `") else {
            continue;
        };
        if !section.ends_with(" commands") || options(row).next().is_none() {
            continue;
        }
        let command = row.split([' ', '`']).next().unwrap();
        let help = expect_exit(&squall(&scenarios(), &[command, "--help"]), 0);
        for option in options(row).filter(|option| options(&help).all(|known| known != *option)) {
            let message = format!("`squall {command} --help` does not show {option}");
            problems.push(Problem::new(path, number, message));
        }
        all_help += &help;
    }
    assert!(!shared.is_empty(), "{path} has no shared options");
    for (option, number) in shared {
        if options(&all_help).all(|known| known != option) {
            problems.push(Problem::new(
                path,
                number,
                format!("no command's help shows {option}"),
            ));
        }
    }
    assert_none(problems);
}

#[test]
fn an_altered_excerpt_is_reported() {
    let page = Page::parse(
        "p.md",
        "```rust\nlet a =\n    1;\n```\n```rust\nlet a = 2;\n```\n",
    );
    assert_reported(
        &foreign_excerpts(&page, &["fn f() { let a = 1; }".to_string()]),
        &["p.md:5: not an excerpt"],
    );
}

#[test]
fn excerpts_may_differ_only_in_white_space_and_trailing_commas() {
    assert_eq!(
        compact("f(\n    [a, b,],\n    S { c, },\n),"),
        compact("f([a, b], S { c })")
    );
    assert_ne!(compact("f(a, b)"), compact("f(a b)"));
}

#[test]
fn a_subcommand_must_be_named_as_a_command() {
    assert!(documents("`squall run FILE`", "run") && documents("| `run` |", "run"));
    assert!(!documents(
        "Each run has a `runner`; see `squall run-all`.",
        "run"
    ));
}
