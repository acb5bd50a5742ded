//! Output that waits for a blocking sync.
//!
//! A simulated process cannot be suspended inside a function call, so the code after a blocking
//! sync runs before the sync completes. Whatever that code sends is held here until then, and is
//! discarded if the process dies first.

use super::{network::Output, traffic::Traffic};
use crate::ids::ConnId;
use squall_history::SimTime;

impl Traffic<'_> {
    /// Performs a network [`Output`] of the process on `host`, or holds it back if that process is
    /// in a blocking sync.
    #[inline]
    pub(super) fn output(
        &mut self,
        now: SimTime,
        host: usize,
        id: ConnId,
        end: usize,
        output: Output,
    ) {
        let Some(ticket) = self.net.nics[host].blocked_on else {
            let held = self.net.nics[host].held.len();
            assert!(
                held == 0,
                "output on connection {id:?} would be sent out of order: {held} earlier outputs of \
                 the same host are still held back"
            );
            return match output {
                Output::Send(body) => self.send(now, id, end, body),
                Output::Close => self.close(now, id, end),
            };
        };
        if let (Output::Send(body), Some(conn)) = (&output, self.conn(id)) {
            conn.ends[end].held += body.len();
        }
        self.net.nics[host]
            .held
            .push_back((ticket, id, end, output));
    }

    /// Holds back the host's further network output until the disk sync whose id is `ticket`
    /// completes.
    pub(crate) fn hold_output(&mut self, host: usize, ticket: u64) {
        self.net.nics[host].blocked_on = Some(ticket);
    }

    /// Sends the network output that was waiting for the disk sync whose id is `ticket`.
    pub(crate) fn release_output(&mut self, now: SimTime, host: usize, ticket: u64) {
        self.net.nics[host]
            .blocked_on
            .take_if(|last| *last <= ticket);
        while let Some((_, id, end, output)) = self.net.nics[host]
            .held
            .pop_front_if(|(after, ..)| *after <= ticket)
        {
            let Some(conn) = self.conn(id) else { continue };
            match output {
                Output::Send(body) => {
                    conn.ends[end].held -= body.len();
                    if conn.ends[end].error.is_none() {
                        self.send(now, id, end, body);
                    }
                }
                Output::Close => self.close(now, id, end),
            }
        }
    }

    /// Discards the host's held network output. The process died inside a blocking sync, so a real
    /// process would never have sent that output.
    pub(crate) fn discard_output(&mut self, host: usize) {
        self.net.nics[host].blocked_on = None;
        self.net.nics[host].held.clear();
    }
}
