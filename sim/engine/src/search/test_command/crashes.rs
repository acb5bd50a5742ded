//! Sweeps the crash points and the schedules of whole programs, for a command with a check.

use super::{
    files::{CRASHES, SCHEDULES, TestFiles, UNDISTURBED},
    omissions::Omitted,
    outcome::{ProgramOutcome, SuiteOutcome, TestOutcome, combined_exit, describe_failure},
    terms::{Loaded, Terms},
    totals::{describe_open, obligation_of},
};
use crate::{
    Error, Exit, Systems,
    decide::undisturbed::UNDISTURBED_RUNS,
    plural::plural,
    search::sweep::{
        PreparedSweep, Selection, Shard, SweepOptions, SweepOutcome, manifest::Manifest,
        runner::StopReason,
    },
};
use squall_judge::TEST_EMPTY;
use squall_report::{RunStatus, Sweep, TestRow, escape_line};
use std::time::Duration;

/// Tests the programs in turn. Each gets an equal part of the remaining budget.
pub(super) fn run(all: &[Loaded<'_>], terms: &Terms<'_>) -> Result<SuiteOutcome, Error> {
    let mut programs = Vec::new();
    for (index, program) in all.iter().enumerate() {
        program.activate();
        let share_ms = terms.remaining_ms() / (all.len() - index) as u64;
        let options = SweepOptions {
            time_budget: terms.deadline.map(|_| Duration::from_millis(share_ms)),
            ..terms.options.clone()
        };
        let result = run_program(program, &options, terms)?;
        terms.count_failures(result.outcome.sweep.failures().len());
        let is_last = result.outcome.exit == Exit::Interrupted
            || terms.stop() == Some(StopReason::MaxFailures);
        programs.push(result);
        if is_last {
            break;
        }
    }
    // In a whole project, some binaries have no tests.
    let counted = programs
        .iter()
        .filter(|program| terms.has_one_program || !program.outcome.is_idle);
    let exit = combined_exit(counted.map(|program| program.outcome.exit));
    Ok(SuiteOutcome {
        exit: exit.unwrap_or(Exit::Inconclusive),
        programs,
        last_line: exit
            .is_none()
            .then(|| "UNKNOWN  no program had anything to explore".to_string()),
    })
}

fn run_program(
    program: &Loaded<'_>,
    options: &SweepOptions,
    terms: &Terms<'_>,
) -> Result<ProgramOutcome, Error> {
    let files = program.files;
    let systems = &program.systems;
    let Terms {
        run,
        cancel,
        on_event,
        ..
    } = *terms;
    let sweep = |selection: Selection, options: &SweepOptions| {
        let prepared = PreparedSweep::new(&selection, options, systems, on_event)?;
        let mut outcome = prepared
            .with_known_failures(&run.known)?
            .with_all_crash_points()
            .with_causes(run.cause_percent, false)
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
        return files.conclude(first, summary, terms, systems);
    }
    let selection = Selection {
        paths: vec![files.path(CRASHES), files.path(SCHEDULES)],
        seeds: files.command.seeds.clone(),
        shard: run.shard,
        ..Selection::default()
    };
    let mut second = sweep(selection, options)?;
    if second.empty_shard.is_some() {
        let summary = "all runs belong to other shards".to_string();
        return files.conclude(second, summary, terms, systems);
    }
    if second.sweep.failures().is_empty() && second.sweep.context.incomplete.is_none() {
        let gap = files.gap(&second.sweep, run.shard);
        second.sweep.context.incomplete = gap.or_else(|| files.open_omissions(&second.sweep));
        if let Some(gap) = &second.sweep.context.incomplete {
            Manifest::mark_untested(&second.dir, gap)?;
        }
    }
    let mut summary = files.describe_search(&second.sweep);
    summary.extend(
        run.shard
            .map(|shard| format!("; shard {} of {}", shard.index(), shard.count())),
    );
    files.conclude(second, summary, terms, systems)
}

impl TestFiles {
    /// Returns a row for each omission that concerns the whole program, or the runs of `sweep`.
    fn omitted_rows(&self, sweep: &Sweep) -> Vec<TestRow> {
        let own = self
            .omissions
            .iter()
            .filter(|omission| omission.test.is_none());
        let refused = sweep.refusals().into_iter();
        let refused = refused.map(|omission| Omitted::from(omission).row());
        own.map(Omitted::row).chain(refused).collect()
    }

    /// Returns the next step for the omissions that the user has not accepted, if there are any.
    fn open_omissions(&self, sweep: &Sweep) -> Option<String> {
        let rows = self.omitted_rows(sweep);
        describe_open(&Vec::from_iter(
            rows.iter().filter_map(|row| obligation_of(row, self)),
        ))
    }

    /// Returns the reason why a sweep without failures is not a pass.
    fn gap(&self, sweep: &Sweep, shard: Option<Shard>) -> Option<String> {
        let reason = match sweep.covered_crash_points(&self.scenario_name(CRASHES)) {
            _ if sweep.empty_runs() > 0 => return None,
            Some((_, 0)) | None => {
                "no crash was tested. The command must write below the project's directory or /tmp"
            }
            // The other shards have the other crash points.
            Some(_) if shard.is_some() && sweep.cut_short.is_none() => return None,
            Some((covered, total)) if covered < total => {
                "the other crash points were not tested. Raise --budget, or give the command less work"
            }
            _ => return None,
        };
        Some(reason.to_string())
    }

    fn describe_search(&self, sweep: &Sweep) -> String {
        let [schedules, crashes] =
            [SCHEDULES, CRASHES].map(|kind| sweep.runs_of(&self.scenario_name(kind)));
        let mut parts = Vec::new();
        if let Some((covered, total)) = sweep.covered_crash_points(&self.scenario_name(CRASHES)) {
            let points = plural(total, "crash point");
            let states = plural(self.command.states as usize, "disk state");
            parts.push(if sweep.failures().is_empty() {
                format!("covered {covered} of {points}, {states} each")
            } else {
                format!("{} at {points}", plural(crashes, "run"))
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

    fn conclude(
        &self,
        mut outcome: SweepOutcome,
        summary: String,
        terms: &Terms<'_>,
        systems: &Systems,
    ) -> Result<ProgramOutcome, Error> {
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
                .map(|bug| describe_failure(&sweep, bug, systems) + "\n"),
        );
        let rerun = empty
            .filter(|_| !has_no_tests)
            .and_then(|record| sweep.rerun_command(&record));
        text.extend(
            rerun.map(|command| format!("A run has no result. To repeat it:\n  {command}\n")),
        );
        text.extend(sweep.describe_assertions());
        text += &TestRow::table(&self.omitted_rows(&sweep));
        // The summary already states it if every run failed or tested nothing.
        let notice = sweep.no_pass_notice().filter(|_| sweep.known_runs() > 0);
        text.extend(notice.map(|notice| notice + "\n"));
        let word = match exit {
            _ if has_no_tests && !terms.has_one_program => "SKIP",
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
                .map(|reason| format!("; {}", escape_line(reason))),
        );
        text += &format!("{word}  {}: {summary}{reason}\n", self.label());
        let outcome = TestOutcome {
            exit,
            is_idle: has_no_tests,
            text,
            sweep,
        };
        Ok(ProgramOutcome {
            label: self.label(),
            word,
            tests: vec![],
            outcome,
        })
    }
}

fn has_violation(sweep: &Sweep) -> bool {
    let failures = sweep.failures();
    failures
        .iter()
        .any(|record| record.verdict == RunStatus::Invalid)
}

fn stalled_runs(sweep: &Sweep) -> usize {
    let [(_, faults), _] = sweep.coverage();
    faults.get("preempt").copied().unwrap_or(0)
}

fn describe_undisturbed(outcome: &SweepOutcome) -> String {
    let failed = outcome.sweep.failures().len();
    let runs = outcome.sweep.runs();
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
