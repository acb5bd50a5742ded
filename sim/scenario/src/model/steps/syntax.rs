//! Reads and writes the `steps` section.

use crate::{
    Decoder, StepWait, Vocabulary,
    faults::{self, Family},
    language::{Part, Value, as_written, schema},
    model::{
        entry::{FaultEntry, omit_open_end, open_ended, read_until},
        guesses::entry_of,
        limits::{DURATION_MAX, FAULTS_MAX},
        names::{Located, Name},
        never::Never,
        schedule::{ID_MAX, ScheduledFault, read_kind},
        selector::Selected,
        spec::Spec,
        step::{Item, STEP_DUE, Step, default_id, map, most, singles},
        when::{EventTrigger, Repeat, When},
    },
    values::{List, Span},
    yaml::{Diagnostic, Fields, Kind, Node, SourceLocation},
};
use serde_json::{Map, Value as Json, json};
use serde_yaml::{Mapping, Value as Yaml};
use std::{collections::BTreeMap, time::Duration};

/// The most groups and choices that a step can be nested in.
const DEPTH_MAX: usize = 8;

/// A step with its fault. Its id is empty if the file has none.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct WrittenStep {
    step: Step,
    fault: Option<FaultEntry>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct WrittenSteps(Vec<Item<Located<WrittenStep>>>);

fn optional<V: Value>(
    d: &mut Decoder,
    fields: &mut Fields<'_>,
    key: &'static str,
) -> Option<Option<V>> {
    (fields.optional(key)).map_or(Some(None), |node| V::read(d, node).map(Some))
}

fn read_list(
    d: &mut Decoder,
    node: &Node,
    depth: usize,
) -> Option<Vec<Item<Located<WrittenStep>>>> {
    let items = d.list(node, "a list of steps")?;
    if items.is_empty() || depth > DEPTH_MAX {
        let text = format!("a list of steps needs a step, and can be nested {DEPTH_MAX} times");
        return d.error(Diagnostic::new(node.place, text));
    }
    let all = Vec::from_iter(items.iter().map(|item| read_item(d, item, depth + 1)));
    all.into_iter().collect()
}

fn read_item(d: &mut Decoder, node: &Node, depth: usize) -> Option<Item<Located<WrittenStep>>> {
    if let Kind::List(_) = node.kind {
        return Some(Item::Group(1, read_list(d, node, depth)?));
    }
    if node.get("steps").or(node.get("one_of")).is_none() {
        let place = node.place;
        let value = read_step(d, node)?;
        return Some(Item::Single(Located { place, value }));
    }
    let mut fields = d.fields(node, "a group of steps")?;
    let rounds = optional::<Repeat>(d, &mut fields, "repeat");
    let found = fields.one_of(d, &["steps", "one_of"]);
    let inner = found.and_then(|(key, list)| Some((key, read_list(d, list, depth)?)));
    fields.finish(d);
    Some(match (inner?, rounds?.map(|rounds| rounds.to_u32())) {
        (("steps", all), rounds) => Item::Group(rounds.unwrap_or(1), all),
        ((_, all), None) => Item::Choice(all),
        ((_, all), Some(rounds)) => Item::Group(rounds, vec![Item::Choice(all)]),
    })
}

/// Reports the keys of a fault or a group that a single step does not have.
fn reject_schedule(d: &mut Decoder, fields: &mut Fields<'_>) {
    for (key, help) in [
        ("at", "write `after`, which counts from the previous step"),
        ("between", "write `after` with a range"),
        ("within", "write `timeout` for the longest wait"),
        (
            "every",
            "write `{ repeat: 5, steps: [{ after: 1s, ... }] }`",
        ),
        ("repeat", "write `{ repeat: 5, steps: [...] }`"),
        ("wait", "write `when: EVENT`, or `after: 1s`"),
        ("await", "write `when: EVENT`"),
        ("expect", "write `require: EVENT`, or `never: EVENT`"),
        ("assert", "write `require: EVENT`, or `never: EVENT`"),
        ("forbid", "write `never: EVENT`"),
        ("sleep", "write `after: 1s`"),
        ("heal", "give the fault an `id`, and write `end: ID`"),
    ] {
        if let Some(node) = fields.peek(key) {
            let error = Diagnostic::new(node.place, format!("a step has no key `{key}`"));
            d.mistakes.push(error.help(help));
            fields.discard(key);
        }
    }
}

/// Decodes the `never` of a step, which is one item or a list.
fn read_never(d: &mut Decoder, node: &Node) -> Option<Vec<Never>> {
    let all = match node.kind {
        Kind::List(_) => List::<Never>::read(d, node)?.0,
        Kind::Scalar(_) | Kind::Map(_) => vec![Never::read(d, node)?],
    };
    if all.iter().any(Never::has_period) {
        let error = Diagnostic::new(
            node.place,
            "the `never` of a step has no `after` or `within`",
        );
        return d.error(error.help("give the step an `id`, and write `end: ID` in a later one"));
    }
    Some(all)
}

/// Writes a single item without the brackets of a list.
fn one_or_list(mut items: Vec<Yaml>) -> Option<Yaml> {
    match items.len() {
        0 | 1 => items.pop(),
        _ => Some(items.into()),
    }
}

fn read_step(d: &mut Decoder, node: &Node) -> Option<WrittenStep> {
    let node = &open_ended(node);
    let errors = d.mistakes.len();
    let mut fields = d.fields(node, "a step")?;
    reject_schedule(d, &mut fields);
    let id = optional::<Name>(d, &mut fields, "id");
    let when = fields.optional("when");
    let require = fields.optional("require");
    let never = (fields.optional("never")).map_or(Some(vec![]), |never| read_never(d, never));
    let trigger = when.or(require).map_or(Some(None), |when| {
        EventTrigger::read_trigger(d, when).map(Some)
    });
    let timeout = optional::<Duration>(d, &mut fields, "timeout");
    let after = optional::<Span>(d, &mut fields, "after");
    let ends = fields
        .optional("end")
        .map_or(Some(vec![]), |end| match end.as_text() {
            Some(_) => Name::read(d, end).map(|name| vec![name]),
            None => List::<Name>::read(d, end).map(|names| names.0),
        });
    let bind = optional::<Name>(d, &mut fields, "as");
    let until = fields.optional("until");
    let fails = optional::<bool>(d, &mut fields, "fails");
    let has_fault = fields.first_remaining().is_some();
    let fault = has_fault.then(|| read_kind(d, &mut fields)).flatten();
    let until = until.and_then(|until| read_until(d, until, fault.as_deref()));
    fields.finish(d);
    let written_id = id?;
    let trigger = trigger?;
    let timeout = timeout?;
    let after = after?;
    let ends = ends?;
    let never = never?;
    let fails = fails?.unwrap_or_default();
    let kind = fault.as_ref().and_then(|fault| faults::find(fault.kind()));
    let sends_request = kind.is_some_and(|kind| {
        matches!(
            kind.family,
            Family::Admin | Family::Membership | Family::Shards
        )
    });
    let id = written_id.map_or(String::new(), |name| name.0);
    let inner_delay = trigger
        .map(|trigger| trigger.after)
        .filter(|delay| !delay.max.is_zero());
    let problem = match (trigger, timeout) {
        _ if d.mistakes.len() > errors => return None,
        _ if when.is_some() && require.is_some() => {
            "a step cannot have both `when` and `require`. Write two steps".to_string()
        }
        (None, Some(_)) => {
            "`timeout` needs `when` or `require`. For a delay, write `after`".to_string()
        }
        (_, Some(Duration::ZERO)) => "`timeout` must be greater than 0".to_string(),
        _ if after.and(inner_delay).is_some() => "this step has `after` twice".to_string(),
        _ if fails && !sends_request => {
            "`fails` needs a fault that is a request, such as `transfer-leader`, `shrink` or \
             `action`. For the operations of a `send`, write `never: send-acknowledged`"
                .to_string()
        }
        _ if !has_fault && until.is_some() => "`until` needs a fault in the same step".to_string(),
        _ if !has_fault
            && bind != Some(None)
            && trigger.is_none_or(|trigger| trigger.event.subject().is_none()) =>
        {
            "`as` needs a fault, or a `when` whose event is about a node or a client".to_string()
        }
        (None, _) if !has_fault && after.is_none() && ends.is_empty() && never.is_empty() => {
            "a step needs `when`, `require`, `never`, `after`, `end` or a fault".to_string()
        }
        _ if id.len() > ID_MAX && !d.scope.is_plan => {
            format!("the `id` of a step can have at most {ID_MAX} characters")
        }
        _ => String::new(),
    };
    if !problem.is_empty() {
        return d.error(Diagnostic::new(node.place, problem));
    }
    let bind = bind?.map(|name| name.0);
    let when = When::once(STEP_DUE, 1, Duration::ZERO, None);
    Some(WrittenStep {
        step: Step {
            id,
            wait: trigger.map(|trigger| StepWait {
                event: trigger.event,
                count: trigger.count,
            }),
            is_required: require.is_some(),
            never,
            fails,
            timeout,
            after: after.or(inner_delay).unwrap_or(Span::fixed(Duration::ZERO)),
            ends: ends.into_iter().map(|name| name.0).collect(),
            bind: bind.clone().filter(|_| !has_fault),
        },
        fault: fault.map(|fault| FaultEntry {
            scheduled: ScheduledFault {
                bind,
                ..ScheduledFault::new(None, when, fault)
            },
            until,
        }),
    })
}

fn write_item(item: &Item<Located<WrittenStep>>) -> Yaml {
    let list = |all: &[_]| Some(Yaml::from_iter(all.iter().map(write_item)));
    let entries = match item {
        Item::Group(rounds, all) => vec![("repeat", Some((*rounds).into())), ("steps", list(all))],
        Item::Choice(all) => vec![("one_of", list(all))],
        Item::Single(Located { value, .. }) => {
            let step = &value.step;
            let fault = value.fault.as_ref();
            let when = step.wait.map(|StepWait { event, count }| match count {
                1 => Selected(event).write(),
                _ => EventTrigger::new(event, count, Span::fixed(Duration::ZERO)).write(),
            });
            let is_idle =
                when.is_none() && fault.is_none() && step.ends.is_empty() && step.never.is_empty();
            let has_delay = is_idle || !step.after.max.is_zero();
            let ends = step.ends.iter().map(|id| id.as_str().into());
            let mut entries = vec![
                ("id", (!step.id.is_empty()).then(|| step.id.as_str().into())),
                (
                    "as",
                    fault
                        .map_or(&step.bind, |scheduled| &scheduled.bind)
                        .as_deref()
                        .map(Into::into),
                ),
                (if step.is_required { "require" } else { "when" }, when),
                ("timeout", step.timeout.map(|timeout| timeout.write())),
                ("after", has_delay.then(|| step.after.write())),
                ("end", one_or_list(ends.collect())),
            ];
            if let Some(scheduled) = fault {
                let (kind, mut arguments) = entry_of(&*scheduled.fault);
                omit_open_end(&*scheduled.fault, &mut arguments);
                entries.push((kind, Some(arguments)));
            }
            let until = fault.and_then(|entry| entry.until);
            entries.push(("until", until.map(|event| Selected(event).write())));
            entries.push(("fails", step.fails.then_some(true.into())));
            entries.push((
                "never",
                one_or_list(step.never.iter().map(Never::write).collect()),
            ));
            entries
        }
    };
    let given = entries
        .into_iter()
        .filter_map(|(key, value)| Some((key.into(), value?)));
    Mapping::from_iter(given).into()
}

impl Value for WrittenSteps {
    as_written!();

    fn read(d: &mut Decoder, node: &Node) -> Option<Self> {
        let items = read_list(d, node, 0)?;
        if most(&items, &|_| 1) > FAULTS_MAX as u128 {
            let text = format!("a run can have at most {FAULTS_MAX} steps");
            return d.error(Diagnostic::new(node.place, text).help("lower `repeat`"));
        }
        Some(WrittenSteps(items))
    }

    fn write(&self) -> Yaml {
        self.0.iter().map(write_item).collect()
    }

    fn form() -> String {
        "a list, each a step".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let name = Name::schema(vocabulary);
        let list = json!({ "$ref": "#/properties/steps" });
        let forbidden = json!({ "$ref": "#/properties/never/items" });
        let of_fault =
            |key: &str| json!({ "$ref": format!("#/properties/faults/items/properties/{key}") });
        let mut keys = Map::from_iter(
            [
                ("timeout", Duration::schema(vocabulary)),
                ("after", Span::schema(vocabulary)),
                ("end", json!({ "anyOf": [name, schema::list(&name)] })),
                ("require", of_fault("when")),
                ("fails", bool::schema(vocabulary)),
                (
                    "never",
                    json!({ "anyOf": [forbidden, schema::list(&forbidden)] }),
                ),
                ("steps", list.clone()),
                ("one_of", list.clone()),
            ]
            .map(|(key, schema)| (key.to_string(), schema)),
        );
        let kinds = faults::REGISTRY.iter().map(|kind| kind.keys().key);
        for key in kinds.chain(["id", "as", "when", "until", "repeat"]) {
            keys.insert(key.to_string(), of_fault(key));
        }
        let group = json!({ "type": "array", "allOf": [list] });
        json!({ "type": "array", "items": { "anyOf": [schema::closed(keys, &[]), group] } })
    }
}

impl WrittenSteps {
    /// Returns the id of each step.
    pub(in crate::model) fn ids(&self) -> Vec<String> {
        let steps = assemble(Some(self), &mut Vec::new()).steps;
        singles(&steps)
            .into_iter()
            .map(|step| step.id.clone())
            .collect()
    }

    /// Returns whether a step requires or forbids an event.
    pub(in crate::model) fn asserts(&self) -> bool {
        let mut steps = singles(&self.0).into_iter();
        steps.any(|written| written.value.step.asserts())
    }

    /// Returns a time within which the steps and their faults are over. `timeout` is that of a step
    /// without one.
    pub(in crate::model) fn longest(&self, timeout: Duration) -> Duration {
        let length = |written: &Located<WrittenStep>| {
            let step = &written.value.step;
            let mut lasts = Duration::ZERO;
            for entry in written.value.fault.iter() {
                entry.fault.boxed().parts(&mut |_, part| match part {
                    Part::Span(span) if span.max < DURATION_MAX => lasts += span.max,
                    _ => {}
                });
            }
            let ends = |entry: &FaultEntry| entry.until.or(entry.fault.facts().until).is_some();
            lasts += timeout * u32::from(written.value.fault.as_ref().is_some_and(ends));
            let wait = step.wait.map(|_| step.timeout.unwrap_or(timeout));
            (wait.unwrap_or_default() + step.after.max + lasts).as_millis()
        };
        let seconds = most(&self.0, &length) / 1000 + 1;
        Duration::from_secs(seconds.min(DURATION_MAX.as_secs().into()) as u64)
    }
}

/// The steps of a file, and the place of each.
pub(in crate::model) struct PlacedSteps {
    pub(in crate::model) steps: Vec<Item<Step>>,
    pub(in crate::model) places: Vec<SourceLocation>,
}

/// Gives each step an id, and moves its fault to `faults`.
pub(in crate::model) fn assemble(
    written: Option<&WrittenSteps>,
    faults: &mut Vec<Located<FaultEntry>>,
) -> PlacedSteps {
    let mut places = Vec::new();
    let items = written.map_or(&[][..], |written| &written.0);
    let steps = map(items, &mut |Located { place, value }| {
        let mut step = value.step.clone();
        let place = *place;
        places.push(place);
        if step.id.is_empty() {
            step.id = default_id(places.len());
        }
        if let Some(mut value) = value.fault.clone() {
            value.scheduled.id = Some(step.id.clone());
            faults.push(Located { place, value });
        }
        step
    });
    PlacedSteps { steps, places }
}

/// The two keys of a file that list faults.
pub(in crate::model) struct WrittenFaults {
    /// The faults that belong to no step.
    pub(in crate::model) faults: Vec<FaultEntry>,
    pub(in crate::model) steps: Option<WrittenSteps>,
}

/// Returns the `faults` and the `steps` of a scenario's file.
pub(in crate::model) fn to_written(scenario: &Spec) -> WrittenFaults {
    let entries = scenario.faults.iter().map(|scheduled| FaultEntry {
        scheduled: scheduled.clone(),
        until: scheduled.id.as_ref().and_then(|id| scenario.ending_of(id)),
    });
    let (own, others): (Vec<_>, Vec<_>) = entries.partition(|entry| entry.when.is_step());
    let own = BTreeMap::from_iter(own.iter().map(|entry| (entry.id.as_deref(), entry)));
    let mut position = 0;
    let items = map(&scenario.steps, &mut |step| {
        let fault = own.get(&Some(&*step.id)).copied().cloned();
        let mut step = step.clone();
        position += 1;
        if step.id == default_id(position) {
            step.id.clear();
        }
        // An edit of the plan may have delayed the fault.
        if let Some(When::On(trigger)) = fault.as_ref().map(|entry| entry.when) {
            step.after.min += trigger.after.min;
            step.after.max += trigger.after.max;
        }
        let place = SourceLocation::START;
        let value = WrittenStep { step, fault };
        Located { place, value }
    });
    WrittenFaults {
        faults: others,
        steps: (!items.is_empty()).then_some(WrittenSteps(items)),
    }
}
