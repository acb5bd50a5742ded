//! Turns what a run has left out into claims that are not tested.
//!
//! A run reports an [`Omission`] as a notice. Where the digest needs to see it, as an event or a step of
//! a trial, this module derives the omission from that.

use super::{
    RunResult,
    claims::{Claim, ClaimResult},
};
use squall_history::{
    ExamPart, Omission, Remedy,
    claims::{
        FAULTS, HEALTH_SKIPPED, REFUSED, SKIPPED, TOLERANCE, UNSEEN_RESTARTS,
        UNSEEN_RESTARTS_UNTESTED,
    },
    list_nodes,
};

/// The obligation of the exam's first part.
const QUORUM: &str = "exam/quorum";

/// The omitted checks that only the checker `liveness` would have judged.
const OF_LIVENESS: [&str; 3] = [
    "disk-recovery-untested",
    "error-level-skipped",
    "faults-not-held",
];

/// The omitted checks that are impossible while a node is down.
const NEED_ALL_NODES: [&str; 3] = ["error-level-skipped", "exam/leaders", QUORUM];

/// Returns the omission that `event` marks, if it marks one.
fn omission_of(event: &str) -> Option<Omission> {
    let tests = |claim: &str| Remedy::RunThatTests(claim.to_string());
    let has = |event: &str| Remedy::RunWithEvent(event.to_string());
    let (reason, remedy) = match event {
        "faults-not-held" => (
            "progress between faults was not checked, because a script, pinned clients or an admin \
             step kept the next fault from waiting",
            tests(FAULTS),
        ),
        "error-level-skipped" => (
            "the level of errors was not checked, because a member was down or damaged",
            tests(FAULTS),
        ),
        "disk-recovery-untested" => (
            "recovery from a disk error was not checked, because a read-only file system needed a \
             restart. `disk: { journaled_names: false }` keeps it writable",
            tests(FAULTS),
        ),
        // Only the records of earlier releases have these two.
        "loss-skipped-for-members" | "loss-skipped-for-writes" => {
            let reason = "the loss of a node was not checked";
            return Some(Omission::new(QUORUM, reason, tests(TOLERANCE)));
        }
        "volume-without-faults" => (
            "disk faults reach at most one writer of a shared volume. Mount it read-only where a \
             node only reads",
            tests(FAULTS),
        ),
        HEALTH_SKIPPED => (
            "a failed health check was excused, because a member was down or damaged",
            tests(FAULTS),
        ),
        "isolation-untested" => (
            "isolation was not checked, because no committed transaction had two steps. Give \
             `list-append` a client program and `max_steps: 4`",
            tests("isolation"),
        ),
        "restart-without-disk-read" => (
            "a restarted node never read its disk. Statics and thread-locals survive a simulated \
             restart, so the durability of state stored in such variables was not tested",
            has("node-restarted"),
        ),
        "no-peer-messages" => (
            "the nodes exchanged no messages, and clients chose among them. All nodes share statics \
             and thread-locals, so the replication of state stored in such variables was not tested",
            Remedy::AnyRun,
        ),
        UNSEEN_RESTARTS_UNTESTED => {
            let reason = "no test passed across an unseen restart, so durability was not checked. \
                Make a test reconnect and read back its writes, or vary `after_responses`";
            let remedy = has("commands-frozen");
            return Some(Omission::new(UNSEEN_RESTARTS, reason, remedy));
        }
        _ => return None,
    };
    Some(Omission::new(event, reason, remedy))
}

impl RunResult {
    /// Records that the run has left something out. Evidence for the same claim outweighs that, unless
    /// the omission has no remedy.
    pub fn omit(&mut self, omission: Omission) {
        let claim = Claim {
            remedy: Some(omission.remedy),
            ..Claim::untested(omission.reason)
        };
        if !self.has_tested(&omission.name) || claim.is_lasting() {
            self.set_claim(&omission.name, claim);
        }
    }

    /// Makes each omission of the run an obligation of its sweep, unless the scenario has no use for that
    /// check: it has no faults or no `liveness`, or it `leaves_nodes_down`. A run with a violation owes no
    /// check that needs a working service, or else marking that violation as known could give no pass.
    pub fn require_omissions(&mut self, leaves_nodes_down: bool) {
        let after_faults = Some(Remedy::RunThatTests(FAULTS.to_string()));
        let has_faults = self.has_tested(FAULTS);
        let checks_liveness = self.checkers.contains_key("liveness");
        let has_failed = self.violations().next().is_some();
        for (name, claim) in &mut self.claims {
            let needs_service = NEED_ALL_NODES.contains(&name.as_str())
                || ExamPart::ALL.iter().any(|part| part.claim() == *name);
            let is_irrelevant = (claim.remedy == after_faults && !has_faults)
                || (needs_service && has_failed && !claim.is_lasting())
                || (OF_LIVENESS.contains(&name.as_str()) && !checks_liveness)
                || (NEED_ALL_NODES.contains(&name.as_str()) && leaves_nodes_down);
            claim.is_required |= claim.remedy.is_some() && !is_irrelevant;
        }
    }

    /// Returns the calls for storing data that Squall has refused.
    pub fn refusals(&self) -> impl Iterator<Item = Omission> {
        let all = self.claims.iter();
        let refused = all.filter(|(name, claim)| claim.is_lasting() && name.starts_with(REFUSED));
        refused.map(|(name, claim)| Omission::lasting(name, &claim.reason))
    }

    /// Records the omissions that follow from the events, the skipped tests and the trials.
    pub(super) fn derive_omissions(&mut self) {
        let mut all = Vec::from_iter(self.events.keys().filter_map(|name| omission_of(name)));
        // Unless clients carry data between the nodes, a harness checks each node by itself.
        let is_routed = self.events.contains_key("client-side-routing");
        all.retain(|omission| omission.name != "no-peer-messages" || is_routed);
        for (command, tests) in &self.skipped_tests {
            let reason = format!(
                "`{command}` skipped it in each passing execution. A command has only its own `env` \
                 and `mounts`, so it may run outside Squall"
            );
            all.extend(tests.iter().map(|test| {
                let remedy = Remedy::RunThatTests(command.clone());
                Omission::new(format!("{SKIPPED}{test}"), &reason, remedy)
            }));
        }
        if let [_, others @ ..] = &self.untolerated_loss[..] {
            let reason = format!(
                "without {}, no write succeeded by the deadline, even in a run without faults. If that \
                 is by design, add `tolerates: {}` to the system file, or to the role. If a failover \
                 takes longer, state `failover`",
                list_nodes(&self.untolerated_loss),
                others.len()
            );
            all.push(Omission::lasting(TOLERANCE, reason));
        }
        all.into_iter().for_each(|omission| self.omit(omission));
    }

    /// Gives the claims that release 9fb6c684 and earlier ones stored their remedies. Of those, only a
    /// skipped health check was an obligation.
    pub(super) fn upgrade_omissions(&mut self) {
        self.claims.remove(UNSEEN_RESTARTS_UNTESTED);
        self.derive_omissions();
        if let Some(claim) = self.claims.get_mut(HEALTH_SKIPPED) {
            claim.is_required |= claim.result == ClaimResult::NotTested;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::claims::OMITTED_CHECKS;

    fn valid_run(events: &[&str], checker: &'static str) -> RunResult {
        let verdicts = [(checker, squall_judge::Verdict::Valid)];
        let mut result = RunResult::of_verdicts("s", "0", &verdicts, &[]);
        result.faults.insert("kill".to_string(), 1);
        result.events = events.iter().map(|event| (event.to_string(), 1)).collect();
        result.settle_claims();
        result
    }

    #[test]
    fn a_check_is_required_unless_the_scenario_has_no_use_for_it() {
        let [errors, loss, peers] = [
            "error-level-skipped",
            "loss-skipped-for-writes",
            "no-peer-messages",
        ];
        for (events, checker, leaves_nodes_down, expected) in [
            (&[errors][..], "liveness", false, true),
            (&[errors], "never", false, false),
            (&[errors], "liveness", true, false),
            (&[loss], "liveness", false, true),
            (&[loss], "liveness", true, false),
            (&[peers, "client-side-routing"], "liveness", false, true),
            (&[peers], "liveness", false, false),
        ] {
            let mut result = valid_run(events, checker);
            result.require_omissions(leaves_nodes_down);
            let is_required = result.claims.values().any(|claim| claim.is_required);
            assert_eq!(is_required, expected, "{events:?} with {checker}");
        }
    }

    #[test]
    fn a_run_with_a_violation_owes_no_exam() {
        use squall_judge::Verdict;
        let behind = Verdict::invalid("behind", squall_history::SimTime(1), String::new());
        for (verdict, expected) in [(Verdict::Valid, true), (behind, false)] {
            let mut result = RunResult::of_verdicts("s", "0", &[("liveness", verdict)], &[]);
            let name = ExamPart::Restart.claim();
            result.omit(Omission::new(&name, "a node was behind", Remedy::Tested));
            result.require_omissions(false);
            assert_eq!(result.claims[&name].is_required, expected);
        }
    }

    #[test]
    fn a_required_omission_is_read_back_unchanged() {
        let mut result = valid_run(&[UNSEEN_RESTARTS_UNTESTED], "liveness");
        result.note_gap(UNSEEN_RESTARTS, "no test passed across it".to_string());
        result.require_claim(UNSEEN_RESTARTS, "");
        let read = RunResult::from_line(result.to_line().as_bytes()).unwrap();
        assert_eq!(read.claims, result.claims);
    }

    #[test]
    fn each_omitted_check_can_be_accepted_by_its_name() {
        let parts = ExamPart::ALL.map(|part| part.claim());
        assert!(
            parts
                .iter()
                .all(|name| OMITTED_CHECKS.contains(&name.as_str()))
        );
        let has_event = |name: &&str| *name != TOLERANCE && !parts.iter().any(|part| part == name);
        for name in OMITTED_CHECKS.into_iter().filter(has_event) {
            let event = match name {
                UNSEEN_RESTARTS => UNSEEN_RESTARTS_UNTESTED,
                other => other,
            };
            assert_eq!(omission_of(event).map(|it| it.name).as_deref(), Some(name));
        }
    }
}
