//! A linearizability checker that returns a linearization or a minimal counterexample.
//!
//! A *history* is a list of [`Call`]s on one object. It is *linearizable* if the calls have a
//! sequential order that respects real time and that the object's [`Model`] allows (Herlihy and
//! Wing, "Linearizability: A Correctness Condition for Concurrent Objects", 1990). A call whose
//! outcome is unknown, as after a timeout, is *indeterminate*: it may take effect at any time after
//! its invocation, or not at all.
//!
//! ```
//! use squall_linear::{Call, CallId, Decision, NEVER, Register, decide, unlimited};
//! use squall_linear::{RegisterOp::*, RegisterResponse::*};
//!
//! let call = |id, input, output, invoked, returned| {
//!     Call { id: CallId(id), input, output, invoked, returned }
//! };
//! let history = [
//!     call(1, Write(1), Some(Written), 0, 1),
//!     call(2, Write(2), None, 2, NEVER),    // times out,
//!     call(3, Read, Some(Holds(2)), 3, 4),  // but takes effect,
//!     call(4, Read, Some(Holds(1)), 5, 6),  // so this read is stale
//! ];
//! let Decision::Stuck(violation) = decide(&Register(0), &history, false, &mut unlimited) else {
//!     panic!("the last read is stale");
//! };
//! assert_eq!((violation.call, violation.states), (CallId(4), vec![2]));
//!
//! // The first three calls are linearizable.
//! let decision = decide(&Register(0), &history[..3], true, &mut unlimited);
//! assert_eq!(decision, Decision::Linearizable(vec![CallId(1), CallId(2), CallId(3)]));
//! ```
//!
//! # Entry points
//!
//! | Task | Use |
//! | --- | --- |
//! | Specify your own object | [`Model`] |
//! | Check typed calls on one object | [`decide`] |
//! | Minimize a counterexample | [`explain()`] |
//! | Check a history while it is being recorded | [`IncrementalChecker`] |
//! | Parse a Jepsen, Knossos, Elle or Porcupine history | [`formats::read`] |
//! | Check a parsed history with a built-in model | [`MODELS`] |
//! | Check a parsed history with your own model | [`check_history()`] |
//! | Check transactions at an isolation level | [`txn::check`] |
//! | Draw calls as a text timeline | [`draw_calls`] |
//!
//! # Guarantees
//!
//! * **Verdicts are exact**, for any concurrency and any number of indeterminate calls. If the
//!   watchdog stops a search, the result is [`Decision::Unknown`] and says how far it got.
//! * **Verdicts come with evidence**: a linearization that [`replay`] can verify, or a
//!   [`Counterexample`].
//! * **Results are deterministic**: the same history gives the same verdict and evidence.
//!
//! The checker sees only responses, so it cannot find a fault that no response reveals. Deciding
//! linearizability is NP-complete (Gibbons and Korach, "Testing Shared Memories", 1997);
//! [`frontier`] describes how the search stays fast in practice.

mod beam;
mod bits;
mod brute_force;
mod call;
mod check;
mod compact;
mod conversion;
mod decision;
mod erased;
mod explain;
pub mod formats;
pub mod frontier;
pub mod fuzz;
mod isolation;
mod lanes;
mod model;
mod models;
mod observation;
mod persistent;
mod raw;
mod refute;
mod simplify;
mod states;
mod stream;
mod trace;
pub mod txn;
mod verdict;
mod work;

pub use brute_force::{replay, some_order_exists};
pub use call::{Call, CallId, NEVER, SimplifiedHistory};
pub use check::{CheckResult, HistoryVerdict, Options, StreamingVerdict, check_history};
pub use conversion::{InitialState, Parsed, UnsupportedCall, bad_input, bad_output};
pub use decision::{Decision, NotLinearizable, Progress, unlimited};
pub use erased::{ErasedHistory, Opaque};
pub use explain::{
    Counterexample, Effort, PartialLinearization, describe_dead_ends, explain, has_no_order,
    minimal_counterexample,
};
pub use frontier::{decide, decide_from, find_first_violation};
pub use isolation::{Anomaly, Isolation};
pub use lanes::{Lanes, draw_calls};
pub use model::{CallOf, Model, OpKind, Refutation, SimplifiedOf, Suspects};
pub use models::{
    AppendKv, Bank, Counter, FencedMutex, MODELS, MultiRegister, Mutex, NamedModel, PriorityQueue,
    Queue, ReentrantMutex, Register, RegisterOp, RegisterResponse, Semaphore, Set, Stack,
    UnorderedQueue,
};
pub use raw::{RawCall, RawHistory, RawOutcome, Remark, Value};
pub use stream::IncrementalChecker;
pub use work::{SearchMeter, take_search_work};
