//! Items for Squall's own crates. They are not part of the API, and may change in any release.

pub use crate::{
    compat::hosts::named_hosts,
    early_faults::{EarlyFaults, find_early_faults},
    finding::Finding,
    liveness::{DELIVERED_LATE, FINAL_READ_FAILED, OVERLOADED, RECOVERED_LATE},
    no_panic::{NO_PANIC, finding_of, findings, program_findings, row_of, rows, rule_of},
    sink::Sink,
    tolerance::LOST_TOLERANCE,
};
