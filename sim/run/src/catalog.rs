//! The data with which a pack describes its system to scenarios, checks and reports.

use squall_history::{Ownership, View};
use squall_linear::{CheckResult, Options, Progress, StreamingVerdict};
use squall_scenario::{Failpoint, HolderTarget, NamedItem};
use squall_wire::Schema;
use std::{fs::File, io, sync::LazyLock};

/// The optional parts of a system's description.
pub struct Catalog {
    /// True if the system has no nodes of its own, so that its scenarios run only with a system file.
    pub needs_system_file: bool,
    /// The fault target with which scenarios select the client that holds an exclusive resource,
    /// such as a lock. [`ServiceEvents::holder`](crate::ServiceEvents::holder) identifies that client.
    pub holder: Option<&'static HolderTarget>,
    /// The planted bugs that scenarios can enable. The system checks for them with
    /// [`Env::bug`](squall_env::Env::bug).
    pub bugs: Vec<NamedItem>,
    /// The names of the entries in `bugs` that select an alternative setting instead of a defect. No
    /// checker is expected to detect them, so `squall score` leaves them out.
    pub bug_settings: Vec<&'static str>,
    /// The failpoints that faults can arm. The system marks them with
    /// [`Env::failpoint`](squall_env::Env::failpoint).
    pub failpoints: &'static [Failpoint],
    /// Whether runs track network messages and disk reads. That is required for
    /// [`StreamSink::sends`](crate::StreamSink::sends) and for the events
    /// [`NO_PEER_MESSAGES`](crate::NO_PEER_MESSAGES) and
    /// [`RESTART_WITHOUT_DISK_READ`](crate::RESTART_WITHOUT_DISK_READ).
    pub tracks_io: bool,
    /// The system's own linearizability model, for `squall check --model`.
    pub model: Option<&'static PackModel>,
    /// Extracts from a history the periods in which a resource had an owner, for timelines.
    pub owners: fn(&View<'_>) -> Vec<Ownership>,
    /// Loads the schema of the system's gRPC messages. Without one, traces show field numbers
    /// instead of names.
    pub schema: Box<dyn Fn() -> Option<Schema> + Send + Sync>,
}

impl Default for Catalog {
    fn default() -> Catalog {
        Catalog {
            needs_system_file: false,
            holder: None,
            bugs: vec![],
            bug_settings: vec![],
            failpoints: &[],
            tracks_io: false,
            model: None,
            owners: |_| vec![],
            schema: Box::new(|| None),
        }
    }
}

impl Catalog {
    pub(crate) fn empty() -> &'static Catalog {
        static EMPTY: LazyLock<Catalog> = LazyLock::new(Catalog::default);
        &EMPTY
    }

    /// Returns the schema of the system's gRPC messages, if it has one.
    pub fn load_schema(&self) -> Option<Schema> {
        (self.schema)()
    }
}

/// A pack's own linearizability model, for `squall check --model`.
#[derive(Debug)]
pub struct PackModel {
    /// The name to pass to `--model`.
    pub name: &'static str,
    /// A one-sentence description of the model.
    pub about: &'static str,
    /// Checks a history against the model.
    pub judge: fn(&View<'_>, &mut Options<'_>) -> CheckResult,
    /// An optional faster check for long histories, which reads the file directly instead of
    /// loading every entry.
    pub at_once: Option<StreamingCheck>,
}

/// A function that reads a history file and checks it.
///
/// The function calls its second argument once the file has been read. It periodically passes its
/// progress to its third argument, and stops if that callback returns false. It returns `Ok(None)`
/// if the general checker must check the history instead.
pub type StreamingCheck = fn(
    File,
    &mut dyn FnMut(),
    &mut dyn FnMut(Progress) -> bool,
) -> io::Result<Option<StreamingVerdict>>;
