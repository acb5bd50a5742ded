//! `Display` implementations for operations.

use super::{
    abbreviate,
    op::{Op, Read, TxnStep},
    output::format_value,
};
use std::fmt;

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Op::Get { key } => write!(f, "get {key}"),
            Op::Put { key, value } => write!(f, "put {key} = {}", abbreviate(value)),
            Op::Cas { key, expect, value } => {
                write!(
                    f,
                    "cas {key}: {} -> {}",
                    format_value(expect),
                    abbreviate(value)
                )
            }
            Op::Delete { key } => write!(f, "delete {key}"),
            Op::Range { prefix, at: None } => write!(f, "range {prefix}*"),
            Op::Range {
                prefix,
                at: Some(revision),
            } => write!(f, "range {prefix}* at revision {revision}"),
            Op::Watch {
                prefix,
                from,
                duration_ms,
                single,
                without,
                ..
            } => {
                let from = from.map_or("now".to_string(), |from| format!("revision {from}"));
                let wildcard = if *single { "" } else { "*" };
                let without =
                    without.map_or(String::new(), |kind| format!(", without {}", kind.as_str()));
                write!(
                    f,
                    "watch {prefix}{wildcard}{without} from {from} for {duration_ms} ms"
                )
            }
            Op::DeleteRange { from, to } => write!(f, "delete from {from} up to {to}"),
            Op::Reads {
                reads,
                put,
                serializable,
            } => {
                let reads: Vec<String> = reads.iter().map(Read::to_string).collect();
                let verb = if *serializable {
                    "read serializably"
                } else {
                    "read atomically"
                };
                write!(f, "{verb} {}", reads.join(" and "))?;
                put.as_ref().map_or(Ok(()), |put| {
                    write!(f, ", then put {} = {}", put.key, abbreviate(&put.value))
                })
            }
            Op::Compact { revision } => write!(f, "compact up to revision {revision}"),
            Op::Kv(request) => request.fmt(f),
            Op::Once {
                op,
                responses,
                new_session,
            } => {
                let session = if *new_session {
                    "a new session"
                } else {
                    "the current session"
                };
                let repeats = if *responses > 1 {
                    format!(", resent until it has {responses} responses")
                } else {
                    String::new()
                };
                write!(f, "{op} in {session}{repeats}")
            }
            Op::Lease(request) => request.fmt(f),
            Op::Line(request) => request.fmt(f),
            Op::Member(request) => request.fmt(f),
            Op::Call(call) => call.fmt(f),
            Op::Hello { name } => write!(f, "hello, I am {name}"),
            Op::Txn {
                compare,
                then,
                otherwise,
            } => {
                let compare: Vec<String> = compare
                    .iter()
                    .map(|c| format!("{} is {}", c.key, format_value(&c.equals)))
                    .collect();
                let steps = |steps: &[TxnStep]| {
                    steps
                        .iter()
                        .map(TxnStep::to_string)
                        .collect::<Vec<_>>()
                        .join(", ")
                };
                write!(
                    f,
                    "txn if {} then [{}] else [{}]",
                    compare.join(" and "),
                    steps(then),
                    steps(otherwise)
                )
            }
        }
    }
}

impl fmt::Display for Read {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}*", self.prefix)?;
        self.at.map_or(Ok(()), |at| write!(f, " at revision {at}"))
    }
}

impl fmt::Display for TxnStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TxnStep::Get { key } => write!(f, "get {key}"),
            TxnStep::Put { key, value } => write!(f, "put {key} = {}", abbreviate(value)),
            TxnStep::Delete { key } => write!(f, "delete {key}"),
        }
    }
}
