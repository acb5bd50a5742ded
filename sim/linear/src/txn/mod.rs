//! Checks transactional histories against an isolation level. The entry point is [`check`].
//!
//! The anomalies are those of Adya ("Weak Consistency", 1999). Dependencies are inferred from the
//! history as in Elle (Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental
//! Observations", VLDB 2020).
//!
//! Each value is written to a key only once, so a read identifies its write. The check has four
//! stages:
//!
//! 1. Resolve the reads, which finds aborted reads, lost updates and other anomalies that need no
//!    graph.
//! 2. Build the graph of the dependencies that hold in every version order. A cycle in it is an
//!    anomaly.
//! 3. Infer or search for the rest of the version order. The search is bounded, and reaching the
//!    bound gives an unknown verdict.
//! 4. Replay the resulting execution against the history.
//!
//! Read uncommitted and read committed need only the first two. A transaction with an unknown
//! outcome counts as committed if one of its writes was observed.
//!
//! # Examples
//! ```
//! use squall_linear::txn::{Level, Workload, check};
//! use squall_linear::{HistoryVerdict, Options, formats};
//!
//! // A process reads a value that it has already overwritten.
//! let file = "
//!     {:process 0, :type :invoke, :f :txn, :value [[:w :x 1]]}
//!     {:process 0, :type :ok,     :f :txn, :value [[:w :x 1]]}
//!     {:process 0, :type :invoke, :f :txn, :value [[:w :x 2]]}
//!     {:process 0, :type :ok,     :f :txn, :value [[:w :x 2]]}
//!     {:process 0, :type :invoke, :f :txn, :value [[:r :x nil]]}
//!     {:process 0, :type :ok,     :f :txn, :value [[:r :x 1]]}";
//! let (_, history) = formats::read(file, Default::default()).unwrap();
//! let verdict = |level| {
//!     check(&history, Workload::RwRegister, level, &mut Options::default()).unwrap().verdict
//! };
//! assert!(matches!(verdict(Level::Serializable), HistoryVerdict::Linearizable(_)));
//!
//! let HistoryVerdict::Anomalies(anomalies) = verdict(Level::StrongSessionSerializable) else {
//!     panic!("the read violates process order");
//! };
//! assert_eq!(anomalies[0].kind, "G-single-process");
//! ```

mod cycles;
mod dag;
mod dependencies;
mod graph;
mod level;
mod parse;
mod reads;
mod replay;
mod schedule;
mod solver;
#[cfg(test)]
mod tests;
mod versions;

pub use level::Level;
pub use parse::Workload;

use crate::{
    check::{CheckResult, HistoryVerdict, Options, require_success},
    conversion::UnsupportedCall,
    raw::{RawHistory, Remark},
};
use level::{Rules, Strength};
use parse::Txns;
use schedule::Event;
use solver::{Budget, Failure};

/// Checks a history at `level`, which overrides [`Options::isolation`]. See the [module
/// documentation](self) for an example.
///
/// Below serializability, a valid verdict has a remark that lists what the level does not check,
/// and its order is the commit order.
///
/// # Errors
/// If a call is not a transaction of this workload, or a value is written to the same key twice.
pub fn check(
    history: &RawHistory,
    workload: Workload,
    level: Level,
    options: &mut Options<'_>,
) -> Result<CheckResult, UnsupportedCall> {
    let txns = Txns::parse(history, workload)?;
    let result = check_within(&txns, level, schedule::budget(&txns), options)?;
    Ok(options.conclude(history, require_success(history, result)))
}

fn check_within(
    txns: &Txns<'_>,
    level: Level,
    budget: Budget,
    options: &mut Options<'_>,
) -> Result<CheckResult, UnsupportedCall> {
    let rules = level.rules();
    let (versions, findings) = reads::resolve(txns, rules.strength)?;
    let calls = versions
        .committed
        .iter()
        .filter(|committed| **committed)
        .count();
    let mut remarks = vec![];
    if findings.omitted > 0 {
        remarks.push(Remark {
            what: "more anomalies of the same kinds are not shown".to_string(),
            count: findings.omitted,
            line: None,
        });
    }
    let judged = |verdict| CheckResult {
        calls,
        keys: txns.keys.len().max(1),
        verdict,
        remarks: remarks.clone(),
    };
    let mut anomalies = findings.anomalies;
    let (cycle, inferences) = match anomalies
        .is_empty()
        .then(|| schedule::find(txns, &versions, rules, budget, &mut *options.watchdog))
    {
        None => (None, vec![]),
        Some(Err(Failure::Cycle { nodes, inferences })) => {
            (Some(cycles::unclassified(txns, &nodes)), inferences)
        }
        Some(Err(Failure::Stopped)) => {
            return Ok(judged(HistoryVerdict::Unknown(
                "stopped while searching for an order of the writes".to_string(),
            )));
        }
        Some(Err(Failure::Exhausted)) => {
            let why = "no anomaly was found, but the search for an order of the writes reached \
                       its bound; shorter histories, or reading each key before writing it, make \
                       the search easier";
            return Ok(judged(HistoryVerdict::Unknown(why.to_string())));
        }
        Some(Ok(events)) => {
            let mut judged = judged(confirm(txns, &events, rules, options.order));
            if let (HistoryVerdict::Linearizable(_), Some(unchecked), 1..) =
                (&judged.verdict, level.unchecked(), calls)
            {
                let noun = if calls == 1 {
                    "transaction"
                } else {
                    "transactions"
                };
                let what =
                    format!("{noun} checked at {level}; not checked at this level: {unchecked}");
                judged.remarks.push(Remark {
                    what,
                    count: calls as u64,
                    line: None,
                });
            }
            return Ok(judged);
        }
    };
    // The verdict is certain by now, even if a limit ends the classification.
    (options.found)(&judged(HistoryVerdict::Anomalies(
        anomalies.iter().chain(&cycle).cloned().collect(),
    )));
    anomalies.extend(cycles::classify(
        txns,
        &versions,
        rules,
        &inferences,
        &mut *options.watchdog,
    ));
    if anomalies.is_empty() {
        anomalies.extend(cycle);
    }
    Ok(judged(HistoryVerdict::Anomalies(anomalies)))
}

/// Returns the verdict for the execution that the search found. From snapshot isolation upwards,
/// the execution is first replayed against the history, and the verdict is unknown if that fails.
fn confirm(txns: &Txns<'_>, events: &[Event], rules: Rules, with_order: bool) -> HistoryVerdict {
    if rules.strength >= Strength::Snapshot
        && let Err(txn) = replay::replay(txns, events, rules)
    {
        return HistoryVerdict::Unknown(format!(
            "the order that was found fails its replay at call {}; please report this as a bug",
            txns.id(txn)
        ));
    }
    let commits = events.iter().filter_map(|event| {
        if let Event::Commit(txn) = event {
            Some(txns.id(*txn))
        } else {
            None
        }
    });
    HistoryVerdict::Linearizable(if with_order {
        vec![(None, commits.collect())]
    } else {
        vec![]
    })
}
