//! Explains an invalid history by finding a short dependency cycle for each of Adya's anomaly
//! classes, such as G0, G1c and G-single.

use super::{
    dependencies,
    graph::{Builder, Cycle, CycleShape, EdgeCause, Kind, Mask, Sink},
    level::{Precedence, Rules, Strength},
    parse::{Txns, Workload},
    solver::Inference,
    versions::Versions,
};
use crate::{
    decision::{Progress, Watchdog},
    isolation::Anomaly,
};
use squall_collections::LookupSet;

/// The number of nodes that the search for one class of cycles may visit, in addition to a few
/// traversals of the graph.
const VISITS_MAX: u64 = 4_000_000;

/// The maximum number of calls that a message lists.
const CALLS_MAX: usize = 24;

/// A class of dependency cycles that Adya defines as an anomaly, such as G0.
struct Class {
    /// The anomaly's three names: for a cycle of data dependencies only, for one that also uses
    /// process order, and for one that also uses real-time order.
    names: [&'static str; 3],
    forbidden_from: Strength,
    wanted: CycleShape,
    /// The minimum number of rw (anti-dependency) edges in a cycle of this class.
    anti_dependencies: usize,
}

const WW: Mask = Kind::Ww as Mask;
const WR: Mask = Kind::Wr as Mask;
const RW: Mask = Kind::Rw as Mask;

const CLASSES: [Class; 5] = [
    Class {
        names: ["G0", "G0-process", "G0-realtime"],
        forbidden_from: Strength::Uncommitted,
        wanted: CycleShape {
            first: Kind::Ww,
            rest: WW,
            apart: false,
        },
        anti_dependencies: 0,
    },
    Class {
        names: ["G1c", "G1c-process", "G1c-realtime"],
        forbidden_from: Strength::Committed,
        wanted: CycleShape {
            first: Kind::Wr,
            rest: WW | WR,
            apart: false,
        },
        anti_dependencies: 0,
    },
    Class {
        names: ["G-single", "G-single-process", "G-single-realtime"],
        forbidden_from: Strength::Snapshot,
        wanted: CycleShape {
            first: Kind::Rw,
            rest: WW | WR,
            apart: false,
        },
        anti_dependencies: 1,
    },
    Class {
        names: [
            "G-nonadjacent",
            "G-nonadjacent-process",
            "G-nonadjacent-realtime",
        ],
        forbidden_from: Strength::Snapshot,
        wanted: CycleShape {
            first: Kind::Rw,
            rest: WW | WR | RW,
            apart: true,
        },
        anti_dependencies: 2,
    },
    Class {
        names: ["G2-item", "G2-item-process", "G2-item-realtime"],
        forbidden_from: Strength::Serial,
        wanted: CycleShape {
            first: Kind::Rw,
            rest: WW | WR | RW,
            apart: false,
        },
        anti_dependencies: 2,
    },
];

/// Finds at most one cycle of each class that `rules` forbids. The search is bounded, so it may
/// miss cycles.
pub(super) fn classify(
    txns: &Txns<'_>,
    versions: &Versions,
    rules: Rules,
    inferences: &[Inference],
    watchdog: Watchdog<'_>,
) -> Vec<Anomaly> {
    let mut builder = Builder::new(txns.len());
    dependencies::emit(txns, versions, rules, &mut builder);
    let conflicting = inferences
        .first()
        .into_iter()
        .flat_map(|found| [found.before, found.after]);
    let direct: Vec<Inference> = conflicting
        .filter_map(|head| first_overwrite(txns, versions, rules.precedence, head))
        .collect();
    let mut inferred: Vec<(EdgeCause, &[u32])> = vec![];
    for found in direct.iter().chain(inferences) {
        let why = EdgeCause {
            before: versions.tail(found.before),
            after: found.after,
        };
        if inferred.iter().all(|(known, _)| *known != why) {
            inferred.push((why, &found.evidence));
        }
    }
    for (why, _) in &inferred {
        let (earlier, later) = (
            versions.writes[why.before as usize].txn,
            versions.writes[why.after as usize].txn,
        );
        builder.edge(earlier, later, Kind::Ww, *why);
        versions
            .reads
            .iter()
            .filter(|read| read.version == why.before)
            .for_each(|read| builder.edge(read.txn, later, Kind::Rw, *why));
    }
    let graph = builder.finish();
    let with_precedence = match rules.precedence {
        Precedence::None => None,
        Precedence::Process => Some((1, Kind::Process as Mask)),
        Precedence::Realtime => Some((2, Kind::Realtime as Mask)),
    };
    let mut anomalies = vec![];
    for class in CLASSES
        .iter()
        .filter(|class| class.forbidden_from <= rules.strength)
    {
        let accept = |cycle: &Cycle| {
            // A walk that passes a transaction twice is only a detour from a cycle that has been
            // reported.
            let mut visited = LookupSet::default();
            cycle
                .iter()
                .filter(|(_, kind, _)| *kind == Kind::Rw)
                .count()
                >= class.anti_dependencies
                && (anomalies.is_empty() || cycle.iter().all(|(txn, ..)| visited.insert(*txn)))
        };
        let found = [(0, 0)]
            .into_iter()
            .chain(with_precedence)
            .find_map(|(name, extra)| {
                let wanted = CycleShape {
                    rest: class.wanted.rest | extra,
                    ..class.wanted
                };
                Some((
                    class.names[name],
                    graph.cycle(wanted, accept, VISITS_MAX + 16 * u64::from(txns.len()))?,
                ))
            });
        anomalies.extend(
            found
                .as_ref()
                .map(|(name, cycle)| describe(txns, versions, name, cycle, &inferred)),
        );
        // A G-nonadjacent cycle would be found again as G2-item.
        if (found.is_some() && class.wanted.apart) || !watchdog(Progress::default()) {
            break;
        }
    }
    anomalies
}

/// Finds the earliest writes that must overwrite the chain of consecutive versions starting at
/// `head`, judging only by process order or real-time order. These writes give the shortest
/// explanation of a stale read, whereas the solver may have reached the conflict through many other
/// writes.
fn first_overwrite(
    txns: &Txns<'_>,
    versions: &Versions,
    precedence: Precedence,
    head: u32,
) -> Option<Inference> {
    let (tail, key) = (versions.tail(head), versions.key(head));
    let readers = versions
        .reads
        .iter()
        .filter(|read| read.version == tail)
        .map(|read| read.txn);
    let witnesses: Vec<u32> = versions
        .writer(head)
        .into_iter()
        .chain(readers)
        .filter(|txn| txns.is_ok(*txn))
        .take(CALLS_MAX)
        .collect();
    let precedes = |a: u32, b: u32| match precedence {
        Precedence::None => false,
        Precedence::Process => a < b && txns.call(a).process == txns.call(b).process,
        Precedence::Realtime => txns.call(a).returned < txns.call(b).invoked,
    };
    let later = versions
        .heads()
        .filter(|other| *other != head && versions.key(*other) == key)
        .filter_map(|other| {
            let writer = versions.writer(other)?;
            Some((
                writer,
                other,
                *witnesses
                    .iter()
                    .find(|witness| precedes(**witness, writer))?,
            ))
        });
    let (writer, after, witness) = later.min_by_key(|(writer, ..)| txns.call(*writer).returned)?;
    let mut evidence = vec![versions.writer(head)?, witness, writer];
    evidence.dedup();
    Some(Inference {
        before: head,
        after,
        evidence,
    })
}

/// Reports a cycle that is known to exist but has not been classified.
pub(super) fn unclassified(txns: &Txns<'_>, members: &[u32]) -> Anomaly {
    let steps = vec![format!(
        "the dependencies of calls {} form a cycle that this isolation level forbids",
        list(txns, members)
    )];
    Anomaly {
        kind: "cycle",
        steps,
        calls: members
            .iter()
            .take(CALLS_MAX)
            .map(|txn| txns.id(*txn))
            .collect(),
    }
}

fn list(txns: &Txns<'_>, members: &[u32]) -> String {
    let ids: Vec<String> = members
        .iter()
        .take(CALLS_MAX)
        .map(|txn| txns.id(*txn).to_string())
        .collect();
    ids.join(", ")
        + if members.len() > CALLS_MAX {
            ", …"
        } else {
            ""
        }
}

fn describe(
    txns: &Txns<'_>,
    versions: &Versions,
    kind: &'static str,
    cycle: &Cycle,
    inferred: &[(EdgeCause, &[u32])],
) -> Anomaly {
    let parts = |why: &EdgeCause| {
        (
            txns.keys[versions.key(why.after) as usize],
            versions.value(txns, why.before),
            versions.value(txns, why.after),
        )
    };
    let (mut steps, mut calls) = (vec![], vec![]);
    for (at, (txn, edge, why)) in cycle.iter().enumerate() {
        let (a, b, wrote) = (
            txns.id(*txn),
            txns.id(cycle[(at + 1) % cycle.len()].0),
            txns.workload.wrote(),
        );
        let reason = match edge {
            Kind::Realtime | Kind::Pass => format!("it completed before call {b} was invoked"),
            Kind::Process => format!("process {} ran them in this order", txns.call(*txn).process),
            Kind::Ww | Kind::Wr | Kind::Rw => {
                let (key, before, after) = parts(why);
                match (edge, txns.workload) {
                    (Kind::Ww, Workload::ListAppend) if !versions.is_read(why.after) => format!(
                        "it appended {before} to key {key}, and no read shows {after}, which call \
                         {b} therefore appended later or lost"
                    ),
                    (Kind::Ww, _) => {
                        format!("it {wrote} {before} to key {key} before call {b} {wrote} {after}")
                    }
                    (Kind::Wr, _) => {
                        format!("it {wrote} {after} to key {key}, which call {b} read")
                    }
                    (_, Workload::ListAppend) => {
                        format!("it did not observe {after} in key {key}, which call {b} appended")
                    }
                    (_, Workload::RwRegister) => {
                        format!("it read {before} from key {key} before call {b} wrote {after}")
                    }
                }
            }
        };
        steps.push(format!("call {a} comes before call {b}: {reason}"));
        calls.push(a);
    }
    for (why, evidence) in inferred
        .iter()
        .filter(|(why, _)| cycle.iter().any(|(_, _, used)| used == why))
    {
        let ((key, before, after), members) = (parts(why), list(txns, evidence));
        steps.push(format!(
            "{before} precedes {after} in key {key}: the opposite order leads to a cycle \
             involving calls {members}"
        ));
        for id in evidence.iter().map(|txn| txns.id(*txn)) {
            if !calls.contains(&id) {
                calls.push(id);
            }
        }
    }
    Anomaly { kind, steps, calls }
}
