//! The key `exam`, and the parts with which a run ends without it.

use super::{scenario_file::ScenarioFile, schedule::ScheduledFault, spec::Spec, when::When};
use crate::{
    faults::{Family, exam::Exam},
    language::word_value,
    plan::Plan,
};
use squall_history::ExamPart;

word_value!(
    ExamPart,
    "a part of the exam",
    ExamPart::ALL.map(|part| (part.name(), part))
);

impl Spec {
    /// Returns the parts of the exam with which a run ends, in order.
    pub fn exam(&self) -> Vec<ExamPart> {
        let mut parts = match &self.exam {
            Some(stated) => stated.clone(),
            None if self.disturbs_service() => self.default_exam(),
            None => vec![],
        };
        parts.sort();
        parts
    }

    fn disturbs_service(&self) -> bool {
        let mut families = self.faults.iter().map(|it| it.fault.info().family);
        families.any(|family| family != Family::Load)
    }

    /// Returns the parts that the system guarantees, and that are worth their cost.
    fn default_exam(&self) -> Vec<ExamPart> {
        if self.runs_test() || self.resend.is_some() {
            return vec![];
        }
        self.guaranteed_exam(self.profile.exam.as_deref())
    }

    /// Returns the parts of a step that names none. A built-in system limits its own only for their cost.
    pub fn exam_of_step(&self) -> Vec<ExamPart> {
        let file = self.profile.binary.as_ref();
        self.guaranteed_exam(file.and_then(|file| file.exam.as_deref()))
    }

    /// Returns whether a run with faults would end with a power loss.
    pub(crate) fn exam_cuts_power(&self) -> bool {
        let parts = self.exam.clone().unwrap_or_else(|| self.default_exam());
        parts.contains(&ExamPart::PowerLoss)
    }

    /// Returns the parts that demand nothing beyond what the system guarantees, if they are `allowed`.
    fn guaranteed_exam(&self, allowed: Option<&[ExamPart]>) -> Vec<ExamPart> {
        let profile = &*self.profile;
        let supports = |kind: &str| profile.unsupported_faults.iter().all(|it| it.0 != kind);
        let is_cluster = self.cluster.nodes.0 != [1];
        let may_restart = profile.capabilities.durable
            && profile.guarantees.durable
            && supports("kill")
            && supports("restart");
        let is_guaranteed = |part: &ExamPart| match part {
            ExamPart::Quorum => is_cluster && !self.leaves_out("liveness"),
            ExamPart::Leaders => is_cluster && self.sees_wins() && supports("partition"),
            ExamPart::Restart => may_restart,
            ExamPart::PowerLoss => may_restart && supports("disk-lose-unsynced"),
        };
        let is_allowed = |part: &ExamPart| allowed.is_none_or(|all| all.contains(part));
        let all = ExamPart::ALL.into_iter();
        all.filter(is_guaranteed).filter(is_allowed).collect()
    }

    /// Returns the parts of the closing exam that restart the nodes, as faults that follow all others.
    pub fn exam_faults(&self) -> Vec<ScheduledFault> {
        let as_fault = |part: ExamPart| ScheduledFault {
            id: Some(part.fault().id),
            bind: None,
            when: When::At(self.duration),
            fault: Box::new(Exam::of(part)),
        };
        let parts = self.exam().into_iter();
        parts.filter(|part| part.restarts()).map(as_fault).collect()
    }
}

impl ScenarioFile {
    /// States the default exam, so that a plan shows it and keeps it without its faults. A system with
    /// only the part `quorum` needs neither.
    pub(crate) fn state_exam(&mut self) {
        let has_faults =
            self.disturbs_service() || self.swarm.is_some() || self.crash_points.is_some();
        let parts = self.default_exam();
        let is_shown = parts.iter().any(|part| *part != ExamPart::Quorum);
        if has_faults && is_shown && self.requests.is_none() {
            self.spec.exam.get_or_insert(parts);
        }
    }
}

impl Plan {
    /// Returns the plan with these parts of the exam, which it then keeps without its faults.
    pub fn with_exam(&self, parts: Vec<ExamPart>) -> Plan {
        let mut plan = self.clone();
        let is_implied = self.exam.is_none() && parts.iter().all(|part| *part == ExamPart::Quorum);
        if !(is_implied && parts == self.exam()) {
            plan.set_exam(parts);
        }
        plan
    }

    /// Returns the plan with only those parts of its exam that `is_kept` selects.
    pub fn retaining_exam(&self, is_kept: impl Fn(ExamPart) -> bool) -> Plan {
        self.with_exam(
            self.exam()
                .into_iter()
                .filter(|part| is_kept(*part))
                .collect(),
        )
    }

    /// Returns the plan without the parts that follow a violation in `part`, or before the exam. The
    /// part `quorum` stays, since its violation is concluded only at the end.
    pub fn ending_with(&self, part: Option<ExamPart>) -> Plan {
        self.retaining_exam(|kept| kept <= part.unwrap_or(ExamPart::Quorum))
    }
}
