//! The [`Kernel`] type, and the start of a program.

use super::{
    clock::{Clock, Deadline},
    input::Input,
    output::{Output, OutputFn},
    reply::Reply,
    signals::Signals,
    thread::{Call, Thread, Wait},
    timing::Timing,
};
use crate::{
    linux::{
        end::End,
        fs::{FileSystem, Locks, Mappings, Outside},
        objects::{Device, Edges, FileTable, Object, Pipe, Wakeups},
        tracee::{Launch, Memory, PROCESS_ID, Tracee},
    },
    program::{CpuModel, DATA_DIR, Program},
};
use squall_history::SeededStream;
use squall_machine::{HostEvent, Process, SimDisk, SimNet};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard},
};
use tokio::sync::mpsc::UnboundedReceiver;

const DEFAULT_ENV: [(&str, &str); 4] = [
    ("HOME", DATA_DIR),
    ("PATH", "/usr/bin:/bin"),
    ("TMPDIR", DATA_DIR),
    ("TZ", "UTC"),
];

/// A running program, and everything that the supervisor simulates for it.
pub(crate) struct Kernel {
    pub(crate) process: Arc<Process>,
    pub(crate) tracee: Tracee,
    /// The live threads, oldest first.
    pub(crate) threads: Vec<Thread>,
    /// The index in `threads` of the thread that runs.
    pub(crate) current: usize,
    pub(crate) last_thread_id: u32,
    pub(crate) cpus: u32,
    pub(crate) cpu: CpuModel,
    pub(crate) clock: Clock,
    pub(crate) timing: Timing,
    /// The source of the program's own random numbers.
    entropy: SeededStream,
    pub(crate) signals: Signals,
    pub(crate) files: FileTable,
    pub(crate) fs: FileSystem,
    pub(crate) locks: Locks,
    /// Shared with the host event listener, which flushes them before the process ends.
    mappings: Arc<Mutex<Mappings>>,
    /// The soft and hard resource limits that the program has set.
    pub(crate) limits: BTreeMap<u32, [u64; 2]>,
    pub(crate) net: SimNet,
    pub(crate) input: Option<Input>,
    pub(crate) output: Output,
    pub(crate) wakeups: Arc<Wakeups>,
}

fn lock(mappings: &Mutex<Mappings>) -> MutexGuard<'_, Mappings> {
    mappings.lock().expect("this mutex is never poisoned")
}

fn random_bytes(rng: &mut SeededStream, len: usize) -> Vec<u8> {
    let words = std::iter::repeat_with(|| rng.bits().to_le_bytes());
    words.flatten().take(len).collect()
}

impl Kernel {
    /// Starts `program` as the simulated process `process`, which must be the current one.
    pub(crate) fn start(
        program: &Program,
        process: Arc<Process>,
        input: Option<UnboundedReceiver<Vec<u8>>>,
        on_line: OutputFn,
    ) -> Result<Kernel, End> {
        let failed = |error: std::io::Error| {
            End::Unsupported(format!(
                "cannot start {}: {error}",
                program.executable.display()
            ))
        };
        if !(1..=64).contains(&program.cpus) {
            let message = format!("it must have 1 to 64 CPUs, not {}", program.cpus);
            return Err(failed(std::io::Error::other(message)));
        }
        let clock = program
            .date
            .map_or(Some(Clock::default()), Clock::starting_at);
        let clock = clock
            .ok_or_else(|| failed(std::io::Error::other("its date must be from 1970 to 2199")))?;
        let wakeups = Arc::default();
        let (stdin, input) = match input {
            None => (Object::Device(Device::Null), None),
            Some(source) => {
                let [reader, writer] = Pipe::pair([(); 2].map(|()| Edges::new(&wakeups)), false);
                (Object::Pipe(reader), Some(Input::new(source, writer)))
            }
        };
        let earlier_programs = process.count_program();
        let stream = |label: &str| match earlier_programs {
            0 => process.stream(label),
            count => process.stream(&format!("{label} {count}")),
        };
        let disk = SimDisk::current();
        disk.set_guarantees(program.disk).map_err(failed)?;
        let outside = Outside::new(program, &process);
        let mut entropy = stream("entropy");
        let mut env = BTreeMap::from(DEFAULT_ENV);
        env.extend(
            program
                .env
                .iter()
                .map(|(name, value)| (name.as_str(), value.as_str())),
        );
        let launch = Launch {
            executable: &program.executable,
            args: [&outside.layout.executable]
                .into_iter()
                .chain(&program.args)
                .cloned()
                .collect(),
            env: env
                .iter()
                .map(|(name, value)| format!("{name}={value}"))
                .collect(),
            random: random_bytes(&mut entropy, 16).as_chunks().0[0],
            fixed_addresses: true,
        };
        let (tracee, main) = launch.start()?;
        let mut kernel = Kernel {
            tracee,
            threads: vec![Thread::new(PROCESS_ID, main)],
            current: 0,
            last_thread_id: PROCESS_ID,
            cpus: program.cpus,
            cpu: program.cpu,
            clock,
            timing: Timing::new(stream("threads")),
            entropy,
            signals: Signals::new(),
            files: FileTable::new(stdin),
            fs: FileSystem::new(disk, outside).map_err(failed)?,
            locks: Locks::default(),
            mappings: Arc::default(),
            limits: BTreeMap::new(),
            net: SimNet::current(),
            input,
            output: Output::new(process.clone(), on_line),
            wakeups,
            process,
        };
        kernel.listen_to_host();
        kernel.clock.synchronize();
        let started = kernel.clock.after(kernel.timing.start_delay());
        kernel.threads[0].wait = Some(Wait::delay(started));
        Ok(kernel)
    }

    fn listen_to_host(&self) {
        // Avoid a reference cycle: the mappings hold files, which hold the process, which holds
        // this listener.
        let (mappings, wakeups) = (Arc::downgrade(&self.mappings), self.wakeups.clone());
        self.process.on_host_event(move |event| {
            let Some(mappings) = mappings.upgrade() else {
                return;
            };
            let result = match event {
                HostEvent::BeforeEnd | HostEvent::BeforeDiskDamage => {
                    lock(&mappings).write_back_all()
                }
                HostEvent::AfterDiskDamage => lock(&mappings).reload_all(),
                _ => return wakeups.task.wake(),
            };
            result.expect("failed to copy a memory-mapped file");
        });
    }

    pub(crate) fn memory(&self) -> &Memory {
        &self.tracee.memory
    }

    pub(crate) fn mappings(&self) -> MutexGuard<'_, Mappings> {
        lock(&self.mappings)
    }

    /// Returns a handle to the mappings that does not borrow the kernel.
    pub(crate) fn shared_mappings(&self) -> Arc<Mutex<Mappings>> {
        self.mappings.clone()
    }

    /// Returns the thread that runs.
    pub(crate) fn thread(&mut self) -> &mut Thread {
        &mut self.threads[self.current]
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

    pub(crate) fn has_passed(&self, deadline: Option<Deadline>) -> bool {
        deadline.is_some_and(|deadline| self.clock.until(deadline) == 0)
    }

    /// Makes the current call wait once, for the time that a change to the disk takes.
    pub(crate) fn wait_for_disk(&mut self) -> Reply<()> {
        match self.call().has_waited {
            true => Ok(()),
            false => Err(Wait::delay(self.clock.after(self.timing.write_latency())).into()),
        }
    }

    pub(crate) fn new_edges(&self) -> Edges {
        Edges::new(&self.wakeups)
    }

    pub(crate) fn random_bytes(&mut self, len: usize) -> Vec<u8> {
        random_bytes(&mut self.entropy, len)
    }
}

impl Drop for Kernel {
    fn drop(&mut self) {
        self.process.add_cpu_time(self.tracee.kill());
        // The host outlives a program whose future is dropped. This fails if the host has died.
        _ = self.mappings().write_back_all();
    }
}
