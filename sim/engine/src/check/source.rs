//! Reads a history in Squall's own format or another tool's, from a file, a pipe or standard input.

use super::{error::CheckError, options::CheckOptions};
use crate::{Error, Systems, history};
use squall_history::{History, ReadError, View, read_jsonl};
use squall_input::LossyText;
use squall_linear::{
    RawHistory, RawOutcome, Remark, Value,
    formats::{self, Loaded, ReadOptions},
    txn::Level,
};
use squall_run::Pack;
use std::{
    fs::{self, File},
    io::Read,
    path::Path,
    sync::Arc,
};

/// The maximum size of gzip input after decompression, in bytes.
const GZIP_LIMIT: u64 = 4 << 30;

/// The maximum number of words of a parser's error message that are included in the reported error.
const MESSAGE_WORDS_MAX: usize = 100;

/// The contents of a history file.
pub(super) enum Source {
    /// A history in Squall's own format, and the system that recorded it.
    Native(History, Arc<dyn Pack>),
    /// The text of a history in another tool's format.
    Foreign(LossyText),
}

/// Returns true if `path` is a regular file that begins with the exact bytes with which Squall
/// starts a history. Such a file can be checked while streaming, and reopened afterwards.
pub(super) fn is_native_file(path: &Path) -> Result<bool, Error> {
    const HEADER: &[u8] = b"{\"squall_history\"";
    if squall_input::is_stdin(path) || !fs::metadata(path).map_err(Error::io(path))?.is_file() {
        return Ok(false);
    }
    let mut head = Vec::new();
    File::open(path)
        .and_then(|file| file.take(HEADER.len() as u64).read_to_end(&mut head))
        .map_err(Error::io(path))?;
    Ok(head == HEADER)
}

/// Fails if an option is set that applies only to other tools' formats.
pub(super) fn reject_foreign_options(path: &Path, options: &CheckOptions) -> Result<(), Error> {
    if options.independent {
        let reason = "--independent does not apply to Squall's own histories, which already record \
                      each operation's key";
        return Err(CheckError::input(path, reason).into());
    }
    if options.skips_nil_reads {
        let reason = "--nil-means-absent=false does not apply to Squall's own histories, which \
                      record unknown results";
        return Err(CheckError::input(path, reason).into());
    }
    Ok(())
}

/// Reads the whole file, and parses it if it is a Squall history.
pub(super) fn read(
    path: &Path,
    options: &CheckOptions,
    systems: &Systems,
) -> Result<Source, Error> {
    let invalid = |reason: &str| Err(CheckError::input(path, reason).into());
    if is_native_file(path)? {
        reject_foreign_options(path, options)?;
        let streamed = match &options.system {
            None => systems.read_history(path),
            Some(name) => {
                let pack = systems.get(name)?;
                history::read(path, &*pack).map(|history| (history, pack))
            }
        };
        // If that failed, the code below either accepts the file's layout or reports the error.
        if let Ok((history, pack)) = streamed {
            return Ok(Source::Native(history, pack));
        }
    }
    if !squall_input::is_stdin(path) && path.is_dir() {
        return invalid(
            "this is a directory; pass the path of a history file, such as history.edn or \
             history.jsonl",
        );
    }
    let bytes = squall_input::read_bytes(path).map_err(Error::io(path))?;
    let input = squall_input::decompress(path, bytes, GZIP_LIMIT)
        .and_then(squall_input::decode_lossy)
        .map_err(|error| CheckError::input(path, error.with_position()))?;
    let first_object = input.text.trim_start().strip_prefix('{');
    if first_object.is_some_and(|rest| rest.trim_start().starts_with("\"squall_history\"")) {
        reject_foreign_options(path, options)?;
        let packs = match &options.system {
            Some(name) => vec![systems.get(name)?],
            None => systems.all().to_vec(),
        };
        return Ok(parse_native(path, input, &packs)?);
    }
    if options.system.is_some() {
        return invalid("--system applies only to Squall's own histories");
    }
    Ok(Source::Foreign(input))
}

/// Parses a Squall history with the first of `packs` that can decode its operations.
fn parse_native(
    path: &Path,
    input: LossyText,
    packs: &[Arc<dyn Pack>],
) -> Result<Source, CheckError> {
    input
        .check_valid()
        .map_err(|error| CheckError::input(path, error.with_position()))?;
    let parse = |text: &str, context: &str| {
        // The pack that decodes the most lines has the most relevant error.
        let mut furthest: Option<ReadError> = None;
        for pack in packs {
            match read_jsonl(text.as_bytes(), pack.dialect()) {
                Ok(history) => return Ok(Source::Native(history, pack.clone())),
                Err(error)
                    if furthest
                        .as_ref()
                        .is_none_or(|best| best.line() < error.line()) =>
                {
                    furthest = Some(error)
                }
                Err(_) => {}
            }
        }
        let message = match furthest {
            Some(error) => error.to_string(),
            None => "no registered system can decode this history".to_string(),
        };
        let words = message.split(' ').map(squall_input::excerpt);
        let message = words.take(MESSAGE_WORDS_MAX).collect::<Vec<_>>().join(" ");
        Err(CheckError::input(path, format!("{context}{message}")))
    };
    let text = squall_input::normalize_owned(input.text);
    parse(&text, "").or_else(|error| {
        // The entries may be pretty-printed, or have blank lines between them. Line numbers then
        // count entries.
        let compact: Result<String, _> = serde_json::Deserializer::from_str(&text)
            .into_iter::<serde_json::Value>()
            .map(|entry| entry.map(|entry| format!("{entry}\n")))
            .collect();
        match compact {
            Ok(compact) if compact.lines().count() != text.lines().count() => parse(
                &compact,
                "after reformatting the history to one entry per line, as `jq -c` does: ",
            ),
            _ => Err(error),
        }
    })
}

/// Converts the operations of a Squall history to the calls that the general-purpose models check.
pub(super) fn to_calls(
    path: &Path,
    pack: &dyn Pack,
    view: &View<'_>,
) -> Result<RawHistory, CheckError> {
    pack.calls()(view).ok_or_else(|| {
        let system = pack.name();
        let reason =
            format!("histories of `{system}` cannot be checked against a general-purpose model");
        CheckError::input(path, reason)
    })
}

/// Returns the options for the parsers of other tools' formats.
pub(super) fn read_options(options: &CheckOptions) -> ReadOptions {
    ReadOptions {
        independent: options.independent,
    }
}

/// Parses another tool's history, and rejects it if it cannot be checked soundly with `options`.
pub(super) fn parse_foreign(
    path: &Path,
    input: LossyText,
    options: &CheckOptions,
) -> Result<Loaded, CheckError> {
    let loaded = formats::load(&input, read_options(options));
    let mut loaded = loaded.map_err(|error| CheckError::input(path, error))?;
    // Suggest --independent only if it would work.
    if loaded.looks_keyed
        && let Err(error) = formats::load(&input, ReadOptions { independent: true })
    {
        let reason = format!(
            "{error}\n  Every invocation has a `[key value]` pair, so the completions need one \
             too. Correct this event, and check the history with --independent"
        );
        return Err(CheckError::input(path, reason));
    }
    if let Some(reason) = mismatch(&loaded, options) {
        return Err(CheckError::input(path, reason));
    }
    if options.skips_nil_reads {
        let RawHistory { calls, remarks } = &mut loaded.history;
        let total = calls.len();
        calls.retain(|call| {
            !matches!(&*call.kind, "read" | "get") || call.end != RawOutcome::Ok(Some(Value::Nil))
        });
        let count = (total - calls.len()) as u64;
        remarks.extend((count > 0).then(|| Remark {
            what: "reads of nil were skipped".to_string(),
            count,
            line: None,
        }));
    }
    Ok(loaded)
}

/// Returns the reason why the options do not suit this history, if there is one.
fn mismatch(loaded: &Loaded, options: &CheckOptions) -> Option<String> {
    let format = loaded.format.name();
    let Some(model) = options.model.as_deref() else {
        return Some(format!(
            "checking this {format} history requires --model; see `squall list models`"
        ));
    };
    let needs_real_time = options.isolation.unwrap_or_default() == Default::default();
    let needs_sessions = matches!(
        options.isolation,
        Some(Level::StrongSessionSerializable | Level::StrongSessionSnapshotIsolation)
    );
    let reason = if loaded.has_records && options.independent {
        "--independent does not apply to Porcupine records (with `Call` and `Return` fields)".into()
    } else if loaded.has_records && options.skips_nil_reads {
        "--nil-means-absent=false does not apply to Porcupine records".into()
    } else if loaded.has_records && options.records_checker.is_none() {
        "this program cannot check Porcupine records (with `Call` and `Return` fields); use the \
         `squall` binary"
            .into()
    } else if let Some(checker) = options.records_checker
        && loaded.has_records
        && model != checker.model
    {
        format!(
            "Porcupine records (with `Call` and `Return` fields) are read as {}; pass --model {}",
            checker.input, checker.model
        )
    } else if loaded.looks_keyed {
        "the history's values are `[key value]` pairs, as written by Maelstrom and \
         jepsen.independent; pass --independent"
            .into()
    } else if loaded.completions_only && !matches!(model, "list-append" | "rw-register") {
        format!(
            "the history has no invocations (records of when each call started). The model \
             `{model}` needs invocations to tell which calls overlap"
        )
    } else if loaded.completions_only && needs_real_time {
        "the history has no invocations (records of when each call started), so \
         strict-serializable cannot be checked. Pass an isolation level that ignores real-time \
         order, such as --isolation serializable"
            .into()
    } else if loaded.lacks_processes && needs_sessions {
        "the history's events have no `process`, so the order within a session cannot be checked. \
         Add `process` to every event, or pass a level such as --isolation serializable"
            .into()
    } else if loaded.lacks_processes
        && matches!(model, "mutex" | "reentrant-mutex" | "fenced-mutex")
    {
        "the history's events have no `process`, so the owner of the lock is not known. Add \
         `process` to every event, or pass --model mutex-without-owners"
            .into()
    } else if loaded.has_decimals && model == "priority-queue" {
        "the model `priority-queue` can order numbers only if they are 64-bit integers; scale \
         the history's numbers to integers"
            .into()
    } else {
        return None;
    };
    Some(reason)
}
