//! The choice of one process of a node, and the signals that it can be sent.

use super::resolve::Target;
use crate::{
    Decoder, Vocabulary,
    language::{Check, Value, arguments, as_text, as_written, words},
    values::Number,
    yaml::{Diagnostic, Kind, Node},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;

/// The pattern that matches every process.
const ANY: &str = "any";

/// The largest position that a scenario can name.
const POSITION_MAX: u64 = 10_000;

/// A regular expression for the name or the command line of a process.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ProcessPattern(String);

impl ProcessPattern {
    /// Returns the regular expression, or `None` for any process.
    pub(crate) fn regex(&self) -> Option<&str> {
        Some(self.0.as_str()).filter(|text| *text != ANY)
    }
}

impl Value for ProcessPattern {
    as_text!(
        "a regular expression or `any`",
        json!({ "type": "string", "minLength": 1 })
    );

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let text = decoder.text(node, "a regular expression or `any`")?;
        let binary = decoder.scope.profile.binary.as_ref();
        let (message, help) = match binary.map(|binary| (binary.is_match)(text, "")) {
            None | Some(Ok(false)) => return Some(ProcessPattern(text.to_string())),
            Some(Ok(true)) => (
                "this pattern matches even an empty name".to_string(),
                "write `any` to choose among all processes",
            ),
            Some(Err(error)) => (
                format!("invalid regular expression: {error}"),
                "put it in single quotes, and escape punctuation with `\\`",
            ),
        };
        decoder.error(Diagnostic::new(node.place, message).help(help))
    }
}

arguments! {
    /// One of the processes that match a pattern.
    struct Choice, "`process`" {
        /// the pattern for the process's name or current command line
        matches: ProcessPattern,
        /// the position among the matching processes, oldest first. It wraps around. If omitted, the timing seed decides
        nth: Option<Number<1, POSITION_MAX>>,
    }
}

/// The process of a node to which a fault is limited.
#[derive(Clone, Debug, PartialEq)]
pub struct ProcessTarget(Choice);

impl ProcessTarget {
    /// Selects a random one of the processes that match.
    pub(crate) fn new(matches: ProcessPattern) -> ProcessTarget {
        ProcessTarget(Choice { matches, nth: None })
    }

    /// Returns the regular expression for the name or the command line, or `None` for any process.
    pub fn pattern(&self) -> Option<&str> {
        self.0.matches.regex()
    }

    /// Chooses among the `matching` processes, of which the oldest is first. Without a position,
    /// `random` decides.
    pub fn choose<'p, P>(&self, matching: &'p [P], random: u64) -> Option<&'p P> {
        let index = self.0.nth.map_or(random, |nth| nth.0 - 1) as usize;
        matching.get(index.checked_rem(matching.len())?)
    }

    /// Reports a `process` on a target with clients.
    pub(crate) fn check(process: Option<&Self>, target: &Target, check: &mut Check<'_>) {
        if process.is_some() && target.includes_clients() {
            let message = "`process` applies only to nodes, but the target includes clients";
            check.error("process", message).help = Some("remove it, or target nodes".to_string());
        }
    }
}

impl Value for ProcessTarget {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        match node.kind {
            Kind::Map(_) => Choice::read(decoder, node).map(ProcessTarget),
            Kind::Scalar(_) | Kind::List(_) => {
                ProcessPattern::read(decoder, node).map(ProcessTarget::new)
            }
        }
    }

    fn write(&self) -> Yaml {
        match self.0.nth {
            Some(_) => self.0.write(),
            None => self.0.matches.write(),
        }
    }

    fn form() -> String {
        format!("a regular expression, `any` or {}", Choice::form())
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [ProcessPattern::schema(vocabulary), Choice::schema(vocabulary)] })
    }
}

words! {
    /// A signal for one process.
    pub(crate) enum ProcessSignal, "a signal" {
        /// SIGKILL.
        Kill = "kill",
        /// SIGTERM.
        Terminate = "terminate",
        /// SIGINT.
        Interrupt = "interrupt",
        /// SIGQUIT.
        Quit = "quit",
        /// SIGHUP.
        Hangup = "hangup",
        /// SIGUSR1.
        User1 = "user1",
        /// SIGUSR2.
        User2 = "user2",
    }
}

/// A signal as Linux knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinuxSignal {
    /// The signal's number.
    pub number: i32,
    /// The signal's name, such as `SIGKILL`.
    pub name: &'static str,
}

impl ProcessSignal {
    /// Returns the signal's number and name on Linux.
    pub(crate) fn on_linux(self) -> LinuxSignal {
        match self {
            ProcessSignal::Kill => LinuxSignal {
                number: 9,
                name: "SIGKILL",
            },
            ProcessSignal::Terminate => LinuxSignal {
                number: 15,
                name: "SIGTERM",
            },
            ProcessSignal::Interrupt => LinuxSignal {
                number: 2,
                name: "SIGINT",
            },
            ProcessSignal::Quit => LinuxSignal {
                number: 3,
                name: "SIGQUIT",
            },
            ProcessSignal::Hangup => LinuxSignal {
                number: 1,
                name: "SIGHUP",
            },
            ProcessSignal::User1 => LinuxSignal {
                number: 10,
                name: "SIGUSR1",
            },
            ProcessSignal::User2 => LinuxSignal {
                number: 12,
                name: "SIGUSR2",
            },
        }
    }
}

/// The meaning of the effects of a fault on one process. Its `Kill`, `Stop`, `Pause` and `Resume`
/// are signals to that process, and its `Boot` restarts the whole node.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ProcessScope {
    /// The process.
    pub target: ProcessTarget,
    /// The number and the name of the signal that a `Kill` sends.
    pub kill_signal: LinuxSignal,
}

impl ProcessScope {
    pub(crate) fn new(target: Option<&ProcessTarget>, signal: ProcessSignal) -> Option<Self> {
        Some(ProcessScope {
            target: target?.clone(),
            kill_signal: signal.on_linux(),
        })
    }
}
