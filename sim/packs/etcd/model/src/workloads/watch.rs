//! The `watch` workload: clients repeatedly open and close watches on a prefix.
//!
//! Each watch resumes where the last one ended, starts at the current revision, or starts at an
//! older one. Some follow a single key, and some filter out puts or deletes. This workload does not
//! write, so combine it with one that does, such as `kv`.

pub(super) mod streams;

use super::{Requests, random::op_stream};
use crate::ops::{Answer, ChangeKind as EventKind, Op, Output};
use squall_scenario::{
    language::arguments,
    values::{Number, Prefix, SampledSpan, Seed, Span},
    workloads::{Clients, Kind, OpSource, OpTiming, PlannedKind, asks, source},
};
use std::time::Duration;

arguments! {
    /// Opens, closes and resumes watches. It does not write, so combine it with `kv`.
    pub(crate) struct Watch => PlannedWatch, "the watch workload" {
        /// number of clients
        clients: Clients = Number(2),
        /// key prefix to watch; if it is `kv/`, one in four watches follows a single key instead
        prefix: Prefix = Prefix(PREFIX.to_string()),
        /// duration of each watch; if it can exceed 4s, a watch resumes after its stream breaks
        duration formerly "lasts": SampledSpan = SampledSpan(Span::millis(500, 3_000)),
        /// whether clients request progress notifications
        progress: bool = true,
        /// `all` creates and cancels several watches on each stream, with every option. Some cover
        /// keys after the prefix
        requests: Requests = Requests::Common,
        /// seed for generating operations; if omitted, one is drawn at random
        seed: Seed,
    }
}

/// The furthest in the past that a watch may start, in revisions.
const MAX_LOOKBACK: u64 = 400;

/// The maximum duration of a watch that is a single operation. It is limited because every client
/// must complete an operation soon after the faults end.
const MAX_DURATION: Duration = Duration::from_secs(4);

const PREFIX: &str = "kv/";

/// The number of keys from which a single-key watch chooses.
const SINGLE_KEYS: u64 = 4;

impl Kind for Watch {
    const NAME: &'static str = "watch";
    const EXAMPLE: &'static str = "watch: { clients: 3, prefix: kv/, duration: 500ms..2s }";

    fn clients(&self) -> u32 {
        self.clients.to_u32()
    }

    fn checker(&self) -> Option<&'static str> {
        Some("watch")
    }

    fn asks(&self) -> Vec<squall_history::Op> {
        let prefix = self.prefix.0.clone();
        asks([Op::Watch {
            prefix,
            from: None,
            duration_ms: 1,
            progress: self.progress,
            single: false,
            without: None,
        }])
    }
}

impl PlannedKind for PlannedWatch {
    fn source(&self, client: u32, _name: &str) -> Box<dyn OpSource> {
        if self.requests == Requests::All || self.duration.0.max > MAX_DURATION {
            return source(streams::Source::new(self.clone(), client));
        }
        source(Source::new(self.clone(), client))
    }
}

pub(super) struct Source {
    workload: PlannedWatch,
    client: u32,
    ordinal: u64,
    /// The revision from which the last watch can be resumed.
    next_revision: Option<u64>,
}

impl Source {
    pub(super) fn new(workload: PlannedWatch, client: u32) -> Source {
        Source {
            workload,
            client,
            ordinal: 0,
            next_revision: None,
        }
    }
}

impl squall_scenario::workloads::Source for Source {
    type Ask = Op;
    type Answer = Output;

    fn next(&mut self) -> Option<(OpTiming, Op)> {
        self.ordinal += 1;
        let mut rng = op_stream(self.workload.seed, self.client, self.ordinal);
        let from = match rng.below(10) {
            0 => None,
            1 | 2 => self
                .next_revision
                .map(|next| next.saturating_sub(rng.in_range(1..=MAX_LOOKBACK)).max(1)),
            _ => self.next_revision,
        };
        let duration_ms = self.workload.duration.0.draw(&mut rng).as_millis() as u64;
        let pause = Duration::from_millis(rng.in_range(0..=100));
        let PlannedWatch {
            prefix: Prefix(mut prefix),
            progress,
            ..
        } = self.workload.clone();
        let single = prefix == PREFIX && rng.ratio(1, 4);
        if single {
            prefix.push_str(&rng.in_range(1..=SINGLE_KEYS).to_string());
        }
        let without = match rng.below(8) {
            0 => Some(EventKind::Puts),
            1 => Some(EventKind::Deletes),
            _ => None,
        };
        Some((
            OpTiming::AfterLast(pause),
            Op::Watch {
                prefix,
                from,
                duration_ms: duration_ms.max(1),
                progress,
                single,
                without,
            },
        ))
    }

    fn probe(&self) -> Op {
        let prefix = self.workload.prefix.0.clone();
        Op::Watch {
            prefix,
            from: self.next_revision,
            duration_ms: 50,
            progress: self.workload.progress,
            single: false,
            without: None,
        }
    }

    fn answered(&mut self, _op: &Op, response: &Answer) {
        if let Output::Watched { next } = response.output {
            // A watch that was never created reports 0, which is not a revision to resume from.
            self.next_revision = Some(next).filter(|next| *next > 0);
        }
    }
}
