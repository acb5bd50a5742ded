//! Squall's scenario language: parsing, validation, planning and shrinking.
//!
//! * [`parse`] turns YAML into a [`Scenario`], or reports every error with its location.
//! * [`plan()`] resolves a scenario's random choices with a seed. The resulting [`Plan`] prints as
//!   a scenario file.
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
pub mod language;
mod leader;
mod model;
mod plan;
pub mod probe;
mod reachability;
pub mod requests;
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

pub use combinations::tried_combinations;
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
pub use model::{
    ATTEMPTS_MAX, Aim, Available, CANDIDATES_PER_RUN, Calibration, Capacity, ClientOptions,
    Cluster, Disk, Expect, FAULTS_EXTENDED, Heal, KindCount, LIST_TESTS, LatencyBound, Liveness,
    NODES_MAX, Network, Never, Nodes, Places, PlannedFault, PlannedStart, PlannedTrigger,
    PlannedWarmUp, QuorumWrites, Regression, Scenario, ScheduledFault, Sensitivity, Site,
    SiteCause, Step, Sticky, Swarm, Trigger, Vary, WAIT_KIND, WARM_UP_CLIENT, WARMED_UP, WhatIf,
    When, Zones, after_warm_up, claims::RequiredClaim, held_places, parse_with_profiles,
    states_argument::CrashStates,
};
pub use plan::{
    NotAPlan, Plan,
    outline::{Outline, Outliner, has_feedback},
    plan,
};
pub use probe::places::{profile_plan, set_places};
pub use squall_effect::budget::Tolerance;
pub use target::{PlannedTarget, ProcessScope, ProcessTarget, RoleTarget, TARGET_WORDS, Target};
pub use topology::Topology;
pub use values::{Number, Probability, SampledSpan, Span, format_duration, parse_duration};
pub use vocabulary::{
    AllowedParams, BinarySystem, Capabilities, CommandPhase, CommandSpec, Decoder, EventInfo,
    Failpoint, Framing, GracefulRestarts, Guarantees, HolderTarget, NamedItem, NodeRole, Params,
    Placement, Precondition, Profile, Service, Vocabulary, profile::KnownMethods,
};
pub use yaml::{
    Diagnostic, Diagnostics, as_written,
    tree::{Resolver, parse_documents, split_tag},
};

/// The version of the scenario and plan format that this build reads and writes.
pub const FORMAT: u64 = 1;

/// Parses a scenario or a plan for one of the systems in `vocabulary`. `name`, typically the file's
/// path, is shown in diagnostics.
///
/// # Errors
/// Returns all errors in the file, each with its location.
pub fn parse(name: &str, source: &str, vocabulary: &Vocabulary) -> Result<Scenario, Diagnostics> {
    let profile = |service: &Service| Profile::new(service.gives, None);
    parse_with_profiles(name, source, vocabulary, &profile)
}

/// Like [`parse`], for a scenario that runs on the binaries of a system file. `vocabulary` must
/// hold the service that [`BinarySystem::service`] names.
///
/// # Errors
/// Returns all errors in the file, including the faults, workloads and settings that the binaries
/// do not support.
pub fn parse_for_binaries(
    name: &str,
    source: &str,
    vocabulary: &Vocabulary,
    binary: &std::sync::Arc<BinarySystem>,
) -> Result<Scenario, Diagnostics> {
    parse_with_profiles(name, source, vocabulary, &|service| {
        let is_replaced = service.name == binary.service;
        Profile::new(service.gives, is_replaced.then(|| binary.clone()))
    })
}

/// Parses a YAML file that is not a scenario, such as a system file, with the same diagnostics.
/// Top-level keys that start with `x-` are ignored, so that they can hold anchors.
///
/// # Errors
/// Returns all errors in the file, each with its location.
pub fn parse_value<V: language::Value>(name: &str, source: &str) -> Result<V, Diagnostics> {
    parse_value_with(name, source, |_| Vec::new())
}

/// Like [`parse_value`], but passes a valid value to `complete`, which may change it and returns
/// any further errors.
///
/// # Errors
/// Returns all errors in the file, each with its location.
pub fn parse_value_with<V: language::Value>(
    name: &str,
    source: &str,
    complete: impl FnOnce(&mut V) -> Vec<yaml::Diagnostic>,
) -> Result<V, Diagnostics> {
    parse_expanded(name, source, |_| Ok(()), |value, ()| complete(value))
}

/// Returns the value that the plan in `source` records for a parameter, ignoring `--set`.
pub fn recorded_param(source: &str, name: &str) -> Option<String> {
    let tree = model::document_tree("", source).ok()?;
    Some(tree.get("params")?.get(name)?.as_text()?.to_string())
}

/// Decodes one part of a file.
///
/// # Errors
/// Returns all errors in that part.
pub fn decode_node<V: language::Value>(node: &yaml::Node) -> Result<V, Vec<Diagnostic>> {
    let mut decoder = Decoder::default();
    match V::read(&mut decoder, node) {
        Some(value) if decoder.mistakes.is_empty() => Ok(value),
        _ => {
            yaml::name_keys(&mut decoder.mistakes, node);
            Err(decoder.mistakes)
        }
    }
}

/// Like [`parse_value_with`], but `expand` first adds values to the tree.
/// `complete` receives its result.
///
/// # Errors
/// Returns the errors of the first step that has any.
pub fn parse_expanded<V: language::Value, T>(
    name: &str,
    source: &str,
    expand: impl FnOnce(&mut yaml::Node) -> Result<T, Vec<Diagnostic>>,
    complete: impl FnOnce(&mut V, T) -> Vec<Diagnostic>,
) -> Result<V, Diagnostics> {
    let source = &*squall_input::normalize(source);
    let failed = |errors| Diagnostics::new(name, source, errors);
    let mut tree = model::document_tree(name, source)?;
    let expansion = expand(&mut tree).map_err(failed)?;
    let mut value = decode_node(&tree).map_err(failed)?;
    match complete(&mut value, expansion) {
        errors if errors.is_empty() => Ok(value),
        errors => Err(failed(errors)),
    }
}

/// Returns the value of a top-level key of a YAML file, without checking the rest of the file.
/// Returns `None` if the file is not YAML, lacks the key, or has a list or a mapping there.
pub fn top_level_text(source: &str, key: &str) -> Option<String> {
    let tree = model::document_tree("", &squall_input::normalize(source)).ok()?;
    let value = tree.get(key).filter(|value| !value.is_null())?;
    value.as_text().map(str::to_string)
}

/// Returns whether a YAML file has a value for a top-level key, without checking the rest of the file.
pub fn has_top_level_key(source: &str, key: &str) -> bool {
    let tree = model::document_tree("", &squall_input::normalize(source));
    tree.is_ok_and(|tree| tree.get(key).is_some_and(|value| !value.is_null()))
}

/// Decodes the contents of a scenario or plan file to text for [`parse`]. They must be UTF-8, or
/// UTF-16 with a byte order mark, and are decompressed first if `name` ends in `.gz`.
///
/// # Errors
/// If the bytes are not text, or are or expand to more than a scenario may hold.
pub fn decode(name: &str, bytes: Vec<u8>) -> Result<String, Diagnostics> {
    let report = |error: squall_input::Error, source: &str| {
        let (line, column) = error.position().unwrap_or((1, 1));
        let place = yaml::SourceLocation {
            line,
            column,
            length: 1,
        };
        Diagnostics::new(
            name,
            source,
            vec![Diagnostic::new(place, error.to_string())],
        )
    };
    let path = std::path::Path::new(name);
    let decoded = squall_input::bounded::check(&bytes, yaml::SOURCE_MAX)
        .map_err(squall_input::Error::Io)
        .and_then(|()| squall_input::decompress(path, bytes, yaml::SOURCE_MAX as u64))
        .and_then(squall_input::decode_lossy)
        .map_err(|error| report(error, ""))?;
    decoded
        .check_valid()
        .map_err(|error| report(error, &decoded.text))?;
    Ok(squall_input::normalize_owned(decoded.text))
}

/// Returns the JSON Schema (draft-07) of scenario files, for completion in editors. The names of
/// systems, bugs and checkers come from `vocabulary`.
///
/// The schema covers keys and the forms of values. Only [`parse`] finds errors that involve several
/// values, such as a fault on a node that the cluster lacks.
pub fn schema(vocabulary: &Vocabulary) -> serde_json::Value {
    model::scenario_schema(vocabulary)
}

/// Returns the path and the keys of each mapping in a scenario, for the reference manual. Faults
/// and workloads are described by their own registries.
pub fn parts() -> Vec<(&'static str, Vec<language::Argument>)> {
    model::parts()
}
