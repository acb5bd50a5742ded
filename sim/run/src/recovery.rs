//! Ends the faults, and tests whether the service recovers.

pub(crate) mod disk_error_restarts;
pub(crate) mod error_level;
pub(crate) mod exam;
pub(crate) mod failure;
pub(crate) mod graceful;
pub(crate) mod heal;
pub(crate) mod leadership;
pub(crate) mod load_meter;
pub(crate) mod probe;
pub(crate) mod quorum;
pub(crate) mod servers;
pub(crate) mod settle;
pub(crate) mod timeouts;
pub(crate) mod unready;
pub(crate) mod write_recovery;
