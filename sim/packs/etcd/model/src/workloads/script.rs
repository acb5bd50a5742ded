//! The YAML syntax of the operations in a `script` workload.

use super::steps::{
    Comparison, KeyRange, List, PastRead, RangeRead, RangeReads, Revision, Step, Swap, Text,
    Transaction, Write,
};
use crate::ops::{Compare, Op, Put, Read, TxnStep};
use serde_json::{Map, Value as Json, json};
use serde_yaml::{Mapping, Value as Yaml};
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Value, arguments, as_written, schema},
    values::{AnyKey as Key, Number},
    workloads::ScriptSyntax,
    yaml::Node,
};

/// The YAML keys that name an operation. Each script entry has exactly one of them.
pub(crate) const KEYS: [&str; 11] = [
    "get",
    "put",
    "cas",
    "delete",
    "range",
    "past",
    "delete-range",
    "reads",
    "compact",
    "txn",
    "once",
];

/// The functions that parse, write and document script operations.
pub static SYNTAX: ScriptSyntax = ScriptSyntax {
    example: "script: { ops: [ { at: 1s, put: { key: k1, value: a } }, { client: 2, at: 1200ms, \
        get: k1 } ] }",
    about: "get: KEY; put: { key, value }; \
        cas: { key, expect, value } (omit expect to require an absent key); \
        delete: KEY; range: PREFIX; past: { prefix, revision }; \
        delete-range: { from, to } (`to` is excluded); \
        reads: { of: [{ prefix, revision }, ...], put: { key, value }, serializable: true } \
        (only `of` and `prefix` are required); \
        compact: REVISION; \
        txn: { compare: [{ key, equals }], then: [...], else: [...] }; \
        once: { op: { put: { key, value } }, responses: 2, new_session: true } \
        (a put, cas, delete or txn in a session)",
    keys: &KEYS,
    read: |decoder, key, node| read(decoder, key, node).map(squall_history::Op::new),
    write: |op| write(op.get()?),
    schemas,
    probe: &|ops| {
        let first = ops
            .iter()
            .filter_map(|op| op.get::<Op>())
            .flat_map(Op::keys)
            .next();
        squall_history::Op::new(Op::Get {
            key: first.unwrap_or("k1").to_string(),
        })
    },
    renamed: |op, rename| {
        op.get().map_or_else(
            || op.clone(),
            |op| squall_history::Op::new(rename_values(op, rename)),
        )
    },
};

arguments! {
    /// A request in a client session.
    pub(crate) struct SessionRequest, "a session request" {
        /// operation to apply exactly once
        op: SessionOp,
        /// number of responses to collect by resending the request
        responses formerly "answers": Number<1, 9> = Number(1),
        /// whether to start a new session first
        new_session formerly "anew": bool = false,
    }
}

/// An operation that is allowed in a session.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct SessionOp(Op);

const SESSION_OP_KEYS: [&str; 4] = ["put", "cas", "delete", "txn"];

impl Value for SessionOp {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let mut fields = decoder.fields(node, "an operation")?;
        let op = fields
            .one_of(decoder, &SESSION_OP_KEYS)
            .and_then(|(key, node)| read(decoder, key, node));
        fields.finish(decoder);
        op.map(SessionOp)
    }

    fn write(&self) -> Yaml {
        write(&self.0)
            .map(|(key, value)| (Yaml::from(key), value))
            .into_iter()
            .collect::<Mapping>()
            .into()
    }

    fn form() -> String {
        "{ put: { key, value } }, or a cas, delete or txn operation".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let schemas = SESSION_OP_KEYS
            .iter()
            .map(|key| (key.to_string(), schema_of(key, vocabulary)));
        let mut op = schema::closed(schemas.collect(), &[]);
        op["allOf"] = json!([schema::one_of(SESSION_OP_KEYS)]);
        op
    }
}

/// Returns the JSON schema of the operation named `key`.
fn schema_of(key: &str, vocabulary: &Vocabulary) -> Json {
    match key {
        "get" | "delete" => Key::schema(vocabulary),
        "range" => Text::schema(vocabulary),
        "put" => Write::schema(vocabulary),
        "cas" => Swap::schema(vocabulary),
        "past" => PastRead::schema(vocabulary),
        "delete-range" => KeyRange::schema(vocabulary),
        "reads" => RangeReads::schema(vocabulary),
        "compact" => Revision::schema(vocabulary),
        "txn" => Transaction::schema(vocabulary),
        "once" => SessionRequest::schema(vocabulary),
        key => unreachable!("expected an operation name, found `{key}`"),
    }
}

/// Returns the JSON schema of every operation, by name.
pub(crate) fn schemas(vocabulary: &Vocabulary) -> Map<String, Json> {
    KEYS.iter()
        .map(|key| (key.to_string(), schema_of(key, vocabulary)))
        .collect()
}

/// Parses `node` as the arguments of the operation named `key`.
pub(crate) fn read(decoder: &mut Decoder, key: &str, node: &Node) -> Option<Op> {
    Some(match key {
        "get" => Op::Get {
            key: Key::read(decoder, node)?.0,
        },
        "delete" => Op::Delete {
            key: Key::read(decoder, node)?.0,
        },
        "range" => Op::Range {
            prefix: Text::read(decoder, node)?.0,
            at: None,
        },
        "compact" => Op::Compact {
            revision: Revision::read(decoder, node)?.0,
        },
        "put" => {
            let Write { key, value } = Value::read(decoder, node)?;
            Op::Put {
                key: key.0,
                value: value.0,
            }
        }
        "cas" => {
            let Swap { key, expect, value } = Value::read(decoder, node)?;
            Op::Cas {
                key: key.0,
                expect: expect.map(|text| text.0),
                value: value.0,
            }
        }
        "past" => {
            let PastRead { prefix, revision } = Value::read(decoder, node)?;
            Op::Range {
                prefix: prefix.0,
                at: Some(revision.0),
            }
        }
        "delete-range" => {
            let KeyRange { from, to } = Value::read(decoder, node)?;
            Op::DeleteRange {
                from: from.0,
                to: to.0,
            }
        }
        "reads" => {
            let RangeReads {
                of,
                put,
                serializable,
            } = Value::read(decoder, node)?;
            let reads =
                of.0.into_iter()
                    .map(|range| Read {
                        prefix: range.prefix.0,
                        at: range.revision.map(|n| n.0),
                    })
                    .collect();
            Op::Reads {
                reads,
                put: put.map(|put| Put {
                    key: put.key.0,
                    value: put.value.0,
                }),
                serializable,
            }
        }
        "txn" => {
            let Transaction {
                compare,
                then,
                otherwise,
            } = Value::read(decoder, node)?;
            let compare = compare.0.into_iter().map(|condition| Compare {
                key: condition.key.0,
                equals: condition.equals.map(|text| text.0),
            });
            let acts = |steps: List<Step>| steps.0.into_iter().map(|step| step.0).collect();
            Op::Txn {
                compare: compare.collect(),
                then: acts(then),
                otherwise: acts(otherwise),
            }
        }
        "once" => {
            let SessionRequest {
                op,
                responses,
                new_session,
            } = Value::read(decoder, node)?;
            Op::Once {
                op: Box::new(op.0),
                responses: responses.to_u32(),
                new_session,
            }
        }
        key => unreachable!("expected an operation name, found `{key}`"),
    })
}

/// Returns the name and the YAML arguments of `op`, or `None` if a script cannot express it.
pub(crate) fn write(op: &Op) -> Option<(&'static str, Yaml)> {
    let key = |key: &str| Key(key.to_string());
    let text = |text: &str| Text(text.to_string());
    let optional = |value: &Option<String>| value.clone().map(Text);
    Some(match op {
        Op::Get { key: of } => ("get", key(of).write()),
        Op::Delete { key: of } => ("delete", key(of).write()),
        Op::Put { key: of, value } => (
            "put",
            Write {
                key: key(of),
                value: text(value),
            }
            .write(),
        ),
        Op::Cas {
            key: of,
            expect,
            value,
        } => (
            "cas",
            Swap {
                key: key(of),
                expect: optional(expect),
                value: text(value),
            }
            .write(),
        ),
        Op::Range { prefix, at: None } => ("range", text(prefix).write()),
        Op::Range {
            prefix,
            at: Some(revision),
        } => (
            "past",
            PastRead {
                prefix: text(prefix),
                revision: Number(*revision),
            }
            .write(),
        ),
        Op::DeleteRange { from, to } => (
            "delete-range",
            KeyRange {
                from: key(from),
                to: key(to),
            }
            .write(),
        ),
        Op::Compact { revision } => ("compact", Number::<1, { u64::MAX >> 1 }>(*revision).write()),
        Op::Reads {
            reads,
            put,
            serializable,
        } => {
            let of = reads
                .iter()
                .map(|read| RangeRead {
                    prefix: text(&read.prefix),
                    revision: read.at.map(Number),
                })
                .collect();
            let put = put.as_ref().map(|put| Write {
                key: key(&put.key),
                value: text(&put.value),
            });
            (
                "reads",
                RangeReads {
                    of: List(of),
                    put,
                    serializable: *serializable,
                }
                .write(),
            )
        }
        Op::Txn {
            compare,
            then,
            otherwise,
        } => {
            let compare = compare
                .iter()
                .map(|c| Comparison {
                    key: key(&c.key),
                    equals: optional(&c.equals),
                })
                .collect();
            let steps = |acts: &[TxnStep]| List(acts.iter().cloned().map(Step).collect());
            (
                "txn",
                Transaction {
                    compare: List(compare),
                    then: steps(then),
                    otherwise: steps(otherwise),
                }
                .write(),
            )
        }
        Op::Once {
            op,
            responses,
            new_session,
        } => (
            "once",
            SessionRequest {
                op: SessionOp((**op).clone()),
                responses: Number((*responses).into()),
                new_session: *new_session,
            }
            .write(),
        ),
        // Scripts cover only the KV service. Lease ids and tickets, for example, are only known
        // during a run.
        Op::Kv(_)
        | Op::Watch { .. }
        | Op::Lease(_)
        | Op::Line(_)
        | Op::Member(_)
        | Op::Call(_)
        | Op::Hello { .. } => {
            return None;
        }
    })
}

/// Returns a copy of `op` with `rename` applied to every value that it writes or expects.
fn rename_values(op: &Op, mut rename: &mut dyn FnMut(&mut String)) -> Op {
    let mut op = op.clone();
    match &mut op {
        Op::Put { value, .. } => rename(value),
        Op::Cas { expect, value, .. } => {
            expect.as_mut().into_iter().for_each(&mut rename);
            rename(value);
        }
        Op::Txn {
            compare,
            then,
            otherwise,
        } => {
            compare
                .iter_mut()
                .filter_map(|c| c.equals.as_mut())
                .for_each(&mut rename);
            for step in then.iter_mut().chain(otherwise) {
                if let TxnStep::Put { value, .. } = step {
                    rename(value);
                }
            }
        }
        Op::Once { op, .. } => **op = rename_values(op, rename),
        Op::Reads { put, .. } => put.iter_mut().for_each(|put| rename(&mut put.value)),
        Op::Get { .. }
        | Op::Delete { .. }
        | Op::Range { .. }
        | Op::DeleteRange { .. }
        | Op::Compact { .. } => {}
        Op::Kv(_)
        | Op::Watch { .. }
        | Op::Lease(_)
        | Op::Line(_)
        | Op::Member(_)
        | Op::Call(_)
        | Op::Hello { .. } => {}
    }
    op
}
