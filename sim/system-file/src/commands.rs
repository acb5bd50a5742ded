//! The commands in `prepare`, `setup`, `actions`, `checks` and `membership`.

use super::template::Template;
use super::values::{IDENTIFIER_HELP, KeyRule, List, is_identifier};
use squall_history::NodeId;
use squall_scenario::{
    Decoder, NODES_MAX, Placement, Precondition,
    language::{Check, Value, arguments, as_text, schema},
    yaml::{Diagnostic, Node, SourceLocation, suggest},
};
use std::time::Duration;

/// The value of `on` that selects the node that is added or removed, and the prefix of its placeholders.
pub(super) const MEMBER: &str = "member";

pub(super) const TIMEOUT_MAX: Duration = Duration::from_secs(3600);

arguments! {
    /// A program to run until it exits.
    pub struct Command, "a command" {
        /// the program, in the same form as `binary`, and its arguments. It must exit with 0
        run: Option<List<Template>>,
        /// instead of `run`, a command that is repeated until it exits with 0
        until: Option<List<Template>>,
        /// the simulated time within which the command must succeed
        timeout: Duration = Duration::from_secs(60),
    }
    check check
}

fn check(command: &Command, check: &mut Check<'_>) {
    let key = if command.until.is_some() {
        "until"
    } else {
        "run"
    };
    let mut error =
        |key, message: &str, help: &str| check.error(key, message).help = Some(help.into());
    if command.run.is_some() && command.until.is_some() {
        error(
            key,
            "a command cannot have both `run` and `until`",
            "remove one of them",
        );
    } else if command.program().is_empty() {
        error(
            key,
            "a command needs a program in `run` or `until`",
            "for example `run: [./script.sh, argument]`",
        );
    } else if command.program().contains('{') {
        error(
            key,
            "the program of a command cannot have placeholders",
            "write a path relative to this file, or use `[sh, -c, COMMAND]`",
        );
    }
    check_timeout(command.timeout, check);
}

pub(super) fn check_timeout(timeout: Duration, check: &mut Check<'_>) {
    if timeout.is_zero() || timeout > TIMEOUT_MAX {
        check
            .error("timeout", "`timeout` must be greater than 0 and at most 1h")
            .help = Some("write a time such as `60s`".into());
    }
}

impl Command {
    /// Returns the program and the arguments of `run`, or else of `until`.
    pub fn words(&self) -> &[Template] {
        self.run
            .as_ref()
            .or(self.until.as_ref())
            .map_or(&[], |words| &words.0)
    }

    /// Returns a name to search for in `PATH`, or a path relative to the system file.
    pub fn program(&self) -> String {
        let written = self.words().first().map_or("", Template::source);
        written
            .strip_prefix("{system_dir}/")
            .map_or(written.to_string(), |path| format!("./{path}"))
    }

    /// Returns the words after the program.
    pub fn args(&self) -> &[Template] {
        self.words().get(1..).unwrap_or_default()
    }
}

arguments! {
    /// A command, and the nodes on which it runs.
    pub struct PlacedCommand, "a command" {
        /// a node such as `n1`, a role, `one`, `all` or `leader`, or in `membership` also `member`.
        /// If omitted, `one`
        on: Option<On>,
        /// the command
        @flat command: Command,
    }
}

arguments! {
    /// One step of the setup.
    pub struct Step, "a setup step" {
        /// the state that the step waits for
        after: Precondition = Precondition::AllReady,
        /// the command and its nodes
        @flat placed: PlacedCommand,
    }
}

/// The value of `on`, and its location.
#[derive(Clone, Debug, PartialEq)]
pub struct On(String, SourceLocation);

impl Value for On {
    as_text!(
        "a node, a role, `one`, `all` or `leader`",
        schema::pattern("^[A-Za-z0-9_.-]{1,253}$")
    );

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        Some(On(
            decoder.text(node, &Self::form())?.to_string(),
            node.place,
        ))
    }
}

impl PlacedCommand {
    /// Returns whether a command of `membership` runs on the node that it adds or removes.
    pub(super) fn is_on_member(&self) -> bool {
        self.on.as_ref().is_some_and(|on| on.0 == MEMBER)
    }

    /// Returns the error for an `on` that names a job.
    pub(super) fn job_error(&self) -> Option<Diagnostic> {
        let On(text, place) = self.on.as_ref()?;
        let error = Diagnostic::new(
            *place,
            format!("`{text}` is a job, so no command can run on it"),
        );
        Some(error.help("name a role that keeps running"))
    }

    /// Interprets `on` for a system with these roles. A role hides a keyword of the same name.
    pub(super) fn placement(
        &self,
        roles: &[&str],
        has_leader: bool,
    ) -> Result<Placement, Diagnostic> {
        let Some(On(text, place)) = &self.on else {
            return Ok(Placement::One);
        };
        if let Some(role) = roles.iter().position(|role| role == text) {
            return Ok(Placement::Role(role));
        }
        let mut nodes = (1..=NODES_MAX).map(NodeId);
        if let Some(node) = nodes.find(|it| it.to_string().eq_ignore_ascii_case(text)) {
            return Ok(Placement::Node(node));
        }
        let error = |message: &str, help: String| Err(Diagnostic::new(*place, message).help(help));
        match text.to_ascii_lowercase().as_bytes() {
            b"one" => Ok(Placement::One),
            b"all" => Ok(Placement::All),
            b"leader" if has_leader => Ok(Placement::Leader),
            b"leader" => error(
                "only an action can run on an inferred leader",
                "add `leadership`, or name a node or a role".into(),
            ),
            _ => error(
                "there is no such node or role",
                suggest(text, &[roles, &["one", "all", "leader", "n1"]].concat()),
            ),
        }
    }
}

/// The keys of `actions` and `checks`.
#[derive(Clone, Debug, PartialEq)]
pub struct CommandName;

impl KeyRule for CommandName {
    const WHAT: &str = "a set of named commands";

    fn violation(key: &str) -> Option<String> {
        (!is_identifier(key))
            .then(|| format!("this is not a valid name for a command: {IDENTIFIER_HELP}"))
    }
}
