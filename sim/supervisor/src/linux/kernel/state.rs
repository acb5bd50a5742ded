//! The [`Kernel`] type.

use super::{
    aio::{IoContext, IoContextId},
    clock::{Clock, Deadline},
    commands::Commands,
    family::Member,
    init::Init,
    input::Input,
    output::Output,
    preemption::Preemption,
    process::UserProcess,
    reply::Reply,
    sdk_line::SdkLine,
    segments::Segments,
    streams::Streams,
    thread::{Call, Thread, Wait},
    timing::Timing,
};
use crate::linux::{
    end::End,
    fs::{FileSystem, Locks, Mappings},
    objects::{
        Descriptors, Edges, FileId, FileTable, Network, Object, OpenFile, SignalBoard, TimerFds,
        Wakeups,
    },
    tracee::{Cpu, Memory, Region, TracedThread, Tracee},
};
use nix::errno::Errno;
use squall_history::SeededStream;
use squall_machine::Process;
use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

/// A running program, and everything that the supervisor simulates for it.
///
/// One of the program's processes is the *current* one: that of the thread that runs. A handler reaches
/// them through [`Kernel::own_process`] and [`Kernel::thread`].
pub(crate) struct Kernel {
    /// The machine's process, which represents the whole program.
    pub(crate) process: Arc<Process>,
    /// The live processes by id.
    pub(crate) processes: BTreeMap<u32, UserProcess>,
    /// The live processes and the zombies by id.
    pub(crate) family: BTreeMap<u32, Member>,
    pub(crate) init: Init,
    /// The name that `uname` reports.
    pub(crate) host_name: String,
    /// The processes that have been sent `SIGKILL`. They end before any thread runs.
    pub(crate) killed: VecDeque<u32>,
    /// True once a fault has requested that the program stop.
    pub(crate) is_stopping: bool,
    pub(super) pid: u32,
    /// The live threads of all processes, oldest first.
    pub(crate) threads: Vec<Thread>,
    /// The index in `threads` of the thread that runs.
    pub(crate) current: usize,
    pub(crate) last_thread_id: u32,
    pub(crate) cpus: u32,
    pub(crate) cpu: Cpu,
    pub(crate) clock: Clock,
    pub(crate) timing: Timing,
    pub(crate) preemption: Preemption,
    /// The estimated nanoseconds of computing in loops since all threads last waited for long.
    pub(super) computed: u64,
    /// The source of the program's own random numbers.
    pub(crate) entropy: SeededStream,
    pub(super) streams: Streams,
    pub(crate) signal_board: SignalBoard,
    pub(crate) files: FileTable,
    pub(crate) fs: FileSystem,
    pub(crate) locks: Locks,
    pub(crate) io_contexts: BTreeMap<IoContextId, IoContext>,
    pub(crate) segments: Segments,
    /// Shared with the host event listener, which flushes them before the process ends.
    pub(crate) mappings: Arc<Mutex<Mappings>>,
    pub(crate) net: Network,
    pub(crate) timer_fds: TimerFds,
    pub(crate) input: Option<Input>,
    pub(crate) output: Output,
    pub(super) sdk_lines: BTreeMap<FileId, SdkLine>,
    /// The unfinished lines of other open files that may become messages.
    pub(super) sdk_prefixes: BTreeMap<FileId, Vec<u8>>,
    /// The failure that the current system call has reported, until a debugger has observed it.
    pub(crate) blame: Option<String>,
    pub(crate) commands: Commands,
    pub(crate) wakeups: Arc<Wakeups>,
}

pub(super) fn lock(mappings: &Mutex<Mappings>) -> MutexGuard<'_, Mappings> {
    // The kernel is also dropped after a panic.
    mappings.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(super) fn random_bytes(rng: &mut SeededStream, len: usize) -> Vec<u8> {
    let words = std::iter::repeat_with(|| rng.bits().to_le_bytes());
    words.flatten().take(len).collect()
}

impl Kernel {
    pub(crate) fn tracee(&self) -> &Arc<Tracee> {
        &self.processes[&self.pid].tracee
    }

    pub(crate) fn memory(&self) -> &Memory {
        &self.tracee().memory
    }

    /// Returns the real process and thread behind the current ones.
    pub(crate) fn traced(&mut self) -> (Arc<Tracee>, &mut TracedThread) {
        (self.tracee().clone(), &mut self.thread().traced)
    }

    /// Returns the descriptors of the current process.
    pub(crate) fn fds(&mut self) -> &mut Descriptors {
        &mut self.own_process().descriptors
    }

    pub(crate) fn file_id(&self, fd: i32) -> Result<FileId, Errno> {
        self.processes[&self.pid].descriptors.id(fd)
    }

    pub(crate) fn file(&mut self, fd: i32) -> Result<&mut OpenFile, Errno> {
        Ok(self.files.get(self.file_id(fd)?))
    }

    /// Like [`Kernel::file`], but rejects a descriptor with `O_PATH`, which only names its file.
    pub(crate) fn usable_file(&mut self, fd: i32) -> Result<&mut OpenFile, Errno> {
        Some(self.file(fd)?)
            .filter(|open| !open.has_flag(libc::O_PATH))
            .ok_or(Errno::EBADF)
    }

    /// Adds an open file and returns its descriptor. `flags` may include `O_CLOEXEC`.
    pub(crate) fn open(&mut self, object: Object, flags: i32) -> Result<i32, Errno> {
        let fd = self.fds().lowest_free(0)?;
        let id = self.files.add(object, flags & !libc::O_CLOEXEC);
        if flags & libc::O_DIRECT != 0 {
            self.files.get(id).apply_flags();
        }
        self.assign(fd, id, flags & libc::O_CLOEXEC != 0);
        Ok(fd)
    }

    /// Makes the free descriptor `fd` refer to an open file.
    pub(crate) fn assign(&mut self, fd: i32, id: FileId, closes_on_exec: bool) {
        self.files.retain(id);
        self.fds().insert(fd, id, closes_on_exec);
    }

    /// Returns the memory mappings of all processes.
    pub(crate) fn all_regions(&self) -> Result<Vec<Region>, End> {
        let mut regions = Vec::new();
        for process in self.processes.values() {
            regions.extend(
                process
                    .tracee
                    .memory
                    .regions()
                    .map_err(End::failed("list mappings"))?,
            );
        }
        Ok(regions)
    }

    /// Adds the program's real memory to the cost of the run. The program never sees this value.
    pub(crate) fn measure_memory(&self) {
        for process in self.processes.values() {
            self.process.note_memory(process.tracee.memory.peak_size());
        }
        if self.processes.len() > 1 {
            // After `vfork`, two processes report the same memory.
            let mut owners = Vec::from_iter(&self.processes);
            owners.retain(|(pid, _)| self.threads.iter().all(|it| it.vfork_child != Some(**pid)));
            let sizes = owners
                .iter()
                .map(|(_, it)| it.tracee.memory.proportional_size());
            self.process.note_memory(sizes.sum());
        }
    }

    pub(crate) fn mappings(&self) -> MutexGuard<'_, Mappings> {
        lock(&self.mappings)
    }

    /// Returns the thread that runs.
    pub(crate) fn thread(&mut self) -> &mut Thread {
        let thread = &mut self.threads[self.current];
        assert_eq!(thread.pid, self.pid, "the process of the running thread");
        thread
    }

    /// Returns the progress of the system call that is being handled.
    pub(crate) fn call(&mut self) -> &mut Call {
        self.thread()
            .call
            .as_mut()
            .expect("the thread must be in a system call")
    }

    /// Executes a real system call in the current thread, and returns its raw result.
    pub(crate) fn execute(&mut self, number: i64, args: [u64; 6]) -> Reply {
        Ok(self.thread().traced.execute(number, args)?)
    }

    /// Lets the real kernel execute the current call unchanged, and returns its raw result.
    pub(crate) fn forward(&mut self) -> Reply {
        let (number, args) = self.thread().traced.call();
        self.execute(number as i64, args)
    }

    /// Returns the deadline of the current call. `timeout` computes it when the call begins.
    pub(crate) fn deadline(
        &mut self,
        timeout: impl FnOnce(&mut Kernel) -> Reply<Option<Deadline>>,
    ) -> Reply<Option<Deadline>> {
        if !self.call().has_waited {
            self.call().deadline = timeout(self)?;
        }
        Ok(self.call().deadline)
    }

    /// Ties the current call to the open file of `fd`. If the descriptor is closed while the call
    /// waits, the call ends rather than continuing on a file that has taken the same number.
    pub(crate) fn wait_on(&mut self, fd: i32) {
        self.call().descriptor = self.file_id(fd).ok().map(|id| (fd, id));
    }

    pub(crate) fn has_passed(&self, deadline: Option<Deadline>) -> bool {
        deadline.is_some_and(|deadline| self.clock.until(deadline) == 0)
    }

    /// Makes the current call wait once, for the time that a change to the disk takes.
    pub(crate) fn wait_for_disk(&mut self) -> Reply<()> {
        if self.call().has_waited {
            Ok(())
        } else {
            Err(Wait::delay(self.clock.after(self.timing.write_latency())).into())
        }
    }

    pub(crate) fn new_edges(&self) -> Edges {
        Edges::new(&self.wakeups)
    }

    /// Replaces the program's random streams if the machine has been reseeded.
    pub(crate) fn follow_reseed(&mut self) {
        if self.streams.take_reseed(&self.process) {
            self.entropy = self.streams.entropy(&self.process);
            self.timing.reseed(self.streams.threads(&self.process));
            self.preemption.sampler.rng = self.streams.preemption(&self.process);
        }
    }

    pub(crate) fn random_bytes(&mut self, len: usize) -> Vec<u8> {
        random_bytes(&mut self.entropy, len)
    }
}

impl Drop for Kernel {
    fn drop(&mut self) {
        self.measure_memory();
        for process in self.processes.values() {
            self.process.add_cpu_time(process.tracee.kill());
        }
        // The host outlives a program whose future is dropped. This fails if the host has died.
        _ = self.mappings().write_back_all();
    }
}
