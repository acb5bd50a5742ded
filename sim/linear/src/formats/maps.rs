//! Histories whose events are EDN maps or JSON objects, one after another or in vectors.

use super::{
    builder::Builder,
    event::{Event, Type, is_nemesis, quoted},
    fields::is_metadata,
    notes::Note,
    syntax::{Error, Reader},
    times,
};
use crate::raw::Value;
use squall_input::excerpt;
use std::borrow::Cow;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Field {
    Process,
    Type,
    F,
    Kind,
    Key,
    Value,
    Input,
    Output,
    Time,
    UnknownResult,
}

impl Field {
    fn parse(name: &str) -> Option<Field> {
        Some(match name {
            "process" => Field::Process,
            "type" => Field::Type,
            "f" => Field::F,
            "kind" => Field::Kind,
            "key" => Field::Key,
            "value" => Field::Value,
            "input" => Field::Input,
            "output" => Field::Output,
            "time" => Field::Time,
            "squall/unknown-result" => Field::UnknownResult,
            _ if name.bytes().any(|byte| byte.is_ascii_uppercase()) => {
                return Field::parse(&name.to_ascii_lowercase());
            }
            _ => return None,
        })
    }

    fn bit(self) -> u16 {
        1 << self as u16
    }
}

/// An event whose EDN map or JSON object is still being parsed.
#[derive(Default)]
struct Partial<'t> {
    event: Event<'t>,
    event_type: Option<Cow<'t, str>>,
    /// The value of the event's `kind` field. It is the operation's name if the event has no `f`
    /// field.
    kind: Option<Cow<'t, str>>,
    /// The fields that have been read so far, as a mask of [`Field::bit`] values.
    seen: u16,
    /// The first field that has an invalid value, with its error. The error is reported only if the
    /// event turns out to need that field.
    invalid: Option<(Field, Error)>,
}

/// Reads events up to the end of the text.
pub(super) fn read(reader: &mut Reader<'_, '_>, builder: &mut Builder) -> Result<(), Error> {
    loop {
        reader.skip_blanks()?;
        if reader.rest().is_empty() {
            return Ok(());
        }
        events(reader, builder)?;
    }
}

/// Reads a map as one event, or the events in a vector, list or tagged form.
fn events(reader: &mut Reader<'_, '_>, builder: &mut Builder) -> Result<(), Error> {
    match reader.peek()? {
        b'{' => event(reader, builder),
        b'[' | b'(' => reader.each_item(|reader| events(reader, builder)),
        // For example `#jepsen.history.Op{...}`.
        b'#' if !reader.json && reader.rest().get(1).is_some_and(u8::is_ascii_alphabetic) => {
            reader.token();
            reader.nested(|reader| events(reader, builder))
        }
        _ => {
            // A REPL prints nil after the history.
            let start = reader.at;
            if reader.token() == "nil" {
                return Ok(());
            }
            reader.at = start;
            reader.expected("an event with the fields `process`, `type`, `f` and `value`")
        }
    }
}

fn event(reader: &mut Reader<'_, '_>, builder: &mut Builder) -> Result<(), Error> {
    let (start, mut partial) = (reader.at, Partial::default());
    reader.each_item(|reader| entry(reader, &mut partial))?;
    let Partial {
        mut event,
        event_type,
        kind,
        seen,
        invalid,
    } = partial;
    if matches!(&event.process, Some(Value::Text(name)) if is_nemesis(name)) {
        builder.notes.add(Note::Nemesis, start);
        return Ok(());
    }
    let source = &reader.text[start..reader.at];
    let in_event = |message: String| {
        let words: Vec<&str> = source.split_ascii_whitespace().take(100).collect();
        (
            start,
            format!("{message}\n  in `{}`", excerpt(&words.join(" "))),
        )
    };
    let Some(event_type) = event_type else {
        if let Some((Field::Type, error)) = invalid {
            return Err(error);
        }
        if event
            .unknown
            .iter()
            .any(|name| name.eq_ignore_ascii_case("call"))
            && seen & Field::Input.bit() != 0
        {
            reader.at = start;
            return builder
                .records
                .add(&reader.value()?, start)
                .map_err(in_event);
        }
        if event.unknown.iter().any(|name| name == "squall_history") {
            return Err(in_event(
                "the `squall_history` header must start the file; do not put the header after a \
                 comment or inside an array"
                    .into(),
            ));
        }
        return Err(in_event(
            "the event has no `type`; expected invoke, ok, fail or info".into(),
        ));
    };
    let unknown_type = || {
        in_event(format!(
            "unknown event type `{}`; expected invoke, ok, fail or info",
            excerpt(&event_type)
        ))
    };
    let event_type = Type::parse(&event_type).ok_or_else(unknown_type)?;
    match invalid {
        Some((Field::Value, _)) if matches!(event_type, Type::Fail | Type::Info) => {}
        Some((_, error)) => return Err(error),
        None => {}
    }
    event.result_is_required = reader.json && seen & Field::F.bit() == 0;
    match kind {
        Some(kind) if event.kind.as_ref().is_some_and(|f| *f != kind) => {
            event.unknown.push("kind".into())
        }
        kind => event.kind = event.kind.or(kind),
    }
    builder.add(event_type, event, start).map_err(in_event)
}

/// Reads one key of an event and its value.
fn entry<'t>(reader: &mut Reader<'t, '_>, partial: &mut Partial<'t>) -> Result<(), Error> {
    let key_at = reader.at;
    let name = match reader.rest()[0] {
        _ if reader.json => reader.json_key()?,
        b':' | b'"' => reader.name()?.unwrap_or_default(),
        _ => {
            reader.skip_value()?;
            Cow::Borrowed(&reader.text[key_at..reader.at])
        }
    };
    reader.peek()?;
    let (start, items) = (reader.at, reader.pool.items.len());
    let Some(field) = Field::parse(&name) else {
        reader.skip_value()?;
        if !is_metadata(&name) && !matches!(&reader.text[start..reader.at], "nil" | "null") {
            partial.event.unknown.push(name);
        }
        return Ok(());
    };
    if partial.seen & field.bit() != 0 {
        return Err((key_at, format!("the event has the field `{name}` twice")));
    }
    partial.seen |= field.bit();
    if let Err(error) = field_value(reader, field, partial) {
        reader.at = start;
        reader.pool.items.truncate(items);
        reader.skip_value()?;
        if matches!(partial.invalid, None | Some((Field::Value, _))) {
            partial.invalid = Some((field, error));
        }
    }
    Ok(())
}

fn field_value<'t>(
    reader: &mut Reader<'t, '_>,
    field: Field,
    partial: &mut Partial<'t>,
) -> Result<(), Error> {
    let (start, event) = (reader.at, &mut partial.event);
    match field {
        Field::Process => {
            event.process = match reader.value()? {
                Value::Nil => None,
                process @ (Value::Int(_) | Value::Text(_)) => Some(process),
                other => {
                    return Err((
                        start,
                        format!(
                            "expected a number or a name as `process`, found {}",
                            quoted(&other)
                        ),
                    ));
                }
            }
        }
        Field::Type => partial.event_type = reader.name()?,
        Field::F => event.kind = reader.name()?,
        Field::Kind => partial.kind = reader.name()?,
        Field::Key => event.key = Some(reader.value()?),
        Field::Value => value(reader, event)?,
        Field::Input => event.input = Some(reader.value()?),
        Field::Output => event.output = Some(reader.value()?),
        Field::Time => {
            reader.skip_value()?;
            let text = &reader.text[start..reader.at];
            event.time = text.parse().ok();
            event.clock = event
                .time
                .map(|time| time as f64)
                .or_else(|| times::parse(text));
        }
        Field::UnknownResult => event.result_is_optional = reader.value()? == Value::Bool(true),
    }
    Ok(())
}

/// Reads an event's `value`. A `jepsen.independent` tuple becomes a pair, whether it is printed as
/// a vector or as a record.
pub(super) fn value(reader: &mut Reader<'_, '_>, event: &mut Event<'_>) -> Result<(), Error> {
    event.is_tuple = reader.peek()? == b'#' && reader.rest().starts_with(b"#jepsen.independent");
    event.value = Some(match reader.value()? {
        Value::Map(entries) if event.is_tuple => {
            let field = |name: &str| {
                entries
                    .iter()
                    .find(|(key, _)| *key == Value::text(name))
                    .map_or(Value::Nil, |entry| entry.1.clone())
            };
            Value::list([field("key"), field("value")])
        }
        value => value,
    });
    Ok(())
}
