//! The process with the id 1, which determines how a program is stopped and when it ends.

use crate::{
    container::Container,
    linux::credentials::{Credentials, Sender},
};
use squall_machine::Process;

/// The id of the process that adopts orphans.
pub(crate) const INIT: u32 = 1;

/// The id that a container sees for any process outside it.
pub(super) const OUTSIDE: u32 = 0;

/// The lowest id from which those of processes and threads count up.
const LOWEST: u32 = 100;

/// The number of ids from which counting can start. It is a prime, and leaves room below `pid_max`.
const STARTS: u64 = 2_999_999;

pub(crate) enum Init {
    /// A service manager, which is not simulated. It reaps orphans at once, and stops a program by
    /// signalling all of its processes. `first` is the id of the program's first process.
    Manager { first: u32 },
    /// The program's first process, as in a container.
    Program,
    /// The init of `docker run --init`, which is not simulated either. It reaps orphans at once,
    /// forwards signals to the program's first process, and exits with it.
    Forwarder(Credentials),
}

impl Init {
    /// `earlier_programs` is the number of programs that `process` has started before this one.
    pub(super) fn of(container: &Container, process: &Process, earlier_programs: u32) -> Init {
        match container.image {
            _ if container.has_init => Init::Forwarder(Credentials::of(&container.user)),
            Some(_) => Init::Program,
            None => {
                let name = process.host_name();
                let host = process.hosts().iter().position(|it| it.0 == name);
                let host = host.expect("a process runs on one of the machine's hosts");
                let first = first_id(host as u64, process.incarnation, earlier_programs);
                Init::Manager { first }
            }
        }
    }

    /// Returns the id that precedes those of the program's later threads and processes.
    pub(super) fn last_id(&self) -> u32 {
        self.first_and_parent().0.max(LOWEST)
    }

    /// Returns the ids of the program's first process and of its parent.
    pub(crate) fn first_and_parent(&self) -> (u32, u32) {
        match self {
            Init::Program => (INIT, OUTSIDE),
            Init::Manager { first } => (*first, INIT),
            Init::Forwarder(_) => (LOWEST, INIT),
        }
    }

    /// Returns whether the first process alone receives a request to stop, and ends the program.
    pub(crate) fn is_in_container(&self) -> bool {
        !matches!(self, Init::Manager { .. })
    }

    /// Returns the process that starts commands and sends the signals of faults.
    pub(crate) fn operator(&self) -> Sender {
        if self.is_in_container() {
            Sender {
                pid: OUTSIDE,
                user: 0,
                group: 0,
            }
        } else {
            Credentials::default().sender(INIT)
        }
    }
}

/// Returns the id of a program outside a container. Programs use it as a seed or as a unique name, so
/// it differs between hosts and between starts. The steps are primes, so that its remainders do too.
fn first_id(host: u64, incarnation: u32, earlier_programs: u32) -> u32 {
    let restarts = u64::from(incarnation - 1);
    let offset = host * 1_009 + u64::from(earlier_programs) * 10_007 + restarts * 100_003;
    LOWEST + (offset % STARTS) as u32
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn no_two_starts_of_a_run_share_an_id() {
        let mut ids = BTreeSet::new();
        for host in 0..64 {
            for incarnation in 1..=25 {
                for earlier_programs in 0..8 {
                    assert!(ids.insert(first_id(host, incarnation, earlier_programs)));
                }
            }
        }
        assert_eq!(ids.first(), Some(&LOWEST));
    }
}
