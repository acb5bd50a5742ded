//! Items for Squall's own crates. They are not part of the API, and may change in any release.

pub use crate::call_log::redact_calls;
pub use crate::client_program::{ClientProgram, StartedProgram};
pub use crate::command_host::evidence::{ExecutionEvidence, Request, TestResult};
pub use crate::entry_points::{run_with_pauses, run_with_traffic};
pub use crate::host_inputs::{HostInputs, build::BuildInputs};
pub use crate::link_survey::Links;
pub use crate::pauses::{PauseFn, Resumption};
pub use crate::pins::{pinned, pins_for_worker};
pub use crate::test_observations::{
    PanicFate, missing_file, missing_files, thread_panic, thread_panics, unavailable_call,
    unavailable_calls,
};
pub use crate::trial::{
    CLOCK_RESTORED, COMMANDS_FROZEN, COMMANDS_THAWED, Cut, CutKind, Freeze, Stop, Trial,
    frozen_periods,
};
