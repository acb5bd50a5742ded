//! The keys `params` and `setup`, with which a scenario configures its system file.

use super::{scenario_file::ScenarioFile, spec::Spec};
use crate::{
    CommandSpec, Decoder, JoinMoment, Params, Precondition, Profile, Vocabulary,
    language::{Value, as_written, word_value, words},
    yaml::{Diagnostic, Node},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use std::time::Duration;

words! {
    /// The time at which a system file's `setup` runs.
    pub(crate) enum SetupTime, "a time for the setup" {
        /// Before time 0.
        BeforeFaults = "before-faults",
        /// From time 0, at which the nodes boot.
        DuringFaults = "during-faults",
    }
}

word_value!(
    JoinMoment,
    "a moment in a new node's start",
    [
        ("ready", JoinMoment::Ready),
        ("started", JoinMoment::Started),
        ("before-start", JoinMoment::BeforeStart)
    ]
);

word_value!(
    Precondition,
    "a state to wait for",
    [
        ("all-ready", Precondition::AllReady),
        ("ready", Precondition::Ready),
        ("started", Precondition::Started)
    ]
);

/// The values that a scenario gives to parameters.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ChosenParams(pub(super) Params);

impl ChosenParams {
    /// Adds the defaults of the other parameters, and applies `--set`.
    pub(super) fn completed(self, profile: &Profile) -> Params {
        let Some(binary) = &profile.binary else {
            return self.0;
        };
        let mut params = binary.params.defaults();
        params.extend(self.0);
        params.extend(binary.param_overrides.clone());
        params
    }
}

impl Value for ChosenParams {
    as_written!();

    fn absent() -> Option<Self> {
        Some(ChosenParams(Params::new()))
    }

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let mut fields = decoder.fields(node, "`params`")?;
        let mut params = Params::new();
        while let Some((name, place)) = fields.first_remaining() {
            let value = decoder.text(fields.peek(name)?, "one value of the parameter")?;
            let checked = match &decoder.scope.profile.binary {
                Some(binary) => binary.params.select(name, value),
                // A plan can be read without its system file, but not run.
                None if decoder.scope.is_plan => Ok(value.to_string()),
                None => decoder.scope.profile.params.select_built_in(name, value),
            };
            match checked {
                Ok(value) => _ = params.insert(name.to_string(), value),
                Err((message, help)) => {
                    _ = decoder.error::<()>(Diagnostic::new(place, message).help(help))
                }
            }
            fields.discard(name);
        }
        Some(ChosenParams(params))
    }

    fn write(&self) -> Yaml {
        let entries = self.0.clone().into_iter();
        Yaml::Mapping(
            entries
                .map(|(name, value)| (name.into(), value.into()))
                .collect(),
        )
    }

    fn form() -> String {
        "a mapping of names to values".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        let value = json!({ "type": ["string", "number", "boolean"] });
        json!({ "type": "object", "additionalProperties": value })
    }
}

/// Reports the invalid `params` of a plan for a system that declares its own.
fn check_planned_params(d: &mut Decoder, scenario: &ScenarioFile, tree: &Node) {
    let allowed = &scenario.profile.params;
    if scenario.system_file.is_some() || allowed.defaults().is_empty() {
        return;
    }
    for (name, value) in &scenario.params {
        if let Err((message, help)) = allowed.select_built_in(name, value) {
            let node = tree
                .get("params")
                .and_then(|params| params.get(name))
                .unwrap_or(tree);
            d.mistakes
                .push(Diagnostic::new(node.place, message).help(help));
        }
    }
}

/// Reports a `setup` key without effect, and a cluster that lacks the node of a command.
pub(super) fn check(d: &mut Decoder, scenario: &ScenarioFile, tree: &Node) {
    check_planned_params(d, scenario, tree);
    super::commands::check(d, scenario, tree);
    if let Some(node) = tree.get("setup").filter(|node| !node.is_explicit_null())
        && scenario.setup_wait().is_none()
        && scenario.world_seed.is_none()
    {
        let error = Diagnostic::new(
            node.place,
            "`setup` has no effect: this system has no setup",
        );
        d.mistakes
            .push(error.help("remove it, or add `setup: []` to the system file"));
    }
    let binary = scenario.profile.binary.as_ref();
    let size = scenario.cluster.smallest();
    if let Some((command, node)) = binary.and_then(|binary| binary.misplaced_command(size)) {
        let message =
            format!("the system file's {command} runs on {node}, but the last node is n{size}");
        let error = Diagnostic::new(tree.get("cluster").unwrap_or(tree).place, message);
        d.mistakes
            .push(error.help("change its `on` in the system file, or use more nodes"));
    }
}

impl Spec {
    pub(super) fn setup_time(&self) -> SetupTime {
        if self.sets_up_during_faults {
            SetupTime::DuringFaults
        } else {
            SetupTime::BeforeFaults
        }
    }

    /// Returns the values of all parameters of the system file. Without one, returns those that are set.
    pub fn params(&self) -> &Params {
        &self.params
    }

    /// Returns the text of this scenario's file, with an alias in place of each secret parameter.
    pub fn without_secret_params(&self, source: &str) -> String {
        self.profile.allowed_params().with_aliases(source)
    }

    /// Returns the name, the value and the default of each parameter that a search may draw, unless
    /// it has its default.
    pub fn varied_params(&self) -> Vec<[&str; 3]> {
        let all = self.profile.allowed_params().varied();
        all.filter_map(|(name, default, _)| {
            let value = self.params.get(name).filter(|value| *value != default)?;
            Some([name, value, default].map(String::as_str))
        })
        .collect()
    }

    /// Gives a parameter its default. Only the plans of a system file record such a value.
    pub(crate) fn reset_param(&mut self, name: &str) {
        self.params.remove(name);
        self.params = ChosenParams(std::mem::take(&mut self.params)).completed(&self.profile);
    }

    /// Chooses the value of one of the system file's parameters.
    ///
    /// # Errors
    /// Returns a message with the fix if the parameter is unknown or cannot have that value.
    pub fn set_param(&mut self, name: &str, value: &str) -> Result<(), String> {
        let allowed = self
            .profile
            .binary
            .as_ref()
            .map(|binary| binary.params.clone());
        let selected = allowed.unwrap_or_default().select(name, value);
        let value = selected.map_err(|(message, help)| format!("{message}: {help}"))?;
        self.params.insert(name.to_string(), value);
        Ok(())
    }

    /// Returns the system file's setup steps, actions and checks.
    pub fn commands(&self) -> &[CommandSpec] {
        self.profile
            .binary
            .as_ref()
            .map_or(&[], |binary| &binary.commands)
    }

    /// Returns the time for which the setup waits for nodes, or `None` if there is no setup.
    pub fn setup_wait(&self) -> Option<Duration> {
        self.profile.binary.as_ref()?.setup_wait
    }

    /// Returns whether the nodes boot and the system file's `setup` runs before time 0. A test
    /// program can likewise collect its tests.
    pub fn has_setup_phase(&self) -> bool {
        let starts_early = self
            .profile
            .binary
            .iter()
            .any(|binary| binary.starts_test_early);
        (self.setup_wait().is_some() && !self.sets_up_during_faults)
            || (starts_early && self.test.is_some())
    }
}
