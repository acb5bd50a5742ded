//! Builds and runs the trials of an inquiry, and reads the test's result from each.

use super::Inquiry;
use crate::{
    decide::failed_tests::{
        moments::{LEAD, Moment, Next, cuts, is_one_reset},
        reruns::Outcome,
    },
    lab::series::Halt,
};
use squall_history::{ExecutionRecord, ExecutionStatus, Period, Reply, SimTime, Variation};
use squall_run::{Cut, CutKind, Freeze, Stop, Trial};
use std::{ops::Range, sync::Arc, time::Duration};

/// The extra time of a cut when it is repeated under another timing.
pub(super) const LONGER_CUT: Duration = Duration::from_millis(3);

/// The most attempts to find a cut that hits a request, but not its retry.
const BISECTIONS_MAX: u32 = 12;

/// The number of new executions that get the chance to meet an error in place of the failed one.
const SUCCESSORS: u32 = 2;

/// The result of the test in a trial.
pub(super) struct Observed {
    /// `None` if the execution did not end, or if it is not known whether the test ran.
    pub(super) has_failed: Option<bool>,
    pub(super) record: Option<ExecutionRecord>,
    pub(super) outcome: Arc<Outcome>,
}

impl Observed {
    pub(super) fn passes(&self) -> bool {
        self.has_failed == Some(false)
    }

    /// Returns whether the execution reached its own end, as opposed to a kill or the end of the trial.
    pub(super) fn has_ended(&self) -> bool {
        (self.record.as_ref()).is_some_and(|record| record.status != ExecutionStatus::Killed)
    }

    pub(super) fn outages(&self) -> impl Iterator<Item = &Period> {
        let periods = self.record.iter().flat_map(|execution| &execution.periods);
        periods.filter(|period| period.is_outage())
    }

    /// Returns whether the test did more from `time` on than find that a connection was lost.
    pub(super) fn has_request_since(&self, time: SimTime) -> bool {
        let is_only_lost = |period: &Period| {
            period.is_outage()
                && (period.signs.iter())
                    .all(|sign| sign.reply == Reply::Lost && sign.from == sign.until)
        };
        let mut periods = self.record.iter().flat_map(|execution| &execution.periods);
        periods.any(|period| period.last >= time && !is_only_lost(period))
    }

    pub(super) fn has_outage_after_thaw(&self) -> bool {
        (self.outcome.thawed)
            .is_some_and(|thawed| self.outages().any(|outage| outage.until >= thawed))
    }
}

/// The location of an error after the request that received it is cut off.
pub(super) struct ErrorAfterLoss {
    /// True if a new execution gets an error.
    pub(super) is_passed_on: bool,
    /// True if the same execution does.
    pub(super) is_kept: bool,
}

impl Inquiry<'_, '_> {
    pub(super) fn observe(
        &mut self,
        variation: Variation,
        moment: &Moment<'_>,
        mut trial: Trial,
    ) -> Result<Observed, Halt> {
        (trial.stop).get_or_insert(Stop::After(self.case.execution.op));
        let outcome = self.case.reruns.run(&trial)?;
        let observed = self.read(outcome);
        self.case
            .note(variation, Some(moment.at), !observed.passes());
        Ok(observed)
    }

    pub(super) fn read(&self, outcome: Arc<Outcome>) -> Observed {
        let mut all = outcome.executions.iter();
        let record = all
            .find(|execution| execution.op == self.case.execution.op)
            .cloned();
        Observed {
            has_failed: record
                .as_ref()
                .and_then(|execution| self.case.has_failed(execution)),
            record,
            outcome,
        }
    }

    /// Lets the faults of the stretch happen while the test is frozen.
    pub(super) fn hide(&mut self, moment: &Moment<'_>) -> Result<Observed, Halt> {
        let trial = hiding(moment);
        let is_alike = |other: &Trial| {
            other.freeze == trial.freeze
                && trial.freeze.is_some()
                && other.cuts.is_empty()
                && other.faults_end > Some(moment.spared)
        };
        let shared = (self.case.reruns.series.results())
            .filter(|(other, _)| is_alike(other))
            .map(|(_, outcome)| self.read(outcome.clone()))
            .find(Observed::passes);
        match shared {
            Some(observed) => {
                (self.case).note(Variation::HiddenFault, Some(moment.at), false);
                Ok(observed)
            }
            None => self.observe(Variation::HiddenFault, moment, trial),
        }
    }

    /// Cuts off the request that got an error after the freeze at `moment`.
    pub(super) fn lose_request(
        &mut self,
        moment: &Moment<'_>,
        sent: SimTime,
        until: SimTime,
    ) -> Result<ErrorAfterLoss, Halt> {
        let cut = Cut {
            node: None,
            from: sent - LEAD,
            until,
            kind: CutKind::Refuse,
            loses_reply: false,
            port: None,
        };
        let stop = Stop::AfterExecutions {
            from: until,
            count: SUCCESSORS,
        };
        let outcome = self.case.reruns.run(&Trial {
            cuts: vec![cut],
            stop: Some(stop),
            ..hiding(moment)
        })?;
        let meets_error = |execution: &ExecutionRecord| {
            (execution.periods.iter())
                .any(|period| period.until > until && is_failed_request(period))
        };
        // The next execution can start during the cut, as soon as this one has failed.
        let is_passed_on = (outcome.executions.iter())
            .any(|execution| execution.start >= sent && meets_error(execution));
        Ok(ErrorAfterLoss {
            is_passed_on,
            is_kept: self.read(outcome).record.as_ref().is_some_and(meets_error),
        })
    }

    /// Freezes the test until `thaw` and closes its connections, with or without the faults.
    pub(super) fn freeze(
        &mut self,
        moment: &Moment<'_>,
        thaw: SimTime,
        has_fault: bool,
    ) -> Result<Observed, Halt> {
        let (variation, faults_end) = if has_fault {
            (Variation::HiddenFault, moment.until)
        } else {
            (Variation::FreezeAlone, moment.spared)
        };
        // An unseen restart begins its own freeze, which this one only extends.
        let at = if has_fault && moment.next == Next::UnseenRestart {
            moment.at + Duration::from_millis(1)
        } else {
            moment.at
        };
        let trial = Trial {
            faults_end: Some(faults_end),
            freeze: Some(Freeze {
                at,
                until: Some(thaw),
                resets: true,
            }),
            ..Trial::default()
        };
        self.observe(variation, moment, trial)
    }

    pub(super) fn without_fault(&mut self, moment: &Moment<'_>) -> Result<Observed, Halt> {
        self.without_fault_but(Variation::NoFault, moment, Vec::new())
    }

    pub(super) fn without_fault_but(
        &mut self,
        variation: Variation,
        moment: &Moment<'_>,
        cuts: Vec<Cut>,
    ) -> Result<Observed, Halt> {
        let trial = Trial {
            faults_end: Some(moment.spared),
            cuts,
            ..Trial::default()
        };
        self.observe(variation, moment, trial)
    }

    /// Gives the test the outage that follows `moment`, without its fault.
    pub(super) fn cut_off(
        &mut self,
        moment: &Moment<'_>,
        loses_reply: bool,
        extra: Duration,
    ) -> Result<Observed, Halt> {
        let variation = if loses_reply {
            Variation::LostReply
        } else {
            Variation::LostRequest
        };
        let trial = |extra| Trial {
            faults_end: Some(moment.spared),
            cuts: cuts(moment, loses_reply, extra),
            stop: Some(Stop::After(self.case.execution.op)),
            ..Trial::default()
        };
        // A brief reset misses a request whose connection is not open yet.
        let length = moment.period.until.since(moment.period.from);
        let outcome = self.case.reruns.run(&trial(extra))?;
        if self.read(outcome).outages().next().is_some() {
            return self.observe(variation, moment, trial(extra));
        }
        let mut long = extra + length + LONGER_CUT;
        if is_one_reset(moment.period) && !loses_reply {
            long = self.spare_retries(extra..long, trial)?;
        }
        self.observe(variation, moment, trial(long))
    }

    /// Returns the length of a cut that hits one request, if the longest one fails the test by also
    /// refusing its retries. The shortest one hits none.
    fn spare_retries(
        &mut self,
        lengths: Range<Duration>,
        trial: impl Fn(Duration) -> Trial,
    ) -> Result<Duration, Halt> {
        let mut short = lengths.start;
        let mut long = lengths.end;
        let mut length = lengths.end;
        for _ in 0..BISECTIONS_MAX {
            let outcome = self.case.reruns.run(&trial(length))?;
            let observed = self.read(outcome);
            match observed.outages().next() {
                None => short = length,
                Some(outage) if outage.from < outage.last && !observed.passes() => long = length,
                Some(_) => return Ok(length),
            }
            length = (short + long) / 2;
        }
        Ok(long)
    }
}

/// Returns the trial in which the faults of a stretch happen while the test is frozen.
pub(super) fn hiding(moment: &Moment<'_>) -> Trial {
    let freeze = Freeze {
        at: moment.at,
        until: None,
        resets: false,
    };
    Trial {
        faults_end: Some(moment.until),
        freeze: (moment.next != Next::UnseenRestart).then_some(freeze),
        // The other executions that the same faults hit can share this trial.
        stop: Some(Stop::AfterExecutions {
            from: moment.at + Duration::from_nanos(1),
            count: 0,
        }),
        ..Trial::default()
    }
}

/// Returns whether the service took a request, and then reported an error or never responded.
pub(super) fn is_failed_request(period: &Period) -> bool {
    period.has(Reply::Error) || period.has(Reply::Unanswered)
}
