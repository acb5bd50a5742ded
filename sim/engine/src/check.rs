//! Checks a history that Squall or another tool recorded.
//!
//! Besides Squall's `history.jsonl`, this reads EDN, JSON, and the logs of Jepsen and Porcupine,
//! from a file that may be named `.gz`.

mod error;
mod limits;
mod methods;
mod options;
mod outcome;
mod session;
mod source;

pub use error::CheckError;
pub use options::{CheckOptions, RecordsChecker};
pub use outcome::{CheckEvent, CheckOutcome, CheckStage};

use crate::{Error, Systems};
use limits::Limits;
use session::{Session, State};
use source::Source;
use squall_history::View;
use squall_linear::formats;
use std::{
    path::Path,
    sync::{Mutex, atomic::AtomicBool},
};

/// Checks the history at `path`, which may be `-` for standard input.
///
/// If a limit is reached or `cancel` is set, the outcome holds the results so far. Some stages,
/// such as parsing, cannot be stopped; see [`CheckEvent::Overrun`].
///
/// ```no_run
/// use squall_engine::{Error, Exit, Systems, check::{CheckOptions, check}};
/// use std::{path::Path, sync::atomic::AtomicBool, time::Duration};
///
/// fn is_linearizable(history: &Path, systems: &Systems) -> Result<bool, Error> {
///     let options = CheckOptions {
///         model: Some("cas-register".to_string()),
///         time_limit: Some(Duration::from_secs(10)),
///         ..Default::default()
///     };
///     let outcome = check(history, &options, systems, &AtomicBool::new(false), &|_| {})?;
///     Ok(outcome.exit() == Exit::Ok)
/// }
/// ```
pub fn check(
    path: &Path,
    options: &CheckOptions,
    systems: &Systems,
    cancel: &AtomicBool,
    on_event: &(dyn Fn(CheckEvent<'_>) + Sync),
) -> Result<CheckOutcome, Error> {
    options.validate(systems)?;
    let is_native_file = source::is_native_file(path)?;
    if is_native_file {
        source::reject_foreign_options(path, options)?;
    }
    let mut system_models = systems.all().iter().filter_map(|pack| pack.catalog().model);
    let check_stream = system_models
        .find(|model| Some(model.name) == options.model.as_deref())
        .and_then(|model| model.at_once)
        .filter(|_| is_native_file && !options.witness);
    let session = Session {
        path,
        options,
        limits: Limits::new(options, cancel),
        state: Mutex::new(State::Reading),
        on_event,
    };
    session.with_watchdog(|| {
        if let Some(check_stream) = check_stream
            && let Some(outcome) = methods::streaming(&session, check_stream)?
        {
            return Ok(outcome);
        }
        match source::read(path, options, systems)? {
            Source::Native(history, pack) => methods::native(&session, history, &*pack),
            Source::Foreign(text) => {
                methods::foreign(&session, source::parse_foreign(path, text, options)?)
            }
        }
    })
}

/// Converts the history at `path` to Jepsen's EDN format, without checking it.
///
/// Only the options `system` and `independent` affect the result.
pub fn to_edn(path: &Path, options: &CheckOptions, systems: &Systems) -> Result<String, Error> {
    options.validate(systems)?;
    match source::read(path, options, systems)? {
        Source::Native(history, pack) => {
            let calls = source::to_calls(path, &*pack, &View::new(&history))?;
            Ok(formats::write_edn(&calls))
        }
        Source::Foreign(text) => formats::convert_to_edn(&text, source::read_options(options))
            .map_err(|error| CheckError::input(path, error).into()),
    }
}
