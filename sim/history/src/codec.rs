//! Reads and writes histories as JSON Lines: a header line, then one line per entry.

use crate::{
    CommandExit, CommandOp, Entry, EntryKind, History, OpId, OpRequest, Payload, Untyped,
    stored::{format_6, text_effects},
};
use serde::{Deserialize, Serialize};
use squall_collections::Lookup;
use std::{
    borrow::Borrow,
    io::{self, BufRead, Write},
};

/// The version of the history format that this build writes.
///
/// All earlier versions can be read. Versions 1 and 2 had fewer operations, and version 3 did not
/// record log syncs or membership entries. Up to version 5, failures had no codes and effects were
/// plain text. Version 6 stored incidents, assertions and stalls as the state of a node, and
/// version 7 a request that timed out as a rejected one. Version 9 only adds notices and their fields.
pub const FORMAT: u32 = 9;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Header {
    squall_history: u32,
}

/// A decoder for the requests, responses and stream events in one service's histories.
#[derive(Clone, Copy, Debug)]
pub struct Codec {
    /// Parses one line into an entry.
    pub(crate) parse_entry: fn(&str) -> serde_json::Result<Entry>,
    /// Pairs of (substring, failure code) for old histories, whose failures have no code. A failure
    /// whose message contains the substring is given that code.
    pub(crate) legacy_codes: &'static [(&'static str, &'static str)],
}

impl ReadError {
    /// Returns the number of the offending line, starting at 1, if the error concerns one line.
    pub fn line(&self) -> Option<usize> {
        match self {
            ReadError::Line { line, .. } | ReadError::Twice { line, .. } => Some(*line),
            ReadError::Io(_) | ReadError::Newer(_) | ReadError::Empty => None,
        }
    }
}

impl Codec {
    /// A decoder for any service. It keeps service-specific values as raw JSON.
    pub const UNTYPED: Codec = Codec::of::<Untyped, Untyped, Untyped>(&[]);

    /// Creates a decoder for requests of type `O`, responses of type `A` and stream events of type
    /// `H`.
    ///
    /// `failures` is only used for old histories, whose failures have no code. Each pair is a
    /// substring of a failure message and the code to assign.
    pub const fn of<O, A, H>(failures: &'static [(&'static str, &'static str)]) -> Codec
    where
        O: OpRequest + for<'de> Deserialize<'de>,
        A: Payload + for<'de> Deserialize<'de>,
        H: Payload + for<'de> Deserialize<'de>,
    {
        Codec {
            parse_entry: |line| serde_json::from_str::<Entry<O, A, H>>(line).map(Entry::untyped),
            legacy_codes: failures,
        }
    }
}

/// An error from reading a history.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// An I/O error occurred.
    #[error("cannot read the history: {0}")]
    Io(#[from] io::Error),
    /// A line is not valid in the history format.
    #[error("line {line} is not a history entry: {source}")]
    Line {
        /// The line number, starting at 1.
        line: usize,
        /// The error from the JSON parser.
        source: serde_json::Error,
    },
    /// The history invokes or completes the same operation twice.
    #[error("line {line} contradicts an earlier line: {op} {what} twice")]
    Twice {
        /// The line number, starting at 1.
        line: usize,
        /// The repeated operation.
        op: OpId,
        /// The step that occurred twice: either `was invoked` or `completed`.
        what: &'static str,
    },
    /// The history's format version is newer than [`FORMAT`]. The field holds the version found.
    #[error(
        "this history has format {0}, but this build reads only formats up to {FORMAT}: \
         use a newer squall"
    )]
    Newer(u32),
    /// The file has no header.
    #[error("the history is empty: its first line must be the header")]
    Empty,
}

/// Serializes an entry as one line of JSON, without a trailing newline.
pub fn to_line(entry: &Entry) -> String {
    serde_json::to_string(entry).expect("entries serialize to JSON")
}

fn parse_line(line: &str, codec: Codec) -> serde_json::Result<Entry> {
    if let Some(entry) = parse_command_entry(line) {
        return Ok(entry);
    }
    (codec.parse_entry)(line)
}

/// Writes a history as JSON Lines.
///
/// # Errors
/// Returns any error from `out`.
pub fn write_jsonl(
    history: impl IntoIterator<Item = impl Borrow<Entry>>,
    out: &mut impl Write,
) -> io::Result<()> {
    serde_json::to_writer(
        &mut *out,
        &Header {
            squall_history: FORMAT,
        },
    )?;
    out.write_all(b"\n")?;
    for entry in history {
        out.write_all(to_line(entry.borrow()).as_bytes())?;
        out.write_all(b"\n")?;
    }
    Ok(())
}

/// Reads a history from JSON Lines, decoding service-specific values with the given decoder.
///
/// See the [crate documentation](crate) for an example.
///
/// # Errors
/// Fails on an I/O error, on a malformed or contradictory line, and if the format is newer than
/// [`FORMAT`].
pub fn read_jsonl(mut input: impl BufRead, codec: Codec) -> Result<History, ReadError> {
    read_lines(&mut input, codec)
}

/// Implements [`read_jsonl`] without generics, so that the code is compiled and optimized in this
/// crate (ADR 22).
fn read_lines(input: &mut dyn BufRead, codec: Codec) -> Result<History, ReadError> {
    let mut history = History::new();
    let mut version = None;
    // Maps each invoked operation to whether it has completed.
    let mut completed: Lookup<OpId, bool> = Lookup::default();
    for (i, line) in input.lines().enumerate() {
        let line = line?;
        let at = |source| ReadError::Line {
            line: i + 1,
            source,
        };
        let Some(version) = version else {
            let header: Header = serde_json::from_str(&line).map_err(at)?;
            if header.squall_history > FORMAT {
                return Err(ReadError::Newer(header.squall_history));
            }
            version = Some(header.squall_history);
            continue;
        };
        let mut entry = parse_line(&line, codec).map_err(at)?;
        format_6::upgrade(&mut entry, version);
        let repeated = match &entry.what {
            EntryKind::Invoke { op, .. } => {
                completed.insert(*op, false).map(|_| (*op, "was invoked"))
            }
            EntryKind::Ok { op, .. } | EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                let ended = completed
                    .get_mut(op)
                    .is_some_and(|ended| std::mem::replace(ended, true));
                ended.then_some((*op, "completed"))
            }
            _ => None,
        };
        if let Some((op, what)) = repeated {
            return Err(ReadError::Twice {
                line: i + 1,
                op,
                what,
            });
        }
        history.push(if version < text_effects::FIRST_STRUCTURED_FORMAT {
            text_effects::upgrade(entry, codec.legacy_codes)
        } else {
            entry
        });
    }
    if version.is_some() {
        Ok(history)
    } else {
        Err(ReadError::Empty)
    }
}

/// Parses a line of a history if it holds the request or the result of a command.
fn parse_command_entry(line: &str) -> Option<Entry> {
    if !line.contains("\"squall_command") {
        return None;
    }
    let entry = serde_json::from_str::<Entry<CommandOp, CommandExit, CommandExit>>(line);
    entry.ok().map(Entry::untyped)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SimTime;
    use crate::{ClientId, EntryKind, NodeId, Observation, OpId, Untyped};
    use serde_json::json;

    fn sample() -> History {
        let get = Untyped(json!({ "get": { "key": "k</script>\"\n" } }));
        let got = Untyped(json!({ "got": { "value": null } }));
        vec![
            Entry {
                t: SimTime(0),
                what: EntryKind::Node {
                    node: NodeId(1),
                    saw: Observation::Stopped,
                },
            },
            Entry {
                t: SimTime(5),
                what: EntryKind::Invoke {
                    client: ClientId(2),
                    op: OpId(1),
                    ask: get.into(),
                },
            },
            Entry {
                t: SimTime(9),
                what: EntryKind::Ok {
                    op: OpId(1),
                    output: got.into(),
                    position: Some(4),
                },
            },
            Entry {
                t: SimTime(9),
                what: EntryKind::End,
            },
        ]
    }

    #[test]
    fn history_round_trips() {
        let mut bytes = Vec::new();
        write_jsonl(sample(), &mut bytes).unwrap();
        assert_eq!(read_jsonl(&bytes[..], Codec::UNTYPED).unwrap(), sample());
    }

    #[test]
    fn upgrades_text_in_old_formats() {
        let lines = [
            concat!(
                r#"{"t":1,"what":{"fail":{"op":3,"why":"#,
                r#""OutOfRange: etcdserver: mvcc: required revision has been compacted"}}}"#
            ),
            r#"{"t":2,"what":{"effect":{"fault":"kill-12","phase":"start","text":"kill n2"}}}"#,
            concat!(
                r#"{"t":3,"what":{"effect":{"fault":"mine","phase":"once","#,
                r#""text":"kill: nobody to do it to"}}}"#
            ),
            concat!(
                r#"{"t":4,"what":{"effect":{"fault":"failpoint-1","phase":"stop","#,
                r#""text":"n1: x is a seam like any other again; it was hit 0 times"}}}"#
            ),
        ];
        let text = format!("{{\"squall_history\":5}}\n{}\n", lines.join("\n"));
        let codec = Codec::of::<Untyped, Untyped, Untyped>(&[("has been compacted", "compacted")]);
        let history = read_jsonl(text.as_bytes(), codec).unwrap();
        let EntryKind::Fail { code, .. } = &history[0].what else {
            panic!()
        };
        assert_eq!(&**code, "compacted");
        let effects: Vec<String> = history[1..]
            .iter()
            .map(|entry| {
                let EntryKind::Effect(effect) = &entry.what else {
                    panic!()
                };
                assert!(
                    effect.fault.id != "kill-12" || effect.concerns(crate::Party::Node(NodeId(2))),
                    "{effect:?}"
                );
                format!("{} {:?} {effect}", effect.fault.kind, effect.result)
            })
            .collect();
        assert_eq!(
            effects[..2],
            [
                "kill Started kill n2",
                "mine NoTarget kill: nobody to do it to"
            ]
        );
        assert!(effects[2].starts_with("failpoint NotHit"), "{effects:?}");
        // An upgraded history round-trips in the current format.
        let mut bytes = Vec::new();
        write_jsonl(&history, &mut bytes).unwrap();
        assert_eq!(read_jsonl(&bytes[..], Codec::UNTYPED).unwrap(), history);
    }

    #[test]
    fn rejects_repeated_invocation_or_completion() {
        let (invoke, ok) = (
            r#"{"t":1,"what":{"invoke":{"client":1,"op":1,"ask":"get"}}}"#,
            r#"{"t":2,"what":{"ok":{"op":1,"output":"a"}}}"#,
        );
        let info = r#"{"t":3,"what":{"info":{"op":1,"why":""}}}"#;
        let read = |lines: &[&str]| {
            let text = format!("{{\"squall_history\":6}}\n{}\n", lines.join("\n"));
            read_jsonl(text.as_bytes(), Codec::UNTYPED).map_err(|e| e.to_string())
        };
        assert_eq!(read(&[invoke, ok]).unwrap().len(), 2);
        assert_eq!(
            read(&[invoke, ok, info]).unwrap_err(),
            "line 4 contradicts an earlier line: op1 completed twice"
        );
        assert_eq!(
            read(&[invoke, ok, invoke]).unwrap_err(),
            "line 4 contradicts an earlier line: op1 was invoked twice"
        );
    }

    #[test]
    fn rejects_malformed_newer_and_empty_input() {
        let bad = b"{\"squall_history\":1}\n{\"t\":1,\"what\":\"end\"}\n{\"t\":1}\n";
        assert!(
            read_jsonl(&bad[..], Codec::UNTYPED)
                .unwrap_err()
                .to_string()
                .starts_with("line 3 ")
        );
        assert!(matches!(
            read_jsonl(&b"{\"squall_history\":10}\n"[..], Codec::UNTYPED),
            Err(ReadError::Newer(10))
        ));
        assert!(matches!(
            read_jsonl(&b""[..], Codec::UNTYPED),
            Err(ReadError::Empty)
        ));
    }
}
