//! Decides by experiments whether the failed executions of commands are violations.
//!
//! An excuse needs a demonstration, and nothing that a test prints is one. Each experiment reruns the
//! plan, which stays identical up to a chosen moment, and looks at which tests fail:
//!
//! ```text
//! the run        responses │ outage │ responses     the test fails
//! hidden fault   responses │ frozen ...... │ ...    with the fault, until the service has recovered
//! freeze alone   responses │ frozen ...... │ ...    without the fault
//! no fault       responses │ ...
//! lost request   responses │ cut off │ ...          without the fault, and likewise a lost reply
//! ```
//!
//! The conclusions are added to the history, so that the checkers need nothing else.
//!
//! An experiment omits the faults after its moment, and stops when the execution ends. A freeze
//! stops the commands and their clocks, and a freeze alone also closes their connections. A cut
//! lasts as long as the outage did. If only one request failed in the run, the cut spares its
//! retries. There are four further experiments:
//!
//! * Early responses: the commands are frozen only during the outage, and continue with the first
//!   responses after it.
//! * Delay: the service has no fault, but responses are as slow as in the run. If only the
//!   commands' links were slow and one execution ran, the run itself is this experiment.
//! * Earlier execution interrupted: an earlier execution meets its outage, without the fault.
//! * Serial: the run has no faults, and one execution at a time.

mod account;
mod case;
mod facts;
mod inquiry;
mod moments;
mod reruns;
#[cfg(test)]
mod tests;

pub(crate) use reruns::TrialJob;

use crate::{
    Error, Systems,
    lab::{change::Change, further_runs},
};
use facts::Facts;
use inquiry::{Inquiry, TestRuling};
use reruns::{Simulator, TrialReruns};
use squall_history::{ExecutionRecord, Notice, Party, Ruling};
use squall_run::Run;
use squall_scenario::Plan;
use std::{collections::BTreeMap, time::Duration};

/// The number of one command's explained failures that keep their output.
const OUTPUTS_MAX: u32 = 16;

/// The number of one command's unclear failures after which its others are not examined.
const UNCLEAR_MAX: u32 = 3;

/// The rulings on one command's executions so far.
#[derive(Default)]
struct CommandRulings {
    explained: u32,
    unclear: u32,
    /// True if further conclusions could not change the verdict on the command.
    is_closed: bool,
}

/// Adds a conclusion about each undecided execution to the history of `run`, up to the first violation
/// of each command. A run that was stopped early already has a violation, and gets none. After
/// the error of an experiment, the history still has all conclusions.
pub(crate) fn decide(
    plan: &Plan,
    change: &Change,
    run: &mut Run,
    systems: &Systems,
) -> Result<(), Error> {
    if plan.command_host().is_none() || run.stopped || run.overflowed {
        return Ok(());
    }
    let facts = Facts::of(plan, &run.history);
    let mut simulator = Simulator {
        plan,
        change,
        systems,
    };
    let mut reruns = TrialReruns::new(&mut simulator);
    let notices = conclusions(&mut reruns, &facts)?;
    let series = reruns.series;
    run.cpu += Duration::from_secs_f64(series.cost.cpu_s);
    further_runs::append(run, notices);
    series.error.map_or(Ok(()), Err)
}

/// Returns the conclusions about the undecided executions. Fails only if it is interrupted.
fn conclusions(reruns: &mut TrialReruns<'_>, facts: &Facts) -> Result<Vec<Notice>, Error> {
    let mut by_command = BTreeMap::<&str, CommandRulings>::new();
    let mut notices = Vec::new();
    for execution in facts.undecided() {
        let rulings = by_command.entry(&execution.command.name).or_default();
        let finding = (!rulings.is_closed).then(|| examine(reruns, facts, execution));
        let Some(finding) = finding.transpose()? else {
            continue;
        };
        let mut incident = account::incident(execution, &finding, facts);
        rulings.explained += u32::from(finding.ruling.is_explained());
        rulings.unclear += u32::from(finding.ruling == Ruling::Unclear);
        rulings.is_closed = finding.ruling.is_violation()
            || finding.ruling == Ruling::CannotRepeat
            || rulings.unclear >= UNCLEAR_MAX;
        if incident.is_expected && rulings.explained > OUTPUTS_MAX {
            incident.output.clear();
        }
        let host = Party::Client(execution.client);
        notices.push(Notice::Incident { host, incident });
    }
    Ok(notices)
}

/// Returns the worst finding about the failed tests of an execution.
fn examine(
    reruns: &mut TrialReruns<'_>,
    facts: &Facts,
    execution: &ExecutionRecord,
) -> Result<TestRuling, Error> {
    let mut worst: Option<TestRuling> = None;
    for test in &execution.failed {
        let finding = Inquiry::new(reruns, facts, execution, test).conclude()?;
        if finding.ruling.is_violation() {
            return Ok(finding);
        }
        let is_worse =
            |other: &TestRuling| other.ruling.is_explained() && !finding.ruling.is_explained();
        if worst.as_ref().is_none_or(is_worse) {
            worst = Some(finding);
        }
    }
    Ok(worst.expect("a failed execution has a failed test"))
}
