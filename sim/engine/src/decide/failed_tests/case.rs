//! The experiments about causes that lie outside the failed execution: earlier or concurrent
//! executions, and earlier faults.

use super::{
    facts::Facts,
    moments::{LEAD, Next, cuts, moments},
    reruns::TrialReruns,
};
use crate::lab::series::Halt;
use squall_history::{
    ExecutionRecord, ExecutionStatus, ExperimentResult, FailedTest, Period, Reply, Ruling,
    Schedule, SimTime, Variation,
};
use squall_run::{Freeze, Stop, Trial};
use std::time::Duration;

/// The number of interrupted executions that are tried as the source of leftovers.
const INTERRUPTED_MAX: usize = 3;

/// The extra time of their outage, so that it covers their cleanup under any timing.
const CLEANUP: Duration = Duration::from_millis(20);

/// The executions that a trial runs beyond the number that the run needed to fail.
const SPARE_EXECUTIONS: u32 = 3;

/// One failed test, and the experiments that have been made about it.
pub(super) struct FailureCase<'i, 'l> {
    pub(super) reruns: &'i mut TrialReruns<'l>,
    pub(super) facts: &'i Facts,
    pub(super) execution: &'i ExecutionRecord,
    pub(super) test: &'i FailedTest,
    pub(super) experiments: Vec<ExperimentResult>,
}

impl FailureCase<'_, '_> {
    pub(super) fn note(&mut self, variation: Variation, from: Option<SimTime>, has_failed: bool) {
        let result = ExperimentResult {
            variation,
            from: from.unwrap_or(SimTime(0)),
            has_failed,
        };
        if !self.experiments.contains(&result) {
            self.experiments.push(result);
        }
    }

    /// Returns whether the test failed in `other`, or `None` if it may not have run.
    pub(super) fn has_failed(&self, other: &ExecutionRecord) -> Option<bool> {
        let has = |record: &ExecutionRecord, name: &Option<String>| {
            record.failed.iter().any(|test| test.name == *name)
        };
        match (other.status, &self.test.name) {
            (ExecutionStatus::Passed, _) => Some(false),
            (ExecutionStatus::Killed, _) => None,
            _ if other.declares_outage && self.execution.declares_outage => Some(false),
            (_, None) => Some(true),
            (_, name) if has(other, name) => Some(true),
            (_, Some(name)) if other.passed.contains(name) => Some(false),
            _ if has(other, &None) || !other.passed.is_empty() || other.has_hit_limit => None,
            // The runner names only failures. It may have stopped at a single new one.
            _ => (other.failed.len() > 1 || has(self.execution, &other.failed.first()?.name))
                .then_some(false),
        }
    }

    fn is_repeated(&self) -> bool {
        let phase = self.execution.command.phase;
        phase.is_load() && phase != Schedule::Singleton
    }

    /// Runs `trial` for about as many executions as the run had from `from` up to the failure. Returns
    /// whether each of the same command failed the test, apart from those that were cut off.
    fn results(&mut self, from: SimTime, mut trial: Trial) -> Result<Vec<bool>, Halt> {
        let all = self.facts.executions.iter();
        let count = all.filter(|other| (from..=self.execution.start).contains(&other.start));
        trial.stop = self.is_repeated().then(|| Stop::AfterExecutions {
            from,
            count: count.count() as u32 + SPARE_EXECUTIONS,
        });
        let outcome = self.reruns.run(&trial)?;
        let all = outcome.executions.iter().filter(|other| {
            other.command == self.execution.command
                && (other.start >= from || other.op == self.execution.op)
                && !other.periods.iter().any(Period::is_cut_off)
        });
        Ok(all.filter_map(|other| self.has_failed(other)).collect())
    }

    /// Like [`Self::results`], but notes and returns whether the test failed at all.
    fn recurs(&mut self, variation: Variation, from: SimTime, trial: Trial) -> Result<bool, Halt> {
        let changed = trial.faults_end;
        let results = self.results(from, trial)?;
        // Without any result, nothing shows that the test passes, or that the change makes it fail.
        let recurs =
            results.contains(&true) || (results.is_empty() && variation == Variation::NoFault);
        self.note(variation, changed, recurs);
        Ok(recurs)
    }

    fn passes_without_faults(&mut self, from: SimTime, end: SimTime) -> Result<bool, Halt> {
        Ok(!self.recurs(Variation::NoFault, from, no_faults_from(end))?)
    }

    /// Classifies a failure that no freeze avoids.
    pub(super) fn judge_lasting_failure(&mut self) -> Result<Ruling, Halt> {
        let facts = self.facts;
        let execution = self.execution;
        let follows_fault = facts.first_fault.is_some_and(|at| at <= execution.end);
        let start = SimTime(0);
        let mut passes_alone = false;
        if self.is_repeated() {
            let trial = Trial {
                is_serial: true,
                ..no_faults_from(start)
            };
            let results = self.results(start, trial)?;
            self.note(Variation::Serial, None, results.contains(&true));
            if matches!(&results[..], [false, rest @ ..] if !rest.is_empty() && !rest.contains(&false))
            {
                return Ok(Ruling::CannotRepeat);
            } else if results.contains(&true) {
                return Ok(Ruling::NoExcuse);
            }
            passes_alone = !results.is_empty();
        }
        let mut earlier = facts
            .executions
            .iter()
            .filter(|other| other.start <= execution.end);
        let may_race = passes_alone && earlier.any(|other| facts.has_company(other));
        if !follows_fault {
            return Ok(if may_race {
                Ruling::Race
            } else {
                Ruling::NoExcuse
            });
        } else if let Some(ruling) = self.other_excuse()? {
            return Ok(ruling);
        }
        Ok(
            if passes_alone && !may_race || self.passes_without_faults(start, start)? {
                Ruling::Fault
            } else if may_race {
                Ruling::Race
            } else {
                Ruling::NoExcuse
            },
        )
    }

    /// Looks for an excuse in what happened before the execution.
    pub(super) fn other_excuse(&mut self) -> Result<Option<Ruling>, Halt> {
        Ok(match self.earlier_outage()? {
            None => self.is_due_to_restart()?.then_some(Ruling::Restart),
            found => found,
        })
    }

    /// Looks for an excuse in the outages and the freezes of earlier executions.
    pub(super) fn earlier_outage(&mut self) -> Result<Option<Ruling>, Halt> {
        Ok(if self.is_due_to_leftovers()? {
            Some(Ruling::Leftovers)
        } else {
            self.is_due_to_freeze()?.then_some(Ruling::Outage)
        })
    }

    /// Returns whether the test passes without the restart of a service that may lose its data.
    pub(super) fn is_due_to_restart(&mut self) -> Result<bool, Halt> {
        let execution = self.execution;
        let since = self.facts.last_pass(execution);
        let mut losses = self.facts.data_losses.iter();
        let Some(&stop) = losses.find(|loss| (since..=execution.end).contains(loss)) else {
            return Ok(false);
        };
        // A graceful stop, or the freeze before an unseen restart, starts earlier.
        let frozen = self
            .facts
            .frozen
            .iter()
            .find(|period| period.contains(&stop));
        let fault = execution.faults.iter().rfind(|fault| **fault <= stop);
        match frozen.map(|period| &period.start).or(fault) {
            Some(&at) if at > execution.start => {
                self.passes_without_faults(execution.start, at - LEAD)
            }
            _ => self.passes_without_faults(since, since),
        }
    }

    /// Returns whether the test also fails if an earlier execution meets its outage without the fault.
    fn is_due_to_leftovers(&mut self) -> Result<bool, Halt> {
        let facts = self.facts;
        let execution = self.execution;
        if !self.is_repeated() {
            return Ok(false);
        }
        let since = facts.last_pass(execution);
        let has_reached_service = |execution: &ExecutionRecord| {
            let is_refused =
                |period: &Period| period.signs.iter().all(|sign| sign.reply == Reply::Refused);
            (execution.periods.iter()).any(|period| !period.is_outage() || !is_refused(period))
        };
        let interrupted = facts.executions.iter().rev().filter(|other| {
            other.op != execution.op
                && other.start < execution.end
                && other.end > since
                && (other.status == ExecutionStatus::Killed
                    || other.periods.iter().any(Period::is_outage))
                && has_reached_service(other)
        });
        for earlier in interrupted.take(INTERRUPTED_MAX) {
            let from = earlier.start + Duration::from_nanos(1);
            let Some(Interruptions { spared, trials }) = interruptions(earlier, facts) else {
                continue;
            };
            for trial in trials {
                if self.recurs(Variation::EarlierInterrupted, from, trial)?
                    && self.passes_without_faults(from, spared)?
                {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Returns whether the test also fails if an earlier unseen restart is only a freeze. That lets the
    /// service's time pass, and leaves the commands' wall clock behind for a while.
    fn is_due_to_freeze(&mut self) -> Result<bool, Halt> {
        let facts = self.facts;
        let start = self.execution.start;
        let Some(frozen) = facts.frozen.iter().rfind(|period| period.end <= start) else {
            return Ok(false);
        };
        let is_restored =
            (facts.clock_restored.iter()).any(|restored| (frozen.end..=start).contains(restored));
        if is_restored && facts.last_pass(self.execution) >= frozen.end {
            return Ok(false);
        }
        let at = SimTime(frozen.start.0 - 1);
        let trial = Trial {
            freeze: Some(Freeze {
                at,
                until: Some(frozen.end),
                resets: true,
            }),
            ..no_faults_from(at)
        };
        Ok(
            self.recurs(Variation::FreezeAlone, at, trial)?
                && self.passes_without_faults(at, at)?,
        )
    }
}

fn no_faults_from(time: SimTime) -> Trial {
    Trial {
        faults_end: Some(time),
        ..Trial::default()
    }
}

/// The ways to avoid and to repeat the interruption of an execution.
struct Interruptions {
    /// The time from which faults must be removed to spare the execution.
    spared: SimTime,
    /// The trials that interrupt it without a fault in the service.
    trials: Vec<Trial>,
}

fn interruptions(execution: &ExecutionRecord, facts: &Facts) -> Option<Interruptions> {
    if execution.status == ExecutionStatus::Killed {
        let killed = no_faults_from(execution.end + LEAD);
        return Some(Interruptions {
            spared: execution.end - LEAD,
            trials: vec![killed],
        });
    }
    let all = moments(execution, &facts.frozen);
    let outages = || all.iter().filter(|moment| moment.next == Next::Outage);
    let moment = (outages().rfind(|moment| moment.period.is_cut_off())).or(outages().next_back())?;
    let trial = |loses_reply| Trial {
        cuts: cuts(moment, loses_reply, CLEANUP),
        ..no_faults_from(moment.spared)
    };
    let may_have_arrived = moment.period.signs[0].reply != Reply::Refused;
    let trials = [Some(trial(false)), may_have_arrived.then(|| trial(true))];
    Some(Interruptions {
        spared: moment.spared,
        trials: trials.into_iter().flatten().collect(),
    })
}
