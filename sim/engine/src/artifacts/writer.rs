//! Renders and saves the reports of a run.

use super::{
    directory::{create_report_dir, run_dir},
    saved_run::{FORMAT, SavedRun},
};
use crate::{
    Error, build_info, history,
    inputs::Host,
    lab::{
        executor::{has_time_for_rerun, stop},
        simulate,
    },
    process::hostname,
    project::from_current_dir,
    run::{CheckedRun, Recording},
};
use serde_json::{Value, json};
use squall_history::{NodeId, Party, SimTime, stacks::StackDump};
use squall_input::atomic;
use squall_report::{
    BinaryDetails, FailingOperations, FailureSummary, Format, RunReport, StackLimits,
    add_new_lines, format_stacks, node_log_files, saved_run_files_detailed, story_text,
};
use squall_run::{Destination, RunOptions, TraceEvent, Traffic};
use squall_scenario::{Plan, RoleNodes};
use std::{fs, io, path::Path};

/// The work above which a run is not simulated a second time to trace its messages. A system with
/// several roles is exempt, because its story needs them.
const MAX_RETRACE_WORK: u64 = 100_000;

/// The time by which an entry may move in the second simulation. A program that lists the project's
/// directory takes slightly longer once the reports' directory exists.
const MAX_RETRACE_SHIFT_NS: u64 = 100_000;

/// Renders the report of a run in `format`. An HTML report also includes the violated rules, and
/// the log lines and messages around the violation.
pub fn render(format: &Format, plan: &Plan, checked: &CheckedRun) -> Result<String, Error> {
    render_recorded(format, plan, checked, &Recording::default())
}

/// Like [`render`], but also shows the output and the lost file operations in `recording`.
pub fn render_recorded(
    format: &Format,
    plan: &Plan,
    checked: &CheckedRun,
    recording: &Recording,
) -> Result<String, Error> {
    let summary = summarize(checked, recording);
    let mut details = details(plan, checked, recording, &summary);
    details.is_brief = recording.is_brief;
    let is_page = format.name == Format::HTML.name;
    let traced =
        is_page.then(|| with_trace(plan, checked, recording, &summary, &mut details).report);
    let report = traced.as_ref().unwrap_or(&checked.report);
    Ok(format.run_detailed(report, &checked.run.history, &|| summary.clone(), &details)?)
}

fn summarize(checked: &CheckedRun, recording: &Recording) -> FailureSummary {
    let mut summary = checked.failure_summary();
    let lost = recording.lost_operations();
    summary.add_lost_operations(&checked.report, &checked.run.history, &lost);
    if let Some(tested) = &recording.cause {
        summary.set_cause(&tested.checker, &tested.cause);
    }
    summary
}

fn details(
    plan: &Plan,
    checked: &CheckedRun,
    recording: &Recording,
    summary: &FailureSummary,
) -> BinaryDetails {
    let mut details = checked.system_details();
    details.set_params(&plan.varied_params());
    details.environment = checked.pack.environment();
    details.output = recording.output();
    details.stacks = recording.stacks(&checked.report, &checked.run.history);
    let roles = plan.roles(plan.nodes()).into_iter();
    details.roles = roles
        .map(|RoleNodes { role, nodes }| (role.name.clone(), nodes))
        .collect();
    let passing = recording.passing_output.as_ref();
    add_new_lines(&mut details, &checked.run.history, summary, passing);
    details
}

/// Saves a run in a new report directory below `reports`. `source` is the scenario's text.
pub fn save(
    plan: &Plan,
    source: Option<&str>,
    checked: &CheckedRun,
    reports: &Path,
) -> Result<SavedRun, Error> {
    save_recorded(plan, source, checked, &Recording::default(), reports)
}

/// Like [`save`], but also saves the output and the system calls in `recording`.
pub fn save_recorded(
    plan: &Plan,
    source: Option<&str>,
    checked: &CheckedRun,
    recording: &Recording,
    reports: &Path,
) -> Result<SavedRun, Error> {
    let dir = run_dir(&create_report_dir(reports)?, plan);
    save_recorded_to(plan, source, checked, recording, &dir)
}

/// Saves a run's plan, history and reports in `dir`, replacing that directory. This includes the
/// output and the system calls in `recording`.
///
/// For a run with a violation, this simulates the plan again in the calling process, to trace the
/// messages around the violation. The reports show `checked.report.replay` as the command that
/// repeats the run, if it is set, and otherwise [`SavedRun::replay_command`].
pub fn save_recorded_to(
    plan: &Plan,
    source: Option<&str>,
    checked: &CheckedRun,
    recording: &Recording,
    dir: &Path,
) -> Result<SavedRun, Error> {
    let saved = SavedRun::new(dir);
    // Processes that share a sweep may save the same run at the same time.
    let staging = SavedRun::new(dir.with_extension(format!(
        "partial-{}-{}",
        hostname().replace(['.', '/'], "-"),
        std::process::id()
    )));
    let summary = summarize(checked, recording);
    let mut details = details(plan, checked, recording, &summary);
    let replay = checked.report.replay.clone();
    let TracedReport {
        report,
        error: trace_error,
    } = with_trace(plan, checked, recording, &summary, &mut details);
    let report = RunReport {
        replay: Some(replay.unwrap_or_else(|| saved.replay_command().to_string())),
        columns: None,
        ..report
    };
    let write = || -> io::Result<()> {
        if staging.dir().exists() {
            fs::remove_dir_all(staging.dir())?;
        }
        fs::create_dir_all(staging.dir())?;
        if let Some(source) = source {
            let source = plan.without_secret_params(source);
            fs::write(staging.dir().join("scenario.yaml"), source)?;
        }
        fs::write(staging.plan_path(), plan.to_yaml_text())?;
        history::write_file(&checked.run.history, &staging.history_path())?;
        let mut provenance = provenance(plan, checked);
        if !details.environment.is_empty() {
            provenance["environment"] = json!(details.environment);
            let inputs = Host::of(&*checked.pack).record(&recording.inputs());
            provenance["loaded"] = json!(inputs.to_loaded(&details.environment));
            provenance["inputs"] = json!(inputs);
        }
        // The log is by far the largest file, and the run can be replayed without it.
        if let Err(error) = recording.save_calls(&staging.calls_path()) {
            provenance["calls_not_saved"] = error.to_string().into();
        }
        if let Some(error) = &trace_error {
            provenance["messages_not_saved"] = error.to_string().into();
        }
        fs::write(staging.provenance_path(), format!("{provenance:#}\n"))?;
        let stored = summary.clone().with_hints(&details);
        write_summary(&staging, stored, details.stacks.clone())?;
        if !summary.is_empty() {
            fs::write(staging.story_path(), story_text(&summary, &details))?;
        }
        let files = saved_run_files_detailed(&report, &checked.run.history, &summary, &details);
        write_files(staging.dir(), files)?;
        replace(staging.dir(), &saved)
    };
    write()
        .inspect_err(|_| _ = fs::remove_dir_all(staging.dir()))
        .map_err(Error::io(dir))?;
    Ok(saved)
}

/// Writes `failure.json` and `stacks.txt`, unless they would be empty.
fn write_summary(
    saved: &SavedRun,
    summary: FailureSummary,
    stacks: Vec<StackDump>,
) -> io::Result<()> {
    if !stacks.is_empty() {
        fs::write(
            saved.dir().join("stacks.txt"),
            format_stacks(&stacks, StackLimits::NONE),
        )?;
    } else if summary.is_empty() {
        return Ok(());
    }
    atomic::write(&saved.summary_path(), summary.with_stacks(stacks).to_json())
}

/// Writes files, each given as its path below `dir` and its content.
fn write_files(dir: &Path, files: Vec<(String, String)>) -> io::Result<()> {
    for (name, text) in files {
        let path = dir.join(name);
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        fs::write(path, text)?;
    }
    Ok(())
}

/// Saves the plan of an aborted run in `dir`, with the output and the calls up to the abort.
pub(crate) fn save_aborted(
    plan: &Plan,
    recording: &Recording,
    dir: &Path,
) -> Result<SavedRun, Error> {
    let saved = save_plan(plan, dir)?;
    write_files(dir, node_log_files(&recording.output()))
        .and_then(|()| {
            write_summary(
                &saved,
                FailureSummary::default(),
                recording.stacks_at_abort(),
            )
        })
        .and_then(|()| recording.save_calls(&saved.calls_path()))
        .map_err(Error::io(dir))?;
    Ok(saved)
}

/// Saves only the plan in `dir`, for a run that has no history.
pub(crate) fn save_plan(plan: &Plan, dir: &Path) -> Result<SavedRun, Error> {
    let saved = SavedRun::new(dir);
    fs::create_dir_all(dir)
        .and_then(|()| atomic::write(&saved.plan_path(), plan.to_yaml_text()))
        .map_err(Error::io(dir))?;
    Ok(saved)
}

/// Returns `error`. If it is an [`Error::Aborted`], first saves the plan and `recording` below
/// `reports`, and adds the replay command to the error.
pub fn save_if_aborted(
    mut error: Error,
    plan: &Plan,
    recording: &Recording,
    reports: &Path,
) -> Error {
    if let Error::Aborted(aborted) = &mut error {
        aborted.replay = Some(save_unfinished(plan, recording, reports));
    }
    error
}

/// Saves the plan, the output and the stacks of a run without a verdict below `reports`. Returns a
/// [`replay_hint`].
pub fn save_unfinished(plan: &Plan, recording: &Recording, reports: &Path) -> String {
    let dir = create_report_dir(reports);
    replay_hint(&dir.and_then(|dir| save_aborted(plan, recording, &run_dir(&dir, plan))))
}

/// Returns the command that replays a saved run, or the reason why saving failed.
pub fn replay_hint(saved: &Result<SavedRun, Error>) -> String {
    match saved {
        Ok(saved) => saved.replay_command().to_string(),
        Err(error) => format!("not saved: {error}"),
    }
}

/// Gives an argument of `--set` the value that printed commands have, which is an alias for a secret.
fn with_shown_setting(argument: String) -> String {
    let setting = argument.trim_start_matches("--set=");
    let options = squall_report::system_options().iter();
    let mut shown = options.filter_map(|it| it.1.to_str().filter(|_| it.0 == "--set"));
    let name = setting.split_once('=').map(|it| it.0);
    match shown.find(|it| it.split('=').next() == name) {
        Some(shown) => argument.replace(setting, shown),
        None => argument,
    }
}

/// Returns the contents of `run.json`.
fn provenance(plan: &Plan, checked: &CheckedRun) -> Value {
    let build = build_info::current();
    let command: Vec<String> = std::env::args_os()
        .map(|argument| from_current_dir(argument.as_ref()).display().to_string())
        .map(with_shown_setting)
        .collect();
    json!({
        "format": FORMAT,
        "squall": env!("CARGO_PKG_VERSION"),
        "commit": build.commit,
        "source_sha256": build.fingerprint,
        "lock_sha256": build_info::LOCK_HASH,
        "scenario": plan.name,
        "seed": plan.seed,
        "world_seed": plan.world_seed(),
        "digest": checked.run.digest,
        "entries": checked.run.history.len(),
        "stopped": checked.run.stopped,
        "cpu_s": checked.report.cpu_s,
        "command": command,
    })
}

/// Returns the period whose messages the reports of `checked` show, if it has a violation.
pub(crate) fn trace_window(plan: &Plan, checked: &CheckedRun) -> Option<(SimTime, SimTime)> {
    let summary = checked.failure_summary();
    let recording = Recording::default();
    let details = details(plan, checked, &recording, &summary);
    FailingOperations::of(&checked.report, &checked.run.history, &summary, &details)
        .trace_window(&summary)
}

/// A report with the messages of its failing operations.
struct TracedReport {
    report: RunReport,
    /// The error of the run that should have recorded the messages.
    error: Option<Error>,
}

/// Returns the run's report with the log lines and messages around the violation, and adds the
/// messages of the failing operations to `details`. If they were not recorded, this simulates the plan
/// again. The error of that run is returned too, and takes the place of the messages.
fn with_trace(
    plan: &Plan,
    checked: &CheckedRun,
    recording: &Recording,
    summary: &FailureSummary,
    details: &mut BinaryDetails,
) -> TracedReport {
    let mut report = checked.report.clone();
    let history = &checked.run.history;
    let failing = FailingOperations::of(&report, history, summary, details);
    let window = failing.trace_window(summary);
    let Some(window) = window.filter(|_| report.told.is_empty()) else {
        return TracedReport {
            report,
            error: None,
        };
    };
    // A caller of the library may have made the run without this recording.
    let estimate = (report.cpu_s * squall_report::WORK_PER_SECOND as f64) as u64;
    let is_cheap = *recording.work.get().unwrap_or(&estimate) <= MAX_RETRACE_WORK;
    let is_affordable =
        !stop::was_requested() && (is_cheap || (!failing.is_empty() && has_time_for_rerun()));
    let recorded = recording.traffic_in(window).cloned().map(Ok);
    match recorded.or_else(|| is_affordable.then(|| retrace(plan, checked, window))) {
        Some(Ok(traffic)) => failing.add_messages(traffic, history, summary, &mut report, details),
        Some(Err(error)) => {
            let (_, end) = window;
            report.told = vec![missing_messages(end, &error)];
            return TracedReport {
                report,
                error: Some(error),
            };
        }
        None => {}
    }
    TracedReport {
        report,
        error: None,
    }
}

/// Simulates the plan of `checked` again, and returns the messages between two times.
fn retrace(
    plan: &Plan,
    checked: &CheckedRun,
    (from, to): (SimTime, SimTime),
) -> Result<Traffic, Error> {
    let mut options = RunOptions::default();
    options.trace = Some((from, to));
    options.until = Some(to);
    options.limit_trace();
    let (rerun, traffic) = simulate::from_start(plan, checked.pack.clone(), options)?;
    // The messages of a run that went differently would mislead.
    let is_same = (rerun.history.iter().zip(&checked.run.history))
        .take_while(|(_, original)| original.t < to)
        .all(|(a, b)| a.what == b.what && a.t.0.abs_diff(b.t.0) <= MAX_RETRACE_SHIFT_NS);
    let differs = || Error::NonDeterminism("it differed from the first run".to_string());
    is_same.then_some(traffic).ok_or_else(differs)
}

/// Returns a log line for the page of a run whose messages could not be traced.
fn missing_messages(at: SimTime, error: &Error) -> TraceEvent {
    TraceEvent {
        at,
        from: Party::Node(NodeId(1)),
        to: Destination::Log,
        arrived: None,
        held_up: false,
        about: "squall".to_string(),
        text: format!("no messages are shown, because the rerun that traces them failed: {error}"),
        because: None,
    }
}

/// Replaces the directory of `target` with the directory `staging`. If another process saves the
/// same run there concurrently, the other process's copy is kept.
fn replace(staging: &Path, target: &SavedRun) -> io::Result<()> {
    use io::ErrorKind::{AlreadyExists, DirectoryNotEmpty, NotFound};
    let is_race = |e: &io::Error| matches!(e.kind(), NotFound | DirectoryNotEmpty | AlreadyExists);
    fs::remove_dir_all(target.dir()).or_else(|e| if is_race(&e) { Ok(()) } else { Err(e) })?;
    fs::rename(staging, target.dir()).or_else(|e| {
        if is_race(&e) && target.plan_path().exists() {
            fs::remove_dir_all(staging)
        } else {
            Err(e)
        }
    })
}
