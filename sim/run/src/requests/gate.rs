//! Stops the running tests at one of their requests.
//!
//! Each request is held, and released at once unless it is the awaited one. The tests therefore run in
//! the same way whichever that is, and one simulation can serve as the template for all.

use squall_scenario::requests::Awaited;
use std::{cmp::Ordering, net::SocketAddr};

/// The number under which the proxy knows the interruption. Those below it belong to the gate.
pub(super) const FAULT: usize = usize::MAX;

/// The stage that the tests of a takeover have reached.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Stage {
    /// They do not run.
    #[default]
    Off,
    Running,
    /// They wait for the response to a request that is never delivered.
    Waiting,
    /// They have exited, or have gone on without that response.
    Ended,
}

#[derive(Default)]
pub(super) struct Gate {
    pub(super) stage: Stage,
    /// The name and the server of each of their requests.
    sent: Vec<(String, SocketAddr)>,
    /// The number of those that have been released.
    released: usize,
}

/// Returns the number under which the proxy knows the hold of the request with this index.
fn fault_of(index: usize) -> usize {
    FAULT - 1 - index
}

impl Gate {
    /// Follows a request of the tests, and returns the fault that must hold it.
    pub(super) fn admit(&mut self, name: String, server: SocketAddr) -> Option<usize> {
        match self.stage {
            Stage::Off => return None,
            Stage::Running => self.sent.push((name, server)),
            Stage::Waiting | Stage::Ended => self.stage = Stage::Ended,
        }
        Some(fault_of(
            self.sent.len() - usize::from(self.stage == Stage::Running),
        ))
    }

    pub(super) fn find(&self, awaited: &Awaited) -> Option<usize> {
        awaited.find(self.sent.iter().map(|it| it.0.as_str()))
    }

    /// Compares the progress of the tests with `awaited`. Tests that have ended before it count as equal.
    pub(super) fn progress(&self, awaited: &Awaited) -> Ordering {
        match self.find(awaited) {
            Some(index) => self.released.cmp(&index),
            None if self.stage == Stage::Ended => Ordering::Equal,
            None => Ordering::Less,
        }
    }

    /// Returns the fault that holds the oldest request, and counts that as released.
    pub(super) fn release(&mut self) -> Option<usize> {
        (self.released < self.sent.len()).then_some(())?;
        self.released += 1;
        Some(fault_of(self.released - 1))
    }

    pub(super) fn server_of(&self, index: usize) -> SocketAddr {
        self.sent[index].1
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_scenario::parse_value;

    #[test]
    fn the_tests_are_before_at_or_past_a_request() {
        let awaited: Awaited = parse_value("test", "{ request: PUT /a/*, number: 2 }").unwrap();
        let (mut gate, server) = (Gate::default(), "127.0.0.1:80".parse().unwrap());
        assert_eq!(gate.admit("PUT /a/0".into(), server), None);
        gate.stage = Stage::Running;
        for (name, progress) in [
            ("PUT /a/1", Ordering::Less),
            ("PUT /a/1/b", Ordering::Less),
            ("GET /a/1", Ordering::Less),
            ("PUT /a/2", Ordering::Equal),
            ("PUT /a/3", Ordering::Greater),
        ] {
            let fault = gate.admit(name.into(), server);
            assert_eq!(gate.progress(&awaited), progress, "{name}");
            assert_eq!([gate.release(), gate.release()], [fault, None]);
        }
        gate.stage = Stage::Waiting;
        assert!(gate.admit("GET /".into(), server).is_some());
        assert!(gate.stage == Stage::Ended);
    }
}
