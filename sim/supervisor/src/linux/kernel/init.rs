//! The process with the id 1, which determines how a program is stopped and when it ends.

use crate::{
    container::Container,
    linux::{
        credentials::{Credentials, Sender},
        tracee::PROCESS_ID,
    },
};

/// The id of the process that adopts orphans.
pub(crate) const INIT: u32 = 1;

/// The id that a container sees for any process outside it.
pub(super) const OUTSIDE: u32 = 0;

pub(crate) enum Init {
    /// A service manager, which is not simulated. It reaps orphans at once, and stops a program by
    /// signalling all of its processes.
    Manager,
    /// The program's first process, as in a container.
    Program,
    /// The init of `docker run --init`, which is not simulated either. It reaps orphans at once,
    /// forwards signals to the program's first process, and exits with it.
    Forwarder(Credentials),
}

impl Init {
    pub(super) fn of(container: &Container) -> Init {
        match container.image {
            _ if container.has_init => Init::Forwarder(Credentials::of(&container.user)),
            Some(_) => Init::Program,
            None => Init::Manager,
        }
    }

    /// Returns the ids of the program's first process and of its parent.
    pub(crate) fn first_and_parent(&self) -> (u32, u32) {
        match self {
            Init::Program => (INIT, OUTSIDE),
            Init::Manager | Init::Forwarder(_) => (PROCESS_ID, INIT),
        }
    }

    /// Returns whether the first process alone receives a request to stop, and ends the program.
    pub(crate) fn is_in_container(&self) -> bool {
        !matches!(self, Init::Manager)
    }

    /// Returns the process that starts commands and sends the signals of faults.
    pub(crate) fn operator(&self) -> Sender {
        match self.is_in_container() {
            true => Sender {
                pid: OUTSIDE,
                user: 0,
                group: 0,
            },
            false => Credentials::default().sender(INIT),
        }
    }
}
