//! The policy for choosing a thread, and the state of a program's `preempt` fault.
//!
//! # Choosing a thread
//!
//! One thread of a program runs at a time, until it traps: at a system call, a breakpoint or the end of
//! a time slice. A thread is runnable unless it has a [`Wait`](super::Wait), or a signal has stopped it.
//! The scheduler ends the waits that are over, and then chooses:
//!
//! 1. A thread that was stopped before a call, so that a fault could fire, makes that call (`triggers`).
//! 2. The current thread continues if it can, except at one in 2, 8 or 64 choices. Each boot draws
//!    that number (`timing`).
//! 3. Otherwise all runnable threads are equally likely. If there is none, the program sleeps.
//!
//! There are no priorities. Everything else influences the choice only by making a thread wait.
//!
//! # Waits without a fault
//!
//! * A thread that is not a test's occasionally pauses before a system call (`timing`).
//! * A thread that yields, polls the clock or spins pauses for longer and longer (`timing`, `work`).
//! * A loop that has a counter traps at the end of its slice, so that others get a turn (`slices`).
//!
//! # Holds
//!
//! A `preempt` fault *holds* a thread at a place. Plans, histories and reports call that a stall.
//!
//! 1. `arming` sets breakpoints in the processes that can race.
//! 2. A thread arrives at a breakpoint or a system call (`stalls`), at a place that an interpreter
//!    reports (`named_places`), at a coverage callback (`coverage`), or at a timer (`events`).
//! 3. The fault's [`Policy`] decides. It samples the arrivals within a budget of time (`sampling`),
//!    follows the plan's list (`arrivals`, `schedule`), or only records them (`profile`).
//! 4. `holds` shortens the hold to the end of the fault, drops it if it could have no effect, and
//!    otherwise makes the thread wait.
//! 5. The hold ends at its time limit, or earlier if its `wait` has passed and no other thread can run.
//!    A sampled hold waits for all of its time, and so by default does a listed one on a server.
//!
//! A test has deadlines, so its holds take only a share of the thread's own time, and of any sleep or
//! timeout. Only a *late* hold ignores those sleeps and timeouts. A test's replies are held in the same
//! way (`events`). If a thread is found spinning during a hold, it waits for the held threads, whose
//! places then get no further holds.
//!
//! # Mechanisms
//!
//! * **A server profiles its loads and stores in the same run,** with the record of shared data
//!   that a test's profile uses. A list from the calibration would lack the code that only faults
//!   reach.
//! * **The sites of locks are their callers,** because all mutexes share the C library's few atomic
//!   instructions.
//! * **An update is split by restoring its operand.** The supervisor reads the value when the hold
//!   starts, and writes it back just before the instruction runs.
//! * **A busy wait without a counter restarts the run.** The next attempt delays the thread at its
//!   last trap before the loop, which is a repeatable point.
//! * **Loops count their passes.** A jump leads from each loop to a stub that decrements the
//!   thread's slice. No place or branch target lies within the replaced bytes, and gdb sees the
//!   original code.

use super::{
    profile::Profiler,
    sampling::{Sampler, SiteId},
    schedule::Schedule,
    sharing::SharedData,
};
use crate::linux::{
    end::End,
    objects::FileId,
    tracee::{Sample, Selection},
};
use regex_lite::Regex;
use squall_effect::StallPoint;
use squall_history::SeededStream;
use squall_machine::{ActivePreemption, Process};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
};

/// The way in which a fault chooses the arrivals to hold.
pub(super) enum Policy {
    None,
    /// The places that the run itself reaches take turns.
    Sampled(SharedData<SiteId>),
    /// The plan lists the places.
    Listed(Schedule),
    /// The arrivals are only recorded.
    Profiled(Box<Profiler>),
}

/// The stacks of holds that have been captured for reports.
#[derive(Default)]
pub(super) struct HeldStacks {
    pub(super) counts: BTreeMap<String, u32>,
    /// The captures that still lack their second stack, by the held thread.
    pub(super) open: BTreeMap<u32, Arc<Mutex<Vec<Sample>>>>,
    /// The thread that ran last.
    pub(super) last_thread: u32,
}

/// A reply that polls do not report yet. A read still returns it, as it would on Linux.
pub(super) struct LateReply {
    pub(super) socket: FileId,
    pub(super) start: u64,
    pub(super) patient_until: u64,
    pub(super) end: u64,
    pub(super) ignores_deadlines: bool,
}

pub(crate) struct Preemption {
    pub(super) fault: Option<Arc<ActivePreemption>>,
    pub(super) policy: Policy,
    pub(super) selection: Selection,
    /// A number that changes whenever `fault` does.
    pub(super) number: u64,
    /// The program's monotonic time at which the fault ends.
    pub(super) end: u64,
    pub(super) sampler: Sampler,
    /// The time of the last review of the holds, if one was in progress.
    pub(super) reviewed_at: Option<u64>,
    /// The numbers of the places that interpreters have reported.
    pub(super) names: BTreeMap<String, usize>,
    pub(super) stacks: HeldStacks,
    /// The places of events whose further arrivals the policy does not need.
    pub(super) dropped_events: Vec<&'static str>,
    pub(super) late_replies: Vec<LateReply>,
}

impl Preemption {
    pub(super) fn new(rng: SeededStream) -> Preemption {
        Preemption {
            fault: None,
            policy: Policy::None,
            selection: Selection::Nothing,
            number: 0,
            end: 0,
            sampler: Sampler {
                rng,
                repaid_at: 0,
                is_eager: false,
            },
            reviewed_at: None,
            names: BTreeMap::new(),
            stacks: HeldStacks::default(),
            dropped_events: Vec::new(),
            late_replies: Vec::new(),
        }
    }

    /// Returns the kinds of place and the functions, if the fault samples its places.
    pub(crate) fn kinds(&self) -> Option<(&[StallPoint], Option<&Regex>)> {
        let Selection::Kinds(kinds, functions) = &self.selection else {
            return None;
        };
        Some((kinds, functions.as_ref()))
    }

    /// Ends the fault's profile, if it has one, and passes it on.
    pub(crate) fn report_profile(&mut self) {
        let policy = std::mem::replace(&mut self.policy, Policy::None);
        if let (Some(fault), Policy::Profiled(profiler)) = (&self.fault, policy) {
            fault.report_profile(profiler.finish());
        }
    }

    /// Catches up with the faults on the host of `process`.
    pub(crate) fn follow(&mut self, process: &Process, now: u64, is_test: bool) -> Result<(), End> {
        let (active, left) = process.preemption().unzip();
        self.end = now.saturating_add(left.unwrap_or_default().as_nanos() as u64);
        if active.as_ref().map(Arc::as_ptr) == self.fault.as_ref().map(Arc::as_ptr) {
            return Ok(());
        }
        self.report_profile();
        self.dropped_events.clear();
        (self.number, self.sampler.repaid_at, self.sampler.is_eager) =
            (self.number + 1, now, is_test);
        let policy = active.as_ref().map(|it| (&it.policy, it.policy.holds()));
        (self.policy, self.selection) = match policy {
            None => (Policy::None, Selection::Nothing),
            Some((_, Some([]))) => (Policy::Profiled(Box::default()), Selection::Places),
            Some((_, Some(holds))) => {
                let names = holds.iter().flat_map(|it| it.rivals.iter().chain([&it.at]));
                (
                    Policy::Listed(Schedule::new(holds)),
                    Selection::Named(names.cloned().collect()),
                )
            }
            Some((policy, None)) => {
                let functions = policy.functions.as_deref().map(Regex::new).transpose();
                let functions = functions.map_err(|error| {
                    End::Unsupported(format!("`functions` is invalid: {error}"))
                })?;
                (
                    Policy::Sampled(SharedData::default()),
                    Selection::Kinds(policy.at.clone(), functions),
                )
            }
        };
        self.fault = active;
        Ok(())
    }
}
