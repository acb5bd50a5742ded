//! The reruns that explain a failure. They never change a verdict.

pub(crate) mod cause;
pub mod explain;
pub(crate) mod reduce;
mod response;
pub mod shrink;
