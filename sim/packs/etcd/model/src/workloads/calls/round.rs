//! The bookkeeping of a client's private rounds.

use crate::ops::{
    LeaseId, Op, SeededStream,
    call::{Call, Family, PRIVATE_PREFIX, PrivateCall, PrivateRequest, SessionMark},
    stream,
};

/// The number of requests without a definite outcome that ends a round. Each one multiplies the
/// states that the checker must track.
const MAX_UNCERTAIN: u32 = 3;

/// A time to live that outlasts any run, in seconds.
pub(super) const LONG_TTL: i64 = 100_000;

/// A client's current round.
pub(super) struct Round {
    seed: u64,
    family: Family,
    client: String,
    number: u64,
    /// The number of requests generated in all rounds.
    ordinal: u64,
    /// The value of `ordinal` at which the round ends.
    last_ordinal: u64,
    uncertain: u32,
    first_lease: i64,
    pub(super) prefix: String,
}

impl Round {
    /// Returns a round that is over, so that the first request starts the next one.
    pub(super) fn new(seed: u64, family: Family, client: &str) -> Round {
        Round {
            seed,
            family,
            client: client.to_string(),
            number: 0,
            ordinal: 0,
            last_ordinal: 0,
            uncertain: 0,
            first_lease: 0,
            prefix: String::new(),
        }
    }

    /// Returns the random stream for the next request.
    pub(super) fn next_stream(&mut self) -> SeededStream {
        self.ordinal += 1;
        stream(self.seed, &format!("{} call {}", self.client, self.ordinal))
    }

    pub(super) fn is_over(&self) -> bool {
        self.ordinal > self.last_ordinal || self.uncertain >= MAX_UNCERTAIN
    }

    pub(super) fn start_next(&mut self, rng: &mut SeededStream) {
        self.number += 1;
        (self.last_ordinal, self.uncertain) = (self.ordinal + rng.in_range(30..=120), 0);
        let family = self.family.as_str();
        self.prefix = format!("{PRIVATE_PREFIX}{family}/{}-{}/", self.client, self.number);
        self.first_lease = (rng.bits() >> 2) as i64 | 1;
    }

    pub(super) fn end(&mut self) {
        self.last_ordinal = 0;
    }

    /// Records that the server may still act on an earlier request.
    pub(super) fn add_uncertainty(&mut self) {
        self.uncertain += 1;
    }

    /// Returns the round's `n`th lease id. The ids differ only in their upper half, so a server
    /// that truncates them confuses the leases.
    pub(super) fn lease(&self, n: u64) -> LeaseId {
        LeaseId(self.first_lease + ((n as i64) << 32))
    }

    /// Returns a value that no other request writes.
    pub(super) fn value(&self) -> String {
        format!("{}-p{}", self.client, self.ordinal)
    }

    pub(super) fn op(&self, hop: u32, session: Option<SessionMark>, request: PrivateRequest) -> Op {
        let prefix = self.prefix.clone();
        Op::from(Call::Private(PrivateCall {
            prefix,
            hop,
            session,
            request,
        }))
    }
}

/// Returns the number of nodes to skip for a request: usually none.
pub(super) fn draw_hop(rng: &mut SeededStream) -> u32 {
    if rng.ratio(1, 5) {
        rng.in_range(1..=4) as u32
    } else {
        0
    }
}
