//! The `sessions` checker: a session request is applied once, and every resend gets the same
//! response.
//!
//! For each value that only one session request writes, the checker verifies that all responses and
//! watch events show it at the same revision. It misses a write that was applied twice but observed
//! only once. `linearizable` detects that case if responses report revisions.

use crate::checks::{Checker, Verdict, Witness, applies, private, verdict};
use crate::ops::{EntryKind, KeyValue, Op, OpId, Output, SimTime, StreamEvent, View, call::Family};
use squall_collections::Lookup;

pub(crate) const CHECKER: Checker = Checker {
    name: "sessions",
    client_side: true,
    prefix: true,
    about: "a request in a client session is applied once and always gets the same response, no \
            matter how often it is sent",
    applies: &|view| {
        applies(view, |view| {
            view.requests().any(|op| matches!(op, Op::Once { .. }))
                || private::applies(view, Family::Session)
        })
    },
    check: &|view| private::check_after(verdict(view, check), view, Family::Session),
};

/// A write that a client sent in a session, and that must therefore be applied only once.
struct SessionWrite {
    op: OpId,
    /// The revision at which the value was first observed, and the time of that observation.
    seen: Option<(u64, SimTime)>,
}

/// For each key and value, the session request that writes it. The entry is `None` if several
/// operations write that value, or if the only one that does uses no session.
#[derive(Default)]
struct Writes(Lookup<(String, String), Option<SessionWrite>>);

impl Writes {
    fn record_invocation(&mut self, op: OpId, request: &Op) {
        for change in request.changes(None) {
            if let Some(value) = change.value {
                let is_once = matches!(request, Op::Once { .. });
                let entry = self.0.entry((change.key.to_string(), value.to_string()));
                entry
                    .and_modify(|known| *known = None)
                    .or_insert(is_once.then_some(SessionWrite { op, seen: None }));
            }
        }
    }

    /// Records that `key` was observed with `value`, written at `revision`. Fails if that value was
    /// previously observed with another revision.
    fn observe(
        &mut self,
        at: SimTime,
        key: &str,
        value: &str,
        revision: u64,
    ) -> Result<(), Box<Witness>> {
        let Some(Some(written)) = self.0.get_mut(&(key.to_string(), value.to_string())) else {
            return Ok(());
        };
        let (first, first_seen) = *written.seen.get_or_insert((revision, at));
        if first == revision {
            return Ok(());
        }
        let summary = format!(
            "{key} = {value} was requested once, but written at both revision {first} and \
             revision {revision}"
        );
        let details = vec![format!("the first write was observed at {first_seen}")];
        Err(Box::new(Witness {
            kind: "applied-twice",
            summary,
            details,
            at,
            ops: vec![written.op],
            hosts: Default::default(),
            surviving: vec![],
            blame: None,
        }))
    }

    fn observe_all(&mut self, at: SimTime, kvs: &[KeyValue]) -> Result<(), Box<Witness>> {
        kvs.iter().try_for_each(|kv| {
            kv.revision.map_or(Ok(()), |revision| {
                self.observe(at, &kv.key, &kv.value, revision)
            })
        })
    }
}

fn check(view: &View<'_>) -> Verdict {
    let (mut writes, mut pending) = (Writes::default(), Lookup::default());
    let found = view.entries().try_for_each(|(_, entry)| match &entry.what {
        EntryKind::Invoke {
            op, ask: request, ..
        } => {
            writes.record_invocation(*op, request);
            if matches!(request, Op::Once { .. }) {
                pending.insert(*op, request);
            }
            Ok(())
        }
        EntryKind::Ok {
            op,
            output,
            position,
        } => check_response(
            &mut writes,
            entry.t,
            pending.remove(op).map(|request| (*op, request)),
            output,
            *position,
        ),
        EntryKind::Heard {
            heard: StreamEvent::Events { events, .. },
            ..
        } => events.iter().try_for_each(|event| {
            if let Some(before) = &event.before {
                writes.observe(entry.t, &event.key, &before.value, before.revision)?;
            }
            event.value.as_ref().map_or(Ok(()), |value| {
                writes.observe(entry.t, &event.key, value, event.revision)
            })
        }),
        _ => Ok(()),
    });
    found.map_or_else(Verdict::Invalid, |()| Verdict::Valid)
}

fn check_response(
    writes: &mut Writes,
    at: SimTime,
    pending: Option<(OpId, &Op)>,
    output: &Output,
    revision: Option<u64>,
) -> Result<(), Box<Witness>> {
    if let (
        Some((op, request)),
        Output::Once {
            output: first,
            then: Some(then),
            ..
        },
    ) = (pending, output)
    {
        let summary = format!("`{request}` returned `{first}`, but `{then}` when it was resent");
        return Err(Box::new(Witness::new(
            "retry-response-differs",
            at,
            vec![op],
            summary,
        )));
    }
    if let (Some((_, request)), Some(revision)) = (pending, revision) {
        for change in request.changes(Some(output)) {
            change.value.map_or(Ok(()), |value| {
                writes.observe(at, change.key, value, revision)
            })?;
        }
    }
    match output {
        Output::Ranged { kvs } | Output::Removed { kvs, .. } => writes.observe_all(at, kvs),
        Output::ReadAll { ranges } => ranges
            .iter()
            .try_for_each(|kvs| writes.observe_all(at, kvs)),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::{ClientId, Entry, Read, WatchEvent};

    fn once(value: &str) -> Op {
        Op::Once {
            op: Box::new(Op::Put {
                key: "k".into(),
                value: value.into(),
            }),
            responses: 1,
            new_session: false,
        }
    }

    fn done(then: Option<&str>) -> Output {
        Output::Once {
            output: Box::new(Output::Done),
            sent: 2,
            then: then.map(str::to_string),
        }
    }

    fn verdict_of(kinds: Vec<EntryKind>) -> &'static str {
        let history: Vec<Entry> = kinds
            .into_iter()
            .map(|what| Entry {
                t: SimTime(1),
                what,
            })
            .collect();
        match check(&View::new(&history)) {
            Verdict::Invalid(witness) => witness.kind,
            other => other.as_str(),
        }
    }

    fn invoke(op: u64, request: Op) -> EntryKind {
        EntryKind::Invoke {
            client: ClientId(1),
            op: OpId(op),
            ask: request,
        }
    }

    #[test]
    fn classifies_session_histories() {
        let ok = |output, revision| EntryKind::Ok {
            op: OpId(1),
            output,
            position: Some(revision),
        };
        let event = |revision| {
            let event = WatchEvent {
                key: "k".into(),
                value: Some("a".into()),
                revision,
                created: 2,
                version: 1,
                before: None,
            };
            EntryKind::Heard {
                op: OpId(2),
                heard: StreamEvent::Events {
                    revision,
                    events: vec![event],
                },
            }
        };
        let range = |revision| {
            let kvs = vec![KeyValue {
                key: "k".into(),
                value: "a".into(),
                revision: Some(revision),
                made: None,
            }];
            let request = Op::Reads {
                reads: vec![Read {
                    prefix: "k".into(),
                    at: None,
                }],
                put: None,
                serializable: false,
            };
            [
                invoke(3, request),
                EntryKind::Ok {
                    op: OpId(3),
                    output: Output::ReadAll { ranges: vec![kvs] },
                    position: Some(9),
                },
            ]
        };
        assert_eq!(
            verdict_of(vec![invoke(1, once("a")), ok(done(None), 7), event(7)]),
            "valid"
        );
        assert_eq!(
            verdict_of(vec![invoke(1, once("a")), event(7), event(8)]),
            "applied-twice",
            "a double write is detected even without a response"
        );
        assert_eq!(
            verdict_of(vec![invoke(1, once("a")), ok(done(None), 8), event(7)]),
            "applied-twice"
        );
        assert_eq!(
            verdict_of(vec![
                invoke(1, once("a")),
                ok(done(Some("ok at revision 9")), 8)
            ]),
            "retry-response-differs"
        );
        let [request, response] = range(7);
        assert_eq!(
            verdict_of(vec![
                invoke(1, once("a")),
                ok(done(None), 7),
                request.clone(),
                response
            ]),
            "valid"
        );
        let [_, response] = range(8);
        assert_eq!(
            verdict_of(vec![
                invoke(1, once("a")),
                ok(done(None), 7),
                request,
                response
            ]),
            "applied-twice"
        );
        // Another operation wrote the same value.
        let put = || Op::Put {
            key: "k".into(),
            value: "a".into(),
        };
        assert_eq!(
            verdict_of(vec![
                invoke(1, once("a")),
                event(7),
                invoke(4, put()),
                event(8)
            ]),
            "valid"
        );
        assert_eq!(
            verdict_of(vec![
                invoke(4, once("a")),
                invoke(1, once("a")),
                event(7),
                event(8)
            ]),
            "valid"
        );
        // This checker ignores writes outside a session.
        assert_eq!(
            verdict_of(vec![
                invoke(
                    1,
                    Op::Put {
                        key: "k".into(),
                        value: "a".into()
                    }
                ),
                event(7),
                event(8)
            ]),
            "valid"
        );
    }
}
