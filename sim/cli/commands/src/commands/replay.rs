//! `squall replay`: a plan, run again exactly.

use super::run::{Mode, Output, run_and_print};
use crate::terminal;
use squall_engine::{
    Error, Exit, Systems,
    artifacts::{SavedDigest, SavedRun},
    bundle::RunInput,
    run::{run_once, run_traced},
};
use squall_engine::{
    artifacts::plan_path,
    history::{self, first_difference},
    run::isolated_history,
    scenario::load_plan,
};
use squall_history::{ClientId, Entry, EntryKind, History, NodeId, Party, SimTime};
use squall_report::{CommandLine, Format, Moment};
use squall_run::{Pack, Run, led_to};
use squall_scenario::Plan;
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The plan, the report directory that holds it, or a file that `export` wrote; `-`: standard input
    plan: PathBuf,
    /// Stop there, and show what each node is and holds, the faults in force, the open operations, and what is on the wire: 12.3s
    #[arg(long, value_name = "TIME", value_parser = squall_input::units::duration, conflicts_with_all = ["diff", "format", "history", "recheck", "keep", "fail_fast"])]
    until: Option<Duration>,
    /// Show each node's state whenever this event happened: leader-changed (`squall list events`)
    #[arg(long, value_name = "EVENT", conflicts_with_all = ["until", "trace", "diff", "format", "history", "recheck", "keep", "fail_fast"])]
    step: Option<String>,
    /// Show every message that was sent or arrived between two moments, and what the nodes logged: 2s..2.5s. With --format html, on the page
    /// of the run
    #[arg(long, value_name = "FROM..TO", value_parser = window,
        conflicts_with_all = ["until", "diff", "json", "history", "recheck", "keep", "fail_fast"])]
    trace: Option<(SimTime, SimTime)>,
    /// Of what --trace hears, show only the chain that led to the last thing which had reached this client or node by then: c2
    #[arg(long, value_name = "HOST", value_parser = host, requires = "trace", conflicts_with = "format")]
    led_to: Option<Party>,
    /// Write all that goes over the network into this file (pcapng), for Wireshark
    #[arg(long, value_name = "FILE",
        conflicts_with_all = ["until", "step", "trace", "diff", "format", "json", "history", "recheck", "keep", "fail_fast"])]
    packets: Option<PathBuf>,
    /// Another run (a report directory, a history, or a plan): show the first entry at which the two part
    #[arg(long, conflicts_with_all = ["format", "json", "history", "recheck", "keep", "fail_fast"])]
    diff: Option<PathBuf>,
    #[command(flatten)]
    output: Output,
}

fn host(text: &str) -> Result<Party, String> {
    let number = |letter| {
        text.strip_prefix(letter)
            .and_then(|number| number.parse().ok())
    };
    let node = number('n').map(|node| Party::Node(NodeId(node)));
    node.or_else(|| Some(Party::Client(ClientId(number('c')?))))
        .ok_or_else(|| format!("`{text}` is no client or node such as c2 or n3"))
}

fn window(text: &str) -> Result<(SimTime, SimTime), String> {
    let (from, to) = squall_input::units::time_range(text)?;
    if from == to && !text.contains("..") {
        return Err(format!(
            "`{text}` is not a part of a run: write two times, as in `2s..2.5s`"
        ));
    }
    let (from, to) = (SimTime(0) + from, SimTime(0) + to);
    // Moments are shown in whole microseconds: of the last one, all of it.
    if from <= to {
        Ok((from, to + Duration::from_nanos(999)))
    } else {
        Err(format!(
            "{from} is after {to}: write the earlier moment first"
        ))
    }
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    let given = RunInput::open(&args.plan)?;
    let path = plan_path(&given.path);
    let name = given.display_name(&path);
    let replay = if args.plan == Path::new("-") {
        CommandLine::new("replay").arg("-")
    } else {
        CommandLine::replay(&name)
    }
    .to_string();
    let plan = load_plan(&path, systems)?;
    let other_code = if given.path.is_dir() {
        SavedRun::new(&given.path).build_mismatch()?
    } else {
        None
    };
    if let Some(warning) = &other_code {
        eprintln!("warning: {warning}");
    }
    // What is compared with it is of the same system.
    let pack = systems.get(&plan.system)?;
    if let Some(until) = args.until {
        let at = SimTime(0) + until;
        let (run, moment) = squall_run::run_to(&plan, pack, at)?;
        let Some((holdings, on_the_wire)) = moment else {
            return Err(Error::Usage(format!(
                "the run ends at {}: there is nothing at {at}",
                SimTime(0) + run.sim
            )));
        };
        show(
            &Moment {
                at,
                history: &run.history,
                inside: Some((&holdings, &on_the_wire)),
            },
            args.output.format(),
        );
        return Ok(Exit::Ok);
    }
    if let Some(event) = &args.step {
        return step(&plan, event, args.output.format(), systems);
    }
    if let Some(window) = args.trace {
        let mut judged = run_traced(&plan, window, systems)?;
        let end = SimTime(0) + judged.run.sim;
        if window.0 > end {
            return Err(Error::Usage(format!(
                "the run ends at {end}: nothing is said after that"
            )));
        }
        judged.report.replay = Some(replay);
        let format = args.output.format();
        if !format.shows_messages && format.name != Format::TEXT.name {
            return Err(Error::Usage(format!(
                "the format `{}` shows no messages: text and html do",
                format.name
            )));
        }
        if let Some(host) = args.led_to {
            let told = &judged.report.told;
            let chain = led_to(told, host, window.1);
            if chain.is_empty() {
                return Err(Error::Usage(format!(
                    "nothing reached {host} from {} to {}",
                    window.0, window.1
                )));
            }
            terminal::show(&squall_report::trace(chain.iter().map(|i| &told[*i])));
            return Ok(Exit::Ok);
        }
        let page = format
            .shows_messages
            .then(|| squall_engine::artifacts::render(format, &plan, &judged))
            .transpose()?;
        match page {
            Some(page) => print!("{page}"),
            None => terminal::show(&squall_report::trace(&judged.report.told)),
        }
        return Ok(Exit::Ok);
    }
    if let Some(file) = &args.packets {
        let (run, packets) = squall_run::run_captured(&plan, pack)?;
        let written = packets
            .write(Vec::new())
            .and_then(|bytes| fs::write(file, &bytes).map(|()| bytes.len()));
        let bytes = written.map_err(|e| Error::Usage(format!("{}: {e}", file.display())))?;
        println!(
            "{}: {bytes} bytes of packets, from 0 to {}",
            file.display(),
            SimTime(0) + run.sim
        );
        return Ok(Exit::Ok);
    }
    if let Some(other) = &args.diff {
        let (ours, theirs) = (
            run_once(&plan, systems)?.run.history,
            history_of(other, &*pack, systems)?,
        );
        return Ok(match first_difference(&ours, &theirs) {
            None => {
                println!("the same run, entry for entry");
                Exit::Ok
            }
            Some(parting) => {
                println!("{parting}");
                Exit::Violation
            }
        });
    }
    let mut another = None;
    let compare = |run: &Run| {
        let Some(kept) = given
            .path
            .is_dir()
            .then(|| SavedRun::new(&given.path).digest())
            .flatten()
        else {
            return Ok(None);
        };
        if is_run_of(run, &kept, &given.path, &*pack)? {
            return Ok(None);
        }
        another = Some(format!(
            "this is not the run of {}: its digest was {}",
            args.plan.display(),
            kept.digest
        ));
        Ok(another.as_ref().map(|text| {
            format!("ANOTHER RUN  {text}; what follows is about the plan as this code runs it")
        }))
    };
    // A sweep saves a nondeterministic plan with its two histories, and it takes two runs to reproduce that.
    let mut output = args.output.clone();
    output.recheck |= given.path.join("b.jsonl").exists();
    let mode = Mode::Replay { command: replay };
    let exit = run_and_print(&plan, mode, &output, systems, compare)?;
    match another {
        Some(text) if other_code.is_none() => Err(Error::NonDeterminism(format!(
            "{text}, and the code is the same"
        ))),
        _ => Ok(exit),
    }
}

fn show(moment: &Moment<'_>, format: &Format) {
    if format.for_people {
        terminal::show(&moment.to_string())
    } else {
        println!("{}", moment.json())
    }
}

/// The run at each moment at which an event happened.
fn step(plan: &Plan, event: &str, format: &Format, systems: &Systems) -> Result<Exit, Error> {
    let run = run_once(plan, systems)?.run;
    let named = |entry: &Entry| {
        if let EntryKind::Event { event, .. } = &entry.what {
            Some(event.name())
        } else {
            None
        }
    };
    let places: Vec<usize> = (0..run.history.len())
        .filter(|i| named(&run.history[*i]) == Some(event))
        .collect();
    if places.is_empty() {
        let happened: BTreeSet<&str> = run.history.iter().filter_map(named).collect();
        let happened = happened.into_iter().collect::<Vec<_>>().join(", ");
        return Err(Error::Usage(format!(
            "`{event}` did not happen in this run. What did: {happened}"
        )));
    }
    for (n, place) in (1..).zip(&places) {
        if format.for_people {
            println!("{event}, {n} of {}", places.len());
        }
        let history = &run.history[..=*place];
        show(
            &Moment {
                at: history[*place].t,
                history,
                inside: None,
            },
            format,
        );
    }
    Ok(Exit::Ok)
}

/// Whether a run is the one that was kept, as far as both of them go.
fn is_run_of(
    run: &Run,
    SavedDigest {
        digest,
        stopped_after: entries,
    }: &SavedDigest,
    dir: &Path,
    pack: &dyn Pack,
) -> Result<bool, Error> {
    Ok(match entries {
        // The kept one was stopped: it is the beginning of this one.
        Some(entries) if run.history.len() >= *entries => {
            squall_history::digest_of(&run.history[..*entries]) == *digest
        }
        // This one was: the other way round.
        _ if run.stopped => {
            history::read(&dir.join("history.jsonl"), pack)?.starts_with(&run.history)
        }
        Some(_) => false,
        None => run.digest == *digest,
    })
}

/// A history: of a report directory, of a file of JSON lines, or of a plan that is run for it.
fn history_of(path: &Path, pack: &dyn Pack, systems: &Systems) -> Result<History, Error> {
    let kept = if path.is_dir() {
        path.join("history.jsonl")
    } else {
        path.to_path_buf()
    };
    if kept.extension().is_some_and(|e| e == "jsonl") && kept.exists() {
        return history::read(&kept, pack);
    }
    isolated_history(&load_plan(&plan_path(path), systems)?, systems)
}
