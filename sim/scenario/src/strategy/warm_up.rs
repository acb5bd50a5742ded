//! Moves work from the runs of a chain swarm into the setup phase that they share.
//!
//! Clients start there, and most setups of a cluster serve enough writes to have snapshots and rotated
//! logs. Each distinct warm-up needs a template, so it depends on little else than the scenario.
//!
//! The writes come from the first workload that only stores data, and aim at the rarest site that
//! is affordable. They stop an eighth of a cycle before its second occurrence, or else just after
//! or before its first. A single node gets few, because more find no more bugs there. Some bugs
//! need young files, so a third of a cluster's ordinary seeds, and half of a single node's, have
//! only one write.

use super::Strategy;
use crate::{
    SiteCause,
    model::{Load, Scenario, WarmUp},
    strategy::Draft,
    values::Number,
    workloads::{self, SharedArgument, Workload, value_size, weights, with_weights},
};

/// The clients that start early in the two usual setups. Their programs take most of a small
/// service's memory, so rarer setups have none.
const CLIENTS: u64 = 3;

/// The writes for a service without rare file operations. They compile its code, and leave old data.
const WRITES_MIN: u64 = 32;

/// The limits on the writes and on their bytes, which are part of every run's history.
const WRITES_MAX: u64 = 1_200;
const BYTES_MAX: u64 = 1 << 20;

/// The limit on the system calls of the writes, which is the cost of three typical runs.
const COST_MAX: u64 = 48_000;

/// The most keys that the writes are spread over. Each needs a final read in every run.
const KEYS_MAX: u64 = 8;

pub(super) struct WarmSetups;

impl Strategy for WarmSetups {
    fn applies(&self, scenario: &Scenario) -> bool {
        scenario.swarm.is_some()
            && scenario.swarm_shape.chains.is_some()
            && scenario.warm_up.is_none()
            && scenario.can_warm_up()
    }

    fn draw_settings(&self, draft: &mut Draft<'_>) {
        let scenario = draft.scenario;
        let (workload, writes) = match full_load(scenario) {
            Some(FullLoad { workload, depth }) => (Some(Load(workload)), depth.writes),
            None => (None, 0),
        };
        // Even a fresh setup waits for its first write, which may take much longer than a start.
        let writes = if is_fresh(draft) {
            writes.min(1)
        } else {
            writes
        };
        draft.plan.warm_up = Some(WarmUp {
            clients: Number(if is_usual(draft) { CLIENTS } else { 0 }),
            writes: Number(if may_write(scenario) { writes } else { 0 }),
            workload,
        });
    }
}

/// The writes of a warm-up.
#[derive(Clone, Copy)]
struct Depth {
    writes: u64,
    /// The size of their values.
    size: u64,
    /// The further writes until the next rotation, if that is known.
    rest: Option<u64>,
}

/// Other CPUs or nodes, and faults on messages, need a template of their own. Those runs get only
/// one kind of setup.
fn is_usual(draft: &Draft<'_>) -> bool {
    draft.plan.cpus == draft.scenario.cpus
        && draft.nodes == draft.scenario.cluster.smallest()
        && !draft.holds_messages
}

/// Returns whether the run starts with young files.
pub(super) fn is_fresh(draft: &Draft<'_>) -> bool {
    let odds = if draft.nodes > 1 { 3 } else { 2 };
    is_usual(draft) && draft.stream("warm-up").ratio(1, odds)
}

/// A script or a `never` rule describes the whole history.
fn may_write(scenario: &Scenario) -> bool {
    scenario
        .workloads
        .iter()
        .all(|workload| workload.last_at().is_none())
        && scenario.never.is_empty()
}

/// A workload that only writes, and the depth to which it fills a setup.
struct FullLoad {
    workload: Box<dyn Workload>,
    depth: Depth,
}

fn full_load(scenario: &Scenario) -> Option<FullLoad> {
    let load = scenario
        .workloads
        .iter()
        .find(|workload| scenario.stores_data(&***workload))?;
    Some(fit(scenario, &**load))
}

/// Returns the writes from time 0 until a cluster that rotates its files once in `cycle` writes does
/// so. Returns `None` if the run need not reach that.
pub(super) fn writes_to_rotation(draft: &Draft<'_>, cycle: u64) -> Option<u64> {
    let scenario = draft.scenario;
    if draft.nodes == 1 || is_fresh(draft) || !scenario.command_clients().is_empty() {
        return None;
    }
    let is_warm = WarmSetups.applies(scenario) && may_write(scenario);
    let depth = full_load(scenario)
        .filter(|_| is_warm)
        .map(|load| load.depth);
    let mut sizes = draft
        .plan
        .workloads
        .iter()
        .map(|workload| value_size(&**workload));
    Some(match depth {
        // A rotation that depends on bytes is far away for a run with smaller values.
        Some(Depth {
            rest: Some(rest),
            size,
            ..
        }) if sizes.any(|own_size| own_size * 2 >= size) => rest,
        _ => cycle,
    })
}

/// Returns a variant of `workload` that only writes, and its depth.
fn fit(scenario: &Scenario, workload: &dyn Workload) -> FullLoad {
    let is_open = |key: &str| {
        let is_stated = |kind| scenario.stated.has(&format!("workloads.{kind}.{key}"));
        !is_stated(workload.kind()) && !is_stated("*")
    };
    let with = |workload: &dyn Workload, argument: SharedArgument| {
        let changed = argument.apply(workload, &scenario.service, &scenario.profile);
        changed.filter(|_| is_open(argument.entry().0))
    };
    let mut load = scenario.alone(only_writes(workload));
    let may_pad = with(&*load, SharedArgument::ValueSize(1, 1)).is_some();
    let mut depth = depth(scenario, value_size(workload), may_pad);
    let Depth { writes, size, .. } = depth;
    if size > value_size(workload) {
        load = with(&*load, SharedArgument::ValueSize(size, size)).unwrap_or(load);
    }
    if let Some(most) = scenario
        .calibration()
        .and_then(|calibration| calibration.max_keys)
    {
        load = with(&*load, SharedArgument::Keys(most.min(KEYS_MAX as u32))).unwrap_or(load);
    } else if is_open("keys") {
        // A retired key keeps its value, which soon exists only in a snapshot.
        let rotation = SharedArgument::RotateAfter(writes.div_ceil(KEYS_MAX).max(8) as u32);
        let rotating =
            with(&*load, rotation).and_then(|rotating| with(&*rotating, SharedArgument::Keys(1)));
        load = rotating.unwrap_or(load);
    }
    if load
        .to_yaml()
        .get(SharedArgument::WriteOnce.entry().0)
        .is_some()
    {
        // Each write needs a final read.
        depth.writes = writes.min(WRITES_MIN);
        depth.rest = None;
    }
    FullLoad {
        workload: load,
        depth,
    }
}

/// Keeps only the first kind of write, unless the workload has no reads. A queue must not grow.
fn only_writes(workload: &dyn Workload) -> Box<dyn Workload> {
    let old = weights(workload);
    let used = Vec::from_iter((0..old.len()).filter(|op| old[*op] > 0));
    let first = used.iter().find(|op| workloads::may_write(workload, **op));
    if used.iter().all(|op| workloads::may_write(workload, *op)) {
        workload.boxed()
    } else {
        with_weights(workload, |op| u64::from(Some(&op) == first))
    }
}

/// Returns the writes that pass the rarest affordable file operation.
fn depth(scenario: &Scenario, own_size: u64, may_pad: bool) -> Depth {
    let measured = scenario.calibration();
    let cost = measured
        .map_or(0, |calibration| calibration.calls_per_operation)
        .max(1);
    let limit = |size: u64| WRITES_MAX.min(COST_MAX / cost).min(BYTES_MAX / size.max(1));
    // The runs of a single node are cheap enough to reach its rotations by themselves.
    let of_cluster = measured.filter(|_| scenario.cluster.smallest() > 1);
    let sites = of_cluster.iter().flat_map(|calibration| &calibration.sites);
    let reachable = sites
        .filter(|site| site.cause == SiteCause::Load && (may_pad || site.value_size <= own_size))
        .filter_map(|site| {
            let size = site.value_size.max(own_size);
            Some((writes_for(site.writes, limit(size))?, size, site.writes))
        });
    // A site that only large values reach is rarer than one with the same number of small writes.
    let rarest = reachable.max_by_key(|(_, size, cycle)| cycle * (size + 100));
    let (writes, size, rest) = match rarest {
        Some((writes, size, cycle)) => (writes, size, Some(cycle - writes % cycle)),
        None => (WRITES_MIN.min(limit(own_size)), own_size, None),
    };
    Depth { writes, size, rest }
}

/// Returns at most `limit` writes for a file operation that occurs once in `cycle` writes. If
/// possible, it has occurred by then and is about to occur again.
fn writes_for(cycle: u64, limit: u64) -> Option<u64> {
    let margin = (cycle / 8).max(4);
    let cycles = (WRITES_MIN / cycle.max(1) + 1).max(2);
    let choices = (cycle > 10).then(|| [cycles * cycle - margin, cycle + margin, cycle - margin]);
    choices?.into_iter().find(|writes| *writes <= limit)
}

#[cfg(test)]
mod tests {
    use super::writes_for;

    #[test]
    fn the_writes_stop_shortly_before_the_second_rotation_if_that_is_affordable() {
        let within = |limit| writes_for(100, limit);
        assert_eq!(
            [1_000, 150, 100, 50].map(within),
            [Some(188), Some(112), Some(88), None]
        );
        assert_eq!(writes_for(1, 1_000), None);
    }
}
