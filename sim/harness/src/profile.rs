//! The methods of [`Harness`] that fit faults to the service. They override a system file.

use crate::{
    harness::Harness,
    operation::{Operation, Response},
};
use squall_scenario::{FAULT_KINDS, Framing, Profile, Tolerance, yaml::suggest};
use std::time::Duration;

impl<O: Operation, A: Response> Harness<O, A> {
    /// Sets the longest time that the service normally needs to resume after losing a node. Random
    /// outages and default deadlines scale with it.
    ///
    /// # Panics
    /// Panics unless `time` is from 10 ms to 10 minutes.
    pub fn failover(self, time: Duration) -> Self {
        let range = Profile::FAILOVER_RANGE;
        assert!(
            range.contains(&time),
            "`failover` must be in {range:?}, found {time:?}"
        );
        self.change(move |profile| profile.failover = Some(time))
    }

    /// Sets how many nodes may lose their data or stay down. The default is a minority.
    pub fn tolerates(self, failures: Tolerance) -> Self {
        self.change(move |profile| {
            profile.tolerance = failures;
            profile.states_tolerance = true;
        })
    }

    /// Sets whether a node resumes service after a disk error without a restart, which is the default.
    /// If not, nodes that had disk errors are restarted before the service has to make progress.
    pub fn recovers_from_disk_errors(self, recovers: bool) -> Self {
        self.change(move |profile| profile.guarantees.recovers_from_disk_errors = recovers)
    }

    /// Sets the format of the bytes on all connections, which determines what `corrupt` does.
    pub fn framing(self, framing: Framing) -> Self {
        self.change(move |profile| profile.framing = framing)
    }

    /// Declares that the service is not meant to survive a kind of fault, such as `wipe`. Swarms
    /// leave out this kind and those that include it, as `crash-loop` includes `kill`. A scenario
    /// that names it is rejected.
    ///
    /// # Panics
    /// Panics if there is no such kind.
    pub fn unsupported_fault(self, kind: &str) -> Self {
        let names = Vec::from_iter(FAULT_KINDS.iter().map(|known| known.name));
        let Some(name) = names.iter().find(|name| **name == kind) else {
            panic!("there is no fault `{kind}`: {}", suggest(kind, &names));
        };
        let entry = (*name, "the harness declares it with `unsupported_fault`");
        self.change(move |profile| profile.unsupported_faults.push(entry))
    }

    fn change(mut self, change: impl FnOnce(&mut Profile) + Send + Sync + 'static) -> Self {
        self.profile.push(Box::new(change));
        self
    }
}
