//! Runs a program's threads one at a time, as a task of the simulated machine.
//!
//! A thread runs until its next system call. The scheduler then chooses a thread, completes the
//! call at which that thread is stopped, and lets it run. When all threads wait, the task sleeps.

use super::{
    abi::Time,
    calls,
    debugger::{Attachment, Moment},
    end::End,
    kernel::{Call, Kernel, NANOS_PER_SECOND, OnSignal, Readings, Stop, Thread, Wait},
    objects::Edges,
    tracee::{Instruction, Trap, Unwinder, Watchdog, cpuid, host_limits, prepare_thread},
};
use crate::program::{Exit, UnavailableCalls};
use futures_util::FutureExt;
use nix::errno::Errno;
use squall_env::{Env, LocalInstant};
use squall_machine::{BusyWaits, Precaution, SignalListener, SimEnv, SimSleep, Turn};
use std::{
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

/// The number of times in a row that a thread may be found spinning. With the growing pauses in
/// between, this takes about 20 simulated seconds.
const SPINS_MAX: u32 = 40;

/// The total time for which a program's threads are delayed at the places of earlier busy waits.
const DELAY_ALLOWANCE: Duration = Duration::from_millis(1_500);

/// The virtual time that an intercepted instruction takes, in nanoseconds.
const INSTRUCTION_NANOS: u64 = 500;

/// The most kinds of unavailable calls that are counted.
const UNAVAILABLE_MAX: usize = 32;

/// The number of times that threads run between two measurements of the program's real memory.
const TURNS_PER_MEASUREMENT: u64 = 1 << 15;

/// The signals that faults can send.
const HOST_SIGNALS: [i32; 2] = [libc::SIGINT, libc::SIGTERM];

pub(super) struct Scheduler {
    pub(super) kernel: Kernel,
    /// The timer that wakes the task, and its monotonic deadline.
    timer: Option<(u64, SimSleep)>,
    listeners: [SignalListener; HOST_SIGNALS.len()],
    /// The signal that replaces a fault's SIGTERM.
    pub(super) stop_signal: Option<i32>,
    /// The events of `listeners`, and their count at the last check.
    signal_edges: (Edges, Option<u64>),
    pub(super) watchdog: Watchdog,
    busy_waits: Arc<BusyWaits>,
    /// The rest of [`DELAY_ALLOWANCE`].
    allowance: Duration,
    /// The number of times that a thread has run.
    turns: u64,
    /// The buffer for one line of the call log, if calls are logged.
    call_line: Option<String>,
    debugger: Option<Attachment>,
}

impl Drop for Scheduler {
    fn drop(&mut self) {
        if !std::thread::panicking()
            && let Err(end) = self.show_debugger(Moment::Shutdown)
        {
            end.exit_or_abort(&self.kernel.process);
        }
    }
}

impl Scheduler {
    pub(super) fn new(mut kernel: Kernel, unavailable: UnavailableCalls) -> Scheduler {
        kernel.commands.unavailable = unavailable;
        Scheduler {
            timer: None,
            turns: 0,
            busy_waits: BusyWaits::current(),
            allowance: DELAY_ALLOWANCE,
            listeners: HOST_SIGNALS.map(SignalListener::new),
            stop_signal: None,
            signal_edges: (kernel.new_edges(), None),
            watchdog: Watchdog::new(kernel.process.watchdog_limit()),
            call_line: kernel.process.logs_system_calls().then(String::new),
            debugger: Attachment::new(&kernel),
            kernel,
        }
    }

    /// Runs threads until all must wait. Completes when the program cannot continue.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<End> {
        // A clone may stop the log that its template has kept.
        (self.call_line).take_if(|_| !self.kernel.process.logs_system_calls());
        match catch_unwind(AssertUnwindSafe(|| self.run_threads(cx))) {
            Ok(Ok(())) => Poll::Pending,
            Ok(Err(end)) => {
                if let End::Stuck(reason) | End::Unsupported(reason) = &end {
                    _ = self.show_debugger(Moment::Abort(reason));
                }
                Poll::Ready(end)
            }
            Err(panic) if self.kernel.output.is_in_callback => resume_unwind(panic),
            // A broken invariant of the supervisor must not count as a panic of the node.
            Err(panic) => {
                let message = panic.downcast_ref().map(String::as_str);
                let message = message.or(panic.downcast_ref().copied()).unwrap_or("");
                Poll::Ready(End::Internal(format!("the supervisor panicked: {message}")))
            }
        }
    }

    fn show_debugger(&mut self, moment: Moment<'_>) -> Result<(), End> {
        let debugger = self.debugger.as_mut();
        debugger.map_or(Ok(()), |it| it.observe(&self.kernel, moment))
    }

    fn end_process(&mut self, pid: u32, exit: Exit) -> Result<(), End> {
        self.show_debugger(Moment::Exit(pid, exit))?;
        calls::end_process(&mut self.kernel, pid, exit)
    }

    fn run_threads(&mut self, cx: &mut Context<'_>) -> Result<(), End> {
        prepare_thread()?;
        self.show_debugger(Moment::Wake)?;
        self.kernel.wakeups.task.register(cx.waker());
        self.kernel.follow_reseed();
        self.kernel.clock.synchronize();
        self.kernel.preemption.follow(
            &self.kernel.process,
            self.kernel.clock.now(),
            self.kernel.commands.is_program_a_test,
        )?;
        self.receive_signals()?;
        if let Some(input) = &mut self.kernel.input {
            input.receive(cx);
        }
        self.kernel.receive_commands(cx)?;
        loop {
            if self.kernel.process.poll_released(cx).is_pending() {
                return Ok(());
            }
            if let Some(input) = &mut self.kernel.input {
                input.feed();
            }
            self.kernel.signal_file_owners()?;
            let next_timer = self.kernel.fire_timers()?;
            while let Some((pid, signal)) = self.kernel.next_killed()? {
                self.end_process(pid, Exit::Signal(signal))?;
            }
            let next_timer_fd = self.kernel.timer_fds.expire(self.kernel.clock.readings());
            let next_scan = self.kernel.mappings().scan_if_due(self.kernel.clock.now());
            let next_scan = next_scan.map_err(End::of_mapping)?;
            let next_io = self.kernel.complete_io_requests();
            if self.kernel.process.is_held() {
                continue;
            }
            let deadlines = [
                self.end_waits(),
                self.kernel.review_holds(),
                self.kernel.review_replies(),
                next_timer,
                next_timer_fd,
                next_scan,
                next_io,
            ];
            let next_deadline = deadlines.into_iter().flatten().min();
            if self.kernel.clock.is_too_far_ahead() {
                self.sleep_until(Some(self.kernel.clock.now()), cx);
                return Ok(());
            }
            if !self.kernel.resumes_held_call() && !self.choose_thread() {
                if self.kernel.timing.note_idle(self.kernel.clock.now()) {
                    self.watchdog.note_idle();
                    self.kernel.note_idle(next_deadline);
                }
                self.sleep_until(next_deadline, cx);
                return Ok(());
            }
            let pid = self.kernel.threads[self.kernel.current].pid;
            self.kernel.enter(pid);
            match self.step() {
                Err(End::Exited(exit)) => self.end_process(pid, exit)?,
                Err(End::Stuck(_) | End::Unsupported(_)) if self.kernel.is_exit_delayed() => {
                    self.end_process(pid, Exit::Code(0))?
                }
                result => result?,
            }
        }
    }

    /// Advances the current thread to its next trap, if it need not wait. Fails with
    /// [`End::Exited`] if its process exits.
    fn step(&mut self) -> Result<(), End> {
        self.kernel.end_hold();
        let can_run = self.complete_call()?;
        if let Some(reason) = self.kernel.blame.take().filter(|_| can_run) {
            self.show_debugger(Moment::Blamed(&reason))?;
        }
        if can_run
            && !self.kernel.process.is_held()
            && self.kernel.killed.is_empty()
            && self.kernel.thread().is_runnable()
        {
            self.run_past_breakpoints()?;
        }
        Ok(())
    }

    /// Lets the current thread run until it is held, or has a trap other than a breakpoint.
    fn run_past_breakpoints(&mut self) -> Result<(), End> {
        self.kernel.update_breakpoints()?;
        while let Some(turn) = self.begin_turn() {
            let trap = self.run_thread(turn.has_stall);
            if self.watchdog.found_endless_turn && self.kernel.threads.len() > 1 {
                self.watchdog.note_possible_busy_wait(turn);
            }
            if !matches!(
                trap?,
                Trap::Breakpoint(_) | Trap::Edge | Trap::SliceEnded(_)
            ) || !self.kernel.thread().is_runnable()
            {
                break;
            }
            if self.kernel.preemption.kinds().is_none() {
                self.kernel.update_breakpoints()?;
            }
        }
        Ok(())
    }

    /// Describes the current thread's next turn, or makes it wait if it would enter a known busy wait.
    fn begin_turn(&mut self) -> Option<Turn> {
        let (kernel, mut turn) = (&mut self.kernel, Turn::default());
        turn.has_stall = kernel.has_held_thread();
        let thread = kernel.thread();
        let (address, (_, [argument, ..])) =
            (thread.traced.instruction_pointer(), thread.traced.call());
        turn.place = [address, thread.last_call.unwrap_or(0), argument];
        turn.delayed = std::mem::take(&mut thread.delayed);
        match self.busy_waits.begin_turn(turn, self.allowance) {
            None => return Some(turn),
            Some(Precaution::Delay(delay)) => {
                (thread.delayed, self.allowance) = (delay, self.allowance.saturating_sub(delay));
                kernel.thread().wait =
                    Some(Wait::delay(kernel.clock.after(delay.as_nanos() as u64)));
            }
            Some(_) => kernel.wait_out_holds(),
        }
        None
    }

    /// Passes the signals that faults have sent to the program.
    fn receive_signals(&mut self) -> Result<(), End> {
        let (edges, seen) = &mut self.signal_edges;
        if seen.replace(edges.count()) == Some(edges.count()) {
            return Ok(());
        }
        let (kernel, cx) = (&mut self.kernel, &mut Context::from_waker(edges.waker()));
        for (signal, listener) in HOST_SIGNALS.into_iter().zip(&mut self.listeners) {
            while listener.poll_recv(cx).is_ready() {
                kernel.timing.note_stop_request();
                let own = self.stop_signal.filter(|_| signal == libc::SIGTERM);
                kernel.request_stop(own.unwrap_or(signal))?;
            }
        }
        Ok(())
    }

    /// Ends the waits that are over, and returns the earliest deadline of the others.
    fn end_waits(&mut self) -> Option<u64> {
        let Kernel {
            threads,
            clock,
            wakeups,
            ..
        } = &mut self.kernel;
        let has_changes = wakeups.take_changes();
        let deadlines = threads.iter_mut().filter_map(|thread| {
            let wait = thread.wait?;
            let deadline = wait.deadline.map(|deadline| clock.monotonic(deadline));
            if (wait.for_io && has_changes) || deadline.is_some_and(|at| at <= clock.now()) {
                thread.wait = None;
            }
            deadline.filter(|_| thread.wait.is_some())
        });
        deadlines.min()
    }

    fn sleep_until(&mut self, deadline: Option<u64>, cx: &mut Context<'_>) {
        // The machine's time must not overflow, and no run lasts a year.
        let horizon = self.kernel.clock.now() + 365 * 86_400 * NANOS_PER_SECOND;
        let deadline = deadline.filter(|at| *at < horizon);
        if self.timer.as_ref().map(|(at, _)| *at) != deadline {
            self.timer = deadline.map(|at| (at, SimEnv::sleep_until(LocalInstant(at))));
        }
        if self
            .timer
            .as_mut()
            .is_some_and(|(_, timer)| timer.poll_unpin(cx).is_ready())
        {
            cx.waker().wake_by_ref();
        }
    }

    /// Chooses the thread to run. Returns false if all threads wait.
    fn choose_thread(&mut self) -> bool {
        let Kernel {
            threads,
            current,
            timing,
            ..
        } = &mut self.kernel;
        let mut runnable = (0..threads.len()).filter(|index| threads[*index].is_runnable());
        let can_continue = threads.get(*current).is_some_and(Thread::is_runnable);
        let chosen = match runnable.clone().count() {
            0 | 1 => runnable.next(),
            _ if can_continue && !timing.switches() => Some(*current),
            count => runnable.nth(timing.choose(count)),
        };
        *current = chosen.unwrap_or(*current);
        chosen.is_some()
    }

    /// Handles the system call at which the current thread is stopped, if any. Returns whether the
    /// thread can run now.
    fn complete_call(&mut self) -> Result<bool, End> {
        let kernel = &mut self.kernel;
        if kernel.thread().call.is_none() {
            return Ok(true);
        }
        let (number, args) = kernel.thread().traced.call();
        // `execve` replaces the process's memory.
        let recorded = self.call_line.is_some().then(|| kernel.tracee().clone());
        if let Some(tracee) = &recorded {
            let earlier = std::mem::take(&mut kernel.call().excerpts);
            tracee.memory.start_recording(earlier);
        }
        let pending = kernel.pending_signals();
        kernel.signal_board.show(pending);
        // `None` means that the call is repeated after a signal handler.
        let result = match calls::dispatch(kernel, number, args) {
            Ok(value) => Some(value),
            Err(Stop::Failed(errno)) => Some(-(errno as i64)),
            Err(Stop::Unavailable(errno, option)) => {
                self.count_unavailable(number, &option, errno);
                Some(-(errno as i64))
            }
            Err(Stop::Blocked(wait)) => match self.block(wait)? {
                Poll::Ready(result) => result,
                Poll::Pending => {
                    if let Some(tracee) = recorded {
                        self.kernel.call().excerpts = tracee.memory.finish_recording().excerpts;
                    }
                    return Ok(false);
                }
            },
            Err(Stop::ThreadExited) => return Ok(false),
            Err(Stop::Unsupported(feature)) => {
                return Err(End::Unsupported(format!(
                    "the program called `{}`, but Squall does not simulate {feature}. Turn off \
                     the program's feature that needs it",
                    calls::name(number)
                )));
            }
            Err(Stop::End(end)) => return Err(end),
        };
        let kernel = &mut self.kernel;
        if let Some((line, tracee)) = self.call_line.as_mut().zip(recorded) {
            let (thread, mut accesses) = (kernel.thread().id, tracee.memory.finish_recording());
            for excerpt in accesses.excerpts.values_mut() {
                kernel.output.secrets.mask(excerpt);
            }
            let call = calls::CompletedCall {
                thread,
                number,
                args,
                result,
                accesses,
            };
            call.describe(line)
                .expect("writing to a string cannot fail");
            kernel.process.log_system_call(line);
        }
        kernel.conclude_file_call(result.unwrap_or(0));
        kernel.timing.note_result(number, result.unwrap_or(0));
        let thread = kernel.thread();
        let call = thread.call.take();
        thread.last_call = Some(number);
        if number != libc::SYS_sched_yield as u64 {
            (thread.yields, thread.all_yields) = (0, 0);
        }
        match result {
            Some(value) => thread.traced.finish_call(value)?,
            None => thread.traced.restart_call()?,
        }
        call.inspect(|it| kernel.pass_timer(it));
        kernel.pass_call(number, || calls::name(number).to_string())?;
        Ok(true)
    }

    fn count_unavailable(&mut self, number: u64, option: &str, errno: Errno) {
        // The C library tries these in every program, and does not need them.
        if matches!(number as i64, libc::SYS_rseq | libc::SYS_clone3) {
            return;
        }
        let call = format!("{}({option}) = {errno:?}", calls::name(number));
        let mut counts = self.kernel.commands.current_unavailable().counts();
        if let Some(count) = counts.get_mut(&call) {
            *count += 1;
        } else if counts.len() < UNAVAILABLE_MAX {
            counts.insert(call.clone(), 1);
            drop(counts);
            let pid = self.kernel.pid();
            let event = crate::ProcessEvent::Refused(&call);
            self.kernel.output.observe(pid, event);
        }
    }

    /// Makes the current thread wait, unless a signal interrupts its call. In that case this
    /// returns the call's result, or `None` if the call must be repeated.
    fn block(&mut self, wait: Wait) -> Result<Poll<Option<i64>>, End> {
        // A call that is held for a fault is repeated as if it had not begun.
        if self.kernel.process.is_held() {
            return Ok(Poll::Pending);
        }
        let handled = match wait.on_signal {
            OnSignal::Defer => None,
            OnSignal::Fail | OnSignal::Restart => self.kernel.deliver_signal()?,
        };
        let now = self.kernel.clock.now();
        let thread = self.kernel.thread();
        let call = thread
            .call
            .as_mut()
            .expect("the thread must be in a system call");
        let Some(action) = handled else {
            call.waits_since.get_or_insert(now);
            (call.has_waited, thread.wait) = (true, Some(wait));
            return Ok(Poll::Pending);
        };
        if let Some(mask) = call.signal_mask {
            thread.traced.set_mask_for_handler(mask)?;
        }
        let restarts = wait.on_signal == OnSignal::Restart && action.has_flag(libc::SA_RESTART);
        let result = match call.transferred {
            0 => (!restarts).then_some(-(Errno::EINTR as i64)),
            transferred => Some(transferred as i64),
        };
        if let Some((deadline, remaining)) = wait.deadline.zip(call.remaining) {
            let left = libc::timespec::from_nanos(self.kernel.clock.until(deadline));
            _ = self.kernel.memory().set_optional(remaining, left);
        }
        Ok(Poll::Ready(result))
    }

    /// Lets the current thread run until its next trap.
    fn run_thread(&mut self, has_hold: bool) -> Result<Trap, End> {
        host_limits::check_file_size()?;
        self.turns += 1;
        if self.turns.is_multiple_of(TURNS_PER_MEASUREMENT) {
            self.kernel.measure_memory();
        }
        self.show_debugger(Moment::Turn)?;
        while self.kernel.deliver_signal()?.is_some() {}
        // The return of a handler may unblock these signals.
        let has_pending = self.kernel.pending_signals() != 0;
        self.kernel.publish_coverage();
        let slice = self.kernel.begin_slice();
        let owner = self.kernel.memory_owner();
        let Kernel {
            threads,
            current,
            processes,
            clock,
            timing,
            cpu,
            entropy,
            process,
            output,
            ..
        } = &mut self.kernel;
        let has_other_threads = threads.len() > 1;
        let thread = &mut threads[*current];
        let (tracee, start) = (&processes[&thread.pid].tracee, clock.now());
        thread.blocked_by_handlers = 0;
        let readings = Readings {
            count: timing.reading_batch(),
            nanos: timing.reading_cost(thread.last_call),
        };
        clock.publish(&tracee.pages, readings);
        let breakpoints = Some(&processes[&owner].sites.breakpoints);
        let (vitals, executable) = (&mut thread.vitals, &processes[&thread.pid].executable);
        let mut on_panic = |traced: &_| {
            if output.observer.is_some() {
                let unwinder = Unwinder::new(tracee, executable).deep();
                process.unwatched(|| vitals.note_panic(unwinder.thread(traced)));
            }
        };
        let trap = tracee
            .run(
                &mut thread.traced,
                &mut self.watchdog,
                has_pending,
                breakpoints,
                self.debugger
                    .as_ref()
                    .and_then(Attachment::interposer)
                    .as_deref_mut(),
                &mut on_panic,
            )
            .map_err(|end| match end {
                End::Stuck(reason) => End::Stuck(format!("thread {} {reason}", thread.id)),
                other => other,
            })?;
        let has_polled = clock.collect(&tracee.pages, readings);
        if has_polled {
            clock.spend(timing.reading_batch_cost());
        }
        match trap {
            Trap::Call => {
                clock.spend(timing.call_cost());
                thread.call = Some(Call::default());
                let pause = if has_polled && has_other_threads {
                    Some(timing.polling_pause(clock.now()))
                } else {
                    timing.random_pause(clock.now())
                };
                thread.wait = pause.map(|nanos| Wait::delay(clock.after(nanos)));
                let (number, _) = thread.traced.call();
                self.kernel
                    .pass_call(number, || calls::name(number).to_string())?;
            }
            Trap::Instruction(instruction) => {
                clock.spend(INSTRUCTION_NANOS);
                let values = match instruction {
                    Instruction::Cpuid { leaf, subleaf } => cpuid(*cpu, leaf, subleaf),
                    // The timestamp counter runs at 1 GHz.
                    Instruction::Rdtsc | Instruction::Rdtscp => {
                        [clock.now() as u32, 0, 0, (clock.now() >> 32) as u32]
                    }
                };
                thread.traced.finish_instruction(instruction, values)?;
            }
            Trap::Random(instruction) => {
                clock.spend(INSTRUCTION_NANOS);
                thread.traced.finish_random(instruction, entropy.bits())?;
            }
            Trap::HandlerReturned | Trap::SliceEnded(_) => {}
            Trap::Breakpoint(address) => self.kernel.pass_breakpoint(address)?,
            Trap::Edge => self.kernel.pass_edge()?,
            Trap::Spinning if has_hold => self.kernel.wait_out_holds(),
            Trap::Spinning if thread.yields >= SPINS_MAX => {
                self.watchdog.note_endless_spin();
                return Err(End::Stuck(format!(
                    "thread {} spins at address {:#x} without system calls, and no other thread \
                     has released it. This is usually a deadlock on a spin lock, or an empty loop",
                    thread.id,
                    thread.traced.instruction_pointer()
                )));
            }
            Trap::Spinning => {
                // Finding a spinning thread costs real time, so its pauses start long.
                thread.yields = thread.yields.max(8) + 1;
                thread.wait = Some(Wait::delay(clock.after(timing.spin_pause(thread.yields))));
            }
        }
        self.kernel.end_slice(slice, trap)?;
        self.kernel.thread().busy += self.kernel.clock.now() - start;
        self.kernel.own_process().busy += self.kernel.clock.now() - start;
        Ok(trap)
    }
}
