//! Finds the `go test` and `cargo test` commands of a make target.
//!
//! make runs natively, but with a shell that records its commands and executes none.

use super::{Program, calls_in, write_script};
use crate::Error;
use std::{fs, path::Path};

/// Its output stands for the unknown result of `$(shell ...)`.
const SHELL: &str = r#"set -e
to=${0%/*}/call.$$
mkdir "$to"
for line; do :; done
printf '%s\0' "$(pwd -P)" "$line" >"$to/words"
env -0 >"$to/env"
echo '`shell`'
"#;
const UNKNOWN_VALUE: &str = "`shell`";

/// The variables that make and the shell set for themselves.
const OWN_VARIABLES: [&str; 12] = [
    "MAKEFLAGS",
    "MAKELEVEL",
    "MAKEOVERRIDES",
    "MAKE_TERMERR",
    "MAKE_TERMOUT",
    "MFLAGS",
    "GNUMAKEFLAGS",
    "OLDPWD",
    "PWD",
    "SHELL",
    "SHLVL",
    "_",
];

/// Returns the test commands that `make` would run, or nothing if it must be simulated as it is.
pub(super) fn commands(make: &Program, scratch: &Path) -> Result<Vec<Program>, Error> {
    let is_module = |dir: &Path| {
        ["go.mod", "go.work", "Cargo.toml"]
            .iter()
            .any(|name| dir.join(name).exists())
    };
    if !make.dir.ancestors().any(is_module) {
        return Ok(vec![]);
    }
    let run = |name: &str, options: &[&str]| {
        let dir = scratch.join(name);
        fs::create_dir(&dir).map_err(Error::io(&dir))?;
        let shell = write_script(&dir, SHELL)?;
        let mut command = make.native();
        command
            .args(options)
            .args(&make.args)
            .arg(format!("SHELL=/bin/{shell}"));
        let output = command
            .output()
            .map_err(Error::io(Path::new(&make.binary)))?;
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        let keeps_shell = text.lines().all(|line| {
            let words = Vec::from_iter(line.split(' '));
            line.contains(&shell)
                || !words
                    .windows(2)
                    .any(|pair| pair[0] == "SHELL" && pair[1].ends_with('='))
        });
        Ok::<_, Error>((
            output.status.success() && keeps_shell,
            text,
            calls_in(&dir)?,
        ))
    };
    // The database shows whether the makefile overrides the shell. A dry run only evaluates functions.
    let (is_safe, printed, functions) = run("dry", &["--dry-run", "--print-data-base"])?;
    if !is_safe || !printed.lines().any(mentions_tests) {
        return Ok(vec![]);
    }
    let (is_complete, _, mut lines) = run("recorded", &[])?;
    lines.retain(|command| {
        functions.iter().all(|other| other.binary != command.binary)
            || printed.lines().any(|line| line == command.binary)
    });
    if !is_complete || !lines.iter().any(|line| mentions_tests(&line.binary)) {
        return Ok(vec![]);
    }
    let mut all = Vec::new();
    for line in lines {
        all.extend(parse(line.clone()).ok_or_else(|| {
            Error::Usage(format!(
                "make would run `{}`, but Squall builds natively only for a plain `go test` or `cargo \
                 test`: run the other steps yourself, and name the test command after `--`",
                squall_report::escape_line(&line.binary)
            ))
        })?);
    }
    Ok(all)
}

fn is_test(tool: &str, word: &str) -> bool {
    matches!(
        (tool.rsplit('/').next(), word),
        (Some("go" | "cargo"), "test") | (Some("cargo"), "nextest")
    )
}

fn mentions_tests(line: &str) -> bool {
    let words = Vec::from_iter(
        line.split_whitespace()
            .filter(|word| !word.starts_with('+')),
    );
    words.windows(2).any(|pair| is_test(pair[0], pair[1]))
}

/// Returns the test commands of a recipe's line, which is in `binary`, or `None` if it does anything else.
fn parse(mut line: Program) -> Option<Vec<Program>> {
    line.env.retain(|name, value| {
        !OWN_VARIABLES.contains(&name.as_str())
            && !value.contains(UNKNOWN_VALUE)
            && std::env::var(name).ok().as_ref() != Some(value)
    });
    let mut all = Vec::new();
    for words in split(&line.binary)?.split(|word| word == "&&") {
        let variables = Vec::from_iter(words.iter().map_while(|word| word.split_once('=')));
        let (binary, args) = words[variables.len()..].split_first()?;
        match (binary.as_str(), args) {
            ("echo" | "printf", _) => {}
            ("cd", [dir]) => line.dir = line.dir.join(dir).canonicalize().ok()?,
            _ if is_test(binary, args.iter().find(|arg| !arg.starts_with('+'))?) => {
                let mut command = Program {
                    binary: binary.clone(),
                    args: args.to_vec(),
                    ..line.clone()
                };
                command.env.extend(
                    variables
                        .into_iter()
                        .map(|(name, value)| (name.into(), value.into())),
                );
                all.push(command);
            }
            _ => return None,
        }
    }
    Some(all)
}

/// Splits a line into words, unless it needs more of a shell than quotes and `&&`.
fn split(line: &str) -> Option<Vec<String>> {
    let mut words = Vec::new();
    let mut word = None::<String>;
    let mut quote = None;
    for c in line.replace("\\\n", "").chars() {
        match (quote, c) {
            (_, '`') | (Some('"'), '$' | '\\') => return None,
            (Some(open), _) if open == c => quote = None,
            (None, '\'' | '"') => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            (None, ' ' | '\t') => words.extend(word.take()),
            (None, _) if "$\\|;<>()*?[~#\n".contains(c) => return None,
            _ => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    (quote.is_none() && words.iter().all(|word| word == "&&" || !word.contains('&')))
        .then_some(words)
}
