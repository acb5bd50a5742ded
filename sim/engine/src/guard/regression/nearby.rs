//! Varies the amount of work in a plan, and the moments of its faults.
//!
//! A change to a service's speed, thresholds or start-up time can move a bug out of a plan's reach
//! under every timing seed. The *variations* follow it. They are a fixed sequence, which starts with
//! those that most often succeed.

use crate::lab::experiment::{Experiment, Timings};
use squall_collections::DynSort;
use squall_history::{
    SeededStream,
    calls::{CallFilter, CallPoint, Callers, FileCall, Period, Side},
    stream,
};
use squall_scenario::{
    Party, Plan, ScheduledFault, Span, Trigger, When, WrittenPlan, faults,
    language::Part,
    requests::Resend,
    shrink::with_faults,
    with_total_loss,
    workloads::{Script, ScriptOp},
};
use std::time::Duration;

/// The number of the attempt that is the first variation.
pub(crate) const FIRST: u64 = 1 << 32;

/// The number of variations after which their kinds repeat, with other arguments.
pub(crate) const ROUND: u64 = KINDS.len() as u64;

/// The approximate cost of a variation, in attempts.
pub(crate) const COST: u64 = 3;

/// The number of operations beyond which a script is not repeated.
const OPS_MAX: usize = 5_000;

/// The longest `duration` that a plan can have.
const DURATION_MAX: Duration = Duration::from_secs(3600);

/// A kind of variation. Numbers are percentages of the plan's `duration`.
#[derive(Clone, Copy)]
enum Kind {
    /// Faults come a little later.
    Delay,
    /// Faults follow their triggers sooner, as they must if the service has become faster.
    Hasten,
    /// Everything starts some seconds later.
    Postpone,
    /// More work precedes the faults, which keep their distances.
    Prepend(u64),
    /// The faults spread over more work, and last longer.
    Stretch(u64),
    /// All times change, including those of scripts.
    Pace(u64),
    /// Triggers wait for other numbers of events.
    Recount,
    /// A crash follows this call, usually after a reply.
    Crash(FileCall),
    /// A crash follows this call before any other.
    CrashAtOnce(FileCall),
    /// A crash follows this call, or else a reply after a change to a file. It comes when a reply has
    /// had time to arrive, but a sync has not had time to complete.
    CrashInSync(Option<FileCall>),
}

const KINDS: [Kind; 24] = [
    Kind::Delay,
    Kind::Stretch(200),
    Kind::Crash(FileCall::Rename),
    Kind::Pace(200),
    Kind::CrashInSync(None),
    Kind::Prepend(250),
    Kind::Crash(FileCall::Truncate),
    Kind::Stretch(400),
    Kind::Postpone,
    Kind::Crash(FileCall::Remove),
    Kind::Recount,
    Kind::CrashInSync(Some(FileCall::Rename)),
    Kind::Pace(400),
    Kind::Crash(FileCall::Write),
    Kind::Stretch(800),
    Kind::Pace(50),
    Kind::Crash(FileCall::Sync),
    Kind::Crash(FileCall::Create),
    Kind::CrashInSync(Some(FileCall::Write)),
    Kind::CrashInSync(None),
    Kind::Hasten,
    Kind::CrashAtOnce(FileCall::Rename),
    Kind::CrashAtOnce(FileCall::Truncate),
    Kind::CrashAtOnce(FileCall::Remove),
];

/// A plan that is near another one.
#[derive(Clone)]
pub(crate) struct Variation {
    pub(crate) plan: Plan,
    /// The difference, as words that follow "with".
    pub(crate) about: String,
}

/// Returns true if the faults of the variation `index` wait for the same events as the plan's.
pub(crate) fn keeps_triggers(index: u64) -> bool {
    !matches!(
        KINDS[(index % ROUND) as usize],
        Kind::Crash(_) | Kind::CrashInSync(_) | Kind::CrashAtOnce(_)
    )
}

/// Returns the variation `index` of `plan`.
pub(crate) fn variation(plan: &Plan, index: u64) -> Variation {
    let rng = &mut stream(index, "a variation of a regression");
    let mut scenario = plan.clone().into_written();
    let is_first = index < ROUND;
    if let Some(resend) = plan.resend().filter(|resend| resend.request.is_some()) {
        let varied = resend.variation(index, plan.may_kill_in_request());
        return with_requests(plan, varied, index);
    }
    if plan.runs_test() && move_holds(&mut scenario, index) {
        return finish(plan, scenario, "holds at nearby places".to_string(), index);
    }
    let drawn = |percent: u64, rng: &mut SeededStream| {
        if is_first || percent < 100 {
            percent
        } else {
            rng.in_range(50 + percent / 2..=percent * 5 / 4)
        }
    };
    let about = match KINDS[(index % ROUND) as usize] {
        Kind::Delay => {
            let millis = if is_first { 100 } else { 2 << rng.below(9) };
            delay(&mut scenario, Duration::from_millis(millis));
            "a later fault".to_string()
        }
        Kind::Hasten => {
            hasten(
                &mut scenario,
                if is_first { 0 } else { rng.in_range(10..=70) },
            );
            "an earlier fault".to_string()
        }
        Kind::CrashAtOnce(call) => {
            move_crash(&mut scenario, Some(call), Duration::ZERO, is_first, rng)
                .unwrap_or_else(|| pace(&mut scenario, rng.in_range(25..=90)))
        }
        Kind::Postpone => {
            let by = Duration::from_secs(if is_first { 5 } else { 1 << rng.below(5) });
            edit_scripts(&mut scenario, |_, ops| {
                ops.iter_mut().for_each(|op| op.at += by)
            });
            postpone(&mut scenario, by, |_| true);
            scenario.delay_steps(by);
            "a later start".to_string()
        }
        Kind::Prepend(percent) => prepend(&mut scenario, drawn(percent, rng)),
        Kind::Stretch(percent) => stretch(&mut scenario, drawn(percent, rng)),
        Kind::Pace(percent) => pace(&mut scenario, drawn(percent, rng)),
        Kind::Recount => {
            for fault in &mut scenario.faults {
                if let When::On(Trigger { count, .. }) = &mut fault.when {
                    let scaled = u64::from(*count) * rng.in_range(50..=300);
                    *count = scaled.div_ceil(100).min(1_000_000) as u32;
                }
            }
            scenario.edit_steps(|step| {
                if let Some(wait) = &mut step.wait {
                    let scaled = u64::from(wait.count) * rng.in_range(50..=300);
                    wait.count = scaled.div_ceil(100).min(1_000_000) as u32;
                }
            });
            stretch(&mut scenario, 300)
        }
        Kind::Crash(call) => {
            let millis = match call {
                FileCall::Write | FileCall::Sync => 0,
                _ if is_first => 30,
                _ => *rng.pick(&[0, 0, 3, 10, 100]),
            };
            move_crash(
                &mut scenario,
                Some(call),
                Duration::from_millis(millis),
                is_first,
                rng,
            )
            .unwrap_or_else(|| prepend(&mut scenario, rng.in_range(105..=200)))
        }
        Kind::CrashInSync(call) => {
            let arrival = scenario.cluster.network.latency.0.max + Duration::from_millis(1);
            match move_crash(&mut scenario, call, arrival, is_first, rng) {
                Some(about) => {
                    let sync = &mut scenario.cluster.disk.sync.0;
                    *sync = Span::fixed(sync.max.max(2 * arrival));
                    about + " and a slow disk"
                }
                None => prepend(&mut scenario, rng.in_range(105..=200)),
            }
        }
    };
    if (is_first && !keeps_triggers(index)) || rng.ratio(1, 2) {
        expose_losses(&mut scenario, rng);
    }
    finish(plan, scenario, about, index)
}

/// Follows the places of a test's holds through a change to their functions. Returns false if the
/// plan lists none.
fn move_holds(plan: &mut WrittenPlan, index: u64) -> bool {
    let step = (index % ROUND) as i64;
    let distance = if step % 2 == 0 {
        step / 2 + 1
    } else {
        -step / 2 - 1
    };
    let mut has_moved = false;
    for scheduled in &mut plan.faults {
        if let Some(fault) = scheduled.fault.with_moved_places(distance) {
            scheduled.fault = fault;
            has_moved = true;
        }
    }
    has_moved
}

/// Returns `plan` with `factor` times the work, under the timing of the variation `index`.
pub(crate) fn longer(plan: &Plan, factor: u64, index: u64) -> Variation {
    let mut scenario = plan.clone().into_written();
    // A fix often merges calls, so that the plan's own is no longer reached.
    if let Some(resend) = plan.resend().filter(|resend| resend.request.is_some()) {
        return with_requests(plan, resend.earlier(factor - 1), index);
    }
    let about = match index % 2 {
        0 => stretch(&mut scenario, 100 * factor),
        _ => prepend(&mut scenario, 100 * factor),
    };
    finish(plan, scenario, about, index)
}

/// Returns `plan` with another interruption, under the timing of the variation `index`.
pub(crate) fn with_requests(plan: &Plan, resend: Resend, index: u64) -> Variation {
    let scenario = plan.clone().into_written();
    let about = resend.describe_interruption();
    finish(plan, scenario.with_resend(resend), about, index)
}

/// Gives `changed` its timing. If it is not a valid plan, `plan` takes its place.
fn finish(plan: &Plan, changed: WrittenPlan, about: String, index: u64) -> Variation {
    let (plan, about) = match validated(changed) {
        Some(changed) => (changed, about),
        None => (plan.clone(), "another timing".to_string()),
    };
    let timed = Experiment::from(plan).under(Timings::Whole, FIRST + index);
    let plan = timed.plan;
    Variation { plan, about }
}

/// Returns an edited plan if it is still valid.
pub(crate) fn validated(edited: WrittenPlan) -> Option<Plan> {
    let plan = Plan::try_from(edited).ok()?;
    with_faults(&plan, |_| true).filter(|varied| varied.duration <= DURATION_MAX)
}

/// Returns true if the fault ends processes without warning.
pub(crate) fn is_crash(fault: &ScheduledFault) -> bool {
    ["kill", "disk-lose-unsynced", "disk-torn-write"].contains(&fault.fault.kind())
}

fn scaled(time: Duration, percent: u64) -> Duration {
    Duration::from_micros((time.as_micros() as u64 * percent).div_ceil(100))
}

/// Returns the fault's time, or the start of the period in which its trigger counts.
fn start(fault: &ScheduledFault) -> Option<Duration> {
    match fault.when {
        When::At(at) => Some(at),
        When::On(trigger) => trigger.within.map(|within| within.min),
        When::Between(_) | When::Every { .. } => None,
    }
}

/// Returns the index of the fault that probably fires last.
fn last_fault(plan: &WrittenPlan) -> Option<usize> {
    let order = |index: &usize| start(&plan.faults[*index]).unwrap_or(plan.duration / 2);
    (0..plan.faults.len()).max_by_key(order)
}

fn map_times(fault: &mut ScheduledFault, map: impl Fn(Duration) -> Duration) {
    match &mut fault.when {
        When::At(at) => *at = map(*at),
        When::On(Trigger {
            within: Some(span), ..
        }) => {
            span.min = map(span.min);
            span.max = map(span.max);
        }
        When::On(_) | When::Between(_) | When::Every { .. } => {}
    }
}

fn postpone(plan: &mut WrittenPlan, by: Duration, moves: impl Fn(&ScheduledFault) -> bool) {
    let faults = plan.faults.iter_mut().filter(|fault| moves(fault));
    faults.for_each(|fault| map_times(fault, |at| at + by));
    plan.duration += by;
}

fn delay(plan: &mut WrittenPlan, by: Duration) {
    match last_fault(plan).map(|index| &mut plan.faults[index].when) {
        Some(When::At(at)) => *at += by,
        Some(When::On(trigger)) => trigger.after = Span::fixed(trigger.after.min + by),
        Some(When::Between(_) | When::Every { .. }) | None => {}
    }
    plan.duration += 2 * by;
}

/// Shortens the delay of the last trigger to `percent`. The fault still follows the trigger's call.
fn hasten(plan: &mut WrittenPlan, percent: u64) {
    let Some(fault) = last_fault(plan).map(|index| &mut plan.faults[index]) else {
        return;
    };
    let filter = fault.when.call_filter().cloned();
    if let When::On(trigger) = &mut fault.when
        && !trigger.after.min.is_zero()
    {
        trigger.after = Span::fixed(scaled(trigger.after.min, percent));
        if let Some(mut filter) = filter
            && let CallPoint::File(side, _) = &mut filter.point
        {
            *side = Side::After;
            trigger.event = filter.into_event();
        }
    }
}

fn prepend(plan: &mut WrittenPlan, percent: u64) -> String {
    let extra = scaled(plan.duration, percent - 100);
    repeat_scripts(plan, extra);
    postpone(plan, extra, |_| true);
    plan.delay_steps(extra);
    format!("{} times the work", percent as f64 / 100.0)
}

fn stretch(plan: &mut WrittenPlan, percent: u64) -> String {
    repeat_scripts(plan, scaled(plan.duration, percent - 100));
    scale_faults(plan, percent);
    format!("{} times the work", percent as f64 / 100.0)
}

fn pace(plan: &mut WrittenPlan, percent: u64) -> String {
    edit_scripts(plan, |_, ops| {
        ops.iter_mut().for_each(|op| op.at = scaled(op.at, percent))
    });
    for fault in &mut plan.faults {
        if let When::On(trigger) = &mut fault.when {
            trigger.after = Span::fixed(scaled(trigger.after.min, percent));
        }
    }
    scale_faults(plan, percent);
    format!("its times multiplied by {}", percent as f64 / 100.0)
}

/// Scales the starts and the lengths of the faults, and the plan's duration.
fn scale_faults(plan: &mut WrittenPlan, percent: u64) {
    for fault in &mut plan.faults {
        map_times(fault, |at| scaled(at, percent));
        fault.fault.parts(&mut |key, part| {
            if let ("for" | "restart_after", Part::Span(span)) = (key, part) {
                *span = Span::fixed(scaled(span.min, percent).min(DURATION_MAX));
            }
        });
    }
    let default = plan.liveness.within;
    plan.edit_steps(|step| {
        let timeout = scaled(step.timeout.unwrap_or(default), percent);
        step.timeout = step.wait.map(|_| timeout.min(DURATION_MAX));
        step.after = Span::fixed(scaled(step.after.min, percent).min(DURATION_MAX));
    });
    plan.duration = scaled(plan.duration, percent);
}

fn edit_scripts(plan: &mut WrittenPlan, edit: impl Fn(&Script, &mut Vec<ScriptOp>)) {
    for workload in &mut plan.workloads {
        if let Some(script) = workload.as_any().downcast_ref::<Script>() {
            let mut edited = script.clone();
            edit(script, &mut edited.ops.all);
            *workload = Box::new(edited);
        }
    }
}

/// Splits a value into the number with which it starts, or else 0, and the rest.
fn split_value(value: &str) -> (u64, &str) {
    let digits = value.bytes().take(15).take_while(u8::is_ascii_digit);
    let (number, rest) = value.split_at(digits.count());
    (number.parse().unwrap_or(0), rest)
}

/// Delays the scripts by `extra`, and fills that time with copies of them. Checkers need unique
/// values, so each copy has its own.
fn repeat_scripts(plan: &mut WrittenPlan, extra: Duration) {
    let period = plan.duration;
    let mut highest = 0;
    let workloads = plan.workloads.iter();
    for script in workloads.filter_map(|workload| workload.as_any().downcast_ref::<Script>()) {
        for line in &script.ops.all {
            (script.ops.lines.renamed)(&line.op, &mut |value| {
                let (number, _) = split_value(value);
                highest = highest.max(number);
            });
        }
    }
    let step = (highest + 1).next_multiple_of(1000);
    edit_scripts(plan, |script, ops| {
        let needed = extra.as_micros().div_ceil(period.as_micros().max(1)) as usize;
        let copies = needed.min(OPS_MAX / ops.len().max(1)) as u32;
        let copy = |number: u32, line: &ScriptOp| {
            let op = (script.ops.lines.renamed)(&line.op, &mut |value| {
                let (own, rest) = split_value(value);
                if number > 0 {
                    *value = format!("{}{rest}", own + u64::from(number) * step);
                }
            });
            let client = line.client;
            let at = (line.at + extra).checked_sub(period * number)?;
            Some(ScriptOp { client, at, op })
        };
        ops.clear();
        for number in (0..=copies).rev() {
            ops.extend(script.ops.all.iter().filter_map(|op| copy(number, op)));
        }
    });
}

/// Makes a crash wait for `call` and a delay, and adds the work that a rare call needs. Returns `None` if the
/// plan has no crash of a program.
fn move_crash(
    plan: &mut WrittenPlan,
    call: Option<FileCall>,
    after: Duration,
    is_first: bool,
    rng: &mut SeededStream,
) -> Option<String> {
    plan.profile().binary.as_ref()?;
    let duration = plan.duration;
    let mut crashes = Vec::from_iter((0..plan.faults.len()).filter(|i| is_crash(&plan.faults[*i])));
    crashes.dyn_sort_by_key(|index| start(&plan.faults[*index]));
    if !is_first {
        rng.shuffle(&mut crashes);
    }
    let index = crashes.pop()?;
    let own = start(&plan.faults[index]).unwrap_or(duration);
    let earlier = plan.faults.iter().filter_map(start).filter(|at| *at < own);
    let from = scaled(own, rng.in_range(20..=100)).max(earlier.max().unwrap_or_default());

    let is_frequent = matches!(call, None | Some(FileCall::Write | FileCall::Sync));
    let extra = duration * if is_frequent { 1 } else { 3 };
    repeat_scripts(plan, extra);
    postpone(plan, extra, |other| start(other) > Some(own));

    plan.outlast_steps();

    let mut filter = CallFilter::new(match call {
        Some(call) => CallPoint::File(Side::After, call),
        None => CallPoint::Reply(Side::After),
    });
    filter.path = call.is_none().then(|| "**".to_string());
    let within = plan.duration;
    let crash = &mut plan.faults[index];
    let during = crash.when.call_filter().and_then(|filter| filter.during);
    filter.during = during.or(Some(Period::Service));
    if let [Party::Node(node)] = faults::named(&*crash.fault)[..] {
        filter.on = Some(Callers::Node(node));
    }
    let about = format!("the crash at `{}`", filter.point);
    crash.when = When::On(Trigger {
        event: filter.into_event(),
        count: 1,
        after: Span::fixed(after),
        repeat: 1,
        within: Some(Span {
            min: from,
            max: within,
        }),
    });
    Some(about)
}

/// Makes the last power loss undo all that it can. A script may overwrite what was lost without
/// reading it, so the node sometimes stays down until the final reads.
fn expose_losses(plan: &mut WrittenPlan, rng: &mut SeededStream) {
    let Some(index) = last_fault(plan).filter(|index| is_crash(&plan.faults[*index])) else {
        return;
    };
    let own = &plan.faults[index].fault;
    let mut fault = with_total_loss(plan.profile(), &**own).unwrap_or_else(|| own.clone());
    if plan
        .workloads
        .iter()
        .any(|workload| workload.last_at().is_some())
        && rng.ratio(1, 2)
    {
        let mut leaner = fault.leaner().into_iter();
        let restarts = |fault: &dyn faults::Fault| fault.to_yaml().get("restart_after").is_some();
        let down = leaner.find(|candidate| restarts(&*fault) && !restarts(&**candidate));
        fault = down.unwrap_or(fault);
    }
    plan.faults[index].fault = fault;
}
