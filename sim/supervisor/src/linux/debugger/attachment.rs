//! Connects a program's scheduler to the survey or the debugger, if there is one.

use super::{
    session::Session,
    survey::{Identity, Moment, Survey},
    target::ThreadView,
};
use crate::linux::{
    end::End,
    kernel::{Kernel, Thread},
    tracee::{Inspector, Tracee},
};
use squall_machine::BusyWaits;
use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError, Weak,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

#[derive(Clone)]
pub(super) enum Observer {
    Survey(Arc<Mutex<Survey>>),
    Session(Arc<Mutex<Session>>),
}

static OBSERVER: Mutex<Option<Observer>> = Mutex::new(None);

/// Keeps ordinary runs from locking [`OBSERVER`], which a clone could inherit in the locked state.
static IS_OBSERVED: AtomicBool = AtomicBool::new(false);

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Attaches `observer` to the programs that start during `work`.
pub(super) fn observing<T>(observer: Observer, work: impl FnOnce() -> T) -> T {
    assert!(
        !IS_OBSERVED.swap(true, Relaxed),
        "only one run can be debugged at a time"
    );
    *lock(&OBSERVER) = Some(observer);
    let result = work();
    *lock(&OBSERVER) = None;
    IS_OBSERVED.store(false, Relaxed);
    result
}

pub(crate) struct Attachment {
    observer: Observer,
    busy_waits: Arc<BusyWaits>,
    /// The live processes that have run, and whose executable is a file of the host.
    processes: BTreeMap<u32, (Weak<Tracee>, Identity)>,
}

impl Attachment {
    pub(crate) fn new(kernel: &Kernel) -> Option<Attachment> {
        let observer = IS_OBSERVED
            .load(Relaxed)
            .then(|| lock(&OBSERVER).clone())??;
        if let Observer::Session(session) = &observer
            && lock(session).target.subject.host != kernel.process.host_name()
        {
            return None;
        }
        Some(Attachment {
            observer,
            busy_waits: BusyWaits::current(),
            processes: BTreeMap::new(),
        })
    }

    /// Lets the observer inspect the program. Fails if the user abandons this replay.
    pub(crate) fn observe(&mut self, kernel: &Kernel, moment: Moment<'_>) -> Result<(), End> {
        self.processes.retain(|pid, (tracee, _)| {
            kernel
                .processes
                .get(pid)
                .is_some_and(|it| Arc::as_ptr(&it.tracee) == tracee.as_ptr())
        });
        if matches!(moment, Moment::Turn) && !self.processes.contains_key(&kernel.pid()) {
            self.add_current_process(kernel);
        }
        match &self.observer {
            // An attempt to get past a busy wait first repeats what the observer has seen.
            _ if !self.busy_waits.is_advancing() => {}
            Observer::Survey(survey) => self.record(&mut lock(survey), kernel, moment),
            Observer::Session(session) => {
                if let Moment::Abort(_) = moment {
                    kernel.threads.iter().for_each(|it| it.traced.halt());
                }
                let mut session = lock(session);
                let is_followed = |thread: &&Thread| {
                    self.identity(thread.pid)
                        .is_some_and(|it| session.target.subject.includes(it))
                };
                let threads = kernel.threads.iter().filter(is_followed);
                session.target.threads = threads.map(|it| view(kernel, it)).collect();
                session.current = kernel.threads.get(kernel.current).map_or(0, |it| it.id);
                session.observe(&kernel.process, moment)?;
            }
        }
        Ok(())
    }

    /// Returns the debugger, if it takes part in the turn that it has just observed.
    pub(crate) fn interposer(&self) -> Option<MutexGuard<'_, Session>> {
        match &self.observer {
            Observer::Session(session) if self.busy_waits.is_advancing() => {
                Some(lock(session)).filter(|session| session.controls_current_thread())
            }
            Observer::Session(_) | Observer::Survey(_) => None,
        }
    }

    fn identity(&self, pid: u32) -> Option<&Identity> {
        self.processes.get(&pid).map(|(_, identity)| identity)
    }

    fn add_current_process(&mut self, kernel: &Kernel) {
        let (pid, host) = (kernel.pid(), kernel.process.host_name());
        if let Ok(executable) = std::fs::canonicalize(kernel.tracee().executable_link()) {
            let identity = Identity {
                pid,
                host,
                executable,
            };
            self.processes
                .insert(pid, (Arc::downgrade(kernel.tracee()), identity));
        }
    }

    fn record(&self, survey: &mut Survey, kernel: &Kernel, moment: Moment<'_>) {
        let now = kernel.process.run_time();
        match (moment, self.identity(kernel.pid())) {
            (Moment::Turn, Some(it)) => survey.note_turn(it, &kernel.threads[kernel.current], now),
            (Moment::Abort(_) | Moment::Blamed(_), Some(it)) => survey.note_failure(it, now),
            (Moment::Turn | Moment::Abort(_) | Moment::Blamed(_), None) => {}
            (Moment::Exit(pid, _), _) => {
                if let Some(it) = moment.crash().and(self.identity(pid)) {
                    survey.note_failure(it, now);
                }
            }
            (Moment::Wake | Moment::Shutdown, _) => {
                self.processes
                    .values()
                    .for_each(|(_, it)| survey.note_alive(it, now));
            }
        }
    }
}

fn view(kernel: &Kernel, thread: &Thread) -> ThreadView {
    let sites = &kernel.processes[&thread.pid].sites;
    ThreadView {
        id: thread.id,
        pid: thread.pid,
        name: thread.settings.name,
        call: thread.call.is_some().then(|| thread.traced.call().0),
        is_stalled: thread.hold.is_some(),
        inspector: Inspector::of(&thread.traced),
        stall_sites: sites.breakpoints.clone(),
    }
}
