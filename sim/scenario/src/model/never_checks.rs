//! Checks `never` against the other sections of a scenario.

use super::{document::Document, names::Located, never::Never};
use crate::{
    Decoder,
    values::format_duration,
    yaml::{Diagnostic, Node},
};
use squall_history::SimTime;
use std::time::Duration;

/// The name of the checker that enforces `never`.
const CHECKER: &str = "never";

/// Reports the conflicts between `never` and the other sections of a scenario. `end` is the time at
/// which faults end, if it is known.
pub(super) fn check(d: &mut Decoder, document: &Document, tree: &Node, end: Option<Duration>) {
    // A plan must always load, even if shrinking has shortened it.
    if document.world_seed.0.is_some() {
        return;
    }
    let items = &document.never.0;
    let place_of = |key: &str| tree.get(key).unwrap_or(tree).place;
    let has_assertions = document.steps.as_ref().is_some_and(|steps| steps.asserts());
    if items.is_empty() && !has_assertions && document.expect.checker() == Some(CHECKER) {
        let text = "the checker `never` is expected to fail, but no event is forbidden";
        let error = Diagnostic::new(place_of("expect"), text);
        d.mistakes.push(error.help("list the event under `never`"));
    }
    if let Some(checkers) = &document.checkers
        && (has_assertions || !items.is_empty())
        && checkers.0.iter().all(|name| name.0 != CHECKER)
    {
        let text = if items.is_empty() {
            "the steps assert nothing, because `checkers` leaves out their checker"
        } else {
            "`never` has no effect, because `checkers` leaves out its checker"
        };
        let error = Diagnostic::new(place_of("checkers"), text);
        d.mistakes.push(error.help("add `never` to `checkers`"));
    }
    for Located { place, value } in items {
        let limit = value.limit();
        let is_required = document
            .sometimes
            .0
            .iter()
            .any(|required| required.value.0 == limit.event);
        if is_required && limit == Never::at_all(limit.event).limit() {
            let text = format!(
                "`{}` is listed under both `never` and `sometimes`",
                limit.event.name()
            );
            let help = "remove one of them, or limit `never` with `after`, `within` or `at_most`";
            d.mistakes.push(Diagnostic::new(*place, text).help(help));
        }
        let from = limit.from.since(SimTime(0));
        if let Some(end) = end.filter(|end| from > *end) {
            let text = format!(
                "this period starts at {}, after the faults end at {}",
                format_duration(from),
                format_duration(end)
            );
            let help = "start the period earlier, or raise `duration`";
            d.mistakes.push(Diagnostic::new(*place, text).help(help));
        }
    }
}
