//! Reads the history for `squall check`: Squall's own format or another tool's, from a file, a pipe or standard input.

use super::Args;
use squall_engine::{Error, Systems};
use squall_history::{History, ReadError, View, read_jsonl};
use squall_input::LossyText;
use squall_linear::{
    Judged, Options, RawHistory, Reads,
    formats::{self, Format as HistoryFormat, Loaded, ReadOptions},
};
use squall_run::Pack;
use std::{
    borrow::Cow,
    fmt::Display,
    fs::{self, File},
    io::Read,
    path::Path,
    sync::Arc,
};

/// The most bytes to which gzip input may expand.
const GZIP_LIMIT: u64 = 4 << 30;

/// The model that checks Porcupine's operation records.
const RECORDS_MODEL: &str = "kv";

/// What was read.
pub(super) enum Source {
    Ours(History, Arc<dyn Pack>),
    Other(Loaded),
    /// The history converted for `--export`.
    Exported(String),
}

fn invalid(args: &Args, message: impl Display) -> Error {
    let name = if squall_input::is_stdin(&args.file) {
        "standard input".into()
    } else {
        args.file.display().to_string()
    };
    Error::Usage(format!("{}: {message}", squall_input::escape(&name)))
}

/// Converts the operations of a native history to calls for the generic models.
pub(super) fn calls_of(args: &Args, pack: &dyn Pack, view: &View<'_>) -> Result<RawHistory, Error> {
    pack.calls()(view).ok_or_else(|| {
        invalid(
            args,
            format!(
                "the operations of `{}` cannot be converted for other models",
                pack.name()
            ),
        )
    })
}

/// Whether `path` is a regular file that starts exactly as Squall writes a history. Such a file can be streamed, and opened again.
pub(super) fn is_ours(path: &Path) -> Result<bool, Error> {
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

/// Reads the whole history, and rejects it if it cannot be checked soundly with these arguments.
pub(super) fn read(args: &Args, systems: &Systems) -> Result<Source, Error> {
    if is_ours(&args.file)? {
        let streamed = match &args.system {
            None => systems.read_history(&args.file).ok(),
            Some(name) => {
                let pack = systems.get(name)?;
                squall_engine::history::read(&args.file, &*pack)
                    .ok()
                    .map(|history| (history, pack))
            }
        };
        // Otherwise the code below either accepts the file's layout or reports the error.
        if let Some((history, pack)) = streamed {
            return native(args, history, pack);
        }
    }
    if !squall_input::is_stdin(&args.file) && args.file.is_dir() {
        return Err(invalid(
            args,
            "this is a directory; name the history in it, such as history.edn or history.jsonl",
        ));
    }
    let bytes = squall_input::read_bytes(&args.file).map_err(Error::io(&args.file))?;
    let input = squall_input::decode_lossy(bytes, GZIP_LIMIT)
        .map_err(|error| invalid(args, error.with_position()))?;
    if input
        .text
        .trim_start()
        .strip_prefix('{')
        .is_some_and(|rest| rest.trim_start().starts_with("\"squall_history\""))
    {
        let (history, pack) = parse_native(args, systems, input)?;
        return native(args, history, pack);
    }
    if args.system.is_some() {
        return Err(invalid(
            args,
            "--system applies only to Squall's own histories",
        ));
    }
    let options = ReadOptions {
        independent: args.independent,
    };
    if args.export.is_some() {
        return formats::convert_to_edn(&input, options)
            .map(Source::Exported)
            .map_err(|error| invalid(args, error));
    }
    let mut loaded = formats::load(&input, options).map_err(|error| invalid(args, error))?;
    if let Some(reason) = unsuitable(args, &loaded) {
        return Err(invalid(args, reason));
    }
    if args.nil_is_seen {
        loaded.reads = Reads::NilIsSeen;
    }
    Ok(Source::Other(loaded))
}

fn native(args: &Args, history: History, pack: Arc<dyn Pack>) -> Result<Source, Error> {
    if args.independent || args.nil_is_seen {
        return Err(invalid(
            args,
            "--independent and --nil-is-seen do not apply to Squall's own histories",
        ));
    }
    if args.export.is_none() {
        return Ok(Source::Ours(history, pack));
    }
    Ok(Source::Exported(formats::write_edn_with_reads(
        &calls_of(args, &*pack, &View::new(&history))?,
        Reads::NilIsSeen,
    )))
}

/// Parses a native history as that of `--system`, or else of the first system that knows its operations.
fn parse_native(
    args: &Args,
    systems: &Systems,
    input: LossyText,
) -> Result<(History, Arc<dyn Pack>), Error> {
    if let Some(at) = input
        .text
        .find(char::REPLACEMENT_CHARACTER)
        .filter(|_| input.replaced)
    {
        let (line, _) = squall_input::position(&input.text, at);
        return Err(invalid(
            args,
            format!("line {line} contains bytes that are not UTF-8; save the file as UTF-8"),
        ));
    }
    let packs = match &args.system {
        Some(name) => vec![systems.get(name)?],
        None => systems.all().to_vec(),
    };
    let parse = |text: &str| {
        let mut furthest: Option<ReadError> = None;
        for pack in &packs {
            match read_jsonl(text.as_bytes(), pack.dialect()) {
                Ok(history) => return Ok((history, pack.clone())),
                Err(error)
                    if furthest
                        .as_ref()
                        .is_none_or(|other| other.line() < error.line()) =>
                {
                    furthest = Some(error)
                }
                Err(_) => {}
            }
        }
        let message = furthest.map_or(
            "no system could have written this history".to_string(),
            |error| error.to_string(),
        );
        Err(message
            .split(' ')
            .map(squall_input::excerpt)
            .take(100)
            .collect::<Vec<_>>()
            .join(" "))
    };
    let text = squall_input::normalize_owned(input.text);
    parse(&text).or_else(|error| {
        // The entries may be pretty-printed, or have blank lines between them. Line numbers then count entries.
        let entries = serde_json::Deserializer::from_str(&text).into_iter::<serde_json::Value>();
        match entries
            .map(|entry| entry.map(|entry| format!("{entry}\n")))
            .collect::<Result<String, _>>()
        {
            Ok(compact) if compact.lines().count() != text.lines().count() => parse(&compact)
                .map_err(|error| {
                    invalid(
                        args,
                        format!("with one entry per line, as `jq -c` prints them, {error}"),
                    )
                }),
            _ => Err(invalid(args, error)),
        }
    })
}

/// Why the arguments do not suit this history, if they do not.
fn unsuitable(args: &Args, loaded: &Loaded) -> Option<String> {
    let model = args.model.as_deref()?;
    let needs_real_time = args
        .isolation
        .is_none_or(|level| level == Default::default());
    Some(
        if args.nil_is_seen
            && !matches!(
                loaded.format,
                HistoryFormat::Edn | HistoryFormat::JepsenText
            )
        {
            format!(
                "--nil-is-seen applies only to EDN and history.txt; in {} input, a read of nil is always checked",
                loaded.format.name()
            )
        } else if loaded.has_records && args.independent {
            "--independent does not apply to records with `Call` and `Return`".into()
        } else if loaded.has_records && model != RECORDS_MODEL {
            format!(
                "records with `Call` and `Return` are read as a report of etcd's robustness tests; pass --model {RECORDS_MODEL}"
            )
        } else if loaded.looks_keyed {
            "the values are `[key value]` pairs, as Maelstrom and jepsen.independent write them; pass --independent".into()
        } else if loaded.completions_only && !matches!(model, "list-append" | "rw-register") {
            format!(
                "the history has no invocations, but the model {model} needs them to know which calls overlap"
            )
        } else if loaded.completions_only && needs_real_time {
            "the history has no invocations, so strict-serializable cannot be checked; pass a level that needs no real-time order, such as \
         --isolation serializable"
            .into()
        } else if loaded.has_decimals && model == "priority-queue" {
            "the model priority-queue cannot order numbers that are not 64-bit integers; scale them to integers".into()
        } else {
            return None;
        },
    )
}

/// Checks Porcupine's operation records as a report of etcd's robustness tests.
#[cfg(feature = "etcd")]
pub(super) fn check_records(
    args: &Args,
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<Judged, Error> {
    squall_etcd_model::robustness::check(history, options).map_err(|error| invalid(args, error))
}

#[cfg(not(feature = "etcd"))]
pub(super) fn check_records(
    args: &Args,
    _: &RawHistory,
    _: &mut Options<'_>,
) -> Result<Judged, Error> {
    Err(invalid(
        args,
        "this program was built without the feature `etcd`; check these records with the `squall` binary",
    ))
}

/// The history as reports show it.
pub(super) fn for_display(loaded: &Loaded) -> Cow<'_, RawHistory> {
    #[cfg(feature = "etcd")]
    if loaded.has_records {
        return Cow::Owned(squall_etcd_model::robustness::described(&loaded.history));
    }
    Cow::Borrowed(&loaded.history)
}
