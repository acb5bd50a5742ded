//! Faults on single requests and responses: `message-drop`, `message-delay`, `message-hold` and
//! `message-duplicate`.

use super::{
    Aim, AimContext, Draw, Family, FaultFacts, Kind, KindInfo, PlannedEffects, PlannedFacts,
    Reduce, Requirement, Strike,
};
use crate::{
    Profile, Service,
    effect::{ClusterView, Effect, Party},
    language::arguments,
    model::Selected,
    target::{PlannedTarget, Target},
    values::{Number, Span, methods::Messages},
};
use squall_effect::{MessageAction, MessageRule, Order};
use squall_history::{ANY_METHOD, MessageFilter, SeededStream};
use std::time::Duration;

arguments! {
    /// The messages that a fault affects.
    pub(crate) struct Selector => PlannedSelector, "a selection of messages" {
        /// the requests or responses
        @flat messages: Messages,
        /// the senders; any node or client if omitted
        from: Option<Target>,
        /// the receivers; any node or client if omitted
        to: Option<Target>,
        /// selects only the connections that were opened to this port
        port: Option<Number<1, 65_535>>,
        /// the number of matching messages that pass first
        skip: Number<0, 1_000_000> = Number(0),
        /// the most messages to affect; all if omitted
        count: Option<Number<1, 1_000_000>>,
        /// an event that ends the fault early
        until: Option<Selected>,
        /// the duration of the fault
        duration ["for"]: Span,
    }
    check |args, check| {
        let is_one_host = |target: &Target| *target == Target::LEADER || target.named().len() == 1;
        if args.from == args.to && args.to.as_ref().is_some_and(is_one_host) && !check.is_plan() {
            check.error("to", "`from` and `to` are the same host, so no message can match").help =
                Some("omit one of them to select all other hosts".to_string());
        }
    }
}

arguments! {
    /// Loses requests or responses, as a faulty proxy does. The rest of such a call is lost too, and
    /// it is reset when the fault ends. Except in chains, a swarm draws this only if `kinds` names it.
    pub(crate) struct DropMessages => PlannedDrop, "a `drop` fault" {
        /// the messages
        @flat selector: Selector,
    }
}

arguments! {
    /// Delivers requests or responses late. Other calls overtake them. Except in chains, a swarm
    /// draws this only if `kinds` names it.
    pub(crate) struct DelayMessages => PlannedDelay, "a delay of messages" {
        /// the messages
        @flat selector: Selector,
        /// the delay of each message
        by: Span,
    }
}

arguments! {
    /// Holds requests or responses back, and delivers them when the fault ends. Except in chains,
    /// a swarm draws this only if `kinds` names it.
    pub(crate) struct HoldMessages => PlannedHold, "a `hold` fault" {
        /// the messages
        @flat selector: Selector,
    }
}

arguments! {
    /// Resets a request's connection for its sender, and still delivers the request when the fault
    /// ends. If the sender has retried, the receiver gets a late duplicate. A swarm draws this only if
    /// `kinds` names it.
    pub(crate) struct DuplicateRequests => PlannedDuplicate, "a `duplicate` fault on messages" {
        /// the requests
        @flat selector: Selector,
    }
    check |args, check| {
        if args.selector.messages.filter().is_some_and(|filter| filter.is_response) {
            check.error("response", "only a request can be duplicated").help = Some(
                "write `request`. To make the sender repeat a request that has taken effect, `drop` its response".to_string(),
            );
        }
    }
}

/// Returns whether `fault` selects messages. Its first effect is then its first match, which can
/// be much later than its start.
pub fn selects_messages(fault: &dyn super::Fault) -> bool {
    fault.info().requires.contains(&Requirement::Messages)
}

/// Returns a fault that holds back the messages that `filter` selects between these hosts, or all of
/// them without a filter. If `drops` is true, it loses them instead.
pub fn on_messages(
    from: Vec<Party>,
    to: Vec<Party>,
    filter: Option<&MessageFilter>,
    duration: Duration,
    drops: bool,
) -> Box<dyn super::Fault> {
    let named = |hosts| Some(Target::Chosen(PlannedTarget::Named(hosts)));
    let selector = Selector {
        messages: Messages::of(filter),
        from: named(from),
        to: named(to),
        port: None,
        skip: Number(0),
        count: None,
        until: None,
        duration: Span::fixed(duration),
    };
    if drops {
        Box::new(DropMessages { selector })
    } else {
        Box::new(HoldMessages { selector })
    }
}

impl Selector {
    /// Selects `count` messages from one target to another, after the first `skip`.
    pub(crate) fn some(
        [from, to]: [&Target; 2],
        skip: u64,
        count: u64,
        duration: Duration,
    ) -> Selector {
        Selector {
            messages: Messages::of(None),
            from: Some(from.clone()),
            to: Some(to.clone()),
            port: None,
            skip: Number(skip),
            count: Some(Number(count)),
            until: None,
            duration: Span::fixed(duration),
        }
    }

    /// Draws a selection of the messages that `target` sends or receives.
    fn draw(
        rng: &mut SeededStream,
        profile: &Profile,
        target: &Target,
        duration: Span,
    ) -> Selector {
        let methods = profile
            .methods
            .map_or(&[ANY_METHOD][..], |methods| *rng.pick(methods.drawn));
        let filter = MessageFilter {
            is_response: rng.ratio(1, 2),
            patterns: methods.iter().map(|method| method.to_string()).collect(),
        };
        // A leader sends most requests between nodes, and receives their responses.
        let is_sender = (*target == Target::LEADER) ^ filter.is_response ^ rng.ratio(1, 4);
        Selector {
            messages: Messages::of(Some(&filter)),
            from: is_sender.then(|| target.clone()),
            to: (!is_sender).then(|| target.clone()),
            port: None,
            skip: Number(0),
            count: rng.ratio(1, 4).then_some(Number(1)),
            until: None,
            duration,
        }
    }

    /// Draws a selection of the messages in one direction between the leader and one follower.
    pub(super) fn draw_one_link(
        rng: &mut SeededStream,
        profile: &Profile,
        duration: Span,
    ) -> Selector {
        let drawn = Selector::draw(rng, profile, &Target::LEADER, duration);
        Selector {
            from: drawn.from.or(Some(Target::OneFollower)),
            to: drawn.to.or(Some(Target::OneFollower)),
            ..drawn
        }
    }

    /// Selects the first request of the same calls.
    fn first_request(mut self) -> Selector {
        let mut filter = self.messages.filter().unwrap_or_else(any_request);
        if std::mem::take(&mut filter.is_response) {
            std::mem::swap(&mut self.from, &mut self.to);
        }
        Selector {
            messages: Messages::of(Some(&filter)),
            count: Some(Number(1)),
            ..self
        }
    }

    /// Returns selections of fewer messages. The defaults are not simpler, because they select more.
    fn narrower(&self) -> Vec<Selector> {
        let mut all = vec![
            Selector {
                count: Some(Number(1)),
                ..self.clone()
            },
            Selector {
                until: None,
                ..self.clone()
            },
        ];
        if let Some(filter) = self.messages.filter() {
            all.extend(filter.patterns.iter().map(|only| {
                let filter = MessageFilter {
                    patterns: vec![only.clone()],
                    ..filter
                };
                Selector {
                    messages: Messages::of(Some(&filter)),
                    ..self.clone()
                }
            }));
        }
        all.retain(|candidate| candidate != self);
        all
    }
}

fn any_request() -> MessageFilter {
    MessageFilter {
        is_response: false,
        patterns: vec![ANY_METHOD.to_string()],
    }
}

impl PlannedSelector {
    fn rule(&self, action: MessageAction, view: &ClusterView) -> MessageRule {
        let resolve = |target: &Option<PlannedTarget>| match target {
            Some(target) => target.resolve(view),
            None => {
                let clients = view.clients.iter().copied().map(Party::Client);
                view.nodes
                    .iter()
                    .copied()
                    .map(Party::Node)
                    .chain(clients)
                    .collect()
            }
        };
        let senders = resolve(&self.from);
        let receivers = resolve(&self.to);
        let links = senders
            .iter()
            .flat_map(|from| receivers.iter().map(|to| (*from, *to)));
        MessageRule {
            action,
            links: links.filter(|(from, to)| from != to).collect(),
            filter: (self.messages.filter())
                .or_else(|| (action == MessageAction::Duplicate).then(any_request)),
            port: self.port.map(|port| port.0 as u16),
            skip: self.skip.0,
            count: self.count.map(|count| count.0),
            duration: self.duration,
        }
    }
}

impl PlannedSelector {
    /// Returns the longest time for which a fault with this action lasts.
    fn longest(&self, action: MessageAction) -> Duration {
        match action {
            MessageAction::Delay(by) => self.duration + by,
            MessageAction::Drop | MessageAction::Hold | MessageAction::Duplicate => self.duration,
        }
    }

    fn effects(&self, action: MessageAction, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let rule = self.rule(action, view);
        if rule.links.is_empty() {
            return vec![];
        }
        let order = Order::Messages {
            rule,
            until: self.until.map(|until| until.0),
            duration: self.longest(action),
        };
        vec![(Duration::ZERO, order.into())]
    }
}

/// Implements a kind from its name, its example, a function that completes a drawn selector, one
/// that returns its action, and whether it loses messages.
macro_rules! message_kind {
    ($kind:ident, $planned:ident, $name:literal, $example:literal, $new:expr, $action:expr, loses: $loses:literal) => {
        impl Kind for $kind {
            const NAME: &'static str = $name;
            const INFO: KindInfo = KindInfo {
                takes_clients: true,
                requires: &[Requirement::Messages],
                ..KindInfo::new(
                    Family::Network,
                    Aim::ISOLATION.weights([20, 20, 10]),
                    $example,
                )
            };

            fn facts(&self) -> FaultFacts {
                FaultFacts {
                    need: $loses.then_some(super::need::RESET),
                    until: self.selector.until.map(|until| until.0),
                    ..FaultFacts::default()
                }
            }
        }

        impl Draw for $kind {
            fn draw(rng: &mut SeededStream, _service: &Service, profile: &Profile) -> Self {
                let target = super::common_target(rng);
                let duration = Span::millis(300, 4_000);
                $new(Selector::draw(rng, profile, &target, duration))
            }

            fn aim(
                rng: &mut SeededStream,
                context: &AimContext<'_>,
                target: &Target,
            ) -> Option<Strike> {
                let duration = context.outage(rng, true);
                let selector = Selector::draw(rng, context.profile, target, duration);
                Some(Strike::new(Box::new($new(selector)), Some(target)))
            }
        }

        impl Reduce for $kind {
            fn simplified(&self) -> Vec<Self> {
                let with = |selector| {
                    let mut fault = self.clone();
                    fault.selector = selector;
                    fault
                };
                self.selector.narrower().into_iter().map(with).collect()
            }

            fn weaker(&self) -> Option<Box<dyn super::Fault>> {
                let selector = $loses.then(|| self.selector.clone())?;
                Some(Box::new(HoldMessages { selector }))
            }
        }

        impl PlannedEffects for $planned {
            fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
                self.selector.effects($action(self), view)
            }

            fn facts(&self) -> PlannedFacts {
                PlannedFacts {
                    duration: Some(self.selector.longest($action(self))),
                    ..PlannedFacts::default()
                }
            }

            fn bound_parties(&self, view: &ClusterView) -> Option<Vec<Party>> {
                Some(self.selector.to.as_ref()?.resolve(view))
            }
        }
    };
}

message_kind!(
    DropMessages,
    PlannedDrop,
    "message-drop",
    "message: { drop: { request: any, from: leader, to: one-follower, for: 2s } }",
    |selector| DropMessages { selector },
    |_| MessageAction::Drop,
    loses: true
);

message_kind!(
    DelayMessages,
    PlannedDelay,
    "message-delay",
    "message: { delay: { response: any, to: leader, count: 1, by: 500ms, for: 2s } }",
    |selector: Selector| DelayMessages {
        by: Span {
            min: selector.duration.min / 10,
            max: selector.duration.max / 2
        },
        selector,
    },
    |delay: &PlannedDelay| MessageAction::Delay(delay.by),
    loses: false
);

message_kind!(
    HoldMessages,
    PlannedHold,
    "message-hold",
    "message: { hold: { from: leader, to: followers, until: leader-changed, for: 3s } }",
    |selector| HoldMessages { selector },
    |_| MessageAction::Hold,
    loses: false
);

message_kind!(
    DuplicateRequests,
    PlannedDuplicate,
    "message-duplicate",
    "message: { duplicate: { request: any, from: leader, to: one-follower, count: 1, for: 2s } }",
    |selector: Selector| DuplicateRequests {
        selector: selector.first_request()
    },
    |_| MessageAction::Duplicate,
    loses: true
);
