//! Integration tests of the command line, of whole simulated runs, and of the layout of the
//! repository. They share one test program because each additional program is linked against all of
//! its dependencies again.

mod assertions;
mod availability;
mod backoff;
mod binary_reports;
mod blame;
mod branches;
mod budgets;
mod builds;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod call_triggers;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod causes;
mod check;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod claims;
mod cli;
mod clones;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod command_workloads;
mod compose;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod container_life;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod dead_threads;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod debugger;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod dependencies;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod deployment;
mod determinism;
mod docs;
mod empty_runs;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod entries;
mod exam;
mod fail_fast;
mod faults;
mod feedback;
mod formats;
mod guards;
mod harness_failures;
mod history_input;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod holds;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod host_files;
mod host_resources;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod image_runs;
mod import_cycles;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod inputs;
mod interface;
mod invariants;
mod isolation;
mod known_causes;
mod known_failures;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod known_limits;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod lines;
mod members;
mod message_faults;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod message_paths;
mod messages;
mod never;
mod nightly;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod node_files;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod obligations;
mod places;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod portable;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod preemption;
mod printed_commands;
mod probes;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod process_ids;
mod process_trees;
mod program_evidence;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod program_output;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod project;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod python;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod recovery;
mod reference;
mod regressions;
mod replicated_logs;
mod reports;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod requests;
mod same_sweeps;
mod scaling;
mod scenario_input;
mod score;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod secrets;
mod selection;
mod setup;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod stacks;
mod standalone;
mod step_assertions;
mod steps;
mod stored;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod stores;
mod support;
mod sweep;
mod symptoms;
mod system_files;
mod targets;
mod test_command;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod test_environment;
mod test_nesting;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod test_omissions;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod test_suites;
mod tidy;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod tolerance;
mod traffic;
mod user_files;
mod verdicts;
mod violation_kinds;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod warm_up;
mod watchdog;
mod work_limits;
