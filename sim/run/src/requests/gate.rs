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
    /// They have exited, or have given up on that response.
    Ended,
}

/// A request of the tests.
pub(super) struct Sent {
    pub(super) name: String,
    pub(super) server: SocketAddr,
    pub(super) connection: u64,
}

#[derive(Default)]
pub(super) struct Gate {
    pub(super) stage: Stage,
    /// True if they have exited with a failure.
    pub(super) has_failed: bool,
    sent: Vec<Sent>,
    /// The number of requests that have been released.
    released: usize,
}

/// Returns the number under which the proxy knows the hold of the request with this index.
fn fault_of(index: usize) -> usize {
    FAULT - 1 - index
}

impl Gate {
    /// Follows a request of the tests, and returns the fault that must hold it.
    pub(super) fn admit(&mut self, request: Sent) -> Option<usize> {
        match self.stage {
            Stage::Off => return None,
            Stage::Running => self.sent.push(request),
            Stage::Waiting | Stage::Ended => self.stage = Stage::Ended,
        }
        Some(fault_of(
            self.sent.len() - usize::from(self.stage == Stage::Running),
        ))
    }

    /// Follows the close of a connection, and returns whether the tests have thereby given up.
    pub(super) fn close(&mut self, connection: u64) -> bool {
        let mut held = self.sent[self.released..].iter();
        let has_given_up =
            self.stage == Stage::Waiting && held.any(|request| request.connection == connection);
        if has_given_up {
            self.stage = Stage::Ended;
        }
        has_given_up
    }

    pub(super) fn find(&self, awaited: &Awaited) -> Option<usize> {
        awaited.find(self.sent.iter().map(|request| request.name.as_str()))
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
        self.sent[index].server
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_scenario::parse_value;

    fn sent(name: &str, connection: u64) -> Sent {
        Sent {
            name: name.to_string(),
            server: "127.0.0.1:80".parse().unwrap(),
            connection,
        }
    }

    #[test]
    fn the_tests_give_up_by_closing_the_connection_of_a_held_request() {
        let mut gate = Gate {
            stage: Stage::Running,
            ..Gate::default()
        };
        gate.admit(sent("GET /a", 1));
        gate.release();
        gate.admit(sent("GET /b", 2));
        gate.stage = Stage::Waiting;
        assert!(!gate.close(1) && gate.stage == Stage::Waiting);
        assert!(gate.close(2) && gate.stage == Stage::Ended);
    }

    #[test]
    fn the_tests_are_before_at_or_past_a_request() {
        let awaited: Awaited = parse_value("test", "{ request: PUT /a/*, number: 2 }").unwrap();
        let mut gate = Gate::default();
        assert_eq!(gate.admit(sent("PUT /a/0", 1)), None);
        gate.stage = Stage::Running;
        for (name, progress) in [
            ("PUT /a/1", Ordering::Less),
            ("PUT /a/1/b", Ordering::Less),
            ("GET /a/1", Ordering::Less),
            ("PUT /a/2", Ordering::Equal),
            ("PUT /a/3", Ordering::Greater),
        ] {
            let fault = gate.admit(sent(name, 1));
            assert_eq!(gate.progress(&awaited), progress, "{name}");
            assert_eq!([gate.release(), gate.release()], [fault, None]);
        }
        gate.stage = Stage::Waiting;
        assert!(gate.admit(sent("GET /", 1)).is_some());
        assert!(gate.stage == Stage::Ended);
    }
}
