//! Prepares the simulation's thread for tracing programs.

mod stress;

use super::{code::prepare_decoder, filter::FILTER, host_limits};
use crate::linux::{
    end::End,
    sys::{
        cores,
        faulting::Faulting,
        limits::{allow_most_files, detect_file_size_limit},
        trace,
    },
};
use nix::{
    errno::Errno,
    sched::{CpuSet, sched_getcpu, sched_setaffinity},
    sys::{
        signal::{SigEvent, SigSet, SigevNotify, Signal},
        timer::{Expiration, Timer, TimerSetTimeFlags},
    },
    time::ClockId,
    unistd::{Pid, gettid},
};
use squall_collections::DynSort;
use std::{
    cell::RefCell,
    os::{
        linux::net::SocketAddrExt,
        unix::net::{SocketAddr, UnixDatagram},
    },
    sync::LazyLock,
    time::Duration,
};
use stress::Stress;

/// The real time between two interruptions of a wait for a running thread.
const TICK: Duration = Duration::from_millis(50);

/// The signal of those interruptions. Programs ignore it by default.
const TICK_SIGNAL: Signal = Signal::SIGURG;

/// The maximum number of runs that may claim one core.
const CLAIMS_PER_CORE: usize = 8;

/// The settings of a tracing thread. They last until the thread exits, at the end of its run.
struct Tracer {
    faulting: Faulting,
    ticks: Timer,
    stress: Option<Stress>,
    /// The cores that the thread could use before it was pinned.
    cores: Vec<usize>,
    claim: Option<UnixDatagram>,
}

thread_local! {
    static TRACER: RefCell<Option<Tracer>> = const { RefCell::new(None) };
}

/// Pins this thread, and thereby the programs that it starts, to one core. They never run at the
/// same time, and waking a thread on another core is slow.
///
/// Concurrent runs spread over the cores by claiming names in the abstract socket namespace, which
/// the kernel releases even if a run is killed. Returns the claim.
fn pin_to_core(allowed: &[usize]) -> Option<UnixDatagram> {
    let (mut cores, current) = (allowed.to_vec(), sched_getcpu().ok()?);
    cores.dyn_sort_by_key(|core| *core != current);
    let claim = |round: usize, core: usize| {
        let name = SocketAddr::from_abstract_name(format!("squall-core-{core}-{round}")).ok()?;
        Some((core, UnixDatagram::bind_addr(&name).ok()?))
    };
    let claimed =
        (0..CLAIMS_PER_CORE).find_map(|round| cores.iter().find_map(|core| claim(round, *core)));
    let (core, claim) = claimed.unzip();
    pin(Pid::from_raw(0), core.unwrap_or(current)).ok()?;
    claim
}

fn pin(tid: Pid, core: usize) -> Result<(), Errno> {
    let mut only = CpuSet::new();
    only.set(core)?;
    sched_setaffinity(tid, &only)
}

/// Moves a thread that this one did not start to this one's core, if possible.
pub(super) fn share_core_with(tid: Pid) {
    _ = sched_getcpu().and_then(|core| pin(tid, core));
}

fn set_interval(timer: &mut Timer, stress: Option<&mut Stress>) -> Result<(), Errno> {
    let interval = stress.map_or(TICK, Stress::interval);
    timer.set(
        Expiration::Interval(interval.into()),
        TimerSetTimeFlags::empty(),
    )
}

fn start_ticks(stress: Option<&mut Stress>) -> Result<Timer, Errno> {
    trace::interrupt_waits_on(TICK_SIGNAL)?;
    SigSet::from(TICK_SIGNAL).thread_unblock()?;
    let event = SigEvent::new(SigevNotify::SigevThreadId {
        signal: TICK_SIGNAL,
        thread_id: gettid().as_raw(),
        si_value: 0,
    });
    let mut timer = Timer::new(ClockId::CLOCK_MONOTONIC, event)?;
    set_interval(&mut timer, stress)?;
    Ok(timer)
}

/// Returns whether the [test mode](stress) adds a tick before the next wait for a running thread.
pub(super) fn has_extra_tick() -> bool {
    with_tracer(|tracer| tracer.stress.as_mut().is_some_and(Stress::ticks_at_once))
}

/// In the [test mode](stress), draws the time of the next tick, and returns the longest loop that a
/// check for spinning must look for now.
pub(super) fn stress_check() -> Result<Option<usize>, End> {
    with_tracer(|tracer| {
        let Some(stress) = &mut tracer.stress else {
            return Ok(None);
        };
        set_interval(&mut tracer.ticks, Some(stress)).map_err(End::failed("set a timer"))?;
        Ok(Some(stress.begin_check()))
    })
}

/// In the [test mode](stress), records the result of a check for spinning.
pub(super) fn record_check(result: &str, steps: usize) -> Result<(), End> {
    with_tracer(|tracer| (tracer.stress.as_ref()).map_or(Ok(()), |it| it.record(result, steps)))
}

/// Prepares the calling thread to start and run programs. Later calls are cheap, and restore any
/// setting that has lapsed.
pub(crate) fn prepare_thread() -> Result<(), End> {
    TRACER.with_borrow_mut(|tracer| {
        match tracer {
            Some(tracer) => tracer.faulting.renew(),
            None => {
                let failed = |errno: Errno| {
                    End::Unsupported(format!(
                        "cannot set up a timer or signal ({}): check `ulimit -i`",
                        errno.desc()
                    ))
                };
                allow_most_files();
                detect_file_size_limit().map_err(failed)?;
                let cores = cores::allowed().unwrap_or_default();
                let mut stress = Stress::from_environment();
                *tracer = Some(Tracer {
                    claim: pin_to_core(&cores),
                    cores,
                    ticks: start_ticks(stress.as_mut()).map_err(failed)?,
                    stress,
                    faulting: Faulting::enable().map_err(failed)?,
                });
            }
        }
        Ok(())
    })
}

/// Prepares the calling thread to be forked, and releases its core for the clones.
pub(crate) fn prepare_template() -> Result<(), End> {
    // A clone would wait forever for a value that another thread was initializing during the fork.
    prepare_thread()?;
    LazyLock::force(&FILTER);
    prepare_decoder();
    host_limits::is_memory_limited();
    with_tracer(|tracer| tracer.claim = None);
    Ok(())
}

/// Gives the thread of a template a core again, because its programs continue.
pub(crate) fn reclaim_core() {
    with_tracer(|tracer| tracer.claim = pin_to_core(&tracer.cores));
}

/// Gives the thread of a new clone its own core and timer.
pub(crate) fn prepare_clone() -> Result<(), Errno> {
    with_tracer(|tracer| {
        tracer.claim = pin_to_core(&tracer.cores);
        // A fork inherits no timer, so the old id must not be deleted.
        let ticks = start_ticks(tracer.stress.as_mut())?;
        std::mem::forget(std::mem::replace(&mut tracer.ticks, ticks));
        Ok(())
    })
}

fn with_tracer<T>(change: impl FnOnce(&mut Tracer) -> T) -> T {
    TRACER.with_borrow_mut(|tracer| change(tracer.as_mut().expect("the thread must be prepared")))
}
