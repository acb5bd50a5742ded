//! The constants of a run that can change its verdict: how much evidence it collects, and how long
//! it waits for a service.
//!
//! Polling intervals, display limits and the constants that only shape the load or aim the faults
//! are defined where they are used.

// The level of errors after the faults

/// The least and the most requests of the survey for errors in a swarm, whose many runs share the
/// search.
pub(crate) const SWARM_SURVEY_REQUESTS: (usize, usize) = (24, 64);

/// The least and the most requests of the survey for errors in a run outside a swarm.
pub(crate) const SURVEY_REQUESTS: (usize, usize) = (64, 256);

/// The number of errors that end the survey. It limits the requests that the rounds follow up.
pub(crate) const SURVEY_ERRORS_MAX: usize = 12;

/// The number of requests at the usual level that end the test. If no errors are usual, an error
/// rate of 10% passes once in 850.
pub(crate) const ERROR_ROUND_REQUESTS: u32 = 64;

/// The number of errors after which a round has shown that it is not yet time to stop.
pub(crate) const ERROR_ROUND_ERRORS: u32 = 6;

/// The number of rounds that a service gets even after the deadline, to replace stale connections.
pub(crate) const ERROR_ROUNDS_MIN: u32 = 3;

/// The most executions of a command in the first round. Most errors that it follows up belong to
/// the recovery.
pub(crate) const FIRST_ROUND_EXECUTIONS: u32 = 12;

/// Errors count as usual if the level at the start explains them with this probability.
pub(crate) const USUAL_ERRORS_CHANCE: f64 = 0.05;

/// The number of requests that end the final measurement, which the checker compares with a rerun
/// without faults.
pub(crate) const MEASURED_REQUESTS: u32 = 400;

/// The number of errors that end the final measurement early.
pub(crate) const MEASURED_ERRORS: u32 = 48;

/// The number of errors that are significant for one request or command, if it never fails without
/// faults.
pub(crate) const SIGNIFICANT_ERRORS: u32 = 16;

/// The number of failed executions that end a command's sample. Each may last until its `timeout`.
pub(crate) const FAILED_EXECUTIONS_MAX: u32 = 24;
