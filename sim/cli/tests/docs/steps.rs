//! Turns the code blocks of a page into steps, and checks the blocks that are not run.
//!
//! * In a `console` block, `$ ` starts a command and a trailing `\` continues it. The lines up to
//!   the next command are its expected standard output; if there are none, the output is not
//!   compared. `...` matches any text, or any number of lines if it is alone.
//! * A command must exit with 0, unless it ends with the comment `# exits N`.
//! * A block with `title="PATH"` in its info string is written to that path, relative to the
//!   shell's current directory.
//! * A `console` block after the line `<!-- run by: .ci/stages/NAME.sh -->` is not run. That script
//!   must contain its commands. The line may also name the directory of a slow stage.
//! * No other block may contain commands.

use super::{
    markdown::{Block, Page},
    repository::{Problem, Repository, assert_none, assert_reported},
};
use std::path::Path;

const SHELL_LANGUAGES: &[&str] = &[
    "sh",
    "bash",
    "zsh",
    "fish",
    "shell",
    "shell-session",
    "shellsession",
    "terminal",
];

/// Program names. A plain-text block that starts with one of them is considered to contain a
/// command.
const PROGRAMS: &[&str] = &[
    "squall",
    "squall-node",
    "squall-ctl",
    "cargo",
    "git",
    "etcdctl",
    "cd",
    "curl",
    ".ci/run",
];

/// A command of a `console` block.
pub struct Invocation {
    pub line: usize,
    /// The shell source, without the prompt and the `# exits N` comment.
    pub source: String,
    pub exit_code: i32,
    pub output: Vec<String>,
}

pub enum Step {
    Write {
        line: usize,
        path: String,
        content: String,
    },
    Run(Invocation),
}

/// Returns the steps to run for `page`, in order. Malformed blocks are not reported here, but by
/// [`check_blocks`].
pub fn steps(page: &Page) -> Vec<Step> {
    let mut steps = Vec::new();
    for block in &page.blocks {
        if let Some(path) = block
            .title
            .clone()
            .filter(|path| is_below_current_directory(path))
        {
            steps.push(Step::Write {
                line: block.line,
                path,
                content: block.text.clone(),
            });
        }
        if block.language == "console" && block.run_by.is_none() {
            steps.extend(invocations(block).into_iter().map(Step::Run));
        }
    }
    steps
}

fn is_below_current_directory(path: &str) -> bool {
    path.split('/').all(|part| !part.is_empty() && part != "..")
}

fn invocations(block: &Block) -> Vec<Invocation> {
    let mut all: Vec<Invocation> = Vec::new();
    for (text, line) in block.text.lines().zip(block.line + 1..) {
        match (all.last_mut(), text.strip_prefix("$ ")) {
            (Some(last), _) if last.source.ends_with('\\') => {
                last.source = format!("{}\n{text}", last.source)
            }
            (_, Some(source)) => all.push(Invocation {
                line,
                source: source.to_string(),
                exit_code: 0,
                output: Vec::new(),
            }),
            (Some(last), None) => last.output.push(text.to_string()),
            (None, None) => {}
        }
    }
    for invocation in &mut all {
        while invocation
            .output
            .pop_if(|line| line.trim().is_empty())
            .is_some()
        {}
        if let Some((source, code)) = invocation.source.rsplit_once(" # exits ")
            && let Ok(code) = code.trim().parse()
        {
            (invocation.source, invocation.exit_code) = (source.trim_end().to_string(), code);
        }
    }
    all
}

/// Reports malformed blocks, and commands that no test would run.
fn check_blocks(page: &Page) -> Vec<Problem> {
    let problem = |block: &Block| {
        let first_word = block.text.split_whitespace().next().unwrap_or_default();
        let language = block.language.as_str();
        let has_commands = SHELL_LANGUAGES.contains(&language)
            || block
                .text
                .lines()
                .any(|line| line.trim_start().starts_with("$ "))
            || matches!(language, "" | "text" | "txt" | "plain") && PROGRAMS.contains(&first_word);
        match &block.title {
            Some(path) if !is_below_current_directory(path) => {
                Some("the title must be a relative path without `..`")
            }
            _ if language == "console" => (!block.text.starts_with("$ "))
                .then_some("a console block must start with `$ COMMAND`"),
            _ if block.run_by.is_some() => Some("`run by` applies to console blocks only"),
            None if has_commands => {
                Some("shell commands must be in a console block, so that they are tested")
            }
            _ => None,
        }
    };
    page.blocks
        .iter()
        .filter_map(|block| Some(Problem::new(&page.path, block.line, problem(block)?)))
        .collect()
}

/// Checks each block that is marked `<!-- run by: SCRIPT -->`, and reports the commands that are
/// missing from that script.
fn check_delegated(repository: &Repository, page: &Page) -> Vec<Problem> {
    let mut problems = Vec::new();
    for block in &page.blocks {
        let Some(script) = &block.run_by else {
            continue;
        };
        let parts = repository
            .files()
            .filter(|file| file.starts_with(".ci/stages/") && Path::new(file).starts_with(script));
        let code: Vec<String> = parts
            .map(|part| normalize(&repository.read(part)))
            .collect();
        let is_stage = !code.is_empty();
        for invocation in invocations(block) {
            let command = normalize(&invocation.source);
            if !is_stage {
                problems.push(Problem::new(
                    &page.path,
                    invocation.line,
                    format!("run by: {script} is not a CI stage: {command}"),
                ));
            } else if !code.iter().any(|part| part.contains(&command)) {
                problems.push(Problem::new(
                    &page.path,
                    invocation.line,
                    format!("run by: {script} does not contain: {command}"),
                ));
            }
        }
    }
    problems
}

/// Joins continued lines, drops comments, and collapses spaces.
fn normalize(source: &str) -> String {
    let without_comment = |line: &str| {
        line.split_whitespace()
            .take_while(|word| !word.starts_with('#'))
            .collect::<Vec<_>>()
            .join(" ")
    };
    source
        .replace("\\\n", " ")
        .lines()
        .map(without_comment)
        .collect::<Vec<_>>()
        .join("\n")
}

#[test]
fn commands_are_in_console_blocks() {
    assert_none(
        Repository::checkout()
            .manual()
            .iter()
            .flat_map(check_blocks)
            .collect(),
    );
}

#[test]
fn delegated_commands_are_in_their_ci_stage() {
    let repository = Repository::checkout();
    assert_none(
        repository
            .manual()
            .iter()
            .flat_map(|page| check_delegated(&repository, page))
            .collect(),
    );
}

#[test]
fn untested_commands_and_malformed_blocks_are_reported() {
    for (source, message) in [
        ("```sh\nls\n```\n", "p.md:1: shell commands"),
        ("```yaml\na: 1\n$ ls\n```\n", "p.md:1: shell commands"),
        (
            "```text\nsquall run a.yaml\n```\n",
            "p.md:1: shell commands",
        ),
        ("Run:\n\n    cargo test\n", "p.md:3: shell commands"),
        (
            "```console\nls\n```\n",
            "p.md:1: a console block must start",
        ),
        (
            "```yaml title=\"../a.yaml\"\na: 1\n```\n",
            "p.md:1: the title must",
        ),
        (
            "<!-- run by: .ci/stages/a.sh -->\n```yaml\na: 1\n```\n",
            "p.md:2: `run by` applies",
        ),
    ] {
        assert_reported(&check_blocks(&Page::parse("p.md", source)), &[message]);
    }
    assert_none(check_blocks(&Page::parse(
        "p.md",
        "```sh title=\"job.sh\"\nls\n```\n```text\nVALID\n```\n```console\n$ ls\n```\n",
    )));
}

#[test]
fn a_delegated_command_that_its_stage_does_not_run_is_reported() {
    let page = "<!-- run by: .ci/stages/a.sh -->\n```console\n\
         $ cargo test \\\n    --locked  # exits 1\n$ cargo doc\n```\n\n\
         <!-- run by: .ci/stages/b.sh -->\n```console\n$ cargo test\n```\n\n\
         <!-- run by: .ci/stages/c -->\n```console\n$ cargo fmt\n$ cargo fix\n$ cargo test\n```\n";
    let dir = tempfile::tempdir().unwrap();
    let repository = Repository::create(
        dir.path(),
        &[
            ("p.md", page),
            (".ci/stages/a.sh", "cargo test --locked\n# cargo doc\n"),
            (".ci/stages/c/one.sh", "cargo fmt\n"),
            (".ci/stages/c/two.sh", "cargo fix\n"),
        ],
    );
    let page = repository.page("p.md");
    assert!(steps(&page).is_empty());
    assert_reported(
        &check_delegated(&repository, &page),
        &[
            "p.md:5: run by: .ci/stages/a.sh does not contain: cargo doc",
            "p.md:10: run by: .ci/stages/b.sh is not a CI stage",
            "p.md:17: run by: .ci/stages/c does not contain: cargo test",
        ],
    );
}
