//! Collects what reports show about one bug of a sweep. It comes from the bug's example, and from
//! the smaller runs that were derived from it.

use crate::{
    CommandLine, Sweep,
    bugs::{Bug, CauseLine, CodePlace, Extent, SHRUNK_DIR, Severity},
    cause::NO_PANIC,
    failure::Violation,
    hints::Hints,
    plain::count,
    result::RunFinding,
};
use squall_history::stacks::StackDump;
use squall_judge::SymptomKind;

/// The run that a diagnosis describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    Example,
    /// The run that has only the needed faults.
    Cause,
    Shrunk,
}

/// The evidence that reports show for one bug.
pub(crate) struct Diagnosis<'s> {
    /// The violation to show. It is `None` if the example has no violation or was not saved.
    pub(crate) violation: Option<&'s Violation>,
    /// The run that `violation` is from. If the cause is known, that is the run to whose times it
    /// refers.
    pub(crate) origin: Origin,
    /// The description of the symptom.
    pub(crate) reason: &'s str,
    /// The shrunk plan in YAML.
    pub(crate) plan: Option<&'s str>,
    pub(crate) stacks: Vec<StackDump>,
    /// The additions to the story of `violation`.
    pub(crate) hints: Hints,
    /// The cause or, if that was not tested, the faults and the losses that precede the violation.
    pub(crate) lines: Vec<CauseLine>,
    /// The most important of those statements, the least important last.
    pub(crate) brief: Vec<CauseLine>,
    /// The directory of the smallest saved run.
    pub(crate) smallest: Option<String>,
    /// The directory of the saved run to which the reason, the story and the first command refer.
    pub(crate) shown: Option<String>,
    /// The commands that reproduce the bug.
    pub(crate) commands: Vec<CommandLine>,
    /// The command that finishes the cause, or else the first of `commands`.
    pub(crate) next: Option<CommandLine>,
}

/// Returns `lines` with the names of roles.
fn with_names(mut lines: Vec<CauseLine>, hints: &Hints) -> Vec<CauseLine> {
    for line in &mut lines {
        for text in std::iter::once(&mut line.text).chain(&mut line.items) {
            *text = hints.names.apply(text);
        }
    }
    lines
}

/// Returns the lines that say where the bug is, or that this is not known.
fn where_lines(
    bug: &Bug<'_>,
    violation: Option<&Violation>,
    stacks: &[StackDump],
    hints: &Hints,
) -> Vec<CauseLine> {
    let mut seen = violation.map_or(vec![], |violation| violation.blame.clone());
    seen.extend(CodePlace::of_stacks(stacks, None));
    let mut lines = match bug.cause() {
        Some(cause) => cause.where_lines(seen),
        None => seen.iter().map(CodePlace::line).collect(),
    };
    lines.extend(hints.printed.iter().map(CodePlace::line));
    lines.extend(bug.may_mix().then(|| {
        if lines.is_empty() {
            CauseLine::new(
                "where",
                "no place in the program is known, so this group may mix bugs",
            )
        } else {
            CauseLine::new(
                "note",
                "the runs may differ in the code that failed, so this group may mix bugs",
            )
        }
    }));
    lines
}

/// Returns a warning if the id of `bug` names only a symptom. A program's own error names more.
fn vague_id_line(bug: &Bug<'_>) -> Option<CauseLine> {
    let is_symptom = bug.example.filed_violation().is_some()
        && bug.finding().is_some_and(|it| it.checker != NO_PANIC);
    let text = "without a cause, this id stands for any bug with this symptom";
    (is_symptom && !bug.is_tested()).then(|| CauseLine::new("note", text))
}

/// Returns the line on the groups that have proved to be `bug`, if there are any.
fn merged_line(bug: &Bug<'_>) -> Option<CauseLine> {
    let describe = |it: &Bug<'_>| format!("{} ({})", it.key.id(), count(it.count(), "run"));
    let all = Vec::from_iter(bug.merged.iter().map(describe)).join(", ");
    let text = format!("{all}, whose reduced runs show this bug");
    (!all.is_empty()).then(|| CauseLine::new("merged", text))
}

/// Returns the line on the runs that look like those of `bug`, if there are any.
fn untested_line(bug: &Bug<'_>) -> Option<CauseLine> {
    let others = bug.untested.as_ref()?;
    let (runs, example) = (count(others.count(), "more run"), others.example);
    let verb = if others.count() == 1 { "was" } else { "were" };
    let text = format!(
        "{runs} with this symptom {verb} not tested, such as {} seed {}",
        example.scenario, example.seed
    );
    Some(CauseLine::new("more", text))
}

/// Returns a correction if the `shown` violation of `bug` looks like a loss, but reruns have found none.
fn severity_line(bug: &Bug<'_>, shown: Option<&RunFinding>) -> Option<CauseLine> {
    let is_loss = matches!(
        shown?.symptom.as_ref()?.kind,
        SymptomKind::LostWrite | SymptomKind::UndoneWrite
    );
    let worst = bug.runs.iter().filter_map(|run| run.severity()).max();
    // Only for such a bug do reruns test each run that may have lost a write.
    let is_stale = bug.key.has_no_place() && worst == Some(Severity::StaleRead);
    let text = "in the sweep's runs this is only a stale read: later reads find the write";
    (is_loss && is_stale).then(|| CauseLine::new("note", text))
}

/// Returns the short form of the cause or, if that was not tested, of the faults.
fn brief_cause(bug: &Bug<'_>, violation: Option<&Violation>, origin: Origin) -> Vec<CauseLine> {
    let mut lines = match bug.cause() {
        Some(cause) => cause.brief_lines(),
        None => Vec::from_iter(bug.example.filed_violation().map(|_| not_tested(bug))),
    };
    let Some(violation) = violation.filter(|_| is_unfinished(bug)) else {
        return lines;
    };
    if bug.cause().is_none_or(|it| it.faults.is_empty()) {
        let faults = violation.fault_line(origin == Origin::Shrunk);
        lines.push(crate::bugs::screen::inlined(faults));
    }
    if let Some(lost) = violation
        .lost_file_operations
        .as_ref()
        .filter(|it| !it.tested)
    {
        let text = format!(
            "not tested, but undone by {}: {}",
            lost.origin(),
            lost.names()
        );
        lines.push(CauseLine::new("lost", text));
    }
    lines.extend(
        violation
            .aborted_journal
            .iter()
            .map(|it| CauseLine::new("disk", it)),
    );
    lines
}

/// Returns whether `squall explain` can add to the cause of `bug`.
fn is_unfinished(bug: &Bug<'_>) -> bool {
    bug.example.filed_violation().is_some()
        && bug.cause().is_none_or(|it| it.extent == Extent::Partial)
}

/// Returns the line that takes the place of the cause of `bug`.
fn not_tested(bug: &Bug<'_>) -> CauseLine {
    if bug.is_secondary {
        CauseLine::new(
            "cause",
            "not tested; run `squall sweep --resume` to find it",
        )
    } else {
        CauseLine::not_tested()
    }
}

impl Sweep {
    /// Returns the directory of the saved run that the report's entry for `bug` describes.
    pub fn described_run(&self, bug: &Bug<'_>) -> Option<String> {
        self.diagnosis(bug).shown
    }

    pub(crate) fn diagnosis<'s>(&'s self, bug: &Bug<'s>) -> Diagnosis<'s> {
        let (record, fingerprint) = (bug.example, bug.example.group());
        let kept = record.kept.as_deref().unwrap_or_default();
        // A summary describes only the first violation of each checker.
        let is_first = !bug.finding().is_some_and(|it| it.is_later);
        let summary = |dir: &str| self.failure_summaries.get(dir).filter(|_| is_first);
        let (shrunk_dir, cause_dir) = (format!("{kept}/{SHRUNK_DIR}"), bug.cause_dir());
        let of_cause = cause_dir.as_deref().and_then(summary);
        let tested = of_cause.and_then(|it| it.tested_violation().or(it.violation(fingerprint)));
        let shrunk = summary(&shrunk_dir)
            .filter(|_| !bug.is_secondary)
            .and_then(|it| it.violation(fingerprint));
        let own = summary(kept).and_then(|it| it.violation(fingerprint));
        // The times in a cause are not those of the shrunk run.
        let has_times = cause_dir.is_some() || bug.cause().is_some_and(|it| !it.faults.is_empty());
        let (violation, origin) = match (tested, shrunk) {
            (Some(_), _) => (tested, Origin::Cause),
            (None, Some(_)) if !has_times => (shrunk, Origin::Shrunk),
            (None, _) => (own, Origin::Example),
        };
        let source = match origin {
            Origin::Example => summary(kept),
            Origin::Cause => of_cause,
            Origin::Shrunk => summary(&shrunk_dir),
        };
        let hints = source.zip(violation).map(|(all, it)| all.hints_on(it));
        let hints = hints.unwrap_or_default();
        let stacks = source.map(|it| it.stacks(fingerprint));
        let stacks = stacks.filter(|it| !it.is_empty() || origin == Origin::Shrunk);

        let plan = self
            .small
            .get(kept)
            .filter(|_| !bug.is_secondary)
            .map(|small| small.plan.as_str());
        let plan_path = plan.map(|_| format!("{kept}/plan.min.yaml"));
        let replay =
            |path: &Option<String>| Some(self.with_system(CommandLine::replay(path.clone()?)));
        let mut commands =
            Vec::from_iter(replay(&cause_dir).into_iter().chain(self.commands(record)));
        if let Some(command) = replay(&plan_path) {
            commands.insert(
                usize::from(origin != Origin::Shrunk).min(commands.len()),
                command,
            );
        }
        let shown = match origin {
            Origin::Shrunk => Some(shrunk_dir.clone()),
            Origin::Cause | Origin::Example => cause_dir.clone().or(record.kept.clone()),
        };
        let smaller = plan.map(|_| shrunk_dir).or(cause_dir);
        let stacks = stacks.or_else(|| Some(summary(kept)?.stacks(fingerprint)));
        let stacks = stacks.unwrap_or_default();
        let places = where_lines(bug, violation, &stacks, &hints);
        let findings = source.map(|it| it.findings()).unwrap_or_default();
        let described = findings.iter().find(|it| it.fingerprint == fingerprint);
        let severity = severity_line(bug, described.or(bug.finding()));
        let known = self.known_runs_like(bug);
        let known = known.map(|text| CauseLine::new("known", text));
        let [mut lines, mut brief] = [
            self.lines_of(bug, violation, origin),
            brief_cause(bug, violation, origin),
        ]
        .map(|mut lines| {
            if bug.cause().is_some_and(|it| it.extent == Extent::Partial) {
                lines[0].text += "; `squall explain` tests the rest";
            }
            lines.extend(
                places
                    .iter()
                    .cloned()
                    .chain(severity.clone())
                    .chain(known.clone())
                    .chain(merged_line(bug))
                    .chain(untested_line(bug)),
            );
            with_names(lines, &hints)
        });
        let reduced = violation.filter(|_| origin != Origin::Example);
        let reason = reduced.map_or(record.main_reason(), Violation::reason);
        let retries = hints.retry_rows().into_iter();
        let retries = Vec::from_iter(retries.map(|it| CauseLine::new("retry", it)));
        lines.extend(retries.clone());
        brief.extend(retries);
        if !hints.varied.is_empty() {
            let varied = CauseLine::new("varied", hints.varied.join(", "));
            lines.push(varied.clone());
            brief.push(varied);
        }
        if let Some(logs) = &hints.new_lines {
            lines.push(CauseLine::list(
                "log",
                logs.title(),
                logs.rows(&hints.names),
            ));
            let is_new =
                |row: &String| row.split_once("| ").is_none_or(|it| !reason.contains(it.1));
            let error = logs.first_error(&hints.names).filter(is_new);
            brief.extend(error.map(|it| CauseLine::new("log", it)));
        }
        brief.extend(bug.other_violations().map(|it| CauseLine::new("also", it)));
        let other_plan = plan_path.filter(|_| origin != Origin::Shrunk);
        brief.extend(other_plan.map(|it| CauseLine::new("shrunk", it)));
        brief.extend(vague_id_line(bug));
        let own_run = if bug.is_secondary {
            bug.cause_dir()
        } else {
            record.kept.clone()
        };
        let explain = own_run.filter(|_| is_unfinished(bug) && plan.is_none());
        let explain = explain.map(|dir| self.with_system(CommandLine::new("explain").path(dir)));
        Diagnosis {
            violation,
            origin,
            reason,
            plan,
            stacks,
            lines,
            brief,
            hints,
            shown,
            smallest: smaller.or(record.kept.clone()),
            next: explain.or(commands.first().cloned()),
            commands,
        }
    }

    fn lines_of(
        &self,
        bug: &Bug<'_>,
        violation: Option<&Violation>,
        origin: Origin,
    ) -> Vec<CauseLine> {
        let mut lines = vec![];
        if let Some(cause) = bug.cause() {
            lines = cause.experiment_lines();
            lines.extend(violation.and_then(|it| it.stall_line(cause)));
        } else if bug.example.filed_violation().is_some() {
            lines.push(not_tested(bug));
            if let Some(violation) = violation {
                lines.push(violation.fault_line(origin == Origin::Shrunk));
                let lost = violation.lost_file_operations.as_ref();
                let lost = lost.map(|it| format!("undone by {}: {}", it.origin(), it.names()));
                lines.extend(lost.map(|text| CauseLine::new("lost", text)));
            }
        }
        let abort = violation.and_then(|it| it.aborted_journal.clone());
        lines.extend(abort.map(|text| CauseLine::new("disk", text)));
        let correlation = self
            .correlation(bug)
            .filter(|_| !bug.is_tested() || bug.cause().is_none());
        lines.extend(correlation.map(|it| CauseLine::new("note", it.to_string())));
        lines
    }
}
