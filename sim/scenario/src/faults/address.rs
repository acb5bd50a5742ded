//! The argument `address`, with which a restart gives its nodes other addresses.

use crate::{
    effect::{Effect, NewAddress},
    language::{Check, word_value},
};
use squall_history::{Event, EventKind, EventSubject};
use std::time::Duration;

word_value!(NewAddress, "an address", NewAddress::WORDS);

/// The event recorded when a node gets another address.
pub const ADDRESS_CHANGED: Event = Event::custom(&EventKind {
    name: "address-changed",
    subject: Some(EventSubject::Node),
    about: "a restart gave a node another address",
});

/// Rejects `address` together with any of the `others` that is in use. Each is a phrase.
pub(super) fn check(address: Option<NewAddress>, others: &[(&str, bool)], check: &mut Check<'_>) {
    let conflict = others.iter().find(|(_, is_used)| *is_used);
    if let (Some(_), Some((other, _))) = (address, conflict) {
        let message = format!("`address` cannot be combined with {other}");
        check.error("address", message).help = Some("remove one of them".to_string());
    }
}

/// Adds the change of addresses to `effects`, which kill all their nodes at one time. It follows those
/// kills and precedes the boots, so that each node starts with the new addresses of all others.
pub(super) fn with_change(
    effects: Vec<(Duration, Effect)>,
    address: Option<NewAddress>,
) -> Vec<(Duration, Effect)> {
    let killed = effects.iter().filter_map(|(at, effect)| match effect {
        Effect::Kill { node, .. } => Some((*at, *node)),
        _ => None,
    });
    let (times, nodes): (Vec<_>, Vec<_>) = killed.unzip();
    let (Some(address), Some(&at)) = (address, times.first()) else {
        return effects;
    };
    let is_boot = |(_, effect): &(Duration, Effect)| matches!(effect, Effect::Boot { .. });
    let (boots, mut all): (Vec<_>, Vec<_>) = effects.into_iter().partition(is_boot);
    all.push((at, Effect::Readdress { nodes, address }));
    all.extend(boots);
    all
}
