//! Finds the cause of the failure of one test in one execution.
//!
//! A freeze at a moment hides everything that the service did to the test from then on. If the test
//! passes when it is frozen at one moment, and fails when it is frozen at the next, the stretch between
//! them made it fail. That is either an outage, or responses that it rejected.
//!
//! A binary search finds that stretch. The conclusion then depends on what the test does:
//!
//! * It passes with the hidden fault, and ends with the outage or fails with a lost request: the
//!   outage explains it.
//! * It gets an error after the hidden fault, which a new execution gets instead if that request is
//!   lost: the fault left that error behind, and the failure is accepted.
//! * It fails with the hidden fault, and passes with the freeze alone: the fault did damage.
//! * It fails with the freeze alone, and passes with no fault: it cannot survive a lost connection,
//!   so the freeze proves nothing.
//! * It passes with the freeze alone only because the rest of an unclassified response arrives
//!   meanwhile: the outage explains it if the test ends there, and otherwise the result is unknown.
//! * It passes with a lost request, and fails with a lost reply: the outage triggers a violation.
//! * It passes with both, and the service had responded with an error: the outage explains it.
//! * It fails on ordinary responses, which a recovered service avoids: a violation, unless a delay
//!   is enough. Unclassified responses make the result unknown.
//! * It fails however it is frozen: the cause lies outside this execution, and `case` looks for it.
//!
//! A violation that rests on two runs is repeated under another timing, and is unknown if the
//! results disagree.

mod trials;

use super::{
    case::FailureCase,
    facts::Facts,
    moments::{LEAD, Moment, Next, RESET, moments},
    reruns::TrialReruns,
};
use crate::{Error, lab::series::Halt};
use squall_history::{
    ExecutionRecord, ExecutionStatus, ExperimentResult, FailedTest, Period, Reply, Ruling, SimTime,
    Variation,
};
use squall_run::{Cut, CutKind, Freeze, Trial};
use std::time::Duration;
use trials::{LONGER_CUT, Observed, hiding, is_failed_request};

/// The extra time of the freeze when a pair is repeated under another timing.
const OTHER_TIMING: Duration = Duration::from_millis(1_137);

/// Likewise, if the service may not have recovered by the end of the first freeze, unless the plan's
/// overtime is longer.
const LONG_RECOVERY: Duration = Duration::from_secs(60);

/// The time after the end of a fault at which a service that starts quickly responds again.
const STARTUP: Duration = Duration::from_millis(20);

/// The conclusion about one test.
pub(super) struct TestRuling {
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
    AnotherTestFailed,
    NeverPassedAgain,
    TooManyExperiments,
    ExperimentAborted,
}

/// The reason why a test fails although it is frozen at a moment.
enum Blame {
    /// The freeze itself, with the loss of connections and time.
    Freeze,
    /// Something that precedes the moment.
    Earlier,
    Decided(Ruling),
}

pub(super) struct Inquiry<'i, 'l> {
    case: FailureCase<'i, 'l>,
    doubt: Option<Doubt>,
    hidden: Option<ExecutionRecord>,
}

impl<'i, 'l> Inquiry<'i, 'l> {
    pub(super) fn new(
        reruns: &'i mut TrialReruns<'l>,
        facts: &'i Facts,
        execution: &'i ExecutionRecord,
        test: &'i FailedTest,
    ) -> Self {
        Inquiry {
            case: FailureCase {
                reruns,
                facts,
                execution,
                test,
                experiments: Vec::new(),
            },
            doubt: None,
            hidden: None,
        }
    }

    pub(super) fn conclude(mut self) -> Result<TestRuling, Error> {
        let facts = self.case.facts;
        let execution = self.case.execution;
        let ruling = match self.locate() {
            Ok(Ruling::Outage | Ruling::Leftovers) if facts.is_last_chance(execution) => {
                self.unclear(Doubt::NeverPassedAgain)
            }
            Ok(ruling) => ruling,
            Err(Halt::Exhausted) => self.unclear(Doubt::TooManyExperiments),
            Err(Halt::Aborted) => self.unclear(Doubt::ExperimentAborted),
            Err(Halt::Interrupted) => return Err(Error::Interrupted),
        };
        assert_eq!(
            ruling == Ruling::Unclear,
            self.doubt.is_some(),
            "exactly the unclear rulings have a doubt"
        );
        Ok(TestRuling {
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
        let execution = self.case.execution;
        let ended = self.case.test.ended;
        let mut all = moments(execution, &self.case.facts.frozen);
        all.retain(|moment| ended.is_none_or(|end| moment.at < end));
        if let Some(last) = all.last().filter(|moment| moment.next == Next::Outage)
            && self.case.reruns.fragile.contains(&execution.command.name)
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
        let mut from = 0_usize;
        let mut to = all.len();
        loop {
            let before = from.checked_sub(1).map(|index| &all[index]);
            let is_cut_off =
                |index: &usize| all[*index].next == Next::Outage && all[*index].period.is_cut_off();
            let outages = Vec::from_iter((from..to).filter(is_cut_off));
            if let Some(moment) = before.filter(|moment| moment.next == Next::Outage)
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
                if self.hide(&all[probe])?.passes() {
                    from = probe + 1
                } else {
                    to = probe
                }
                continue;
            }
            if let Some(moment) = before.filter(|moment| moment.next == Next::Outage) {
                return self.judge_outage(moment);
            }
            let cause = all
                .get(to)
                .map(|moment| self.compare(moment, before.is_some()));
            match cause.transpose()? {
                Some(Blame::Decided(ruling)) => return Ok(ruling),
                Some(Blame::Freeze) if all[to].next == Next::UnseenRestart => {
                    return Ok(Ruling::Outage);
                }
                Some(Blame::Freeze) => {
                    from = to + 1;
                    to = all.len();
                }
                Some(Blame::Earlier) | None => {
                    return match before {
                        Some(moment) => self.judge_responses(moment),
                        None => self.case.judge_lasting_failure(),
                    };
                }
            }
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
        let first = outage.period.from;
        let served = next.period.from;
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
        let facts = self.case.facts;
        let execution = self.case.execution;
        let thawed = hidden.outcome.thawed.unwrap_or(moment.until);
        let Some(error) =
            (hidden.outages()).find(|outage| outage.until >= thawed && is_failed_request(outage))
        else {
            return Ok(false);
        };
        if execution.command.phase.is_final() {
            let has_passed =
                |execution: &ExecutionRecord| execution.status == ExecutionStatus::Passed;
            return Ok(facts.alike(execution).any(has_passed));
        }
        let lost = self.lose_request(moment, error.from, error.from + RESET)?;
        if lost.is_passed_on || !lost.is_kept {
            return Ok(lost.is_passed_on);
        }
        // A test that sends the request again gets the error itself, so it must start after the fault.
        if execution.faults.iter().any(|at| *at <= moment.until) {
            let start = Moment {
                next: Next::Start,
                at: execution.start,
                ..*moment
            };
            let outcome = self.case.reruns.run(&hiding(&start))?;
            if self.read(outcome).has_outage_after_thaw() {
                return Ok(true);
            }
        }
        // A brief reset misses a request whose connection is not open yet.
        let until = error.until.max(error.from + RESET);
        Ok(self.lose_request(moment, error.from, until)?.is_passed_on)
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
        let spans_freeze = |period: &Period| {
            period.is_unclassified && period.from <= moment.at && period.until >= thaw
        };
        if moment.next != Next::Outage
            || !(twin.record.iter()).any(|execution| execution.periods.iter().any(spans_freeze))
        {
            return Ok(false);
        }
        // The rest can arrive together with the last part that the test read. That part must still
        // arrive if the test went on to use the recovered service.
        let from = if hidden.has_request_since(thaw) {
            moment.at + 2 * LEAD
        } else {
            moment.at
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

    /// Finds out why the test fails although it is frozen at `moment`. If `is_avoidable`, it passes
    /// with an earlier freeze, so the error responses that it gets do not last.
    fn compare(&mut self, moment: &Moment<'_>, is_avoidable: bool) -> Result<Blame, Halt> {
        let hidden = self.hide(moment)?;
        let is_unserved = hidden.has_outage_after_thaw();
        if is_unserved && self.case.facts.is_unserved {
            // The `liveness` checker reports an outage that never ends.
            return Ok(Blame::Decided(Ruling::Outage));
        } else if is_unserved && self.hits_any_test(moment, &hidden)? {
            return Ok(Blame::Decided(Ruling::Outage));
        }
        let Some(thaw) = hidden.outcome.thawed.filter(|_| moment.next != Next::Start) else {
            return Ok(Blame::Earlier);
        };
        let twin = self.freeze(moment, thaw, false)?;
        if !twin.passes() {
            let spared = self.without_fault(moment)?;
            // A fault that had begun before the last response cannot be removed.
            let is_inseparable = twin.has_outage_after_thaw()
                && (spared.outages()).any(|outage| {
                    (is_avoidable || outage.is_cut_off())
                        && outage.until >= moment.spared
                        && outage.from <= moment.until
                });
            if !spared.passes() && !is_inseparable {
                return Ok(Blame::Earlier);
            } else if !twin.has_ended() {
                return Ok(Blame::Decided(self.unclear(Doubt::ExperimentAborted)));
            }
            let name = &self.case.execution.command.name;
            self.case.reruns.fragile.insert(name.clone());
            return Ok(Blame::Freeze);
        } else if !hidden.has_ended() {
            // The execution never ended, and the fault may be the reason.
            return Ok(Blame::Decided(self.unclear(Doubt::ExperimentAborted)));
        } else if self.case.is_due_to_restart()? {
            return Ok(Blame::Decided(Ruling::Restart));
        } else if is_unserved && self.needs_rest_of_response(moment, &hidden, &twin, thaw)? {
            // A test that continues may have repeated a request that had already taken effect.
            let rest = moment.period.until..self.case.test.ended.unwrap_or(SimTime::MAX);
            let continues = |period: &Period| !period.is_outage() && rest.contains(&period.from);
            return Ok(if self.case.execution.periods.iter().any(continues) {
                Blame::Decided(self.unclear(Doubt::UnknownProtocol))
            } else {
                Blame::Freeze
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
            return Ok(Blame::Freeze);
        } else if again.has_ended() && again.has_failed.and(hidden.has_failed).is_none() {
            // Another test has ended the execution, so this one may not have run.
            return Ok(Blame::Decided(self.unclear(Doubt::AnotherTestFailed)));
        } else if again.passes() || !self.freeze(moment, thaw, false)?.passes() {
            return Ok(Blame::Decided(self.unclear(Doubt::TimingsDisagree)));
        }
        self.hidden = hidden.record;
        Ok(Blame::Decided(Ruling::Fault))
    }

    /// Classifies a failure that an outage caused, although the test continued and survives the
    /// loss of the request.
    fn judge_outage(&mut self, moment: &Moment<'_>) -> Result<Ruling, Halt> {
        let period = moment.period;
        let hidden = self.hide(moment)?.record;
        let lost = self.cut_off(moment, false, Duration::ZERO)?;
        if !lost.has_ended() && !self.case.execution.declares_outage {
            return Ok(self.unclear(Doubt::ExperimentAborted));
        }
        let known = hidden.map_or(Vec::new(), |hidden| hidden.failed);
        let is_new = |test: &FailedTest| known.iter().all(|other| other.name != test.name);
        // A suite that gives up on a request cannot know whether it has taken effect.
        let mut new = (lost.record.iter())
            .flat_map(|execution| execution.failed.iter().filter(|test| is_new(test)));
        let has_new_failure = new.clone().next().is_some();
        let execution = self.case.execution;
        let gave_up = new.any(|new| execution.failed.iter().any(|test| test.name == new.name));
        if gave_up || lost.has_failed == Some(true) || execution.declares_outage {
            return Ok(Ruling::Outage);
        } else if has_new_failure || !lost.passes() {
            // The suite did not give up in the run itself, so this rerun explains nothing.
            return Ok(self.unclear(Doubt::AnotherTestFailed));
        } else if lost.outages().next().is_none() {
            return Ok(self.unclear(Doubt::TimingsDisagree));
        }
        let first = period.signs[0].reply;
        let has_error = period.has(Reply::Error);
        let may_have_arrived = first == Reply::Error || (first != Reply::Refused && !has_error);
        if may_have_arrived && self.cut_off(moment, true, Duration::ZERO)?.has_failed == Some(true)
        {
            let is_confirmed = self.cut_off(moment, true, LONGER_CUT)?.has_failed == Some(true)
                || self.cut_off(moment, true, LONGER_CUT / 1000)?.has_failed == Some(true);
            return Ok(if is_confirmed {
                Ruling::LostReply
            } else {
                self.unclear(Doubt::TimingsDisagree)
            });
        } else if has_error {
            // The service reported its outage, and the test does not accept that report.
            return Ok(Ruling::Outage);
        } else if let Some(ruling) = self.case.other_excuse()? {
            return Ok(ruling);
        }
        Ok(if self.cut_off(moment, false, LONGER_CUT)?.passes() {
            Ruling::Fault
        } else {
            self.unclear(Doubt::TimingsDisagree)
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
            .filter(|slow| slow.last + slow.delay > moment.at)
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
