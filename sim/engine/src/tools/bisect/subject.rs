//! Prepares the search for a service, a harness or Squall itself.

use super::{
    BisectEvent, BisectOptions, BisectOutcome, CommitRange, Tester, resolve_range,
    service::Service, worktree::Worktree, write_plans,
};
use crate::{
    Error, Systems,
    artifacts::smallest_plan_path,
    bundle::RunInput,
    guard::known::KnownSources,
    project::{self, Project},
    scenario::load_plan,
};
use squall_scenario::Plan;
use std::{
    path::Path,
    sync::atomic::{AtomicBool, Ordering},
};

/// The software that a search builds, and the failures that it disregards.
#[derive(Clone, Debug, Default)]
pub struct BisectSubject {
    /// The service of a system file. If `None`, the commits build Squall or a harness.
    pub service: Option<Service>,
    /// The number of timings under which each commit runs the plan. By default it follows from the
    /// plan's failure rate.
    pub count: Option<u64>,
    /// The lists of failures that do not make a commit fail.
    pub known: KnownSources,
}

/// Like [`bisect`](super::bisect), for any subject. Also returns the plan.
pub fn bisect_subject(
    path: &Path,
    options: &BisectOptions,
    subject: &BisectSubject,
    systems: &Systems,
    cancel: &AtomicBool,
    on_event: &(dyn Fn(BisectEvent) + Sync),
) -> Result<(BisectOutcome, Plan), Error> {
    let input = RunInput::open(path)?;
    let path = smallest_plan_path(&input.path)?;
    // An invalid plan would otherwise be noticed only after a build.
    let plan = load_plan(&path, systems)?;
    let service = subject.service.as_ref();
    if options.build.is_none() && service.is_none() {
        project::require_sources("bisect")?;
    }
    let CommitRange { good, bad } = resolve_range(options)?;
    let tree = Worktree::create(&bad)?;
    let project = Project::current();
    let default_build = service.is_none().then_some(project.build);
    let mut tester = Tester {
        plans: write_plans(&path, tree.scratch.path(), subject.count, systems)?,
        build: options.build.as_deref().or(default_build),
        binary: options.binary.clone().unwrap_or_else(|| project.binary()),
        known: subject.known.load(vec![])?,
        tree,
        service,
        systems,
        cancel,
    };
    match tester.search(options, good, bad, on_event) {
        _ if cancel.load(Ordering::Relaxed) => Ok((BisectOutcome::Cancelled, plan)),
        outcome => Ok((outcome?, plan)),
    }
}
