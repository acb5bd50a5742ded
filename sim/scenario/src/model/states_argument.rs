//! The crash states as a command line gives them.

use super::States;
use crate::{
    faults::build::CrashState,
    language::Value,
    values::{Number, Set},
    yaml::{flow, suggest},
};
use std::{fmt, str::FromStr};

/// A value for `crash_points.states`. It is parsed from a number or from names with commas between
/// them, and displays as YAML.
#[derive(Clone, Debug, PartialEq)]
pub struct CrashStates(States);

impl CrashStates {
    /// Returns the number of states that one node has at each crash point.
    pub fn count(&self) -> u64 {
        match &self.0 {
            States::Named(states) => states.0.len() as u64,
            States::First(count) => count.0,
        }
    }
}

impl FromStr for CrashStates {
    type Err = String;

    fn from_str(text: &str) -> Result<CrashStates, String> {
        match text.parse() {
            Ok(count @ 1..=8) => return Ok(CrashStates(States::First(Number(count)))),
            Ok(count) => return Err(format!("a number of states must be 1 to 8, found {count}")),
            Err(_) => {}
        }
        let mut states = Vec::new();
        for name in text.split(',').map(str::trim) {
            let Some((_, state)) = CrashState::WORDS.iter().find(|(word, _)| *word == name) else {
                let names = Vec::from_iter(CrashState::WORDS.iter().map(|(word, _)| *word));
                let found = name.escape_debug();
                let help = suggest(name, &names);
                return Err(format!("`{found}` is not a crash state: {help}"));
            };
            if states.contains(state) {
                return Err(format!("`{name}` is listed twice"));
            }
            states.push(*state);
        }
        Ok(CrashStates(States::Named(Set(states))))
    }
}

impl fmt::Display for CrashStates {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&flow(&self.0.write()))
    }
}
