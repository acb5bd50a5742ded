//! The random streams from which workloads draw their operations.

use squall_history::{SeededStream, stream};

/// Returns the stream for operation number `ordinal` of a client. Changing its label changes every
/// run.
pub(super) fn op_stream(seed: u64, client: u32, ordinal: u64) -> SeededStream {
    stream(seed, &format!("{client} op {ordinal}"))
}
