//! The built-in models. `tests/models.rs` has examples of valid and invalid histories for each.

pub(crate) mod append_kv;
mod backwards;
pub(crate) mod bank;
pub(crate) mod counter;
pub(crate) mod fenced_mutex;
pub(crate) mod multi_register;
pub(crate) mod mutex;
pub(crate) mod priority_queue;
pub(crate) mod queue;
pub(crate) mod reentrant_mutex;
pub(crate) mod register;
pub(crate) mod semaphore;
pub(crate) mod set;
pub(crate) mod set_full;
pub(crate) mod stack;
pub(crate) mod unordered_queue;

pub use append_kv::AppendKv;
pub use bank::Bank;
pub use counter::Counter;
pub use fenced_mutex::FencedMutex;
pub use multi_register::MultiRegister;
pub use mutex::Mutex;
pub use priority_queue::PriorityQueue;
pub use queue::Queue;
pub use reentrant_mutex::ReentrantMutex;
pub use register::{Register, RegisterOp, RegisterResponse};
pub use semaphore::Semaphore;
pub use set::Set;
pub use stack::Stack;
pub use unordered_queue::UnorderedQueue;

use crate::{
    check::{CheckResult, Options, check_built_in},
    conversion::UnsupportedCall,
    model::Model,
    raw::{RawHistory, Value},
    txn::{self, Workload},
};

/// A built-in model that can be selected by name.
pub struct NamedModel {
    /// The model's name, such as `register`.
    pub name: &'static str,
    /// A short description for help texts.
    pub about: &'static str,
    /// Whether the model supports [`Options::initial`].
    pub initial: bool,
    /// Checks a history against the model.
    pub judge: fn(&RawHistory, &mut Options<'_>) -> Result<CheckResult, UnsupportedCall>,
}

/// All built-in models.
///
/// # Examples
/// ```
/// use squall_linear::{HistoryVerdict, MODELS, Options, formats};
///
/// let file = "
///     0 :invoke :enqueue 1
///     0 :ok :enqueue 1
///     1 :invoke :dequeue nil
///     1 :ok :dequeue 1";
/// let (_, history) = formats::read(file, Default::default())?;
/// let queue = MODELS.iter().find(|model| model.name == "queue").unwrap();
/// let result = (queue.judge)(&history, &mut Options::default())?;
/// assert!(matches!(result.verdict, HistoryVerdict::Linearizable(_)));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
// As a `const`, its closures would be compiled in the crate that uses it, which may not be
// optimised (ADR 22).
pub static MODELS: &[NamedModel] = &[
    NamedModel {
        name: "register",
        about: "A single value with read, write and cas. Starts as nil unless --initial is given. \
                Keys are checked separately",
        initial: true,
        judge: register::check_raw,
    },
    NamedModel {
        name: "cas-register",
        about: "Another name for register, as in porcupine and Knossos",
        initial: true,
        judge: register::check_raw,
    },
    NamedModel {
        name: "multi-register",
        about: "Several registers with atomic transactions of reads and writes. All start as nil \
                unless --initial is given",
        initial: true,
        judge: |history, options| {
            let initial = options.initial.clone();
            check_built_in(
                move |_, _| vec![MultiRegister::new(initial.clone())],
                multi_register::parse,
                false,
                history,
                options,
            )
        },
    },
    NamedModel {
        name: "append-kv",
        about: "String values with get, put and append. They start empty. Keys are checked \
                separately",
        initial: false,
        judge: |history, options| {
            let grows = !history
                .calls
                .iter()
                .any(|call| matches!(&*call.kind, "put" | "write"));
            check_built_in(
                move |_, _| vec![AppendKv { grows }],
                append_kv::parse,
                true,
                history,
                options,
            )
        },
    },
    NamedModel {
        name: "set",
        about: "A linearizable set with add, remove, contains and read. Starts empty. Keys are \
                checked separately",
        initial: false,
        judge: |history, options| {
            check_built_in(|_, _| vec![Set], set::parse, true, history, options)
        },
    },
    NamedModel {
        name: "set-full",
        about: "A set with add and read. Reads may be stale, as in Jepsen's set-full checker \
                without its :linearizable? option. The final read must contain every element \
                that was acknowledged or read earlier. No read may contain duplicates, or an \
                element that was not added. The verdict is unknown unless a final read confirms \
                at least one element",
        initial: false,
        judge: set_full::check_raw,
    },
    NamedModel {
        name: "queue",
        about: "A FIFO queue with enqueue, dequeue and drain. Starts empty. Keys are checked \
                separately",
        initial: false,
        judge: |history, options| check_queue(|| Queue, history, options),
    },
    NamedModel {
        name: "unordered-queue",
        about: "A queue in which a dequeue may return any element, not only the oldest",
        initial: false,
        judge: |history, options| check_queue(|| UnorderedQueue, history, options),
    },
    NamedModel {
        name: "priority-queue",
        about: "A queue in which a dequeue returns the smallest element",
        initial: false,
        judge: |history, options| check_queue(|| PriorityQueue, history, options),
    },
    NamedModel {
        name: "stack",
        about: "A stack with push and pop. Starts empty. Keys are checked separately",
        initial: false,
        judge: |history, options| {
            check_built_in(|_, _| vec![Stack], stack::parse, true, history, options)
        },
    },
    NamedModel {
        name: "counter",
        about: "An integer counter with add and read. It never wraps around. Starts at 0 unless \
                --initial is given. Keys are checked separately",
        initial: true,
        judge: counter::check_raw,
    },
    NamedModel {
        name: "bank",
        about: "Accounts with transfer {:from :to :amount} and a read of all balances. As in \
                Jepsen, reads must have a constant total and no nil or negative balance \
                (--allow-negative-balances permits negative ones). Unlike in Jepsen, the history \
                must also be linearizable, so a stale read is invalid. Also unlike in Jepsen, the \
                accounts and their total come from --initial or the first read",
        initial: true,
        judge: bank::check_raw,
    },
    NamedModel {
        name: "mutex",
        about: "A non-reentrant lock with acquire and release. Only the process that holds it may \
                release it. Starts free",
        initial: false,
        judge: |history, options| {
            check_built_in(|_, _| vec![Mutex], mutex::parse, true, history, options)
        },
    },
    NamedModel {
        name: "mutex-without-owners",
        about: "A lock that any process may release, like the mutex model of Knossos. Starts free",
        initial: false,
        judge: |history, options| {
            check_built_in(
                |_, _| vec![Semaphore { permits: 1 }],
                semaphore::parse,
                true,
                history,
                options,
            )
        },
    },
    NamedModel {
        name: "reentrant-mutex",
        about: "A lock that its holder may acquire again. The holder must release it once for each \
                acquire",
        initial: false,
        judge: |history, options| {
            check_built_in(
                |_, _| vec![ReentrantMutex],
                reentrant_mutex::parse,
                true,
                history,
                options,
            )
        },
    },
    NamedModel {
        name: "fenced-mutex",
        about: "A non-reentrant lock whose acquire returns a fencing token greater than all \
                earlier ones",
        initial: false,
        judge: |history, options| {
            check_built_in(
                |_, _| vec![FencedMutex],
                fenced_mutex::parse,
                true,
                history,
                options,
            )
        },
    },
    NamedModel {
        name: "semaphore",
        about: "A semaphore with acquire and release by any process. --initial sets the number of \
                permits. All permits start free",
        initial: true,
        judge: semaphore::check_raw,
    },
    NamedModel {
        name: "list-append",
        about: "Elle's transactions of [append k v] and [r k [v ...]], checked at an --isolation \
                level. Lists start empty, and no value may be appended to the same key twice",
        initial: false,
        judge: |history, options| {
            txn::check(
                history,
                Workload::ListAppend,
                options.isolation.into(),
                options,
            )
        },
    },
    NamedModel {
        name: "rw-register",
        about: "Elle's transactions of [w k v] and [r k v], checked at an --isolation level. \
                Registers start as nil, and no value may be written to the same key twice",
        initial: false,
        judge: |history, options| {
            txn::check(
                history,
                Workload::RwRegister,
                options.isolation.into(),
                options,
            )
        },
    },
];

/// Checks a history against one of the queue models.
fn check_queue<M: Model<State: 'static, Input = queue::QueueOp, Output = Value>>(
    model: fn() -> M,
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<CheckResult, UnsupportedCall> {
    queue::expand_drains(history, |history| {
        check_built_in(
            move |_, _| vec![model()],
            queue::parse,
            true,
            history,
            options,
        )
    })
}
