//! Lets a copy of a run continue with another plan.
//!
//! Every poll of a task draws random numbers, and every pending timer can change the order of the
//! polls. A run of binaries is therefore woken at regular [`ticks`], and sets no timer for a fault or
//! a trial beyond the next one. Up to a tick, it then depends only on the parts of its plan that its
//! [`past`] lists. A copy that is made there can adopt any [`course`] that agrees on those, and
//! records the same history as that course from its start.

pub(crate) mod branch;
pub(crate) mod course;
pub(crate) mod link;
pub(crate) mod past;
pub(crate) mod ticks;
pub(crate) mod versions;
