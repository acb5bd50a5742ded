//! Writes the steps of a script from a history.

use super::{
    faults::{self, Action, Kind},
    operations::seconds,
    programs::Programs,
    python::literal,
    setup,
    symptom::Symptom,
    triggers::{Firing, awaited_events, firings, has_event_in_start},
};
use crate::events::{NODE_READY, NODE_UPGRADED};
use squall_history::{
    ClientId, Effect, EffectChange, Entry, EntryKind, NodeId, Observation, Party, PowerLoss, Role,
    SimTime,
};
use squall_scenario::Plan;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The longest pause that a script leaves out, if no operation begins in it.
const NEGLIGIBLE: Duration = Duration::from_millis(1);

/// The time within which the effects of a fault follow the call that has fired it.
const IMMEDIATE: Duration = Duration::from_micros(10);

/// The note for a power loss that keeps a random part of the unsynced data.
const PARTIAL_LOSS: &str = "a simulated power loss may have kept a part of the unsynced data, which \
    the script's rarely does. If the failure needs that, the script will not reproduce it";

/// The note for a plan with `what_if`.
const ASSUMED_SURVIVAL: &str = "the plan's `what_if` protects files from power losses, which a script \
    cannot do. The bug that loses them may fail first";

#[derive(Default)]
pub(super) struct Steps {
    /// The body of the script's function.
    pub(super) lines: Vec<String>,
    /// A description of each step, for the report.
    pub(super) story: Vec<String>,
    /// Its length after the last step that sends operations, and their number.
    last_sending: (usize, usize),
    pub(super) notes: Vec<String>,
    /// The events, the clients and the groups of system calls that the steps need.
    pub(super) events: BTreeSet<String>,
    pub(super) clients: BTreeSet<ClientId>,
    pub(super) intercepted: BTreeSet<&'static str>,
    pub(super) last_crash: Option<SimTime>,
    kinds: BTreeSet<Kind>,
    /// The faults that a script cannot perform.
    refused: BTreeSet<String>,
    /// The time of the last step, and the number of operations that have begun since.
    time: SimTime,
    unsent: usize,
    /// The node and the kind of each active disk fault.
    active: BTreeSet<(Party, Kind)>,
    /// The nodes whose disk has had errors since their start.
    disturbed: BTreeSet<Party>,
    /// For each fault that a call has just fired, the time, the line that awaits the call, and its actions.
    fired: BTreeMap<String, (SimTime, usize, Vec<String>)>,
}

impl Steps {
    pub(super) fn of(
        programs: &Programs<'_>,
        plan: &Plan,
        history: &[Entry],
        symptom: &Symptom,
    ) -> Result<Steps, String> {
        let mut steps = Steps {
            lines: setup::lines(programs, plan)?,
            story: setup::story(programs),
            ..Steps::default()
        };
        steps.follow(programs, plan, history);
        let by_chance = EffectChange::PowerLoss {
            unsynced: PowerLoss::Chance,
        };
        let is_partial =
            |it: &Entry| matches!(&it.what, EntryKind::Effect(it) if it.change == by_chance);
        if history.iter().any(is_partial) {
            steps.notes.push(PARTIAL_LOSS.into());
        }
        if *plan.what_if() != Default::default() {
            steps.notes.push(ASSUMED_SURVIVAL.into());
        }
        let document = programs.document();
        if steps.kinds.contains(&Kind::Wipe)
            && (document.protocol.is_native() || document.passes("cluster_state"))
        {
            steps
                .refused
                .insert("a `wipe` after which the node joins again".into());
        }
        if !steps.refused.is_empty() {
            let refused = Vec::from_iter(steps.refused).join(", ");
            return Err(format!(
                "a script cannot perform {refused}. Try `shrink`, which removes a fault unless the failure needs it"
            ));
        }
        if symptom
            .exiting
            .is_some_and(|it| steps.disturbed.contains(&Party::Node(it)))
        {
            return Err(
                "a script cannot distinguish a crash after a disk error from a deliberate exit"
                    .into(),
            );
        }
        if !symptom.pair.is_null() {
            steps.lines.retain(|it| !it.starts_with("run.send_until"));
            let body = steps.lines.iter().map(|it| format!("    {it}"));
            let first = "for number in symptom.attempts(run):".to_string();
            let last = "    symptom.attempt(run, number)".to_string();
            steps.lines = [first].into_iter().chain(body).chain([last]).collect();
            steps
                .story
                .push("send the two requests together, and then the later ones".into());
            steps.intercepted.insert("changes");
        }
        Ok(steps)
    }

    /// Returns the kind of fault that the control omits.
    pub(super) fn control(&self) -> &'static str {
        self.kinds.first().map_or("concurrency", |it| it.name())
    }

    fn follow(&mut self, programs: &Programs<'_>, plan: &Plan, history: &[Entry]) {
        let is_setup = |it: &&Entry| it.t == SimTime(0) && !matches!(it.what, EntryKind::Effect(_));
        let setup = history
            .iter()
            .take_while(|it| plan.has_setup_phase() && is_setup(it))
            .count();
        let (firings, events) = (
            firings(plan, history, setup),
            awaited_events(programs, history),
        );
        let mut armed = BTreeMap::new();
        for (index, Entry { t, what }) in history.iter().enumerate() {
            if index == setup && plan.has_setup_phase() {
                self.step(SimTime(0), "run.sync_disks()".into());
            }
            for (number, firing) in (1..).zip(&firings) {
                if firing.armed == index {
                    armed.insert(number, self.arm(*t, number, firing));
                }
                if firing.fired == index {
                    self.await_call(*t, number, firing, armed[&number]);
                }
            }
            match what {
                EntryKind::Invoke { .. } => self.unsent += 1,
                EntryKind::Effect(effect) => self.perform(*t, plan, effect),
                EntryKind::Node { node, saw } => match (saw, events.get(&index)) {
                    (_, Some((event, count))) => {
                        let name = literal(&event[..].into());
                        self.step(
                            *t,
                            format!("run.wait_for_event(\"{node}\", {name}, count={count})"),
                        );
                        self.story.push(format!("wait for `{event}` on {node}"));
                        self.events.insert(event.clone());
                    }
                    (Observation::Reached { place }, _)
                        if place == NODE_READY.name()
                            && (index < setup || has_event_in_start(history, &events, index)) => {}
                    (Observation::Role { .. }, _) if programs.kind(*node).leadership.is_none() => {}
                    _ => self.observe(*t, *node, saw),
                },
                _ => {}
            }
        }
        if let Some(last) = history
            .last()
            .filter(|it| self.unsent > 0 || it.t > self.time)
        {
            self.advance(last.t);
        }
    }

    /// Lets the time pass until `at`, while the clients send their operations.
    fn advance(&mut self, at: SimTime) {
        let count = std::mem::take(&mut self.unsent);
        if count == 0 && at <= self.time + NEGLIGIBLE {
            return;
        }
        let operations = format!("{count} operation{}", if count == 1 { "" } else { "s" });
        let comment = if count > 0 {
            format!("  # {operations}")
        } else {
            String::new()
        };
        self.lines
            .push(format!("run.send_until({}){comment}", seconds(at)));
        if count > 0 {
            let (length, earlier) = self.last_sending;
            let is_continued = self.story.len() == length;
            self.story
                .truncate(self.story.len() - usize::from(is_continued));
            let all = count + if is_continued { earlier } else { 0 };
            self.story.push(match all {
                1 => "send the next request".into(),
                _ => format!("send the next {all} requests"),
            });
            self.last_sending = (self.story.len(), all);
        }
        self.time = at;
    }

    fn step(&mut self, at: SimTime, code: String) {
        self.advance(at);
        if self.lines.last() != Some(&code)
            || code.starts_with("run.partition")
            || code.starts_with("run.reconnect")
        {
            self.lines.push(code);
        }
    }

    /// Starts to count the calls of a trigger, and returns the position of that line.
    fn arm(&mut self, at: SimTime, number: usize, firing: &Firing) -> usize {
        match &firing.arguments {
            Some(arguments) => {
                self.intercepted.insert("changes");
                // The operation that begins now must not be sent first.
                let at = SimTime(at.0.saturating_sub(1_000)).max(self.time);
                self.step(at, format!("call_{number} = run.at_call({arguments})"));
            }
            None => self.notes.push(format!(
                "the script cannot see the call that fires `{}`, and keeps only its time",
                firing.fault
            )),
        }
        self.lines.len() - 1
    }

    fn await_call(&mut self, at: SimTime, number: usize, firing: &Firing, line: usize) {
        if let Some(arguments) = &firing.arguments {
            self.step(at, format!("run.wait_for_call(call_{number})"));
            self.story.push(format!(
                "wait for this call: {}",
                arguments.replace('"', "")
            ));
            if firing.is_immediate {
                self.fired.insert(firing.fault.clone(), (at, line, vec![]));
            }
        }
    }

    fn observe(&mut self, at: SimTime, node: NodeId, saw: &Observation) {
        match saw {
            Observation::Booted {
                incarnation: 2.., ..
            } => {
                self.step(at, format!("run.start(\"{node}\")"));
                self.story.push(format!("start {node}"));
                let is_failing =
                    |it: &(Party, Kind)| it.0 == Party::Node(node) && it.1.is_disk_error();
                if !self.active.iter().any(is_failing) {
                    self.disturbed.remove(&Party::Node(node));
                }
            }
            Observation::Reached { place } if place == NODE_READY.name() => {
                self.step(at, format!("run.wait_until_ready(\"{node}\")"));
            }
            Observation::Reached { place } if place == NODE_UPGRADED.name() => {
                self.refused.insert("an upgrade".into());
            }
            Observation::Role {
                role: Role::Leader, ..
            } => {
                self.step(at, format!("run.wait_for_leader(\"{node}\")"));
                self.story.push(format!("{node} is the leader"));
            }
            Observation::Refused { .. } | Observation::Panicked { .. } => {
                self.step(at, format!("run.wait_for_exit(\"{node}\")"));
            }
            _ => {}
        }
    }

    /// Notes what an action of `effect` needs, and what it does to a disk.
    fn note(&mut self, action: &Action, effect: &Effect) {
        self.kinds.extend(action.kind);
        if effect.change == EffectChange::Healed {
            self.active.clear();
        }
        let on_disk = action
            .kind
            .filter(|it| it.is_disk_error() || *it == Kind::SlowDisk);
        let Some((&target, kind)) = effect.on.first().zip(on_disk) else {
            return;
        };
        self.intercepted
            .extend((kind != Kind::FullDisk).then_some("changes"));
        self.intercepted
            .extend(action.needs_reads.then_some("reads"));
        self.disturbed
            .extend((kind.is_disk_error() && !action.ends).then_some(target));
        if action.ends {
            self.active.remove(&(target, kind));
        } else if !self.active.insert((target, kind)) {
            let id = &effect.fault.id;
            self.refused
                .insert(format!("the fault `{id}` during another of its kind"));
        }
    }

    fn perform(&mut self, at: SimTime, plan: &Plan, effect: &Effect) {
        let Some(actions) = faults::actions(plan, effect) else {
            let (id, kind) = (&effect.fault.id, &effect.fault.kind);
            let is_on_client = effect.on.iter().any(|it| matches!(it, Party::Client(_)));
            let detail = match effect.change {
                _ if is_on_client => " on a client",
                EffectChange::PowerLoss { .. } => " with torn writes",
                EffectChange::Disk { .. } => " with short or misdirected writes",
                _ => "",
            };
            self.refused
                .insert(format!("the fault `{id}` (`{kind}`{detail})"));
            return;
        };
        if let EffectChange::Cut { links } = &effect.change {
            for party in links.iter().flat_map(|it| [it.0, it.1]) {
                if let Party::Client(client) = party {
                    self.clients.insert(client);
                }
            }
        }
        for action in actions {
            self.note(&action, effect);
            if matches!(action.kind, Some(Kind::Kill | Kind::PowerLoss)) {
                self.last_crash = Some(at);
            }
            let firing = self.fired.get_mut(&effect.fault.id);
            match firing.filter(|it| at <= it.0 + IMMEDIATE && !action.ends) {
                Some((_, line, calls)) => {
                    calls.push(action.code);
                    let line = &mut self.lines[*line];
                    line.truncate(
                        line.rfind(", then=lambda")
                            .filter(|_| calls.len() > 1)
                            .unwrap_or(line.len() - 1),
                    );
                    *line += &match &calls[..] {
                        [call] => format!(", then=lambda: {call})"),
                        _ => format!(", then=lambda: [{}])", calls.join(", ")),
                    };
                }
                None => self.step(at, action.code),
            }
            let text = effect.to_string();
            if effect.change != EffectChange::Boot && self.story.last() != Some(&text) {
                self.story.push(text);
            }
        }
    }
}
