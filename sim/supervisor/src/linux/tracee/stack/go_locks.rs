//! Finds the goroutines that wait for locks, and makes an exiting Go program call its own functions.

use super::{
    goroutines::{ITSELF, SAVED_SP, THREAD},
    unwind::{Backtrace, Code, Loaded, Unwinder},
};
use crate::linux::{
    abi::Ptr,
    end::End,
    tracee::{inspect::Inspector, memory::Memory, thread::TracedThread},
};
use std::sync::Arc;

/// The offset of the semaphore's address in a `sudog`, which starts with that of its goroutine.
const SEMAPHORE: u64 = 24;

/// The number of words at the top of a waiting goroutine's stack that are searched for its `sudog`.
const WORDS_SEARCHED: u64 = 32;

// The offsets of `readerCount` and `readerWait` in an `RWMutex`.
const READERS: u64 = 16;
const AWAITED_READERS: u64 = 20;

/// The opcode and the length of a direct call.
const CALL: u8 = 0xe8;
const CALL_LEN: u64 = 5;

/// The address of a lock, and the way in which it is held.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum GoLock {
    Mutex(u64),
    /// An `RWMutex` whose writer waits for readers.
    Read(u64),
    /// An `RWMutex` that has a writer.
    Write(u64),
}

impl GoLock {
    /// Returns the function that completes the release of the lock, and its argument.
    pub(crate) fn begin_unlock(self, memory: &Memory) -> Option<(&'static str, u64)> {
        Some(match self {
            GoLock::Mutex(address) => ("sync.(*Mutex).Unlock", address),
            GoLock::Write(address) => ("sync.(*RWMutex).Unlock", address),
            // This is the inlined part of `RUnlock`, for all readers at once.
            GoLock::Read(address) => {
                let (all, awaited) = (address + READERS, address + AWAITED_READERS);
                let rest = memory.peek::<u32>(all)?.wrapping_sub(memory.peek(awaited)?);
                memory.set(Ptr::new(all), rest).ok()?;
                memory.set(Ptr::new(awaited), 1u32).ok()?;
                ("sync.(*RWMutex).rUnlockSlow", address)
            }
        })
    }

    /// Locks a free `Mutex`. Returns false for any other lock.
    pub(crate) fn try_lock(self, memory: &Memory) -> bool {
        matches!(self, GoLock::Mutex(address) if memory.peek(address) == Some(0u32) && memory.set(Ptr::new(address), 1u32).is_ok())
    }
}

/// A goroutine in a wait that no timer can end.
pub(crate) struct Blocked {
    pub(crate) goroutine: u64,
    /// `None` if it sends to a channel, or waits for a `WaitGroup`.
    pub(crate) lock: Option<GoLock>,
    pub(crate) trace: Backtrace,
}

impl Blocked {
    pub(crate) fn is_sending(&self) -> bool {
        self.trace.calls_go("runtime.chansend")
    }
}

impl PartialEq for Blocked {
    fn eq(&self, other: &Blocked) -> bool {
        (self.goroutine, self.lock) == (other.goroutine, other.lock)
    }
}

impl Backtrace {
    fn calls_go(&self, suffix: &str) -> bool {
        self.frames
            .iter()
            .filter_map(Code::go_function)
            .any(|it| it.ends_with(suffix))
    }
}

/// A thread in the system call of `runtime.exit`, which has no frame of its own.
pub(crate) struct GoExit {
    pub(crate) goroutine: u64,
    file: Arc<Loaded>,
    /// The place of the return address, and the address of the call before that.
    stack: u64,
    call: u64,
}

impl GoExit {
    /// Returns whether `thread` runs Go code that passes arguments in registers. This is cheap.
    pub(crate) fn is_possible(thread: &TracedThread, memory: &Memory) -> bool {
        let registers = Inspector::of(thread).registers();
        registers.is_ok_and(|it| memory.peek(it.r14.wrapping_add(ITSELF)) == Some(it.r14))
    }

    /// Makes the thread call `function` and then exit again. The result of the system call becomes
    /// the first argument, and the second is 0. Returns false if the program lacks that function.
    pub(crate) fn divert(
        &self,
        thread: &mut TracedThread,
        memory: &Memory,
        function: &str,
    ) -> Result<bool, End> {
        let Some((start, _)) = self.file.module.go_code(function) else {
            return Ok(false);
        };
        memory
            .set(Ptr::new(self.stack), self.call)
            .map_err(End::failed("change a return address"))?;
        thread.load_registers()?;
        thread.regs.rbx = 0;
        thread.continue_at(start.wrapping_add(self.file.bias))?;
        Ok(true)
    }
}

impl Unwinder<'_> {
    pub(crate) fn go_exit(&self, thread: &TracedThread) -> Option<GoExit> {
        let registers = Inspector::of(thread).registers().ok()?;
        let innermost = self.thread(thread).frames.into_iter().next();
        let Code::File(file, _) =
            innermost.filter(|it| it.go_function() == Some("runtime.exit"))?
        else {
            return None;
        };
        let call = self.word(registers.rsp)?.checked_sub(CALL_LEN)?;
        (self.word(call)? as u8 == CALL).then_some(GoExit {
            goroutine: registers.r14,
            file,
            stack: registers.rsp,
            call,
        })
    }

    /// Returns the blocked goroutines. Unwind a thread first.
    pub(crate) fn blocked_goroutines(&self) -> Vec<Blocked> {
        let blocked = |goroutine| {
            let trace = self.parked(goroutine)?;
            let lock = self.wanted_lock(goroutine, &trace);
            let is_blocked = lock.is_some()
                || trace.calls_go("runtime.chansend")
                || trace.calls_go("sync.(*WaitGroup).Wait");
            is_blocked.then_some(Blocked {
                goroutine,
                lock,
                trace,
            })
        };
        self.all_goroutines().filter_map(blocked).collect()
    }

    fn wanted_lock(&self, goroutine: u64, trace: &Backtrace) -> Option<GoLock> {
        let mut names = trace.frames.iter().filter_map(Code::go_function);
        names.find(|it| it.contains("sync.runtime_Semacquire") && it.contains("Mutex"))?;
        let top = self.word(goroutine + SAVED_SP)?;
        let words = (0..WORDS_SEARCHED).filter_map(|it| self.word(top + 8 * it));
        // The semaphore is also an argument, which distinguishes the `sudog` from stale pointers.
        let words = Vec::from_iter(words);
        let waiters = words.iter().filter(|it| self.word(**it) == Some(goroutine));
        let semaphore = waiters
            .filter_map(|it| self.word(it + SEMAPHORE))
            .find(|it| *it != 0 && words.contains(it))?;
        // An `RWMutex` has a `Mutex` for its writers, and then semaphores for a writer and for readers.
        Some(
            match (
                trace.calls_go("sync.(*Mutex).lockSlow"),
                trace.calls_go("sync.(*RWMutex).Lock"),
            ) {
                (true, false) => GoLock::Mutex(semaphore.checked_sub(4)?),
                (true, true) => GoLock::Write(semaphore.checked_sub(4)?),
                (false, true) => GoLock::Read(semaphore.checked_sub(8)?),
                (false, false) => GoLock::Write(semaphore.checked_sub(12)?),
            },
        )
    }

    /// Returns the goroutine of `thread`, if the runtime reports that it has unlocked a free lock.
    pub(crate) fn failed_unlocker(&self, thread: &TracedThread) -> Option<u64> {
        const UNLOCKS: [&str; 3] = [
            "sync.(*Mutex).unlockSlow",
            "sync.(*RWMutex).rUnlockSlow",
            "sync.(*RWMutex).Unlock",
        ];
        let trace = self.thread(thread);
        UNLOCKS.iter().find(|it| trace.calls_go(it))?;
        let own = Inspector::of(thread).registers().ok()?.r14;
        let runner = self.word(own.checked_add(THREAD)?)?;
        self.all_goroutines()
            .find(|it| self.word(it + THREAD) == Some(runner))
    }
}
