//! The `exam` fault, which examines the nodes in the middle of a run.

use super::{Aim, Draw, Family, Fault, FaultFacts, Kind, KindInfo, PlannedEffects, Reduce, need};
use crate::{
    Profile, Service,
    effect::{ClusterView, Effect},
    language::arguments,
    values::UniqueList,
};
use squall_effect::Order;
use squall_history::{ExamPart, SeededStream};
use std::time::Duration;

arguments! {
    /// Ends the active faults, and takes the exam with which runs end. Later faults and steps wait for
    /// it. It borrows the first client, and the others continue. A swarm draws this only if `kinds` names it.
    pub(crate) struct Exam => PlannedExam, "an exam" {
        /// the parts to take. If omitted, all that the system guarantees
        parts: UniqueList<ExamPart>,
    }
}

impl Exam {
    pub(crate) fn of(part: ExamPart) -> Exam {
        Exam {
            parts: UniqueList(vec![part]),
        }
    }
}

impl Kind for Exam {
    const NAME: &'static str = ExamPart::KIND;
    const INFO: KindInfo = KindInfo {
        is_opt_in: true,
        ..KindInfo::new(
            Family::Process,
            Aim::PLAIN,
            "exam: { parts: [quorum, restart] }",
        )
    };

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            need: Some(match self.parts.0.iter().max() {
                None | Some(ExamPart::PowerLoss) => need::POWER_LOSS,
                Some(ExamPart::Restart) => need::KILL,
                Some(ExamPart::Quorum | ExamPart::Leaders) => need::OUTAGE,
            }),
            ..FaultFacts::default()
        }
    }
}

impl Draw for Exam {
    fn draw(_rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        Exam {
            parts: UniqueList(vec![]),
        }
    }
}

impl Reduce for Exam {
    fn simplified(&self) -> Vec<Self> {
        match &self.parts.0[..] {
            [_] => vec![],
            parts => parts.iter().copied().map(Exam::of).collect(),
        }
    }

    fn weaker(&self) -> Option<Box<dyn Fault>> {
        let restart: Box<dyn Fault> = Box::new(Exam::of(ExamPart::Restart));
        (self.parts.0 == [ExamPart::PowerLoss]).then_some(restart)
    }
}

impl PlannedEffects for PlannedExam {
    fn effects(&self, _view: &ClusterView) -> Vec<(Duration, Effect)> {
        vec![(Duration::ZERO, Order::Exam(self.parts.0.clone()).into())]
    }
}
