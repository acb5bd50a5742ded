//! Finds the faults that a failure needs.
//!
//! One failing run proves that a fault is harmless. A passing run proves little, because any change
//! also shifts the timing of all that follows. A fault therefore counts as needed only after it has
//! been left out under as many timings as the plan's failure rate calls for.
//!
//! The restarts of the exam count as faults. The plan first ends just after its violation, and is tried without faults. From the strongest
//! class down, each class is then weakened or else removed, and a change that still fails is kept.
//! A disk error, damage to a file, a failpoint or a graceful stop is tried as a kill, in case it
//! only ended the process, or made Squall restart it (`own_restarts`). Faults are then removed in
//! chunks, and for a new bug one by one. A list of holds is shortened and simplified, and other stalls
//! are limited to one function at a time.
//!
//! If a failure is too rare for the allowed timings to show that a fault is needed, the timing is
//! varied only from the changed fault on. A fault that is still in doubt is reported as `unsure`.
//! Costly runs are not spent on timings that could hardly fail, and so could decide nothing.

use super::{
    bench::{Bench, FailedPlan, under},
    jobs::Observed,
    own_restarts,
    signature::{all_faults, class_of, is_on_ladder, rank, replaced, weakened, without},
    work,
};
use crate::lab::{
    experiment::{Experiment, Tally, Timings},
    series::Halt,
};
use squall_collections::Collect;
use squall_history::{ExamPart, SimTime, calls::Period};
use squall_report::{Cause, NeededFault, Trials};
use squall_scenario::{
    Plan, ScheduledFault, When,
    faults::need::{KILL, LOAD, POWER_LOSS, STOP},
    shrink::cut_off,
};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// The time for which a shortened plan runs after its violation.
const MARGIN: Duration = Duration::from_millis(50);

/// The failure rate is measured until this many other timings have failed, or have been tried.
const CONTROL_FAILURES: usize = 3;
const CONTROL_TIMINGS: u64 = 8;

/// With costly runs, it also ends once the timings that passed outnumber the others by this.
const CONTROL_LEAD: usize = 3;

/// The probability with which the timings should expose a fault that is not needed.
const CONFIDENCE: f64 = 0.9;

/// The most other timings for one change, and for the removal of all remaining classes at once.
const TIMINGS_MAX: u64 = 6;
const JOINT_TIMINGS_MAX: u64 = 20;

/// The most other timings under which a kill is tried in place of a disk error.
const SUBSTITUTE_TIMINGS: u64 = 2;

/// The most parts into which the faults are split, to remove each part with one run.
const CHUNKS_MAX: usize = 10;

/// The number of timings under which stalls at fewer places are tried.
const FUNCTION_TIMINGS: u64 = 4;

/// The runs that passed after a change.
#[derive(Clone, Copy)]
struct Evidence {
    runs: u32,
    is_certain: bool,
}

/// The smallest failing plan so far, and what is known about its faults.
#[derive(Clone)]
pub(super) struct Reduction {
    pub(super) plan: Plan,
    /// Its [faults](all_faults).
    faults: Vec<ScheduledFault>,
    /// The plan's run under its own timing.
    pub(super) run: Arc<Observed>,
    /// The ids of the faults that took effect in the original run.
    original: Vec<String>,
    had_power_loss: bool,
    /// The need of each fault in the original plan, by its id.
    planned: BTreeMap<String, &'static str>,
    by_class: BTreeMap<&'static str, Evidence>,
    by_id: BTreeMap<String, Evidence>,
    /// The function whose stalls are enough.
    pub(super) function: Option<String>,
    pub(super) has_shortest_schedule: bool,
    /// True if the latest candidate that passed was costly.
    is_costly: bool,
    /// True once a plan with costly runs has failed under no other timing.
    is_rare: bool,
    has_removed_harmless: bool,
}

pub(super) fn id_of(fault: &ScheduledFault) -> &str {
    fault.id.as_deref().unwrap_or_default()
}

/// The results of a plan under other timings.
pub(super) struct Control {
    rate: Tally,
    /// The numbers of the timings that fail.
    pub(super) failing: Vec<u64>,
}

/// Runs `plan` under other timings.
pub(super) fn control(bench: &mut Bench<'_>, plan: &Plan) -> Result<Control, Halt> {
    let mut tally = Tally::default();
    let mut failing = Vec::new();
    for number in 1..=CONTROL_TIMINGS {
        let run = bench.observe(under(plan, number))?;
        tally.add(run.fails());
        failing.extend(run.fails().then_some(number));
        let is_rare = run.is_costly() && tally.total >= 2 * tally.failed + CONTROL_LEAD;
        if tally.failed == CONTROL_FAILURES || is_rare {
            break;
        }
    }
    Ok(Control {
        rate: tally,
        failing,
    })
}

/// Returns the number of timings, up to `limit`, that would show a failure with this rate.
fn enough_timings(rate: Tally, limit: u64) -> Option<u64> {
    (1..=limit).find(|count| rate.detection(*count) >= CONFIDENCE)
}

/// Returns `plan`, ended just after a violation at the time `at`, if that is shorter.
pub(super) fn ending_after(plan: &Plan, at: SimTime) -> Option<Plan> {
    let end = Duration::from_millis((at + MARGIN).since(SimTime(0)).as_millis() as u64);
    cut_off(plan, end).filter(|_| end < plan.duration)
}

impl Reduction {
    /// Returns `None` if `plan` does not fail.
    pub(super) fn start(bench: &mut Bench<'_>, plan: &Plan) -> Result<Option<Reduction>, Halt> {
        let plan = crate::scenario::without_regression(plan.clone());
        bench.skip_overtime(&plan, true);
        bench.wants_history = !plan.runs_test();
        if !bench.fails(plan.clone())? {
            bench.skip_overtime(&plan, false);
        }
        let run = bench.observe(plan.clone())?;
        // The run is the same without the parts that follow its violation.
        let plan = plan.ending_with(run.exam);
        let faults = all_faults(&plan);
        let has_fired = |fault: &&ScheduledFault| run.fault(id_of(fault)).is_some();
        let mut fired = faults.iter().filter(has_fired);
        let original = fired
            .clone()
            .map(|fault| id_of(fault).to_string())
            .collect();
        let had_power_loss = fired.any(|fault| class_of(fault) == POWER_LOSS);
        Ok(run.fails().then(|| Reduction {
            plan: plan.clone(),
            faults: faults.clone(),
            run: run.clone(),
            original,
            had_power_loss,
            planned: (faults
                .iter()
                .map(|fault| (id_of(fault).to_string(), fault.fault.need())))
            .collect(),
            by_class: BTreeMap::new(),
            by_id: BTreeMap::new(),
            function: None,
            has_shortest_schedule: false,
            is_costly: false,
            is_rare: false,
            has_removed_harmless: false,
        }))
    }

    /// Makes the plan cheap, and then [finds the classes](Reduction::find_classes).
    pub(super) fn reduce(&mut self, bench: &mut Bench<'_>) -> Result<(), Halt> {
        self.try_shortcuts(bench)?;
        let mut best = FailedPlan {
            plan: self.plan.clone(),
            run: self.run.clone(),
        };
        let reduced = work::reduce(bench, &mut best);
        self.adopt(best.plan, best.run);
        bench.wants_history = false;
        reduced.and_then(|()| self.find_classes(bench))
    }

    /// Tries the plan without what follows its violation, and without faults.
    fn try_shortcuts(&mut self, bench: &mut Bench<'_>) -> Result<(), Halt> {
        let shorter = self
            .run
            .violated_at
            .and_then(|at| ending_after(&self.plan, at));
        self.offer(bench, shorter)?;
        let last = self.run.exam;
        let alone = self
            .plan
            .retaining_exam(|part| last.is_none_or(|last| part == last));
        self.offer(
            bench,
            Some(alone).filter(|alone| alone.exam() != self.plan.exam()),
        )?;
        if last.is_some_and(ExamPart::restarts) {
            let is_planned = |fault: &ScheduledFault| self.plan.faults.contains(fault);
            self.offer(bench, self.without(is_planned))?;
        }
        self.offer(bench, self.without(|_| true)).map(drop)
    }

    /// Finds the classes of faults that are needed. Unless runs are costly, it also removes the faults
    /// that one run shows to be harmless.
    pub(super) fn find_classes(&mut self, bench: &mut Bench<'_>) -> Result<(), Halt> {
        // The strongest class goes first, so that a bug is filed under the weakest that exposes it.
        let mut has_tried_rest = false;
        while let Some(class) = self.untested_class() {
            // Most failures need one class, and a rare one takes many timings to show that.
            if !self.by_class.is_empty() && !std::mem::replace(&mut has_tried_rest, true) {
                let is_rest = |class: &str| class != LOAD && !self.by_class.contains_key(class);
                let rest = self
                    .fired()
                    .map(class_of)
                    .filter(|class| is_rest(class))
                    .collect_set();
                if !rest.is_empty() {
                    let smaller = self.without(|fault| rest.contains(class_of(fault)));
                    self.search(bench, smaller, JOINT_TIMINGS_MAX)?;
                    continue;
                }
            }
            let evidence = match weakened(&self.plan, class) {
                // Such a kill is a new fault, so it is tried only if the class is needed at all.
                weaker if !is_on_ladder(class) => {
                    let mut evidence =
                        self.insist(bench, self.without(|fault| class_of(fault) == class))?;
                    let restarts =
                        own_restarts::in_place_of(&self.plan, &self.run.own_restarts, |fault| {
                            class_of(fault) == class
                        });
                    for substitute in [restarts, weaker].into_iter().flatten() {
                        if evidence.is_some() {
                            let rest = self.search(bench, Some(substitute), SUBSTITUTE_TIMINGS)?;
                            evidence = rest.and(evidence);
                        }
                    }
                    evidence
                }
                Some(weaker) => match self.insist(bench, Some(weaker))? {
                    Some(_)
                        if self.offer(bench, self.without(|fault| class_of(fault) == class))? =>
                    {
                        None
                    }
                    evidence => evidence,
                },
                None => self.insist(bench, self.without(|fault| class_of(fault) == class))?,
            };
            self.by_class
                .extend(evidence.map(|evidence| (class, evidence)));
        }
        // Of all places, only that of a failed call depends on which faults of a class remain.
        if self.is_costly && self.classes().filter(|class| !is_on_ladder(class)).count() < 2 {
            return Ok(());
        }
        self.remove_harmless(bench)
    }

    /// Removes the faults that one run shows to be harmless.
    fn remove_harmless(&mut self, bench: &mut Bench<'_>) -> Result<(), Halt> {
        self.offer(bench, self.without(|fault| class_of(fault) == LOAD))?;
        self.remove_in_chunks(bench)?;
        self.has_removed_harmless = true;
        self.offer(bench, self.without(|_| false)).map(drop)
    }

    /// Tests each remaining fault, and looks for the function in which a stall matters.
    pub(super) fn refine(&mut self, bench: &mut Bench<'_>) -> Result<(), Halt> {
        if !self.has_removed_harmless {
            self.remove_harmless(bench)?;
        }
        self.shorten_schedules(bench)?;
        self.find_function(bench)?;
        let is_stop = |fault: &ScheduledFault| fault.fault.need() == STOP;
        self.offer(
            bench,
            replaced(&self.plan, |fault| {
                fault.fault.weaker().filter(|_| is_stop(fault))
            }),
        )?;
        if self.fired().any(|fault| class_of(fault) == LOAD) {
            let evidence = self.insist(bench, self.without(|fault| class_of(fault) == LOAD))?;
            self.by_class
                .extend(evidence.map(|evidence| (LOAD, evidence)));
        }
        while let Some(id) = (self.redundant().into_iter()).find(|id| !self.by_id.contains_key(id))
        {
            let evidence = self.insist(bench, self.without(|fault| id_of(fault) == id))?;
            self.by_id.extend(evidence.map(|evidence| (id, evidence)));
        }
        Ok(())
    }

    /// Returns the classes of the faults that remain.
    pub(super) fn classes(&self) -> impl Iterator<Item = &'static str> {
        self.fired().map(class_of)
    }

    /// Returns the faults that took effect, in the order in which they did.
    pub(super) fn fired(&self) -> impl DoubleEndedIterator<Item = &ScheduledFault> {
        let planned = |id: &str| self.faults.iter().find(|fault| id_of(fault) == id);
        self.run
            .fired
            .iter()
            .filter_map(move |fired| planned(&fired.id))
    }

    fn untested_class(&self) -> Option<&'static str> {
        let all = self.fired().map(class_of).collect_set().into_iter();
        all.filter(|class| *class != LOAD && !self.by_class.contains_key(class))
            .max_by_key(|class| rank(class))
    }

    /// Returns the ids of the faults that share their class with another, the latest first.
    fn redundant(&self) -> Vec<String> {
        let peers = |fault| {
            self.fired()
                .filter(move |peer| class_of(peer) == class_of(fault))
        };
        let all = self.fired().rev().filter(|fault| peers(fault).count() > 1);
        all.map(|fault| id_of(fault).to_string()).collect()
    }

    fn remove_in_chunks(&mut self, bench: &mut Bench<'_>) -> Result<(), Halt> {
        let mut size = self.redundant().len() / 2;
        // Single faults of a long list are left to `refine`, because the signature does not need them.
        while size > self.redundant().len() / CHUNKS_MAX {
            for chunk in self.redundant().chunks(size) {
                let smaller = self.without(|fault| chunk.iter().any(|id| id == id_of(fault)));
                let has_class = |plan: &Plan, fault| {
                    (all_faults(plan).iter()).any(|other| class_of(other) == class_of(fault))
                };
                let smaller =
                    smaller.filter(|plan| self.fired().all(|fault| has_class(plan, fault)));
                self.offer(bench, smaller)?;
            }
            size /= 2;
        }
        Ok(())
    }

    /// Removes and simplifies the holds that faults list, for as long as the failure remains.
    fn shorten_schedules(&mut self, bench: &mut Bench<'_>) -> Result<(), Halt> {
        let holds =
            |fault: &ScheduledFault| fault.fault.planned()?.preemption()?.holds().map(<[_]>::len);
        let simpler = |fault: &ScheduledFault, index: usize| {
            holds(fault).and_then(|_| fault.fault.leaner().into_iter().nth(index))
        };
        let mut index = 0;
        while let Some(candidate) = replaced(&self.plan, |fault| simpler(fault, index)) {
            index += 1;
            for number in 0..FUNCTION_TIMINGS {
                if self.offer(bench, Some(under(&candidate, number)))? {
                    index = 0;
                    break;
                }
            }
        }
        self.has_shortest_schedule = self.plan.faults.iter().any(|fault| holds(fault).is_some());
        Ok(())
    }

    /// Looks for one function whose stalls are enough.
    pub(super) fn find_function(&mut self, bench: &mut Bench<'_>) -> Result<(), Halt> {
        let untried = self.function.is_none().then(|| self.run.stalled.clone());
        for name in untried.unwrap_or_default() {
            let Some(limited) = replaced(&self.plan, |fault| fault.fault.in_function(&name)) else {
                break;
            };
            for number in 0..FUNCTION_TIMINGS {
                if self.offer(bench, Some(under(&limited, number)))? {
                    self.function = Some(name);
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// Returns the plan without the selected faults, those that had no effect, and those whose
    /// triggers can no longer fire.
    fn without(&self, is_removed: impl Fn(&ScheduledFault) -> bool) -> Option<Plan> {
        let is_idle =
            |fault: &ScheduledFault| fault.bind.is_none() && self.run.fault(id_of(fault)).is_none();
        let is_removed = |fault: &ScheduledFault| is_removed(fault) || is_idle(fault);
        without(&self.plan, is_removed).or_else(|| {
            let lacking = |ids: &[&str]| {
                without(&self.plan, |fault| {
                    is_removed(fault) || ids.contains(&id_of(fault))
                })
            };
            let waiting = self
                .plan
                .faults
                .iter()
                .filter(|fault| matches!(fault.when, When::On(_)));
            let mut orphans = Vec::from_iter(waiting.map(id_of));
            // One that is restored may cause the event of another.
            while let Some(fewer) = (0..orphans.len())
                .map(|index| [&orphans[..index], &orphans[index + 1..]].concat())
                .find(|ids| lacking(ids).is_some())
            {
                orphans = fewer;
            }
            lacking(&orphans)
        })
    }

    /// Returns `candidate` with fixed times for the faults that wait for a recovery. Returns `None` if
    /// it has none.
    fn without_waiting(&self, candidate: &Plan) -> Option<Plan> {
        let mut scenario = candidate.clone().into_written();
        let mut is_changed = false;
        for fault in &mut scenario.faults {
            let waits = fault
                .when
                .call_filter()
                .is_some_and(|filter| filter.during == Some(Period::Recovery));
            if let Some(fired) = self.run.fault(id_of(fault)).filter(|_| waits) {
                fault.when = When::At(Duration::from_micros(fired.at_ns / 1_000));
                is_changed = true;
            }
        }
        without(
            &Plan::try_from(scenario).ok().filter(|_| is_changed)?,
            |_| false,
        )
    }

    fn adopt(&mut self, plan: Plan, run: Arc<Observed>) {
        // An earlier part may now expose the violation.
        self.plan = plan.ending_with(run.exam);
        (self.faults, self.run) = (all_faults(&self.plan), run);
    }

    /// Adopts `candidate` if it fails, and returns whether it did.
    fn offer(&mut self, bench: &mut Bench<'_>, candidate: Option<Plan>) -> Result<bool, Halt> {
        let Some(plan) = candidate else {
            return Ok(false);
        };
        let run = bench.observe(plan.clone())?;
        let fails = run.fails();
        if fails {
            self.adopt(plan, run);
        } else {
            self.is_costly = run.is_costly();
        }
        Ok(fails)
    }

    /// Offers `candidate` under up to `limit` other timings. Returns the evidence against it if none
    /// fails.
    fn search(
        &mut self,
        bench: &mut Bench<'_>,
        candidate: Option<Plan>,
        limit: u64,
    ) -> Result<Option<Evidence>, Halt> {
        // Another fault refers to one that was removed.
        let Some(candidate) = candidate else {
            let runs = 0;
            let is_certain = false;
            return Ok(Some(Evidence { runs, is_certain }));
        };
        // A fault may serve only to set off the trigger of another.
        for variant in [Some(candidate.clone()), self.without_waiting(&candidate)] {
            if self.offer(bench, variant)? {
                return Ok(None);
            }
        }
        if self.is_rare {
            let runs = 1;
            let is_certain = false;
            return Ok(Some(Evidence { runs, is_certain }));
        }
        let Control { rate, failing } = control(bench, &self.plan)?;
        self.is_rare = self.is_costly && rate.failed == 0;
        let enough = enough_timings(rate, limit);
        let count = enough.unwrap_or(match rate.failed {
            failed if self.is_costly => failed as u64,
            0 => limit / 2,
            _ => limit,
        });
        // The timings that fail with the fault are the likeliest to fail without it.
        let numbers = failing.into_iter().chain(CONTROL_TIMINGS + 1..);
        for number in numbers.take(count as usize) {
            if self.offer(bench, Some(under(&candidate, number)))? {
                return Ok(None);
            }
        }
        Ok(Some(Evidence {
            runs: 1 + count as u32,
            is_certain: enough.is_some(),
        }))
    }

    /// Like [`Reduction::search`]. If the failure is rare, this also keeps the run as it is until the
    /// first changed fault, and varies only the timing of the rest, in which it may be frequent.
    fn insist(
        &mut self,
        bench: &mut Bench<'_>,
        candidate: Option<Plan>,
    ) -> Result<Option<Evidence>, Halt> {
        let evidence = self.search(bench, candidate.clone(), TIMINGS_MAX)?;
        let Some(Evidence {
            runs,
            is_certain: false,
        }) = evidence
        else {
            return Ok(evidence);
        };
        let Some(candidate) = candidate else {
            return Ok(evidence);
        };
        let changed = self
            .fired()
            .find(|fault| !all_faults(&candidate).contains(fault));
        let Some(changed) = changed.and_then(|fault| self.run.fault(id_of(fault))) else {
            return Ok(evidence);
        };
        let timings = Timings::After(SimTime(changed.at_ns.saturating_sub(1)));
        let mut tally = |plan: &Plan, count: u64, stop_at: bool| {
            let experiment = Experiment::from(plan.clone());
            let mut tally = Tally::default();
            for number in 1..=count {
                let fails = bench.fails(experiment.under(timings, number))?;
                tally.add(fails);
                if fails == stop_at {
                    break;
                }
            }
            Ok(tally)
        };
        let rate = tally(&self.plan, CONTROL_FAILURES as u64, false)?;
        let Some(count) = enough_timings(rate, TIMINGS_MAX) else {
            return Ok(evidence);
        };
        Ok(if tally(&candidate, count, true)?.none_failed() {
            Some(Evidence {
                runs: runs + count as u32,
                is_certain: true,
            })
        } else {
            evidence
        })
    }

    /// Returns the remaining classes that the failure needs beyond doubt.
    pub(super) fn certain_classes(&self) -> impl Iterator<Item = &'static str> {
        self.classes().filter(|class| {
            self.by_class
                .get(class)
                .is_some_and(|evidence| evidence.is_certain)
        })
    }

    /// Returns whether a fault besides a power loss may be harmless, for all the timings have shown.
    pub(super) fn has_doubts(&self) -> bool {
        let is_doubtful = |class| {
            self.by_class
                .get(class)
                .is_some_and(|evidence| !evidence.is_certain)
        };
        self.classes()
            .any(|class| class != POWER_LOSS && is_doubtful(class))
    }

    /// Adopts `candidate` if it fails, and then tests the doubtful classes again.
    pub(super) fn restart_from(
        &mut self,
        bench: &mut Bench<'_>,
        candidate: Option<Plan>,
    ) -> Result<bool, Halt> {
        if !self.offer(bench, candidate)? {
            return Ok(false);
        }
        self.by_class
            .retain(|class, evidence| evidence.is_certain || *class == POWER_LOSS);
        self.is_rare = false;
        self.try_shortcuts(bench)?;
        self.find_classes(bench).map(|()| true)
    }

    pub(super) fn has_power_loss(&self) -> bool {
        self.fired().any(|fault| class_of(fault) == POWER_LOSS)
    }

    /// Lists the needed, harmless and untested faults in `cause`.
    pub(super) fn describe_in(&self, cause: &mut Cause) {
        let redundant = self.redundant();
        for (fault, fired) in self
            .fired()
            .filter_map(|fault| Some((fault, self.run.fault(id_of(fault))?)))
        {
            let evidence = if redundant.contains(&fired.id) {
                // The latest fault of a class carries the doubt about all of them.
                self.by_id.get(&fired.id).or_else(|| {
                    let latest = self
                        .fired()
                        .rfind(|other| class_of(other) == class_of(fault));
                    let of_class = self.by_class.get(class_of(fault));
                    of_class.filter(|evidence| !evidence.is_certain && latest == Some(fault))
                })
            } else {
                self.by_class.get(class_of(fault))
            };
            let Some(&Evidence { runs, is_certain }) = evidence else {
                cause.untested.push(fired.id.clone());
                continue;
            };
            let function = (self.function.as_ref())
                .filter(|function| fault.fault.in_function(function).is_some());
            let mut text = function.map_or(fired.text.clone(), |function| {
                format!("stall threads in {function}")
            });
            if let Some(need) = self
                .planned
                .get(&fired.id)
                .filter(|need| **need != fault.fault.need())
            {
                let need = if *need == STOP { "graceful stop" } else { need };
                text += &format!(", in place of the planned {}", need.replace('-', " "));
            }
            if let Some(part) = ExamPart::of_fault(&fired.id) {
                text += &format!(", in the exam's part `{}`", part.name());
            }
            if own_restarts::is_stand_in(&fired.id) {
                text += ", in place of Squall's own restart";
            }
            cause.faults.push(NeededFault {
                id: fired.id.clone(),
                need: fault.fault.need().to_string(),
                text,
                at_ns: fired.at_ns,
                without: Trials { failed: 0, runs },
                is_certain,
            });
        }
        let is_gone =
            |id: &&String| self.run.fault(id).is_none() && ExamPart::of_fault(id).is_none();
        cause.harmless = self.original.iter().filter(is_gone).cloned().collect();
        cause.has_shortest_schedule = self.has_shortest_schedule;
        let has_kill = cause.faults.iter().any(|fault| fault.need == KILL);
        let was_stop =
            |fault: &NeededFault| fault.need == KILL && self.planned.get(&fault.id) == Some(&STOP);
        cause.any_restart = cause.faults.iter().any(was_stop);
        cause.kill_is_enough = self.had_power_loss && has_kill && !self.has_power_loss();
    }
}
