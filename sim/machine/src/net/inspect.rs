//! Reports the kernel's view of a host's TCP sockets, including those that are closed.

use super::{
    network::Attempt,
    states::{TcpInfo, TcpState},
    stream::{SimNet, SimStream},
};
use crate::{ids::ConnId, process::Process};
use std::{sync::Arc, task::Waker, time::Duration};

impl SimNet {
    /// Returns the host's listeners and connections, or only those on the local `port`. They include
    /// the connections that earlier processes have left behind since the last power loss.
    pub fn tcp_sockets(&self, port: Option<u16>) -> Vec<TcpInfo> {
        let (now, state) = self.process.machine().lock();
        let (net, host) = (&state.net, self.process.host);
        let is_wanted = |local: u16| port.is_none_or(|port| port == local);
        let attempts = net.connecting.values();
        let attempts = attempts.filter(|c| c.host == host && c.attempt == Attempt::Waiting);
        let attempts = attempts.map(|c| TcpInfo {
            peer: Some(c.remote),
            ..TcpInfo::new(TcpState::SynSent, c.local, c.options)
        });
        let mut all: Vec<TcpInfo> = (net.listening.on_host(host).chain(attempts))
            .chain(net.nics[host].time_waits.at(now))
            .filter(|info| is_wanted(info.local.port()))
            .collect();
        for (id, conn) in net.conns.iter() {
            let attempt = net.connecting.get(&id);
            let is_connecting = attempt.is_some_and(|c| c.attempt != Attempt::Established);
            for (end, this) in conn.ends.iter().enumerate().skip(is_connecting.into()) {
                if this.host == host && is_wanted(this.addr.port()) {
                    all.push(conn.info(now, end));
                }
            }
        }
        all.retain(|info| info.state != TcpState::Closed);
        all
    }
}

impl SimStream {
    /// Returns the kernel's view of this end, or `None` if the process is dead.
    pub fn info(&self) -> Option<TcpInfo> {
        let (now, state) = self.live()?;
        Some(state.net.conns.get(self.id)?.info(now, self.end))
    }

    /// Returns the longest time that a round trip now takes, or `None` if the process is dead.
    pub fn round_trip(&self) -> Option<Duration> {
        let (_, mut state) = self.live()?;
        let (from, to) = state.traffic().route(self.id, self.end)?;
        Some(state.net.link(from, to).latency_max() + state.net.link(to, from).latency_max())
    }

    /// Returns a handle that follows the delivery of this end's data after the stream is dropped.
    pub fn lingering(&self) -> Lingering {
        Lingering {
            process: self.process.clone(),
            id: self.id,
            end: self.end,
        }
    }
}

/// A closed stream whose data may still be on its way.
pub struct Lingering {
    process: Arc<Process>,
    id: ConnId,
    end: usize,
}

impl Lingering {
    /// Returns whether the peer has received everything, or the connection has failed. If not,
    /// `waker` is woken when that may have changed.
    pub fn is_finished(&self, waker: &Waker) -> bool {
        let (_, mut state) = self.process.machine().lock();
        let Some(conn) = state.net.conns.get_mut(self.id) else {
            return true;
        };
        let is_delivered = conn.ends[1 - self.end].fin_received && conn.send_queue(self.end) == 0;
        let this = &mut conn.ends[self.end];
        this.writer = Some(waker.clone());
        is_delivered || this.is_forgotten()
    }
}
