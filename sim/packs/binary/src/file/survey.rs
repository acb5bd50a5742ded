//! What a run has found out about the ports and the protocol of a program.

use super::ProtocolName;
use std::sync::{Arc, Mutex, MutexGuard};

/// The findings of a run whose clients only examine the nodes. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Survey {
    /// True if the program may serve clients on another port than the system file states.
    pub(crate) allows_any_port: bool,
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    listening: Vec<u16>,
    has_begun: bool,
    found: Vec<(ProtocolName, u16)>,
}

impl Survey {
    /// Creates a survey of the client port, or with `allows_any_port` of all that a node listens on.
    pub fn new(allows_any_port: bool) -> Survey {
        Survey {
            allows_any_port,
            ..Survey::default()
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("this mutex is never poisoned")
    }

    pub(crate) fn set_listening(&self, ports: Vec<u16>) {
        self.state().listening = ports;
    }

    /// Returns the ports to examine, which only the first caller gets.
    pub(crate) fn begin(&self, client_port: u16) -> Vec<u16> {
        let mut state = self.state();
        if std::mem::replace(&mut state.has_begun, true) {
            Vec::new()
        } else if state.listening.is_empty() || state.listening.contains(&client_port) {
            vec![client_port]
        } else {
            state.listening.clone()
        }
    }

    pub(crate) fn record(&self, protocol: ProtocolName, port: u16) {
        self.state().found.push((protocol, port));
    }

    /// Returns the value for `protocol` and its port, if one was recognized. Plain HTTP counts last,
    /// because many stores use it for their metrics.
    pub fn result(&self) -> Option<(&'static str, u16)> {
        let state = self.state();
        let best = (state.found.iter()).min_by_key(|it| (it.0 == ProtocolName::Http, it.1));
        best.map(|(protocol, port)| (protocol.name(), *port))
    }
}
