//! Draws the load of a run of a search: its workloads, and their clients, keys,
//! operations, values and pace.

use super::focus::{Chosen, Focus};
use crate::{
    faults::build::{Kind, Spike},
    language::Part,
    model::{Chain, Scenario},
    strategy::{
        chains::{Backbone, Demand, Shape, allows},
        pace::mean,
    },
    values::Span,
    workloads::{
        Commands, SharedArgument, Workload, may_hold, may_write, value_size, weights, with_weights,
    },
};
use squall_collections::DynSort;
use squall_history::{Op, Schedule};

/// The number of bytes whose storage and checking cost about as much as one system call.
const BYTES_PER_CALL: u64 = 400;

/// The number of operations from which a mix often omits some, which could hide the others' bugs.
const RICH_MIX: usize = 6;

/// The most operations on one key. The cost of a set that is never replaced grows with their square.
const OPERATIONS_PER_KEY_MAX: u32 = 500;

/// The weights of writes and of reads.
#[derive(Clone, Copy)]
struct Mix {
    writes: u64,
    reads: u64,
}

impl Mix {
    fn writes_to_reads(writes: u64, reads: u64) -> Mix {
        Mix { writes, reads }
    }
}

/// The load of one run.
struct Load {
    clients: u32,
    /// Whether each node also gets a client that only reads, and so never waits for a lost write.
    has_readers: bool,
    keys: u32,
    is_write_once: bool,
    /// Whether only the first kind of write is used, whose values are unique.
    has_plain_writes: bool,
    /// The number of operations after which a key is retired, or 0 for no limit.
    rotate_after: u32,
    mix: Mix,
    /// A bit for each operation of a [rich](RICH_MIX) mix that is omitted.
    omitted: u64,
    /// Whether operations that are rare by default, such as a compaction, stay rare.
    keeps_rare: bool,
    value_size: u64,
    think: Span,
}

/// With `workloads: all`, usually gives one workload all operations, so that they meet on the same keys.
pub(super) fn subset(focus: &mut Focus<'_>) {
    let plan = &mut focus.plan.file.spec;
    if !plan.faults.is_empty() {
        return;
    }
    let all = &mut plan.workloads;
    focus.rng.shuffle(all);
    if focus.shape.chain == Chain::TornWrite {
        let padding = SharedArgument::ValueSize(700, 700);
        all.dyn_sort_by_key(|workload| {
            padding
                .apply(&**workload, &plan.service, &plan.profile)
                .is_none()
        });
    }
    if focus.shape.demand == Demand::Locks {
        all.dyn_sort_by_key(|workload| !may_hold(&**workload, &plan.service));
    }
    // Each of many workloads would otherwise meet few chains.
    if all.len() > 2 && focus.nodes > 1 && shares_run(focus.shape) && focus.rng.ratio(1, 2) {
        return;
    }
    let mut asks = all.iter().map(|workload| workload.asks());
    let first = asks.position(|ops| ops.iter().any(Op::may_write));
    let rest = all.split_off(all.len().min(first.unwrap_or(0) + 1));
    // A final command may need the files of the others.
    all.extend(
        rest.into_iter()
            .filter(|workload| Commands::of(&**workload).is_some()),
    );
}

/// Returns whether the run's faults are as effective with several workloads as with one.
fn shares_run(shape: &Shape) -> bool {
    match shape.backbone {
        Backbone::Rounds => shape.chain != Chain::StaleLeader,
        Backbone::Steady => matches!(shape.demand, Demand::Storage | Demand::Nothing),
        Backbone::Site | Backbone::Alone => {
            matches!(
                shape.chain,
                Chain::LaggingNode | Chain::Stall | Chain::CrashAtCall
            )
        }
    }
}

/// Draws the workloads' open arguments, and adapts the pace to them.
pub(super) fn arguments(focus: &mut Focus<'_>) {
    let mut load = Load::draw(focus);
    let plan = &mut *focus.plan;
    let pace = &mut focus.pace;
    let nodes = focus.nodes;
    if let Some(most) = plan
        .calibration()
        .and_then(|calibration| calibration.max_keys)
    {
        load.keys = load.keys.min(most);
        load.is_write_once = false;
        load.rotate_after = 0;
        if focus.shape.demand == Demand::Storage {
            // A loss must be read before the next write hides it.
            load.keys = most;
            load.mix = Mix::writes_to_reads(1, 2);
        }
    }
    let mut all = Vec::from_iter(
        plan.workloads
            .iter()
            .map(|workload| load.apply(plan, &focus.chosen, workload.clone())),
    );
    if load.has_readers {
        all.extend(Vec::from_iter(
            all.iter()
                .filter_map(|workload| readers(plan, &focus.chosen, &**workload)),
        ));
    }
    pace.think = mean(load.think);
    for workload in &mut all {
        (**workload).parts(&mut |key, part| {
            if let ("think", Part::Span(think)) = (key, part) {
                pace.think = mean(*think);
            }
        });
    }
    let largest = all
        .iter()
        .map(|workload| value_size(&**workload))
        .max()
        .unwrap_or(0);
    pace.operation_cost += largest * u64::from(nodes) / BYTES_PER_CALL;
    pace.value_size = largest;
    pace.sites.retain(|site| site.value_size <= largest);
    pace.writers = all
        .iter()
        .map(|workload| writers(&**workload))
        .sum::<f64>()
        .max(0.5);
    plan.workloads = all;
}

/// Returns a copy of the workload that only reads, if it has reads and its clients may vary.
fn readers(plan: &Scenario, chosen: &Chosen, workload: &dyn Workload) -> Option<Box<dyn Workload>> {
    let is_open = |key| chosen.is_open_in(plan, workload.kind(), key);
    let old = weights(workload);
    let weight = |op: usize| old[op] * u64::from(!may_write(workload, op));
    let has_reads = (0..old.len()).any(|op| weight(op) > 0);
    (has_reads && is_open("clients") && is_open("mix"))
        .then(|| with_weights(workload, weight))
        .filter(|readers| readers.is_sound())
}

/// Returns the number of the workload's clients that write at any time.
fn writers(workload: &dyn Workload) -> f64 {
    let weights = weights(workload);
    let writes = (0..weights.len()).filter(|op| may_write(workload, *op));
    let share = match weights.iter().sum::<u64>() {
        0 => 0.5,
        total => writes.map(|op| weights[op]).sum::<u64>() as f64 / total as f64,
    };
    share * f64::from(workload.clients())
}

impl Load {
    fn draw(focus: &mut Focus<'_>) -> Load {
        use Chain::*;
        let plan = &*focus.plan;
        let pace = &focus.pace;
        let rng = &mut *focus.rng;
        let chain = focus.shape.chain;
        let nodes = focus.nodes;
        let demand = focus.shape.demand;
        let tests_storage = demand == Demand::Storage;
        let contends = demand == Demand::Contention;
        let has_readers =
            (chain == Stall || demand == Demand::Retries) && plan.client_options.sticky.is_some();
        let clients = match chain {
            _ if contends => *rng.pick(&[3, 4, 6, 8]),
            Stall if nodes == 1 => 6,
            _ if demand == Demand::Locks => 4,
            LongTail => nodes * 2,
            _ if chain.has_rounds() => nodes * 3,
            _ if has_readers => nodes,
            _ if plan.client_options.sticky.is_some() => nodes * *rng.pick(&[1, 2, 2, 3]),
            _ => *rng.pick(&[2, 3, 4, 6]),
        };
        let largest = plan
            .calibration()
            .map_or(0, |calibration| calibration.max_value_size);
        let needed = pace.sites.iter().map(|site| site.value_size).max();
        let value_size = match chain {
            TornWrite => *rng.pick(&[700, 1500, 6000, largest]),
            CrashInRecovery | CrashAfterReply => *rng.pick(&[0, 0, 1500, largest]),
            DiskError => *rng.pick(&[0, 700, 1500]),
            LaggingNode => *rng.pick(&[0, needed.unwrap_or(0), largest]),
            CrashAtCall => *rng.pick(&[0, 0, needed.unwrap_or(0), largest]),
            LongTail => 0,
            Stall if nodes == 1 => *rng.pick(&[0, 1500, 1500]),
            _ if tests_storage => *rng.pick(&[0, needed.unwrap_or(0)]),
            Random => *rng.pick(&[0, 0, largest]),
            _ if has_readers || !rng.ratio(1, 10) => 0,
            _ => *rng.pick(&[1500, largest]),
        };
        let value_size = value_size.max(pace.value_size);
        let sends = allows(plan, Spike::NAME) && plan.command_clients().is_empty();
        // Between bursts, the clients together make this many operations in the time of a failover.
        let operations = if has_readers {
            40
        } else if chain.has_rounds() && sends {
            // Rounds send most of their operations themselves.
            *rng.pick(&[1, 1, 2, 6])
        } else {
            *rng.pick(&[12, 12, 24, 48])
        };
        // One command makes many requests, and is expensive to start.
        let may_overlap = plan
            .chosen_commands()
            .iter()
            .any(|command| command.phase == Schedule::During);
        let (clients, operations) = match plan.workloads[..] {
            _ if pace.is_suite && may_overlap => (2, operations),
            _ if pace.is_suite => (1, operations),
            [ref only] if Commands::of(&**only).is_some() => {
                (clients.div_ceil(2).min(3), operations / 4)
            }
            _ => (clients, operations),
        };
        let think = if pace.is_suite {
            pace.failover.max(pace.operation)
        } else {
            pace.failover * clients / operations
        };
        let millis = (think.as_millis() as u64).max(1);
        let mix = Mix::writes_to_reads;
        Load {
            clients: match plan.workloads.len() as u32 {
                count @ 3.. => clients.div_ceil(count).max(2),
                count => clients.div_ceil(count.max(1)),
            },
            omitted: if rng.ratio(1, 2) {
                rng.below(u64::MAX)
            } else {
                0
            },
            keeps_rare: rng.ratio(2, 3),
            has_readers,
            // Deletions would keep the store from growing.
            has_plain_writes: chain == LongTail || (chain == CrashAtCall && value_size > 0),
            keys: match chain {
                _ if has_readers || chain.has_rounds() => 1,
                _ if contends => *rng.pick(&[1, 1, 2, 4]),
                LongTail => 40,
                Stall if nodes == 1 => 16,
                _ if demand == Demand::Locks => 1,
                LaggingNode if value_size > 0 => 16,
                _ if tests_storage => *rng.pick(&[1, 3, 8, 16]),
                _ => *rng.pick(&[1, 1, 2, 5]),
            },
            is_write_once: !has_readers
                // The store must grow with large values, too.
                && (value_size < 2000 || matches!(chain, CrashAtCall | LaggingNode))
                && match chain {
                    // These look for an operation that is repeated, or gets another's result.
                    _ if contends || demand == Demand::Retries => rng.ratio(1, 5),
                    // Many writes with unknown outcomes on one key are costly to check.
                    LongTail => true,
                    Stall if nodes == 1 => false,
                    _ if chain.has_rounds() => rng.ratio(3, 4),
                    _ => rng.ratio(2, 3),
                },
            mix: match chain {
                _ if contends => *rng.pick(&[mix(2, 1), mix(1, 2), mix(1, 3)]),
                Stall if nodes == 1 => mix(1, 1),
                _ if tests_storage => *rng.pick(&[mix(8, 1), mix(8, 1), mix(3, 1)]),
                CrashAfterReply => *rng.pick(&[mix(3, 1), mix(1, 1), mix(1, 3)]),
                _ => *rng.pick(&[mix(3, 1), mix(3, 1), mix(1, 1)]),
            },
            // A read returns a whole set, and a dequeue with an unknown outcome can hide a later loss.
            rotate_after: match value_size {
                _ if has_readers => 0,
                0 if contends || chain == Stall || chain.has_rounds() => *rng.pick(&[30, 100]),
                0 => *rng.pick(&[OPERATIONS_PER_KEY_MAX, OPERATIONS_PER_KEY_MAX, 30, 200]),
                _ => *rng.pick(&[10, 30]),
            },
            value_size: value_size.min(largest),
            think: if pace.is_suite {
                // Each round must have an execution.
                Span::millis(millis * 3 / 4, millis)
            } else {
                Span::millis(0, millis * 2)
            },
        }
    }

    /// Returns the workload with each open setting that its kind has.
    fn apply(
        &self,
        plan: &Scenario,
        chosen: &Chosen,
        mut workload: Box<dyn Workload>,
    ) -> Box<dyn Workload> {
        use SharedArgument::*;
        let kind = workload.kind();
        let is_open = |key| chosen.is_open_in(plan, kind, key);
        if is_open("mix") {
            workload = self.reweighted(&*workload);
        }
        let size = self.value_size;
        let rotation = self.rotate_after;
        let keys = is_open("keys");
        for (argument, applies) in [
            // The scenario's own faults may name clients.
            (Clients(self.clients), plan.faults.is_empty()),
            (Think(self.think), is_open("rate")),
            (ValueSize(size * 3 / 4, size), size > 0),
            (WriteOnce, self.is_write_once && keys && is_open("mix")),
            (RotateAfter(rotation), rotation > 0 && keys),
            (Keys(self.keys), true),
        ] {
            if applies && is_open(argument.entry().0) {
                let changed = argument.apply(&*workload, &plan.service, &plan.profile);
                workload = changed.unwrap_or(workload);
            }
        }
        workload
    }

    fn reweighted(&self, workload: &dyn Workload) -> Box<dyn Workload> {
        let old = weights(workload);
        let Mix { writes, reads } = self.mix;
        let has_reads = (0..old.len()).any(|op| old[op] > 0 && !may_write(workload, op));
        let is_rare = |op: usize| old[op] > 0 && old.iter().any(|other| *other > old[op] * 10);
        let scale = if self.keeps_rare && (0..old.len()).any(is_rare) {
            5
        } else {
            1
        };
        let writes_of = |op: &usize| old[*op] > 0 && may_write(workload, *op);
        let first_write = (0..old.len()).find(writes_of);
        let is_omitted = |op: usize| {
            let is_drawn = old.len() >= RICH_MIX && op > 0 && self.omitted >> (op % 64) & 1 == 1;
            let is_special = self.has_plain_writes && has_reads && writes_of(&op);
            (is_drawn || is_special) && Some(op) != first_write
        };
        let weight = |op: usize| {
            if old[op] == 0 || is_omitted(op) {
                0
            } else if !has_reads {
                // In a queue, the other operation consumes what the first one produces.
                if op == 0 {
                    writes.min(2) + 1
                } else {
                    reads + 1 + reads / 3 * 2
                }
            } else if !may_write(workload, op) {
                reads
            } else if self.keys <= 2 && op == 2 {
                // A third operation, such as `cas`, has a result that reveals more than a plain write's.
                writes * (1 + reads)
            } else {
                writes
            }
        };
        let scaled = |op| {
            if is_rare(op) {
                weight(op).min(1)
            } else {
                weight(op) * scale
            }
        };
        with_weights(workload, scaled)
    }
}
