//! The options with which a workload states the guarantee to check.

use crate::request::{Guarantee, Request, Verb, Workload};
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Check, Value, as_written, serde_yaml::Value as Yaml, word_value},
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
        ("eventual", Consistency(Guarantee::Eventual)),
    ]
);

/// The guarantee of a queue.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Delivery(pub(crate) Guarantee);

word_value!(
    Delivery,
    "a delivery guarantee",
    [
        ("fifo", Delivery(Guarantee::Linearizable)),
        ("unordered", Delivery(Guarantee::Unordered)),
        ("at-least-once", Delivery(Guarantee::AtLeastOnce)),
    ]
);

/// The guarantee of transactions.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Isolation(pub(crate) Guarantee);

word_value!(
    Isolation,
    "an isolation level",
    [
        ("read-uncommitted", Guarantee::ReadUncommitted),
        ("read-committed", Guarantee::ReadCommitted),
        ("repeatable-read", Guarantee::RepeatableRead),
        ("snapshot-isolation", Guarantee::SnapshotIsolation),
        (
            "strong-session-snapshot-isolation",
            Guarantee::StrongSessionSnapshotIsolation
        ),
        ("serializable", Guarantee::Serializable),
        (
            "strong-session-serializable",
            Guarantee::StrongSessionSerializable
        ),
        ("strict-serializable", Guarantee::Linearizable),
    ]
    .map(|(name, guarantee)| (name, Isolation(guarantee)))
);

/// The time that a service gets to make all writes visible. Unlike other durations, it is never
/// shrunk, because a shorter time would make a correct service fail.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Settle(Duration);

impl Settle {
    pub(super) const DEFAULT: Settle = Settle(Duration::from_secs(10));
    const MAX: Duration = Duration::from_secs(600);

    /// Reports a `settle` key that has no effect with `guarantee`.
    pub(super) fn check(guarantee: Guarantee, check: &mut Check<'_>) {
        if check.is_given("settle") && !guarantee.allows_stale_reads() {
            let message = "`settle` has no effect, because this guarantee allows no stale reads";
            check.error("settle", message).help = Some("remove it".to_string());
        }
    }
}

impl Value for Settle {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        match Duration::read(decoder, node)? {
            settle if settle <= Settle::MAX => Some(Settle(settle)),
            _ => decoder.error(Diagnostic::new(node.place, "`settle` must be at most 10m")),
        }
    }

    fn write(&self) -> Yaml {
        self.0.write()
    }

    fn form() -> String {
        Duration::form()
    }

    fn schema(vocabulary: &Vocabulary) -> serde_json::Value {
        Duration::schema(vocabulary)
    }
}

/// Returns a request for the first key, from which a workload derives its other requests.
pub(super) fn template(workload: Workload, guarantee: Guarantee, settle: Settle) -> Request {
    let settle_ms = match guarantee.allows_stale_reads() {
        true => settle.0.as_millis() as u32,
        false => 0,
    };
    Request {
        guarantee,
        settle_ms,
        ..Request::new(workload, Verb::Read, workload.key(1))
    }
}
