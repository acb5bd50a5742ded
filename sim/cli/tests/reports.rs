//! What reports show first.
