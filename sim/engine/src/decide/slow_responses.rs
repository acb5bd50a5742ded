//! Finds out whether an operation never succeeds only because the clients give up too early.
//!
//! A timeout looks the same if the service never responds, or if the client cannot read its response.
//! A short rerun without faults therefore lets the clients wait for as long as they can.

use crate::{
    Error, Systems,
    lab::{change::Change, executor::Job, further_runs, simulate},
};
use serde::{Deserialize, Serialize};
use squall_collections::DynSort;
use squall_history::{Entry, EntryKind, Notice, View};
use squall_judge::{PRECONDITION, Verdict};
use squall_run::Run;
use squall_scenario::{ClientOptions, Plan, format_duration};
use std::{collections::BTreeMap, time::Duration};

/// The longest load of the rerun.
const LOAD: Duration = Duration::from_secs(10);

/// The times that the operations of one kind have taken.
#[derive(Default, Serialize, Deserialize)]
struct Times {
    /// Those of the successful ones, in ascending order.
    successes: Vec<Duration>,
    /// The longest of the others.
    longest_failure: Duration,
}

/// Returns the times of each kind of operation.
fn times(history: &[Entry]) -> BTreeMap<String, Times> {
    let mut all = BTreeMap::<String, Times>::new();
    let mut invoked = BTreeMap::new();
    for entry in history {
        let (op, is_success) = match &entry.what {
            EntryKind::Invoke { op, ask, .. } => {
                invoked.insert(*op, (ask.verb(), entry.t));
                continue;
            }
            EntryKind::Ok { op, .. } => (op, true),
            EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => (op, false),
            _ => continue,
        };
        if let Some((verb, start)) = invoked.remove(op) {
            let own = all.entry(verb.to_string()).or_default();
            let time = entry.t.since(start);
            if is_success {
                own.successes.push(time);
            } else {
                own.longest_failure = own.longest_failure.max(time);
            }
        }
    }
    all.values_mut().for_each(|own| own.successes.dyn_sort());
    all
}

/// A rerun without faults whose clients have the longest timeout.
#[derive(Serialize, Deserialize)]
pub(crate) struct PatientJob;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct PatientResult {
    times: BTreeMap<String, Times>,
    cpu: Duration,
}

impl Job for PatientJob {
    const NAME: &'static str = "patient";
    type Output = PatientResult;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let plan = plan.with_patient_clients(LOAD);
        let run = simulate::unchecked(&plan, &Change::default(), systems)?;
        Ok(PatientResult {
            times: times(&run.history),
            cpu: run.cpu,
        })
    }
}

/// Describes the settings with which clients wait for twice the time `took`, also after the faults.
fn settings(plan: &Plan, took: Duration) -> String {
    let timeout = Duration::from_secs((took * 2).as_secs() + 1).min(ClientOptions::TIMEOUT_MAX);
    let mut text = format!("`clients.timeout` to {}", format_duration(timeout));
    if plan.liveness.within < timeout * 3 {
        text += &format!(" and `liveness.within` to {}", format_duration(timeout * 3));
    }
    text
}

/// Adds to the history of `run` the operations that the clients have not waited for, if its clients
/// seem not to work.
pub(crate) fn decide(plan: &Plan, run: &mut Run, systems: &Systems) -> Result<(), Error> {
    let pack = systems.get(&plan.system)?;
    let mut checkers = pack.checkers().iter();
    let Some(precondition) = checkers.find(|checker| checker.name == PRECONDITION) else {
        return Ok(());
    };
    let timeout = plan.client_options.timeout;
    let mut abandoned = times(&run.history);
    // A client program may give up a little before its timeout.
    abandoned.retain(|_, own| own.successes.is_empty() && own.longest_failure >= timeout / 2);
    let has_problem = |view: &View<'_>| {
        (precondition.applies)(view) && matches!((precondition.check)(view), Verdict::Unknown(_))
    };
    if abandoned.is_empty() || !has_problem(&View::new(&run.history)) {
        return Ok(());
    }
    let rerun = match further_runs::launch(PatientJob, plan, systems) {
        Err(Error::Interrupted) => return Err(Error::Interrupted),
        // The run has no verdict anyway, and its own reason says more than the rerun's error.
        result => result.unwrap_or_default(),
    };
    run.cpu += rerun.cpu;
    let too_slow = |verb: String| {
        let successes = &rerun.times.get(&verb)?.successes;
        let median = *successes.get(successes.len() / 2)?;
        (median >= timeout).then(|| Notice::TooSlow {
            verb,
            took: Duration::from_millis(median.as_millis() as u64),
            settings: settings(plan, median),
        })
    };
    further_runs::append(run, abandoned.into_keys().filter_map(too_slow).collect());
    Ok(())
}
