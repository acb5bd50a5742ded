//! The key `allow_untested`, which accepts requirements by their names.

use super::{Evidence, Scenario};
use crate::{
    Decoder,
    yaml::{Diagnostic, Node},
};
use squall_history::claims::{
    ASSERTION, FAULTS, INVARIANT, OF_ANY_SCENARIO, OPERATION, UNDECIDED, UNSEEN_RESTARTS,
    is_of_system,
};
use std::collections::BTreeSet;

/// The most names that the help of an error suggests.
const SUGGESTED_MAX: usize = 8;

impl Scenario {
    /// Returns the names of the claims that `allow_untested` accepts. The name `faults` includes all
    /// scripted faults and steps, and the name of a kind includes the faults that are named after it.
    pub fn accepted_gaps(&self) -> Vec<String> {
        let mut all = self.allow_untested.clone();
        let systems = self.profile().binary.iter();
        all.extend(systems.flat_map(|system| system.allow_untested.iter().cloned()));
        if self.allow_untested.is_empty() {
            return all;
        }
        let listed = BTreeSet::from_iter(self.allow_untested.iter().map(String::as_str));
        let accepts = |name: &str| listed.contains(name);
        for requirement in self.requirements() {
            let is_included = match requirement.evidence {
                Evidence::Fault { kind, is_unseen } => {
                    let stem = requirement.name.split('/').next();
                    accepts(FAULTS) || (accepts(kind) && (is_unseen || stem == Some(kind)))
                }
                Evidence::Step => accepts(FAULTS),
                _ => false,
            };
            // A run reports this omission under one name, whichever ids the restarts have.
            let is_unseen = matches!(
                requirement.evidence,
                Evidence::Fault {
                    is_unseen: true,
                    ..
                }
            );
            if is_unseen && (is_included || accepts(&requirement.name)) {
                all.push(UNSEEN_RESTARTS.to_string());
            }
            all.extend((is_included && !accepts(&requirement.name)).then_some(requirement.name));
        }
        all
    }
}

/// Reports each name in `allow_untested` that cannot be a gap. A plan may have lost what it names.
pub(in crate::model) fn check(decoder: &mut Decoder, scenario: &Scenario, tree: &Node) {
    let Some(list) = tree.get("allow_untested") else {
        return;
    };
    if scenario.world_seed.is_some() {
        return;
    }
    let requirements = scenario.written_requirements().into_iter();
    let mut known = Vec::from_iter(requirements.map(|requirement| requirement.name));
    let own = known.len().min(SUGGESTED_MAX);
    let kinds = scenario.faults.iter().map(|fault| fault.fault.kind());
    let kinds = kinds.chain(scenario.applicable_swarm_kinds());
    let has_faults = !scenario.faults.is_empty() || !scenario.steps.is_empty();
    let general = kinds.chain(OF_ANY_SCENARIO);
    known.extend(
        general
            .chain(has_faults.then_some(FAULTS))
            .map(String::from),
    );
    let commands = scenario.possible_commands().into_iter();
    known.extend(commands.map(|command| command.name.clone()));
    let systems = scenario.profile().binary.iter();
    let invariants = systems.flat_map(|system| &system.invariants);
    known.extend(invariants.map(|invariant| format!("{INVARIANT}{}", invariant.name)));
    // `--set` takes the requirements of a parameter away.
    let allowed = scenario.profile().allowed_params();
    let is_value = |name: &str| {
        name.split_once('=')
            .is_some_and(|(param, value)| allowed.values(param).iter().any(|known| known == value))
    };
    for name in &scenario.allow_untested {
        // Only a run shows which endpoints, operations and assertions exist.
        let is_endpoint = name.trim_start_matches(UNDECIDED).contains(" /");
        let is_found_by_runs = (is_endpoint && scenario.requests.is_some())
            || is_of_system(name)
            || name.starts_with(OPERATION)
            || name.starts_with(ASSERTION);
        if is_found_by_runs || is_value(name) || scenario.may_expect(name) || known.contains(name) {
            continue;
        }
        let name = squall_input::excerpt(name);
        let error = Diagnostic::new(
            list.place,
            format!("this scenario cannot have the gap `{name}`"),
        );
        decoder.mistakes.push(match &known[..own] {
            [] => error.help("remove `allow_untested`"),
            first => error.help(format!(
                "use the name that the report gives, such as `{}`",
                first.join("`, `")
            )),
        });
    }
}
