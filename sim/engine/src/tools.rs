//! The commands that support a search: nightly jobs, scores, bisection, tuning and recording.

pub mod bisect;
pub mod night;
pub mod record;
pub mod score;
pub mod tune;
