//! The three states of something that the input requires to be tested.

mod of_sweep;

use serde::Serialize;

/// The state of an [`Obligation`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ObligationState {
    /// Evidence that could have shown a violation was checked.
    Tested,
    /// There is no such evidence, and the user has accepted that by name.
    Accepted,
    /// There is no such evidence. The result is then `UNKNOWN`, with exit code 4.
    Open,
}

/// Something that the input of a command requires to be tested.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Obligation {
    /// The name by which reports list it, and by which a user accepts it.
    pub name: String,
    /// The state that the evidence gives it.
    pub state: ObligationState,
    /// One reason why it was not tested, followed by the next step. It is empty if it was tested.
    pub reason: String,
    /// False if further seeds cannot be expected to test it.
    #[serde(skip)]
    pub may_be_chance: bool,
}

impl Obligation {
    /// Creates an obligation. `shortfall` is the reason why it was not tested, or `None` if it was.
    pub fn new(name: &str, shortfall: Option<String>, is_accepted: bool) -> Obligation {
        let state = match shortfall {
            None => ObligationState::Tested,
            Some(_) if is_accepted => ObligationState::Accepted,
            Some(_) => ObligationState::Open,
        };
        Obligation {
            name: name.to_string(),
            state,
            reason: shortfall.unwrap_or_default(),
            may_be_chance: true,
        }
    }

    /// Returns whether it keeps a command from passing.
    pub fn is_open(&self) -> bool {
        self.state == ObligationState::Open
    }
}
