//! Who held which lock and led which election, whose leases lived, and which group had which shard: as clients and nodes were told.

use crate::{
    checks::{lease, shards},
    ops::{CompletedOp, LeaseId, LineOp, LineOutput, Op, OpEnd, Output, SimTime, Ticket, View},
};
use squall_collections::Lookup;
use squall_history::Ownership;
use std::collections::BTreeMap;

/// What there is to draw of a history.
pub fn owners(view: &squall_history::View<'_>) -> Vec<Ownership> {
    let end = view
        .entries()
        .last()
        .map_or(SimTime(0), |(_, entry)| entry.t);
    let mut all = View::of(view, |view| {
        let leases = lease::promised(view, end);
        let mut all = places(view.ops(), &leases, end);
        all.extend(leases.into_values());
        all
    })
    .unwrap_or_default();
    all.extend(shards::owners(view, end));
    all
}

/// Of locks and elections: until the place is given up, or somebody else is told to hold, or its lease is over.
fn places(
    ops: &[CompletedOp],
    leases: &BTreeMap<LeaseId, Ownership>,
    end: SimTime,
) -> Vec<Ownership> {
    let mut held: Vec<(&Ticket, Ownership)> = vec![];
    let mut given_up: Lookup<&str, SimTime> = Lookup::default();
    for op in ops {
        match (&op.ask, &op.end) {
            (Op::Line(ask), OpEnd::Ok(at, Output::Line(LineOutput::Held { place }))) => {
                let owner = format!("{}, token {}", op.client, place.token);
                held.push((
                    place,
                    Ownership {
                        what: ask.name().to_string(),
                        owner,
                        from: *at,
                        to: end,
                    },
                ));
            }
            (Op::Line(LineOp::Release { place, .. }), OpEnd::Ok(..) | OpEnd::Open) => {
                _ = given_up.insert(&place.key, op.invoked)
            }
            _ => {}
        }
    }
    held.sort_by_key(|(_, own)| own.from);
    for i in 0..held.len() {
        let (place, own) = &held[i];
        let next = held[i + 1..]
            .iter()
            .find(|(_, other)| other.what == own.what)
            .map(|(_, other)| other.from);
        let ends = [
            given_up.get(place.key.as_str()).copied(),
            leases.get(&place.lease).map(|lease| lease.to),
            next,
        ];
        let to = ends.into_iter().flatten().min().unwrap_or(end);
        held[i].1.to = to.max(held[i].1.from);
    }
    held.into_iter().map(|(_, own)| own).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::{ClientId, Entry, EntryKind, LeaseOp, LeaseOutput, LineKind, OpId};

    #[test]
    fn a_lock_is_held_until_it_is_given_up_or_its_lease_is_over() {
        let mut history: Vec<Entry> = vec![];
        let mut did = |ms: u64, client: u32, ask: Op, output: Output| {
            let op = OpId(history.len() as u64);
            let at = |t: u64, what| Entry {
                t: SimTime(t * 1_000_000),
                what,
            };
            history.push(at(
                ms,
                EntryKind::Invoke {
                    client: ClientId(client),
                    op,
                    ask,
                },
            ));
            history.push(at(
                ms + 1,
                EntryKind::Ok {
                    op,
                    output,
                    position: None,
                },
            ));
        };
        let place = |token: u64| Ticket {
            key: format!("l/{token}"),
            token,
            lease: LeaseId(token as i64),
        };
        for token in [5, 7] {
            let grant = Op::Lease(LeaseOp::Grant {
                ttl: 2,
                keep: false,
            });
            did(
                token,
                1,
                grant,
                Output::Lease(LeaseOutput::Granted {
                    lease: LeaseId(token as i64),
                    ttl: 2,
                }),
            );
        }
        let (kind, name) = (LineKind::Lock, "l".to_string());
        let acquire = |token: i64| {
            let ask = LineOp::Acquire {
                kind,
                name: name.clone(),
                lease: LeaseId(token),
                value: String::new(),
                wait_ms: 1,
            };
            (
                Op::Line(ask),
                Output::Line(LineOutput::Held {
                    place: place(token as u64),
                }),
            )
        };
        let (ask, held) = acquire(5);
        did(100, 1, ask, held);
        did(
            500,
            1,
            Op::Line(LineOp::Release {
                kind,
                name: name.clone(),
                place: place(5),
            }),
            Output::Line(LineOutput::Released),
        );
        let (ask, held) = acquire(7);
        did(600, 2, ask, held);
        did(
            5_000,
            3,
            Op::Get { key: "k".into() },
            Output::Got { value: None },
        );
        let untyped: Vec<_> = history.into_iter().map(Entry::untyped).collect();
        let all = owners(&squall_history::View::new(&untyped));
        let drawn = |o: &Ownership| {
            format!(
                "{} {} {} {}",
                o.what,
                o.owner,
                o.from.0 / 1_000_000,
                o.to.0 / 1_000_000
            )
        };
        let drawn: Vec<String> = all.iter().map(drawn).collect();
        assert_eq!(
            drawn,
            [
                "l c1, token 5 101 500",
                "l c2, token 7 601 2007",
                "lease 5 of c1, 2 s 6 2005",
                "lease 7 of c1, 2 s 8 2007"
            ]
        );
    }
}
