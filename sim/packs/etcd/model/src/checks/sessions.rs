//! `sessions`: what is asked in a session is done once, however often it is sent, and always answered as it was the first time.
//!
//! Where nobody else writes the same value, one revision must have written it, wherever it is seen, in answers and by watches. A write
//! that was done twice and seen once does not show here; where answers tell their revisions, it shows to `linearizable`.

use crate::checks::{Checker, Verdict, Witness, applies, verdict};
use crate::ops::{EntryKind, KeyValue, Op, OpId, Output, SimTime, StreamEvent, View};
use squall_collections::Lookup;

pub(crate) const CHECKER: Checker = Checker {
    name: "sessions",
    client_side: true,
    prefix: true,
    about: "a request of a session is done once, however often it is sent, and always answered alike",
    applies: &|view| {
        applies(view, |view| {
            view.asks().any(|op| matches!(op, Op::Once { .. }))
        })
    },
    check: &|view| verdict(view, check),
};

/// A write of a session.
struct Written {
    op: OpId,
    /// The revision that wrote it, as it was seen first, and where.
    seen: Option<(u64, SimTime)>,
}

/// Who writes what, by key and value. `None`: several may have written it, or who did was in no session.
#[derive(Default)]
struct Writes(Lookup<(String, String), Option<Written>>);

impl Writes {
    fn asked(&mut self, op: OpId, ask: &Op) {
        for change in ask.changes(None) {
            if let Some(value) = change.value {
                let is_once = matches!(ask, Op::Once { .. });
                let entry = self.0.entry((change.key.to_string(), value.to_string()));
                entry
                    .and_modify(|known| *known = None)
                    .or_insert(is_once.then_some(Written { op, seen: None }));
            }
        }
    }

    /// This key was written so at this revision, as somebody is told now. Wrong if it was another one before.
    fn sees(
        &mut self,
        at: SimTime,
        key: &str,
        value: &str,
        revision: u64,
    ) -> Result<(), Box<Witness>> {
        let Some(Some(written)) = self.0.get_mut(&(key.to_string(), value.to_string())) else {
            return Ok(());
        };
        let (first, told) = *written.seen.get_or_insert((revision, at));
        if first == revision {
            return Ok(());
        }
        let summary = format!(
            "{key} = {value} was requested once, but written at both revision {first} and revision {revision}"
        );
        let details = vec![format!("the first write was observed at {told}")];
        Err(Box::new(Witness {
            kind: "done-twice",
            summary,
            details,
            at,
            ops: vec![written.op],
            surviving: vec![],
        }))
    }

    fn shown(&mut self, at: SimTime, kvs: &[KeyValue]) -> Result<(), Box<Witness>> {
        kvs.iter().try_for_each(|kv| {
            kv.revision.map_or(Ok(()), |revision| {
                self.sees(at, &kv.key, &kv.value, revision)
            })
        })
    }
}

fn check(view: &View<'_>) -> Verdict {
    let (mut writes, mut asked) = (Writes::default(), Lookup::default());
    let found = view.entries().try_for_each(|(_, entry)| match &entry.what {
        EntryKind::Invoke { op, ask, .. } => {
            writes.asked(*op, ask);
            if matches!(ask, Op::Once { .. }) {
                asked.insert(*op, ask);
            }
            Ok(())
        }
        EntryKind::Ok {
            op,
            output,
            position,
        } => answered(
            &mut writes,
            entry.t,
            asked.remove(op).map(|ask| (*op, ask)),
            output,
            *position,
        ),
        EntryKind::Heard {
            heard: StreamEvent::Events { events, .. },
            ..
        } => events.iter().try_for_each(|event| {
            if let Some(before) = &event.before {
                writes.sees(entry.t, &event.key, &before.value, before.revision)?;
            }
            event.value.as_ref().map_or(Ok(()), |value| {
                writes.sees(entry.t, &event.key, value, event.revision)
            })
        }),
        _ => Ok(()),
    });
    found.map_or_else(Verdict::Invalid, |()| Verdict::Valid)
}

fn answered(
    writes: &mut Writes,
    at: SimTime,
    asked: Option<(OpId, &Op)>,
    output: &Output,
    revision: Option<u64>,
) -> Result<(), Box<Witness>> {
    if let (
        Some((op, ask)),
        Output::Once {
            output: first,
            then: Some(then),
            ..
        },
    ) = (asked, output)
    {
        let summary = format!("`{ask}` returned `{first}`, but `{then}` when it was resent");
        return Err(Box::new(Witness {
            kind: "answered-otherwise",
            summary,
            details: vec![],
            at,
            ops: vec![op],
            surviving: vec![],
        }));
    }
    if let (Some((_, ask)), Some(revision)) = (asked, revision) {
        for change in ask.changes(Some(output)) {
            change
                .value
                .map_or(Ok(()), |value| writes.sees(at, change.key, value, revision))?;
        }
    }
    match output {
        Output::Ranged { kvs } | Output::Removed { kvs, .. } => writes.shown(at, kvs),
        Output::ReadAll { ranges } => ranges.iter().try_for_each(|kvs| writes.shown(at, kvs)),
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
            answers: 1,
            anew: false,
        }
    }

    fn done(then: Option<&str>) -> Output {
        Output::Once {
            output: Box::new(Output::Done),
            sent: 2,
            then: then.map(str::to_string),
        }
    }

    fn told(whats: Vec<EntryKind>) -> &'static str {
        let history: Vec<Entry> = whats
            .into_iter()
            .map(|what| Entry {
                t: SimTime(1),
                what,
            })
            .collect();
        match check(&View::new(&history)) {
            Verdict::Invalid(witness) => witness.kind,
            other => other.word(),
        }
    }

    fn invoke(op: u64, ask: Op) -> EntryKind {
        EntryKind::Invoke {
            client: ClientId(1),
            op: OpId(op),
            ask,
        }
    }

    #[test]
    fn legal_and_illegal_sessions() {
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
            let ask = Op::Reads {
                reads: vec![Read {
                    prefix: "k".into(),
                    at: None,
                }],
                put: None,
                serializable: false,
            };
            [
                invoke(3, ask),
                EntryKind::Ok {
                    op: OpId(3),
                    output: Output::ReadAll { ranges: vec![kvs] },
                    position: Some(9),
                },
            ]
        };
        assert_eq!(
            told(vec![invoke(1, once("a")), ok(done(None), 7), event(7)]),
            "valid"
        );
        assert_eq!(
            told(vec![invoke(1, once("a")), event(7), event(8)]),
            "done-twice",
            "whether it was answered or not"
        );
        assert_eq!(
            told(vec![invoke(1, once("a")), ok(done(None), 8), event(7)]),
            "done-twice"
        );
        assert_eq!(
            told(vec![
                invoke(1, once("a")),
                ok(done(Some("ok at revision 9")), 8)
            ]),
            "answered-otherwise"
        );
        let [ask, answer] = range(7);
        assert_eq!(
            told(vec![
                invoke(1, once("a")),
                ok(done(None), 7),
                ask.clone(),
                answer
            ]),
            "valid"
        );
        let [_, answer] = range(8);
        assert_eq!(
            told(vec![invoke(1, once("a")), ok(done(None), 7), ask, answer]),
            "done-twice"
        );
        // Another one wrote the same.
        let put = || Op::Put {
            key: "k".into(),
            value: "a".into(),
        };
        assert_eq!(
            told(vec![
                invoke(1, once("a")),
                event(7),
                invoke(4, put()),
                event(8)
            ]),
            "valid"
        );
        assert_eq!(
            told(vec![
                invoke(4, once("a")),
                invoke(1, once("a")),
                event(7),
                event(8)
            ]),
            "valid"
        );
        // Who is in no session may be done twice, for all that is known here.
        assert_eq!(
            told(vec![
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
