//! Applies faults to single messages, and records what they matched.

use crate::{
    context::RunContext, faults::seen_messages::SeenMessages, recovery::quorum::QuorumMonitor,
};
use squall_effect::{Effect, Link, MessageAction, MessageRule, Party};
use squall_history::{
    EffectChange as Change, EffectResult, Event, EventKind, FaultRef, SimTime,
    calls::{CallFilter, CallPoint},
};
use squall_machine::{HostId, SentMessage};
use squall_scenario::{Plan, selects_messages};
use squall_wire::{Fate, Treatment};
use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

/// The event with which a fault's first match on a link reaches the scheduler. It is not recorded.
pub(crate) const MESSAGE_MATCHED: Event = Event::custom(&EventKind {
    name: "message-matched",
    subject: None,
    about: "a fault selected a message",
});

/// Returns whether the plan selects messages, or names one as an event.
pub(crate) fn needs_messages(plan: &Plan) -> bool {
    let is_message = |event| CallFilter::of(event).is_some_and(|it| it.point == CallPoint::Sent);
    plan.faults.iter().any(|it| selects_messages(&*it.fault)) || plan.named_events().any(is_message)
}

/// One occurrence of a fault.
struct Active {
    fault: FaultRef,
    rule: MessageRule,
    /// The hosts of each link of the rule.
    hosts: Vec<(HostId, HostId)>,
    selects_until: SimTime,
    until: Option<Event>,
    /// The number of matching messages, including those that passed.
    matched: u64,
    /// The links on which a message was affected, and the number of them that the history has.
    affected: Vec<Link>,
    recorded: usize,
    seen: SeenMessages,
    /// Set once the fault has ended, or has selected its last message.
    is_over: Arc<AtomicBool>,
}

impl Active {
    /// Counts a message, and returns its link if the fault selects it.
    fn select(&mut self, message: &SentMessage<'_>) -> Option<Link> {
        let index = self
            .hosts
            .iter()
            .position(|it| *it == message.link)
            .filter(|_| message.at < self.selects_until)?;
        let MessageRule {
            filter,
            port,
            skip,
            count,
            ..
        } = &self.rule;
        if port.is_some_and(|it| it != message.port)
            || filter
                .as_ref()
                .is_some_and(|it| !it.matches(message.is_response, message.name))
        {
            let port = (port.is_some() || message.name.is_empty()).then_some(message.port);
            self.seen.add(message.is_response, message.name, port);
            return None;
        }
        self.matched += 1;
        if count.is_some() && *count == self.matched.checked_sub(*skip) {
            self.is_over.store(true, Relaxed);
        }
        (self.matched > *skip && count.is_none_or(|it| self.matched - skip <= it))
            .then(|| self.rule.links[index])
    }

    fn change(&self, link: Link) -> Change {
        Change::Shape {
            links: vec![link],
            how: self.rule.to_string(),
        }
    }
}

/// The active faults, by their numbers.
#[derive(Clone, Default)]
struct Rules(Arc<Mutex<BTreeMap<usize, Active>>>);

impl Rules {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<usize, Active>> {
        self.0.lock().expect("this mutex is never poisoned")
    }

    /// Applies the oldest fault that selects the message. Calls `on_new_link` with the sender if the
    /// history must record that.
    fn decide(&self, message: &SentMessage<'_>, on_new_link: impl Fn(Party)) -> Option<Fate> {
        self.lock().iter_mut().find_map(|(number, it)| {
            let link = it.select(message)?;
            if !it.affected.contains(&link) {
                it.affected.push(link);
                on_new_link(link.0);
            }
            let treatment = match it.rule.action {
                MessageAction::Drop => Treatment::Drop,
                MessageAction::Delay(by) => Treatment::Delay(by),
                MessageAction::Hold => Treatment::Hold,
                MessageAction::Duplicate => Treatment::Strand,
            };
            Some(Fate {
                fault: *number,
                treatment,
            })
        })
    }
}

/// The faults on messages of one run.
pub(crate) struct MessageFaults<'r> {
    context: &'r RunContext,
    quorum: &'r QuorumMonitor,
    rules: Rules,
    started: usize,
}

impl<'r> MessageFaults<'r> {
    pub(crate) fn new(context: &'r RunContext, quorum: &'r QuorumMonitor) -> MessageFaults<'r> {
        let (rules, recorder) = (Rules::default(), context.recorder.clone());
        let shared = rules.clone();
        context.machine.select_messages(Box::new(move |message| {
            shared.decide(message, |sender| {
                recorder.announce(message.at, MESSAGE_MATCHED, sender)
            })
        }));
        MessageFaults {
            context,
            quorum,
            rules,
            started: 0,
        }
    }

    /// Starts a fault, and returns its number.
    pub(crate) fn start(
        &mut self,
        fault: FaultRef,
        mut rule: MessageRule,
        until: Option<Event>,
    ) -> usize {
        let context = self.context;
        if let Some(spared) = context.spared.get() {
            rule.links.retain(|link| matches!(Effect::Cut(vec![*link]).sparing(*spared), Some(Effect::Cut(left)) if !left.is_empty()));
        }
        let active = Active {
            fault,
            hosts: rule
                .links
                .iter()
                .map(|it| (context.host(it.0), context.host(it.1)))
                .collect(),
            selects_until: context.now() + rule.duration,
            rule,
            until,
            matched: 0,
            affected: Vec::new(),
            recorded: 0,
            seen: SeenMessages::default(),
            is_over: Arc::default(),
        };
        self.started += 1;
        self.rules.lock().insert(self.started, active);
        self.started
    }

    /// Records the links on which a fault has newly taken effect.
    pub(crate) fn record_matches(&self) {
        for it in self.rules.lock().values_mut() {
            for link in &it.affected[it.recorded..] {
                self.quorum
                    .filter_link(&it.fault, *link, it.is_over.clone());
                self.context.record_effect(
                    &it.fault,
                    vec![],
                    it.change(*link),
                    EffectResult::Started,
                );
            }
            it.recorded = it.affected.len();
        }
    }

    /// Ends the faults for which `is_over` accepts the number and the `until` event. Returns their
    /// numbers.
    pub(crate) fn end(&self, is_over: impl Fn(usize, Option<Event>) -> bool) -> Vec<usize> {
        self.record_matches();
        let ended = Vec::from_iter(
            self.rules
                .lock()
                .extract_if(.., |number, it| is_over(*number, it.until)),
        );
        for (number, it) in &ended {
            let record = |change, result| {
                self.context
                    .record_effect(&it.fault, vec![], change, result)
            };
            it.is_over.store(true, Relaxed);
            for link in &it.affected {
                record(it.change(*link), EffectResult::Stopped);
            }
            if it.affected.is_empty() {
                let text = match it.matched {
                    0 => it.seen.explain("on its links while it lasted"),
                    count => format!("`skip` let all {count} matching messages pass"),
                };
                record(Change::Said { text }, EffectResult::NoTarget);
            } else {
                self.context.machine.end_message_fault(*number);
            }
        }
        ended.iter().map(|it| it.0).collect()
    }
}
