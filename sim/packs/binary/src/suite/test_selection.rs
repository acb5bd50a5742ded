//! Makes a test program run only the test that the plan's `test` key names, or list its tests.

mod go;
mod libtest;

use crate::{
    file::{Document, TestProgram, TestRunner},
    template::Template,
};
use squall_machine::Volume;
use squall_run::{NodeContext, SimDisk};
use squall_supervisor::{Program, RunOptions};

/// The directory in memory from which pytest imports Squall's plugin.
const PLUGIN_DIR: &str = "run/squall-select";

/// Returns whether the program can start before its test is known. Checks need the crash points of
/// that start too.
pub(crate) fn starts_early(document: &Document) -> bool {
    let waits = |it: &TestProgram| it.runner == Some(TestRunner::Pytest) && it.cases.0.is_empty();
    document.test.as_ref().is_some_and(waits) && document.checks.0.is_empty()
}

/// Lets the plugin for pytest wait for the plan's test.
pub(crate) fn with_selection(mut options: RunOptions, node: &NodeContext) -> RunOptions {
    options.test_selection = Some(Box::pin(node.lifecycle.clone().await_selected_test()));
    options
}

/// Changes `program` so that it runs only the test `name`. Its last arguments are the system file's
/// `args`. An error describes the problem.
pub(crate) fn select(
    program: &mut Program,
    (test, args): (&TestProgram, &[Template]),
    name: &str,
    disk: &SimDisk,
    has_checks: bool,
) -> Result<(), String> {
    let own = program.args.split_off(program.args.len() - args.len());
    let case = test.cases.0.iter().find(|it| it.name.0 == name);
    let selected = match (case, test.runner) {
        (Some(case), _) => case.args.0.iter().map(|it| it.0.clone()).collect(),
        (None, Some(TestRunner::Go)) => go::arguments(&own, name),
        (None, Some(TestRunner::Libtest)) => libtest::arguments(&own, name),
        (None, Some(TestRunner::Pytest)) => with_pytest_plugin(program, own, disk, has_checks)?,
        (None, None) => {
            return Err(format!(
                "the system file cannot select the test `{name}`: set its `test.runner`, or add \
                 the test to `test.cases`"
            ));
        }
    };
    program.args.extend(selected);
    Ok(())
}

/// Installs the plugin that selects a test after collection, and returns the arguments that load it.
fn with_pytest_plugin(
    program: &mut Program,
    mut args: Vec<String>,
    disk: &SimDisk,
    has_checks: bool,
) -> Result<Vec<String>, String> {
    let (memory, path) = (
        disk.volume(Volume::Memory),
        format!("{PLUGIN_DIR}/squall_select.py"),
    );
    if memory.status(&path).is_err() {
        memory
            .install_file(&path, include_bytes!("test_selection/squall_select.py"))
            .map_err(|error| format!("cannot install the plugin for pytest: {error}"))?;
    }
    match program.env.iter_mut().find(|it| it.0 == "PYTHONPATH") {
        Some((_, list)) => *list += &format!(":/{PLUGIN_DIR}"),
        None => program
            .env
            .push(("PYTHONPATH".into(), format!("/{PLUGIN_DIR}"))),
    }
    if has_checks {
        program.env.push(("SQUALL_HAS_CHECKS".into(), "1".into()));
    }
    let end = args.iter().position(|it| it == "--").unwrap_or(args.len());
    args.splice(end..end, ["-p", "squall_select"].map(String::from));
    Ok(args)
}
