//! Items for Squall's own crates. They are not part of the API, and may change in any release.

pub use crate::{
    anomaly_names::common_name,
    compat::hosts::named_hosts,
    early_faults::{EarlyFaults, find_early_faults},
    finding::Finding,
    leadership::LEADERSHIP_UNDECIDED,
    livelock::BUSY_WITHOUT_PROGRESS,
    liveness::{
        DELIVERED_LATE, FINAL_READ_FAILED, OVERLOADED, RECOVERED_LATE, is_rejection,
        unreadable::FAULT_FREE,
    },
    no_panic::{NO_PANIC, finding_of, findings, program_findings, row_of, rows, rule_of},
    scans::{acknowledged_writes, error_level},
    sink::Sink,
    stall::{
        FAULTS_ABANDONED, FAULTS_HELD, RESTART_DID_NOT_HELP, RESTART_HELPED, nodes_with_disk_errors,
    },
    symptom::{Symptom, SymptomKind, symptom_of, symptom_of_model, symptom_of_operation},
    tolerance::{CURABLE, LOST_TOLERANCE, describe_lost_tolerance},
};
