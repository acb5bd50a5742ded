//! The `github` format: annotations that a GitHub Actions runner reads from standard output.

use super::{CheckWriter, Format, RunsWriter};
use crate::{
    CheckedBy, Sweep,
    check::DetailedCheck,
    plain::{count, one_line, printable},
};
use squall_judge::VerdictKind;

pub(super) const FORMAT: Format = Format {
    run: Some(|report, history| sweep(&Sweep::of_one(report, history, &Default::default()))),
    runs: Some(RunsWriter::Together(sweep)),
    sweep: Some(sweep),
    check: Some(CheckWriter {
        head: None,
        rest: check,
        shows_calls: false,
    }),
    ..Format::new(
        "github",
        "annotations for a GitHub runner, one for each bug",
    )
};

/// The maximum number of annotations of each level that GitHub shows per step.
const ANNOTATIONS_MAX: usize = 10;

/// The maximum number of characters of a failure reason that an annotation shows.
const REASON_MAX: usize = 2_000;

/// Escapes the message of a workflow command, so that it stays on one line.
fn data(text: &str) -> String {
    printable(text)
        .replace('%', "%25")
        .replace('\r', "%0D")
        .replace('\n', "%0A")
}

/// Escapes a property value of a workflow command, including the delimiters `:` and `,`.
fn property(text: &str) -> String {
    data(text).replace(':', "%3A").replace(',', "%2C")
}

/// Formats a sweep as GitHub annotations. Each bug, and any other reason why the
/// sweep fails, becomes an error. The sweep's warnings and gaps in test coverage become warnings,
/// and its systems, known failures, remarks and reach become notices.
fn sweep(sweep: &Sweep) -> String {
    let failures = sweep.bugs().into_iter().map(|bug| {
        let (r, diagnosis) = (bug.example, sweep.diagnosis(&bug));
        let line = |name: &str, text: &str| format!("{name}: {}", one_line(text, REASON_MAX));
        let reasons = r.reasons_by_row().map(|(name, why)| line(name, &why));
        let cause = diagnosis.lines.iter();
        let lines: Vec<String> = reasons
            .chain([line("bug", &bug.key.id())])
            .chain(cause.map(|it| line(it.label, &it.joined())))
            .chain(diagnosis.commands.iter().map(ToString::to_string))
            .collect();
        let title = format!(
            "{} ({}, {} seed {})",
            bug.title(),
            count(bug.count(), "run"),
            r.scenario,
            r.seed
        );
        let file = sweep
            .selected
            .iter()
            .find(|s| s.scenario == r.scenario)
            .map_or("", |s| s.file.0.as_str());
        // Annotate the scenario if it is a file of the repository.
        let file = if file.is_empty() || file.starts_with('/') {
            String::new()
        } else {
            format!("file={},line=1,", property(file))
        };
        format!(
            "::error {file}title={}::{}\n",
            property(&title),
            data(&lines.join("\n"))
        )
    });
    let problems = sweep.problems().into_iter().map(|problem| {
        let command = problem
            .command
            .map_or(String::new(), |command| format!("\n{command}"));
        let title = problem.scenario.unwrap_or_else(|| "squall".to_string());
        format!(
            "::error title={}::{}\n",
            property(&title),
            data(&(problem.message + &command))
        )
    });
    let warnings = sweep
        .no_pass_notice()
        .into_iter()
        .chain(sweep.warnings())
        .map(|text| format!("::warning title=squall::{}\n", data(&text)));
    let known = sweep.known_groups().into_iter().map(|group| {
        let title = property(&format!("known failure {}", group.title()));
        format!(
            "::notice title={title}::{}\n",
            data(&one_line(&group.issue(), REASON_MAX))
        )
    });
    let unreached = sweep.unreached().map(|it| {
        let title = property(&format!("reach of {}", it.scenario));
        format!("::notice title={title}::{}\n", data(&it.lines().join("\n")))
    });
    let systems = Some(sweep.on_systems())
        .filter(|it| !it.is_empty())
        .map(|on| {
            let runs = count(sweep.runs() as u64, "run");
            format!("::notice title=system::{runs}{}\n", data(&on))
        });
    let remarks = sweep.remarks().into_iter().map(|(scenario, it)| {
        let text = data(it.to_text(scenario).trim_end());
        format!("::notice title={}::{text}\n", property(it.label))
    });
    let notices = systems.into_iter().chain(known);
    let notices = notices.chain(remarks).chain(unreached);
    failures
        .chain(problems)
        .take(ANNOTATIONS_MAX)
        .chain(warnings.take(ANNOTATIONS_MAX))
        .chain(notices.take(ANNOTATIONS_MAX))
        .collect()
}

/// Returns an annotation for each verdict other than `valid`, followed by a notice for each remark
/// about the history.
fn check(check: &DetailedCheck<'_>) -> String {
    let annotations = check.findings().into_iter().filter_map(|finding| {
        let command = match finding.verdict {
            VerdictKind::Valid => return None,
            VerdictKind::Unknown => "warning",
            VerdictKind::Invalid => "error",
        };
        let (file, title) = (property(&check.file), property(&finding.fingerprint()));
        Some(format!(
            "::{command} file={file},title={title}::{}\n",
            data(&one_line(&finding.why, 400))
        ))
    });
    let remarks = if let CheckedBy::Model(by) = &check.by {
        &by.judged.remarks[..]
    } else {
        &[]
    };
    let notes = remarks.iter().map(|remark| {
        format!(
            "::notice file={},title=note::{}\n",
            property(&check.file),
            data(&one_line(&remark.to_string(), 400))
        )
    });
    annotations
        .take(ANNOTATIONS_MAX)
        .chain(notes.take(ANNOTATIONS_MAX))
        .collect()
}
