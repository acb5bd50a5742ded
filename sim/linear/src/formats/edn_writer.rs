//! Writes a history as EDN that Jepsen's tools and [`read`](super::read) accept.

use super::{
    event::{is_transaction, repeats_argument, returns_value},
    pool::Pool,
};
use crate::{
    call::NEVER,
    raw::{RawCall, RawHistory, RawOutcome, Value},
};
use squall_input::escape;
use std::{collections::BTreeMap, fmt::Write};

/// The information that the output must preserve besides the calls.
#[derive(Clone, Copy, Default)]
pub(super) struct Context<'p> {
    /// The pool that records how each value was spelled in the source, if the history was parsed
    /// from text.
    pub(super) pool: Option<&'p Pool>,
    /// Whether the source had no invocation events. The output then has none either, because they
    /// would imply a real-time order that the source did not record.
    pub(super) completions_only: bool,
}

struct Writer<'p> {
    out: String,
    pool: Option<&'p Pool>,
}

pub(super) fn write(history: &RawHistory, context: Context<'_>) -> String {
    let calls = &history.calls;
    let returns = |call: &RawCall| call.returned != NEVER && call.end != RawOutcome::Unknown;
    let mut events: Vec<(usize, bool, usize)> = Vec::with_capacity(2 * calls.len());
    for (index, call) in calls.iter().enumerate() {
        events.push((call.invoked, false, index));
        events.extend(returns(call).then_some((call.returned, true, index)));
    }
    events.sort();
    let mut writer = Writer {
        out: String::new(),
        pool: context.pool,
    };
    let number = |call: &RawCall| {
        if let Value::Int(n) = call.process {
            n
        } else {
            0
        }
    };
    let mut spare_process = calls.iter().map(number).max().unwrap_or(0);
    let mut processes: Vec<Value> = calls.iter().map(|call| call.process.clone()).collect();
    let mut open: BTreeMap<Value, usize> = BTreeMap::new();
    for (_, is_completion, index) in events {
        let call = &calls[index];
        if is_completion {
            open.remove(&processes[index]);
            writer.completion(&processes[index], call, true);
            continue;
        }
        // A process has one open call at a time. An unknown outcome is reported as late as that
        // allows.
        match open.get(&call.process) {
            Some(&other) if !returns(&calls[other]) => {
                writer.completion(&call.process, &calls[other], false)
            }
            Some(_) => {
                spare_process = spare_process.wrapping_add(1);
                processes[index] = Value::Int(spare_process);
            }
            None => {}
        }
        open.insert(processes[index].clone(), index);
        if !context.completions_only {
            writer.event(
                &processes[index],
                "invoke",
                call,
                (Some(&call.input), None),
                Some(call.times.0),
            );
        }
    }
    let mut unknown: Vec<usize> = open.into_values().collect();
    unknown.sort();
    for index in unknown {
        writer.completion(&processes[index], &calls[index], false);
    }
    writer.out
}

impl Writer<'_> {
    /// Writes a completion event in Jepsen's format. Adds an `:output` field if `:value` alone
    /// cannot express the result.
    fn completion(&mut self, process: &Value, call: &RawCall, returned: bool) {
        let input = Some(&call.input);
        let (event_type, values) = match &call.end {
            _ if !returned => ("info", (input, None)),
            RawOutcome::Unknown => ("info", (input, None)),
            RawOutcome::Failed(why) => ("fail", (input, why.as_ref())),
            RawOutcome::Ok(Some(no @ Value::Bool(false))) if &*call.kind == "cas" => {
                ("fail", (input, Some(no)))
            }
            RawOutcome::Ok(result) if returns_value(&call.kind) => ("ok", (result.as_ref(), None)),
            RawOutcome::Ok(Some(result))
                if *result != call.input
                    && (*result == Value::Nil || !repeats_argument(&call.kind)) =>
            {
                ("ok", (Some(result), None))
            }
            RawOutcome::Ok(result) => ("ok", (input, result.as_ref())),
        };
        self.event(
            process,
            event_type,
            call,
            values,
            returned.then_some(call.times.1),
        );
    }

    fn event(
        &mut self,
        process: &Value,
        event_type: &str,
        call: &RawCall,
        values: (Option<&Value>, Option<&Value>),
        time: Option<u64>,
    ) {
        self.out.push_str("{:process ");
        self.value(process);
        _ = write!(self.out, ", :type :{event_type}, :f ");
        self.keyword(&call.kind);
        if let Some(key) = &call.key {
            self.out.push_str(", :key ");
            self.value(key);
        }
        self.out.push_str(if values.0.is_some() {
            ", :value "
        } else {
            ", :squall/unknown-result true"
        });
        match values.0 {
            Some(value @ Value::List(steps)) if &*call.kind == "txn" && is_transaction(value) => {
                self.sequence("[", steps, Writer::step, "]")
            }
            Some(value) => self.value(value),
            None => {}
        }
        if let Some(output) = values.1 {
            self.out.push_str(", :output ");
            self.value(output);
        }
        if let Some(time) = time {
            _ = write!(self.out, ", :time {time}");
        }
        self.out.push_str("}\n");
    }

    /// Writes one step of a transaction, such as `[:r :x 1]`. The step's name is always written as
    /// a keyword, because Elle requires that and a JSON source has only strings.
    fn step(&mut self, step: &Value) {
        let words = if let Value::List(words) = step {
            &words[..]
        } else {
            &[]
        };
        let [Value::Text(name), rest @ ..] = words else {
            return self.value(step);
        };
        if !matches!(&**name, "r" | "w" | "append") {
            return self.value(step);
        }
        self.sequence(&format!("[:{name} "), rest, Writer::value, "]");
    }

    /// Writes `name` as an EDN keyword, or as a string if it is not a valid keyword.
    fn keyword(&mut self, name: &str) {
        if name.starts_with(char::is_alphabetic)
            && name
                .chars()
                .all(|c| c.is_alphanumeric() || "-_?!*+./<>=".contains(c))
        {
            _ = write!(self.out, ":{name}");
        } else {
            self.string(name);
        }
    }

    fn string(&mut self, text: &str) {
        _ = write!(
            self.out,
            "\"{}\"",
            escape(&text.replace('\\', "\\\\").replace('"', "\\\""))
        );
    }

    fn sequence<T>(
        &mut self,
        open: &str,
        items: &[T],
        mut each: impl FnMut(&mut Self, &T),
        close: &str,
    ) {
        self.out.push_str(open);
        for (index, item) in items.iter().enumerate() {
            self.out.push_str(if index > 0 { " " } else { "" });
            each(self, item);
        }
        self.out.push_str(close);
    }

    fn value(&mut self, value: &Value) {
        let prefix = self.pool.map_or("", |pool| pool.prefix(value));
        self.out.push_str(prefix);
        match value {
            Value::Text(text) => match self.pool.and_then(|pool| pool.spelling(text)) {
                None => self.string(text),
                Some(spelling) => match spelling
                    .split_once('"')
                    .filter(|_| !spelling.starts_with('\\'))
                {
                    None => self.out.push_str(spelling),
                    Some((tag, text)) => {
                        self.out.push_str(tag);
                        self.string(text);
                    }
                },
            },
            Value::List(members) if prefix.ends_with('#') => {
                self.sequence("{", members, Writer::value, "}")
            }
            Value::List(items) => self.sequence("[", items, Writer::value, "]"),
            Value::Map(entries) => {
                self.out.push('{');
                for (index, (key, value)) in entries.iter().enumerate() {
                    self.out.push_str(if index > 0 { ", " } else { "" });
                    self.value(key);
                    self.out.push(' ');
                    self.value(value);
                }
                self.out.push('}');
            }
            Value::Nil | Value::Bool(_) | Value::Int(_) => _ = write!(self.out, "{value}"),
        }
    }
}
