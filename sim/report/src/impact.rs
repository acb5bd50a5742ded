//! Works out which nodes and clients each fault affected, in what way and for how long.

use crate::triggering_calls::TriggeringCalls;
use squall_collections::Collect;
use squall_history::{
    Effect, EffectChange, EffectResult, Entry, EntryKind, Event, FaultRef, NodeId, Observation,
    Party, Role, SimTime,
};
use std::collections::{BTreeMap, BTreeSet};

/// The way in which a fault affects its targets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ImpactKind {
    Down,
    Paused,
    Partitioned,
    /// The fault makes links slow or lossy, resets connections, or disrupts HTTP/2.
    Degraded,
    /// The fault is a disk fault, a clock fault, a failpoint or an administrative action.
    Other,
    Load,
}

/// One effect of a fault, with its duration.
#[derive(Clone, Debug)]
pub(crate) struct Impact<'h> {
    pub(crate) effect: &'h Effect,
    /// The index of the effect in the history.
    pub(crate) index: usize,
    pub(crate) kind: ImpactKind,
    /// The affected hosts. For a fault on links, these are the hosts that the fault isolates,
    /// rather than both ends of every link.
    pub(crate) targets: Vec<Party>,
    /// The node among `targets` that was the leader when the effect began, if any.
    pub(crate) leader: Option<NodeId>,
    /// True if `leader` was inferred.
    is_inferred: bool,
    /// The phrase that names the call which triggered the fault, if one did.
    call: String,
    pub(crate) from: SimTime,
    /// The time at which the effect ended. It equals `from` for an instantaneous effect, and is
    /// `None` if the effect lasts to the end of the history.
    pub(crate) to: Option<SimTime>,
}

impl Impact<'_> {
    pub(crate) fn fault(&self) -> &FaultRef {
        &self.effect.fault
    }

    /// Returns whether this is an idle phase that only postpones the first operation of `history`.
    pub(crate) fn delays_clients(&self, history: &[Entry]) -> bool {
        let mut earlier = history[..self.index].iter();
        self.effect.change == EffectChange::Load { times: 0 }
            && !earlier.any(|it| matches!(it.what, EntryKind::Invoke { .. }))
    }

    /// Describes the effect, and mentions the leader if it was a target.
    pub(crate) fn text(&self) -> String {
        let text = describe(self.effect) + &self.call;
        match self.leader {
            Some(leader) if self.is_inferred => {
                format!("{text} ({leader} was the inferred leader)")
            }
            Some(leader) => format!("{text} ({leader} was the leader)"),
            None => text,
        }
    }
}

fn kind_of(change: &EffectChange) -> Option<ImpactKind> {
    use EffectChange as C;
    Some(match change {
        C::Kill | C::Stop { .. } | C::PowerLoss { .. } | C::Wipe => ImpactKind::Down,
        C::Pause => ImpactKind::Paused,
        C::Cut { .. } => ImpactKind::Partitioned,
        C::Shape { .. } | C::ResetConnections { .. } | C::Refuse | C::Http2 { .. } => {
            ImpactKind::Degraded
        }
        C::Admin { .. }
        | C::Clock { .. }
        | C::Failpoint { .. }
        | C::Address { .. }
        | C::Dns { .. }
        | C::Disk { .. }
        | C::Damage { .. } => ImpactKind::Other,
        C::Join | C::Leave | C::Said { .. } => ImpactKind::Other,
        C::Load { .. } => ImpactKind::Load,
        C::Boot | C::Nothing | C::Healed => return None,
    })
}

pub(crate) fn links_of(change: &EffectChange) -> Option<&[(Party, Party)]> {
    let (EffectChange::Cut { links }
    | EffectChange::Shape { links, .. }
    | EffectChange::ResetConnections { links, .. }) = change
    else {
        return None;
    };
    Some(links)
}

/// Returns the fault effects in `history` that changed something, in order, each with its targets
/// and its duration.
pub(crate) fn impacts(history: &[Entry]) -> Vec<Impact<'_>> {
    let mut all: Vec<Impact<'_>> = Vec::new();
    let mut open: Vec<usize> = Vec::new();
    let mut calls = TriggeringCalls::default();
    // The leader, and when it stopped being one. A kill may be recorded just after the exit that it
    // causes.
    let mut leader: Option<(NodeId, SimTime)> = None;
    let mut is_inferred = false;
    for (index, entry) in history.iter().enumerate() {
        calls.observe(entry);
        let mut close = |ends: &dyn Fn(&Impact<'_>) -> bool| {
            open.retain(|i| {
                all[*i].to = ends(&all[*i]).then_some(entry.t);
                all[*i].to.is_none()
            });
        };
        match &entry.what {
            EntryKind::Node {
                node,
                saw: observation,
            } => {
                let is_on_node = |impact: &Impact<'_>, kind| {
                    impact.kind == kind && impact.targets == [Party::Node(*node)]
                };
                if matches!(observation, Observation::Booted { .. }) {
                    close(&|impact| is_on_node(impact, ImpactKind::Down));
                } else if *observation == Observation::Stopped {
                    close(&|impact| is_on_node(impact, ImpactKind::Paused));
                }
                if matches!(
                    observation,
                    Observation::Role {
                        role: Role::Leader,
                        ..
                    }
                ) {
                    leader = Some((*node, SimTime::MAX));
                } else if matches!(observation, Observation::Role { .. } | Observation::Stopped) {
                    leader = leader.map(|(id, until)| {
                        (
                            id,
                            if id == *node {
                                until.min(entry.t)
                            } else {
                                until
                            },
                        )
                    });
                }
            }
            EntryKind::Event { event, node } if *event == Event::LeaderInferred => {
                (leader, is_inferred) = (node.map(|id| (id, SimTime::MAX)), true);
            }
            EntryKind::Effect(effect) if effect.change == EffectChange::Healed => {
                close(&|impact| impact.kind != ImpactKind::Down)
            }
            EntryKind::Effect(effect)
                if effect.change == EffectChange::Boot
                    && effect.result != EffectResult::NoTarget =>
            {
                close(&|impact| impact.kind == ImpactKind::Down && impact.effect.on == effect.on);
            }
            EntryKind::Effect(effect) if effect.is_end() => close(&|impact| {
                (impact.fault().id == effect.fault.id || effect.fault.is_heal())
                    && (impact.effect.on == effect.on
                        && kind_of(&effect.change) == Some(impact.kind))
                    && links_of(&impact.effect.change) == links_of(&effect.change)
            }),
            EntryKind::Effect(effect)
                if !effect.fault.is_heal()
                    && (effect.took_effect() || effect.result == EffectResult::Asked) =>
            {
                let Some(kind) = kind_of(&effect.change) else {
                    continue;
                };
                let targets = links_of(&effect.change).map_or_else(|| effect.on.clone(), isolated);
                let leader = leader
                    .filter(|(id, until)| *until >= entry.t && targets.contains(&Party::Node(*id)))
                    .map(|(id, _)| id);
                let lasts = effect.result == EffectResult::Started || kind == ImpactKind::Down;
                open.extend(lasts.then_some(all.len()));
                all.push(Impact {
                    effect,
                    index,
                    kind,
                    targets,
                    leader,
                    is_inferred,
                    call: calls.suffix(effect),
                    from: entry.t,
                    to: (!lasts).then_some(entry.t),
                });
            }
            _ => {}
        }
    }
    all
}

type Peers = BTreeMap<Party, BTreeSet<Party>>;

fn peers(links: impl Iterator<Item = (Party, Party)>) -> Peers {
    let mut peers = Peers::new();
    links.for_each(|(from, to)| _ = peers.entry(from).or_default().insert(to));
    peers
}

/// Groups links into pairs of host sets. A pair `(A, B)` stands for every link from a host in `A`
/// to a host in `B`. The pairs whose `B` is largest come first.
fn sides(mut peers: Peers, is_symmetric: bool) -> Vec<(Vec<Party>, Vec<Party>)> {
    let mut sides = Vec::new();
    while let Some(right) = peers
        .values()
        .rev()
        .max_by_key(|set| set.len())
        .filter(|set| !set.is_empty())
        .cloned()
    {
        let left: Vec<Party> = peers
            .iter()
            .filter(|(_, set)| **set == right)
            .map(|(party, _)| *party)
            .collect();
        peers.retain(|party, _| !left.contains(party));
        if is_symmetric {
            peers
                .values_mut()
                .for_each(|set| set.retain(|party| !left.contains(party)));
        }
        sides.push((left, right.into_iter().collect()));
    }
    sides
}

/// Returns the hosts that a fault on `links` cuts off. These are the hosts with the most affected
/// links, plus the hosts on the first side of each split that [`sides`] finds.
fn isolated(links: &[(Party, Party)]) -> Vec<Party> {
    let peers = peers(links.iter().flat_map(|(a, b)| [(*a, *b), (*b, *a)]));
    let most = peers.values().map(BTreeSet::len).max();
    let mut parties: BTreeSet<Party> = peers
        .iter()
        .filter(|(_, set)| Some(set.len()) == most)
        .map(|(party, _)| *party)
        .collect_set();
    parties.extend(sides(peers, true).into_iter().flat_map(|(left, _)| left));
    parties.into_iter().collect()
}

fn names(parties: &[Party]) -> String {
    parties
        .iter()
        .map(Party::to_string)
        .collect::<Vec<_>>()
        .join(", ")
}

/// Returns a description of a fault's effect. A partition is described by the hosts on each side
/// rather than link by link. Other effects use their `Display` text.
pub(crate) fn describe(effect: &Effect) -> String {
    let Some(links) =
        links_of(&effect.change).filter(|links| !links.is_empty() && effect.took_effect())
    else {
        return effect.to_string();
    };
    let all: BTreeSet<(Party, Party)> = links.iter().copied().collect_set();
    let phrases = |is_symmetric: bool, phrase: &dyn Fn(String, String) -> String| -> Vec<String> {
        let links = all
            .iter()
            .copied()
            .filter(|(a, b)| all.contains(&(*b, *a)) == is_symmetric);
        sides(peers(links), is_symmetric)
            .iter()
            .map(|(left, right)| phrase(names(left), names(right)))
            .collect()
    };
    let between = || {
        [
            phrases(true, &|a, b| format!("between {a} and {b}")),
            phrases(false, &|a, b| format!("from {a} to {b}")),
        ]
        .concat()
    };
    if let EffectChange::Shape { how, .. } = &effect.change {
        format!("{how} {}", between().join("; "))
    } else if let EffectChange::ResetConnections { .. } = &effect.change {
        format!("connections reset {}", between().join("; "))
    } else {
        [
            phrases(true, &|a, b| format!("{a} cut off from {b}")),
            phrases(false, &|a, b| format!("{a} cannot send to {b}")),
        ]
        .concat()
        .join("; ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cut, effect, leads, node, observed};
    use squall_history::BootData;

    #[test]
    fn a_partition_is_described_by_its_sides() {
        let both = |pairs: &[(u32, u32)]| {
            pairs
                .iter()
                .flat_map(|(a, b)| [(*a, *b), (*b, *a)])
                .collect::<Vec<_>>()
        };
        for (links, text, targets) in [
            (both(&[(2, 1), (2, 3)]), "n2 cut off from n1, n3", "n2"),
            (
                both(&[(1, 3), (1, 4), (1, 5), (2, 3), (2, 4), (2, 5)]),
                "n1, n2 cut off from n3, n4, n5",
                "n1, n2",
            ),
            (both(&[(1, 3)]), "n1 cut off from n3", "n1, n3"),
            (vec![(1, 3), (2, 3)], "n1, n2 cannot send to n3", "n3"),
        ] {
            let history = [effect(
                1,
                "partition-1",
                &[],
                cut(&links),
                EffectResult::Started,
            )];
            let impact = &impacts(&history)[0];
            assert_eq!(
                (impact.text().as_str(), names(&impact.targets).as_str()),
                (text, targets)
            );
        }
    }

    #[test]
    fn an_impact_lasts_until_its_own_end_or_a_restart_by_another_fault() {
        let history = [
            leads(1, 1, 1),
            observed(2, 1, Observation::Stopped),
            effect(2, "kill-1", &[1], EffectChange::Kill, EffectResult::Started),
            effect(
                3,
                "pause-1",
                &[2],
                EffectChange::Pause,
                EffectResult::Started,
            ),
            effect(
                3,
                "pause-1",
                &[3],
                EffectChange::Pause,
                EffectResult::Started,
            ),
            effect(
                4,
                "kill-2",
                &[1],
                EffectChange::Kill,
                EffectResult::NoTarget,
            ),
            effect(
                5,
                "pause-1",
                &[2],
                EffectChange::Pause,
                EffectResult::Stopped,
            ),
            observed(
                6,
                1,
                Observation::Booted {
                    incarnation: 2,
                    data: BootData::Kept,
                },
            ),
        ];
        let all = impacts(&history);
        let spans: Vec<_> = all
            .iter()
            .map(|impact| {
                (
                    impact.kind,
                    impact.targets[0],
                    impact.to.map(|to| to.0 / 1_000_000),
                )
            })
            .collect();
        let expected = [
            (ImpactKind::Down, node(1), Some(6)),
            (ImpactKind::Paused, node(2), Some(5)),
            (ImpactKind::Paused, node(3), None),
        ];
        assert_eq!(spans, expected);
        assert_eq!(all[0].text(), "kill n1 (n1 was the leader)");
    }
}
