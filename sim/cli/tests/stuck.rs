//! Runs that make no progress or use something that the simulator does not support.
