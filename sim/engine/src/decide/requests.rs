//! Decides whether a pair or a cut has had results that no undisturbed run has.
//!
//! The service is its own specification. Each *reference* reruns the plan from the same state, and
//! sends the requests in turn, or leaves one out:
//!
//! ```text
//! pair   A, B │ B, A │ without the one that failed
//! cut    done │ done, and then retried │ not done
//! ```
//!
//! A difference counts only if a later start does not change the value anyway, and if it remains
//! when all runs give the service much more time to settle. Nothing counts that happened after
//! the tests gave up on their request, because their teardown may have changed the data.
//!
//! Two copies that also succeed in turn are compared again with older data, if [`single_use`] finds
//! an age at which only one does.

mod account;
mod compare;
mod memo;
mod orders;
mod repeats;
mod reruns;
mod single_use;
#[cfg(test)]
mod tests;
mod tests_timeout;

pub(crate) use memo::{Concluded, Memo};
pub(crate) use reruns::ResendJob;

use crate::{Error, Systems, lab::change::Change, lab::further_runs};
use compare::{Difference, Noise};
use reruns::{ReferenceReruns, record_of};
use squall_history::{Agreement, Comparison, Notice, ResendRecord, resent};
use squall_run::{Control, Order, Run};
use squall_scenario::{Plan, requests::Resend};
use std::{sync::Arc, time::Duration};

/// Runs the plan again with a control.
type Rerun<'r> = dyn FnMut(Control) -> Result<Arc<ResendRecord>, Error> + 'r;

/// An undisturbed run, and the first way in which the examined run differs from it.
struct Reference {
    order: Order,
    record: Arc<ResendRecord>,
    difference: Option<Difference>,
    /// If there is no difference, the reason why the examined run may still have repeated a change.
    doubt: Option<String>,
}

/// A comparison, and the time for which the tests wait if they have given up in one of its runs.
struct Attempt {
    comparison: Comparison,
    time_limit: Option<Duration>,
}

/// Adds the conclusion about the plan's `resend` section to the history of `run`.
pub(crate) fn decide(
    plan: &Plan,
    change: &Change,
    run: &mut Run,
    systems: &Systems,
) -> Result<(), Error> {
    let Some(resend) = plan.resend() else {
        return Ok(());
    };
    let is_open = resent(&run.history).is_some_and(|(_, comparison)| comparison.is_none());
    let Some(record) = record_of(&run.history).filter(|_| is_open) else {
        return Ok(());
    };
    let mut reruns = ReferenceReruns::new(plan, change, systems);
    let comparison = match systems.memo().take_conclusion(&run.digest) {
        Some(comparison) => Ok(comparison),
        None => conclude(&mut |plan| reruns.run(plan), resend, &record),
    };
    run.cpu += reruns.cpu;
    further_runs::append(run, vec![Notice::Compared(comparison?.into())]);
    Ok(())
}

/// If tests that run the server give up in any run, all runs are repeated with shorter pauses.
fn conclude(
    run_again: &mut Rerun<'_>,
    resend: &Resend,
    record: &ResendRecord,
) -> Result<Comparison, Error> {
    let Attempt {
        comparison,
        time_limit,
    } = compare_while_tests_wait(run_again, resend, record)?;
    // A longer hold would test nothing if it were shortened.
    let may_hurry = !comparison.agreement.is_decided() && resend.linger.is_zero();
    let Some(limit) = time_limit.filter(|_| may_hurry) else {
        return Ok(comparison);
    };
    let hurried = &mut |control| {
        run_again(Control {
            time_limit,
            ..control
        })
    };
    let record = hurried(Control::default())?;
    let mut comparison = compare_while_tests_wait(hurried, resend, &record)?.comparison;
    account::note_time_limit(&mut comparison, limit);
    if let Some(failure) = &record.other_failure
        && comparison.agreement.is_pass()
    {
        let reason = format!(
            "a rerun with shorter pauses did not pass: {failure}. Raise the tests' timeout to get a verdict"
        );
        return Ok(account::doubtful(resend, &reason));
    }
    Ok(comparison)
}

/// Compares `record` with the references. A violation becomes a doubt if the tests have given up
/// during any of the runs that show it.
fn compare_while_tests_wait(
    run_again: &mut Rerun<'_>,
    resend: &Resend,
    record: &ResendRecord,
) -> Result<Attempt, Error> {
    let mut time_limit = record.tests_waited;
    let mut last_end = record.ended;
    let noting = &mut |control| {
        let rerun = run_again(control)?;
        time_limit = time_limit.into_iter().chain(rerun.tests_waited).min();
        last_end = last_end.max(rerun.ended);
        Ok(rerun)
    };
    let comparison = compare_at_all_ages(noting, resend, record)?;
    let is_violation = matches!(comparison.agreement, Agreement::Race | Agreement::HalfDone);
    if let Some(until) = last_end.filter(|_| is_violation && resend.has_own_server())
        && let Some(limit) = tests_timeout::measure(run_again, until)?
    {
        let reason = "the runs differ, but the tests, which run the server, give up before their \
                      end. Raise the tests' timeout to get a verdict";
        return Ok(Attempt {
            comparison: account::doubtful(resend, reason),
            time_limit: Some(limit),
        });
    }
    Ok(Attempt {
        comparison,
        time_limit,
    })
}

/// Compares `record`, and if that passes, a rerun at the age from which the request works only once.
fn compare_at_all_ages(
    run_again: &mut Rerun<'_>,
    resend: &Resend,
    record: &ResendRecord,
) -> Result<Comparison, Error> {
    let fresh = compare_with_references(run_again, resend, record)?;
    if !fresh.agreement.is_pass() {
        return Ok(fresh);
    }
    let Some(age) = single_use::age(run_again, resend)? else {
        return Ok(fresh);
    };
    let aged = &mut |control| run_again(Control { age, ..control });
    let record = aged(Control::default())?;
    let mut comparison = compare_with_references(aged, resend, &record)?;
    if comparison.agreement.is_pass() {
        match &record.other_failure {
            Some(failure) => {
                comparison = account::doubtful(resend, &format!("a rerun did not pass: {failure}"));
            }
            None if comparison.agreement == Agreement::Same => return Ok(fresh),
            None => {}
        }
    }
    single_use::note_age(&mut comparison, age);
    Ok(comparison)
}

fn compare_with_references(
    run_again: &mut Rerun<'_>,
    resend: &Resend,
    record: &ResendRecord,
) -> Result<Comparison, Error> {
    if let Some(reason) = &record.unreached {
        return Ok(account::untested(resend, reason));
    }
    let mut references = examine(run_again, resend, record, false)?;
    let mut shown = record;
    // More time can only change the later responses.
    let may_converge = references
        .iter()
        .all(|reference| reference.difference.is_some())
        && references
            .iter()
            .any(|reference| matches!(reference.difference, Some(Difference::Later { .. })));
    let patient = Control {
        is_patient: true,
        ..Control::default()
    };
    let rerun = may_converge.then(|| run_again(patient)).transpose()?;
    if let Some(rerun) = &rerun {
        if let Some(reason) = &rerun.unreached {
            return Ok(account::doubtful(
                resend,
                &format!("a later response differed, but in a second run, {reason}"),
            ));
        }
        references = examine(run_again, resend, rerun, true)?;
        shown = rerun;
    }
    let matches = references
        .iter()
        .filter(|reference| reference.difference.is_none());
    let matching = matches.min_by_key(|reference| reference.doubt.is_some());
    if let Some(reason) = matching.and_then(|reference| reference.doubt.as_ref()) {
        return Ok(account::doubtful(resend, reason));
    }
    // A reference that the tests have ended differs from every run.
    let abandoned = references
        .iter()
        .find(|reference| reference.record.tests_waited.is_some());
    if let (None, Some(reason)) = (
        matching,
        abandoned.and_then(|reference| reference.record.unreached.as_ref()),
    ) {
        let reason = format!("in an undisturbed run, {reason}");
        return Ok(account::doubtful(resend, &reason));
    }
    let mut renumbered = references
        .iter()
        .filter_map(|reference| compare::renumbering(resend, shown, reference));
    if let (None, Some(reason)) = (matching, renumbered.next()) {
        return Ok(account::doubtful(resend, &reason));
    }
    if let Some(reason) = compare::why_blind(resend, &references) {
        return Ok(account::untested(resend, &reason));
    }
    let agreement = if matching.is_some() {
        if resend.with.is_some() && has_own_error(shown, &references) {
            Agreement::SameButError
        } else {
            Agreement::Same
        }
    } else if resend.with.is_some() {
        Agreement::Race
    } else {
        Agreement::HalfDone
    };
    Ok(account::comparison(agreement, resend, shown, &references))
}

/// Returns whether one of a pair has had a server error, although the first serial order has none.
fn has_own_error(record: &ResendRecord, references: &[Reference]) -> bool {
    let has_error = |record: &ResendRecord| {
        record
            .answers
            .iter()
            .flatten()
            .any(|answer| answer.status.is_unknown())
    };
    has_error(record)
        && references
            .first()
            .is_some_and(|reference| !has_error(&reference.record))
}

/// Compares `record` with the references that can explain it, up to the first that does so without a doubt.
fn examine(
    run_again: &mut Rerun<'_>,
    resend: &Resend,
    record: &ResendRecord,
    is_patient: bool,
) -> Result<Vec<Reference>, Error> {
    let mut all = Vec::<Reference>::new();
    let mut noise = Noise::default();
    let orders = orders::candidates(resend, record, is_patient);
    // Most runs match a reference as it is, so the noise is learned only in a second pass.
    for learns in [false, true] {
        all.clear();
        for order in orders.iter().copied() {
            let control = |is_patient, is_shifted| Control {
                order: Some(order),
                is_patient,
                is_shifted,
                ..Control::default()
            };
            let mut reference = run_again(control(false, false))?;
            let differs = compare::difference(resend, record, &reference, &noise);
            // Waiting is costly, and changes no status of the pair.
            if is_patient && matches!(differs, Some(Difference::Later { .. })) {
                reference = run_again(control(true, false))?;
            }
            let mut difference = compare::difference(resend, record, &reference, &noise);
            if learns && difference.is_some() && reference.tests_waited.is_none() {
                let shifted = run_again(control(false, true))?;
                if shifted.tests_waited.is_some() {
                    // Its differences may be those of a teardown, so the noise remains unknown.
                    reference = shifted.clone();
                } else {
                    noise.learn(&*run_again(control(false, false))?, &shifted);
                }
                let differs = |other| compare::difference(resend, record, other, &noise);
                difference = differs(&shifted).and(differs(&reference));
            }
            let doubt = repeats::doubt(resend, record, &reference).filter(|_| difference.is_none());
            let is_match = difference.is_none() && doubt.is_none();
            all.push(Reference {
                order,
                record: reference,
                difference,
                doubt,
            });
            if is_match {
                return Ok(all);
            }
        }
    }
    Ok(all)
}
