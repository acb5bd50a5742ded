//! The history of a run, and the types that all other Squall crates share.
//!
//! A [`History`] is an ordered list of [`Entry`] values: the clients' operations and their
//! outcomes, observations of nodes, events, and the effects of faults.
//!
//! * [`read_jsonl`] and [`write_jsonl`] load and store a history.
//! * [`View`] is the interface through which checkers read a history.
//! * [`digest_of`] hashes a history. Equal digests mean identical runs.
//! * [`RunStats`] holds a run's statistics.
//! * [`stream`] creates a labelled random stream.
//!
//! # Example
//!
//! ```
//! use squall_history::{Codec, View, read_jsonl};
//!
//! let file = r#"{"squall_history":6}
//! {"t":1000,"what":{"invoke":{"client":1,"op":1,"ask":{"get":"k"}}}}
//! {"t":5000,"what":{"ok":{"op":1,"output":"v"}}}
//! {"t":9000,"what":"end"}
//! "#;
//! let history = read_jsonl(file.as_bytes(), Codec::UNTYPED)?;
//!
//! let view = View::new(&history);
//! let op = &view.ops()[0];
//! assert_eq!(op.client.to_string(), "c1");
//! assert_eq!(op.output().unwrap().to_string(), r#""v""#);
//! # Ok::<(), squall_history::ReadError>(())
//! ```

mod access;
pub mod assertions;
pub mod calls;
pub mod claims;
mod codec;
mod command;
mod command_results;
mod consensus_message;
mod dependency;
mod digest;
mod effect;
mod entry;
mod error_level;
mod event;
mod exam;
mod exam_stages;
mod execution;
mod expectation;
mod file_calls;
mod group_role;
mod identity;
mod ids;
mod incident;
mod log_summary;
mod loss;
mod lost_operation;
mod node_event;
mod notice;
mod notices;
mod observe;
mod omission;
mod outcome;
mod ownership;
mod payload;
mod places;
mod probed_state;
mod resend;
mod rng;
mod severity;
pub mod stacks;
mod stall;
mod state_difference;
mod stats;
mod step_check;
mod stored;
mod targets;
mod time;
mod view;

pub use access::Access;
pub use calls::messages::{ANY_METHOD, MessageFilter, matches_method, short_method};
pub use codec::{Codec, FORMAT, ReadError, read_jsonl, to_line, write_jsonl};
pub use command::{CommandExit, CommandOp, Schedule};
pub use command_results::{CommandResults, command_results, executions};
pub use consensus_message::{ConsensusMessage, LogPosition};
pub use dependency::{Dependency, DependencyKind};
pub use digest::digest_of;
pub use effect::{Change as EffectChange, Effect, EffectResult, FaultRef, Link, Party, PowerLoss};
pub use entry::{AvailableUntil, Entry, EntryKind, EventLimit, History};
pub use error_level::{ErrorCount, ErrorLevel, ErrorSample};
pub use event::{CustomEvent, Event, EventKind, EventOrigin, EventSubject, general_events};
pub use exam::{ExamMark, ExamPart, Setback};
pub use exam_stages::{
    Stage as ExamStage, exam_mark, exam_part_at, has_stages, parts_of_exam, stage_at,
    stages as exam_stages, without_exam,
};
pub use execution::{
    Conclusion, ExecutionRecord, ExecutionStatus, ExperimentResult, FailedTest, OutageSign, Period,
    Reply, Ruling, SlowResponses, Variation,
};
pub use expectation::{Expectation, MISSED_PREFIX, NEVER, REQUEST_SUCCEEDED};
pub use file_calls::{Access as FileAccess, FileCallRecord};
pub use group_role::{GroupRole, ReplicaGroup};
pub use identity::{Identity, Subject};
pub use ids::{ClientId, NodeId, OpId};
pub use incident::{
    Incident, IncidentKind, concluded, conclusion_of, error_incident, identity_of, in_test,
    named_incident,
};
pub use log_summary::{
    ErrorLine, InvariantState, LogReading, LogSummary, Stage, ValueSource, line_template,
};
pub use loss::{LongTrial, Loss, LossRun, LossStep, list_nodes};
pub use lost_operation::{FileChange, LossCause, LostOperation};
pub use node_event::NodeEvent;
pub use notice::{ExitDetails, Notice};
pub use notices::{
    assertion_summary, exit_details, incidents, log_readings, log_summary, resent, stalls,
};
pub use observe::{
    BootData, DiskHealth, EffectiveMembership, FileLoss, LogEntryMeta, Observation, Role,
};
pub use omission::{Omission, Remedy};
pub use outcome::{Failure, OpResponse, Outcome};
pub use ownership::Ownership;
pub use payload::{Op, OpRequest, Output, Payload, StreamEvent, Untyped, abbreviate};
pub use places::{
    EXIT_PLACE, Hold, PlaceProfile, REPLY_PLACE, ReachedPlace, Sharing, TIMER_PLACE,
    USUAL_STALL_MAX, is_event_place,
};
pub use probed_state::ProbedState;
pub use resend::{Agreement, Answer, Comparison, OWN_SERVER, ResendRecord, Status, StoreCount};
pub use rng::{SeededStream, stream};
pub use severity::{LineSeverity, is_lead, severity_of};
pub use stall::Stall;
pub use state_difference::{ReplicaValue, StateDifference};
pub use stats::{Latency, OpCounts, Recovery, RunStats};
pub use step_check::{CheckStage, Miss, StepCheck};
pub use targets::target_nodes;
pub use time::{SimTime, format_duration};
pub use view::{CompletedOp, OpEnd, View, attach, attachment, exit_details_in, inherit};
