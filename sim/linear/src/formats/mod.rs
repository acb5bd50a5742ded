//! Reads histories from other tools: Jepsen's `history.edn`, `history.txt` and logs, Knossos's and
//! Elle's EDN, Porcupine's logs and operation records, and JSON.
//!
//! An event of a client that cannot be read is an error with its line, and so is ambiguous input.
//! The history's remarks count the lines that hold no call, such as the events of the nemesis.

mod anonymous;
mod builder;
mod detect;
mod edn_writer;
mod escapes;
mod event;
mod fields;
mod keyed;
mod line_shape;
mod maps;
mod notes;
mod number;
mod pool;
#[cfg(test)]
mod property_tests;
mod records;
mod syntax;
#[cfg(test)]
mod tests;
mod text_log;
mod times;

use crate::{
    conversion::InitialState,
    raw::{RawHistory, Remark, Value},
};
use builder::Builder;
use detect::{Layout, detect};
use edn_writer::Context;
pub(crate) use event::repeats_argument;
use keyed::Evidence;
use line_shape::Prefix;
use pool::Pool;
use squall_input::{LossyText, excerpt};
use syntax::Reader;

/// A history's file format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// A Jepsen log, in which each event has a logger prefix: `INFO  jepsen.util - PROCESS
    /// :invoke|:ok|:fail|:info :OPERATION VALUE`. With the old prefix shown here, which
    /// Porcupine's test data uses, a `:fail :cas` without an error means that the comparison failed.
    JepsenLog,
    /// Jepsen's `history.txt`: `PROCESS :invoke|:ok|:fail|:info :OPERATION VALUE`.
    JepsenText,
    /// One EDN map per event, or a vector of them: `{:process 0, :type :invoke, :f :read, :value
    /// nil}`, optionally with a `:key`.
    Edn,
    /// One JSON object per event, or an array of them. The fields are those of EDN, or `kind`,
    /// `input` and `output`: `{"process":0,"type":"invoke","kind":"read","key":"x","input":null}`,
    /// then `{"process":0,"type":"ok","output":5}`.
    Json,
}

impl Format {
    /// Returns the format's name, as shown in reports.
    pub fn name(self) -> &'static str {
        match self {
            Format::JepsenLog => "jepsen-log",
            Format::JepsenText => "jepsen-text",
            Format::Edn => "edn",
            Format::Json => "json",
        }
    }

    fn of(layout: Layout) -> Format {
        match layout {
            Layout::Lines(Prefix::None) => Format::JepsenText,
            Layout::Lines(Prefix::Logger | Prefix::Other) => Format::JepsenLog,
            Layout::Maps { json: false, .. } => Format::Edn,
            Layout::Maps { json: true, .. } => Format::Json,
        }
    }
}

/// Options for reading a history.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReadOptions {
    /// Read values as `[key value]` pairs, as in `jepsen.independent`.
    pub independent: bool,
}

/// An error in reading a history.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// A line is invalid, or contradicts an earlier one.
    #[error("line {line}: {what}")]
    Line {
        /// The line, counted from 1.
        line: usize,
        /// A description of the problem and of what was expected.
        what: String,
    },
    /// An event is invalid. The built-in readers report [`ReadError::Line`] instead.
    #[error("event {event}: {what}")]
    Event {
        /// The event, counted from 1.
        event: usize,
        /// A description of the problem and of what was expected.
        what: String,
    },
    /// The text has no events.
    #[error("the history has no events")]
    Empty,
    /// The text has no client calls. Holds the reason.
    #[error("the history has no client calls: {0}")]
    NoCalls(String),
    /// The text is in none of the formats.
    #[error(
        "this is not a history: expected EDN maps, JSON objects, or lines such as `0 :invoke \
         :write 1`, with or without a log prefix"
    )]
    Unknown,
}

/// A parsed history, together with the facts about its source that a caller needs in order to check
/// it soundly.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Loaded {
    /// The detected format.
    pub format: Format,
    /// The parsed calls, with remarks on anything that the reader skipped or had to assume.
    pub history: RawHistory,
    /// Whether the text has only completions and no invocations, as Elle allows. The calls then
    /// follow one another in file order, which says nothing about real time, so they must not be
    /// checked for linearizability or strict serializability.
    pub completions_only: bool,
    /// Whether calls name no process. Each then has its own, so sessions and the owners of locks
    /// cannot be checked.
    pub lacks_processes: bool,
    /// Whether the values are almost certainly `[key value]` pairs although
    /// [`ReadOptions::independent`] was not set.
    pub looks_keyed: bool,
    /// Whether the text holds Porcupine's operation records. Each call then has the kind
    /// `operation`, with the record's `Input` and `Output`.
    pub has_records: bool,
    /// Whether the history has a number that is not a 64-bit integer. Such a number is stored as a
    /// [`Value::Text`] in canonical notation, so it can be tested for equality but not ordered
    /// numerically.
    pub has_decimals: bool,
}

/// Detects the format of a text.
pub fn guess(text: &str) -> Option<Format> {
    detect(text).map(Format::of)
}

/// Parses a history, detecting its format.
///
/// # Errors
/// If the text is invalid or has no calls. A history without invocations is also rejected; use
/// [`load`] for it.
///
/// # Examples
/// ```
/// use squall_linear::{RawOutcome, Value, formats};
///
/// let file = "
///     {:process 0, :type :invoke, :f :read, :value nil}
///     {:process 0, :type :ok, :f :read, :value 3}";
/// let (format, history) = formats::read(file, formats::ReadOptions::default())?;
/// assert_eq!(format, formats::Format::Edn);
/// assert_eq!(history.calls[0].end, RawOutcome::Ok(Some(Value::Int(3))));
/// # Ok::<(), formats::ReadError>(())
/// ```
pub fn read(text: &str, options: ReadOptions) -> Result<(Format, RawHistory), ReadError> {
    squall_input::check_characters(text).map_err(|error| ReadError::Line {
        line: error.position().map_or(1, |(line, _column)| line),
        what: error.to_string(),
    })?;
    let source = Source {
        text,
        lossy: false,
        options,
        allows_completions_only: false,
    };
    source
        .load(&mut Pool::new(text.len(), false))
        .map(|loaded| (loaded.format, loaded.history))
}

/// Parses a history from text that [`squall_input::decode_lossy`] decoded, detecting its format.
/// Bytes that were not UTF-8 are an error only in the parts of an event that the checker compares.
///
/// # Errors
/// If the text is invalid or has no calls.
///
/// # Examples
///
/// ```
/// use squall_linear::formats;
///
/// let bytes = b"0 :invoke :read nil\n0 :ok :read nil".to_vec();
/// let text = squall_input::decode_lossy(bytes).unwrap();
/// let loaded = formats::load(&text, formats::ReadOptions::default()).unwrap();
/// assert_eq!(loaded.format, formats::Format::JepsenText);
/// ```
pub fn load(input: &LossyText, options: ReadOptions) -> Result<Loaded, ReadError> {
    Source::new(input, options).load(&mut Pool::new(input.text.len(), false))
}

/// Converts a history to EDN. Unlike [`write_edn`], it keeps keywords, symbols, sets, tags and
/// decimal numbers as they are.
///
/// # Errors
/// If [`load`] would fail.
pub fn convert_to_edn(input: &LossyText, options: ReadOptions) -> Result<String, ReadError> {
    let mut pool = Pool::new(input.text.len(), true);
    let Loaded {
        history,
        completions_only,
        ..
    } = Source::new(input, options).load(&mut pool)?;
    Ok(edn_writer::write(
        &history,
        Context {
            pool: Some(&pool),
            completions_only,
        },
    ))
}

/// Writes a history as EDN, one event per line. All text is written as strings.
pub fn write_edn(history: &RawHistory) -> String {
    edn_writer::write(history, Context::default())
}

struct Source<'t> {
    text: &'t str,
    lossy: bool,
    options: ReadOptions,
    allows_completions_only: bool,
}

impl Source<'_> {
    fn new(input: &LossyText, options: ReadOptions) -> Source<'_> {
        Source {
            text: &input.text,
            lossy: input.replaced,
            options,
            allows_completions_only: true,
        }
    }

    fn load(&self, pool: &mut Pool) -> Result<Loaded, ReadError> {
        let is_blank = || {
            self.text
                .lines()
                .map(line_shape::trim)
                .all(|line| line.is_empty() || line_shape::is_comment(line))
        };
        let layout = detect(self.text).ok_or_else(|| {
            if is_blank() {
                ReadError::Empty
            } else {
                ReadError::Unknown
            }
        })?;
        let mut completions_only = false;
        let (mut builder, mut result) = self.pass(layout, false, pool);
        if self.allows_completions_only && builder.saw_lone_completion && !builder.saw_invocation {
            let again = self.pass(layout, true, pool);
            // If there are invocations after all, the first error stands.
            if !again.0.saw_invocation {
                (builder, result) = again;
                completions_only = true;
            }
        }
        if result.is_ok() && pool.separate_strings() {
            drop(builder);
            (builder, result) = self.pass(layout, completions_only, pool);
        }
        let has_records = builder.records.first_offset().is_some();
        let lacks_processes = builder.has_anonymous_calls;
        let mut history = result
            .and_then(|()| builder.finish(self.text))
            .map_err(|error| self.locate(error))?;
        if history.calls.is_empty() {
            return Err(no_calls(layout, &history.remarks));
        }
        let evidence = if self.options.independent {
            Evidence::None
        } else {
            keyed::evidence(&history.calls)
        };
        history
            .remarks
            .extend(keyed::remark(&history.calls, evidence));
        if pool.renamed > 0 {
            let template = "<name occurs|names occur> in more than one notation; values such as \
                            :a and \"a\" count as different";
            history
                .remarks
                .push(notes::remark(pool.renamed, template, None));
        }
        if completions_only {
            let template = "<call has|calls have> no invocation, so the real-time order is \
                            unknown and was not checked";
            history
                .remarks
                .push(notes::remark(history.calls.len() as u64, template, None));
        }
        let format = Format::of(layout);
        let (looks_keyed, has_decimals) = (evidence == Evidence::Strong, pool.has_decimals);
        Ok(Loaded {
            format,
            history,
            completions_only,
            lacks_processes,
            looks_keyed,
            has_records,
            has_decimals,
        })
    }

    /// Makes one parsing pass over the text, stopping at the first error. Returns the builder with
    /// the events read so far, and the outcome of the pass.
    fn pass(
        &self,
        layout: Layout,
        completions_only: bool,
        pool: &mut Pool,
    ) -> (Builder, Result<(), syntax::Error>) {
        let text = self.text;
        let mut builder = Builder::new(
            text,
            self.options.independent,
            completions_only,
            Format::of(layout) == Format::Json,
        );
        let result = match layout {
            Layout::Lines(prefix) => text_log::read(text, self.lossy, prefix, pool, &mut builder),
            Layout::Maps { json, start } => {
                let banner = text[..start].lines().map(line_shape::trim);
                for line in banner.filter(|line| {
                    !line.is_empty() && *line != "\u{1e}" && !line_shape::is_comment(line)
                }) {
                    let at = line.as_ptr().addr() - text.as_ptr().addr();
                    if line_shape::contains_event_type(line) {
                        let found = excerpt(line);
                        let problem = format!("expected a whole event, found `{found}`");
                        return (builder, Err((at, problem)));
                    }
                    builder.notes.add(notes::Note::Banner, at);
                }
                maps::read(
                    &mut Reader::new(text, start, json, self.lossy, pool),
                    &mut builder,
                )
            }
        };
        (builder, result)
    }

    fn locate(&self, (offset, what): syntax::Error) -> ReadError {
        // A whole history may be on one line.
        const LONG_LINE: usize = 120;
        let (line, column) = squall_input::position(self.text, offset);
        ReadError::Line {
            line,
            what: if column > LONG_LINE {
                format!("column {column}: {what}")
            } else {
                what
            },
        }
    }
}

fn no_calls(layout: Layout, remarks: &[Remark]) -> ReadError {
    match remarks {
        [] if layout == Layout::Lines(Prefix::Logger) => ReadError::NoCalls(
            "no line of this log has an event such as `0 :invoke :write 1`; use the run's \
             history.edn"
                .into(),
        ),
        [] => ReadError::Empty,
        _ => ReadError::NoCalls(
            remarks
                .iter()
                .map(ToString::to_string)
                .collect::<Vec<_>>()
                .join("; "),
        ),
    }
}

/// Parses an initial state: `unknown`, an EDN value, or values by key such as `x=0,y=0`.
///
/// # Errors
/// If the text is none of these.
pub fn initial(text: &str) -> Result<InitialState, String> {
    match text.trim() {
        "" => Err("the initial state is empty".into()),
        "unknown" => Ok(InitialState::Unknown),
        text if text.contains('=') && !(text.starts_with('"') && one_value(text).is_ok()) => {
            let each = text.split(',').map(|pair| {
                let (key, value) = pair
                    .split_once('=')
                    .ok_or_else(|| format!("expected KEY=VALUE, found `{}`", excerpt(pair)))?;
                Ok((one_value(key)?, one_value(value)?))
            });
            each.collect::<Result<_, String>>().map(InitialState::Keys)
        }
        text => one_value(text).map(InitialState::Value),
    }
}

/// Parses a text that holds exactly one EDN value.
fn one_value(text: &str) -> Result<Value, String> {
    let mut pool = Pool::new(text.len(), false);
    let mut reader = Reader::new(text, 0, false, false, &mut pool);
    let value = reader.value().and_then(|value| {
        reader.skip_blanks()?;
        if reader.rest().is_empty() {
            Ok(value)
        } else {
            reader.expected("a single value")
        }
    });
    value.map_err(|(_, message)| message)
}
