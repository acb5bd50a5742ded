//! Histories with one event per line: Jepsen's `history.txt`, and the logs of Jepsen and Maelstrom.

use super::{
    builder::Builder,
    event::{Event, Type, is_nemesis},
    line_shape::{
        Prefix, after_any_prefix, contains_event, contains_event_type, is_comment, logged_message,
        resembles_event, split_event, starts_analysis, trim, word,
    },
    maps,
    notes::Note,
    pool::Pool,
    syntax::{Error, Reader},
};
use crate::raw::Value;
use squall_input::excerpt;

const EVENT_SYNTAX: &str =
    "an event of the form `PROCESS :invoke|:ok|:fail|:info :OPERATION VALUE`";

/// The way to treat a line of `history.txt` that is not an event: skip it as a banner or as the
/// rest of an error message, or reject it.
#[derive(Clone, Copy)]
enum Stray {
    Banner,
    ErrorContinuation,
    Invalid,
}

struct Lines<'t, 'a> {
    text: &'t str,
    lossy: bool,
    pool: &'a mut Pool,
    builder: &'a mut Builder,
    /// The byte offset at which the last multi-line value ended.
    consumed: usize,
}

pub(super) fn read(
    text: &str,
    lossy: bool,
    prefix: Prefix,
    pool: &mut Pool,
    builder: &mut Builder,
) -> Result<(), Error> {
    let mut this = Lines {
        text,
        lossy,
        pool,
        builder,
        consumed: 0,
    };
    let (mut stray, mut next_test) = (Stray::Banner, None);
    let mut is_analysis = false;
    for line in text.lines().map(trim) {
        let at = this.offset(line);
        if line.is_empty() || at < this.consumed || (prefix == Prefix::None && is_comment(line)) {
            continue;
        }
        let message = match prefix {
            Prefix::None => Some((line, false)),
            Prefix::Logger => logged_message(line),
            Prefix::Other => after_any_prefix(line).map(|message| (message, false)),
        };
        let Some((message, old_layout)) = message else {
            is_analysis |= starts_analysis(line);
            if !is_analysis && is_client_event(line, prefix) {
                let problem = "this event is damaged, or lacks the log prefix of the others; \
                               correct it, or use the run's history.edn";
                return Err((at, format!("{problem}\n  in `{}`", excerpt(line))));
            }
            continue;
        };
        if let Some((process, event_type, rest)) = split_event(message) {
            if let Some(at) = next_test {
                return Err((
                    at,
                    "a second test starts here; split the log, or use each test's history.edn"
                        .into(),
                ));
            }
            is_analysis = false;
            stray = this.event(process, event_type, rest, old_layout)?;
            continue;
        }
        is_analysis |= starts_analysis(line);
        let invalid = || {
            Err((
                at,
                format!("expected {EVENT_SYNTAX}, found `{}`", excerpt(message)),
            ))
        };
        match stray {
            _ if resembles_event(message) => return invalid(),
            _ if !is_analysis && contains_event(message) => return invalid(),
            Stray::ErrorContinuation | Stray::Invalid
                if prefix == Prefix::Logger && message.starts_with("Running test") =>
            {
                next_test = next_test.or(Some(at));
            }
            _ if prefix != Prefix::None => {}
            _ if after_any_prefix(line).is_some() => return invalid(),
            Stray::Banner if contains_event_type(line) => return invalid(),
            Stray::Banner => this.builder.notes.add(Note::Banner, at),
            Stray::ErrorContinuation => this.builder.notes.add(Note::ErrorContinuation, at),
            Stray::Invalid => return invalid(),
        }
    }
    Ok(())
}

/// Returns whether a line without the expected prefix holds an event of a client.
fn is_client_event(line: &str, prefix: Prefix) -> bool {
    match after_any_prefix(line) {
        Some(event) => !is_nemesis(word(event).0),
        None => contains_event(line) || (prefix == Prefix::Other && line.contains(":invoke")),
    }
}

impl<'t> Lines<'t, '_> {
    /// Returns the byte offset of `slice` within the text.
    fn offset(&self, slice: &str) -> usize {
        slice.as_ptr().addr() - self.text.as_ptr().addr()
    }

    /// Returns a reader for a slice of the text.
    fn reader(&mut self, slice: &'t str) -> Reader<'t, '_> {
        let start = self.offset(slice);
        Reader::new(
            &self.text[..start + slice.len()],
            start,
            false,
            self.lossy,
            self.pool,
        )
    }

    /// Parses an event and adds it to the history. `rest` is the text after the event's type.
    /// Returns how to interpret the next line if that line is not an event.
    fn event(
        &mut self,
        process: &'t str,
        event_type: Type,
        rest: &'t str,
        old_layout: bool,
    ) -> Result<Stray, Error> {
        let at = self.offset(process);
        if is_nemesis(process.trim_matches('"')) {
            self.builder.notes.add(Note::Nemesis, at);
            return Ok(Stray::ErrorContinuation);
        }
        let (operation, rest) = word(rest);
        if !operation.starts_with([':', '"']) && operation != "nil" {
            return Err((
                at,
                format!(
                    "expected an operation such as `:read` after the event type, found `{}`",
                    excerpt(operation)
                ),
            ));
        }
        let mut event = Event {
            kind: self.reader(operation).name()?,
            ..Event::default()
        };
        event.process = Some(match process.parse() {
            Ok(number) => Value::Int(number),
            Err(_) => self.reader(process).value()?,
        });
        let rest = rest.trim_start();
        let mut stray = Stray::Invalid;
        if matches!(event_type, Type::Fail | Type::Info) {
            // The value may be followed or replaced by an error, which need not be EDN.
            let after = self.value(rest, &mut event).ok();
            let repeats_pair = matches!(event.value, Some(Value::List(_))) && after == Some("");
            if old_layout
                && event_type == Type::Fail
                && event.kind.as_deref() == Some("cas")
                && repeats_pair
            {
                self.builder.notes.add(Note::FailedCasIsMismatch, at);
                event.output = Some(Value::Bool(false));
            }
            if !repeats_pair {
                (event.value, event.is_tuple) = (None, false);
            }
            stray = Stray::ErrorContinuation;
        } else if !rest.is_empty() {
            let after = self
                .value(rest, &mut event)
                .or_else(|error| self.multiline_value(rest, &mut event).ok_or(error))?;
            let extra = after.trim_start();
            // Jepsen puts a tab before an error. After a single space, a word is more likely a part
            // of the value.
            let is_error = after.starts_with('\t')
                || after.starts_with("  ")
                || (after.starts_with(' ') && extra.starts_with([':', '[', '{']));
            if event_type == Type::Ok && is_error && after_any_prefix(extra).is_none() {
                self.builder.notes.add(Note::TextAfterResult, at);
                stray = Stray::ErrorContinuation;
            } else if !extra.is_empty() && !extra.starts_with(';') {
                return Err((
                    at,
                    format!(
                        "unexpected `{}` after the value; put text in double quotes, and lists in \
                         brackets",
                        excerpt(extra)
                    ),
                ));
            }
        }
        self.builder
            .add(event_type, event, at)
            .map_err(|message| (at, message))?;
        Ok(stray)
    }

    /// Reads the event's value from the start of `slice`, and returns what follows it on the same
    /// line.
    fn value(&mut self, slice: &'t str, event: &mut Event<'_>) -> Result<&'t str, Error> {
        self.pool.items.clear();
        let mut reader = self.reader(slice);
        maps::value(&mut reader, event)?;
        let rest = &reader.text[reader.at..];
        Ok(rest.lines().next().unwrap_or(rest))
    }

    /// Reads a pretty-printed value, which starts with `first` and continues on indented lines.
    fn multiline_value(&mut self, first: &'t str, event: &mut Event<'_>) -> Option<&'t str> {
        let (text, start) = (self.text, self.offset(first));
        let continues =
            |line: &&str| line.starts_with([' ', '\t']) && after_any_prefix(line).is_none();
        let last = text[start..].lines().skip(1).take_while(continues).last()?;
        let after = self
            .value(&text[start..self.offset(last) + last.len()], event)
            .ok()?;
        self.consumed = self.offset(after) + after.len();
        Some(after.trim_end())
    }
}
