//! The ports and the protocol of a program, as a run has observed them.

use super::ProtocolName;
use squall_env::Env;
use squall_machine::{TcpState, Volume};
use squall_run::{BoxFuture, NodeContext, SimEnv};
use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

/// The pause between two checks of a node's ports.
const INTERVAL: Duration = Duration::from_millis(100);

/// The time that a program gets to open its other ports and its files.
const SETTLING_TIME: Duration = Duration::from_secs(3);

/// The findings of a run whose clients only examine the nodes. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Survey {
    /// True if the program may serve clients on another port than the system file states.
    allows_any_port: bool,
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    listening: Vec<u16>,
    temporary_file: Option<String>,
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

    /// Waits until `node` listens, and notes its ports and its files.
    pub(crate) fn examine(self, node: &NodeContext, client_port: u16) -> BoxFuture<'static, ()> {
        let (net, disk, allows_any_port) =
            (node.net.clone(), node.disk.clone(), self.allows_any_port);
        let ports = move || {
            let sockets = net
                .tcp_sockets((!allows_any_port).then_some(client_port))
                .into_iter();
            let public =
                sockets.filter(|it| it.state == TcpState::Listen && !it.local.ip().is_loopback());
            Vec::from_iter(BTreeSet::from_iter(public.map(|it| it.local.port())))
        };
        Box::pin(async move {
            while ports().is_empty() {
                SimEnv::sleep(INTERVAL).await;
            }
            SimEnv::sleep(SETTLING_TIME).await;
            let first_entry = |volume, dir| {
                let entries = disk.volume(volume).read_dir(dir).unwrap_or_default();
                entries
                    .into_iter()
                    .map(|it| it.0)
                    .find(|it| !it.starts_with('.'))
            };
            let mut state = self.state();
            state.listening = ports();
            if first_entry(Volume::Disk, "").is_none() {
                state.temporary_file =
                    first_entry(Volume::Memory, "tmp").map(|it| format!("/tmp/{it}"));
            }
        })
    }

    /// Returns a path in `/tmp` that the program has created, if it has created none in `/data`.
    pub fn temporary_file(&self) -> Option<String> {
        self.state().temporary_file.clone()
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
