//! The grammar of durations, sizes and ranges, shared by scenarios and by the flags of every
//! binary.
//!
//! A quantity is a decimal number and a unit, with optional white space between them. Letter case
//! is ignored unless it changes the meaning. Arithmetic is exact: no floats are involved. The
//! functions can be used directly as clap value parsers.
//!
//! Stored scenarios must keep their plans, which rules out the usual libraries. `parse-size` rounds
//! to the nearest byte, so it changes `0.7GB`. `humantime` rejects `0.001h`, `1e3ms` and
//! `5 milliseconds`, and reads `5M` as months and `1 5s` as 15 seconds.
//!
//! ```
//! use squall_input::units;
//!
//! assert_eq!(units::duration("1m30s"), units::duration("1.5 minutes"));
//! assert_eq!(units::size("1.5 GB"), Ok(3 << 29));
//! assert!(units::duration("5").is_err());
//! ```

mod decimal;
mod duration;
mod error;
mod size;

pub use decimal::Decimal;
pub use duration::{budget, duration, millis, seconds, time_limit, time_range};
pub use error::UnitError;
pub use size::{byte_rate, bytes, size};
