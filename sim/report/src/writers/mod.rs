//! The report formats. Each has its own module and an entry in [`REGISTRY`], which determines the
//! values of `--format` and the files of a saved run.

mod chrome_trace;
mod edn;
mod github;
mod html;
mod json;
mod junit;
mod markdown;
mod nodes;
mod replay_field;
mod shiviz;
mod svg;
mod text;
mod timeline;
mod verdicts;
mod wide;

pub use junit::{combined_junit, suites::tests_junit};

pub use html::run_page;
pub use replay_field::with_replay_command;

#[cfg(test)]
mod tests;

use crate::{
    BinaryDetails, CheckReport, FailureSummary, RunReport, Sweep, check::DetailedCheck,
    node_log::host_log, result::RunResult, symptoms::Symptoms,
};
use squall_collections::Collect;
use squall_history::{Entry, NodeId, Party};
use squall_wire::TraceEvent;
use std::{collections::BTreeSet, fmt};

/// All report formats. The first one is the default.
pub const REGISTRY: &[Format] = &[
    text::FORMAT,
    wide::FORMAT,
    json::FORMAT,
    junit::FORMAT,
    github::FORMAT,
    markdown::FORMAT,
    verdicts::FORMAT,
    timeline::FORMAT,
    nodes::FORMAT,
    svg::FORMAT,
    html::FORMAT,
    chrome_trace::FORMAT,
    shiviz::FORMAT,
    edn::FORMAT,
];

/// The kind of result that a report describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReportKind {
    /// A report on one run.
    Run,
    /// A report on several runs of one scenario, all executed in one process.
    Runs,
    /// A report on a sweep, which runs one or more scenarios with many seeds.
    Sweep,
    /// A report on the result of checking a recorded history.
    Check,
}

impl ReportKind {
    /// All kinds of report.
    pub const ALL: &[ReportKind] = &[
        ReportKind::Run,
        ReportKind::Runs,
        ReportKind::Sweep,
        ReportKind::Check,
    ];
}

impl fmt::Display for ReportKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ReportKind::Run => "a run",
            ReportKind::Runs => "many runs",
            ReportKind::Sweep => "a sweep",
            ReportKind::Check => "a check",
        })
    }
}

/// A report format, with a writer for each kind of report that it supports. All output ends with a
/// newline.
#[derive(Clone, Copy)]
pub struct Format {
    /// The name that `--format` accepts.
    pub name: &'static str,
    /// A short description for help texts.
    pub about: &'static str,
    /// Whether the output is meant for people rather than programs. If so, other messages may be
    /// printed to standard output along with it.
    pub for_people: bool,
    /// Whether the format shows the network messages that were recorded by tracing a run.
    pub shows_messages: bool,
    /// Whether the format requires the run to be traced, because its content comes only from the
    /// trace.
    pub needs_messages: bool,
    run: Option<fn(&RunReport, &[Entry]) -> String>,
    runs: Option<RunsWriter>,
    sweep: Option<fn(&Sweep) -> String>,
    check: Option<CheckWriter>,
    saved_files: SavedFiles,
}

/// The function that formats several runs of one scenario, either one run at a time or all
/// together.
#[derive(Clone, Copy)]
pub enum RunsWriter {
    /// Writes each run as soon as it completes.
    Each(fn(&RunResult) -> String),
    /// Writes all runs after the last one completes.
    Together(fn(&Sweep) -> String),
}

/// The functions that format the result of checking a recorded history.
#[derive(Clone, Copy)]
struct CheckWriter {
    /// Writes the first part of the report, which can be printed as soon as the verdict is known,
    /// before its explanation is computed.
    head: Option<fn(&CheckReport<'_>) -> String>,
    /// Writes the part of the report that follows `head`.
    rest: fn(&DetailedCheck<'_>) -> String,
    /// Whether the output describes each operation of a linearization order. If false, the
    /// operations' numbers are enough.
    shows_calls: bool,
}

/// The files that a format contributes to a saved run's directory.
#[derive(Clone, Copy)]
enum SavedFiles {
    /// No files. The format is written only when the user asks for it.
    No,
    /// One file, given as (name, description).
    As(&'static str, &'static str),
    /// One file for each node, with this description.
    EachNode(&'static str),
}

/// The error returned when a format does not support a kind of report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnsupportedReport {
    name: &'static str,
    kind: ReportKind,
}

impl fmt::Display for UnsupportedReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let able: Vec<&str> = Format::all_for(self.kind)
            .map(|format| format.name)
            .collect();
        write!(
            f,
            "the format `{}` cannot write {}; use one of: {}",
            self.name,
            self.kind,
            able.join(", ")
        )
    }
}

/// The formats that have a dedicated command-line option.
impl Format {
    /// Text for a terminal.
    pub const TEXT: &'static Format = &text::FORMAT;
    /// Text for a terminal, with more columns in a sweep's table than [`Format::TEXT`] has.
    pub const WIDE: &'static Format = &wide::FORMAT;
    /// One JSON object per line.
    pub const JSON: &'static Format = &json::FORMAT;
    /// JUnit XML for CI servers.
    pub const JUNIT: &'static Format = &junit::FORMAT;
    /// GitHub Actions annotations.
    pub const GITHUB: &'static Format = &github::FORMAT;
    /// A self-contained HTML page.
    pub const HTML: &'static Format = &html::FORMAT;
    /// Markdown for a CI job summary.
    pub const MARKDOWN: &'static Format = &markdown::FORMAT;
}

impl Format {
    /// Creates a format without any writers.
    const fn new(name: &'static str, about: &'static str) -> Format {
        let (for_people, shows_messages, needs_messages) = (false, false, false);
        Format {
            name,
            about,
            for_people,
            shows_messages,
            needs_messages,
            run: None,
            runs: None,
            sweep: None,
            check: None,
            saved_files: SavedFiles::No,
        }
    }

    /// Looks up a format by name.
    pub fn named(name: &str) -> Option<&'static Format> {
        REGISTRY.iter().find(|format| format.name == name)
    }

    /// Returns the formats that support `kind`.
    pub fn all_for(kind: ReportKind) -> impl Iterator<Item = &'static Format> {
        REGISTRY
            .iter()
            .filter(move |format| format.can_write(kind).is_ok())
    }

    /// Checks that this format supports `kind`. The error lists the formats that do.
    pub fn can_write(&self, kind: ReportKind) -> Result<(), UnsupportedReport> {
        let can = match kind {
            ReportKind::Run => self.run.is_some(),
            ReportKind::Runs => self.runs.is_some(),
            ReportKind::Sweep => self.sweep.is_some(),
            ReportKind::Check => self.check.is_some(),
        };
        if can {
            Ok(())
        } else {
            Err(self.cannot_write(kind))
        }
    }

    fn cannot_write(&self, kind: ReportKind) -> UnsupportedReport {
        UnsupportedReport {
            name: self.name,
            kind,
        }
    }

    /// Renders one run, given its report and its history.
    pub fn run(&self, report: &RunReport, history: &[Entry]) -> Result<String, UnsupportedReport> {
        self.run
            .map(|write| write(report, history))
            .ok_or(self.cannot_write(ReportKind::Run))
    }

    /// Like [`Format::run`], but adds `details` to the formats that can show them. Those that describe
    /// violated rules or lost file operations call `summary`.
    pub fn run_detailed(
        &self,
        report: &RunReport,
        history: &[Entry],
        summary: &dyn Fn() -> FailureSummary,
        details: &BinaryDetails,
    ) -> Result<String, UnsupportedReport> {
        if self.name == html::FORMAT.name {
            Ok(html::run_page_detailed(
                report,
                history,
                &summary(),
                details,
            ))
        } else if self.name == nodes::FORMAT.name {
            Ok(nodes::write(report, history, &details.output))
        } else if self.name == timeline::FORMAT.name {
            Ok(timeline::write(history, &details.names()))
        } else if self.name == svg::FORMAT.name {
            Ok(svg::write(report, history, &details.names()))
        } else if self.name == text::FORMAT.name {
            let cause = summary().cause_text();
            Ok(text::run_detailed(report, history, details, cause))
        } else if self.name == json::FORMAT.name {
            Ok(json::run(
                report,
                history,
                details,
                summary().lost_operations(),
            ))
        } else if [
            junit::FORMAT.name,
            github::FORMAT.name,
            markdown::FORMAT.name,
        ]
        .contains(&self.name)
        {
            self.sweep(&Sweep::of_one(report, history, details))
        } else if self.name == verdicts::FORMAT.name {
            let summary = summary();
            Ok(verdicts::write(
                report,
                history,
                details,
                summary.lost_operations(),
            ))
        } else {
            self.run(report, history)
        }
    }

    /// Returns the function that formats several runs of one scenario, or an error if this format
    /// does not support such reports.
    pub fn runs(&self) -> Result<RunsWriter, UnsupportedReport> {
        self.runs.ok_or(self.cannot_write(ReportKind::Runs))
    }

    /// Renders a sweep.
    pub fn sweep(&self, sweep: &Sweep) -> Result<String, UnsupportedReport> {
        self.sweep
            .map(|write| write(sweep))
            .ok_or(self.cannot_write(ReportKind::Sweep))
    }

    /// Renders the first part of the report on a checked history. This part may be empty, and can
    /// be printed before the explanation of the verdict is computed.
    pub fn check_head(&self, check: &CheckReport<'_>) -> Result<String, UnsupportedReport> {
        let writes = self.check.ok_or(self.cannot_write(ReportKind::Check))?;
        Ok(writes.head.map_or(String::new(), |head| head(check)))
    }

    /// Renders the rest of the report on a checked history, to be printed after
    /// [`Format::check_head`].
    pub fn check_rest(&self, check: &CheckReport<'_>) -> Result<String, UnsupportedReport> {
        self.check_rest_with(check, &Symptoms::new())
    }

    /// Like [`Format::check_rest`], with the symptoms of the violations.
    pub fn check_rest_with(
        &self,
        report: &CheckReport<'_>,
        symptoms: &Symptoms,
    ) -> Result<String, UnsupportedReport> {
        self.check
            .map(|writes| (writes.rest)(&DetailedCheck { report, symptoms }))
            .ok_or(self.cannot_write(ReportKind::Check))
    }

    /// Returns whether this format describes each operation of a linearization order. If false, the
    /// operations' numbers are enough.
    pub fn shows_calls(&self) -> bool {
        self.check.is_some_and(|writes| writes.shows_calls)
    }

    /// Returns the name and description of this format's file in a saved run's directory, if it has
    /// one.
    pub fn saved_file(&self) -> Option<(&'static str, &'static str)> {
        match self.saved_files {
            SavedFiles::No => None,
            SavedFiles::As(file, what) => Some((file, what)),
            SavedFiles::EachNode(what) => Some(("nodes/n1.log", what)),
        }
    }
}

/// Returns the name and content of each report in a saved run's directory.
pub fn saved_run_files_detailed(
    report: &RunReport,
    history: &[Entry],
    summary: &FailureSummary,
    details: &BinaryDetails,
) -> Vec<(String, String)> {
    let mut files = Vec::new();
    for format in REGISTRY {
        match format.saved_files {
            SavedFiles::As(file, _) => {
                let text = format.run_detailed(report, history, &|| summary.clone(), details);
                files.extend(text.map(|text| (file.to_string(), text)));
            }
            SavedFiles::EachNode(_) => {
                let nodes = nodes_of(report, history).into_iter().map(Party::Node);
                let printers = details.output.iter().map(|line| line.from);
                let hosts: BTreeSet<Party> = nodes.chain(printers).collect_set();
                let logs = hosts.into_iter();
                files.extend(logs.map(|host| log_file(history, &details.output, host)));
            }
            SavedFiles::No => {}
        }
    }
    files
}

/// Returns the name and content of each node's log for a run that has `output` but no history,
/// because it was aborted.
pub fn node_log_files(output: &[TraceEvent]) -> Vec<(String, String)> {
    let hosts: BTreeSet<Party> = output.iter().map(|line| line.from).collect_set();
    let file = |host| log_file(&[], output, host);
    hosts.into_iter().map(file).collect()
}

fn log_file(history: &[Entry], output: &[TraceEvent], host: Party) -> (String, String) {
    (format!("nodes/{host}.log"), host_log(history, output, host))
}

/// Returns the ids of all nodes of a run, including those that joined later.
fn nodes_of(report: &RunReport, history: &[Entry]) -> BTreeSet<NodeId> {
    let observed = history.iter().filter_map(|e| {
        if let squall_history::EntryKind::Node { node, .. } = e.what {
            Some(node.0)
        } else {
            None
        }
    });
    (1..=observed.max().unwrap_or(0).max(report.nodes))
        .map(NodeId)
        .collect_set()
}
