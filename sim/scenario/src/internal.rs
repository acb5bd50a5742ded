//! Items that only Squall's own crates use. They may change in any release.

use crate::{
    Plan, Scenario,
    faults::build::CrashState,
    language::Value,
    model::{States, document_tree},
    probe,
    values::{Number, Set},
    vocabulary::Decoder,
    yaml::{Diagnostic, Diagnostics, Node, flow, name_keys, suggest},
};
use std::{fmt, str::FromStr};

pub use crate::faults::{
    build::{instant_restart, with_total_loss},
    fault::Unseen,
};
/// The names that [`Fault::need`](crate::faults::Fault::need) shares between kinds.
pub mod need {
    pub use crate::faults::need::{
        DISK_ERROR, FAILED_READ, FAILED_SYNC, FAILED_WRITE, KILL, LOAD, OUTAGE, POWER_LOSS, RESET,
        STALL, STOP,
    };
}

pub use crate::combinations::tried_combinations;
pub use crate::faults::fault::Sends;
pub use crate::faults::message::{on_messages, selects_messages};
pub use crate::faults::message_rule::{MessageAction, MessageRule};
pub use crate::model::{Aim, CANDIDATES_PER_RUN, Capacity, FAULTS_EXTENDED, NODES_MAX, WhatIf};
pub use crate::model::{LIST_TESTS, PlannedWarmUp, WARM_UP_CLIENT, WARMED_UP, after_warm_up};
pub use crate::model::{Places, Step, WAIT_KIND, held_places};
pub use crate::plan::outline::{Outline, Outliner, has_feedback};
pub use crate::probe::places::{profile_plan, set_places};
pub use crate::topology::Topology;
pub use crate::vocabulary::profile::KnownMethods;
pub use crate::yaml::tree::{Resolver, parse_documents, split_tag};

/// The pairs and the cuts of a suite's requests.
pub mod requests {
    pub use crate::requests::{
        Address, Awaited, Call, CallKind, Header, Interruption, Keep, Leaf, LeftOut, Recorded,
        Recording, Resend, Step, field_of, header_leaves, is_at_or_below, leaves, pattern_of,
        sent_leaves,
    };

    /// Gives the facts about a probe run the requests that it has recorded.
    pub fn add_recording(observed: &mut crate::probe::Observed, recording: Recording) {
        observed.requests = recording;
    }
}

pub use crate::model::claims::RequiredClaim;

/// A copy of [`REGISTRY`](crate::faults::REGISTRY). Each crate that names that constant compiles
/// the code of all faults again.
pub static FAULT_KINDS: &[crate::faults::FaultKind] = crate::faults::REGISTRY;

/// Returns whether `node` is empty, or an unquoted `~` or `null`.
pub fn is_null(node: &crate::yaml::Node) -> bool {
    node.is_null()
}

/// Returns the value that the plan in `source` records for a parameter, ignoring `--set`.
pub fn recorded_param(source: &str, name: &str) -> Option<String> {
    let tree = document_tree("", source).ok()?;
    Some(tree.get("params")?.get(name)?.as_text()?.to_string())
}

/// Gives the workloads of `kind` in scenarios other defaults, as a YAML mapping. Plans are unaffected.
pub fn set_workload_defaults(
    system: &mut crate::BinarySystem,
    kind: &'static str,
    options: &'static str,
) {
    system.workload_defaults.push((kind, options));
}

/// Decodes one part of a file.
///
/// # Errors
/// Returns all errors in that part.
pub fn decode_node<V: Value>(node: &Node) -> Result<V, Vec<Diagnostic>> {
    let mut decoder = Decoder::default();
    match V::read(&mut decoder, node) {
        Some(value) if decoder.mistakes.is_empty() => Ok(value),
        _ => {
            name_keys(&mut decoder.mistakes, node);
            Err(decoder.mistakes)
        }
    }
}

/// Like [`parse_value_with`](crate::parse_value_with), but `expand` first adds values to the tree.
/// `complete` receives its result.
///
/// # Errors
/// Returns the errors of the first step that has any.
pub fn parse_expanded<V: Value, T>(
    name: &str,
    source: &str,
    expand: impl FnOnce(&mut Node) -> Result<T, Vec<Diagnostic>>,
    complete: impl FnOnce(&mut V, T) -> Vec<Diagnostic>,
) -> Result<V, Diagnostics> {
    let source = &*squall_input::normalize(source);
    let failed = |errors| Diagnostics::new(name, source, errors);
    let mut tree = document_tree(name, source)?;
    let expansion = expand(&mut tree).map_err(failed)?;
    let mut value = decode_node(&tree).map_err(failed)?;
    match complete(&mut value, expansion) {
        errors if errors.is_empty() => Ok(value),
        errors => Err(failed(errors)),
    }
}

/// Returns the changes that an experiment has made to the power losses of `plan`.
pub fn what_if(plan: &Plan) -> &WhatIf {
    &plan.what_if
}

/// Returns `plan` with these changes to its power losses.
pub fn with_what_if(plan: &Plan, what_if: WhatIf) -> Plan {
    plan.clone().with_what_if(what_if)
}

/// Returns whether the scenario runs on a built-in system only because it is the default: it has no
/// `system` key, and was not parsed for a system file.
pub fn uses_default_system(scenario: &Scenario) -> bool {
    !scenario.names_system && scenario.system_file().is_none()
}

/// Like [`probe::measure`], but returns the description and the notes separately.
pub fn measure_with_notes(
    scenario: &mut Scenario,
    run: &mut probe::Runner<'_>,
) -> (Vec<String>, Vec<String>) {
    probe::measure_with_notes(scenario, run)
}

/// A value for `crash_points.states`. It is parsed from a number or from names with commas between
/// them, and displays as YAML.
#[derive(Clone, Debug, PartialEq)]
pub struct CrashStates(States);

impl CrashStates {
    /// Returns the number of states that one node has at each crash point.
    pub fn count(&self) -> u64 {
        match &self.0 {
            States::Named(states) => states.0.len() as u64,
            States::First(count) => count.0,
        }
    }
}

impl FromStr for CrashStates {
    type Err = String;

    fn from_str(text: &str) -> Result<CrashStates, String> {
        match text.parse() {
            Ok(count @ 1..=8) => return Ok(CrashStates(States::First(Number(count)))),
            Ok(count) => return Err(format!("a number of states must be 1 to 8, found {count}")),
            Err(_) => {}
        }
        let mut states = Vec::new();
        for name in text.split(',').map(str::trim) {
            let Some((_, state)) = CrashState::WORDS.iter().find(|it| it.0 == name) else {
                let names = Vec::from_iter(CrashState::WORDS.iter().map(|it| it.0));
                let (found, help) = (name.escape_debug(), suggest(name, &names));
                return Err(format!("`{found}` is not a crash state: {help}"));
            };
            if states.contains(state) {
                return Err(format!("`{name}` is listed twice"));
            }
            states.push(*state);
        }
        Ok(CrashStates(States::Named(Set(states))))
    }
}

impl fmt::Display for CrashStates {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&flow(&self.0.write()))
    }
}
