//! Applies effects (the individual steps of a fault, such as killing a process) to the simulated
//! machine and records their results. Only `process_faults` also applies effects.

use crate::{
    clients::processes::Clients,
    context::RunContext,
    faults::{damage::Damage, load_factor::LoadFactor, obstructions::Obstructions},
    member_commands::MemberCommands,
    membership::Membership,
    recovery::quorum::QuorumMonitor,
};
use squall_effect::{
    Admin, ClockChange, DiskChange, Effect, FailpointAction, Http2Change, NewAddress, Party,
    PowerLoss, Signal,
};
use squall_history::{
    EffectChange as Change, EffectResult, EntryKind, FaultRef, NodeId, Observation,
};
use squall_machine::HostFault;
use squall_scenario::faults::ADDRESS_CHANGED;
use std::sync::Arc;

pub(crate) struct Interpreter {
    pub(crate) context: Arc<RunContext>,
    pub(crate) membership: Arc<Membership>,
    /// Set if a system file's commands change the members, instead of admin requests.
    pub(crate) member_commands: Option<MemberCommands>,
    pub(crate) damage: Arc<Damage>,
    pub(crate) clients: Clients,
    pub(crate) load_factor: Arc<LoadFactor>,
    pub(crate) obstructions: Obstructions,
    pub(crate) quorum: QuorumMonitor,
}

type Outcome = (Vec<Party>, Change, EffectResult);

fn on(node: NodeId) -> Vec<Party> {
    vec![Party::Node(node)]
}

fn if_done(done: bool, result: EffectResult) -> EffectResult {
    if done { result } else { EffectResult::NoTarget }
}

impl Interpreter {
    /// Applies one step of a fault and returns its result. Returns `None` for an admin request or a
    /// membership change that is attempted, because those record their own results in the history.
    pub(crate) fn perform(&self, fault: &FaultRef, effect: Effect) -> Option<EffectResult> {
        self.obstructions.note(&self.context, fault, &effect);
        let result = self.apply(fault, effect.clone());
        self.quorum.applied(&self.context, fault, &effect, result);
        result
    }

    fn apply(&self, fault: &FaultRef, effect: Effect) -> Option<EffectResult> {
        use Effect as E;
        let outcome = match effect {
            E::Order(order) => unreachable!("the scheduler gives orders, but passed on {order:?}"),
            // These effects record their own results.
            E::Admin { node, ask } => {
                self.membership.administer(fault, node, ask);
                return None;
            }
            E::Grow if let Some(commands) = &self.member_commands => {
                commands.grow(fault);
                return None;
            }
            E::Readdress { nodes, address } => return Some(self.readdress(fault, &nodes, address)),
            E::Grow => {
                self.membership
                    .grow(fault, |node| Admin::AddMember { node });
                return None;
            }
            E::GrowByLearner => {
                self.membership
                    .grow(fault, |node| Admin::AddLearner { node });
                return None;
            }
            // The boot that follows is recorded instead.
            E::AllowReturn { node } => {
                self.membership.state(node).may_return = true;
                return None;
            }
            E::Shrink { node } if self.damage.may_shrink(node) => {
                match &self.member_commands {
                    Some(commands) => commands.shrink(fault, node),
                    None => self.membership.shrink(fault, node),
                }
                return None;
            }
            E::Shrink { node } => (on(node), Change::Leave, EffectResult::Spared),
            E::Cut(_)
            | E::Heal(_)
            | E::DegradeLink { .. }
            | E::RestoreLink { .. }
            | E::ResetConnections(_)
            | E::Refuse { .. }
            | E::Accept { .. }
            | E::DegradeDns { .. }
            | E::RestoreDns { .. } => self.on_network(effect),
            E::EndClient { .. }
            | E::StartClient { .. }
            | E::Kill { .. }
            | E::Stop { .. }
            | E::Boot { .. }
            | E::Pause { .. }
            | E::Resume { .. }
            | E::Arm { .. }
            | E::Disarm { .. } => self.on_process(fault, effect),
            E::DegradeDisk { .. } | E::RestoreDisk { .. } | E::Damage { .. } | E::Wipe { .. } => {
                self.on_disk(effect)
            }
            E::Clock { party, change } => {
                self.change_clock(party, change);
                (
                    vec![party],
                    Change::Clock {
                        how: change.to_string(),
                    },
                    EffectResult::Applied,
                )
            }
            E::Http2 { party, change } => self.on_http2(party, change),
            E::Load { times } => {
                self.load_factor.push(times);
                if times == 0 && self.context.plan.available.is_some() {
                    let event = squall_judge::CLIENTS_IDLE;
                    self.context.record(EntryKind::Event { event, node: None });
                }
                (vec![], Change::Load { times }, EffectResult::Started)
            }
            E::RestoreLoad { times } => {
                self.load_factor.remove(times);
                (vec![], Change::Load { times }, EffectResult::Stopped)
            }
        };
        let (on, change, result) = outcome;
        self.context.record_effect(fault, on, change, result);
        Some(result)
    }

    fn on_network(&self, effect: Effect) -> Outcome {
        use EffectResult::{Applied, Started, Stopped};
        let (machine, host) = (&self.context.machine, |party| self.context.host(party));
        match effect {
            Effect::Cut(links) => {
                links
                    .iter()
                    .for_each(|(from, to)| machine.cut(host(*from), host(*to)));
                (vec![], Change::Cut { links }, Started)
            }
            Effect::Heal(links) => {
                links
                    .iter()
                    .for_each(|(from, to)| machine.heal(host(*from), host(*to)));
                (vec![], Change::Cut { links }, Stopped)
            }
            Effect::DegradeLink { links, change } => {
                links
                    .iter()
                    .for_each(|(from, to)| machine.shape(host(*from), host(*to), change));
                (
                    vec![],
                    Change::Shape {
                        links,
                        how: change.to_string(),
                    },
                    Started,
                )
            }
            Effect::RestoreLink { links, change } => {
                links
                    .iter()
                    .for_each(|(from, to)| machine.unshape(host(*from), host(*to), change));
                (
                    vec![],
                    Change::Shape {
                        links,
                        how: change.to_string(),
                    },
                    Stopped,
                )
            }
            Effect::ResetConnections(links) => {
                let count: usize = links
                    .iter()
                    .map(|(a, b)| machine.reset_connections(host(*a), host(*b)))
                    .sum();
                (
                    vec![],
                    Change::ResetConnections {
                        links,
                        count: count as u64,
                    },
                    if_done(count > 0, Applied),
                )
            }
            Effect::Refuse { node } => {
                machine.start_host_fault(machine.node(node), HostFault::Refuse);
                (on(node), Change::Refuse, Started)
            }
            Effect::Accept { node } => {
                machine.end_host_fault(machine.node(node), HostFault::Refuse);
                (on(node), Change::Refuse, Stopped)
            }
            Effect::DegradeDns { node, change } => {
                machine.start_host_fault(machine.node(node), HostFault::Dns(change));
                let how = change.to_string();
                (on(node), Change::Dns { how }, Started)
            }
            Effect::RestoreDns { node, change } => {
                machine.end_host_fault(machine.node(node), HostFault::Dns(change));
                let how = change.to_string();
                (on(node), Change::Dns { how }, Stopped)
            }
            other => unreachable!("expected a network effect, found {other:?}"),
        }
    }

    /// Gives other addresses to those of `nodes` that are down, and records the address of each.
    fn readdress(&self, fault: &FaultRef, nodes: &[NodeId], address: NewAddress) -> EffectResult {
        let machine = &self.context.machine;
        let hosts = Vec::from_iter(nodes.iter().map(|node| machine.node(*node)));
        let moved = machine.readdress(&hosts, address);
        for (&node, host) in nodes.iter().zip(hosts) {
            let (ip, has_moved) = (machine.ipv4(host), moved.contains(&host));
            let result = if_done(has_moved, EffectResult::Applied);
            self.context
                .record_effect(fault, on(node), Change::Address { ip }, result);
            if has_moved {
                let (event, node) = (ADDRESS_CHANGED, Some(node));
                self.context.record(EntryKind::Event { event, node });
            }
        }
        if_done(!moved.is_empty(), EffectResult::Applied)
    }

    /// Returns the name of the signal that the node's program gets for `signal`.
    fn signal_name(&self, node: NodeId, signal: Signal) -> String {
        let own = self.membership.state(node).stop_signal.clone();
        own.filter(|_| signal == Signal::Terminate)
            .unwrap_or_else(|| signal.to_string())
    }

    fn on_process(&self, fault: &FaultRef, effect: Effect) -> Outcome {
        use EffectResult::{Armed, NoTarget, NotHit, Started, Stopped};
        let machine = &self.context.machine;
        match effect {
            Effect::Kill { node, power_loss } => {
                let change =
                    power_loss.map_or(Change::Kill, |unsynced| Change::PowerLoss { unsynced });
                self.membership.state(node).is_data_suspect |= power_loss.is_some();
                let ran = machine.end(machine.node(node), power_loss);
                (on(node), change, if_done(ran, Started))
            }
            Effect::Stop { node, signal } => (
                on(node),
                Change::Stop {
                    signal: self.signal_name(node, signal),
                },
                if_done(machine.signal(machine.node(node), signal), Started),
            ),
            Effect::Boot { node } if !self.membership.may_boot(node) => {
                (on(node), Change::Boot, NoTarget)
            }
            Effect::Boot { node } => {
                self.membership.boot(node);
                (on(node), Change::Boot, Stopped)
            }
            Effect::EndClient { client, power_loss } => {
                let change = if power_loss {
                    Change::PowerLoss {
                        unsynced: PowerLoss::Chance,
                    }
                } else {
                    Change::Kill
                };
                (
                    vec![Party::Client(client)],
                    change,
                    if_done(self.clients.end(client, power_loss), Started),
                )
            }
            Effect::StartClient { client } => (
                vec![Party::Client(client)],
                Change::Boot,
                if_done(self.clients.start(client), Stopped),
            ),
            Effect::Pause { party } => {
                let done = machine.pause(self.context.host(party));
                (vec![party], Change::Pause, if_done(done, Started))
            }
            Effect::Resume { party } => {
                machine.resume(self.context.host(party));
                (vec![party], Change::Pause, Stopped)
            }
            Effect::Arm { node, armed } => {
                let change = Change::Failpoint {
                    point: armed.point.clone(),
                    how: armed.strike.to_string(),
                    hits: 0,
                };
                if matches!(armed.strike, FailpointAction::Error(_)) {
                    self.damage.add_error_fault(node);
                }
                machine.arm(machine.node(node), fault, armed);
                (on(node), change, Armed)
            }
            Effect::Disarm { node, armed } => {
                let hits = machine.disarm(machine.node(node), fault, &armed);
                if matches!(armed.strike, FailpointAction::Error(_)) {
                    self.damage.remove_error_fault(node);
                }
                let how = armed.strike.to_string();
                (
                    on(node),
                    Change::Failpoint {
                        point: armed.point,
                        how,
                        hits,
                    },
                    if hits > 0 { Stopped } else { NotHit },
                )
            }
            other => unreachable!("expected a process effect, found {other:?}"),
        }
    }

    /// Returns whether a node may exit with an error because of this disk fault. Unmodified
    /// programs commonly treat a full disk like any other failed write.
    fn justifies_exit(&self, change: &DiskChange) -> bool {
        match change {
            DiskChange::Errors { .. } | DiskChange::SingleError { .. } => true,
            DiskChange::Full { .. } => self.context.plan.system_file().is_some(),
            DiskChange::Slow(_) | DiskChange::Misdirect { .. } => false,
        }
    }

    fn on_disk(&self, effect: Effect) -> Outcome {
        use EffectResult::{Applied, NoTarget, Spared, Started, Stopped};
        let (machine, damage) = (&self.context.machine, &self.damage);
        match effect {
            Effect::DegradeDisk {
                node,
                change: change @ DiskChange::Misdirect { .. },
            } if !damage.may_destroy(node) => (
                on(node),
                Change::Disk {
                    how: change.to_string(),
                },
                Spared,
            ),
            Effect::Damage { node, .. } if !damage.may_destroy(node) => (
                on(node),
                Change::Damage {
                    how: "damage".to_string(),
                },
                Spared,
            ),
            Effect::Wipe { node } if !damage.may_destroy(node) => (on(node), Change::Wipe, Spared),
            Effect::DegradeDisk { node, change } => {
                let how = change.to_string();
                match change {
                    DiskChange::Misdirect { .. } => damage.mark_possibly_damaged(node),
                    _ if self.justifies_exit(&change) => damage.add_error_fault(node),
                    _ => {}
                }
                machine.add_disk_fault(machine.node(node), change);
                (on(node), Change::Disk { how }, Started)
            }
            Effect::RestoreDisk { node, change } => {
                machine.remove_disk_fault(machine.node(node), &change);
                if self.justifies_exit(&change) {
                    damage.remove_error_fault(node);
                }
                (
                    on(node),
                    Change::Disk {
                        how: change.to_string(),
                    },
                    Stopped,
                )
            }
            Effect::Damage { node, damage: what } => {
                match machine.damage_disk(machine.node(node), &what) {
                    None => (
                        on(node),
                        Change::Damage {
                            how: "damage".to_string(),
                        },
                        NoTarget,
                    ),
                    Some(how) => {
                        damage.mark_damaged(node);
                        (on(node), Change::Damage { how }, Applied)
                    }
                }
            }
            Effect::Wipe { node } => {
                machine.end(machine.node(node), Some(PowerLoss::Chance));
                machine.evict_guests(machine.node(node));
                machine.wipe_disk(machine.node(node));
                self.membership.state(node).has_joined = false;
                self.membership.state(node).is_prepared = false;
                damage.mark_damaged(node);
                self.context.recorder.forget_damage(node);
                (on(node), Change::Wipe, Started)
            }
            other => unreachable!("expected a disk effect, found {other:?}"),
        }
    }

    fn on_http2(&self, party: Party, change: Http2Change) -> Outcome {
        use EffectResult::{Applied, Started, Stopped};
        let count = self
            .context
            .machine
            .change_http2(self.context.host(party), change)
            .map(|count| count as u64);
        let result = match change {
            Http2Change::Drain { .. } | Http2Change::Cancel => if_done(count > Some(0), Applied),
            Http2Change::Limit { .. } | Http2Change::StopReading => Started,
            Http2Change::Unlimit { .. } | Http2Change::ReadOn => Stopped,
        };
        (
            vec![party],
            Change::Http2 {
                how: change.to_string(),
                count,
            },
            result,
        )
    }

    /// Applies `change` to a clock of a node or client. If a node's monotonic clock changes, this
    /// also records its rate error or leap in the history, so that checkers can allow for it.
    fn change_clock(&self, party: Party, change: ClockChange) {
        let bound = match change {
            ClockChange::Wall(_) => None,
            ClockChange::Rate(ppm) => Some(Observation::ClockBound {
                off_ppm: ppm.unsigned_abs(),
                leapt: 0,
            }),
            ClockChange::Leap(by) => Some(Observation::ClockBound {
                off_ppm: 0,
                leapt: by.as_nanos() as u64,
            }),
            ClockChange::Reset => Some(Observation::ClockBound {
                off_ppm: 0,
                leapt: 0,
            }),
        };
        self.context
            .machine
            .change_clock(self.context.host(party), change);
        if let (Some(saw), Party::Node(node)) = (bound, party) {
            self.context.record(EntryKind::Node { node, saw });
        }
    }
}
