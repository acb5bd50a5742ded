//! Translates the command line of an existing test into the `commands` of a system file.

use super::{command::Command, quote};
use crate::Error;
use std::path::Path;

const TEMPLATE: &str = include_str!("../../template/binary/commands.yaml");

/// The way in which a test reaches the service.
#[derive(Clone, Copy)]
pub(super) enum Address<'a> {
    /// The first node's address replaces localhost.
    FirstNode,
    /// Published ports work on localhost. This has the main service's host and port, if it has one.
    Published(Option<&'a (String, u16)>),
}

/// Returns the section that runs `line`, which works in `working_dir`, for a system file in `root`.
pub(super) fn section(
    root: &Path,
    working_dir: &Path,
    line: &str,
    address: Address<'_>,
) -> Result<String, Error> {
    let words = split(line).map_err(|problem| Error::InvalidTest(problem.to_string()))?;
    let remote = |word: &str| match address {
        Address::Published(_) => word.to_string(),
        Address::FirstNode => word
            .replace("localhost", "{first.ip}")
            .replace("127.0.0.1", "{first.ip}"),
    };
    let env = Vec::from_iter(words.iter().map_while(|it| assignment(it)));
    let Some((program, args)) = words[env.len()..].split_first() else {
        return Err(Error::InvalidTest("it names no program".to_string()));
    };
    let mut command = Command::new(root, working_dir, program.as_ref(), &[]).map_err(|_| {
        Error::InvalidTest(format!(
            "{program:?} is neither an executable file nor in PATH"
        ))
    })?;
    let mut run = vec![quote(&command.binary)];
    let is_pytest = |word: &str| word.ends_with("pytest");
    let (mut in_pytest, mut has_path) = (is_pytest(program), false);
    for arg in args {
        // pytest selects a test with `FILE::NAME`.
        let (file, rest) = arg.split_at(arg.find("::").unwrap_or(arg.len()));
        let path = working_dir.join(file);
        let exists = !file.is_empty() && path.exists();
        has_path |= in_pytest && (exists || arg == "--pyargs");
        in_pytest |= is_pytest(arg);
        // Commands see `/usr` without a mount.
        run.push(quote(&if exists && !path.starts_with("/usr") {
            command.expose(&path)? + rest
        } else {
            remote(arg)
        }));
    }
    // Without a path, pytest searches its working directory.
    if in_pytest && !has_path {
        run.push(quote(&command.expose(working_dir)?));
    }
    let (service, localhost) = match address {
        Address::FirstNode => (
            Some(["{first.ip}", "{client_port}"].map(String::from)),
            "localhost or ",
        ),
        Address::Published(it) => (it.map(|(host, port)| [host.clone(), port.to_string()]), ""),
    };
    let service = service.iter().flatten().map(String::as_str);
    let address = Vec::from_iter(["SERVICE_HOST", "SERVICE_PORT"].into_iter().zip(service));
    let env = if env.is_empty() { &address[..] } else { &env };
    let env = Vec::from_iter(
        env.iter()
            .map(|(name, value)| format!("{name}: {}", quote(&remote(value)))),
    );
    let mounts = command
        .mounts_line()
        .map_or(String::new(), |it| format!("    {it}"));
    let keys = format!(
        "    run: [{}]\n    env: {{ {} }}\n{mounts}",
        run.join(", "),
        env.join(", ")
    );
    Ok(TEMPLATE
        .replace("@LOCALHOST@", localhost)
        .replace("@KEYS@", &keys))
}

fn assignment(word: &str) -> Option<(&str, &str)> {
    let is_name = |name: &str| {
        !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    word.split_once('=').filter(|(name, _)| is_name(name))
}

/// Splits a command line into words as a shell does. Fails if a shell would do more than that.
fn split(line: &str) -> Result<Vec<String>, &'static str> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
    let mut chars = line.chars().peekable();
    while let Some(c) = chars.next() {
        match (quote, c) {
            (None, '"' | '\'') => (quote, word) = (Some(c), Some(word.unwrap_or_default())),
            _ if quote == Some(c) => quote = None,
            (None | Some('"'), '\\') => {
                let escaped = chars.next_if(|it| quote.is_none() || "\"\\$`".contains(*it));
                word.get_or_insert_default().push(escaped.unwrap_or(c));
            }
            (None, '|' | '&' | ';' | '<' | '>' | '*' | '\n') | (None | Some('"'), '$' | '`') => {
                return Err("it needs a shell, so put it in a script");
            }
            (None, _) if c.is_whitespace() => words.extend(word.take()),
            _ => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    quote.map_or(Ok(words), |_| Err("a quotation mark is not closed"))
}
