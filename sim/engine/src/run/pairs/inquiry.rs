//! Finds the cause of the failure of one test in one execution.
//!
//! A freeze at a moment hides everything that the service did to the test from then on. If the test
//! passes when it is frozen at one moment, and fails when it is frozen at the next, the stretch between
//! them made it fail. That is either an outage, or responses that it rejected.

use super::{
    case::Case,
    facts::Facts,
    lab::{Halt, Lab, Outcome},
    moments::{LEAD, Moment, Next, RESET, cuts, is_one_reset, moments},
};
use crate::Error;
use squall_history::{
    SimTime,
    internal::{
        ExecutionRecord, ExecutionStatus, ExperimentResult, FailedTest, Period, Reply, Ruling,
        Variation,
    },
};
use squall_run::internal::{Cut, CutKind, Freeze, Stop, Trial};
use std::{ops::Range, rc::Rc, time::Duration};

/// The extra time of the freeze when a pair is repeated under another timing.
const OTHER_TIMING: Duration = Duration::from_millis(1_137);

/// Likewise, if the service may not have recovered by the end of the first freeze, unless the plan's
/// overtime is longer.
const LONG_RECOVERY: Duration = Duration::from_secs(60);

/// The extra time of a cut when it is repeated under another timing.
const LONGER_CUT: Duration = Duration::from_millis(3);

/// The time after the end of a fault at which a service that starts quickly responds again.
const STARTUP: Duration = Duration::from_millis(20);

/// The most attempts to find a cut that hits a request, but not its retry.
const BISECTIONS_MAX: u32 = 12;

/// The number of new executions that get the chance to meet an error in place of the failed one.
const SUCCESSORS: u32 = 2;

/// The conclusion about one test.
pub(super) struct Finding {
    pub(super) ruling: Ruling,
    pub(super) test: Option<String>,
    pub(super) experiments: Vec<ExperimentResult>,
    /// The reason why the ruling is [`Ruling::Unclear`].
    pub(super) doubt: Option<Doubt>,
    /// The execution as it failed behind a freeze, if that showed the violation.
    pub(super) hidden: Option<ExecutionRecord>,
}

#[derive(Clone, Copy)]
pub(super) enum Doubt {
    TimingsDisagree,
    UnknownProtocol,
    NeverPassedAgain,
    TooManyExperiments,
    ExperimentAborted,
}

/// The result of the test in a trial.
struct Observed {
    /// `None` if the execution did not end, or if it is not known whether the test ran.
    has_failed: Option<bool>,
    record: Option<ExecutionRecord>,
    outcome: Rc<Outcome>,
}

impl Observed {
    fn passes(&self) -> bool {
        self.has_failed == Some(false)
    }

    fn outages(&self) -> impl Iterator<Item = &Period> {
        let periods = self.record.iter().flat_map(|it| &it.periods);
        periods.filter(|it| it.is_outage())
    }

    /// Returns whether the test did more from `time` on than find that a connection was lost.
    fn has_request_since(&self, time: SimTime) -> bool {
        let is_only_lost = |it: &Period| {
            it.is_outage()
                && (it.signs.iter()).all(|it| it.reply == Reply::Lost && it.from == it.until)
        };
        let mut periods = self.record.iter().flat_map(|it| &it.periods);
        periods.any(|it| it.last >= time && !is_only_lost(it))
    }

    fn has_outage_after_thaw(&self) -> bool {
        (self.outcome.thawed).is_some_and(|thawed| self.outages().any(|it| it.until >= thawed))
    }
}

/// The reason why a test fails although it is frozen at a moment.
enum Cause {
    /// The freeze itself, with the loss of connections and time.
    Freeze,
    /// Something that precedes the moment.
    Earlier,
    Decided(Ruling),
}

pub(super) struct Inquiry<'i, 'l> {
    case: Case<'i, 'l>,
    doubt: Option<Doubt>,
    hidden: Option<ExecutionRecord>,
}

impl<'i, 'l> Inquiry<'i, 'l> {
    pub(super) fn new(
        lab: &'i mut Lab<'l>,
        facts: &'i Facts,
        execution: &'i ExecutionRecord,
        test: &'i FailedTest,
    ) -> Self {
        Inquiry {
            case: Case {
                lab,
                facts,
                execution,
                test,
                experiments: Vec::new(),
            },
            doubt: None,
            hidden: None,
        }
    }

    pub(super) fn conclude(mut self) -> Result<Finding, Error> {
        let (facts, execution) = (self.case.facts, self.case.execution);
        let ruling = match self.locate() {
            Ok(Ruling::Outage | Ruling::Leftovers) if facts.is_last_chance(execution) => {
                self.unclear(Doubt::NeverPassedAgain)
            }
            Ok(ruling) => ruling,
            Err(Halt::Exhausted) => self.unclear(Doubt::TooManyExperiments),
            Err(Halt::Aborted) => self.unclear(Doubt::ExperimentAborted),
            Err(Halt::Interrupted) => return Err(Error::Interrupted),
        };
        Ok(Finding {
            ruling,
            test: self.case.test.name.clone(),
            experiments: self.case.experiments,
            doubt: self.doubt,
            hidden: self.hidden.filter(|_| ruling == Ruling::Fault),
        })
    }

    fn unclear(&mut self, doubt: Doubt) -> Ruling {
        self.doubt = Some(doubt);
        Ruling::Unclear
    }

    /// Searches for the stretch that made the test fail, and classifies it.
    fn locate(&mut self) -> Result<Ruling, Halt> {
        let (execution, ended) = (self.case.execution, self.case.test.ended);
        let mut all = moments(execution, &self.case.facts.frozen);
        all.retain(|it| ended.is_none_or(|end| it.at < end));
        if let Some(last) = all.last().filter(|it| it.next == Next::Outage)
            && self.case.lab.fragile.contains(&execution.command.name)
            && self.without_fault(last)?.passes()
        {
            return Ok(Ruling::Outage);
        }
        // A freeze could only show whether ordinary responses were wrong for a while or for good.
        if let [only] = all[..]
            && only.next == Next::Start
            && !(only.period.is_unclassified || only.period.slow.is_some())
            && !(execution.declares_outage || execution.has_hung)
        {
            all.clear();
        }
        // The test passes if it is frozen before `from`, and fails if it is frozen at `to`.
        let (mut from, mut to) = (0_usize, all.len());
        loop {
            let before = from.checked_sub(1).map(|index| &all[index]);
            let is_cut_off =
                |it: &usize| all[*it].next == Next::Outage && all[*it].period.is_cut_off();
            let outages = Vec::from_iter((from..to).filter(is_cut_off));
            if let Some(moment) = before.filter(|it| it.next == Next::Outage)
                && outages.is_empty()
                && (from == all.len()
                    || self.cut_off(moment, false, Duration::ZERO)?.has_failed == Some(true))
            {
                return match all.get(from) {
                    Some(next) if self.rejects_early_responses(moment, next)? => {
                        self.judge_responses(next)
                    }
                    _ => Ok(Ruling::Outage),
                };
            }
            if from < to {
                // Most tests end with their last outage.
                let probe = match (from, to == all.len()) {
                    (0, true) => outages.last(),
                    _ => outages.get(outages.len() / 2),
                };
                let probe = probe.copied().unwrap_or((from + to) / 2);
                match self.hide(&all[probe])?.passes() {
                    true => from = probe + 1,
                    false => to = probe,
                }
                continue;
            }
            if let Some(moment) = before.filter(|it| it.next == Next::Outage) {
                return self.judge_outage(moment);
            }
            let cause = all.get(to).map(|it| self.compare(it, before.is_some()));
            match cause.transpose()? {
                Some(Cause::Decided(ruling)) => return Ok(ruling),
                Some(Cause::Freeze) if all[to].next == Next::UnseenRestart => {
                    return Ok(Ruling::Outage);
                }
                Some(Cause::Freeze) => (from, to) = (to + 1, all.len()),
                Some(Cause::Earlier) | None => {
                    return match before {
                        Some(moment) => self.judge_responses(moment),
                        None => self.case.judge_lasting_failure(),
                    };
                }
            }
        }
    }

    fn observe(
        &mut self,
        variation: Variation,
        moment: &Moment<'_>,
        mut trial: Trial,
    ) -> Result<Observed, Halt> {
        (trial.stop).get_or_insert(Stop::After(self.case.execution.op));
        let outcome = self.case.lab.run(&trial)?;
        let observed = self.read(outcome);
        self.case
            .note(variation, Some(moment.at), !observed.passes());
        Ok(observed)
    }

    fn read(&self, outcome: Rc<Outcome>) -> Observed {
        let mut all = outcome.executions.iter();
        let record = all.find(|it| it.op == self.case.execution.op).cloned();
        Observed {
            has_failed: record.as_ref().and_then(|it| self.case.has_failed(it)),
            record,
            outcome,
        }
    }

    /// Lets the faults of the stretch happen while the test is frozen.
    fn hide(&mut self, moment: &Moment<'_>) -> Result<Observed, Halt> {
        let trial = hiding(moment);
        let is_alike = |it: &Trial| {
            it.freeze == trial.freeze
                && trial.freeze.is_some()
                && it.cuts.is_empty()
                && it.faults_end > Some(moment.spared)
        };
        let shared = (self.case.lab.known())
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

    /// Returns whether a test that an outage fails anyway also fails if it misses only that outage,
    /// and continues with the first responses after it.
    fn rejects_early_responses(
        &mut self,
        outage: &Moment<'_>,
        next: &Moment<'_>,
    ) -> Result<bool, Halt> {
        if next.next != Next::Responses {
            return Ok(false);
        }
        // A freeze also delays the later requests, so it must be as short as possible.
        let (first, served) = (outage.period.from, next.period.from);
        let recovered = self.case.facts.last_recovery(first..served);
        let soon = recovered.map(|at| at + STARTUP).filter(|at| *at < served);
        for resumed in soon.into_iter().chain([served]) {
            let thaw = outage.at + resumed.since(first);
            let freeze = Freeze {
                at: outage.at,
                until: Some(thaw),
                resets: false,
            };
            let trial = Trial {
                faults_end: Some(next.until),
                freeze: Some(freeze),
                ..Trial::default()
            };
            let early = self.observe(Variation::HiddenFault, next, trial)?;
            if !early.has_outage_after_thaw() {
                return Ok(
                    early.has_failed == Some(true) && self.freeze(outage, thaw, false)?.passes()
                );
            }
        }
        Ok(false)
    }

    /// Returns whether the error that the test got after its freeze awaits whichever test comes first,
    /// and so does not concern its data. A service that notices a dead connection only when it uses
    /// it has such errors. The `liveness` checker requires that they end.
    fn hits_any_test(&mut self, moment: &Moment<'_>, hidden: &Observed) -> Result<bool, Halt> {
        let (facts, execution) = (self.case.facts, self.case.execution);
        let thawed = hidden.outcome.thawed.unwrap_or(moment.until);
        let Some(error) = (hidden.outages()).find(|it| it.until >= thawed && is_failed_request(it))
        else {
            return Ok(false);
        };
        if execution.command.phase.is_final() {
            let has_passed = |it: &ExecutionRecord| it.status == ExecutionStatus::Passed;
            return Ok(facts.alike(execution).any(has_passed));
        }
        let (is_passed_on, is_kept) = self.lose_request(moment, error.from, error.from + RESET)?;
        if is_passed_on || !is_kept {
            return Ok(is_passed_on);
        }
        // A test that sends the request again gets the error itself, so it must start after the fault.
        if execution.faults.iter().any(|at| *at <= moment.until) {
            let start = Moment {
                next: Next::Start,
                at: execution.start,
                ..*moment
            };
            let outcome = self.case.lab.run(&hiding(&start))?;
            if self.read(outcome).has_outage_after_thaw() {
                return Ok(true);
            }
        }
        // A brief reset misses a request whose connection is not open yet.
        Ok(self
            .lose_request(moment, error.from, error.until.max(error.from + RESET))?
            .0)
    }

    /// Cuts off the request that got an error after the freeze at `moment`. Returns whether a new
    /// execution then gets an error, and whether the same one does.
    fn lose_request(
        &mut self,
        moment: &Moment<'_>,
        sent: SimTime,
        until: SimTime,
    ) -> Result<(bool, bool), Halt> {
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
        let outcome = self.case.lab.run(&Trial {
            cuts: vec![cut],
            stop: Some(stop),
            ..hiding(moment)
        })?;
        let meets_error = |it: &ExecutionRecord| {
            (it.periods.iter()).any(|it| it.until > until && is_failed_request(it))
        };
        // The next execution can start during the cut, as soon as this one has failed.
        let is_passed_on =
            (outcome.executions.iter()).any(|it| it.start >= sent && meets_error(it));
        Ok((
            is_passed_on,
            self.read(outcome).record.as_ref().is_some_and(meets_error),
        ))
    }

    /// Freezes the test until `thaw` and closes its connections, with or without the faults.
    fn freeze(
        &mut self,
        moment: &Moment<'_>,
        thaw: SimTime,
        has_fault: bool,
    ) -> Result<Observed, Halt> {
        let (variation, faults_end) = match has_fault {
            true => (Variation::HiddenFault, moment.until),
            false => (Variation::FreezeAlone, moment.spared),
        };
        // An unseen restart begins its own freeze, which this one only extends.
        let at = match has_fault && moment.next == Next::UnseenRestart {
            true => moment.at + Duration::from_millis(1),
            false => moment.at,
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

    /// Returns whether the freeze at `moment` began within a response that the test needs. The end of
    /// an unclassified response is unknown, and the freeze alone lets its rest arrive.
    fn needs_rest_of_response(
        &mut self,
        moment: &Moment<'_>,
        hidden: &Observed,
        twin: &Observed,
        thaw: SimTime,
    ) -> Result<bool, Halt> {
        let spans_freeze =
            |it: &Period| it.is_unclassified && it.from <= moment.at && it.until >= thaw;
        if moment.next != Next::Outage
            || !(twin.record.iter()).any(|it| it.periods.iter().any(spans_freeze))
        {
            return Ok(false);
        }
        // The rest can arrive together with the last part that the test read. That part must still
        // arrive if the test went on to use the recovered service.
        let from = match hidden.has_request_since(thaw) {
            true => moment.at + 2 * LEAD,
            false => moment.at,
        };
        let cut = Cut {
            node: None,
            from,
            until: thaw - LEAD,
            kind: CutKind::Silence,
            loses_reply: false,
            port: None,
        };
        let trial = Trial {
            faults_end: Some(moment.spared),
            freeze: Some(Freeze {
                at: moment.at,
                until: Some(thaw),
                resets: true,
            }),
            cuts: vec![cut],
            ..Trial::default()
        };
        Ok(self
            .observe(Variation::LostReply, moment, trial)?
            .has_failed
            == Some(true))
    }

    fn without_fault(&mut self, moment: &Moment<'_>) -> Result<Observed, Halt> {
        self.without_fault_but(Variation::NoFault, moment, Vec::new())
    }

    fn without_fault_but(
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
    fn cut_off(
        &mut self,
        moment: &Moment<'_>,
        loses_reply: bool,
        extra: Duration,
    ) -> Result<Observed, Halt> {
        let variation = match loses_reply {
            true => Variation::LostReply,
            false => Variation::LostRequest,
        };
        let trial = |extra| Trial {
            faults_end: Some(moment.spared),
            cuts: cuts(moment, loses_reply, extra),
            stop: Some(Stop::After(self.case.execution.op)),
            ..Trial::default()
        };
        // A brief reset misses a request whose connection is not open yet.
        let length = moment.period.until.since(moment.period.from);
        let outcome = self.case.lab.run(&trial(extra))?;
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
        let (mut short, mut long, mut length) = (lengths.start, lengths.end, lengths.end);
        for _ in 0..BISECTIONS_MAX {
            let outcome = self.case.lab.run(&trial(length))?;
            let observed = self.read(outcome);
            match observed.outages().next() {
                None => short = length,
                Some(it) if it.from < it.last && !observed.passes() => long = length,
                Some(_) => return Ok(length),
            }
            length = (short + long) / 2;
        }
        Ok(long)
    }

    /// Finds out why the test fails although it is frozen at `moment`. If `is_avoidable`, it passes
    /// with an earlier freeze, so the error responses that it gets do not last.
    fn compare(&mut self, moment: &Moment<'_>, is_avoidable: bool) -> Result<Cause, Halt> {
        let hidden = self.hide(moment)?;
        let is_unserved = hidden.has_outage_after_thaw();
        if is_unserved && self.case.facts.is_unserved {
            // The `liveness` checker reports an outage that never ends.
            return Ok(Cause::Decided(Ruling::Outage));
        } else if is_unserved && self.hits_any_test(moment, &hidden)? {
            return Ok(Cause::Decided(Ruling::Outage));
        }
        let Some(thaw) = hidden.outcome.thawed.filter(|_| moment.next != Next::Start) else {
            return Ok(Cause::Earlier);
        };
        let twin = self.freeze(moment, thaw, false)?;
        if !twin.passes() {
            let spared = self.without_fault(moment)?;
            // A fault that had begun before the last response cannot be removed.
            let is_inseparable = twin.has_outage_after_thaw()
                && (spared.outages()).any(|it| {
                    (is_avoidable || it.is_cut_off())
                        && it.until >= moment.spared
                        && it.from <= moment.until
                });
            if !spared.passes() && !is_inseparable {
                return Ok(Cause::Earlier);
            }
            let name = &self.case.execution.command.name;
            self.case.lab.fragile.insert(name.clone());
            return Ok(Cause::Freeze);
        } else if hidden.has_failed.is_none() {
            // Another test has ended the execution, so this one passes as far as is known.
            return Ok(Cause::Freeze);
        } else if self.case.is_due_to_restart()? {
            return Ok(Cause::Decided(Ruling::Restart));
        } else if is_unserved && self.needs_rest_of_response(moment, &hidden, &twin, thaw)? {
            // A test that continues may have repeated a request that had already taken effect.
            let rest = moment.period.until..self.case.test.ended.unwrap_or(SimTime::MAX);
            let continues = |it: &Period| !it.is_outage() && rest.contains(&it.from);
            return Ok(match self.case.execution.periods.iter().any(continues) {
                true => Cause::Decided(self.unclear(Doubt::UnknownProtocol)),
                false => Cause::Freeze,
            });
        }
        let thaw = thaw
            + if is_unserved {
                LONG_RECOVERY.max(self.case.facts.overtime)
            } else {
                OTHER_TIMING
            };
        let again = self.freeze(moment, thaw, true)?;
        if again.passes() && is_unserved {
            return Ok(Cause::Freeze);
        } else if again.passes() || !self.freeze(moment, thaw, false)?.passes() {
            return Ok(Cause::Decided(self.unclear(Doubt::TimingsDisagree)));
        }
        self.hidden = hidden.record;
        Ok(Cause::Decided(Ruling::Fault))
    }

    /// Classifies a failure that an outage caused, although the test continued and survives the
    /// loss of the request.
    fn judge_outage(&mut self, moment: &Moment<'_>) -> Result<Ruling, Halt> {
        let (period, hidden) = (moment.period, self.hide(moment)?.record);
        let lost = self.cut_off(moment, false, Duration::ZERO)?;
        let known = hidden.map_or(Vec::new(), |it| it.failed);
        let is_new = |it: &FailedTest| known.iter().all(|other| other.name != it.name);
        // A suite that gives up on a request cannot know whether it has taken effect.
        let gives_up = (lost.record.iter()).any(|it| it.failed.iter().any(is_new));
        if gives_up || !lost.passes() || self.case.execution.declares_outage {
            return Ok(Ruling::Outage);
        } else if lost.outages().next().is_none() {
            return Ok(self.unclear(Doubt::TimingsDisagree));
        }
        let (first, has_error) = (period.signs[0].reply, period.has(Reply::Error));
        let may_have_arrived = first == Reply::Error || (first != Reply::Refused && !has_error);
        if may_have_arrived && self.cut_off(moment, true, Duration::ZERO)?.has_failed == Some(true)
        {
            let is_confirmed = self.cut_off(moment, true, LONGER_CUT)?.has_failed == Some(true)
                || self.cut_off(moment, true, LONGER_CUT / 1000)?.has_failed == Some(true);
            return Ok(match is_confirmed {
                true => Ruling::LostReply,
                false => self.unclear(Doubt::TimingsDisagree),
            });
        } else if has_error {
            // The service reported its outage, and the test does not accept that report.
            return Ok(Ruling::Outage);
        } else if let Some(ruling) = self.case.other_excuse()? {
            return Ok(ruling);
        }
        Ok(match self.cut_off(moment, false, LONGER_CUT)?.passes() {
            true => Ruling::Fault,
            false => self.unclear(Doubt::TimingsDisagree),
        })
    }

    /// Classifies a failure that the responses after `moment` caused, and that a recovered service avoids.
    fn judge_responses(&mut self, moment: &Moment<'_>) -> Result<Ruling, Halt> {
        let execution = self.case.execution;
        if execution.declares_outage || execution.has_hung {
            return Ok(Ruling::Outage);
        }
        if let Some(slow) = moment
            .period
            .slow
            .filter(|it| it.last + it.delay > moment.at)
        {
            let from = slow.from.max(moment.at) - LEAD;
            let cut = Cut {
                node: None,
                from,
                until: slow.last.max(from) + slow.delay,
                kind: CutKind::Delay(slow.delay),
                loses_reply: false,
                port: None,
            };
            // If only the commands' links were slow, the run itself is that experiment.
            let facts = self.case.facts;
            let fails = (facts.is_service_spared(execution) && !facts.has_company(execution)) || {
                let delayed = self.without_fault_but(Variation::Delay, moment, vec![cut])?;
                delayed.has_failed == Some(true)
            };
            if fails && self.without_fault(moment)?.passes() {
                return Ok(Ruling::Outage);
            }
        }
        // The test passes behind a freeze, so no restart has cost it its data.
        Ok(match self.case.earlier_outage()? {
            Some(ruling) => ruling,
            None if moment.period.is_unclassified => self.unclear(Doubt::UnknownProtocol),
            None => Ruling::WrongResponse,
        })
    }
}

/// Returns the trial in which the faults of a stretch happen while the test is frozen.
fn hiding(moment: &Moment<'_>) -> Trial {
    let freeze = Freeze {
        at: moment.at,
        until: None,
        resets: false,
    };
    Trial {
        faults_end: Some(moment.until),
        freeze: Some(freeze).filter(|_| moment.next != Next::UnseenRestart),
        // The other executions that the same faults hit can share this trial.
        stop: Some(Stop::AfterExecutions {
            from: moment.at + Duration::from_nanos(1),
            count: 0,
        }),
        ..Trial::default()
    }
}

/// Returns whether the service took a request, and then reported an error or never responded.
fn is_failed_request(period: &Period) -> bool {
    period.has(Reply::Error) || period.has(Reply::Unanswered)
}
