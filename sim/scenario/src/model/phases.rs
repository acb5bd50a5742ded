//! Phases: consecutive parts of a run, each with its own load and faults.

use super::{
    entry::FaultEntry,
    fault_checks::{RunBounds, check},
    limits::DURATION_MAX,
    names::{Located, LocatedList, Prose},
    schedule::ScheduledFault,
    when::When,
};
use crate::{
    Decoder, Vocabulary, faults,
    language::{Value, arguments, as_written},
    values::Number,
    yaml::{Kind, Node},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use std::time::Duration;

arguments! {
    /// One of the consecutive parts of a run.
    pub(crate) struct Phase, "a phase" {
        /// a label for readers of the scenario
        name: Option<Prose>,
        /// the length of the phase
        duration: Duration,
        /// the clients' request rate in this phase, relative to the rate that the workloads specify
        load: Load = Load::Normal,
        /// the faults, with times relative to the start of the phase
        faults: LocatedList<FaultEntry>,
    }
    check |args, check| {
        if args.duration.is_zero() || args.duration > DURATION_MAX {
            check.error("duration", "a phase's `duration` must be greater than 0 and at most 1h");
        }
    }
}

/// The clients' request rate in a phase, relative to the rate that the workloads specify.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Load {
    Idle,
    Normal,
    Times(u32),
}

arguments! {
    /// A load that is a multiple of the normal one.
    pub(crate) struct LoadMultiplier, "the load of a phase" {
        /// the factor by which the request rate is multiplied
        times: Number<2, 100>,
    }
}

impl Value for Load {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        if let Kind::Map(_) = node.kind {
            return LoadMultiplier::read(decoder, node)
                .map(|multiplier| Load::Times(multiplier.times.to_u32()));
        }
        let words = [("idle", Load::Idle), ("normal", Load::Normal)];
        decoder.word(node, "`idle`, `normal` or a mapping with `times`", &words)
    }

    fn write(&self) -> Yaml {
        match self {
            Load::Idle => "idle".into(),
            Load::Normal => "normal".into(),
            Load::Times(times) => LoadMultiplier {
                times: Number((*times).into()),
            }
            .write(),
        }
    }

    fn form() -> String {
        "idle, normal or { times }".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [
            crate::language::schema::words(["idle", "normal"]),
            LoadMultiplier::schema(vocabulary),
        ] })
    }
}

/// The faults of all phases, with times that count from the start of the run.
#[derive(Default)]
pub(crate) struct Flattened {
    /// The total duration of the phases.
    pub(crate) duration: Duration,
    pub(crate) faults: Vec<Located<FaultEntry>>,
}

/// Converts phases into faults.
pub(crate) fn flatten(d: &mut Decoder, phases: &[Located<Phase>], bounds: RunBounds) -> Flattened {
    let mut start = Duration::ZERO;
    let mut all = Vec::new();
    for Located {
        place,
        value: phase,
    } in phases
    {
        let end = start + phase.duration;
        // An invalid duration has already been reported.
        let valid_duration = Some(phase.duration)
            .filter(|duration| !duration.is_zero() && *duration <= DURATION_MAX);
        check(
            d,
            &phase.faults.0,
            RunBounds {
                end: valid_duration,
                ..bounds
            },
        );
        let times = match phase.load {
            Load::Normal => None,
            Load::Idle => Some(0),
            Load::Times(times) => Some(times),
        };
        if let Some(times) = times {
            let fault = faults::load(times, phase.duration);
            let scheduled = ScheduledFault::new(None, When::At(start), fault);
            let until = None;
            let place = *place;
            let value = FaultEntry { scheduled, until };
            all.push(Located { place, value });
        }
        for mut fault in phase.faults.0.iter().cloned() {
            fault.value.scheduled = fault.value.scheduled.in_phase(start, end);
            all.push(fault);
        }
        start = end;
    }
    Flattened {
        duration: start,
        faults: all,
    }
}
