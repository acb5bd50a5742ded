//! Items for Squall's own crates. They are not part of the API, and may change in any release.

/// The names of the claims that belong to no checker, and the account of a suite's requests.
pub mod claims {
    pub use crate::claims::*;
}

/// The error code with which an admin handler reports that its request was accepted, but that the change
/// did not happen in time. It is stored in histories, because the released `EffectResult` cannot grow.
pub const ADMIN_TIMED_OUT: &str = "timed-out";

pub use crate::watched::{
    ENTRY_APPENDED, ENTRY_COMMITTED, LEADER_DEPOSED, LEADER_ELECTED, NodeEvent, STEPS_COMPLETED,
    VOTE_GRANTED, WATCHED_EVENTS, general_events,
};
pub use crate::{
    access::Access,
    calls::messages::{ANY_METHOD, MessageFilter, matches_method, short_method},
    command_results::{CommandResults, command_results, executions},
    error_level::{ErrorCount, ErrorLevel, ErrorSample},
    event::MEMBER_PROMOTED,
    execution::{
        Conclusion, ExecutionRecord, ExecutionStatus, ExperimentResult, FailedTest, OutageSign,
        Period, Reply, Ruling, SlowResponses, Variation,
    },
    file_calls::{Access as FileAccess, FileCallRecord},
    identity::{Identity, Subject},
    incident::{concluded, conclusion_of, error_incident, identity_of, in_test, named_incident},
    log_summary::{ErrorLine, InvariantState, LogSummary, line_template},
    loss::{Loss, LossRun, LossStep, list_nodes},
    notice::{
        ExitDetails, Notice, assertions, exit_details, incidents, log_summary, resent, stalls,
    },
    places::{
        EXIT_PLACE, Hold, PlaceProfile, REPLY_PLACE, ReachedPlace, Sharing, TIMER_PLACE,
        USUAL_STALL_MAX, is_event_place,
    },
    resend::{Agreement, Answer, Comparison, OWN_SERVER, ResendRecord, Status, StoreCount},
    view::{attach, attachment, exit_details_in, inherit},
};
