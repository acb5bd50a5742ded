//! Deprecated names from earlier releases.

use crate::{
    ClientOptions, Diagnostic, LatencyBound, Network, Number, Party, Target, language::Check,
    workloads::CustomWorkload, workloads::WorkloadKind, yaml::Decoder, yaml::Fields, yaml::Node,
    yaml::SourceLocation,
};
use squall_history::NodeId;

#[deprecated(note = "renamed to `ArmedFailpoint`")]
#[doc(hidden)]
pub use crate::ArmedFailpoint as Armed;
#[deprecated(note = "renamed to `Capabilities`")]
#[doc(hidden)]
pub use crate::Capabilities as Gives;
#[deprecated(note = "renamed to `FailpointAction`")]
#[doc(hidden)]
pub use crate::FailpointAction as Strike;
#[deprecated(note = "renamed to `HolderTarget`")]
#[doc(hidden)]
pub use crate::HolderTarget as Holder;
#[deprecated(note = "renamed to `KindCount`")]
#[doc(hidden)]
pub use crate::KindCount as Pick;
#[deprecated(note = "renamed to `LatencyBound`")]
#[doc(hidden)]
pub use crate::LatencyBound as Prompt;
#[deprecated(note = "renamed to `NamedItem`")]
#[doc(hidden)]
pub use crate::NamedItem as Named;
#[deprecated(note = "renamed to `NotAPlan`")]
#[doc(hidden)]
pub use crate::NotAPlan as LeftToChance;
#[deprecated(note = "renamed to `PlannedStart`")]
#[doc(hidden)]
pub use crate::PlannedStart as Start;
#[deprecated(note = "renamed to `PlannedTarget`")]
#[doc(hidden)]
pub use crate::PlannedTarget as Chosen;
#[deprecated(note = "renamed to `PlannedTrigger`")]
#[doc(hidden)]
pub use crate::PlannedTrigger as Wait;
#[deprecated(note = "renamed to `RunSize`")]
#[doc(hidden)]
pub use crate::RunSize as Size;
#[deprecated(note = "renamed to `SampledSpan`")]
#[doc(hidden)]
pub use crate::SampledSpan as Each;
#[deprecated(note = "renamed to `Sensitivity`")]
#[doc(hidden)]
pub use crate::Sensitivity as Bites;

/// Aliases in `language`.
pub(crate) mod language {
    #[deprecated(note = "renamed to `PlanRng`")]
    #[doc(hidden)]
    pub use crate::language::PlanRng as Draws;
    #[deprecated(note = "renamed to `default_arguments`")]
    #[doc(hidden)]
    pub use crate::language::default_arguments as nothing_given;
    #[deprecated(note = "renamed to `is_consistent`")]
    #[doc(hidden)]
    pub use crate::language::is_consistent as is_sound;
}

/// Aliases in `language::schema`.
pub(crate) mod language_schema {
    #[deprecated(note = "renamed to `describe_choices`")]
    #[doc(hidden)]
    pub use crate::language::schema::describe_choices as either;
}

/// Aliases in `shrink`.
pub(crate) mod shrink {
    #[deprecated(note = "renamed to `PlanSize`")]
    #[doc(hidden)]
    pub use crate::shrink::PlanSize as Weight;
}

/// Aliases in `values`.
pub(crate) mod values {
    #[deprecated(note = "renamed to `SampledSpan`")]
    #[doc(hidden)]
    pub use crate::values::SampledSpan as Each;
}

/// Aliases in `workloads`.
pub(crate) mod workloads {
    #[deprecated(note = "renamed to `CustomArguments`")]
    #[doc(hidden)]
    pub use crate::workloads::CustomArguments as Own;
    #[deprecated(note = "renamed to `CustomSourceFn`")]
    #[doc(hidden)]
    pub use crate::workloads::CustomSourceFn as OwnSource;
    #[deprecated(note = "renamed to `CustomWorkload`")]
    #[doc(hidden)]
    pub use crate::workloads::CustomWorkload as OwnLoad;
    #[deprecated(note = "renamed to `DEFAULT_PACING`")]
    #[doc(hidden)]
    pub use crate::workloads::DEFAULT_PACING as THINK;
    #[deprecated(note = "renamed to `MixOperations`")]
    #[doc(hidden)]
    pub use crate::workloads::MixOperations as Mixed;
    #[deprecated(note = "renamed to `OpTiming`")]
    #[doc(hidden)]
    pub use crate::workloads::OpTiming as Pace;
    #[deprecated(note = "renamed to `Pacing`")]
    #[doc(hidden)]
    pub use crate::workloads::Pacing as Loop;
    #[deprecated(note = "renamed to `PlannedCustomArguments`")]
    #[doc(hidden)]
    pub use crate::workloads::PlannedCustomArguments as OwnPlanned;
    #[deprecated(note = "renamed to `PlannedKind`")]
    #[doc(hidden)]
    pub use crate::workloads::PlannedKind as Asks;
    #[deprecated(note = "renamed to `PlannedWorkload`")]
    #[doc(hidden)]
    pub use crate::workloads::PlannedWorkload as PlannedLoad;
    #[deprecated(note = "renamed to `ScriptOp`")]
    #[doc(hidden)]
    pub use crate::workloads::ScriptOp as Line;
    #[deprecated(note = "renamed to `ScriptSyntax`")]
    #[doc(hidden)]
    pub use crate::workloads::ScriptSyntax as Lines;
    #[deprecated(note = "renamed to `random_source`")]
    #[doc(hidden)]
    pub use crate::workloads::random_source as drawn;
}

/// Aliases in `yaml`.
pub(crate) mod yaml {
    #[deprecated(note = "renamed to `SourceLocation`")]
    #[doc(hidden)]
    pub use crate::yaml::SourceLocation as Place;
}

impl<'c> Check<'c> {
    #[deprecated(note = "renamed to `error`")]
    #[doc(hidden)]
    pub fn wrong(&mut self, key: &str, message: impl Into<String>) -> &mut Diagnostic {
        self.error(key, message)
    }

    #[deprecated(note = "renamed to `has_unknown_keys`")]
    #[doc(hidden)]
    pub fn has_strangers(&self) -> bool {
        self.has_unknown_keys()
    }
}

impl<S> Decoder<S> {
    #[deprecated(note = "renamed to `error`")]
    #[doc(hidden)]
    pub fn wrong<T>(&mut self, error: Diagnostic) -> Option<T> {
        self.error::<T>(error)
    }
}

impl<'n> Fields<'n> {
    #[deprecated(note = "renamed to `take_plan_only`")]
    #[doc(hidden)]
    pub fn take_of_plans(&mut self, key: &'static str) -> Option<&'n Node> {
        self.take_plan_only(key)
    }

    #[deprecated(note = "renamed to `require`")]
    #[doc(hidden)]
    pub fn need<S>(&mut self, decoder: &mut Decoder<S>, key: &'static str) -> Option<&'n Node> {
        self.require::<S>(decoder, key)
    }

    #[deprecated(note = "renamed to `finish`")]
    #[doc(hidden)]
    pub fn done<S>(self, decoder: &mut Decoder<S>) {
        self.finish::<S>(decoder)
    }

    #[deprecated(note = "renamed to `first_remaining`")]
    #[doc(hidden)]
    pub fn first_left(&self) -> Option<(&'n str, SourceLocation)> {
        self.first_remaining()
    }

    #[deprecated(note = "renamed to `discard`")]
    #[doc(hidden)]
    pub fn forget(&mut self, key: &str) {
        self.discard(key)
    }
}

impl<const MIN: u64, const MAX: u64> Number<MIN, MAX> {
    #[deprecated(note = "renamed to `to_u32`")]
    #[doc(hidden)]
    pub fn small(self) -> u32 {
        self.to_u32()
    }
}

impl Target {
    #[deprecated(note = "renamed to `from_parties`")]
    #[doc(hidden)]
    pub fn named_ones(parties: Vec<Party>) -> Target {
        Self::from_parties(parties)
    }
}

impl WorkloadKind {
    #[deprecated(note = "renamed to `custom`")]
    #[doc(hidden)]
    pub fn own(load: &'static CustomWorkload) -> WorkloadKind {
        Self::custom(load)
    }
}

impl ClientOptions {
    #[deprecated(note = "renamed to `sticky_node`")]
    #[doc(hidden)]
    pub fn only(&self, client: u32, nodes: u32) -> Option<NodeId> {
        self.sticky_node(client, nodes)
    }

    #[deprecated(note = "renamed to `after_heal`")]
    #[doc(hidden)]
    pub fn once_healed(network: &Network, prompt: Option<&LatencyBound>) -> ClientOptions {
        Self::after_heal(network, prompt)
    }
}
