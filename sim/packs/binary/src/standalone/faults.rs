//! Translates the effects of faults into calls of the runtime.

use super::python::literal;
use serde_json::Value as Json;
use squall_history::{
    Effect, EffectChange as Change, EffectResult, Link, NodeId, Party, PowerLoss,
};
use squall_scenario::{ClusterView, DiskAccess, DiskChange, Plan};

/// The kinds of fault of the runtime. The control omits the first one that a script has.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    FailingDevice,
    InjectedError,
    FullDisk,
    Address,
    PowerLoss,
    Wipe,
    Partition,
    SlowDisk,
    Pause,
    Kill,
    Stop,
}

impl Kind {
    pub(super) fn name(self) -> &'static str {
        match self {
            Kind::FailingDevice => "failing device",
            Kind::InjectedError => "injected error",
            Kind::FullDisk => "full disk",
            Kind::Address => "address change",
            Kind::PowerLoss => "power loss",
            Kind::Wipe => "wipe",
            Kind::Partition => "partition",
            Kind::SlowDisk => "slow disk",
            Kind::Pause => "pause",
            Kind::Kill => "kill",
            Kind::Stop => "stop",
        }
    }

    pub(super) fn is_disk_error(self) -> bool {
        matches!(
            self,
            Kind::FailingDevice | Kind::InjectedError | Kind::FullDisk
        )
    }
}

/// A call of the runtime.
pub(super) struct Action {
    pub(super) code: String,
    /// The kind of fault that it begins or, if `ends` is set, ends.
    pub(super) kind: Option<Kind>,
    pub(super) ends: bool,
    pub(super) needs_reads: bool,
}

fn action(kind: impl Into<Option<Kind>>, ends: bool, code: String) -> Action {
    Action {
        code: format!("run.{code}"),
        kind: kind.into(),
        ends,
        needs_reads: false,
    }
}

fn links(links: &[Link]) -> String {
    Vec::from_iter(links.iter().map(|(from, to)| format!("\"{from}>{to}\""))).join(", ")
}

/// Returns the change to a disk that the history describes as `how`.
fn disk_change(plan: &Plan, node: NodeId, how: &str) -> Option<DiskChange> {
    let names = plan
        .planned_faults()
        .iter()
        .filter_map(|it| it.bind.clone());
    let view = ClusterView {
        nodes: (1..=plan.nodes()).map(NodeId).collect(),
        clients: vec![],
        leader: Some(node),
        subject: Some(Party::Node(node)),
        holder: None,
        group_leaders: Default::default(),
        bound: names.map(|it| (it, vec![Party::Node(node)])).collect(),
    };
    let mut effects = plan
        .planned_faults()
        .iter()
        .flat_map(|it| it.fault.effects(&view));
    effects.find_map(|(_, effect)| match effect {
        squall_scenario::Effect::DegradeDisk { change, .. } if change.to_string() == how => {
            Some(change)
        }
        _ => None,
    })
}

fn disk_actions(node: NodeId, change: &DiskChange) -> Option<Vec<Action>> {
    let (on, errno, rate) = match change {
        DiskChange::Errors { on, errno, rate } | DiskChange::SingleError { on, errno, rate } => {
            (on, errno, rate)
        }
        DiskChange::Full { free_space } => {
            return Some(vec![action(
                Kind::FullDisk,
                false,
                format!("fill_disk(\"{node}\", leaves={free_space})"),
            )]);
        }
        DiskChange::Slow(by) => {
            let code = format!(
                "slow_syncs(\"{node}\", {})",
                ((by.min + by.max) / 2).as_secs_f64()
            );
            return Some(vec![action(Kind::SlowDisk, false, code)]);
        }
        DiskChange::Misdirect { .. } => return None,
    };
    if change.has_partial_writes() {
        return None;
    }
    let mut options = String::new();
    if rate.numerator < rate.denominator {
        options += &format!(
            ", rate={}",
            f64::from(rate.numerator) / f64::from(rate.denominator)
        );
    }
    if matches!(change, DiskChange::SingleError { .. }) {
        options += ", once=True";
    }
    let others = Vec::from_iter(
        on.iter()
            .filter(|it| **it != DiskAccess::Sync)
            .map(|it| it.name()),
    );
    let injected = (!others.is_empty()).then(|| {
        let (calls, error) = (literal(&Json::from(others)), errno.name());
        Action {
            needs_reads: on.contains(&DiskAccess::Read),
            ..action(
                Kind::InjectedError,
                false,
                format!("inject_errors(\"{node}\", {calls}, \"{error}\"{options})"),
            )
        }
    });
    let device = (on.contains(&DiskAccess::Sync)).then(|| {
        action(
            Kind::FailingDevice,
            false,
            format!("fail_device(\"{node}\"{options})"),
        )
    });
    Some(injected.into_iter().chain(device).collect())
}

/// Returns the calls that perform an effect, or `None` if a script cannot.
pub(super) fn actions(plan: &Plan, effect: &Effect) -> Option<Vec<Action>> {
    use EffectResult::{Armed, NoTarget, NotHit, Refused, Spared, Stopped, TimedOut};
    // A host whose program is down can still lose power.
    let is_power_loss =
        matches!(effect.change, Change::PowerLoss { .. }) && effect.result == NoTarget;
    if matches!(
        effect.result,
        Armed | NoTarget | NotHit | Refused | TimedOut | Spared | EffectResult::Abandoned
    ) && !is_power_loss
    {
        return Some(vec![]);
    }
    let ends = effect.result == Stopped;
    let one = |kind: Kind, code| Some(vec![action(kind, ends, code)]);
    match (&effect.change, &effect.on[..]) {
        (Change::Load { .. } | Change::Nothing, _) => Some(vec![]),
        (Change::Healed, _) => Some(vec![action(None, true, "heal()".into())]),
        (Change::Cut { links: cut }, _) if cut.is_empty() => Some(vec![]),
        (Change::Cut { links: cut }, _) if ends => {
            one(Kind::Partition, format!("reconnect({})", links(cut)))
        }
        (Change::Cut { links: cut }, _) => {
            one(Kind::Partition, format!("partition({})", links(cut)))
        }
        (change, [Party::Node(node)]) => match change {
            Change::Boot => Some(vec![action(None, ends, format!("start(\"{node}\")"))]),
            Change::Kill => one(Kind::Kill, format!("kill(\"{node}\")")),
            Change::Address { ip } => one(
                Kind::Address,
                format!("change_address(\"{node}\", \"{ip}\")"),
            ),
            Change::Wipe => one(Kind::Wipe, format!("wipe(\"{node}\")")),
            Change::Pause if ends => one(Kind::Pause, format!("resume(\"{node}\")")),
            Change::Pause => one(Kind::Pause, format!("pause(\"{node}\")")),
            Change::Stop { signal } => one(
                Kind::Stop,
                format!("stop(\"{node}\", {})", literal(&signal[..].into())),
            ),
            Change::PowerLoss { unsynced } if *unsynced != PowerLoss::Torn => {
                one(Kind::PowerLoss, format!("cut_power(\"{node}\")"))
            }
            Change::Disk { how } => {
                let begun = disk_actions(*node, &disk_change(plan, *node, how)?)?.into_iter();
                let end = |it: Action| {
                    action(
                        it.kind,
                        true,
                        format!("end(\"{node}\", \"{}\")", it.kind.map_or("", Kind::name)),
                    )
                };
                Some(begun.map(|it| if ends { end(it) } else { it }).collect())
            }
            _ => None,
        },
        _ => None,
    }
}
