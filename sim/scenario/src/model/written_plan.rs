//! The [`WrittenPlan`] type, the form in which a plan is printed and edited.

use super::{scenario_file::ScenarioFile, spec::Spec, what_if::WhatIf};
use crate::requests::Resend;
use std::{
    ops::{Deref, DerefMut},
    sync::Arc,
};

/// A [`Spec`], to which it dereferences, with a timing seed.
///
/// An edit can give a fault or a workload random arguments, so only the conversion to a
/// [`Plan`](crate::Plan) shows that the result can be run.
#[derive(Clone, Debug)]
pub struct WrittenPlan {
    pub(crate) spec: Spec,
    /// The timing seed, which drives latencies and scheduling.
    pub world_seed: u64,
    /// The changes to power losses with which an experiment tests a cause.
    pub(crate) what_if: WhatIf,
    /// The plan of which this is an edit, if the steps of that have assertions.
    pub(crate) original: Option<Arc<Spec>>,
}

impl WrittenPlan {
    /// Returns the plan that `file` has under `world_seed`, without the sections that search.
    pub(crate) fn of(file: ScenarioFile, world_seed: u64) -> WrittenPlan {
        WrittenPlan {
            spec: file.spec,
            world_seed,
            what_if: file.what_if,
            original: None,
        }
    }

    /// Replaces the requests that the plan sends in place of its workloads.
    pub fn with_resend(mut self, resend: Resend) -> WrittenPlan {
        self.resend = Some(Arc::new(resend));
        self
    }

    /// Makes a pair or a cut run its tests once, without a fault and without a request of its own.
    pub fn with_only_tests(mut self) -> WrittenPlan {
        self.faults.clear();
        self.with_resend(Resend::empty())
    }
}

impl From<WrittenPlan> for ScenarioFile {
    fn from(plan: WrittenPlan) -> ScenarioFile {
        ScenarioFile {
            world_seed: Some(plan.world_seed),
            what_if: plan.what_if,
            ..ScenarioFile::of(plan.spec)
        }
    }
}

impl Deref for WrittenPlan {
    type Target = Spec;

    fn deref(&self) -> &Spec {
        &self.spec
    }
}

impl DerefMut for WrittenPlan {
    fn deref_mut(&mut self) -> &mut Spec {
        &mut self.spec
    }
}
