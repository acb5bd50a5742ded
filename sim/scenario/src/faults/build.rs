//! Constructors for the faults that strategies and probes generate.

pub(crate) use super::{
    action::Action,
    clock::Jump,
    damage::{LoseUnsynced, TornWrite},
    degrade::{Bandwidth, Delay, Loss, Reorder},
    disk::{Full, IoError, Slow},
    failpoint::FailpointFault,
    flap::Flap,
    kill::Kill,
    kind::Kind,
    links::{Direction, Links},
    load::{Idle, Spike},
    message::{DropMessages, HoldMessages, Selector},
    partition::{Partition, Shape, Word},
    pause::Pause,
    preempt::Preempt,
    reset::ResetConnections,
    restart::{Responses, Restart},
    send::SendOps,
    stop::Stop,
};

use super::{
    clock::{Drift, Skew},
    fault::Fault,
    flap::INTERVAL_MIN,
    links::LinkSelector,
};
use crate::{
    Failpoint, Profile,
    effect::{DiskAccess, Errno, Signal},
    language::{Part, words},
    target::{NodeTarget, ProcessSignal, Target},
    values::{
        ByteRate, Bytes, Number, Probability, Range, RateError, SampledSpan, Set, Shift, Span,
    },
};
use squall_effect::StallPoint;
use squall_history::Hold;
use std::time::Duration;

type Built = Box<dyn Fault>;

/// The downtime of a node that restarts at once.
pub(crate) const INSTANT: Duration = Duration::from_millis(1);

const PEERS: LinkSelector = LinkSelector {
    direction: Direction::Both,
    links: Links::Peers,
};

/// Applies `round` to the fault's durations.
pub(crate) fn with_times(mut fault: Built, round: fn(Duration) -> Duration) -> Built {
    (*fault).parts(&mut |_, part| match part {
        Part::Time(time) => *time = round(*time),
        Part::Span(span) => {
            span.min = round(span.min);
            span.max = round(span.max);
        }
        _ => {}
    });
    fault
}

/// Rounds a time down to whole microseconds.
pub(crate) fn whole_micros(time: Duration) -> Duration {
    Duration::from_micros(time.as_micros() as u64)
}

words! {
    /// The state in which a crash leaves the unsynced part of a disk.
    pub(crate) enum CrashState, "a crash state" {
        /// Everything survives, because only the process ends.
        Killed = "killed",
        /// Data and names are lost.
        Lost = "lost",
        /// Data is lost, but names survive.
        DataLost = "data-lost",
        /// Writes are torn.
        Torn = "torn",
        /// A random part survives.
        Random = "random",
    }
}

impl CrashState {
    /// Returns the kind of fault that leaves this state.
    pub(crate) fn kind(self) -> &'static str {
        match self {
            CrashState::Killed | CrashState::Random => Kill::NAME,
            CrashState::Lost | CrashState::DataLost => LoseUnsynced::NAME,
            CrashState::Torn => TornWrite::NAME,
        }
    }
}

/// Crashes the targets. Without `down`, they stay down.
pub(crate) fn crash(state: CrashState, target: &Target, down: Option<Duration>) -> Built {
    let target = NodeTarget(target.clone());
    let restart_after = down.map(Span::fixed);
    match state {
        CrashState::Killed | CrashState::Random => Box::new(Kill {
            target: target.0,
            process: None,
            address: None,
            signal: ProcessSignal::Kill,
            power_loss: state == CrashState::Random,
            restart_after,
        }),
        CrashState::Lost | CrashState::DataLost => Box::new(LoseUnsynced {
            target,
            keep_names: state == CrashState::DataLost,
            restart_after,
        }),
        CrashState::Torn => Box::new(TornWrite {
            target,
            restart_after,
        }),
    }
}

/// Returns the power loss that undoes everything which `fault` may undo by chance, or `None` if
/// `fault` is no such power loss or the system does not support the other.
pub fn with_total_loss(profile: &Profile, fault: &dyn Fault) -> Option<Box<dyn Fault>> {
    let mut is_power_loss = false;
    let mut down = None;
    let mut target = None;
    (*fault.boxed()).parts(&mut |key, part| match (key, part) {
        ("power_loss", Part::Flag(flag)) => is_power_loss = *flag,
        ("restart_after", Part::Span(span)) => down = Some(span.min),
        ("target", Part::Target(named)) if !named.includes_clients() => {
            target = Some(named.clone())
        }
        _ => {}
    });
    let mut excluded = (profile.unsupported_faults.iter()).chain(&profile.opt_in_faults);
    let is_supported =
        profile.capabilities.durable && excluded.all(|(name, _)| *name != LoseUnsynced::NAME);
    let target = target.filter(|_| is_power_loss && is_supported)?;
    Some(crash(CrashState::Lost, &target, down))
}

/// Returns `fault` with a kill in place of a power loss that is only one of its arguments.
pub(crate) fn without_power_loss(mut fault: Built) -> Built {
    if fault.kind() == FailpointFault::NAME && fault.need() == super::need::POWER_LOSS {
        return fault.weaker().unwrap_or(fault);
    }
    (*fault).parts(&mut |key, part| {
        if let ("power_loss", Part::Flag(flag)) = (key, part) {
            *flag = false;
        }
    });
    fault
}

pub(crate) fn kill(target: &Target, down: Duration) -> Built {
    crash(CrashState::Killed, target, Some(down))
}

pub(crate) fn restart(target: &Target) -> Built {
    Box::new(Restart::of(target.clone()))
}

/// Stops the targets gracefully, and restarts them after `grace`.
pub(crate) fn stop(target: &Target, grace: Duration) -> Built {
    Box::new(Stop {
        target: NodeTarget(target.clone()),
        process: None,
        address: None,
        signal: Signal::Terminate,
        grace: Span::fixed(grace),
        restart_after: Some(Span::fixed(INSTANT)),
    })
}

pub(crate) fn pause(target: &Target, length: Duration) -> Built {
    Box::new(Pause {
        target: target.clone(),
        process: None,
        duration: Span::fixed(length),
    })
}

/// Makes the clients send as fast as they can, and wait only for `timeout` for each response.
pub(crate) fn flood(timeout: Duration, length: Duration) -> Built {
    Box::new(Spike {
        times: Number(100),
        timeout: Some(timeout),
        max_failed_writes: None,
        duration: Span::fixed(length),
    })
}

/// Multiplies the rate of each client by `times`, unless its last `failed_writes` writes have failed.
pub(crate) fn rush(times: u32, failed_writes: u64, length: Duration) -> Built {
    Box::new(Spike {
        times: Number(times.into()),
        timeout: None,
        max_failed_writes: Some(Number(failed_writes)),
        duration: Span::fixed(length),
    })
}

/// Makes clients send this many writes or reads through each of the targets.
pub(crate) fn send(is_write: bool, through: &Target, count: u32) -> Built {
    use super::send::Operation::{Read, Write};
    Box::new(SendOps {
        op: if is_write { Write } else { Read },
        through: NodeTarget(through.clone()),
        count: Number(count.into()),
    })
}

/// Returns whether the fault is a spike with a `timeout`.
pub(crate) fn shortens_timeouts(fault: &dyn Fault) -> bool {
    let size = crate::RunSize {
        nodes: 1,
        clients: 1,
        sharded: false,
    };
    let rng = crate::language::PlanRng::new(0, String::new(), size);
    fault.kind() == Spike::NAME && fault.plan(&rng).facts().client_timeout.is_some()
}

/// Delays the targets' next step after `point`, if they reach it within `length`.
pub(crate) fn delay_at(point: Failpoint, target: &Target, by: Duration, length: Duration) -> Built {
    Box::new(FailpointFault {
        point: super::Point(point),
        target: NodeTarget(target.clone()),
        action: super::failpoint::Action::Delay,
        by: Some(Span::fixed(by)),
        errno: None,
        skip: Number(0),
        times: Number(1),
        duration: Span::fixed(length),
        restart_after: None,
    })
}

/// Limits the links from other nodes to the targets to this many bytes per second.
pub(crate) fn bandwidth(target: &Target, limit: u64, length: Duration) -> Built {
    let direction = Direction::To;
    Box::new(Bandwidth {
        target: target.clone(),
        limit: ByteRate(limit),
        reach: LinkSelector { direction, ..PEERS },
        duration: Span::fixed(length),
    })
}

/// Stalls the threads of the targets.
pub(crate) fn preempt(
    target: &Target,
    places: &[StallPoint],
    stall: Span,
    length: Duration,
) -> Built {
    Box::new(Preempt {
        target: NodeTarget(target.clone()),
        at: Set(places.to_vec()),
        stall: SampledSpan(stall),
        functions: None,
        hold: None,
        duration: Span::fixed(length),
    })
}

/// Returns a `preempt` fault on all nodes that lists its places.
pub(crate) fn holds(all: Vec<Hold>, stall: Option<Span>, length: Duration) -> Built {
    Box::new(Preempt::holding(all, stall, length))
}

pub(crate) fn partition(shape: Shape, direction: Direction, length: Duration) -> Built {
    Box::new(Partition {
        shape,
        direction,
        links: Links::Peers,
        duration: Span::fixed(length),
    })
}

pub(crate) fn isolate(target: &Target, direction: Direction, length: Duration) -> Built {
    partition(Shape::Isolate(target.clone()), direction, length)
}

pub(crate) fn cut(first: &Target, second: &Target, length: Duration) -> Built {
    let shape = Shape::Cut(vec![[first.clone(), second.clone()]]);
    partition(shape, Direction::Both, length)
}

pub(crate) fn flap(target: &Target, down: Duration, up: Duration, length: Duration) -> Built {
    Box::new(Flap {
        target: target.clone(),
        down: down.max(INTERVAL_MIN),
        up: up.max(INTERVAL_MIN),
        reach: PEERS,
        duration: Span::fixed(length),
    })
}

pub(crate) fn delay(
    target: &Target,
    direction: Direction,
    links: Links,
    by: Span,
    length: Duration,
) -> Built {
    Box::new(Delay {
        target: target.clone(),
        by: SampledSpan(by),
        reach: LinkSelector { direction, links },
        duration: Span::fixed(length),
    })
}

/// Drops packets on all links of the targets.
pub(crate) fn loss(target: &Target, rate: Probability, length: Duration) -> Built {
    let links = Links::All;
    Box::new(Loss {
        target: target.clone(),
        rate,
        reach: LinkSelector { links, ..PEERS },
        duration: Span::fixed(length),
    })
}

/// Reorders the messages between all nodes.
pub(crate) fn reorder(by: Span, length: Duration) -> Built {
    Box::new(Reorder {
        target: Target::All,
        by: SampledSpan(by),
        reach: PEERS,
        duration: Span::fixed(length),
    })
}

/// Resets these connections of all nodes.
pub(crate) fn reset_connections(links: Links) -> Built {
    let target = Target::All;
    Box::new(ResetConnections { target, links })
}

pub(crate) fn slow_disk(target: &Target, latency: Span, length: Duration) -> Built {
    Box::new(Slow {
        target: NodeTarget(target.clone()),
        latency: SampledSpan(latency),
        duration: Span::fixed(length),
    })
}

pub(crate) fn full_disk(target: &Target, length: Duration) -> Built {
    Box::new(Full {
        target: NodeTarget(target.clone()),
        free_space: Bytes(0),
        duration: Span::fixed(length),
    })
}

/// Fails every such access with EIO, and then restarts the nodes that have exited.
pub(crate) fn io_error(target: &Target, access: DiskAccess, length: Duration) -> IoError {
    IoError {
        target: NodeTarget(target.clone()),
        operations: Set(vec![access]),
        errno: Errno::Eio,
        rate: Probability::ALWAYS,
        once: false,
        partial: false,
        duration: Span::fixed(length),
        restart_after: Some(Span::fixed(INSTANT)),
    }
}

pub(crate) fn clock_jump(target: &Target, nanos: i64) -> Built {
    let target = target.clone();
    let by = Shift(Range::fixed(nanos));
    Box::new(Jump { target, by })
}

pub(crate) fn clock_drift(target: &Target, ppm: i64, length: Duration) -> Built {
    Box::new(Drift {
        target: target.clone(),
        rate: RateError(Range::fixed(ppm)),
        duration: Span::fixed(length),
    })
}

/// Offsets the targets' clocks by up to `limit`, in either direction.
pub(crate) fn clock_skew(target: &Target, limit: Duration, length: Duration) -> Built {
    let max = limit.as_nanos() as i64;
    Box::new(Skew {
        target: target.clone(),
        by: Shift(Range { min: -max, max }),
        duration: Span::fixed(length),
    })
}

/// Returns a kill of `node` that loses no data, after which it starts again at once.
pub fn instant_restart(node: squall_history::NodeId) -> Box<dyn Fault> {
    let target = Target::node(node.0);
    super::kill::plain(&target, Some(Span::fixed(Duration::from_millis(1))))
}
