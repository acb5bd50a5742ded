//! The common names of the anomalies of transactions.

/// Returns the name by which the manuals of databases know an anomaly, or a short description.
pub fn common_name(kind: &str) -> Option<&'static str> {
    Some(match kind {
        "unwritten" => "read of an unwritten value",
        "future-read" => "read of a later write",
        "duplicate-elements" => "write applied twice",
        "reordered-appends" => "writes out of order",
        "incompatible-order" => "diverging reads",
        "internal" => "non-repeatable read or missed own write",
        "lost-update" => "lost update",
        "G0" => "dirty write",
        "G1a" => "dirty read of an aborted write",
        "G1b" => "dirty read of an intermediate state",
        "G1c" => "circular information flow",
        "G-single" => "read skew",
        "G-single-process" => "stale read within a session",
        "G-single-realtime" => "stale read",
        "G-nonadjacent" => "long fork",
        "G2-item" => "write skew",
        "cycle" => "dependency cycle",
        _ if kind.ends_with("-process") => "violation of session order",
        _ if kind.ends_with("-realtime") => "violation of real-time order",
        _ => return None,
    })
}
