//! The `script` workload: an explicit list of operations, each with its client and time.
//!
//! The shrinker turns generated workloads into scripts. People write them to reproduce a specific
//! sequence of events.

use super::{
    common::Clients,
    kind::{Kind, PlannedKind},
    source::{OpSource, OpTiming},
};
use crate::{
    Decoder, Vocabulary,
    language::{Check, Value, arguments, as_written, schema},
    values::Number,
    vocabulary::{ScriptSyntax, WorkloadKind},
    yaml::{Diagnostic, Node},
};
use serde_json::{Map, Value as Json};
use serde_yaml::{Mapping, Value as Yaml};
use squall_collections::DynSort;
use squall_history::{Op, OpResponse};
use std::{fmt::Debug, time::Duration};

arguments! {
    /// Runs an explicit list of operations, each with its client and time.
    pub struct Script => Scripted, "a script" {
        /// the number of clients. If omitted, the highest `client` of any operation
        clients: Option<Clients>,
        /// the operations. Each has `client` (default 1), `at` (its start time; it starts later if
        /// the client is still busy) and one of these keys:
        ops: Ops,
    }
    check check_script
}

fn check_script(args: &Script, check: &mut Check<'_>) {
    let highest = args
        .ops
        .all
        .iter()
        .map(|line| line.client)
        .max()
        .unwrap_or(1);
    if let Some(clients) = args
        .clients
        .map(Number::to_u32)
        .filter(|clients| highest > *clients)
    {
        check.error(
            "",
            format!("an operation names client {highest}, but `clients` is {clients}"),
        );
    }
}

/// One operation of a script.
#[derive(Clone, Debug, PartialEq)]
pub struct ScriptOp {
    /// The client that invokes the operation, counted from 1.
    pub client: u32,
    /// The time at which the operation is due, counted from the client's start.
    pub at: Duration,
    /// The operation.
    pub op: Op,
}

/// The operations of a script.
#[derive(Clone, Debug)]
pub struct Ops {
    /// The syntax in which the operations are written.
    pub lines: &'static ScriptSyntax,
    /// The operations, in any order.
    pub all: Vec<ScriptOp>,
}

impl PartialEq for Ops {
    fn eq(&self, other: &Ops) -> bool {
        self.all == other.all
    }
}

impl Script {
    /// Creates a script of these operations for `clients` clients.
    pub fn of(lines: &'static ScriptSyntax, clients: u32, all: Vec<ScriptOp>) -> Script {
        Script {
            clients: Some(Number(clients.into())),
            ops: Ops { lines, all },
        }
    }

    /// Returns the number of clients.
    pub fn count(&self) -> u32 {
        let highest = || {
            self.ops
                .all
                .iter()
                .map(|line| line.client)
                .max()
                .unwrap_or(1)
        };
        self.clients
            .map_or_else(highest, |clients| clients.to_u32())
    }
}

fn read_script_op(
    decoder: &mut Decoder,
    lines: &'static ScriptSyntax,
    node: &Node,
) -> Option<ScriptOp> {
    let mut fields = decoder.fields(node, "an operation")?;
    let client = fields
        .optional("client")
        .map_or(Some(Number(1)), |node| Clients::read(decoder, node));
    let at = fields
        .require(decoder, "at")
        .and_then(|node| Duration::read(decoder, node));
    let op = fields
        .one_of(decoder, lines.keys)
        .and_then(|(key, node)| (lines.read)(decoder, key, node));
    fields.finish(decoder);
    Some(ScriptOp {
        client: client?.to_u32(),
        at: at?,
        op: op?,
    })
}

impl Value for Ops {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let Some(lines) = decoder
            .services()
            .iter()
            .find_map(|service| service.script_syntax())
        else {
            return decoder.error(Diagnostic::new(
                node.place,
                "this system does not support scripts",
            ));
        };
        let all: Vec<Option<ScriptOp>> = decoder
            .list(node, "`ops`")?
            .iter()
            .map(|item| read_script_op(decoder, lines, item))
            .collect();
        Some(Ops {
            lines,
            all: all.into_iter().collect::<Option<Vec<_>>>()?,
        })
    }

    fn write(&self) -> Yaml {
        let line = |line: &ScriptOp| {
            let (key, op) = (self.lines.write)(&line.op)
                .expect("every operation in a script must be expressible in the script syntax");
            let entries = [
                ("client", line.client.into()),
                ("at", line.at.write()),
                (key, op),
            ];
            Yaml::from(
                entries
                    .map(|(key, value)| (Yaml::from(key), value))
                    .into_iter()
                    .collect::<Mapping>(),
            )
        };
        self.all.iter().map(line).collect()
    }

    fn form() -> String {
        "a list".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let all = vocabulary.collect_distinct(|service| {
            service
                .script_syntax()
                .map_or(vec![], |lines| lines.keys.to_vec())
        });
        let mut properties: Map<String, Json> = Map::new();
        for (key, one) in vocabulary
            .services
            .iter()
            .filter_map(|service| service.script_syntax())
            .flat_map(|lines| (lines.schemas)(vocabulary))
        {
            match properties.get_mut(&key) {
                // Two systems have an operation with this name.
                Some(other) => *other = serde_json::json!({ "anyOf": [other.take(), one] }),
                None => _ = properties.insert(key, one),
            }
        }
        properties.insert("client".to_string(), Clients::schema(vocabulary));
        properties.insert("at".to_string(), Duration::schema(vocabulary));
        let mut line = schema::closed(properties, &["at"]);
        line["allOf"] = serde_json::json!([schema::one_of(all)]);
        schema::list(&line)
    }
}

impl WorkloadKind {
    /// Creates the `script` kind of workload, which uses `lines` to parse and print its operations.
    pub const fn script(lines: &'static ScriptSyntax) -> WorkloadKind {
        WorkloadKind {
            example: lines.example,
            script_syntax: Some(lines),
            ..WorkloadKind::of::<Script>()
        }
    }
}

impl Kind for Script {
    const NAME: &'static str = "script";
    const EXAMPLE: &'static str = "script: { ops: [] }";

    fn clients(&self) -> u32 {
        self.count()
    }

    fn asks(&self) -> Vec<Op> {
        self.ops
            .all
            .iter()
            .map(|line| line.op.clone())
            .chain([(self.ops.lines.probe)(&[])])
            .collect()
    }

    fn last_at(&self) -> Option<Duration> {
        self.ops.all.iter().map(|line| line.at).max()
    }
}

impl PlannedKind for Scripted {
    fn source(&self, client: u32, _name: &str) -> Box<dyn OpSource> {
        let mut lines: Vec<ScriptOp> = self
            .ops
            .all
            .iter()
            .filter(|line| line.client == client)
            .cloned()
            .collect();
        lines.dyn_sort_by_key(|line| line.at);
        let all: Vec<&Op> = self.ops.all.iter().map(|line| &line.op).collect();
        let probe = (self.ops.lines.probe)(&all);
        Box::new(Source {
            lines: lines.into_iter(),
            probe,
        })
    }
}

struct Source {
    lines: std::vec::IntoIter<ScriptOp>,
    probe: Op,
}

impl OpSource for Source {
    fn next(&mut self) -> Option<(OpTiming, Op)> {
        self.lines
            .next()
            .map(|line| (OpTiming::At(line.at), line.op))
    }

    fn probe(&self) -> Op {
        self.probe.clone()
    }

    fn answered(&mut self, _op: &Op, _answer: &OpResponse) {}
}
