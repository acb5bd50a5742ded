//! Derives from a scenario and its system file what a sweep must test.
//!
//! **Architecture Invariant:** the functions here destructure each type of the input without `..`, so a
//! new key does not compile until it has a requirement, or a reason to have none. The test
//! `cli/tests/obligations/corrupted_keys.rs` checks those reasons.

mod acceptance;
mod drawn;

pub(super) use acceptance::check;

use super::{
    Expect,
    chains::Chains,
    scenario::Scenario,
    scenario_file::ScenarioFile,
    schedule::ScheduledFault,
    spec::Spec,
    step::singles,
    swarm::{Swarm, SwarmShape, Vary},
    untestable::STABLE_LEADER,
};
use crate::{
    faults::{self, ADDRESS_CHANGED, Family},
    format_duration,
    vocabulary::BinarySystem,
};
use squall_history::{
    CommandOp, Event, Omission,
    claims::{CRASH_POINTS, CUTS, FAULTS, INVARIANT, RACES, UNSEEN_RESTARTS},
};
use std::collections::{BTreeMap, BTreeSet};

/// The kind of fault that a phase without load is planned as. It disturbs nothing.
const IDLE_PHASE: &str = "load-idle";

/// The reason why a stated property is not checked.
pub(crate) const LEFT_OUT: &str = "`checkers` leaves it out. Add it there";

/// Something that the user has written, and that some run of a sweep must test.
#[derive(Clone, Debug)]
pub struct Requirement {
    /// The name of its claim, by which `allow_untested` accepts it.
    pub name: String,
    /// The evidence that tests it.
    pub evidence: Evidence,
}

/// The evidence that tests a [`Requirement`].
#[derive(Clone, Debug)]
pub enum Evidence {
    /// A check with the requirement's name reaches a verdict. The text is the usual reason if it does
    /// not, with the next step.
    Verdict(String),
    /// Like `Verdict`, and a fault takes effect in the same run, if the scenario requires one.
    VerdictAfterFault(String),
    /// A scripted fault takes effect, and the service is observed afterwards.
    Fault {
        /// The fault's kind.
        kind: &'static str,
        /// True if it is an unseen restart, across which a test must pass.
        is_unseen: bool,
    },
    /// A step without a fault is performed.
    Step,
    /// A fault that uses an action, or a pattern for processes, takes effect.
    Drawn,
    /// An event occurs.
    Event(Event),
    /// A run with this value of a parameter has a verdict.
    Param {
        /// The name of the parameter.
        name: String,
        /// One of its values.
        value: String,
    },
    /// A run that starts with this number of nodes has a verdict.
    Nodes(u32),
    /// A command exits with 0.
    Command(CommandOp),
}

fn required(name: impl Into<String>, evidence: Evidence) -> Requirement {
    Requirement {
        name: name.into(),
        evidence,
    }
}

impl Scenario {
    /// Returns everything that a sweep of this scenario must test.
    ///
    /// A canary has only its planted bug to find, and `squall test` keeps its own account. A generated
    /// plan has inherited its keys from a scenario whose other seeds may test them.
    pub fn requirements(&self) -> Vec<Requirement> {
        if self.has_obligations() {
            self.written_requirements()
        } else {
            vec![]
        }
    }

    /// Returns whether a sweep of this scenario must test its [requirements](Self::requirements), and
    /// make up for what its runs omit.
    pub fn has_obligations(&self) -> bool {
        let is_generated =
            self.world_seed.is_some() && (self.seed.is_some() || self.regression.is_some());
        self.expect == Expect::Valid && !self.runs_test() && !is_generated
    }

    /// Returns what the probes have had to leave out.
    pub fn omissions(&self) -> Vec<Omission> {
        let reasons = self.crash_list.iter().flat_map(|list| &list.gap);
        Vec::from_iter(reasons.map(|reason| Omission::lasting(CRASH_POINTS, reason)))
    }

    fn written_requirements(&self) -> Vec<Requirement> {
        let ScenarioFile {
            spec,
            swarm,
            swarm_shape,
            crash_points,
            requests,
            // These apply to every run.
            world_seed: _,
            what_if: _,
            calibration: _,
            // These follow from other keys.
            stated: _,
            derives_deadline: _,
            // `sweep --sensitivity` turns these into a canary.
            sensitivity: _,
            sensitivity_canary: _,
        } = &self.file;
        let mut all = spec.own_requirements();
        let has_faults = all
            .iter()
            .any(|requirement| matches!(requirement.evidence, Evidence::Fault { .. }));
        if !has_faults && (swarm.is_some() || crash_points.is_some()) {
            let reason = "no fault fired".to_string();
            all.push(required(FAULTS, Evidence::Verdict(reason)));
        }
        for name in self.workload_checkers() {
            if all.iter().all(|requirement| requirement.name != name) {
                let reason = "its workload observed nothing. Add one that writes its keys";
                all.push(required(
                    name,
                    Evidence::VerdictAfterFault(reason.to_string()),
                ));
            }
        }
        all.extend(self.drawn_values(swarm.as_ref(), swarm_shape));
        all.extend(self.drawn_names());
        for requirement in self.deployment_requirements() {
            if all.iter().all(|other| other.name != requirement.name) {
                all.push(requirement);
            }
        }
        if let Some(system) = &spec.profile().binary {
            all.extend(self.system_requirements(system));
        }
        if let Some(reason) = self.why_leader_is_unchecked() {
            all.push(required(STABLE_LEADER, Evidence::Verdict(reason.into())));
        }
        if requests.is_some() {
            let cases = self.cases.as_deref();
            let why_none = cases.and_then(|cases| cases.why_none.as_deref());
            let reason = why_none.unwrap_or("no request was paired or cut");
            all.push(required(RACES, Evidence::Verdict(reason.to_string())));
            // The tests have not been recorded yet when the scenario is checked.
            if cases.is_none_or(|cases| cases.has_cuts) {
                let reason = "only pairs ran. Raise `--budget` or `--count`".to_string();
                all.push(required(CUTS, Evidence::Verdict(reason)));
            }
        }
        all
    }

    /// Returns a requirement for each of the listed values among which seeds draw.
    fn drawn_values(&self, swarm: Option<&Swarm>, shape: &SwarmShape) -> Vec<Requirement> {
        let SwarmShape {
            chains,
            params,
            // `deployment_requirements` covers this.
            addresses: _,
            // `drawn_names` covers this.
            processes: _,
            // The rest of what a swarm draws is only counted.
            feedback: _,
            aimed: _,
            short_runs: _,
            fault_free: _,
            conditions: _,
        } = shape;
        let profile = self.profile();
        let allowed = profile.allowed_params();
        let is_open =
            |name: &&String| chains.is_some() && !self.stated.has(&format!("params.{name}"));
        let varied = allowed.varied().map(|(name, ..)| name).filter(is_open);
        let listed = params.0.iter().map(|name| &name.0);
        let names = BTreeSet::from_iter(varied.chain(listed));
        let mut all = Vec::new();
        for name in names
            .into_iter()
            .filter(|name| !profile.overrides_param(name))
        {
            all.extend(allowed.values(name).iter().map(|value| {
                let evidence = Evidence::Param {
                    name: name.clone(),
                    value: value.clone(),
                };
                required(format!("{name}={value}"), evidence)
            }));
        }
        let sizes = &self.cluster.nodes.0;
        let draws_size = swarm.is_some_and(|swarm| swarm.vary.0.contains(&Vary::Size));
        if sizes.len() > 1 && !draws_size {
            let of_size = |nodes: &u32| required(format!("nodes={nodes}"), Evidence::Nodes(*nodes));
            all.extend(sizes.iter().map(of_size));
        }
        all
    }

    /// Returns a requirement for each change of the deployment that the user has enabled for the swarm.
    /// A command of `membership` that never succeeds would otherwise go unnoticed.
    fn deployment_requirements(&self) -> Vec<Requirement> {
        let draws_changes = self.profile().has_member_commands()
            && !matches!(self.swarm_shape.chains, Some(Chains::Named(_)));
        let kinds = self.applicable_swarm_kinds();
        let draws = |need| {
            let mut kinds = kinds.iter().filter_map(|name| faults::find(name));
            draws_changes && kinds.any(|it| it.family == Family::Membership && it.requires(need))
        };
        let events = [
            (ADDRESS_CHANGED, !self.swarm_shape.addresses.0.is_empty()),
            (Event::MemberAdded, draws(faults::Requirement::Joining)),
            (Event::MemberRemoved, draws(faults::Requirement::Leaving)),
        ];
        let enabled = events.into_iter().filter(|(_, is_enabled)| *is_enabled);
        Vec::from_iter(enabled.map(|(event, _)| required(event.name(), Evidence::Event(event))))
    }

    fn system_requirements(&self, system: &BinarySystem) -> Vec<Requirement> {
        let BinarySystem {
            invariants,
            // `possible_commands` selects among these.
            client_commands: _,
            // `drawn_values` covers these.
            params: _,
            param_overrides: _,
            // Every run has the setup steps and the checks. `drawn_names` covers the actions, and
            // `deployment_requirements` covers those of `membership`.
            commands: _,
            // This accepts requirements.
            allow_untested: _,
            // These describe the system, and request nothing.
            name: _,
            service: _,
            unsupported_faults: _,
            opt_in_faults: _,
            exam: _,
            unsupported_workloads: _,
            numeric_workloads: _,
            all_workloads: _,
            workload_defaults: _,
            workload_of: _,
            is_match: _,
            reported_events: _,
            settings: _,
            has_election_range: _,
            min_election_heartbeats: _,
            can_upgrade: _,
            fixed_addresses: _,
            member_role: _,
            lists_peers: _,
            roles: _,
            setup_wait: _,
            expects_setup_message: _,
            allows_no_workload: _,
            test_stall: _,
            starts_test_early: _,
            lacks_default_probe: _,
            guarantees: _,
        } = system;
        let invariants = invariants.iter().filter(|invariant| invariant.is_required);
        let mut all = Vec::from_iter(invariants.map(|invariant| {
            let reason = "none of its nodes ran to the end".to_string();
            let name = format!("{INVARIANT}{}", invariant.name);
            required(name, Evidence::VerdictAfterFault(reason))
        }));
        // Pairs and cuts take the place of the commands.
        if self.requests.is_none() {
            let of_command =
                |command: &CommandOp| required(&command.name, Evidence::Command(command.clone()));
            all.extend(self.possible_commands().into_iter().map(of_command));
        }
        all
    }
}

impl Spec {
    fn own_requirements(&self) -> Vec<Requirement> {
        let Spec {
            faults,
            steps,
            sometimes,
            // `requested_checks` covers these.
            checkers: _,
            available: _,
            quorum_writes: _,
            latency_bound: _,
            never: _,
            // A sweep requires each kind of operation that these send to succeed.
            workloads: _,
            // `drawn_values` and `system_requirements` cover these.
            cluster: _,
            profile: _,
            // These replace the requirements, or accept them.
            expect: _,
            regression: _,
            test: _,
            allow_untested: _,
            // These apply to every run.
            system: _,
            service: _,
            system_file: _,
            params: _,
            sets_up_during_faults: _,
            bugs: _,
            cpus: _,
            bandwidth: _,
            client_options: _,
            duration: _,
            endings: _,
            ends_with_steps: _,
            allow_data_loss: _,
            allow_early_faults: _,
            liveness: _,
            overtime: _,
            stable_leader: _,
            // A run reports if it cannot make this test.
            error_level: _,
            // A run reports each part that it cannot take.
            exam: _,
            // These describe the file, or result from planning.
            name: _,
            about: _,
            names_system: _,
            recorded_roles: _,
            resend: _,
            repeats_early_faults: _,
            dropped: _,
            origins: _,
            seed: _,
            setup_seed: _,
            ticks: _,
            leader_line: _,
            warm_up: _,
        } = self;
        let mut all = Vec::new();
        let mut names = BTreeSet::new();
        for (scheduled, name) in faults.iter().zip(self.fault_names()) {
            let kind = scheduled.fault.kind();
            let is_unseen = scheduled.fault.facts().is_unseen;
            if kind != IDLE_PHASE && names.insert(name.clone()) {
                all.push(required(name, Evidence::Fault { kind, is_unseen }));
            }
        }
        for step in singles(steps) {
            if !names.contains(&step.id) {
                all.push(required(&step.id, Evidence::Step));
            }
        }
        let of_event = |event: &Event| required(event.name(), Evidence::Event(*event));
        all.extend(sometimes.iter().map(of_event));
        let mut listed = BTreeSet::from_iter(sometimes.iter().map(|event| event.name()));
        let endings = self
            .ending_events()
            .filter(|event| listed.insert(event.name()));
        all.extend(endings.map(|event| of_event(&event)));
        all.extend(self.requested_checks());
        all
    }

    /// Returns a requirement for each checker that the scenario names, or whose property it states.
    fn requested_checks(&self) -> Vec<Requirement> {
        let stated = [
            ("quorum-writes", self.quorum_writes.is_some()),
            ("available", self.available.is_some()),
            ("prompt", self.latency_bound.is_some()),
            ("never", !self.never.is_empty() || self.has_assertions()),
        ];
        let stated = stated.into_iter().filter(|(_, is_stated)| *is_stated);
        let named = self.checkers.iter().map(String::as_str);
        let names = BTreeSet::from_iter(stated.map(|(name, _)| name).chain(named));
        let require = |name: &str| {
            let reason = match &self.quorum_writes {
                _ if self.leaves_out(name) => LEFT_OUT.to_string(),
                Some(property) if name == "quorum-writes" => format!(
                    "no quorum was undisturbed for {} while clients wrote. Lengthen `duration`, or \
                     leave more time between the faults",
                    format_duration(property.within)
                ),
                _ => "it had nothing to check. Add a workload that it applies to".to_string(),
            };
            required(name, Evidence::VerdictAfterFault(reason))
        };
        names.into_iter().map(require).collect()
    }

    /// Returns whether `checkers` keeps the checker `name` from running.
    pub(crate) fn leaves_out(&self, name: &str) -> bool {
        let is_checker = !name.starts_with(INVARIANT);
        is_checker && !self.checkers.is_empty() && self.checkers.iter().all(|named| named != name)
    }

    /// Returns the name of each fault, in their order. It is the fault's id, or else its kind, with
    /// a number if several faults of that kind have no id. Unseen restarts without an id share a name,
    /// since they try different values of `after_responses` until one suits the tests.
    pub(crate) fn fault_names(&self) -> Vec<String> {
        let is_unseen = |scheduled: &ScheduledFault| scheduled.fault.facts().is_unseen;
        let mut totals = BTreeMap::<&str, u32>::new();
        for scheduled in self
            .faults
            .iter()
            .filter(|fault| fault.id.is_none() && !is_unseen(fault))
        {
            *totals.entry(scheduled.fault.kind()).or_default() += 1;
        }
        let is_id = |name: &str| {
            let of_faults = self.faults.iter().flat_map(|fault| &fault.id);
            let of_steps = singles(&self.steps).into_iter().map(|step| &step.id);
            of_faults.chain(of_steps).any(|id| id == name)
        };
        let mut numbers = BTreeMap::<&str, u32>::new();
        let name = |scheduled: &ScheduledFault| {
            let kind = scheduled.fault.kind();
            match &scheduled.id {
                Some(id) => self.origins.get(id).unwrap_or(id).clone(),
                None if is_unseen(scheduled) => UNSEEN_RESTARTS.to_string(),
                None if totals[kind] == 1 && !is_id(kind) => kind.to_string(),
                None => {
                    let number = numbers.entry(kind).or_default();
                    *number += 1;
                    format!("{kind}/{number}")
                }
            }
        };
        self.faults.iter().map(name).collect()
    }
}
