//! The parts of a pack that only some systems have, grouped by the stage that calls them.

use crate::{
    clients::command_host::{CommandHost, CommandHostContext},
    host_inputs::HostInputs,
};

/// The frozen programs of a simulation, from which clones continue.
pub trait Frozen {
    /// Forks the OS process with those programs. Returns the clone's process id, or `None` in the
    /// clone. All other clones must have ended, or be frozen themselves.
    fn fork(&mut self) -> std::io::Result<Option<u32>>;

    /// Kills a clone, and waits for its programs.
    fn end_clone(&mut self, id: u32);

    /// Reaps the programs that have exited in the clones and in their clones.
    fn reap(&mut self);
}

/// What the lab needs in order to continue many runs from one.
pub trait Cloning {
    /// Writes what the nodes hold in mapped files to their disks, at the end of a setup phase.
    /// Returns false if the nodes could not be cloned at this moment, so that the phase continues.
    fn flush_setup(&self) -> bool {
        true
    }

    /// Freezes the nodes after [`flush_setup`](Self::flush_setup), so that they can be cloned. An
    /// error explains why that is impossible.
    fn snapshot(&self) -> std::io::Result<Box<dyn Frozen>> {
        Err(std::io::ErrorKind::Unsupported.into())
    }

    /// Like [`snapshot`](Self::snapshot), but the nodes continue when the result is dropped.
    fn checkpoint(&self) -> std::io::Result<Box<dyn Frozen>> {
        Err(std::io::ErrorKind::Unsupported.into())
    }

    /// Prepares a frozen simulation for `preempt` faults, so that its clones need not.
    fn prepare_stalls(&self) {}
}

/// What commands and the record of inputs need of unmodified programs.
pub trait Programs {
    /// Returns the hash of each file of the host that an unmodified binary sees at `path`.
    fn file_hashes(&self, _path: &str) -> Vec<String> {
        vec![]
    }

    /// Returns the host's files that runs can read, if runs depend on nothing else but
    /// these, the plan, the [`environment`](crate::Pack::environment) and this build.
    fn host_inputs(&self) -> Option<&dyn HostInputs> {
        None
    }

    /// Prepares to run the `commands` of a system file, inside the process of their host.
    fn command_host(&self, _context: CommandHostContext) -> Option<Box<dyn CommandHost>> {
        None
    }
}

/// The stages of a pack that has none of them.
pub(crate) struct Unsupported;

impl Cloning for Unsupported {}

impl Programs for Unsupported {}
