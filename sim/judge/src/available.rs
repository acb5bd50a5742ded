//! The `available` checker: clients never wait longer than `available.max_gap` without a successful
//! operation. The check starts at the first success. It ends when the faults are healed or when the
//! workload ends, as the scenario specifies.
//!
//! A success of any client ends an outage. The outage includes the time in which a request is pending,
//! and the clients' pauses between two failures. It excludes the pause before its first request and
//! after its last failure, and a period in which a fault makes the clients idle, because nothing
//! shows that the service was down then. For the same reason, it excludes a long pause between failures
//! that a new fault separates. A pause that alone exceeds `max_gap` makes the verdict unknown.
//!
//! An operation that blocks by design, such as a lock wait or a stream, counts as pending only if it
//! failed without having received anything.

use crate::{Checker, Verdict, leaderless::no_leader_hint, liveness::is_rejection};
use squall_collections::LookupSet;
use squall_history::{
    AvailableUntil, EntryKind, Event, EventKind, Op, OpEnd, OpId, SimTime, View, format_duration,
};
use std::{ops::Range, time::Duration};

/// The event recorded when a fault makes the clients idle, if the scenario sets `available`.
pub const CLIENTS_IDLE: Event = Event::custom(&EventKind {
    name: "clients-idle",
    subject: None,
    about: "a fault stopped the clients' requests, so their pause is no outage",
});

/// A pause is short if this many fit into `max_gap`.
const SHORT_PAUSES_PER_GAP: u32 = 10;

pub(crate) const CHECKER: Checker = Checker {
    name: "available",
    client_side: false,
    prefix: true,
    about: "clients never wait longer than `available.max_gap` for some operation to succeed",
    applies: &|view| requirement(view).is_some(),
    check: &check,
};

fn requirement(view: &View<'_>) -> Option<(Duration, AvailableUntil)> {
    view.entries().find_map(|(_, e)| match &e.what {
        EntryKind::Available { max_gap, until } => Some((Duration::from_nanos(*max_gap), *until)),
        _ => None,
    })
}

/// Returns whether the operation only receives a stream of events.
fn is_stream(op: &Op) -> bool {
    !op.max_duration().is_zero() && !op.may_write()
}

fn check(view: &View<'_>) -> Verdict {
    let Some((max_gap, until)) = requirement(view) else {
        return Verdict::Unknown("the scenario does not set `available`".to_string());
    };
    // A node without a quorum can still open a stream, which must not hide an outage of the other
    // operations.
    let mut long_pause = None;
    let mut scan = |include| check_ops(view, max_gap, until, include, &mut long_pause);
    let verdict = match scan(|op| !is_stream(op)) {
        Verdict::Valid | Verdict::Unknown(_) if view.requests().any(is_stream) => scan(|_| true),
        verdict => verdict,
    };
    match (verdict, long_pause) {
        (Verdict::Valid, Some(pause)) => Verdict::Unknown(format!(
            "availability could not be checked: requests failed before {} and after {}, and no client \
             tried in between. Shorten the clients' pauses, or raise `available.max_gap`",
            pause.start, pause.end
        )),
        (verdict, _) => verdict,
    }
}

/// A period in which requests were pending or failing, and none succeeded.
#[derive(Default)]
struct Outage {
    start: Option<SimTime>,
    end: SimTime,
    /// The total time in which the clients tried.
    waited: Duration,
    /// The time at which `waited` first exceeded `available.max_gap`.
    exceeded: Option<SimTime>,
    /// The time of the latest failure, until the next request.
    failed: Option<SimTime>,
    /// The pause after that failure. It counts once a later request fails too.
    pause: Option<Range<SimTime>>,
    /// True if a fault has taken effect since the latest failure, so the next may have another reason.
    has_new_fault: bool,
}

impl Outage {
    fn extend(&mut self, from: SimTime, to: SimTime) {
        self.start.get_or_insert(from);
        (self.end, self.waited) = (to, self.waited + to.since(from));
    }

    /// Records the start of a request while no other is pending.
    fn resume(&mut self, now: SimTime) {
        self.pause = self.failed.take().map(|since| since..now);
    }

    /// Records a failure, and counts the pause before it. Returns that pause instead if it is longer
    /// than `max_gap`.
    fn fail(&mut self, now: SimTime, max_gap: Duration) -> Option<Range<SimTime>> {
        self.failed = Some(now);
        let has_new_fault = std::mem::take(&mut self.has_new_fault);
        let pause = self.pause.take()?;
        let length = pause.end.since(pause.start);
        if has_new_fault && length > max_gap / SHORT_PAUSES_PER_GAP {
            return None;
        }
        if length > max_gap {
            return Some(pause);
        }
        self.waited += length;
        None
    }

    fn describe(&self, max_gap: Duration, has_ended: bool) -> String {
        let (start, end, at_least) = (
            self.start.unwrap_or(self.end),
            self.end,
            if has_ended { "" } else { "at least " },
        );
        let idle = if end.since(start) > self.waited {
            ", not counting time in which no client tried"
        } else {
            ""
        };
        let (waited, max_gap) = (format_duration(self.waited), format_duration(max_gap));
        format!(
            "no operation succeeded for {at_least}{waited} (from {start} to {end}{idle}); \
             `available.max_gap` is {max_gap}"
        )
    }
}

/// Checks the availability requirement, considering only the operations that `include` selects.
/// Stores the first pause between two failures that is too long to count in `long_pause`.
fn check_ops(
    view: &View<'_>,
    max_gap: Duration,
    until: AvailableUntil,
    include: fn(&Op) -> bool,
    long_pause: &mut Option<Range<SimTime>>,
) -> Verdict {
    let opened: LookupSet<OpId> = view.stream_events().map(|(_, _, op, _)| op).collect();
    // `counted` holds the operations whose duration counts as waiting. `unserved` holds those that
    // have not received a first response.
    let (mut counted, mut unserved) = (LookupSet::default(), LookupSet::default());
    for op in view.ops().iter().filter(|op| include(&op.ask)) {
        unserved.insert(op.id);
        if op.ask.max_duration().is_zero()
            || (matches!(op.end, OpEnd::Fail(_)) && !opened.contains(&op.id))
        {
            counted.insert(op.id);
        }
    }
    let (mut pending, mut served, mut before, mut outage) =
        (0u32, false, SimTime(0), Outage::default());
    let mut is_idle = false;
    for (_, entry) in view.entries() {
        if matches!(entry.what, EntryKind::Invoke { .. }) && std::mem::take(&mut is_idle) {
            outage.failed = None;
        }
        if pending > 0 {
            outage.extend(before, entry.t);
        }
        before = entry.t;
        if served && outage.waited > max_gap {
            outage.exceeded.get_or_insert(entry.t);
        }
        match (&entry.what, until) {
            (EntryKind::Invoke { op, .. }, _) if counted.contains(op) => {
                if pending == 0 {
                    outage.resume(entry.t);
                }
                pending += 1;
            }
            (EntryKind::Effect(effect), _) if effect.took_effect() => outage.has_new_fault = true,
            (EntryKind::Event { event, .. }, _) if *event == CLIENTS_IDLE => is_idle = true,
            // A stream is served when it first receives something. Its end only means that its time
            // is up.
            (EntryKind::Ok { op, .. } | EntryKind::Heard { op, .. }, _)
                if unserved.contains(op) =>
            {
                if let Some(at) = outage.exceeded {
                    return Verdict::invalid(
                        "too-long-unavailable",
                        at,
                        outage.describe(max_gap, true),
                    );
                }
                unserved.remove(op);
                pending = pending.saturating_sub(counted.remove(op).into());
                (outage, served) = (Outage::default(), true);
            }
            // A request that is wrong in itself fails on an available service too.
            (EntryKind::Fail { op, code, .. }, _) if is_rejection(code, Duration::MAX) => {
                pending = pending.saturating_sub(counted.remove(op).into())
            }
            (EntryKind::Fail { op, .. } | EntryKind::Info { op, .. }, _)
                if counted.contains(op) =>
            {
                counted.remove(op);
                pending = pending.saturating_sub(1);
                let too_long = outage.fail(entry.t, max_gap);
                *long_pause = long_pause.take().or(too_long);
            }
            // An outage that is already too long is followed to its end.
            (EntryKind::Healed { .. }, AvailableUntil::Heal)
            | (EntryKind::FinalReads, AvailableUntil::FinalReads)
                if outage.exceeded.is_none() =>
            {
                return if served {
                    Verdict::Valid
                } else if outage.waited > max_gap {
                    let text = format!(
                        "no operation succeeded before {}{}",
                        entry.t,
                        no_leader_hint(view)
                    );
                    Verdict::invalid("never-available", entry.t, text)
                } else {
                    Verdict::Unknown(
                        "availability could not be checked: no operation succeeded, but the \
                         clients' waiting time stayed within `available.max_gap`"
                            .to_string(),
                    )
                };
            }
            _ => {}
        }
    }
    match outage.exceeded {
        Some(at) => Verdict::invalid("too-long-unavailable", at, outage.describe(max_gap, false)),
        None => Verdict::Unknown(
            "the history stops before the end of the period that the `available` checker covers"
                .to_string(),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{ClientId, Entry, StreamEvent, Untyped};

    /// Returns the checker's verdict for operations given as (invocation time, response time). A
    /// response time of 0 means no response.
    fn verdict(bound: Option<u64>, ops: &[(u64, u64)], until: AvailableUntil) -> &'static str {
        let line = |t, what| Entry {
            t: SimTime(t),
            what,
        };
        let mut history: Vec<Entry> = bound
            .map(|max_gap| line(0, EntryKind::Available { max_gap, until }))
            .into_iter()
            .collect();
        for (i, (invoked, completed)) in ops.iter().enumerate() {
            let op = OpId(i as u64 + 1);
            history.push(line(
                *invoked,
                EntryKind::Invoke {
                    client: ClientId(1),
                    op,
                    ask: Untyped("get".into()).into(),
                },
            ));
            if *completed > 0 {
                history.push(line(
                    *completed,
                    EntryKind::Ok {
                        op,
                        output: Untyped("got".into()).into(),
                        position: None,
                    },
                ));
            }
        }
        history.push(line(
            100,
            EntryKind::Healed {
                within: 1,
                nodes: vec![],
            },
        ));
        history.push(line(160, EntryKind::FinalReads));
        history.sort_by_key(|e| e.t);
        check(&View::new(&history)).as_str()
    }

    #[test]
    fn only_long_gaps_with_pending_requests_are_invalid() {
        assert_eq!(
            verdict(
                Some(40),
                &[(10, 30), (30, 60), (60, 90)],
                AvailableUntil::Heal
            ),
            "valid"
        );
        assert_eq!(
            verdict(Some(40), &[(10, 30), (30, 75)], AvailableUntil::Heal),
            "invalid"
        );
        assert_eq!(
            verdict(Some(40), &[(10, 30), (31, 0)], AvailableUntil::Heal),
            "invalid",
            "the last operation never gets a response"
        );
        assert_eq!(
            verdict(Some(40), &[(10, 30), (80, 90)], AvailableUntil::Heal),
            "valid",
            "no request was pending during the gap"
        );
        assert_eq!(
            verdict(Some(40), &[(10, 30)], AvailableUntil::FinalReads),
            "valid",
            "no request was pending after the last success"
        );
        assert_eq!(
            verdict(Some(40), &[(10, 30), (95, 0)], AvailableUntil::FinalReads),
            "invalid"
        );
        assert_eq!(
            verdict(Some(40), &[(10, 90)], AvailableUntil::Heal),
            "valid",
            "the period starts at the first success"
        );
        assert_eq!(
            verdict(Some(40), &[(10, 0)], AvailableUntil::Heal),
            "invalid",
            "no operation ever succeeded"
        );
        assert_eq!(
            verdict(Some(40), &[], AvailableUntil::Heal),
            "unknown",
            "there were no operations"
        );
        assert_eq!(verdict(None, &[(1, 2)], AvailableUntil::Heal), "unknown");
        assert!(!(CHECKER.applies)(&View::new(&[])));
    }

    #[derive(Debug, PartialEq, serde::Serialize)]
    struct Request(&'static str);

    impl std::fmt::Display for Request {
        fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str(self.0)
        }
    }

    impl squall_history::OpRequest for Request {
        fn verb(&self) -> &'static str {
            self.0
        }

        fn may_write(&self) -> bool {
            self.0 != "watch"
        }

        fn max_duration(&self) -> Duration {
            Duration::from_secs(if self.0 == "put" { 0 } else { 5 })
        }
    }

    /// Returns the checker's verdict for one successful put followed by `ops`, each given as
    /// (operation kind, start in seconds, end in seconds, outcome). `max_gap` is 3 s, and faults
    /// heal at 20 s. The outcome `opened` stands for a stream that receives an event at once and
    /// later ends normally.
    fn check_script(ops: &[(&'static str, u64, u64, &str)]) -> Verdict {
        let line = |t: u64, what| Entry {
            t: SimTime(t * 1_000_000_000),
            what,
        };
        let mut history = vec![line(
            0,
            EntryKind::Available {
                max_gap: 3_000_000_000,
                until: AvailableUntil::Heal,
            },
        )];
        for (i, &(verb, invoked, ended, outcome)) in
            (1..).zip([("put", 0, 1, "ok")].iter().chain(ops))
        {
            let op = OpId(i);
            history.push(line(
                invoked,
                EntryKind::Invoke {
                    client: ClientId(i as u32),
                    op,
                    ask: Op::new(Request(verb)),
                },
            ));
            if outcome == "opened" {
                history.push(line(
                    invoked,
                    EntryKind::Heard {
                        op,
                        heard: StreamEvent::new(Untyped("created".into())),
                    },
                ));
            }
            let end = match outcome {
                "fail" | "rejected" => EntryKind::Fail {
                    op,
                    code: if outcome == "fail" {
                        "unavailable"
                    } else {
                        "not-found"
                    }
                    .into(),
                    why: String::new(),
                },
                "info" => EntryKind::Info {
                    op,
                    why: String::new(),
                },
                _ => EntryKind::Ok {
                    op,
                    output: Untyped("done".into()).into(),
                    position: None,
                },
            };
            history.push(line(ended, end));
        }
        history.push(line(
            20,
            EntryKind::Healed {
                within: 1,
                nodes: vec![],
            },
        ));
        history.sort_by_key(|entry| entry.t);
        check(&View::new(&history))
    }

    #[test]
    fn blocking_operations_count_only_when_they_fail() {
        for (ops, expect) in [
            (&[("lock", 2, 9, "ok")][..], "valid"),
            (&[("lock", 2, 8, "info"), ("lock", 8, 14, "info")], "valid"),
            (&[("lock", 2, 8, "fail")], "invalid"),
            (&[("lock", 2, 8, "info"), ("put", 3, 7, "info")], "invalid"),
            (&[("watch", 2, 9, "opened")], "valid"),
            (&[("watch", 2, 9, "fail")], "invalid"),
            (
                &[
                    ("watch", 2, 9, "fail"),
                    ("put", 3, 4, "ok"),
                    ("put", 6, 7, "ok"),
                ],
                "valid",
            ),
            // Watches that open and end do not hide an outage of writes.
            (
                &[
                    ("put", 2, 8, "info"),
                    ("watch", 3, 4, "opened"),
                    ("watch", 6, 7, "opened"),
                ],
                "invalid",
            ),
        ] {
            assert_eq!(check_script(ops).as_str(), expect, "{ops:?}");
        }
    }

    #[test]
    fn pauses_count_only_between_failures() {
        let put = |at, outcome| ("put", at, at, outcome);
        for (ops, expect) in [
            (
                &[put(2, "fail"), put(4, "info"), put(6, "fail")][..],
                "invalid",
            ),
            (&[put(4, "fail"), put(6, "fail"), put(9, "ok")], "valid"),
            (&[put(2, "fail"), put(4, "ok"), put(6, "fail")], "valid"),
            (
                &[put(2, "rejected"), put(4, "rejected"), put(6, "rejected")],
                "valid",
            ),
            (&[put(2, "fail"), put(12, "ok")], "valid"),
            (&[put(2, "fail"), put(12, "fail"), put(13, "ok")], "unknown"),
        ] {
            assert_eq!(check_script(ops).as_str(), expect, "{ops:?}");
        }
    }

    #[test]
    fn the_message_gives_the_whole_outage() {
        for (last, expect) in [
            ("ok", "for 20 s (from 2.000000s to 22.000000s);"),
            ("info", "for at least 20 s"),
        ] {
            let Verdict::Invalid(witness) =
                check_script(&[("put", 2, 6, "info"), ("put", 6, 22, last)])
            else {
                panic!("expected a violation")
            };
            assert!(witness.summary.contains(expect), "{}", witness.summary);
            assert_eq!(witness.at, SimTime(6_000_000_000));
        }
    }
}
