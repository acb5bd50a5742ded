//! `squall explain`: finds what a failure needs by rerunning its plan with one change at a time, under several timing seeds.

mod faults;
mod lab;

use self::lab::{Lab, Narrowed, TRIALS_FOR_CLAIM, narrowed};
use crate::{
    commands::shrink::{Wanted, broken, earliest, fresh},
    terminal::{Progress, show},
};
use squall_engine::{
    Error, Exit, Systems,
    artifacts::smallest_plan_path,
    bundle::RunInput,
    isolate::Job,
    run::{CheckedRun, run_once},
    scenario::load_plan,
    trials::TraceResponse,
};
use squall_history::{CompletedOp, EffectChange, EffectResult, EntryKind, OpEnd, SimTime, View};
use squall_judge::every;
use squall_report::CommandLine;
use squall_run::{Otherwise, Spared};
use squall_scenario::{Plan, shrink::cut_off};
use std::{collections::BTreeSet, path::PathBuf, sync::atomic::Ordering, time::Duration};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// A report directory (its plan.min.yaml, or else its plan.yaml), or a plan
    plan: PathBuf,
    /// How much CPU time it may take; a bare number is seconds
    #[arg(long, value_name = "TIME", default_value = "120s", value_parser = squall_input::units::budget)]
    budget: Duration,
    /// How many runs execute in parallel
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..=64))]
    jobs: u64,
}

/// How often the world is drawn anew from a moment on.
const DRAWN_ANEW: u64 = 12;

/// So long after the violation, whoever sees it has seen it.
const AFTER: Duration = Duration::from_millis(50);

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    let interrupted = squall_engine::interrupt::flag();
    let given = RunInput::open(&args.plan)?;
    let path = smallest_plan_path(&given.path)?;
    let name = given.display_name(&path);
    let plan = load_plan(&path, systems)?;
    let judged = run_once(&plan, systems)?;
    let Some((wanted, at)) = earliest(&judged) else {
        return Err(Error::Usage(format!(
            "{name} does not fail: there is nothing to explain"
        )));
    };
    let mut lab = Lab {
        systems,
        wanted: wanted.clone(),
        jobs: args.jobs as usize,
        runs: 1,
        spent: judged.report.cpu_s,
        budget: args.budget.as_secs_f64(),
        share: 0.7,
        interrupted,
        progress: Progress::new(),
    };
    let is_shrunk = path.file_name().is_some_and(|file| file == "plan.min.yaml");
    // `replay` takes the original plan from an exported file.
    let is_in_archive = name != path.display().to_string();
    let which = match (is_shrunk, given.path.is_dir()) {
        (true, _) if is_in_archive => " (its shrunk plan, plan.min.yaml)",
        (true, _) => " (the shrunk plan)",
        (false, true) => " (the original plan: this run has not been shrunk)",
        (false, false) => "",
    };
    println!("Plan: {}{which}", flat(&name));
    println!(
        "{} fails at {at}: {}",
        wanted.checker,
        summary(&judged, &wanted)
    );
    answer(&mut lab, &plan, &judged)?;
    let (worlds, tally) = lab.worlds(&plan);
    match (tally.of, worlds.len() < TRIALS_FOR_CLAIM) {
        (0, _) => println!("\nNo other timing seed was tried."),
        (_, true) => println!(
            "\nIt reproduces with {tally} other timing seeds, too rarely to rank the faults reliably."
        ),
        (_, false) => println!("\nIt reproduces with {tally} other timing seeds."),
    }
    faults::print(&mut lab, &plan, &worlds);
    hit(&mut lab, &plan, &worlds, &judged);
    // What is left is enough to find the moment.
    lab.share = 1.0;
    let certain = certain_from(&mut lab, &plan, at);
    let closed = match (interrupted.load(Ordering::Relaxed), lab.is_closed()) {
        (true, _) => " (interrupted: the results are partial)",
        (false, true) => " (the budget is spent: raise --budget for more)",
        (false, false) => "",
    };
    println!(
        "\n{} run{}, {:.1} CPU-seconds{closed}",
        lab.runs,
        if lab.runs == 1 { "" } else { "s" },
        lab.spent
    );
    if let Some((from, to)) = certain {
        let (note, plan) = if is_shrunk && is_in_archive {
            (", unpack the file and run", "plan.min.yaml")
        } else {
            ("", name.as_str())
        };
        println!(
            "To see the messages of that interval{note}:\n  {}",
            CommandLine::replay(plan).option("--trace", format!("{from}..{to}"))
        );
    }
    Ok(if interrupted.load(Ordering::Relaxed) {
        Exit::Interrupted
    } else {
        Exit::Ok
    })
}

fn summary(judged: &CheckedRun, wanted: &Wanted) -> String {
    broken(judged)
        .find(|(name, _)| *name == wanted.checker)
        .map(|(_, witness)| flat(&witness.summary))
        .unwrap_or_default()
}

/// On one line, and harmless for a terminal.
fn flat(text: &str) -> String {
    text.chars()
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect()
}

/// What led to the last answer that shows the failure, message by message.
fn answer(lab: &mut Lab<'_>, plan: &Plan, judged: &CheckedRun) -> Result<(), Error> {
    let Some((_, witness)) = broken(judged).find(|(name, _)| *name == lab.wanted.checker) else {
        return Ok(());
    };
    let view = View::new(&judged.run.history);
    let answered = |op: &CompletedOp| {
        if let OpEnd::Ok(at, answer) = &op.end {
            Some((*at, op.clone(), answer.to_string()))
        } else {
            None
        }
    };
    let ops = view.ops().iter().filter(|op| witness.ops.contains(&op.id));
    let Some((at, op, answer)) = ops
        .filter_map(answered)
        .max_by_key(|(at, ..)| *at)
        .filter(|_| !lab.is_closed())
    else {
        return Ok(());
    };
    let traced = TraceResponse {
        client: op.client,
        window: (op.invoked, at),
    }
    .run(plan, lab.systems)?;
    lab.spent += traced.cpu_s;
    lab.runs += 1;
    let Some(messages) = traced.text else {
        return Ok(());
    };
    println!(
        "\n{} sent `{}` and received `{}`. These messages led to the response:",
        op.client,
        flat(&op.ask.to_string()),
        flat(&answer)
    );
    show(&messages);
    if traced.is_local {
        println!("The response did not wait for another node or for a disk.");
    }
    Ok(())
}

/// Whom faults hit in the run, and what becomes of it if they spare one of these.
fn hit(lab: &mut Lab<'_>, plan: &Plan, worlds: &[u64], judged: &CheckedRun) {
    let mut all = BTreeSet::new();
    for entry in &judged.run.history {
        let EntryKind::Effect(effect) = &entry.what else {
            continue;
        };
        if matches!(
            effect.result,
            EffectResult::Stopped
                | EffectResult::NoTarget
                | EffectResult::Spared
                | EffectResult::Refused
        ) {
            continue;
        }
        if let EffectChange::Cut { links }
        | EffectChange::Shape { links, .. }
        | EffectChange::ResetConnections { links, .. } = &effect.change
        {
            all.extend(
                links
                    .iter()
                    .map(|(a, b)| Spared::Link(*a.min(b), *a.max(b))),
            );
        }
        all.extend(effect.on.iter().map(|party| Spared::Party(*party)));
    }
    // Who is hit in another world may be another one, where faults are aimed at roles: its own counts.
    let own = &worlds[..1];
    let matters: Vec<Spared> = all
        .iter()
        .copied()
        .filter(|spared| {
            let otherwise = Otherwise {
                spared: Some(*spared),
                ..Default::default()
            };
            let trials: Vec<_> = own
                .iter()
                .map(|world| (plan.with_world_seed(*world), otherwise))
                .collect();
            lab.tally(&trials).never()
        })
        .collect();
    if !all.is_empty() {
        let named: Vec<String> = matters.iter().map(ToString::to_string).collect();
        let needed = match &named[..] {
            _ if lab.is_closed() => "the budget ran out before all of them were tested".to_string(),
            [] => "no single one of them is needed".to_string(),
            [one] => format!("the failure needs the fault on {one}"),
            all => format!("the failure needs the fault on all of {}", all.join(", ")),
        };
        println!(
            "\nFaults hit {}. With this timing seed, {needed}.",
            count(&all)
        );
    }
}

fn count(all: &BTreeSet<Spared>) -> String {
    let links = all
        .iter()
        .filter(|spared| matches!(spared, Spared::Link(..)))
        .count();
    let s = |n: usize| if n == 1 { "" } else { "s" };
    let hosts = all.len() - links;
    match (hosts, links) {
        (0, links) => format!("{links} link{}", s(links)),
        (hosts, 0) => format!("{hosts} host{}", s(hosts)),
        (hosts, links) => format!("{hosts} host{} and {links} link{}", s(hosts), s(links)),
    }
}

/// From when on it is certain, until when the world's luck plays a part, and between which two moments the harm is done.
fn certain_from(lab: &mut Lab<'_>, plan: &Plan, at: SimTime) -> Option<(SimTime, SimTime)> {
    // To end later than it does would be another plan.
    let end = (at + AFTER).min(SimTime(0) + plan.duration);
    // What comes to an end then is healed, and read once more. In other worlds it may fail at other times: its own counts.
    let healed = |from: SimTime| {
        let changed = cut_off(plan, from.since(SimTime(0)).max(Duration::from_millis(1)));
        changed
            .map(|changed| (changed, Otherwise::default()))
            .into_iter()
            .collect::<Vec<_>>()
    };
    println!(
        "\nEnding the plan early and healing everything (one run each, with this timing seed):"
    );
    let seen = narrowed(lab, (SimTime(0), end), true, &healed);
    let harm = match seen {
        Narrowed::Never => {
            println!("The failure is not visible without the later part of the plan.");
            None
        }
        // What is as early as that is no moment of its own.
        Narrowed::Always | Narrowed::Between(SimTime(0), _) => {
            println!(
                "It fails even if the plan ends at once: startup and the final reads are enough."
            );
            done_by_answers(lab, plan, (SimTime(0), SimTime(0)), at)
        }
        Narrowed::Between(open, certain) => {
            println!(
                "From {certain} on, ending the plan no longer prevents the failure in this run."
            );
            done_by_answers(lab, plan, (open, certain), at)
        }
        Narrowed::Open(open, certain) => {
            println!(
                "Ending the plan stops helping between {open} and {certain}; the budget ran out before that was narrowed down."
            );
            None
        }
    };
    // Faults that come later may bring about another failure of the same kind. Where this one is seen without them, they are left out.
    let sooner = cut_off(plan, end.since(SimTime(0))).filter(|_| !matches!(seen, Narrowed::Never));
    let plan = sooner.as_ref().unwrap_or(plan);
    let drawn_anew = |from: SimTime| {
        let otherwise = |i| Otherwise {
            drawn_anew: Some((from, fresh(i))),
            ..Default::default()
        };
        (1..=DRAWN_ANEW)
            .map(|i| (plan.clone(), otherwise(i)))
            .collect::<Vec<_>>()
    };
    if !lab.is_closed() {
        println!(
            "\nRe-randomizing latencies, disks and timeouts from a given time on (runs that fail):"
        );
        match narrowed(lab, (SimTime(0), at), false, &drawn_anew) {
            Narrowed::Never => {}
            Narrowed::Always => println!(
                "Timing does not seem to matter: all {DRAWN_ANEW} re-randomized runs fail."
            ),
            Narrowed::Between(_, fixed) => {
                println!(
                    "Timing stops mattering at {fixed}: all {DRAWN_ANEW} runs re-randomized from then on fail."
                )
            }
            Narrowed::Open(open, fixed) => {
                println!("Timing stops mattering between {open} and {fixed}.")
            }
        }
    }
    harm
}

/// Between which two moments the harm is done. It may have become `certain` only since somebody waits for an answer: then that does it.
fn done_by_answers(
    lab: &mut Lab<'_>,
    plan: &Plan,
    certain: (SimTime, SimTime),
    at: SimTime,
) -> Option<(SimTime, SimTime)> {
    let left = |at: SimTime| {
        let ends = at
            .since(SimTime(0))
            .min(plan.duration)
            .max(Duration::from_millis(1));
        let otherwise = Otherwise {
            clients_leave: Some(at),
            ..Default::default()
        };
        cut_off(plan, ends)
            .map(|changed| (changed, otherwise))
            .into_iter()
            .collect::<Vec<_>>()
    };
    // To a checker that looks at nodes, clients that are gone may look like clients that nobody serves.
    let own = lab.systems.get(&plan.system).ok()?.checkers();
    let later =
        if every(own).any(|checker| checker.name == lab.wanted.checker && checker.client_side) {
            println!("\nAlso stopping all clients at that time (one run each):");
            narrowed(lab, (certain.1, at + AFTER), true, &left)
        } else {
            Narrowed::Always
        };
    let (open, done) = match later {
        Narrowed::Always => certain,
        Narrowed::Between(open, done) => (open, done),
        Narrowed::Open(open, done) => {
            println!(
                "The damage occurs between {open} and {done}; the budget ran out before that was narrowed down."
            );
            return None;
        }
        Narrowed::Never => return None,
    };
    // What every run does from the beginning on has no moment.
    if done == SimTime(0) {
        return None;
    }
    println!("The damage occurs between {open} and {done}.");
    Some((open, done))
}
