//! Draws the workloads' open settings: their clients, keys, operations, values and pace.

use super::{
    allowed::is_open,
    pace::{Pace, mean},
};
use crate::{
    language::{Part, Value},
    model::{Chain, Scenario, Vary},
    snippet::with_key,
    values::Span,
    vary::load::{may_write, weights, with_weights},
    workloads::{Commands, Workload},
};
use squall_history::{Op, SeededStream};

/// The number of bytes whose storage and checking cost about as much as one system call.
const BYTES_PER_CALL: u64 = 150;

/// The load of one run.
struct Load {
    clients: u32,
    /// Whether each node also gets a client that only reads, and so never waits for a lost write.
    has_readers: bool,
    keys: u32,
    is_write_once: bool,
    /// The number of operations after which a key is retired, or 0 for no limit.
    rotate_after: u32,
    /// The weights of writes and of reads.
    mix: (u64, u64),
    value_size: u64,
    think: Span,
}

pub(super) fn draw(
    plan: &mut Scenario,
    chain: Chain,
    pace: &mut Pace,
    nodes: u32,
    rng: &mut SeededStream,
) {
    // With `workloads: all`, one workload gets all operations, so that they meet on the same keys.
    if is_open(plan, "workloads", Vary::Workloads) && plan.faults.is_empty() {
        let writes = |it: &dyn Workload| it.asks().iter().any(Op::may_write);
        rng.shuffle(&mut plan.workloads);
        if chain == Chain::TornWrite {
            let mut all = plan.workloads.clone();
            all.sort_by_key(|it| with_key(plan, &**it, "value_size", 700.into()).is_none());
            plan.workloads = all;
        }
        let first = plan.workloads.iter().position(|it| writes(&**it));
        let count = plan.workloads.len().min(first.unwrap_or(0) + 1);
        let rest = plan.workloads.split_off(count).into_iter();
        // A final command may need the files of the others.
        plan.workloads
            .extend(rest.filter(|it| Commands::of(&**it).is_some()));
    }
    let mut load = Load::draw(plan, chain, pace, nodes, rng);
    if let Some(most) = plan.calibration().and_then(|it| it.max_keys) {
        (load.keys, load.is_write_once, load.rotate_after) = (load.keys.min(most), false, 0);
        if chain.tests_storage() {
            // A loss must be read before the next write hides it.
            (load.keys, load.mix) = (most, (1, 2));
        }
    }
    plan.workloads = plan
        .workloads
        .iter()
        .map(|it| load.apply(plan, it.clone()))
        .collect();
    if load.has_readers {
        let readers: Vec<_> = plan
            .workloads
            .iter()
            .filter_map(|it| readers(plan, &**it))
            .collect();
        plan.workloads.extend(readers);
    }
    pace.think = mean(load.think);
    let mut value_size = 0;
    for workload in &mut plan.workloads {
        (**workload).parts(&mut |key, part| match (key, part) {
            ("think", Part::Span(think)) => pace.think = mean(*think),
            ("value_size", Part::Number(size, ..)) => value_size = value_size.max(*size),
            _ => {}
        });
    }
    pace.operation_cost += value_size * u64::from(nodes) / BYTES_PER_CALL;
    pace.sites.retain(|site| site.value_size <= value_size);
    pace.writers = plan
        .workloads
        .iter()
        .map(|it| writers(&**it))
        .sum::<f64>()
        .max(0.5);
}

/// Returns a copy of the workload that only reads, if it has reads and its clients may vary.
fn readers(plan: &Scenario, workload: &dyn Workload) -> Option<Box<dyn Workload>> {
    let is_open =
        |key: &str, vary| is_open(plan, &format!("workloads.{}.{key}", workload.kind()), vary);
    let old = weights(workload);
    let weight = |op: usize| old[op] * u64::from(!may_write(workload, op));
    let has_reads = (0..old.len()).any(|op| weight(op) > 0);
    (has_reads && is_open("clients", Vary::Clients) && is_open("mix", Vary::Mix))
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
    fn draw(
        plan: &Scenario,
        chain: Chain,
        pace: &Pace,
        nodes: u32,
        rng: &mut SeededStream,
    ) -> Load {
        use Chain::*;
        let tests_storage = chain.tests_storage();
        let has_readers = matches!(chain, Failover | StaleLeader | LateMessages)
            && plan.client_options.sticky.is_some();
        let clients = match chain {
            Race => *rng.pick(&[3, 4, 6, 8]),
            _ if has_readers => nodes,
            _ if plan.client_options.sticky.is_some() => nodes * *rng.pick(&[1, 2, 2, 3]),
            _ => *rng.pick(&[2, 3, 4, 6]),
        };
        let largest = plan.calibration().map_or(0, |it| it.max_value_size);
        let needed = pace
            .sites
            .iter()
            .map(|site| site.value_size)
            .max()
            .unwrap_or(0);
        let value_size = match chain {
            TornWrite => *rng.pick(&[700, 1500, 6000, largest]),
            CrashInRecovery | CrashAfterReply => *rng.pick(&[0, 0, 1500, largest]),
            DiskError => *rng.pick(&[0, 0, 700, 1500]),
            _ if tests_storage => *rng.pick(&[0, needed]),
            Random => *rng.pick(&[0, 0, largest]),
            _ if has_readers || !rng.ratio(1, 10) => 0,
            _ => *rng.pick(&[1500, largest]),
        };
        // Between bursts, the clients together make this many operations in the time of a failover.
        let operations = if has_readers {
            40
        } else {
            *rng.pick(&[12, 12, 24, 48])
        };
        // One command makes many requests, and is expensive to start.
        let (clients, operations) = match plan.workloads[..] {
            [ref only] if Commands::of(&**only).is_some() => {
                (clients.div_ceil(2).min(3), operations / 4)
            }
            _ => (clients, operations),
        };
        let think = pace.failover * clients / operations;
        let millis = (think.as_millis() as u64).max(1);
        Load {
            clients: clients.div_ceil(plan.workloads.len().max(1) as u32),
            has_readers,
            keys: match chain {
                _ if has_readers => 1,
                Race => *rng.pick(&[1, 1, 2, 4]),
                _ if tests_storage => *rng.pick(&[1, 3, 8, 16]),
                _ => *rng.pick(&[1, 1, 2, 5]),
            },
            is_write_once: !has_readers
                && value_size < 2000
                && match chain {
                    // These look for an operation that is repeated, or gets another's result.
                    Race | LostReply | LateMessages => rng.ratio(1, 5),
                    _ => rng.ratio(2, 3),
                },
            mix: match chain {
                Race => *rng.pick(&[(2, 1), (1, 2), (1, 3)]),
                _ if tests_storage => *rng.pick(&[(8, 1), (8, 1), (3, 1)]),
                Failover | CrashAfterReply if !has_readers => *rng.pick(&[(3, 1), (1, 1), (1, 3)]),
                _ => *rng.pick(&[(3, 1), (3, 1), (1, 1)]),
            },
            // A read returns a whole set, and a dequeue with an unknown outcome can hide a later loss.
            rotate_after: match value_size {
                _ if has_readers => 0,
                0 => *rng.pick(&[0, 0, 30, 200]),
                _ => *rng.pick(&[10, 30]),
            },
            value_size: value_size.min(largest),
            think: Span::millis(0, millis * 2),
        }
    }

    /// Returns the workload with each open setting that its kind has.
    fn apply(&self, plan: &Scenario, mut workload: Box<dyn Workload>) -> Box<dyn Workload> {
        let kind = workload.kind();
        let is_open = |key: &str, vary| is_open(plan, &format!("workloads.{kind}.{key}"), vary);
        if is_open("mix", Vary::Mix) {
            workload = self.reweighted(&*workload);
        }
        let sizes = format!("{}..{}", self.value_size * 3 / 4, self.value_size);
        let may_be_write_once = is_open("keys", Vary::Keys) && is_open("mix", Vary::Mix);
        for (key, vary, applies, value) in [
            // The scenario's own faults may name clients.
            (
                "clients",
                Vary::Clients,
                plan.faults.is_empty(),
                self.clients.into(),
            ),
            (
                "think",
                Vary::Load,
                is_open("rate", Vary::Load),
                self.think.write(),
            ),
            (
                "value_size",
                Vary::ValueSize,
                self.value_size > 0,
                sizes.into(),
            ),
            (
                "write_once",
                Vary::Keys,
                self.is_write_once && may_be_write_once,
                true.into(),
            ),
            (
                "rotate_after",
                Vary::Keys,
                self.rotate_after > 0 && is_open("keys", Vary::Keys),
                self.rotate_after.into(),
            ),
            ("keys", Vary::Keys, true, self.keys.into()),
        ] {
            if applies && is_open(key, vary) {
                workload = with_key(plan, &*workload, key, value).unwrap_or(workload);
            }
        }
        workload
    }

    fn reweighted(&self, workload: &dyn Workload) -> Box<dyn Workload> {
        let (old, (writes, reads)) = (weights(workload), self.mix);
        let has_reads = (0..old.len()).any(|op| old[op] > 0 && !may_write(workload, op));
        // An operation that is rare by default, such as a compaction, stays rare.
        let is_rare = |op: usize| old[op] > 0 && old.iter().any(|other| *other > old[op] * 10);
        let scale = if (0..old.len()).any(is_rare) { 5 } else { 1 };
        let weight = |op: usize| match has_reads {
            _ if old[op] == 0 => 0,
            // A third operation, such as `cas`, has a result that reveals more than a plain write's.
            true if may_write(workload, op) => {
                writes
                    * if self.keys <= 2 && op == 2 {
                        1 + reads
                    } else {
                        1
                    }
            }
            true => reads,
            // In a queue, the other operation consumes what the first one produces.
            false if op == 0 => writes.min(2) + 1,
            false => reads + 1 + reads / 3 * 2,
        };
        with_weights(
            workload,
            |op| if is_rare(op) { 1 } else { weight(op) * scale },
        )
    }
}
