//! The dependencies between transactions that hold in every possible version order.
//!
//! | edge | meaning |
//! | --- | --- |
//! | ww | the second transaction wrote a later version than the first |
//! | wr | the second read what the first wrote |
//! | rw | the second wrote a later version than the first read |
//! | process | one process ran them in this order |
//! | realtime | the first completed before the second was invoked |

use super::{
    graph::{EdgeCause, Kind, Sink},
    level::{Precedence, Rules, Strength},
    parse::{NONE, Txns},
    versions::Versions,
};
use squall_collections::Lookup;

/// Passes to `sink` every dependency edge that is relevant under `rules`.
pub(super) fn emit(txns: &Txns<'_>, versions: &Versions, rules: Rules, sink: &mut dyn Sink) {
    within_chains(versions, rules.strength, sink);
    after_initial_chains(txns, versions, rules.strength, sink);
    match rules.precedence {
        Precedence::None => {}
        Precedence::Process => process_order(txns, &versions.committed, sink),
        Precedence::Realtime => realtime_order(txns, &|txn| versions.committed[txn as usize], sink),
    }
}

fn within_chains(versions: &Versions, strength: Strength, sink: &mut dyn Sink) {
    for ((before, write), &after) in (0..).zip(&versions.writes).zip(&versions.next) {
        if after != NONE {
            sink.edge(
                write.txn,
                versions.writes[after as usize].txn,
                Kind::Ww,
                EdgeCause { before, after },
            );
        }
    }
    for read in &versions.reads {
        let (before, writer) = (read.version, versions.writer(read.version));
        if writer == Some(read.txn) {
            continue;
        }
        if let Some(writer) = writer {
            if strength >= Strength::Committed {
                sink.edge(
                    writer,
                    read.txn,
                    Kind::Wr,
                    EdgeCause {
                        before,
                        after: before,
                    },
                );
            }
            // At these levels updates are not chained, because another write may come in between.
            if strength < Strength::Snapshot && read.update != NONE {
                sink.edge(
                    writer,
                    read.txn,
                    Kind::Ww,
                    EdgeCause {
                        before,
                        after: read.update,
                    },
                );
            }
        }
        let after = versions.next[before as usize];
        if strength >= Strength::Snapshot && after != NONE {
            sink.edge(
                read.txn,
                versions.writes[after as usize].txn,
                Kind::Rw,
                EdgeCause { before, after },
            );
        }
    }
}

/// Emits the edges that order each key's initial value, and the versions known to follow it
/// directly, before all other versions of that key.
fn after_initial_chains(
    txns: &Txns<'_>,
    versions: &Versions,
    strength: Strength,
    sink: &mut dyn Sink,
) {
    let tails: Vec<u32> = (0..txns.keys.len() as u32)
        .map(|key| versions.tail(versions.initial(key)))
        .collect();
    // For each key, a hub that follows the writer of that chain's last version, and one that
    // follows its readers.
    let mut hubs = vec![[NONE; 2]; tails.len()];
    for (hubs, &before) in hubs.iter_mut().zip(&tails) {
        if let Some(writer) = versions.writer(before) {
            hubs[0] = sink.hub(Kind::Ww);
            sink.edge(
                writer,
                hubs[0],
                Kind::Ww,
                EdgeCause {
                    before,
                    after: NONE,
                },
            );
        }
    }
    for read in versions
        .reads
        .iter()
        .filter(|_| strength >= Strength::Snapshot)
    {
        let key = versions.key(read.version) as usize;
        if read.version == tails[key] && versions.writer(read.version) != Some(read.txn) {
            if hubs[key][1] == NONE {
                hubs[key][1] = sink.hub(Kind::Rw);
            }
            sink.edge(
                read.txn,
                hubs[key][1],
                Kind::Rw,
                EdgeCause {
                    before: read.version,
                    after: NONE,
                },
            );
        }
    }
    for after in versions.heads() {
        let write = &versions.writes[after as usize];
        for hub in hubs[write.key as usize]
            .into_iter()
            .filter(|hub| *hub != NONE)
        {
            sink.edge(
                hub,
                write.txn,
                Kind::Pass,
                EdgeCause {
                    before: NONE,
                    after,
                },
            );
        }
    }
}

/// Emits the edges between consecutive transactions of each process. A transaction with an unknown
/// outcome may commit at any later time, so it precedes nothing, even if its process is reused.
pub(super) fn process_order(txns: &Txns<'_>, committed: &[bool], sink: &mut dyn Sink) {
    let mut latest = Lookup::default();
    for txn in (0..txns.len()).filter(|txn| committed[*txn as usize]) {
        let process = &txns.call(txn).process;
        if let Some(previous) = latest.get(process) {
            sink.edge(*previous, txn, Kind::Process, EdgeCause::NONE);
        }
        if txns.is_ok(txn) {
            latest.insert(process, txn);
        }
    }
}

/// Emits the edges for real-time order. They pass through a chain of hubs (auxiliary nodes), so the
/// number of edges is linear in the number of transactions.
pub(super) fn realtime_order(txns: &Txns<'_>, includes: &dyn Fn(u32) -> bool, sink: &mut dyn Sink) {
    let mut invoked: Vec<u32> = (0..txns.len()).filter(|txn| includes(*txn)).collect();
    invoked.sort_by_key(|txn| txns.call(*txn).invoked);
    let mut completed: Vec<(usize, u32)> = invoked
        .iter()
        .copied()
        .filter(|txn| txns.is_ok(*txn))
        .map(|txn| (txns.call(txn).returned, txn))
        .collect();
    completed.sort();
    let (mut completed, mut now) = (completed.into_iter().peekable(), None);
    for txn in invoked {
        let is_earlier = |(returned, _): &(usize, u32)| *returned < txns.call(txn).invoked;
        if completed.peek().is_some_and(is_earlier) {
            let hub = sink.hub(Kind::Realtime);
            if let Some(previous) = now.replace(hub) {
                sink.edge(previous, hub, Kind::Pass, EdgeCause::NONE);
            }
            while let Some((_, earlier)) = completed.next_if(is_earlier) {
                sink.edge(earlier, hub, Kind::Realtime, EdgeCause::NONE);
            }
        }
        if let Some(now) = now {
            sink.edge(now, txn, Kind::Pass, EdgeCause::NONE);
        }
    }
}
