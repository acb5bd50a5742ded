//! The one type for anything that a run or a command has left out.

use serde::{Deserialize, Serialize};

/// Something that was left out, and that could have changed a verdict.
///
/// It opens the obligation with its name, so a sweep cannot pass while it stands. Whatever cannot
/// change a verdict is a note instead.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Omission {
    /// The name of the obligation, by which `allow_untested` accepts it.
    #[serde(rename = "checker")]
    pub name: String,
    /// The reason, and the next step.
    pub reason: String,
    /// What makes up for it.
    #[serde(default, skip_serializing_if = "Remedy::is_default")]
    pub remedy: Remedy,
}

/// The run that makes up for an [`Omission`]. It must be valid, and must not omit the same.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Remedy {
    /// A run that tests the claim with the omission's name.
    #[default]
    Tested,
    /// Any run.
    AnyRun,
    /// A run that tests this claim.
    RunThatTests(String),
    /// A run that has this event.
    RunWithEvent(String),
    /// No run. Only the user can accept the omission.
    None,
}

impl Remedy {
    fn is_default(&self) -> bool {
        *self == Remedy::Tested
    }
}

impl Omission {
    /// Creates an omission from its fields.
    pub fn new(name: impl Into<String>, reason: impl Into<String>, remedy: Remedy) -> Omission {
        Omission {
            name: name.into(),
            reason: reason.into(),
            remedy,
        }
    }

    /// Creates an omission that another run makes up for by testing the claim `name`.
    pub fn in_run(name: impl Into<String>, reason: impl Into<String>) -> Omission {
        Omission::new(name, reason, Remedy::Tested)
    }

    /// Creates an omission that stays open until the user accepts it, whatever other runs show.
    pub fn lasting(name: impl Into<String>, reason: impl Into<String>) -> Omission {
        Omission::new(name, reason, Remedy::None)
    }
}
