//! The claims that a scenario requires its runs to test, and the gaps that it accepts.

use super::{Expect, scenario::Scenario, spec::Spec};
use crate::{
    Decoder, format_duration,
    yaml::{Diagnostic, Node},
};
use squall_history::claims::{CUTS, FAULTS, INVARIANT, RACES, UNDECIDED};

/// The kind of fault that a phase without load is planned as. It disturbs nothing.
const IDLE_PHASE: &str = "load-idle";

/// A claim that some run must test.
pub struct RequiredClaim {
    /// The name of the claim.
    pub name: String,
    /// The reason for a run that is silent about it, and the next step.
    pub reason: String,
}

impl Spec {
    /// Returns the names in `allow_untested`.
    pub fn accepted_gaps(&self) -> Vec<String> {
        self.allow_untested.clone()
    }

    /// Returns the claim of each of the system file's `invariants`, and whether it is required.
    fn invariant_claims(&self) -> impl Iterator<Item = (String, bool)> {
        let all = self
            .profile()
            .binary
            .iter()
            .flat_map(|binary| &binary.invariants);
        all.map(|invariant| {
            (
                format!("{INVARIANT}{}", invariant.name),
                invariant.is_required,
            )
        })
    }
}

impl Scenario {
    /// Returns what this scenario exists to test, and the properties that it requests.
    ///
    /// A canary has only its planted bug to find, and `squall test` keeps its own account. A generated
    /// plan has inherited its keys from a scenario whose other seeds may test them.
    pub fn required_claims(&self) -> Vec<RequiredClaim> {
        let is_generated =
            self.world_seed.is_some() && (self.seed.is_some() || self.regression.is_some());
        if self.expect != Expect::Valid || self.runs_test() || is_generated {
            vec![]
        } else {
            self.requested_claims()
        }
    }

    fn requested_claims(&self) -> Vec<RequiredClaim> {
        let mut all = Vec::<RequiredClaim>::new();
        let mut add = |name: &str, reason: &str| {
            let is_left_out = ![FAULTS, RACES, CUTS].contains(&name)
                && !self.checkers.is_empty()
                && self.checkers.iter().all(|checker| checker != name);
            let reason = if is_left_out {
                "`checkers` leaves it out. Add it there"
            } else {
                reason
            };
            if all.iter().all(|claim| claim.name != name) {
                all.push(RequiredClaim {
                    name: name.to_string(),
                    reason: reason.to_string(),
                });
            }
        };
        if self.requests.is_some() {
            let reason = self
                .cases
                .as_ref()
                .and_then(|cases| cases.why_none.as_deref());
            add(RACES, reason.unwrap_or("no request was paired or cut"));
            // The tests have not been recorded yet when the scenario is checked.
            if self.cases.as_ref().is_none_or(|cases| cases.has_cuts) {
                add(CUTS, "only pairs ran. Raise `--budget` or `--count`");
            }
        }
        if self
            .faults
            .iter()
            .any(|scheduled| scheduled.fault.kind() != IDLE_PHASE)
        {
            add(FAULTS, "no fault fired. Check each fault's `when` and time");
        } else if self.swarm.is_some() || self.crash_points.is_some() {
            add(FAULTS, "no fault fired");
        }
        if let Some(property) = &self.quorum_writes {
            let reason = format!(
                "no quorum was undisturbed for {} while clients wrote. Lengthen `duration`, or leave \
                 more time between the faults",
                format_duration(property.within)
            );
            add("quorum-writes", &reason);
        }
        let properties = [
            ("available", self.available.is_some()),
            ("prompt", self.latency_bound.is_some()),
            ("never", !self.never.is_empty()),
        ];
        let properties = properties
            .into_iter()
            .filter(|(_, is_requested)| *is_requested)
            .map(|(name, _)| name);
        for name in properties.chain(self.checkers.iter().map(String::as_str)) {
            add(
                name,
                "it had nothing to check. Add a workload that it applies to",
            );
        }
        for (name, _) in self
            .invariant_claims()
            .filter(|(_, is_required)| *is_required)
        {
            let reason = "none of its nodes ran to the end".to_string();
            all.push(RequiredClaim { name, reason });
        }
        all
    }
}

/// Reports each name in `allow_untested` that cannot be a gap. A plan may have lost what it names.
pub(super) fn check(d: &mut Decoder, scenario: &Scenario, tree: &Node) {
    let Some(list) = tree.get("allow_untested") else {
        return;
    };
    let claims = scenario
        .requested_claims()
        .into_iter()
        .map(|claim| claim.name);
    let optional = scenario
        .invariant_claims()
        .filter(|(_, is_required)| !*is_required);
    let claims = claims.chain(optional.map(|(name, _)| name));
    let events = scenario
        .sometimes
        .iter()
        .map(|event| event.name().to_string());
    let faults = scenario.faults.iter();
    let faults = faults.map(|scheduled| {
        scheduled
            .id
            .clone()
            .unwrap_or_else(|| scheduled.fault.kind().to_string())
    });
    let kinds = scenario
        .applicable_swarm_kinds()
        .into_iter()
        .map(String::from);
    let commands = scenario
        .possible_commands()
        .into_iter()
        .map(|command| command.name.clone());
    let known = Vec::from_iter(
        claims
            .chain(events)
            .chain(faults)
            .chain(commands)
            .chain(kinds),
    );
    for name in scenario
        .allow_untested
        .iter()
        .filter(|_| scenario.world_seed.is_none())
    {
        let is_endpoint = name.trim_start_matches(UNDECIDED).contains(" /");
        if !(known.contains(name) || is_endpoint && scenario.requests.is_some()) {
            let name = squall_input::excerpt(name);
            let error = Diagnostic::new(
                list.place,
                format!("this scenario cannot have the gap `{name}`"),
            );
            d.mistakes.push(match &known[..known.len().min(8)] {
                [] => error.help("remove `allow_untested`"),
                first => error.help(format!(
                    "use the name that the report gives, such as `{}`",
                    first.join("`, `")
                )),
            });
        }
    }
}
