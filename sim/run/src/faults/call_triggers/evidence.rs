//! Collects the evidence that the selector of a forbidden call could have matched.
//!
//! A forbidden call is meant not to occur, so each part of its selector is looked for on its own: the
//! path in any call, the method in any message, and so on. A typo in one of them then shows.

use super::Occurrence;
use squall_history::{
    calls::{CallFilter, FileCall, NodeCall, Period, matches_pattern},
    matches_method,
};

/// A part of a selector.
#[derive(Clone, Copy)]
enum Part {
    Path(&'static str),
    Follows(FileCall, &'static str),
    Method(&'static str),
    During(Period),
}

impl Part {
    fn is_in(self, occurrence: &Occurrence<'_>) -> bool {
        let has_path =
            |pattern, paths: &[String]| paths.iter().any(|path| matches_pattern(pattern, path));
        match (self, occurrence.call) {
            (Part::Path(pattern), NodeCall::File(_, paths)) => has_path(pattern, paths),
            (Part::Follows(wanted, pattern), NodeCall::File(call, paths)) => {
                wanted == *call && has_path(pattern, paths)
            }
            (Part::Method(pattern), NodeCall::Message { name, .. }) => {
                matches_method(pattern, name)
            }
            (Part::During(period), _) => period == occurrence.period,
            (Part::Path(_) | Part::Follows(..) | Part::Method(_), _) => false,
        }
    }

    fn describe_absence(self) -> String {
        match self {
            Part::Path(pattern) => format!(
                "no call had a file that matches {pattern:?}. Check `path`, which is relative to \
                 the data directory"
            ),
            Part::Follows(call, pattern) => format!(
                "no node made the call `{} {pattern}`. Check `follows`",
                call.name()
            ),
            Part::Method(pattern) => {
                format!("no request or response had the method {pattern:?}. Check its spelling")
            }
            Part::During(_) => "no node made a call in the period that `during` names. For \
                `recovery`, add a fault that restarts one"
                .to_string(),
        }
    }
}

/// The parts of a selector that no call has had so far.
pub(super) struct MissingParts(Vec<Part>);

impl MissingParts {
    /// Starts with all parts of `filter`. Methods that `lint` has checked need no further evidence.
    pub(super) fn of(filter: &'static CallFilter, has_checked_methods: bool) -> MissingParts {
        let messages = filter.messages().filter(|_| !has_checked_methods);
        let methods = messages.into_iter().flat_map(|filter| &filter.patterns);
        let mut parts = Vec::from_iter(methods.map(|pattern| Part::Method(pattern)));
        parts.extend(filter.path.as_deref().map(Part::Path));
        let follows = filter.follows.iter();
        parts.extend(follows.map(|(call, pattern)| Part::Follows(*call, pattern)));
        parts.extend(filter.during.map(Part::During));
        MissingParts(parts)
    }

    /// Follows a call. `is_selected` is true if the whole selector matches it.
    pub(super) fn observe(&mut self, occurrence: &Occurrence<'_>, is_selected: bool) {
        // A selector has several methods, of which a message has only one.
        let is_implied = |part: &Part| is_selected && !matches!(part, Part::Method(_));
        (self.0).retain(|part| !is_implied(part) && !part.is_in(occurrence));
    }

    /// Describes the first missing part and the next step, if there is one.
    pub(super) fn describe(&self) -> Option<String> {
        self.0.first().map(|part| part.describe_absence())
    }
}
