//! Deprecated names from earlier releases.

#[deprecated(note = "renamed to `EtcdClient`")]
#[doc(hidden)]
pub use crate::EtcdClient as User;
