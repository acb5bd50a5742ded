//! A stub system for tests that need a [`Service`] but never run it. Its clients read and write
//! notes.

use crate::{
    BinarySystem, Capabilities, Decoder, Diagnostics, EventInfo, Failpoint, HolderTarget,
    NamedItem, Profile, Scenario, Service, Vocabulary,
    language::arguments,
    parse_with_profiles,
    values::{Number, Seed},
    workloads::{
        Clients, Keys, Kind, OpSource, OpTiming, Pacing, PlannedKind, ScriptSyntax, WorkloadKind,
    },
    yaml::Node,
};
use serde_json::{Map, Value as Json, json};
use squall_history::{Event, EventKind, EventSubject, Op, OpRequest, OpResponse, stream};
use std::{fmt, sync::Arc};

/// An operation on a note.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Note {
    /// Reads the named note.
    Get(String),
    /// Writes the named note.
    Put(String),
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Note::Get(note) => write!(f, "get {note}"),
            Note::Put(note) => write!(f, "put {note}"),
        }
    }
}

impl OpRequest for Note {
    fn verb(&self) -> &'static str {
        if self.may_write() { "put" } else { "get" }
    }

    fn may_write(&self) -> bool {
        matches!(self, Note::Put(_))
    }
}

arguments! {
    /// Reads and writes notes.
    pub struct Notes => Noting, "the notes workload" {
        /// the number of clients
        clients: Clients = Number(5),
        /// the number of notes
        keys: Keys = Number(5),
        /// whether clients write as well as read
        write: bool = true,
        /// the clients' pacing
        @flat pace: Pacing,
        /// the seed that generates the operations. If omitted, planning draws one
        seed: Seed,
    }
}

impl Kind for Notes {
    const NAME: &'static str = "notes";
    const EXAMPLE: &'static str = "notes: { clients: 5 }";

    fn clients(&self) -> u32 {
        self.clients.to_u32()
    }

    fn asks(&self) -> Vec<Op> {
        let get = Op::new(Note::Get("k".to_string()));
        [get]
            .into_iter()
            .chain(self.write.then(|| Op::new(Note::Put("k".to_string()))))
            .collect()
    }
}

impl PlannedKind for Noting {
    fn source(&self, client: u32, _name: &str) -> Box<dyn OpSource> {
        Box::new(Source {
            workload: self.clone(),
            client,
            ordinal: 0,
        })
    }
}

struct Source {
    workload: Noting,
    client: u32,
    ordinal: u64,
}

impl OpSource for Source {
    fn next(&mut self) -> Option<(OpTiming, Op)> {
        self.ordinal += 1;
        let mut rng = stream(
            self.workload.seed,
            &format!("{} op {}", self.client, self.ordinal),
        );
        let note = format!("k{}", rng.in_range(1..=self.workload.keys.0));
        let op = if self.workload.write && rng.below(2) == 0 {
            Note::Put(note)
        } else {
            Note::Get(note)
        };
        Some((
            self.workload.pace.pace(&mut rng, self.workload.clients.0),
            Op::new(op),
        ))
    }

    fn probe(&self) -> Op {
        Op::new(Note::Get("k1".to_string()))
    }

    fn answered(&mut self, _op: &Op, _answer: &OpResponse) {}
}

fn note(op: &Op) -> &Note {
    op.get()
        .expect("expected an operation of the `notes` test system")
}

static LINES: ScriptSyntax = ScriptSyntax {
    example: "script: { ops: [ { at: 1s, put: k1 }, { client: 2, at: 1200ms, get: k1 } ] }",
    about: "get: NOTE; put: NOTE",
    keys: &["get", "put"],
    read: |decoder: &mut Decoder, key: &str, node: &Node| {
        let name = decoder.text(node, "a note")?.to_string();
        Some(Op::new(if key == "get" {
            Note::Get(name)
        } else {
            Note::Put(name)
        }))
    },
    write: |op| match note(op) {
        Note::Get(name) => Some(("get", name.as_str().into())),
        Note::Put(name) => Some(("put", name.as_str().into())),
    },
    schemas: |_| {
        ["get", "put"]
            .map(|key| (key.to_string(), json!({ "type": "string" })))
            .into_iter()
            .collect::<Map<String, Json>>()
    },
    probe: &|_| Op::new(Note::Get("k1".to_string())),
    renamed: |op, rename| match note(op) {
        Note::Get(_) => op.clone(),
        Note::Put(name) => {
            let mut name = name.clone();
            rename(&mut name);
            Op::new(Note::Put(name))
        }
    },
};

/// The stub system's event that reports that a client has acquired the exclusive resource.
const KEPT: Event = Event::custom(&EventKind {
    name: "note-kept",
    subject: Some(EventSubject::Client),
    about: "a client keeps a note",
});

/// Returns the description of the stub system.
pub fn service() -> Service {
    const EVENTS: &[EventInfo] = &[EventInfo {
        event: KEPT,
        never: |asks| (!asks.iter().any(Op::may_write)).then_some("no workload writes a note"),
    }];
    const WORKLOADS: &[WorkloadKind] = &[WorkloadKind::of::<Notes>(), WorkloadKind::script(&LINES)];
    const FAILPOINTS: &[Failpoint] = &[
        Failpoint {
            name: "before-sync",
            about: "before a sync",
            can_fail: true,
            only_late: false,
            only_moves: false,
        },
        Failpoint {
            name: "before-end",
            about: "before something ends",
            can_fail: false,
            only_late: true,
            only_moves: false,
        },
    ];
    Service {
        name: "notes",
        gives: Capabilities::EVERYTHING,
        workloads: WORKLOADS,
        events: EVENTS,
        holder: Some(&HolderTarget {
            name: "keeper",
            about: "the client that keeps a note",
            comes: KEPT,
        }),
        bugs: vec![NamedItem {
            name: "forgets",
            about: "it forgets",
        }],
        failpoints: FAILPOINTS,
        checkers: vec!["honest"],
    }
}

/// Parses a scenario for the stub system.
///
/// # Errors
/// Returns the diagnostics from [`crate::parse`] if `source` is not a valid scenario.
pub fn parse(name: &str, source: &str) -> Result<Scenario, Diagnostics> {
    crate::parse(
        name,
        source,
        &Vocabulary {
            services: vec![Arc::new(service())],
        },
    )
}

/// Like [`parse`](crate::parse), for a scenario that runs on the binaries of a system file. `vocabulary` must
/// hold the service that [`BinarySystem::service`] names.
///
/// # Errors
/// Returns all errors in the file, including the faults, workloads and settings that the binaries
/// do not support.
pub fn parse_for_binaries(
    name: &str,
    source: &str,
    vocabulary: &Vocabulary,
    binary: &Arc<BinarySystem>,
) -> Result<Scenario, Diagnostics> {
    parse_with_profiles(name, source, vocabulary, &|service| {
        let is_replaced = service.name == binary.service;
        Profile::new(service.gives, is_replaced.then(|| binary.clone()))
    })
}
