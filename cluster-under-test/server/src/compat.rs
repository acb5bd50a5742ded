//! Deprecated names from earlier releases.

#[deprecated(note = "renamed to `InitialClusterState`")]
#[doc(hidden)]
pub use crate::InitialClusterState as State;
#[deprecated(note = "renamed to `LoggingObserver`")]
#[doc(hidden)]
pub use crate::LoggingObserver as Logged;
#[deprecated(note = "renamed to `MetricsObserver`")]
#[doc(hidden)]
pub use crate::MetricsObserver as Watched;
