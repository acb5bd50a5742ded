//! The parameters of a system.

use crate::yaml::suggest;
use squall_collections::DynSort;
use squall_input::excerpt;
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

/// The value of each parameter, by name.
pub type Params = BTreeMap<String, String>;

/// The values that each parameter may have. The first is its default.
#[derive(Clone, Debug, Default)]
pub struct AllowedParams {
    values: BTreeMap<String, Vec<String>>,
    /// The parameters that a search draws.
    varied: BTreeSet<String>,
    /// The secret values. Each is among `values` only by its alias.
    hidden: Vec<HiddenValue>,
}

#[derive(Clone)]
struct HiddenValue {
    param: String,
    alias: String,
    value: String,
}

impl std::fmt::Debug for HiddenValue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}={}", self.param, self.alias)
    }
}

impl FromIterator<(String, Vec<String>)> for AllowedParams {
    fn from_iter<I: IntoIterator<Item = (String, Vec<String>)>>(all: I) -> Self {
        AllowedParams {
            values: all.into_iter().collect(),
            ..AllowedParams::default()
        }
    }
}

impl AllowedParams {
    /// Makes a search draw these parameters. The system must be correct with each of their values.
    pub fn varying(self, names: impl IntoIterator<Item = String>) -> AllowedParams {
        let varied = names.into_iter().collect();
        AllowedParams { varied, ..self }
    }

    /// Replaces each value for which `is_secret` holds with an alias that gives its position, such as
    /// `hidden-1`. Plans and reports then have only the alias. It receives the name and the value.
    #[must_use]
    pub fn hiding(mut self, is_secret: &dyn Fn(&str, &str) -> bool) -> AllowedParams {
        for (param, values) in &mut self.values {
            for (value, number) in values.iter_mut().zip(1u32..) {
                if is_secret(param, value) {
                    let alias = format!("hidden-{number}");
                    self.hidden.push(HiddenValue {
                        param: param.clone(),
                        value: std::mem::replace(value, alias.clone()),
                        alias,
                    });
                }
            }
        }
        self
    }

    /// Returns `params` with the value in place of each alias.
    pub fn revealed(&self, params: &Params) -> Params {
        let mut all = params.clone();
        for hidden in &self.hidden {
            if params.get(&hidden.param) == Some(&hidden.alias) {
                all.insert(hidden.param.clone(), hidden.value.clone());
            }
        }
        all
    }

    /// Replaces each secret value in the text of a scenario with its alias.
    pub(crate) fn with_aliases(&self, source: &str) -> String {
        let mut hidden = Vec::from_iter(&self.hidden);
        hidden.dyn_sort_by_key(|it| Reverse(it.value.len()));
        let replace = |text: String, it: &HiddenValue| text.replace(&it.value, &it.alias);
        hidden.into_iter().fold(source.to_string(), replace)
    }

    /// Returns each parameter that a search draws, with its default and its other values.
    pub(crate) fn varied(&self) -> impl Iterator<Item = (&String, &String, &[String])> {
        self.varied.iter().filter_map(|name| {
            let (default, others) = self.values(name).split_first()?;
            Some((name, default, others))
        })
    }

    /// Returns the default of each parameter.
    pub fn defaults(&self) -> Params {
        let all = self.values.iter();
        all.filter_map(|(name, values)| Some((name.clone(), values.first()?.clone())))
            .collect()
    }

    /// Returns the values of a parameter, starting with its default. An unknown one has none.
    pub fn values(&self, name: &str) -> &[String] {
        self.values.get(name).map_or(&[], Vec::as_slice)
    }

    /// Returns the values that a parameter may have, or a message and the fix if it is unknown.
    pub(crate) fn require(&self, name: &str) -> Result<&[String], (String, String)> {
        let Some(allowed) = self.values.get(name) else {
            let help = match &Vec::from_iter(self.values.keys().map(String::as_str))[..] {
                [] => "declare it under `params` in the system file given by `--system`".into(),
                names => suggest(name, names),
            };
            return Err((
                format!("this system has no parameter `{}`", excerpt(name)),
                help,
            ));
        };
        Ok(allowed)
    }

    /// Returns `value` as the system file spells it, which may differ in case, or else its alias.
    ///
    /// # Errors
    /// Returns a message and the fix if the parameter `name` is unknown or cannot have that value.
    pub fn select(&self, name: &str, value: &str) -> Result<String, (String, String)> {
        self.select_or_suggest(
            name,
            value,
            ", or add the value to the system file's `params`",
        )
    }

    /// Like [`select`](Self::select), for a system that has no system file.
    pub(crate) fn select_built_in(
        &self,
        name: &str,
        value: &str,
    ) -> Result<String, (String, String)> {
        self.select_or_suggest(name, value, "")
    }

    fn select_or_suggest(
        &self,
        name: &str,
        value: &str,
        other_fix: &str,
    ) -> Result<String, (String, String)> {
        let allowed = self.require(name)?;
        let mut hidden = self.hidden.iter();
        if let Some(hidden) = hidden.find(|it| it.param == name && it.value == value) {
            return Ok(hidden.alias.clone());
        }
        let mut matching = Vec::from_iter(
            allowed
                .iter()
                .filter(|candidate| candidate.eq_ignore_ascii_case(value)),
        );
        if matching.len() > 1 {
            matching.retain(|candidate| *candidate == value);
        }
        if let Some(found) = matching.first() {
            return Ok(found.to_string());
        }
        let listed = Vec::from_iter(
            allowed
                .iter()
                .map(|candidate| format!("`{}`", excerpt(candidate))),
        );
        Err((
            format!("the parameter `{name}` cannot be `{}`", excerpt(value)),
            format!("use {}{other_fix}", listed.join(" or ")),
        ))
    }
}
