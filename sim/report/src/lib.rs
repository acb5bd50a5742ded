//! Renders the results of runs, sweeps and checks in each of Squall's report formats.
//!
//! There are three report models: [`RunReport`] for one run, [`Sweep`] for many runs, and
//! [`CheckReport`] for a recorded history. A [`Format`] from [`REGISTRY`] renders them. [`RunResult`]
//! is the stored result of one run.
//!
//! Reports never run a simulation or a checker, and treat every string as untrusted.
//!
//! # Example
//!
//! ```
//! use squall_history::{Entry, EntryKind, NodeId, Observation, SimTime, digest_of};
//! use squall_judge::check_history;
//! use squall_report::{Format, PlanInfo, RunReport};
//!
//! let panic = EntryKind::Node {
//!     node: NodeId(1),
//!     saw: Observation::Panicked { message: "the log has a gap".into() },
//! };
//! let history = [panic, EntryKind::End].map(|what| Entry { t: SimTime(5_000), what });
//! let results = check_history(&history, &[], &[]);
//!
//! let plan = PlanInfo { scenario: "demo", seed: "7", nodes: 1, sometimes: &[], canary: None };
//! let report = RunReport::of(&plan, results, &digest_of(&history));
//! let text = Format::TEXT.run(&report, &history).unwrap();
//! assert!(text.starts_with("INVALID  demo (seed 7"));
//! assert!(text.contains("n1 panicked: the log has a gap"));
//! ```

mod account;
mod bands;
mod basis;
mod binaries;
mod bugs;
mod bystanders;
mod cause;
mod chart;
mod check;
mod context;
mod correlation;
mod coverage;
mod diagnosis;
mod difference;
mod evidence;
mod excerpt;
mod failure;
mod focus;
mod headline;
mod hints;
mod impact;
mod known;
mod known_groups;
mod leads;
mod lines;
mod lost_operations;
mod masked;
mod message_path;
mod model;
mod moment;
mod names;
mod narrative;
mod new_lines;
mod nightly;
mod node_log;
mod obligation;
mod parse_error;
mod picture;
mod plain;
mod problems;
mod program;
mod record;
mod recovery;
mod remarks;
mod replicas;
mod reproduce;
mod requests;
mod result;
mod schedule;
mod seed;
mod stacks;
mod stalls;
mod states;
mod suspects;
mod sweep;
mod symptoms;
mod tally;
mod test_failure;
mod test_rows;
#[cfg(test)]
mod testing;
mod thresholds;
mod trace;
mod triggering_calls;
mod values;
mod writers;

pub use binaries::{BinaryDetails, declare_own_system, system_label};
pub use bugs::{
    Bug, BugKey, Cause, CauseLine, CodePlace, Ext4Test, Extent, FileSite, FiredFault, NeededFault,
    Place, Severity, Signature, Trials, family_of, fired_faults, stalled_functions,
};
pub use cause::{cause_of, fingerprint_of, stable_cause_of, without_line};
pub use check::{CheckReport, CheckedBy, ModelCheck};
pub use context::SweepContext;
pub use coverage::{Coverage, GoalKind};
pub use difference::history_difference;
pub use evidence::{FailingOperations, add_new_lines, story_text};
pub use failure::FailureSummary;
pub use focus::Focus;
pub use known::{FailureRate, KnownFailure, KnownFailures};
pub use lines::{Lines, SourceFile};
pub use masked::masked_seed;
pub use model::{PlanInfo, RunReport};
pub use moment::Moment;
pub use new_lines::LogTemplates;
pub use nightly::{
    BugRow, Finding, FindingStatus, KnownIssue, Marking, NightlyEntry, NightlyFailure,
    NightlyHistory, NightlyRun, ScenarioTotals, bug_rows, mark_line, system_of,
};
pub use obligation::{Obligation, ObligationState};
pub use parse_error::ParseError;
pub use picture::logs_picture;
pub use plain::{escape_for_log, escape_line, escape_markdown, wrap_text};
pub use problems::Problem;
pub use program::{
    CommandLine, RUN_PROGRAMS, UNPACKED_PROGRAMS, clear_system_options, command, program,
    set_printed_program, set_program_path, set_project_system, set_system_options, system_options,
};
pub use record::{
    CanaryResult, FORMAT as RECORD_FORMAT, Provenance, RunStatus, TestResult, fingerprint,
};
pub use result::{
    FindingClass, RunFinding, RunResult, WORK_PER_SECOND,
    claims::{LATENESS, UNNOTICED, describe_gap},
    examined::Examined,
};
pub use stacks::{StackLimits, format_stacks};
pub use sweep::{FailureGroup, SelectedScenario, ShrunkRun, Sweep, ViolationCount};
pub use symptoms::{Symptoms, symptoms_of};
pub use tally::{AddResult, VerdictCounts};
pub use test_rows::{TestRow, TestVerdict};
pub use thresholds::UNGUIDED_EVERY;
pub use trace::format_trace;
pub use writers::{
    Format, REGISTRY, ReportKind, RunsWriter, UnsupportedReport, combined_junit, node_log_files,
    run_page, saved_run_files_detailed, tests_junit, with_replay_command,
};
