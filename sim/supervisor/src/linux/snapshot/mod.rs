//! Clones a simulation: the supervisor's process, and every program of the calling thread.
//!
//! * **Only the real kernel's state is copied explicitly.** Descriptors, timers and ids are
//!   simulated, so they are in Squall's memory. The template injects a fork into each process and
//!   detaches from the copy. The clone traces it, creates its threads, and restores their
//!   registers, signal masks, alternate stacks and pending signals. No snapshot is taken during a
//!   `vfork`.
//! * **Clones use the template's shared memory in turn.** Mapped files and System V segments are
//!   memfds, and shared anonymous memory is moved to memfds once. The template restores their
//!   contents before each clone. This costs time for data but not for holes, and all mappings stay
//!   valid.
//! * **A clone can become a template itself.** Its frozen programs touch no shared memory, and it
//!   restores its own contents before each fork. Any number of templates can therefore coexist, as
//!   long as only one of their clones runs.
//! * **All programs of a clone are children of one of its templates,** which reaps them and
//!   collects their CPU time however the clone ends. `PR_SET_PDEATHSIG` and
//!   `PTRACE_O_EXITKILL` end everything if the template dies. `PR_SET_PTRACER` lets a clone trace
//!   its siblings under Yama.
//! * **No run can see whether Linux has merged two mappings,** which it does less often after a
//!   fork. `/proc/PID/maps` shows such neighbours as one, and `mremap` works across them in
//!   anonymous memory.

mod backup;
mod running;

pub use running::RunningClone;

use super::{
    kernel::Kernel,
    programs,
    sys::fork::{self, ROLE, Role, TAKEOVER_FAILED, exit_clone},
    tracee::{self, AnonymousFiles, NewIds, SavedProcess},
};
use backup::Backup;
use running::Group;
use squall_collections::Collect;
use std::{
    cell::RefCell,
    fs::File,
    io,
    os::{fd::AsRawFd, unix::fs::MetadataExt},
    sync::Arc,
};

thread_local! {
    /// The files to which this thread's snapshots have moved shared anonymous memory.
    static MOVED_MEMORY: RefCell<Vec<File>> = const { RefCell::new(Vec::new()) };
}

/// Returns whether a [`Snapshot`] can be taken now, which it cannot while a process shares its
/// memory with a child after `vfork`. The result depends only on the simulation. Call this from a
/// task that is not a program.
pub fn can_snapshot() -> bool {
    let is_in_vfork = |k: &mut Kernel| k.threads.iter().any(|it| it.vfork_child.is_some());
    !programs::visit::<_, Vec<_>>(is_in_vfork).contains(&true)
}

/// The frozen programs of this thread's simulation, which is called the *template*. They continue
/// only in clones, and are killed as usual when the template ends.
///
/// Use it on the simulation's thread, from a task that is not a program.
///
/// # Example
///
/// ```no_run
/// use squall_supervisor::{Forked, Snapshot, exit_clone};
///
/// # async fn finish_run(seed: u64) -> i32 { 0 }
/// # async fn example() -> std::io::Result<()> {
/// let mut snapshot = Snapshot::take()?;
/// for seed in 0..10 {
///     match snapshot.fork()? {
///         Forked::Clone => exit_clone(finish_run(seed).await),
///         Forked::Template(clone) => assert!(clone.wait()?.success()),
///     }
/// }
/// # Ok(())
/// # }
/// ```
pub struct Snapshot {
    processes: Vec<SavedProcess>,
    backups: Vec<Backup>,
    /// The result of preparing the processes, which the first fork does.
    prepared: Option<Result<(), String>>,
    /// Shared with each clone that exists.
    permit: Arc<()>,
    /// The role in which the programs continue when this is dropped, if they do.
    resumes_as: Option<Role>,
}

/// The side of a [`Snapshot::fork`] on which the caller continues.
pub enum Forked {
    /// The original process.
    Template(RunningClone),
    /// The new process. It has only the calling thread, which supervises copies of all programs.
    /// End it with [`exit_clone`].
    Clone,
}

impl Snapshot {
    /// Freezes all programs.
    ///
    /// # Errors
    /// If they cannot be cloned. The simulation is then unchanged, and can continue.
    pub fn take() -> io::Result<Snapshot> {
        if ROLE.get() == Role::Template {
            return Err(io::Error::other(
                "a snapshot of this simulation has already been taken",
            ));
        }
        if !can_snapshot() {
            return Err(io::Error::other("a program is waiting in `vfork`"));
        }
        let mut snapshot = Snapshot {
            processes: Vec::new(),
            backups: Vec::new(),
            prepared: None,
            permit: Arc::default(),
            resumes_as: None,
        };
        programs::visit::<_, io::Result<()>>(|kernel| snapshot.add(kernel))
            .map_err(failed("save a program"))?;
        for file in MOVED_MEMORY.take() {
            let inode = file.metadata()?.ino();
            if snapshot.processes.iter().any(|it| it.shares(inode)) {
                snapshot.add_moved_memory(file)?;
            }
        }
        tracee::prepare_template()?;
        ROLE.set(Role::Template);
        Ok(snapshot)
    }

    /// Like [`take`](Self::take), but the programs continue when the snapshot is dropped. If that
    /// fails, they stay frozen, and so the next snapshot fails.
    pub fn take_temporarily() -> io::Result<Snapshot> {
        let role = ROLE.get();
        let mut snapshot = Snapshot::take()?;
        snapshot.resumes_as = Some(role);
        Ok(snapshot)
    }

    fn add_moved_memory(&mut self, file: File) -> io::Result<()> {
        let copy = file.try_clone();
        MOVED_MEMORY.with_borrow_mut(|all| all.push(file));
        self.backups.push(Backup::new(copy?)?);
        Ok(())
    }

    fn add(&mut self, kernel: &Kernel) -> io::Result<()> {
        // A copy shares its pages with the template, and so appears smaller than it is.
        kernel.measure_memory();
        for (pid, process) in &kernel.processes {
            let threads = kernel.threads_in(*pid).map(|thread| &thread.traced);
            self.processes
                .push(SavedProcess::new(&process.tracee, threads)?);
        }
        let mappings = kernel.mappings();
        let pages = kernel.processes.values().map(|it| it.tracee.pages.file());
        let segments = kernel.segments.by_id.values().map(|it| &it.memory);
        let files = pages.chain(segments).chain(mappings.mirror_files());
        for file in files
            .map(|file| (file.as_raw_fd(), file))
            .collect_map()
            .values()
        {
            self.backups.push(Backup::new(file.try_clone()?)?);
        }
        Ok(())
    }

    /// Forks this process and all programs. A clone that cannot take over its programs exits with
    /// code 71. A clone is killed when the calling thread exits.
    ///
    /// The clone inherits the locks that other threads hold, such as that of standard output, and
    /// must not wait for them. All other clones must have ended, or have a snapshot of their own.
    ///
    /// # Errors
    /// If this computer cannot create the processes.
    pub fn fork(&mut self) -> io::Result<Forked> {
        if ROLE.get() != Role::Template {
            return Err(io::Error::other("only the template can create clones"));
        }
        self.reset()
            .map_err(failed("prepare the programs for cloning"))?;
        let copies = self.processes.iter().map(|it| it.fork().map(Group));
        let copies = copies
            .collect::<io::Result<Vec<_>>>()
            .map_err(failed("fork a program"))?;
        if let Some(pid) = fork::fork().map_err(failed("fork the simulation"))? {
            let clone = RunningClone::new(pid, copies, self.permit.clone());
            return Ok(Forked::Template(clone));
        }
        // Only the template may kill the groups.
        match self.take_over(copies.leak()) {
            Ok(()) => Ok(Forked::Clone),
            Err(_) => exit_clone(TAKEOVER_FAILED),
        }
    }

    /// Reaps what has exited among `clones`, which must be all of them, and among the programs of
    /// all later generations. Call it often while any of them runs.
    pub fn reap(&self, clones: &mut [RunningClone]) {
        // An event of a frozen program is left for its tracer.
        let is_frozen = |pid: &_| {
            self.processes
                .iter()
                .any(|process| process.has_thread(*pid))
        };
        while let Some(pid) = fork::peek_child().filter(|pid| !is_frozen(pid)) {
            let Ok(Some((_, status))) = fork::reap_child(pid.as_raw(), libc::WNOHANG) else {
                break;
            };
            for clone in &mut *clones {
                clone.note_exit(pid, status);
            }
        }
        clones.iter_mut().for_each(RunningClone::reap_programs);
    }

    fn has_clone(&self) -> bool {
        Arc::strong_count(&self.permit) > 1
    }

    /// Brings the programs and their shared memory into the state from which a clone starts.
    fn reset(&mut self) -> io::Result<()> {
        // Even before the first fork, the clone of another template may have run.
        self.backups.iter().try_for_each(Backup::restore)?;
        if let Some(prepared) = self.prepared.clone() {
            return prepared.map_err(io::Error::other);
        }
        let result = self.prepare().map_err(|error| error.to_string());
        self.prepared = Some(result.clone());
        result.map_err(io::Error::other)
    }

    fn prepare(&mut self) -> io::Result<()> {
        let mut files = AnonymousFiles::default();
        for process in &mut self.processes {
            process.prepare(&mut files)?;
        }
        files
            .into_files()
            .try_for_each(|it| self.add_moved_memory(it))
    }

    fn resume(&mut self, role: Role) -> io::Result<()> {
        self.reset()?;
        tracee::reclaim_core();
        self.processes.iter().try_for_each(SavedProcess::resume)?;
        ROLE.set(role);
        Ok(())
    }

    fn take_over(&mut self, copies: &[Group]) -> io::Result<()> {
        self.backups.clear();
        tracee::prepare_clone()?;
        let mut ids = NewIds::default();
        for (process, copy) in self.processes.drain(..).zip(copies) {
            process.take_over(copy.0, &mut ids)?;
        }
        programs::visit::<_, ()>(|kernel| {
            for process in kernel.processes.values_mut() {
                let tracee = Arc::get_mut(&mut process.tracee);
                ids.apply_to_process(tracee.expect("no system call is being handled"));
            }
            for thread in &mut kernel.threads {
                ids.apply_to_thread(&mut thread.traced);
            }
        });
        Ok(())
    }
}

impl Drop for Snapshot {
    fn drop(&mut self) {
        if self.has_clone() || ROLE.get() != Role::Template {
            return;
        }
        if let Some(role) = self.resumes_as {
            _ = self.resume(role);
        } else if self.prepared.is_some() {
            // When the template's programs end, their mappings are compared with its disks.
            _ = self.reset();
        }
    }
}

/// Returns a function that adds the failed `operation` to an error.
fn failed<E: Into<io::Error>>(operation: &'static str) -> impl Fn(E) -> io::Error {
    move |error| {
        let error: io::Error = error.into();
        io::Error::new(error.kind(), format!("cannot {operation}: {error}"))
    }
}
