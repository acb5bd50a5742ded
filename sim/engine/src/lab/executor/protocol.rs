//! The messages between a command and its worker processes.
//!
//! A worker's standard input is a socket that carries lines in both directions, so a service's own
//! output cannot disturb them. A request is a task's name, a space, and the JSON of its [`Terms`] and
//! the task. The worker responds with [`Message::Started`] and [`Message::Done`], and waits for the
//! next request. An empty line makes it exit. The only line that it can receive during a task is a
//! request to [stop](super::stop).
//!
//! A *forking* worker is a fork server, as in AFL. It prepares what all runs share, sends
//! [`Message::Ready`], and then forks a child to act as above. When that child has exited, it sends
//! [`Message::Exited`] and forks again for the next request.

use crate::{Aborted, Error, Exit, Systems, lab::work::Spent};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use squall_run::RunError;
use std::time::Duration;

/// Work that a worker process can do. Each implementation must be known to `entry.rs`.
pub(crate) trait Task: Serialize + DeserializeOwned + Send + 'static {
    /// The name that identifies the task to a worker.
    const NAME: &'static str;
    type Output: Serialize + DeserializeOwned + Send + 'static;

    /// Executes the task in the current process.
    fn execute(self, systems: &Systems) -> Result<Self::Output, Error>;

    /// Returns true if the task [stops](super::stop) its run at a limit, and need not be killed.
    fn can_stop(&self) -> bool {
        false
    }

    /// Adds the CPU-seconds of an abandoned execution to the cost in `output`, if that has one.
    fn add_cost(_output: &mut Self::Output, _cpu_s: f64) {}

    /// Returns false if a run with this output may have left state in its process.
    fn is_clean(_output: &Self::Output) -> bool {
        true
    }
}

/// The conditions under which a worker executes a task.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Terms {
    /// If true, the process may execute other runs before and after this one.
    pub(super) may_share: bool,
    /// If false, runs start from scratch.
    pub(super) may_clone: bool,
    /// If true, templates record their setup phase.
    pub(super) records_setups: bool,
    /// If true, an error of the task ends the process, like a crash.
    pub(super) is_contained: bool,
    /// The wall-clock time after which the worker is killed.
    pub(super) time_limit: Option<Duration>,
    /// The bytes that the worker and its programs may use.
    pub(super) memory_limit: Option<u64>,
    /// See [`squall_run::set_livelock_share`].
    pub(super) livelock_share: Option<u64>,
}

/// A line from a worker.
#[derive(Serialize, Deserialize)]
pub(super) enum Message<T> {
    Ready,
    /// The process with this id has received the request.
    Started(u32),
    Done(Reply<T>),
    /// The process has exited with this code, or was killed by a signal.
    Exited(Option<i32>),
}

#[derive(Serialize, Deserialize)]
pub(super) struct Reply<T> {
    pub(super) result: Result<T, Failure>,
    /// The CPU time of the process since its last reply.
    pub(super) cpu_s: f64,
    pub(super) work: Spent,
    /// True if the process holds a booted cluster, from which it clones runs.
    pub(super) has_template: bool,
    /// The reason why the worker has stopped using clones.
    pub(super) cannot_clone: Option<String>,
    /// The keys of what programs have observed of the host, apart from those in earlier replies.
    pub(super) inputs: Vec<String>,
}

/// The serializable form of an [`Error`].
#[derive(Serialize, Deserialize)]
pub(super) enum Failure {
    Aborted(Aborted),
    Harness(String),
    NonDeterminism(String),
    Other { exit: Exit, message: String },
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        match error {
            Error::Aborted(aborted) => Failure::Aborted(aborted),
            Error::Run(RunError::Harness(message)) => Failure::Harness(message),
            Error::NonDeterminism(message) => Failure::NonDeterminism(message),
            error => Failure::Other {
                exit: error.exit(),
                message: error.to_string(),
            },
        }
    }
}

impl Failure {
    pub(super) fn into_error(self) -> Error {
        match self {
            Failure::Aborted(aborted) => Error::Aborted(aborted),
            Failure::Harness(message) => Error::harness(message),
            Failure::NonDeterminism(message) => Error::NonDeterminism(message),
            Failure::Other { exit, message } => Error::Worker { exit, message },
        }
    }
}

/// Returns the JSON of `message`, and a newline.
pub(super) fn to_line(message: &impl Serialize) -> Result<String, Error> {
    let json = serde_json::to_string(message);
    Ok(
        json.map_err(|error| Error::harness(format!("a worker's message is invalid: {error}")))?
            + "\n",
    )
}
