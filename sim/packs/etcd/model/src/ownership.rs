//! Computes who held each lock, election, lease and shard, and for how long, from what clients and
//! nodes observed.

use crate::{
    checks::{lease, shards},
    ops::{
        CompletedOp, LeaseId, Op, OpEnd, Output, SimTime, Ticket, View, WaitQueueOp,
        WaitQueueOutput,
    },
};
use squall_collections::{DynSort, Lookup};
use squall_history::Ownership;
use std::collections::BTreeMap;

/// Returns the ownership intervals in a history, for display on a report's timeline.
pub fn owners(view: &squall_history::View<'_>) -> Vec<Ownership> {
    let end = view
        .entries()
        .last()
        .map_or(SimTime(0), |(_, entry)| entry.t);
    let mut all = View::with_typed(view, |view| {
        let leases = lease::lease_ownerships(view, end);
        let mut all = lock_ownerships(view.ops(), &leases, end);
        all.extend(leases.into_values());
        all
    })
    .unwrap_or_default();
    all.extend(shards::owners(view, end));
    all
}

/// Returns the intervals in which each lock or election was held. An interval ends when the holder
/// releases it, another client acquires it, or the holder's lease ends.
fn lock_ownerships(
    ops: &[CompletedOp],
    leases: &BTreeMap<LeaseId, Ownership>,
    end: SimTime,
) -> Vec<Ownership> {
    let mut held: Vec<(&Ticket, Ownership)> = vec![];
    let mut released_at: Lookup<&str, SimTime> = Lookup::default();
    for op in ops {
        match (&op.ask, &op.end) {
            (
                Op::Line(request),
                OpEnd::Ok(at, Output::Line(WaitQueueOutput::Held { place: ticket })),
            ) => {
                let owner = format!("{}, token {}", op.client, ticket.token);
                held.push((
                    ticket,
                    Ownership {
                        what: request.name().to_string(),
                        owner,
                        from: *at,
                        to: end,
                    },
                ));
            }
            (Op::Line(WaitQueueOp::Release { place: ticket, .. }), OpEnd::Ok(..) | OpEnd::Open) => {
                _ = released_at.insert(&ticket.key, op.invoked)
            }
            _ => {}
        }
    }
    held.dyn_sort_by_key(|(_, ownership)| ownership.from);
    for i in 0..held.len() {
        let (ticket, ownership) = &held[i];
        let next = held[i + 1..]
            .iter()
            .find(|(_, other)| other.what == ownership.what)
            .map(|(_, other)| other.from);
        let ends = [
            released_at.get(ticket.key.as_str()).copied(),
            leases.get(&ticket.lease).map(|lease| lease.to),
            next,
        ];
        let to = ends.into_iter().flatten().min().unwrap_or(end);
        held[i].1.to = to.max(held[i].1.from);
    }
    held.into_iter().map(|(_, ownership)| ownership).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::{ClientId, Entry, EntryKind, LeaseOp, LeaseOutput, OpId, WaitQueueKind};

    #[test]
    fn lock_is_held_until_released_or_lease_expires() {
        let mut history: Vec<Entry> = vec![];
        let mut record = |ms: u64, client: u32, request: Op, output: Output| {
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
                    ask: request,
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
        let ticket = |token: u64| Ticket {
            key: format!("l/{token}"),
            token,
            lease: LeaseId(token as i64),
        };
        for token in [5, 7] {
            let grant = Op::Lease(LeaseOp::Grant {
                ttl: 2,
                keep: false,
            });
            record(
                token,
                1,
                grant,
                Output::Lease(LeaseOutput::Granted {
                    lease: LeaseId(token as i64),
                    ttl: 2,
                }),
            );
        }
        let (kind, name) = (WaitQueueKind::Lock, "l".to_string());
        let acquire = |token: i64| {
            let request = WaitQueueOp::Acquire {
                kind,
                name: name.clone(),
                lease: LeaseId(token),
                value: String::new(),
                wait_ms: 1,
            };
            (
                Op::Line(request),
                Output::Line(WaitQueueOutput::Held {
                    place: ticket(token as u64),
                }),
            )
        };
        let (request, held) = acquire(5);
        record(100, 1, request, held);
        record(
            500,
            1,
            Op::Line(WaitQueueOp::Release {
                kind,
                name: name.clone(),
                place: ticket(5),
            }),
            Output::Line(WaitQueueOutput::Released),
        );
        let (request, held) = acquire(7);
        record(600, 2, request, held);
        record(
            5_000,
            3,
            Op::Get { key: "k".into() },
            Output::Got { value: None },
        );
        let untyped: Vec<_> = history.into_iter().map(Entry::untyped).collect();
        let all = owners(&squall_history::View::new(&untyped));
        let summaries = |o: &Ownership| {
            format!(
                "{} {} {} {}",
                o.what,
                o.owner,
                o.from.0 / 1_000_000,
                o.to.0 / 1_000_000
            )
        };
        let summaries: Vec<String> = all.iter().map(summaries).collect();
        assert_eq!(
            summaries,
            [
                "l c1, token 5 101 500",
                "l c2, token 7 601 2007",
                "lease 5 of c1, 2 s 6 2005",
                "lease 7 of c1, 2 s 8 2007"
            ]
        );
    }
}
