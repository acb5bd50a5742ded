//! Feeds each connection's [proxy](super::relay), and delivers its output.

use super::{
    conn::EndState,
    network::Network,
    relay::{ENDS, RelayedWrite, SentMessage},
    traffic::Traffic,
};
use crate::{
    ids::{ConnId, HostId},
    queue::TimerEvent,
    tap::PacketEvent,
};
use squall_history::SimTime;
use std::{io, sync::Arc};

impl Network {
    /// Shows a write to the connection's proxy, and returns the names of the messages that it completes.
    #[cold]
    pub(super) fn relay_write(
        &mut self,
        now: SimTime,
        id: ConnId,
        end: usize,
        bytes: &[u8],
    ) -> Vec<Arc<str>> {
        let at = self.since_epoch(now);
        let conn = self
            .conns
            .get_mut(id)
            .expect("a connection that is written to must exist");
        let link = (HostId(conn.ends[end].host), HostId(conn.ends[1 - end].host));
        let (port, is_response) = (conn.ends[1].addr.port(), end == 1);
        let write = RelayedWrite {
            at: now,
            connection: id.0,
            link,
            client_port: conn.ends[0].addr.port(),
            server: conn.ends[1].addr,
            by: ENDS[end],
            bytes,
        };
        let interceptor = self.relays.interceptor.as_deref();
        interceptor.inspect(|it| it.wrote(&write));
        let mut decide = |name: &str| {
            let message = SentMessage {
                at,
                link,
                port,
                is_response,
                name,
            };
            (interceptor.and_then(|it| it.select(&write, name)))
                .or_else(|| self.relays.selector.as_ref()?(&message))
        };
        conn.relay.as_mut().map_or(Vec::new(), |it| {
            it.proxy.sent(ENDS[end], bytes, &mut decide)
        })
    }
}

impl Traffic<'_> {
    /// Releases the messages that a fault holds, and resets the calls of those that it has dropped.
    pub(crate) fn end_message_fault(&mut self, now: SimTime, fault: usize) {
        self.net.relays.ended_faults.insert(fault);
        for id in Vec::from_iter(self.net.conns.iter().map(|it| it.0)) {
            self.forward(now, id);
        }
    }

    /// Moves the output of the connection's proxy to the receive buffers.
    #[cold]
    pub(crate) fn forward(&mut self, now: SimTime, id: ConnId) {
        let Some(conn) = self.net.conns.get_mut(id) else {
            return;
        };
        let Some(relay) = &mut conn.relay else { return };
        let out = relay
            .proxy
            .forward(now, &|it| self.net.relays.ended_faults.contains(&it));
        if let Some(due) = out
            .due
            .filter(|due| relay.timer.replace(*due) != Some(*due))
        {
            self.queue.push(due, TimerEvent::Forward { conn: id });
        }
        let hosts = conn.ends.each_ref().map(|it| it.host);
        let (mut is_received, mut is_unwanted) = ([false; 2], [false; 2]);
        for (end, bytes) in out.bytes.into_iter().enumerate() {
            let peer = &mut conn.ends[1 - end];
            if peer.state == EndState::Gone || peer.error.is_some() || peer.fin_received {
                continue;
            }
            is_received[end] = peer.state == EndState::Open;
            is_unwanted[end] = !is_received[end] && !bytes.is_empty();
            peer.fin_received =
                relay.has_fin[end] && !out.is_broken && !relay.proxy.is_withholding(ENDS[end]);
            let has_data = is_received[end] && !bytes.is_empty();
            peer.inbox.extend(has_data.then_some(bytes));
            if has_data || peer.fin_received {
                peer.wake_reader();
            }
        }
        for it in out.diversions {
            let end = it.by as usize;
            let event = PacketEvent::Diverted {
                conn: id.0,
                end,
                offsets: [it.bytes.start, it.bytes.end],
                is_delivered: it.is_delivered && is_received[end],
            };
            self.net.emit_packet(now, hosts[end], hosts[1 - end], event);
        }
        if out.is_broken {
            return self.reset(now, id);
        } else if out.resets_client {
            return self.abort(now, id, 0, io::ErrorKind::ConnectionReset);
        }
        for end in 0..2 {
            if is_received[end] {
                self.window_opens(now, id, end, 0);
            } else if is_unwanted[end] {
                // As for any data that reaches a closed socket. The proxy has acknowledged these
                // bytes, so a sender with a full window would otherwise wait forever.
                self.abort(now, id, end, io::ErrorKind::ConnectionReset);
            }
        }
    }
}
