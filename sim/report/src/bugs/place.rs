//! The places in a program by which bugs are identified. None has a line number or an address, so an
//! unrelated edit or a rebuild changes none.

use serde::{Deserialize, Serialize};
use squall_history::{FileAccess, FileChange, LostOperation, calls::site_pattern};
use std::fmt;

/// A kind of change to all files that have one purpose. It is stored as text, such as
/// `contents of db/*.log` or `name of CURRENT`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub enum FileSite {
    /// The writes to the files with this pattern, and the changes to their lengths.
    Contents(String),
    /// The creation, renaming and removal of the paths with this pattern.
    Name(String),
}

impl FileSite {
    /// Returns the site to which a lost operation belongs.
    pub fn of(lost: &LostOperation) -> FileSite {
        let path = lost.renamed_to.as_ref().unwrap_or(&lost.path);
        let pattern = site_pattern(path.trim_end_matches('/'));
        match lost.call {
            FileChange::Create | FileChange::Rename | FileChange::Remove => FileSite::Name(pattern),
            _ => FileSite::Contents(pattern),
        }
    }
}

impl From<FileSite> for String {
    fn from(site: FileSite) -> String {
        match site {
            FileSite::Contents(pattern) => format!("contents of {pattern}"),
            FileSite::Name(pattern) => format!("name of {pattern}"),
        }
    }
}

impl TryFrom<String> for FileSite {
    type Error = String;

    fn try_from(text: String) -> Result<FileSite, String> {
        match text.split_once(" of ") {
            Some(("contents", pattern)) => Ok(FileSite::Contents(pattern.to_string())),
            Some(("name", pattern)) => Ok(FileSite::Name(pattern.to_string())),
            _ => Err(format!(
                "expected `contents of PATTERN` or `name of PATTERN`, found `{text}`"
            )),
        }
    }
}

/// The name of a class of faults. Without the alias, serde would borrow it from its input.
type Class = &'static str;

/// One part of the place of a bug. It is stored as the text that it displays as.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub enum Place {
    /// A call that a disk fault makes fail or cuts short, with the pattern of its file if that is known.
    Failed(FileAccess, Option<String>),
    /// Changes that a power loss must undo.
    Lost(FileSite),
    /// Durable data that a fault must destroy.
    Damage,
    /// The function in which a thread must stall.
    Race(String),
    /// The test of a command that fails.
    Test(String),
    /// The endpoint whose pair or cut fails.
    Request(String),
    /// The requests of that pair or cut, each with the names of its fields.
    Sent(String),
    /// A read that a node of a cluster answers without contacting another.
    LocalRead,
    /// The program's own error or assertion, which the manifestation names.
    Error,
    /// The rule that the manifestation names.
    Rule,
    /// No place is known, but the failure needs a fault of this class, which is one of [`Place::CLASSES`].
    Needs(Class),
    /// No place is known, and the failure needs no fault of those classes.
    General,
    /// No place is known. Earlier releases stored this for both of the above.
    Unknown,
}

impl Place {
    /// The class of the faults that destroy durable data.
    pub const DAMAGE: &str = "damage";

    /// The classes of fault that distinguish bugs without a known place. Weaker faults only set the
    /// scene, and vary between the runs of one bug.
    pub const CLASSES: [&str; 12] = [
        "clock",
        Place::DAMAGE,
        "disk-error",
        "failed-lookup",
        "failed-read",
        "failed-sync",
        "failed-write",
        "membership",
        "new-address",
        "power-loss",
        "restart",
        "stale-lookup",
    ];

    /// Returns the class of fault without which no run has a bug at this place.
    pub fn class(&self) -> Option<&'static str> {
        match self {
            Place::Failed(FileAccess::Read, _) => Some("failed-read"),
            Place::Failed(FileAccess::Write, _) => Some("failed-write"),
            Place::Failed(FileAccess::Sync, _) => Some("failed-sync"),
            Place::Lost(_) => Some("power-loss"),
            Place::Damage => Some(Place::DAMAGE),
            Place::Race(_) => Some("stall"),
            Place::Needs(class) => Some(class),
            Place::Test(_)
            | Place::Request(_)
            | Place::Sent(_)
            | Place::LocalRead
            | Place::Error
            | Place::Rule
            | Place::General
            | Place::Unknown => None,
        }
    }

    /// Returns whether this names only the faults of a bug, and nothing in the program.
    pub fn is_by_faults(&self) -> bool {
        matches!(self, Place::Needs(_) | Place::General)
    }

    /// Returns whether this adds anything to the violation that an experiment can test.
    pub fn is_testable(&self) -> bool {
        match self {
            Place::Failed(..)
            | Place::Lost(_)
            | Place::Damage
            | Place::Race(_)
            | Place::Test(_) => true,
            Place::Request(_)
            | Place::Sent(_)
            | Place::LocalRead
            | Place::Error
            | Place::Rule
            | Place::Needs(_)
            | Place::General
            | Place::Unknown => false,
        }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Place::Failed(access, Some(pattern)) => {
                write!(f, "failed {} of {pattern}", access.name())
            }
            Place::Failed(access, None) => write!(f, "failed {}", access.name()),
            Place::Lost(site) => write!(f, "lost {}", String::from(site.clone())),
            Place::Damage => f.write_str("damaged file"),
            Place::Race(function) => write!(f, "race in {function}"),
            Place::Test(name) => write!(f, "test {name}"),
            Place::Request(endpoint) => write!(f, "request {endpoint}"),
            Place::Sent(requests) => write!(f, "sent {requests}"),
            Place::LocalRead => f.write_str("local read"),
            Place::Error => f.write_str("error"),
            Place::Rule => f.write_str("rule"),
            Place::Needs(class) => write!(f, "needs {class}"),
            Place::General => f.write_str("needs at most an outage"),
            Place::Unknown => f.write_str("unknown"),
        }
    }
}

impl From<Place> for String {
    fn from(place: Place) -> String {
        place.to_string()
    }
}

impl TryFrom<String> for Place {
    type Error = String;

    fn try_from(text: String) -> Result<Place, String> {
        let after = |prefix: &str| Some(text.strip_prefix(prefix)?.to_string());
        let failed = |rest: String| {
            let (name, pattern) = rest
                .split_once(" of ")
                .map_or((&*rest, None), |it| (it.0, Some(it.1)));
            let access = FileAccess::ALL.into_iter().find(|it| it.name() == name)?;
            Some(Place::Failed(access, pattern.map(str::to_string)))
        };
        let mut plain = [
            Place::Damage,
            Place::LocalRead,
            Place::Error,
            Place::Rule,
            Place::General,
            Place::Unknown,
        ]
        .into_iter()
        .chain(Place::CLASSES.map(Place::Needs));
        (plain.find(|it| it.to_string() == text))
            .or_else(|| failed(after("failed ")?))
            .or_else(|| after("lost ")?.try_into().ok().map(Place::Lost))
            .or_else(|| after("race in ").map(Place::Race))
            .or_else(|| after("test ").map(Place::Test))
            .or_else(|| after("request ").map(Place::Request))
            .or_else(|| after("sent ").map(Place::Sent))
            .ok_or_else(|| format!("expected a place such as `lost contents of PATTERN`, `failed write of PATTERN` or `rule`, found `{text}`"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_place_is_read_back_from_its_text() {
        let site = "a of b/*.log".to_string();
        for place in [
            Place::Failed(FileAccess::Write, Some(site.clone())),
            Place::Failed(FileAccess::Sync, None),
            Place::Lost(FileSite::Name(site)),
            Place::Race("db::Log::append".into()),
            Place::Test("test rule".into()),
            Place::Request("PUT /a/*".into()),
            Place::Sent("PUT /a/* (b) with PUT /a/* (c)".into()),
            Place::Damage,
            Place::LocalRead,
            Place::Error,
            Place::Rule,
            Place::Needs("failed-sync"),
            Place::General,
            Place::Unknown,
        ] {
            assert_eq!(Place::try_from(place.to_string()), Ok(place));
        }
        for text in ["", "lost log", "failed open of log", "rules", "needs luck"] {
            assert!(Place::try_from(text.to_string()).is_err(), "{text}");
        }
    }
}
