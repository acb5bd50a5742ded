//! Generated nightly jobs, and the sweep options that they use.
