//! `squall shrink`: the smallest plan that still fails in the same way.
//!
//! A candidate is taken when the same checker fails with the same kind of witness, and not by the luck of
//! one world seed: the plan is made steadier on the way, and whatever is taken then must fail under as many
//! of sixteen world seeds as it does, but one.

mod errors;
mod runner;

use errors::CandidateErrors;
use runner::Runner;
pub(crate) use runner::in_parallel;
use squall_engine::{
    Error, Exit, Systems,
    isolate::Job,
    process::this_program,
    run::{CheckedRun, run_once},
};
use squall_engine::{
    artifacts::plan_path,
    scenario::load_plan,
    trials::{SaveTraced, Violation},
};
use squall_history::{SimTime, stream};
use squall_judge::{Verdict, Witness};
use squall_report::fingerprint;
use squall_scenario::{
    Expect, Plan,
    shrink::{Oracle, Weight, shrink},
};
use std::{
    fs,
    path::PathBuf,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// A report directory, or a plan
    plan: PathBuf,
    /// How much CPU time it may take; a bare number is seconds
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = squall_input::units::budget)]
    budget: Duration,
    /// How many candidates are tried side by side
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..=64))]
    jobs: u64,
    /// Where the small plan goes (plan.min.yaml beside the plan)
    #[arg(long)]
    out: Option<PathBuf>,
    /// Whether the summary goes to stderr, because stdout belongs to the calling command.
    #[arg(skip)]
    to_stderr: bool,
}

impl Args {
    /// The defaults for one directory, when another command shrinks it.
    pub(crate) fn of(plan: PathBuf) -> Args {
        Args {
            plan,
            budget: Duration::from_secs(60),
            jobs: 2,
            out: None,
            to_stderr: true,
        }
    }
}

/// How many world seeds candidates are held against.
const TRIALS: usize = 16;

/// How many world seeds say how lucky a plan has to be.
const FRESH: u64 = 20;

/// Beside a plan that was shrunk: the run of the smallest one.
pub(crate) const SMALL: &str = "small";

/// Of its last so many seconds all messages are shown.
const MESSAGES: Duration = Duration::from_secs(10);

/// What a plan fails by: the checker, and its kind of witness.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Wanted {
    pub(crate) checker: &'static str,
    pub(crate) kind: &'static str,
}

/// The seed of another world: always the same ones.
pub(crate) fn fresh(i: u64) -> u64 {
    stream(i, "a fresh world seed").bits() >> 1
}

/// The promises that a run broke, each with the checker that says so.
pub(crate) fn broken(judged: &CheckedRun) -> impl Iterator<Item = (&'static str, &Witness)> {
    judged.report.verdicts.iter().filter_map(|(name, v)| {
        if let Verdict::Invalid(w) = v {
            Some((*name, &**w))
        } else {
            None
        }
    })
}

/// What the run fails by first: the rest may follow from that.
pub(crate) fn earliest(judged: &CheckedRun) -> Option<(Wanted, SimTime)> {
    let (checker, witness) = broken(judged).min_by_key(|(_, witness)| witness.at)?;
    Some((
        Wanted {
            checker,
            kind: witness.kind,
        },
        witness.at,
    ))
}

/// What the run fails by: what its scenario expects if that is among it, else the most telling.
pub(crate) fn wanted(plan: &Plan, judged: &CheckedRun) -> Option<(Wanted, SimTime)> {
    let expected = if let Expect::Violation { checker, .. } = &plan.expect {
        Some(checker.as_str())
    } else {
        None
    };
    let telling = fingerprint(&judged.report.verdicts);
    let chosen = broken(judged)
        .find(|(name, _)| Some(*name) == expected)
        .or_else(|| {
            broken(judged)
                .find(|(name, w)| telling.as_deref() == Some(format!("{name}/{}", w.kind).as_str()))
        })?;
    Some((
        Wanted {
            checker: chosen.0,
            kind: chosen.1.kind,
        },
        chosen.1.at,
    ))
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    shrink_until(args, systems, squall_engine::interrupt::flag())
}

/// The same, until somebody interrupts it: what was found so far is written then.
pub(crate) fn shrink_until(
    args: &Args,
    systems: &Systems,
    interrupted: &AtomicBool,
) -> Result<Exit, Error> {
    if args.out.is_none()
        && !args.plan.is_dir()
        && args.plan.file_name().is_none_or(|name| name != "plan.yaml")
    {
        // Beside a scenario it would be found by sweeps, under the same name.
        return Err(Error::Usage(format!(
            "{} is not in a report directory: say --out where the small plan goes",
            args.plan.display()
        )));
    }
    let path = plan_path(&args.plan);
    let plan = load_plan(&path, systems)?;
    // The first run is made in this process, and a sweep shrinks one failure after another.
    static HAS_RUN: AtomicBool = AtomicBool::new(false);
    if args.to_stderr
        && HAS_RUN.swap(true, Ordering::Relaxed)
        && !systems.get(&plan.system)?.may_share_process()
    {
        let status = this_program()
            .args(["shrink", "--"])
            .arg(&args.plan)
            .stdout(std::io::stderr())
            .status()
            .map_err(Error::io(&path))?;
        return Ok(if status.success() {
            Exit::Ok
        } else {
            Exit::Harness
        });
    }
    let judged = run_once(&plan, systems)?;
    let Some((wanted, at)) = wanted(&plan, &judged) else {
        return Err(Error::Usage(format!(
            "{} does not fail: there is nothing to shrink",
            path.display()
        )));
    };
    let (errors, violation) = (
        CandidateErrors::default(),
        Violation::new(wanted.checker, wanted.kind),
    );
    let fails = |plan: &Plan, world: u64| {
        errors
            .attempt(&plan.with_world_seed(world), |plan| {
                violation.is_in_candidate(plan, systems)
            })
            .unwrap_or_default()
    };
    let worlds = std::iter::once(plan.world_seed())
        .chain((1_001..).take(TRIALS - 1).map(fresh))
        .collect();
    let mut runner = Runner::new(
        &fails,
        worlds,
        (
            args.budget.as_secs_f64() - judged.report.cpu_s,
            args.jobs as usize,
        ),
        interrupted,
    );
    let replay = |plan: &Plan, world: u64| {
        errors.attempt(&plan.with_world_seed(world), |plan| {
            violation.locate(plan, systems)
        })?
    };
    runner.replay = Some(&replay);
    let small = shrink(&plan, &judged.run.history, at, &mut runner);
    let (runs, spent, stopped) = (
        runner.runs + 1,
        runner.spent + judged.report.cpu_s,
        runner.is_spent(),
    );
    let small = small.with_world_seed(runner.home(&small));
    // Whoever interrupts it waits for no more runs.
    let was_interrupted = interrupted.load(Ordering::Relaxed);
    let luck: Option<Vec<bool>> = (!was_interrupted).then(|| {
        in_parallel(
            &(1..=FRESH).map(fresh).collect::<Vec<_>>(),
            args.jobs as usize,
            |world| fails(&small, *world).0,
        )
    });
    runner.progress.clear();
    let lucky = luck.map_or("it was not tried how many".to_string(), |luck| {
        luck.iter().filter(|failed| **failed).count().to_string()
    });

    let out = args
        .out
        .clone()
        .unwrap_or_else(|| path.with_file_name("plan.min.yaml"));
    let (before, after) = (Weight::of(&plan), Weight::of(&small));
    let text = format!(
        "{}{}",
        comments(&plan, &wanted, &judged, &lucky),
        small.to_yaml_text()
    );
    let partial = out.with_extension("partial");
    fs::write(&partial, text)
        .and_then(|()| fs::rename(&partial, &out))
        .map_err(Error::io(&out))?;
    let print = |line: String| {
        if args.to_stderr {
            eprintln!("{line}")
        } else {
            println!("{line}")
        }
    };
    print(format!(
        "{}/{}: {} -> {}",
        wanted.checker,
        wanted.kind,
        say(&before),
        say(&after)
    ));
    print(format!(
        "{lucky} of {FRESH} fresh world seeds fail too; {runs} runs, {spent:.1} CPU-seconds{}",
        match (was_interrupted, stopped) {
            (true, _) => " (interrupted: this is what was found so far)",
            (false, true) => " (the budget is spent)",
            (false, false) => "",
        }
    ));
    print(squall_report::CommandLine::replay(&out).to_string());
    if args.out.is_none() {
        // The shortest way to what is wrong: the small run, with what was said in it.
        let from = SimTime(0) + (small.duration.saturating_sub(MESSAGES));
        SaveTraced {
            from,
            dir: path.with_file_name(SMALL).into(),
        }
        .run(&small, systems)?;
    }
    errors.report(&out.with_extension("error.yaml"))?;
    Ok(if was_interrupted {
        Exit::Interrupted
    } else {
        Exit::Ok
    })
}

fn say(w: &Weight) -> String {
    let s = |n: usize| if n == 1 { "" } else { "s" };
    let ops = w.ops.map_or("generated operations".to_string(), |n| {
        format!("{n} operation{}", s(n))
    });
    format!(
        "{} fault{}, {} client{}, {ops}, {} node{}, {}",
        w.faults,
        s(w.faults),
        w.clients,
        s(w.clients as usize),
        w.nodes,
        s(w.nodes as usize),
        squall_scenario::format_duration(w.duration)
    )
}

/// What a reader wants to know before the YAML.
fn comments(plan: &Plan, wanted: &Wanted, judged: &CheckedRun, lucky: &str) -> String {
    let summary = judged.report.verdicts.iter().find_map(|(name, v)| match v {
        Verdict::Invalid(w) if *name == wanted.checker => Some(w.summary.clone()),
        _ => None,
    });
    let seed = plan.seed.as_deref().unwrap_or("?");
    let flat: String = summary
        .unwrap_or_default()
        .chars()
        .map(|c| if c.is_control() { ' ' } else { c })
        .take(300)
        .collect();
    let mut text = format!(
        "# Shrunk from `{}`, seed {seed}: it fails by {}/{}.\n",
        plan.name, wanted.checker, wanted.kind
    );
    text.push_str(&format!("# There: {flat}\n"));
    text.push_str(&format!("# {lucky} of {FRESH} fresh world seeds fail in the same way (world_seed is one that does).\n"));
    text
}
