//! Deprecated names from earlier releases.

#[deprecated(note = "renamed to `describe_status`")]
#[doc(hidden)]
pub use crate::describe_status as words;
#[deprecated(note = "renamed to `request_with_timeout`")]
#[doc(hidden)]
pub use crate::request_with_timeout as within;
#[deprecated(note = "renamed to `status_to_failure`")]
#[doc(hidden)]
pub use crate::status_to_failure as failure;
