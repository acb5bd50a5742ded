//! An empty crate. Only its manifest and lock file are used.
