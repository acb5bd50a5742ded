//! Reads container images into a cache. Nothing in this crate is part of the API.

/// An unpacked image.
#[derive(Debug, PartialEq, Eq)]
pub struct Image {}
