//! Translates the command line of an existing test into the `commands` of a system file.

use super::{backing::Backing, command::Command, flow_map, line::Line, quote};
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
    backing: &Backing,
) -> Result<String, Error> {
    let line = Line::parse(&backing.relocate(line)).map_err(Error::InvalidTest)?;
    let remote = |word: &str| match address {
        Address::Published(_) => word.to_string(),
        Address::FirstNode => word
            .replace("localhost", "{first.ip}")
            .replace("127.0.0.1", "{first.ip}"),
    };
    let mut command = Command::of_line(root, working_dir, &line).map_err(Error::InvalidTest)?;
    let Line { env, program, args } = &line;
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
    let names = ["SERVICE_HOST", "SERVICE_PORT"].map(String::from);
    let address = Vec::from_iter(names.into_iter().zip(service.into_iter().flatten()));
    let env = if env.is_empty() { &address } else { env };
    let env = env
        .iter()
        .map(|(name, value)| (name.clone(), remote(value)));
    let env = flow_map(backing.variables().into_iter().chain(env).collect());
    let mounts = command
        .mounts_line()
        .map_or(String::new(), |it| format!("    {it}"));
    let keys = format!("    run: [{}]\n    env: {env}\n{mounts}", run.join(", "));
    Ok(TEMPLATE
        .replace("@LOCALHOST@", localhost)
        .replace("@KEYS@", &keys))
}
