//! Squall's scenario language: parsing, validation, planning and shrinking.
//!
//! * [`parse()`] turns YAML into a [`Scenario`], or reports every error with its location. A
//!   scenario is a [`ScenarioFile`] together with what [`probe`] measures for it.
//! * [`plan()`] resolves a scenario's random choices with a seed. The resulting [`Plan`] prints as
//!   a scenario file, and is edited as a [`WrittenPlan`]. All of them share a [`Spec`].
//! * When a fault of a plan fires, it compiles to [`Effect`]s, which the run applies. Roles such
//!   as `leader` are resolved only then.
//! * [`shrink::shrink`] searches for a smaller plan that fails in the same way.
//!
//! Packs define their workloads with [`language`], [`values`] and [`workloads`].
//!
//! The crate is pure and synchronous. It reads no clock, and all its randomness comes from
//! labelled streams.

mod combinations;
mod effect;
pub mod faults;
mod files;
pub mod language;
mod leader;
mod model;
mod parse;
mod plan;
mod planning;
pub mod probe;
mod reach;
mod reachability;
pub mod requests;
#[doc(hidden)]
pub mod secrets;
pub mod shrink;
mod site_faults;
mod strategy;
mod target;
pub mod testing;
mod topology;
pub mod values;
mod vocabulary;
pub mod workloads;
pub mod yaml;

pub use combinations::{TriedCombinations, tried_combinations};
pub use effect::{
    Admin, ArmedFailpoint, ClockChange, ClusterView, Damage, DiskAccess, DiskChange, Effect, Errno,
    FailpointAction, Link, LinkChange, Party, PowerLoss, RunSize,
};
pub use faults::{
    FAULT_KINDS,
    build::{instant_restart, with_total_loss},
    facts::Unseen,
    message::{on_messages, selects_messages},
};
pub use files::{
    decode, decode_node, has_top_level_key, parse_expanded, parse_value, parse_value_with,
    recorded_param, top_level_text,
};
pub use model::{
    ATTEMPTS_MAX, Aim, Available, CANDIDATES_PER_RUN, Calibration, Capacity, ClientOptions,
    Cluster, Disk, Expect, FAULTS_EXTENDED, FORMAT, Heal, KindCount, LIST_TESTS, LatencyBound,
    Liveness, NODES_MAX, Network, Never, Nodes, Places, PlannedFault, PlannedStart, PlannedTrigger,
    PlannedWarmUp, QuorumWrites, RareCall, Regression, Reproduction, RoleTolerance, Scenario,
    ScenarioFile, ScheduledFault, Sensitivity, Site, SiteCause, Spec, Step, StepWait, Sticky,
    Swarm, Trigger, Vary, WAIT_KIND, WARM_UP_CLIENT, WARMED_UP, WhatIf, When, WrittenPlan, Zones,
    after_warm_up, held_places,
    requirements::{Evidence, Requirement},
    states_argument::CrashStates,
};
pub use parse::{parse, parse_with_profiles, parts, schema};
pub use plan::{NotAPlan, Plan};
pub use planning::{
    outline::{ChainShare, Outline, Outliner, has_feedback},
    plan,
    prospects::{ForeseenGap, PlanIndex, SPARED},
};
pub use probe::places::{profile_plan, set_places};
pub use reach::{LayerReach, reach_of_layers};
pub use reachability::OmittedKind;
pub use squall_effect::budget::Tolerance;
pub use target::{
    LinuxSignal, PlannedTarget, ProcessScope, ProcessTarget, RoleTarget, TARGET_WORDS, Target,
};
pub use topology::Topology;
pub use values::{Number, Probability, SampledSpan, Span, format_duration};
pub use vocabulary::{
    AllowedParams, BinarySystem, Capabilities, CommandPhase, CommandSpec, DeclaredInvariant,
    Decoder, EventInfo, Failpoint, Framing, GracefulRestarts, Guarantees, HolderTarget, JoinMoment,
    NamedItem, NodeRole, Params, Placement, Precondition, Profile, RoleNodes, Service, Vocabulary,
    profile::KnownMethods,
};
pub use yaml::{
    Diagnostic, Diagnostics, as_written,
    tree::{Resolver, parse_documents, split_tag},
};
