//! Schedules, aims and applies the faults of a plan.

pub(crate) mod agenda;
pub(crate) mod call_triggers;
pub(crate) mod damage;
pub(crate) mod firing;
pub(crate) mod freezer;
pub(crate) mod grace_periods;
pub(crate) mod inferred_leader;
pub(crate) mod interpreter;
pub(crate) mod lasting_faults;
pub(crate) mod load_factor;
pub(crate) mod message_faults;
pub(crate) mod obstructions;
pub(crate) mod overlap;
pub(crate) mod preemptions;
pub(crate) mod process_faults;
pub(crate) mod progress_gate;
pub(crate) mod seen_messages;
pub(crate) mod unseen;
