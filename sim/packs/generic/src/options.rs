//! The options with which a workload states the guarantee to check.

use crate::{
    request::Request,
    spec::{Guarantee, WorkloadSpec},
};
use squall_scenario::{
    Decoder,
    language::{Check, Value, as_written, syntax_of, word_value},
    yaml::{Diagnostic, Node},
};
use std::time::Duration;

/// The guarantee of a register, a set or a counter.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Consistency(pub(crate) Guarantee);

word_value!(
    Consistency,
    "a consistency model",
    [
        ("linearizable", Consistency(Guarantee::Linearizable)),
        ("read-after-write", Consistency(Guarantee::ReadAfterWrite)),
        ("eventual", Consistency(Guarantee::Eventual)),
    ]
);

impl Consistency {
    /// The guarantees besides linearizability.
    pub(crate) const WEAKER: &[Guarantee] = &[Guarantee::Eventual, Guarantee::ReadAfterWrite];
}

/// The time that a service gets to make all writes visible. Unlike other durations, it is never
/// shrunk, because a shorter time would make a correct service fail.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Settle(Duration, Origin);

/// The source of a [`Settle`]. A stated one differs from the default, so plans always include it.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Origin {
    Default,
    Stated,
}

impl Settle {
    pub(crate) const DEFAULT: Settle = Settle(Duration::from_secs(10), Origin::Default);
    const MAX: Duration = Duration::from_secs(600);

    /// Returns whether the user has stated the `settle_ms` of `request`, which makes it a deadline.
    pub(crate) fn is_stated(request: &Request) -> bool {
        request.settle_stated
            || Duration::from_millis(request.settle_ms.into()) != Settle::DEFAULT.0
    }

    /// Reports a `settle` key that has no effect with `guarantee`.
    pub(crate) fn check(guarantee: Guarantee, check: &mut Check<'_>) {
        if check.is_given("settle") && !guarantee.allows_stale_reads() {
            let message = "`settle` has no effect, because this guarantee allows no stale reads";
            check.error("settle", message).help = Some("remove it".to_string());
        }
    }
}

impl Value for Settle {
    as_written!();
    syntax_of!(Duration);

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        match Duration::read(decoder, node)? {
            settle if settle <= Settle::MAX => Some(Settle(settle, Origin::Stated)),
            _ => decoder.error(Diagnostic::new(node.place, "`settle` must be at most 10m")),
        }
    }
}

/// Returns the inspection of the first key, from which a workload derives its other requests.
pub(crate) fn template(workload: &WorkloadSpec, guarantee: Guarantee, settle: Settle) -> Request {
    let settle_ms = if guarantee.allows_stale_reads() {
        settle.0.as_millis() as u32
    } else {
        0
    };
    Request {
        guarantee,
        settle_ms,
        // Any other time can only have been stated.
        settle_stated: settle.1 == Origin::Stated
            && [Settle::DEFAULT.0, Duration::ZERO].contains(&settle.0),
        ..Request::of(workload, workload.inspection, workload.key(1))
    }
}
