//! Items for Squall's own crates. They are not part of the API, and may change in any release.

pub use crate::clients::client_program::{ClientProgram, StartedProgram};
pub use crate::clients::command_host::evidence::{ExecutionEvidence, Request, TestResult};
pub use crate::entry_points::{run_recorded_template, run_with_pauses, run_with_traffic};
pub use crate::host_inputs::{HostInputs, build::BuildInputs};
pub use crate::phases::pauses::{PauseFn, Resumption};
pub use crate::phases::simulation::{Continuation, ServeFn};
pub use crate::phases::work_limit::{
    has_reached_work_limit, has_spent_livelock_share, livelock_share, set_livelock_share,
    stop_runs_when,
};
pub use crate::pins::{pinned, pins_for_worker};
pub use crate::record::call_log::redact_calls;
pub use crate::record::call_survey::{BUG_REACHED, BUG_TRIGGERED};
pub use crate::record::invariants::{CapturedGroup, CapturedValues, InvariantRule};
pub use crate::record::link_survey::Links;
pub use crate::record::setup_recorder::{CloneRecording, SetupRecorder};
pub use crate::record::test_observations::{
    PanicFate, missing_file, missing_files, thread_panic, thread_panics, trap, traps,
    unavailable_call, unavailable_calls,
};
pub use crate::requests::{Control, Order};
pub use crate::trial::{
    CLOCK_RESTORED, COMMANDS_FROZEN, COMMANDS_THAWED, Cut, CutKind, Freeze, Stop, Trial,
    frozen_periods,
};

pub use squall_wire::{
    PacketCapture,
    internal::{Traffic, TurnKind},
};
