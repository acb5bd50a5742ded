//! `squall replay`: runs a plan again, to reproduce its result or to inspect it.

use super::run::{Mode, Output, enforce_limits, run_and_print};
use crate::terminal::show;
use squall_engine::{
    Error, Exit, Systems, artifacts,
    replay::{FileView, Replay},
    run::Recording,
};
use squall_history::{ClientId, NodeId, Party, SimTime};
use squall_input::units;
use squall_judge::{EARLY_FAULTS, Verdict, VerdictKind};
use squall_report::{CommandLine, Format, Moment, StackLimits, escape_line, format_stacks};
use std::{
    path::{Path, PathBuf},
    time::Duration,
};

/// The flags that apply only to an ordinary replay, which runs the plan and prints its report.
const REPORT_FLAGS: [&str; 4] = ["history", "recheck", "keep", "fail_fast"];

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The run to replay: a plan file, a saved run, a zip from `squall export`, or `-` for standard
    /// input
    pub(crate) plan: PathBuf,
    /// Stop at this time, such as 12.3s, and show each node's state, the active faults, the pending
    /// operations and the messages in flight
    #[arg(long, value_name = "TIME", value_parser = units::duration)]
    #[arg(conflicts_with_all = REPORT_FLAGS, conflicts_with_all = ["diff", "format"])]
    until: Option<Duration>,
    /// With --until, also show the stack of every thread of unmodified binaries, and what it waits for
    #[arg(long, requires = "until", conflicts_with_all = REPORT_FLAGS)]
    #[arg(conflicts_with_all = ["step", "trace", "system_calls", "packets", "files", "diff", "format"])]
    stacks: bool,
    /// Show each node's state at every occurrence of this event, such as leader-changed (see
    /// `squall list events`)
    #[arg(long, value_name = "EVENT", conflicts_with_all = REPORT_FLAGS)]
    #[arg(conflicts_with_all = ["until", "trace", "diff", "format"])]
    step: Option<String>,
    /// Show the messages and log lines in this interval, such as 2s..2.5s. With --format html, add
    /// them to the HTML report
    #[arg(long, value_name = "FROM..TO", value_parser = parse_window)]
    #[arg(conflicts_with_all = REPORT_FLAGS, conflicts_with_all = ["until", "diff", "json"])]
    trace: Option<(SimTime, SimTime)>,
    /// With --trace, show only the chain of events that led to the last message received by this
    /// client or node, such as c2 or n3
    #[arg(long, value_name = "HOST", value_parser = parse_host)]
    #[arg(requires = "trace", conflicts_with = "format")]
    causes_of: Option<Party>,
    /// Show the system calls that unmodified binaries make in this interval, such as 2s..2.01s
    #[arg(long, value_name = "FROM..TO", value_parser = parse_window)]
    #[arg(conflicts_with_all = REPORT_FLAGS)]
    #[arg(conflicts_with_all = ["until", "step", "trace", "packets", "diff", "format", "json"])]
    system_calls: Option<(SimTime, SimTime)>,
    /// Write all network traffic to this pcapng file, for Wireshark
    #[arg(long, value_name = "FILE", conflicts_with_all = REPORT_FLAGS)]
    #[arg(conflicts_with_all = ["until", "step", "trace", "diff", "format", "json"])]
    packets: Option<PathBuf>,
    /// Write each node's files to DIR/n1, DIR/n2 and so on, as they are at --until, or else at the
    /// violation, or else at the end. DIR must be new or empty
    #[arg(long, value_name = "DIR", conflicts_with_all = REPORT_FLAGS)]
    #[arg(conflicts_with_all = ["step", "trace", "system_calls", "packets", "diff", "format"])]
    files: Option<PathBuf>,
    /// With --files, write only what is durable, as if a power loss undid every unsynced change
    #[arg(long, requires = "files", conflicts_with_all = REPORT_FLAGS)]
    #[arg(conflicts_with_all = ["step", "trace", "system_calls", "packets", "diff", "format"])]
    #[arg(conflicts_with = "stacks")]
    after_power_loss: bool,
    /// Compare with another run, given as a saved run, a history or a plan, and show the first
    /// history entry that differs
    #[arg(long, conflicts_with_all = REPORT_FLAGS, conflicts_with_all = ["format", "json"])]
    diff: Option<PathBuf>,
    /// With --diff, compare only what each node, client and fault does, and not when
    #[arg(long, requires = "diff", conflicts_with_all = REPORT_FLAGS)]
    #[arg(conflicts_with_all = ["until", "stacks", "step", "trace", "causes_of", "system_calls", "packets"])]
    #[arg(conflicts_with_all = ["files", "after_power_loss", "format", "json"])]
    ignore_times: bool,
    #[command(flatten)]
    output: Output,
}

fn parse_host(text: &str) -> Result<Party, String> {
    let number = |prefix| text.strip_prefix(prefix)?.parse().ok();
    match (number('n'), number('c')) {
        (Some(node), _) => Ok(Party::Node(NodeId(node))),
        (_, Some(client)) => Ok(Party::Client(ClientId(client))),
        _ => Err(format!(
            "`{text}` is not a client or node, such as c2 or n3"
        )),
    }
}

fn parse_window(text: &str) -> Result<(SimTime, SimTime), String> {
    let (from, to) = units::time_range(text)?;
    let (from, to) = (SimTime(0) + from, SimTime(0) + to);
    if from == to && !text.contains("..") {
        return Err(format!(
            "`{text}` is not an interval: write two times, as in `2s..2.5s`"
        ));
    }
    if from > to {
        return Err(format!(
            "{from} is after {to}: write the earlier time first"
        ));
    }
    // Traces show whole microseconds, so the interval includes all of its last microsecond.
    Ok((from, to + Duration::from_nanos(999)))
}

/// Loads a run, and warns if it was saved by another build or in another environment.
pub(super) fn open<'a>(path: &Path, systems: &'a Systems) -> Result<Replay<'a>, Error> {
    let replay = Replay::open(path, systems)?;
    if let Some(mismatch) = &replay.build_mismatch {
        eprintln!("warning: {mismatch}");
    }
    if let Some(mismatch) = &replay.environment_mismatch {
        eprintln!("warning: {mismatch}");
    }
    if let Some(assumption) = squall_engine::assumption(&replay.plan) {
        eprintln!("note: {}", squall_report::escape_line(&assumption));
    }
    Ok(replay)
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    let replay = open(&args.plan, systems)?;
    let format = args.output.format();
    let limits = enforce_limits(systems);
    if let Some(dir) = &args.files {
        write_files(&replay, dir, args)?;
    } else if let Some(until) = args.until.filter(|_| args.stacks) {
        print_stacks(&replay, SimTime(0) + until, format)?;
    } else if let Some(until) = args.until {
        print_moment(&replay.snapshot(SimTime(0) + until)?.moment(), format);
    } else if let Some(event) = &args.step {
        let occurrences = replay.occurrences(event)?;
        let count = occurrences.moments().len();
        for (number, moment) in (1..).zip(occurrences.moments()) {
            if format.for_people {
                println!("{event}, {number} of {count}");
            }
            print_moment(&moment, format);
        }
    } else if let Some(window) = args.trace {
        print_trace(&replay, window, args.causes_of, format, systems)?;
    } else if let Some(window) = args.system_calls {
        replay.system_calls(window, &mut |call| println!("{call}"))?;
    } else if let Some(file) = &args.packets {
        let capture = replay.capture_packets(file)?;
        let (file, bytes, end) = (file.display(), capture.bytes, capture.end);
        println!("{file}: {bytes} bytes of packets, captured from time 0 to {end}");
    } else if let Some(other) = &args.diff {
        if let Some(difference) = replay.difference(other, args.ignore_times)? {
            println!("{difference}");
            return Ok(Exit::Violation);
        }
        let exception = if args.ignore_times {
            ", apart from times"
        } else {
            ""
        };
        println!("the two histories are identical{exception}");
    } else {
        // A report can take two runs, and limits each of them itself.
        drop(limits);
        return print_report(&replay, args, systems);
    }
    Ok(Exit::Ok)
}

fn print_moment(moment: &Moment<'_>, format: &Format) {
    if format.for_people {
        show(&moment.to_string())
    } else {
        println!("{}", moment.json())
    }
}

fn write_files(replay: &Replay<'_>, dir: &Path, args: &Args) -> Result<(), Error> {
    let (view, subject) = if args.after_power_loss {
        (FileView::Durable, "Durable files")
    } else {
        (FileView::Current, "Files")
    };
    let written = replay.write_files(dir, args.until.map(|until| SimTime(0) + until), view)?;
    if !args.output.format().for_people {
        println!("{}", serde_json::json!(written));
        return Ok(());
    }
    let occasion = match args.until {
        Some(_) => "",
        None if written.at_violation => ", the time of the violation",
        None => ", the end of the run",
    };
    println!("{subject} at {}{occasion}:", written.at);
    for node in &written.nodes {
        let state = if node.running { "up" } else { "down" };
        let role = node
            .role
            .as_ref()
            .map_or(String::new(), |role| escape_line(role) + ", ");
        for tree in [&node.disk].into_iter().chain(&node.memory) {
            let (path, files, bytes) = (dir.join(&tree.name), tree.files, tree.bytes);
            let noun = if files == 1 { "file" } else { "files" };
            println!(
                "  {} ({role}{state}): {files} {noun}, {bytes} bytes",
                path.display()
            );
            for (path, reason) in &tree.skipped {
                println!("    skipped {}: {reason}", escape_line(path));
            }
        }
    }
    Ok(())
}

fn print_stacks(replay: &Replay<'_>, at: SimTime, format: &Format) -> Result<(), Error> {
    let (snapshot, stacks) = replay.snapshot_with_stacks(at)?;
    if !format.for_people {
        let mut all = snapshot.moment().json();
        all["stacks"] = serde_json::json!(stacks);
        println!("{all}");
    } else if stacks.is_empty() {
        show(&format!("{}\nNo program is running.\n", snapshot.moment()));
    } else {
        let stacks = format_stacks(&stacks, StackLimits::NONE);
        show(&format!("{}\n{stacks}", snapshot.moment()));
    }
    Ok(())
}

fn print_trace(
    replay: &Replay<'_>,
    window: (SimTime, SimTime),
    causes_of: Option<Party>,
    format: &Format,
    systems: &Systems,
) -> Result<(), Error> {
    if let Some(host) = causes_of {
        show(&squall_report::format_trace(
            &replay.causes_of(host, window)?,
        ));
    } else if format.shows_messages {
        let recording = Recording::new(&replay.plan, systems)?;
        let checked = replay.trace_recorded(window, &recording)?;
        print!(
            "{}",
            artifacts::render_recorded(format, &replay.plan, &checked, &recording)?
        );
    } else if format.name == Format::TEXT.name {
        show(&squall_report::format_trace(
            &replay.trace(window)?.report.told,
        ));
    } else {
        return Err(Error::Usage(format!(
            "--trace does not support the format `{}`: use text or html",
            format.name
        )));
    }
    Ok(())
}

/// Runs the whole plan and prints its report. A warning is printed first if this run differs from
/// the saved run.
fn print_report(replay: &Replay<'_>, args: &Args, systems: &Systems) -> Result<Exit, Error> {
    let mut output = args.output.clone();
    output.recheck = output
        .recheck
        .max(replay.is_nondeterministic().then_some(100));
    let mode = Mode::Replay {
        command: replay.command.clone(),
    };
    let mut mismatch = None;
    let exit = run_and_print(
        &replay.plan,
        mode,
        &output,
        systems,
        |_, checked, recording| {
            if let Some(name) = replay.prefer_new_violation(checked)? {
                eprintln!("note: of the violations below, this plan was saved for {name}");
            }
            if replay.may_test_startup() {
                checked
                    .report
                    .verdicts
                    .retain(|(name, _)| *name != EARLY_FAULTS);
            }
            if let Err(error) = replay.mark_gap(checked)
                && checked.report.verdict() == VerdictKind::Valid
            {
                let reason = format!(
                    "the saved scenario.yaml cannot be read, so its requirements were not checked. \
                     Correct that file, or run the present scenario: {error}"
                );
                let verdict = ("not-tested", Verdict::Unknown(reason));
                checked.report.verdicts.push(verdict);
            }
            let run = &checked.run;
            mismatch = replay.digest_mismatch(run)?;
            let calls = replay
                .call_mismatch(run, recording)
                .unwrap_or_else(|error| {
                    eprintln!("warning: {error}");
                    None
                });
            let calls = calls.map(|calls| format!("the saved run (-) and this run (+), {calls}"));
            let Some(saved) = &mismatch else {
                // Calls are expected to differ in details, such as addresses, in another environment.
                let is_unchanged =
                    || replay.build_mismatch.is_none() && replay.changed_inputs().is_none();
                if let Some(calls) = calls.filter(|_| is_unchanged()) {
                    eprintln!("warning: the histories are equal, but between {calls}");
                }
                return Ok(None);
            };
            let (subject, inputs) = match replay.changed_inputs() {
                Some(lines) => (
                    "this environment",
                    format!("\n\nThese inputs have changed (saved -> current):{lines}"),
                ),
                None => ("this build", String::new()),
            };
            Ok(Some(format!(
                "DIFFERENT RUN  the run saved in {} had digest {}, but {subject} ran the same plan \
             differently. The report below describes the new run{inputs}{}",
                args.plan.display(),
                saved.digest,
                calls.map_or(String::new(), |calls| format!("\n\nBetween {calls}"))
            )))
        },
    )?;
    if let Some(saved) = &mismatch {
        replay.require_other_build(saved)?;
    }
    if exit == Exit::Violation
        && args.plan != Path::new("-")
        && systems.get(&replay.plan.system)?.runs_binaries()
    {
        output.print_debug_command(&args.plan);
    }
    if exit == Exit::Ok && replay.failed_before() {
        let command = CommandLine::new("verify").path(&args.plan);
        output.print_note(&format!(
            "\nThis plan failed before. Any change gives it another timing, so one pass does not \
             show a fix.\nverify      {command}"
        ));
    }
    Ok(exit)
}
