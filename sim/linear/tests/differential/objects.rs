//! Histories and brute-force oracles for the non-transactional models. The specifications here
//! share no code with the checker's.

use super::random::{Corruption, Rng};
use std::collections::BTreeMap;

/// A list of numbers, which represents every state and every response in these tests.
type Numbers = Vec<i128>;

#[derive(Clone, Debug, PartialEq, Eq)]
struct Op {
    process: usize,
    name: &'static str,
    args: [i128; 2],
    /// The operation's response, or `None` if it failed.
    response: Option<Numbers>,
    unknown: bool,
    invoked: usize,
    completed: usize,
    /// The index in the history's `states` of the state that the object had when the operation ran.
    ran_in: usize,
}

pub struct History {
    model: &'static str,
    ops: Vec<Op>,
    states: Vec<Numbers>,
}

/// Returns the argument of `--initial` that matches [`initial_state`].
pub fn initial_argument(model: &str) -> Option<&'static str> {
    match model {
        "bank" => Some("0=4,1=4"),
        "semaphore" => Some("2"),
        _ => None,
    }
}

fn initial_state(model: &str) -> Numbers {
    match model {
        "bank" => vec![4, 4],
        "multi-register" => vec![0, 0],
        "counter" | "fenced-mutex" => vec![0],
        _ => vec![],
    }
}

fn operations(model: &str) -> &'static [&'static str] {
    match model {
        "register" | "cas-register" => &["read", "read", "write", "cas"],
        "multi-register" => &["read", "write"],
        "append-kv" => &["get", "get", "append", "append", "put"],
        "set" => &["read", "read", "add", "add", "remove"],
        "set-full" | "counter" => &["read", "add"],
        "queue" | "unordered-queue" | "priority-queue" => &["enqueue", "dequeue"],
        "stack" => &["push", "pop"],
        "bank" => &["read", "transfer"],
        "mutex" | "mutex-without-owners" | "reentrant-mutex" | "fenced-mutex" | "semaphore" => {
            &["acquire", "release"]
        }
        _ => panic!("the model {model} needs an oracle"),
    }
}

/// Returns every next state and response that the specification allows. There is none if the
/// operation must fail.
fn outcomes(model: &str, state: &[i128], op: &Op) -> Vec<(Numbers, Numbers)> {
    let ([a, b], process) = (op.args, op.process as i128);
    let with = |value: i128| [state, &[value]].concat();
    let without = |at: usize| ([&state[..at], &state[at + 1..]].concat(), vec![state[at]]);
    let only_if = |legal: bool, next: Numbers| if legal { vec![(next, vec![])] } else { vec![] };
    let popped = || state[..state.len().saturating_sub(1)].to_vec();
    match (model, op.name) {
        (_, "read" | "get") => vec![(state.to_vec(), state.to_vec())],
        ("multi-register", _) => only_if(
            true,
            if b == 1 {
                vec![a, state[1]]
            } else {
                vec![a, b]
            },
        ),
        (_, "write" | "put") => only_if(true, vec![a]),
        (_, "cas") => only_if(state == [a], vec![b]),
        ("counter", _) => only_if(true, vec![state[0] + a]),
        (_, "add") => only_if(
            true,
            (1..=9)
                .filter(|value| *value == a || state.contains(value))
                .collect(),
        ),
        (_, "remove") => only_if(
            true,
            state.iter().copied().filter(|value| *value != a).collect(),
        ),
        (_, "append" | "enqueue" | "push") => only_if(true, with(a)),
        (_, "dequeue" | "pop") if state.is_empty() => vec![(vec![], vec![])],
        ("queue", _) => vec![without(0)],
        ("stack", _) => vec![without(state.len() - 1)],
        ("priority-queue", _) => (0..state.len())
            .min_by_key(|at| state[*at])
            .map(without)
            .into_iter()
            .collect(),
        ("unordered-queue", _) => (0..state.len()).map(without).collect(),
        ("bank", _) => only_if(
            true,
            if b == 1 {
                vec![state[0] - a, state[1] + a]
            } else {
                vec![state[0] + a, state[1] - a]
            },
        ),
        // The state is the latest token and the holder. An unknown acquire reveals no token.
        ("fenced-mutex", "acquire") if state.len() > 1 || op.unknown => {
            only_if(state.len() == 1, with(process))
        }
        ("fenced-mutex", "acquire") => (state[0] + 1..40)
            .map(|token| (vec![token, process], vec![token]))
            .collect(),
        ("fenced-mutex", _) => only_if(state[1..] == [process], popped()),
        ("semaphore", "acquire") => only_if(state.len() < 2, with(process)),
        ("reentrant-mutex", "acquire") => {
            only_if(state.iter().all(|holder| *holder == process), with(process))
        }
        (_, "acquire") => only_if(state.is_empty(), with(process)),
        ("semaphore" | "mutex-without-owners", _) => only_if(!state.is_empty(), popped()),
        _ => only_if(state.last() == Some(&process), popped()),
    }
}

impl History {
    pub fn generate(model: &'static str, rng: &mut Rng) -> History {
        let mut history = History {
            model,
            ops: vec![],
            states: vec![initial_state(model)],
        };
        let (count, clients) = (3 + rng.below(6), 1 + rng.below(3));
        let huge = model == "counter" && rng.one_in(3);
        let (mut open, mut now) = (vec![None; clients], 0);
        while history.ops.len() < count || open.iter().any(Option::is_some) {
            now += 1;
            let process = rng.below(clients);
            match open[process].take() {
                None if history.ops.len() < count => {
                    let name = rng.pick(operations(model)).expect("a model has operations");
                    let mut args = [1 + rng.below(3) as i128, 1 + rng.below(2) as i128];
                    if huge {
                        args[0] = [i64::MAX, i64::MIN, 1][rng.below(3)].into();
                    }
                    open[process] = Some((history.ops.len(), false));
                    history.ops.push(Op {
                        process,
                        name,
                        args,
                        response: None,
                        unknown: rng.one_in(8),
                        invoked: now,
                        completed: 0,
                        ran_in: 0,
                    });
                }
                None => {}
                Some((at, false)) => {
                    open[process] = Some((at, true));
                    history.ops[at].ran_in = history.states.len() - 1;
                    let ran = history
                        .run(at, history.states.len() - 1, rng)
                        .filter(|_| !rng.one_in(12));
                    if let Some((next, response)) = ran {
                        history.states.push(next);
                        history.ops[at].response = Some(response);
                    }
                }
                Some((at, true)) => history.ops[at].completed = now,
            }
        }
        history
    }

    fn run(&self, op: usize, state: usize, rng: &mut Rng) -> Option<(Numbers, Numbers)> {
        let outcomes = outcomes(self.model, &self.states[state], &self.ops[op]);
        let (next, response) = rng.pick(&outcomes[..outcomes.len().min(3)])?;
        // The simulated counter wraps around, which the oracle must reject.
        Some((
            next,
            response.into_iter().map(|n| i128::from(n as i64)).collect(),
        ))
    }

    /// Tries to corrupt one response. For a lock, this wrongly grants or denies a request. Returns
    /// whether the history changed.
    pub fn corrupt(&mut self, corruption: Corruption, rng: &mut Rng) -> bool {
        let (at, other) = (rng.below(self.ops.len()), rng.below(self.ops.len()));
        let (before, op) = (self.ops.clone(), self.ops[at].clone());
        if op.unknown
            || !matches!(
                op.name,
                "read" | "get" | "dequeue" | "pop" | "cas" | "acquire" | "release"
            )
        {
            return false;
        }
        let garbles = matches!(
            (self.model, corruption),
            ("append-kv" | "set" | "set-full", _)
                | ("bank" | "multi-register", Corruption::Reorder)
        );
        if garbles
            && self.ops[at]
                .response
                .as_mut()
                .is_some_and(|response| corruption.garble(response, rng))
        {
            return self.ops != before;
        }
        let state = match corruption {
            Corruption::Stale => rng.below(op.ran_in + 1),
            Corruption::Future => op.ran_in + rng.below(self.states.len() - op.ran_in),
            _ if before[other].name != op.name || before[other].unknown => return false,
            Corruption::Reorder | Corruption::Duplicate => {
                self.ops[at].response = before[other].response.clone();
                if corruption == Corruption::Reorder {
                    self.ops[other].response = op.response;
                }
                return self.ops != before;
            }
        };
        self.ops[at].response = self.run(at, state, rng).map(|(_, response)| response);
        self.ops != before
    }

    /// Returns the expected verdict: valid, invalid, or `None` for unknown.
    pub fn verdict(&self) -> Option<bool> {
        let succeeded = || {
            self.ops
                .iter()
                .filter(|op| !op.unknown)
                .filter_map(|op| op.response.as_ref())
        };
        succeeded().next()?;
        if self.model == "set-full" {
            return self.set_full();
        }
        let overdrawn = self.model == "bank" && succeeded().flatten().any(|balance| *balance < 0);
        let ops: Vec<&Op> = self
            .ops
            .iter()
            .filter(|op| op.unknown || op.response.is_some())
            .collect();
        Some(!overdrawn && self.is_linearizable(&self.states[0], &ops))
    }

    fn is_linearizable(&self, state: &[i128], left: &[&Op]) -> bool {
        let Some(deadline) = left
            .iter()
            .filter(|op| !op.unknown)
            .map(|op| op.completed)
            .min()
        else {
            return true;
        };
        left.iter()
            .enumerate()
            .filter(|(_, op)| op.invoked < deadline)
            .any(|(at, op)| {
                let mut recorded = op.response.clone().unwrap_or_default();
                if self.model == "set" {
                    recorded.sort_unstable();
                    recorded.dedup();
                }
                let rest = [&left[..at], &left[at + 1..]].concat();
                outcomes(self.model, state, op)
                    .iter()
                    .any(|(next, response)| {
                        (op.unknown || *response == recorded) && self.is_linearizable(next, &rest)
                    })
            })
    }

    /// Returns the expected `set-full` verdict, by tracking each element through the events.
    fn set_full(&self) -> Option<bool> {
        // For each element: the time it became known, and the latest invocations of reads with and
        // without it. Times start at 1.
        let mut elements: BTreeMap<i128, (Option<usize>, usize, usize)> = BTreeMap::new();
        for (time, op) in self.events() {
            match (op.name, &op.response) {
                ("add", response) if time == op.invoked && (op.unknown || response.is_some()) => {
                    elements.entry(op.args[0]).or_default();
                }
                _ if time == op.invoked || op.unknown => {}
                (_, None) => {}
                ("add", Some(_)) => {
                    _ = elements
                        .entry(op.args[0])
                        .or_default()
                        .0
                        .get_or_insert(time)
                }
                (_, Some(read)) if (1..read.len()).any(|at| read[..at].contains(&read[at])) => {
                    return Some(false);
                }
                (_, Some(read)) if !read.iter().all(|member| elements.contains_key(member)) => {
                    return Some(false);
                }
                (_, Some(read)) => {
                    for (element, (known, present, absent)) in &mut elements {
                        if read.contains(element) {
                            (*known, *present) = (known.or(Some(time)), op.invoked.max(*present));
                        } else {
                            *absent = op.invoked.max(*absent);
                        }
                    }
                }
            }
        }
        if elements.values().any(|(known, present, absent)| {
            present < absent && known.is_some_and(|known| known < *absent)
        }) {
            return Some(false);
        }
        elements
            .values()
            .any(|(_, present, absent)| absent < present)
            .then_some(true)
    }

    fn events(&self) -> Vec<(usize, &Op)> {
        let mut events: Vec<_> = self
            .ops
            .iter()
            .flat_map(|op| [(op.invoked, op), (op.completed, op)])
            .collect();
        events.sort_by_key(|(time, _)| *time);
        events
    }

    /// Formats the `:value` of an event. `response` is `None` for an invocation.
    fn value(&self, op: &Op, response: Option<&Numbers>) -> String {
        let [a, b] = op.args;
        let register = |at: usize| {
            response
                .map(|values| values[at])
                .filter(|n| *n != 0)
                .map_or("nil".to_string(), |n| n.to_string())
        };
        match (self.model, op.name, response) {
            ("multi-register", "read", _) => {
                format!("[[:r :x {}] [:r :y {}]]", register(0), register(1))
            }
            ("multi-register", ..) if b == 1 => format!("[[:w :x {a}]]"),
            ("multi-register", ..) => format!("[[:w :x {a}] [:w :y {b}]]"),
            (_, "cas", _) => format!("[{a} {b}]"),
            (_, "transfer", _) => format!("{{:from {}, :to {}, :amount {a}}}", b - 1, 2 - b),
            (_, "append" | "put", _) => format!("\"{a}\""),
            (_, "write" | "add" | "remove" | "enqueue" | "push", _) => a.to_string(),
            (_, "get", Some(digits)) => format!(
                "\"{}\"",
                digits.iter().map(ToString::to_string).collect::<String>()
            ),
            ("set" | "set-full", _, Some(members)) => format!("{members:?}"),
            ("bank", _, Some(balances)) => format!("{{0 {}, 1 {}}}", balances[0], balances[1]),
            _ => response
                .and_then(|values| values.first())
                .map_or("nil".to_string(), ToString::to_string),
        }
    }

    pub fn to_edn(&self) -> String {
        let line = |(time, op): (usize, &Op)| {
            let (kind, response) = match &op.response {
                _ if time == op.invoked => ("invoke", None),
                _ if op.unknown => ("info", None),
                None => ("fail", None),
                Some(response) => ("ok", Some(response)),
            };
            let name = if self.model == "multi-register" {
                "txn"
            } else {
                op.name
            };
            format!(
                "{{:process {}, :type :{kind}, :f :{name}, :value {}}}\n",
                op.process,
                self.value(op, response)
            )
        };
        self.events().into_iter().map(line).collect()
    }
}
