//! Runs the user's tests without faults, before any run that has some.
//!
//! A test that the service never serves would otherwise look like a service that does not recover.
//! A suite that cannot start has no requests to pair. Any other failure gets a note. It may be a bug of
//! the service, which the runs then save.

use super::{cache::Cache, probes::LIMITS};
use crate::{
    Error, Systems,
    lab::{
        executor::{Executor, Isolation, Task, spawn::require_workers},
        simulate,
    },
    run::Recording,
    scenario::{self, LoadedScenario},
};
use serde::{Deserialize, Serialize};
use squall_history::{
    ExecutionRecord, ExecutionStatus, NodeId, Party, Reply, executions, log_summary,
};
use squall_report::escape_line;
use squall_run::{TraceEvent, Trial};
use squall_scenario::{Expect, Scenario};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

/// The most lines that are shown of one host's output, and the most nodes whose output is shown.
const LINES_MAX: usize = 12;
const NODES_MAX: usize = 3;

/// The commands that have been tried. Scenarios that run the same ones share a dry run.
#[derive(Default)]
pub struct DryRuns(BTreeSet<String>);

impl DryRuns {
    /// Like [`scenario::load`], but fails with [`Error::TestsFail`] if a command of the load gets only
    /// errors, even without faults.
    pub fn load(
        &mut self,
        path: &Path,
        bugs: &[String],
        systems: &Systems,
    ) -> Result<LoadedScenario, Error> {
        let loaded = scenario::load_unmeasured(path, bugs, systems)?;
        self.check(&loaded.scenario, systems)?;
        let loaded = loaded.measured(systems)?;
        // A recording that has yielded nothing may have had the same errors.
        self.check(&loaded.scenario, systems)?;
        Ok(loaded)
    }

    fn check(&mut self, scenario: &Scenario, systems: &Systems) -> Result<(), Error> {
        let has_load = scenario
            .possible_commands()
            .iter()
            .any(|command| command.phase.is_load());
        if !has_load
            || scenario.world_seed.is_some()
            || scenario.expect != Expect::Valid
            || !scenario.needs_dry_run()
            || require_workers().is_err()
        {
            return Ok(());
        }
        let plan = squall_scenario::plan(&scenario.without_faults(), 0);
        let key = format!("{:?} {:?}", plan.chosen_commands(), plan.params());
        if !self.0.insert(key) {
            return Ok(());
        }
        let pack = systems.get(&plan.system)?;
        let text = plan.to_yaml_text();
        let cache = Cache::of_probes(&pack);
        let request = format!("dry run {text}");
        if cache
            .as_ref()
            .is_some_and(|cache| cache.get(&request).is_some())
        {
            return Ok(());
        }
        let cancel = crate::interrupt::flag_if_installed();
        let executor = Executor::new(systems, 1, cancel).contained(LIMITS);
        let may_share = pack.may_share_process();
        match executor.call(DryRunTask(text), Isolation::Fresh { may_share }) {
            Ok(Finding::Unserved(report)) => return Err(Error::TestsFail(report)),
            Ok(Finding::NotStarted(message)) if scenario.has_recorded_nothing() => {
                let advice =
                    "They sent no request and ran no test. `squall run` shows their output.";
                return Err(Error::TestsFail(format!("{}\n{advice}", title(&message))));
            }
            Ok(Finding::Failed(message) | Finding::NotStarted(message)) => {
                systems.report_measured(&format!("note: {}", title(&message)))
            }
            Ok(Finding::Nothing) => cache
                .iter()
                .for_each(|cache| cache.put(&request, "", &executor.observed(|_| true))),
            Err(Error::Interrupted) => return Err(Error::Interrupted),
            // The scenario's own runs meet the same error, and are saved with it.
            Err(error) => systems.report_measured(&format!(
                "note: the tests could not run without faults: {}",
                escape_line(&error.to_string())
            )),
        }
        Ok(())
    }
}

/// The result of a dry run. A command that only waits may need another one, and so does not count.
#[derive(Serialize, Deserialize)]
pub(crate) enum Finding {
    Nothing,
    /// A command was served, but failed with this message.
    Failed(String),
    /// A command failed with this message before its first request and its first test.
    NotStarted(String),
    /// A command was never served. The text has its output and that of the nodes.
    Unserved(String),
}

fn title(message: &str) -> String {
    format!("the tests fail without any fault: {}", escape_line(message))
}

/// The dry run of a plan in YAML.
#[derive(Serialize, Deserialize)]
pub(crate) struct DryRunTask(String);

impl Task for DryRunTask {
    const NAME: &'static str = "dry-run";
    type Output = Finding;

    fn execute(self, systems: &Systems) -> Result<Self::Output, Error> {
        let plan = systems.parse_plan(&self.0)?;
        let recording = Recording::of_output(&plan, systems)?;
        let mut options = recording.options();
        options.set_trial(Trial {
            is_dry_run: true,
            ..Trial::default()
        });
        let (run, _) = simulate::from_start(&plan, systems.get(&plan.system)?, options)?;
        let mut last = BTreeMap::new();
        for execution in
            executions(&run.history).filter(|execution| execution.command.phase.is_load())
        {
            last.insert(execution.command.name.clone(), execution);
        }
        last.retain(|_, execution| {
            execution.status != ExecutionStatus::Passed && !execution.has_hung
        });
        if let Some(unserved) = last.values().find(|execution| is_unserved(execution)) {
            let errors = log_summary(&run.history).unwrap_or_default().node_errors;
            let report = describe(unserved, &recording.output(), &errors);
            return Ok(Finding::Unserved(report));
        }
        Ok(match last.pop_first() {
            Some((_, execution)) if has_started(&execution) => Finding::Failed(execution.message),
            Some((_, execution)) => Finding::NotStarted(execution.message),
            None => Finding::Nothing,
        })
    }
}

/// Returns whether a failed execution has sent a request, or has reported the result of a test.
fn has_started(execution: &ExecutionRecord) -> bool {
    let names_test = execution.failed.iter().any(|test| test.name.is_some());
    names_test || !execution.periods.is_empty() || !execution.passed.is_empty()
}

/// Returns whether a failed execution ended with an error.
fn is_unserved(execution: &ExecutionRecord) -> bool {
    let last = execution.periods.last();
    last.is_some_and(|period| period.has(Reply::Error) || period.has(Reply::Refused))
}

fn describe(
    execution: &ExecutionRecord,
    output: &[TraceEvent],
    errors: &BTreeMap<NodeId, String>,
) -> String {
    let advice = if execution
        .periods
        .iter()
        .any(|period| period.has(Reply::Error))
    {
        "The service responds with errors. Check its setup, such as its migrations"
    } else {
        "Its connections are refused. Check that it uses a node's address and port"
    };
    let mut text = format!("{}\n{advice}.", title(&execution.message));
    for (node, error) in errors.iter().take(NODES_MAX) {
        text += &format!("\n{node} printed: {}", escape_line(error));
    }
    let mut add_lines = |label: String, is_wanted: &dyn Fn(&TraceEvent) -> bool| {
        let lines = Vec::from_iter(output.iter().filter(|line| is_wanted(line)));
        text.extend((!lines.is_empty()).then(|| format!("\nthe last output of {label}:")));
        for line in &lines[lines.len().saturating_sub(LINES_MAX)..] {
            text += &format!("\n  | {}", escape_line(&line.text));
        }
    };
    add_lines("the tests".to_string(), &|line| {
        matches!(line.from, Party::Client(_)) && line.at >= execution.start
    });
    let mut seen = BTreeSet::new();
    let nodes = output.iter().rev().map(|line| line.from);
    let nodes =
        nodes.filter(|party: &Party| matches!(party, Party::Node(_)) && seen.insert(*party));
    for node in nodes.take(NODES_MAX) {
        add_lines(node.to_string(), &|line| line.from == node);
    }
    text
}
