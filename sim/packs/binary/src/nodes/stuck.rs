//! Describes the threads that can never finish: those in a deadlock or in an endless loop.

use squall_collections::Collect;
use squall_history::{Identity, Incident, IncidentKind, error_incident};

/// `places` has the function and the source line of each goroutine.
pub(crate) fn deadlock(places: &[(String, String)]) -> Incident {
    let function = places.iter().map(|it| it.0.clone()).min();
    let mut message = "goroutines wait for ever".to_string();
    let identity = Identity::error(message.clone(), None, function);
    let lines = Vec::from_iter(places.iter().map(|it| it.1.as_str()).collect_set());
    message.extend((!lines.is_empty()).then(|| format!(" at {}", lines.join(" and "))));
    let mut incident = error_incident(IncidentKind::Deadlock, identity, vec![]);
    incident.message = message;
    incident
}

pub(crate) fn endless_loop(function: Option<&str>, is_spinning: bool) -> Incident {
    let (message, note) = if is_spinning {
        (
            "a thread spins",
            "[its loop changes nothing, and no other thread has released it]",
        )
    } else {
        (
            "a thread computes without end",
            "[if the computation is finite, raise SQUALL_WATCHDOG (seconds)]",
        )
    };
    let identity = Identity::error(message.to_string(), None, function.map(String::from));
    error_incident(IncidentKind::EndlessLoop, identity, vec![note.to_string()])
}
