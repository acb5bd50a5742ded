//! The basic values of the scenario language: durations, numbers, rates and names.

mod bytes;
mod clock;
mod interned;
mod list;
pub(crate) mod methods;
mod number;
pub(crate) mod patterns;
mod profile;
mod ratio;
mod text;
mod time;

pub use bytes::ByteRange;
pub(crate) use bytes::{ByteRate, Bytes};
pub(crate) use clock::{Range, RateError, Shift};
pub(crate) use interned::interned;
pub use list::List;
pub(crate) use list::{Set, UniqueList};
pub use number::{Number, Seed};
pub(crate) use number::{integer_range_schema, parse_integer_range};
pub use ratio::PerSecond;
pub use squall_effect::{Probability, Span, format_duration};
pub use text::{AnyKey, Prefix};
pub(crate) use text::{PathPrefix, is_valid_name};
pub(crate) use time::span;
pub use time::{SampledSpan, Seconds};
