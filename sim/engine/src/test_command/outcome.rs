//! Sweeps the scenarios of a test command, and decides what the runs have shown.

use super::files::{CRASHES, SCHEDULES, TestFiles, UNDISTURBED};
use crate::{
    Error, Exit, Systems,
    artifacts::SavedRun,
    input,
    known::KnownSources,
    plural::plural,
    scenario::{find_files, recorded_system_file},
    sweep::{
        PreparedSweep, Selection, Shard, SweepEvent, SweepOptions, SweepOutcome,
        selection::regressions_dir,
    },
};
use squall_judge::TEST_EMPTY;
use squall_report::{RunStatus, Sweep, escape_line, internal::Bug};
use std::{path::PathBuf, sync::atomic::AtomicBool};

/// The number of runs without faults, which distinguish a broken command from a flaky one.
const UNDISTURBED_RUNS: u64 = 3;

const NO_STALLS: &str = "no thread was stalled, probably because the command has only one. \
    To test power losses, add --check";

/// The result of testing one program.
#[non_exhaustive]
pub struct TestOutcome {
    /// The exit code.
    pub exit: Exit,
    /// True if the result is inconclusive only because the program has no tests or no threads.
    pub is_idle: bool,
    /// The report for a terminal. Its last line states the result.
    pub text: String,
    /// The runs, for other formats.
    pub sweep: Sweep,
}

/// The further options of `squall test`.
#[derive(Default)]
pub struct TestRun {
    /// The failures that do not fail the test.
    pub known: KnownSources,
    /// The part of the schedules and crashes to run. Every shard has the undisturbed runs.
    pub shard: Option<Shard>,
    /// If true, an [idle](TestOutcome::is_idle) program is reported as skipped.
    pub skips_idle: bool,
    /// The percentage of the budget for finding the causes of failures, if it is not the default.
    pub cause_percent: Option<u64>,
}

impl TestFiles {
    /// Runs the program undisturbed and, if that passes, under its schedules and crashes. `systems`
    /// must have been loaded from the [system file](Self::system_file).
    pub fn run(
        &self,
        options: &SweepOptions,
        systems: &Systems,
        cancel: &AtomicBool,
        on_event: &(dyn Fn(SweepEvent<'_>) + Sync),
    ) -> Result<TestOutcome, Error> {
        let run = TestRun {
            cause_percent: Some(0),
            ..TestRun::default()
        };
        Ok(run.run(self, options, systems, cancel, on_event)?.0)
    }
}

impl TestRun {
    /// Like [`TestFiles::run`]. Also returns the word that states the result, such as `PASS`.
    pub fn run(
        &self,
        files: &TestFiles,
        options: &SweepOptions,
        systems: &Systems,
        cancel: &AtomicBool,
        on_event: &(dyn Fn(SweepEvent<'_>) + Sync),
    ) -> Result<(TestOutcome, &'static str), Error> {
        let sweep = |selection: Selection, options: &SweepOptions| {
            let prepared = PreparedSweep::new(&selection, options, systems, on_event)?;
            let mut outcome = prepared
                .with_known_failures(&self.known)?
                .with_all_crash_points()
                .with_causes(self.cause_percent, false)
                .run(systems, cancel, on_event)?;
            if outcome.exit() == Exit::Interrupted {
                // Unlike a sweep, a test cannot be resumed.
                outcome.sweep.cut_short = None;
                outcome.sweep.context.incomplete = Some("interrupted".to_string());
            }
            Ok::<_, Error>(outcome)
        };
        let selection = Selection {
            paths: vec![files.path(UNDISTURBED)],
            seeds: 0..UNDISTURBED_RUNS,
            regressions: false,
            ..Selection::default()
        };
        let first = sweep(
            selection,
            &SweepOptions {
                max_fail: None,
                ..options.clone()
            },
        )?;
        if first.exit() != Exit::Ok {
            let summary = describe_undisturbed(&first);
            return files.conclude(first, summary, self, systems);
        }
        let parts = files
            .command
            .check
            .iter()
            .map(|_| CRASHES)
            .chain([SCHEDULES]);
        let selection = Selection {
            paths: parts.map(|it| files.path(it)).collect(),
            seeds: files.command.seeds.clone(),
            shard: self.shard,
            ..Selection::default()
        };
        let mut second = sweep(selection, options)?;
        if second.empty_shard.is_some() {
            let summary = "all runs belong to other shards".to_string();
            return files.conclude(second, summary, self, systems);
        }
        if second.sweep.failures().is_empty() && second.sweep.context.incomplete.is_none() {
            second.sweep.context.incomplete = files.gap(&second.sweep, self.shard);
        }
        let mut summary = files.describe_search(&second.sweep);
        summary.extend(
            self.shard
                .map(|it| format!("; shard {} of {}", it.index(), it.count())),
        );
        files.conclude(second, summary, self, systems)
    }
}

impl TestFiles {
    /// Returns the reason why a sweep without failures is not a pass.
    fn gap(&self, sweep: &Sweep, shard: Option<Shard>) -> Option<String> {
        let reason = match sweep.covered_crash_points(&self.scenario_name(CRASHES)) {
            _ if sweep.empty_runs() > 0 => return None,
            Some((_, 0)) => {
                "no crash was tested. The command must write below the project's directory or /tmp"
            }
            // The other shards have the other crash points.
            Some(_) if shard.is_some() && sweep.cut_short.is_none() => return None,
            Some((covered, total)) if covered < total => {
                "the other crash points were not tested. Raise --budget, or give the command less work"
            }
            None if stalled_runs(sweep) == 0 => NO_STALLS,
            _ => return None,
        };
        Some(reason.to_string())
    }

    fn describe_search(&self, sweep: &Sweep) -> String {
        let [schedules, crashes] =
            [SCHEDULES, CRASHES].map(|it| sweep.runs_of(&self.scenario_name(it)));
        let mut parts = Vec::new();
        if let Some((covered, total)) = sweep.covered_crash_points(&self.scenario_name(CRASHES)) {
            let (points, states) = (
                plural(total, "crash point"),
                plural(self.command.states as usize, "disk state"),
            );
            parts.push(match sweep.failures().is_empty() {
                true => format!("covered {covered} of {points}, {states} each"),
                false => format!("{} at {points}", plural(crashes, "run")),
            });
        }
        parts.push(format!(
            "{} ({} with stalled threads)",
            plural(schedules, "schedule"),
            stalled_runs(sweep).min(schedules)
        ));
        for (count, noun) in [
            (sweep.runs() - schedules - crashes, "regression"),
            (sweep.known_runs(), "known failure"),
        ] {
            parts.extend((count > 0).then(|| plural(count, noun)));
        }
        parts.extend(
            sweep
                .cut_short
                .clone()
                .filter(|_| sweep.failures().is_empty()),
        );
        parts.join("; ")
    }

    /// Returns a note for each regression of this program that was kept with another command line.
    fn unused_regressions(&self) -> Result<Vec<String>, Error> {
        let program = |name: &str| name.rsplit_once('-').map(|it| it.0.to_string());
        let note = |file: &PathBuf| {
            let system = recorded_system_file(&input::read(file).ok()?)?;
            (system != self.name && program(&system) == program(&self.name)).then(|| {
                let file = escape_line(&file.to_string_lossy());
                format!("note: {file} did not run, because it was kept with other arguments\n")
            })
        };
        let files = find_files(&Vec::from_iter(regressions_dir()))?;
        Ok(files.iter().filter_map(note).collect())
    }

    fn conclude(
        &self,
        mut outcome: SweepOutcome,
        summary: String,
        run: &TestRun,
        systems: &Systems,
    ) -> Result<(TestOutcome, &'static str), Error> {
        let sweep = &mut outcome.sweep;
        let empty = sweep
            .empty_example()
            .cloned()
            .filter(|_| sweep.failures().is_empty());
        if let Some(record) = &empty {
            sweep.context.incomplete = Some(record.main_reason().to_string());
        }
        outcome.write_html()?;
        let sweep = outcome.sweep.clone();
        let exit = match outcome.into_result()? {
            Exit::Ok if sweep.context.incomplete.is_some() => Exit::Inconclusive,
            exit => exit,
        };
        let has_no_tests = exit == Exit::Inconclusive && sweep.happened(TEST_EMPTY.name());
        let mut text = String::from_iter(
            sweep
                .bugs()
                .iter()
                .map(|it| describe_failure(&sweep, it, systems) + "\n"),
        );
        let rerun = empty
            .filter(|_| !has_no_tests)
            .and_then(|it| sweep.rerun_command(&it));
        text.extend(rerun.map(|it| format!("A run has no result. To repeat it:\n  {it}\n")));
        text.extend(sweep.describe_assertions());
        text.extend(self.unused_regressions()?);
        // The summary already states it if every run failed or tested nothing.
        let notice = sweep.no_pass_notice().filter(|_| sweep.known_runs() > 0);
        text.extend(notice.map(|it| it + "\n"));
        let is_idle = has_no_tests
            || (exit == Exit::Inconclusive
                && self.command.check.is_none()
                && sweep.failures().is_empty()
                && sweep.empty_runs() + stalled_runs(&sweep) == 0);
        let word = match exit {
            _ if is_idle && run.skips_idle => "SKIP",
            Exit::Ok => "PASS",
            Exit::Violation => "FAIL",
            Exit::Interrupted if has_violation(&sweep) => "FAIL",
            _ => "UNKNOWN",
        };
        let reason = String::from_iter(
            sweep
                .context
                .incomplete
                .iter()
                .map(|it| format!("; {}", escape_line(it))),
        );
        text += &format!("{word}  {}: {summary}{reason}\n", self.label());
        Ok((
            TestOutcome {
                exit,
                is_idle,
                text,
                sweep,
            },
            word,
        ))
    }
}

fn has_violation(sweep: &Sweep) -> bool {
    let failures = sweep.failures();
    failures.iter().any(|it| it.verdict == RunStatus::Invalid)
}

fn stalled_runs(sweep: &Sweep) -> usize {
    let [(_, faults), _] = sweep.coverage();
    faults.get("preempt").copied().unwrap_or(0)
}

fn describe_undisturbed(outcome: &SweepOutcome) -> String {
    let (failed, runs) = (outcome.sweep.failures().len(), outcome.sweep.runs());
    let summary = format!(
        "{failed} of {} failed even without stalls or crashes",
        plural(runs, "run")
    );
    match outcome.exit() {
        Exit::Violation if failed == runs => {
            format!("{summary}. If the command passes outside Squall, it may need --env or --mount")
        }
        Exit::Violation => summary,
        Exit::Interrupted if has_violation(&outcome.sweep) => summary,
        _ => "nothing was explored".to_string(),
    }
}

fn describe_failure(sweep: &Sweep, bug: &Bug<'_>, systems: &Systems) -> String {
    let load = |dir: &String| {
        let saved = SavedRun::new(dir);
        let plan = saved.load_plan(systems).ok()?;
        let history = saved.load_history(&*systems.get(&plan.system).ok()?).ok()?;
        // A later round of a crash extends its id.
        let is_planned = |id: &String| {
            let mut planned = plan.faults.iter().filter_map(|fault| fault.id.as_ref());
            planned.any(|it| it == id || it.starts_with(&format!("{id}-")))
        };
        let point = sweep.context.crash_points.get(&plan.name).and_then(|all| {
            let index = all.iter().position(|(_, ids)| ids.iter().any(is_planned))?;
            Some(format!("point {} of {}", index + 1, all.len()))
        });
        Some((history, point))
    };
    let dirs = [bug.cause_dir(), bug.record.kept.clone()];
    let (history, point) = dirs.iter().flatten().find_map(load).unwrap_or_default();
    sweep.describe_test_bug(bug, &history, point.as_deref())
}
