//! The runs that provide the evidence.

use super::{
    api::{message_of, method, short_name, used_items, walk},
    proxy::{Direction, Intercept, Proxied},
};
use bytes::Bytes;
use prost::Message;
use prost_reflect::{DynamicMessage, FieldDescriptor, ReflectMessage};
use squall_history::{View, stream};
use squall_judge::Verdict;
use squall_run::Pack;
use squall_scenario::{Plan, Vocabulary};
use std::{
    collections::BTreeMap,
    sync::{Arc, LazyLock, Mutex},
};

/// The file with the scenarios. Each starts with a line such as `--- 3`, which gives its number of
/// seeds.
const SCENARIOS: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/tests/etcd/api_coverage/scenarios.txt"
);

/// The number of runs in which a change must go unnoticed for a field to count as unchecked.
const ATTEMPTS: usize = 3;

/// How often each method was called, each field was set and each enum value was used.
type Traffic = BTreeMap<(Direction, String), u64>;

/// A run with unchanged messages.
struct Baseline {
    plan: Plan,
    traffic: Traffic,
}

static BASELINES: LazyLock<Vec<Baseline>> = LazyLock::new(|| {
    let vocabulary = Vocabulary {
        services: vec![Arc::new(squall_run::service(&squall_etcd::Etcd))],
    };
    let mut all = Vec::new();
    for part in std::fs::read_to_string(SCENARIOS)
        .unwrap()
        .split("--- ")
        .skip(1)
    {
        let (seeds, body) = part.split_once('\n').unwrap();
        let source = format!("format: 1\nname: api\n{body}\n");
        let scenario = squall_scenario::parse("api", &source, &vocabulary)
            .unwrap_or_else(|errors| panic!("{errors}"));
        all.extend(
            (0..seeds.parse().unwrap()).map(|seed| record(squall_scenario::plan(&scenario, seed))),
        );
    }
    all
});

fn decode(path: &str, direction: Direction, bytes: Bytes) -> DynamicMessage {
    DynamicMessage::decode(message_of(&method(path), direction), bytes).unwrap()
}

/// Runs `plan` and returns the first violation that a client-side checker finds.
fn violation(plan: &Plan, intercept: Intercept) -> Option<String> {
    let pack = Arc::new(Proxied(intercept));
    let run = squall_run::run(plan, pack.clone()).unwrap();
    let view = View::new(&run.history);
    let mut checkers = pack
        .checkers()
        .iter()
        .filter(|checker| checker.client_side && (checker.applies)(&view));
    checkers.find_map(|checker| match (checker.check)(&view) {
        Verdict::Invalid(witness) => Some(format!("{}: {}", checker.name, witness.summary)),
        Verdict::Valid | Verdict::Unknown(_) => None,
    })
}

fn record(plan: Plan) -> Baseline {
    let traffic = Arc::new(Mutex::new(Traffic::new()));
    let shared = traffic.clone();
    let count = move |path: &str, direction, bytes: Bytes| {
        let mut traffic = shared.lock().unwrap();
        let mut add = |item| *traffic.entry((direction, item)).or_default() += 1;
        add(short_name(method(path).full_name()));
        walk(
            &mut decode(path, direction, bytes.clone()),
            &mut |message| {
                add(short_name(message.descriptor().full_name()));
                used_items(message).into_iter().for_each(&mut add);
            },
        );
        bytes
    };
    let found = violation(&plan, Arc::new(count));
    assert_eq!(
        found,
        None,
        "a run with unchanged messages must be valid:\n{}",
        plan.to_yaml_text()
    );
    let traffic = std::mem::take(&mut *traffic.lock().unwrap());
    Baseline { plan, traffic }
}

impl Baseline {
    fn count(&self, direction: Direction, item: &str) -> u64 {
        self.traffic
            .get(&(direction, item.to_string()))
            .copied()
            .unwrap_or(0)
    }
}

/// Returns whether a client called this method, set this field or used this enum value.
pub fn is_sent(item: &str) -> bool {
    BASELINES
        .iter()
        .any(|run| run.count(Direction::Request, item) > 0)
}

/// Returns whether a checker finds a violation if the proxy applies `change` to a random half of the
/// messages that can have `field`. `change` also receives a random bit.
pub fn is_noticed(
    direction: Direction,
    field: &FieldDescriptor,
    change: fn(&mut DynamicMessage, &FieldDescriptor, bool),
) -> bool {
    let (name, parent) = (
        short_name(field.full_name()),
        short_name(field.parent_message().full_name()),
    );
    let mut runs: Vec<&Baseline> = BASELINES
        .iter()
        .filter(|run| run.count(direction, &parent) > 0)
        .collect();
    runs.sort_by_key(|run| (run.count(direction, &name), run.count(direction, &parent)));
    runs.iter().rev().take(ATTEMPTS).any(|run| {
        let (field, rng) = (field.clone(), Mutex::new(stream(1, &name)));
        let intercept = move |path: &str, this_direction, bytes: Bytes| {
            if this_direction != direction {
                return bytes;
            }
            let (mut outer, mut rng) = (decode(path, direction, bytes), rng.lock().unwrap());
            walk(&mut outer, &mut |message| {
                if message.descriptor() == *field.parent_message() && rng.ratio(1, 2) {
                    change(message, &field, rng.ratio(1, 2));
                }
            });
            outer.encode_to_vec().into()
        };
        violation(&run.plan, Arc::new(intercept)).is_some()
    })
}
