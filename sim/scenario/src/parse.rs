//! Parses scenario files, and describes their keys.

use crate::{Diagnostics, Profile, Scenario, Service, Vocabulary, language, model, strategy};

/// Parses a scenario or a plan for one of the systems in `vocabulary`. `name`, typically the file's
/// path, is shown in diagnostics.
///
/// # Errors
/// Returns all errors in the file, each with its location.
pub fn parse(name: &str, source: &str, vocabulary: &Vocabulary) -> Result<Scenario, Diagnostics> {
    let profile = |service: &Service| Profile::new(service.gives, None);
    parse_with_profiles(name, source, vocabulary, &profile)
}

/// Like [`parse`], but calls `profile_of` for the profile of the scenario's system.
///
/// # Errors
/// Returns all errors in the file, including the faults that the profile does not support.
pub fn parse_with_profiles(
    name: &str,
    source: &str,
    vocabulary: &Vocabulary,
    profile_of: &dyn Fn(&Service) -> Profile,
) -> Result<Scenario, Diagnostics> {
    model::read_scenario(name, source, vocabulary, profile_of, strategy::check)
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
