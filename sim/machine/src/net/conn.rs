//! The state of a TCP connection: its two ends, and the segments that each end has sent.

use super::{ORPHAN_TIMEOUT, RETRANSMIT_TIMEOUT, WINDOW, options::TcpOptions, relay::Relay};
use crate::queue::Key;
use squall_history::SimTime;
use std::{collections::VecDeque, io, net::SocketAddr, task::Waker, time::Duration};

/// The payload of a segment.
pub(super) enum Body {
    /// The final ACK of the handshake, which tells the accepting side that the connection is
    /// established.
    Hello,
    Data(Vec<u8>),
    Fin,
}

impl Body {
    /// Returns the number of data bytes.
    pub(super) fn len(&self) -> usize {
        if let Body::Data(bytes) = self {
            bytes.len()
        } else {
            0
        }
    }
}

/// A unit of transmission.
pub(super) struct Segment {
    pub(super) body: Body,
    /// The number of data bytes that precede this segment in its stream.
    pub(super) offset: u64,
    pub(super) sent: SimTime,
    /// The arrival time, or `SimTime::MAX` while the segment waits for a retransmission.
    pub(super) arrives: SimTime,
}

/// The kernel's state for one end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EndState {
    /// The end is open: its socket handle has not been dropped.
    Open,
    /// The socket handle was dropped. Data written before that is still delivered.
    Closed,
    /// The kernel has forgotten the connection, after a reset or a power loss.
    Gone,
}

/// The data that one end has sent and the other has not acknowledged.
#[derive(Default)]
pub(super) struct Pipe {
    pub(super) queue: VecDeque<Segment>,
    /// The total number of data bytes that the sender has queued for transmission.
    pub(super) written: u64,
    /// The total number of data bytes that have reached the peer's receive buffer.
    pub(super) delivered: u64,
    /// The number of written bytes that still occupy the send window. A byte leaves the window once
    /// the peer has both read and acknowledged it.
    pub(super) unacked: usize,
    /// The number of bytes that the peer has read but could not acknowledge, because its
    /// acknowledgements did not get through.
    pub(super) unreported: usize,
    pub(super) last_arrival: SimTime,
    /// The time at which the link delivers the latest transmission, if that is split into pieces.
    pub(super) transmission_arrives: SimTime,
    pub(super) fin_queued: bool,
    pub(super) stall: Option<Stall>,
    pub(super) ack_stall: Option<Stall>,
}

/// A period in which one direction of a connection makes no progress, with the timer for the next
/// retransmission.
pub(super) struct Stall {
    pub(super) since: SimTime,
    pub(super) rto: Duration,
    /// The scheduled retransmission event, or `None` while a retransmission is in flight.
    pub(super) retry: Option<Key>,
}

/// TCP keepalive settings. The default values are Linux's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Keepalive {
    /// The idle time before the first probe.
    pub idle: Duration,
    /// The time between unanswered probes.
    pub interval: Duration,
    /// The number of unanswered probes after which the connection fails.
    pub retries: u32,
}

impl Default for Keepalive {
    fn default() -> Keepalive {
        Keepalive {
            idle: Duration::from_secs(7200),
            interval: Duration::from_secs(75),
            retries: 9,
        }
    }
}

/// The keepalive state of one end.
pub(super) struct Probing {
    pub(super) settings: Keepalive,
    pub(super) unanswered: u32,
    pub(super) timer: Key,
}

/// One end of a connection.
pub(super) struct End {
    pub(super) host: usize,
    pub(super) incarnation: u32,
    pub(super) addr: SocketAddr,
    pub(super) state: EndState,
    pub(super) inbox: VecDeque<Vec<u8>>,
    /// The number of bytes already read from the first chunk in the receive buffer, `inbox`.
    pub(super) consumed: usize,
    pub(super) fin_received: bool,
    pub(super) error: Option<io::ErrorKind>,
    /// True once a read or a write has returned the socket's error. As on Linux, the error is
    /// returned only once: later reads see end-of-file, and later writes fail with `BrokenPipe`.
    pub(super) error_reported: bool,
    /// True if `connect` or `accept` has handed this end to its process.
    pub(super) is_owned: bool,
    /// True if the process has shut down its writing side.
    pub(super) is_shut_down: bool,
    /// True if the process has shut down its reading side.
    pub(super) is_read_shut_down: bool,
    /// The number of written bytes that are held back until a blocking sync completes.
    pub(super) held: usize,
    pub(super) options: TcpOptions,
    /// The number of bytes that may be unread or in flight, and the highest value that it has had.
    window: usize,
    pub(super) largest_window: usize,
    /// True if the process has announced that more data follows its writes.
    pub(super) has_more: bool,
    /// The written bytes that wait to fill a packet, and the timer that ends their wait.
    pub(super) corked: Vec<u8>,
    pub(super) cork_timer: Option<Key>,
    /// True while the listener hides this end, because the peer has sent nothing.
    pub(super) is_deferred: bool,
    /// True once this end has entered its listener's queue.
    pub(super) is_admitted: bool,
    /// True if this end sent its FIN before it received one.
    pub(super) closed_first: bool,
    /// The time at which the socket handle was dropped.
    pub(super) closed_at: Option<SimTime>,
    pub(super) has_sent_reset: bool,
    pub(super) user_timeout: Option<Duration>,
    /// True if closing this end sends a reset instead of a FIN.
    pub(super) resets_on_close: bool,
    pub(super) keepalive: Option<Probing>,
    /// The time at which a segment or an acknowledgement last arrived from the peer.
    pub(super) last_received: SimTime,
    /// True if this end has sent data, and has received none since.
    pub(super) awaits_response: bool,
    pub(super) reader: Option<Waker>,
    pub(super) writer: Option<Waker>,
    pub(super) pipe: Pipe,
}

impl End {
    pub(super) fn new(host: usize, incarnation: u32, addr: SocketAddr, state: EndState) -> End {
        End {
            host,
            incarnation,
            addr,
            state,
            inbox: VecDeque::new(),
            consumed: 0,
            fin_received: false,
            error: None,
            error_reported: false,
            is_owned: false,
            is_shut_down: false,
            is_read_shut_down: false,
            held: 0,
            options: TcpOptions::default(),
            window: WINDOW,
            largest_window: WINDOW,
            has_more: false,
            corked: Vec::new(),
            cork_timer: None,
            is_deferred: false,
            is_admitted: false,
            closed_first: false,
            closed_at: None,
            has_sent_reset: false,
            user_timeout: None,
            resets_on_close: false,
            keepalive: None,
            last_received: SimTime(0),
            awaits_response: false,
            reader: None,
            writer: None,
            pipe: Pipe::default(),
        }
    }

    /// Returns the number of bytes that may be written now.
    pub(super) fn send_capacity(&self) -> usize {
        self.window
            .saturating_sub(self.pipe.unacked + self.held + self.corked.len())
    }

    /// Returns the number of bytes that can be read now.
    pub(super) fn unread(&self) -> usize {
        let received: usize = self.inbox.iter().map(Vec::len).sum();
        received.saturating_sub(self.consumed)
    }

    pub(super) fn is_corked(&self) -> bool {
        self.options.is_corked || self.has_more
    }

    /// Returns whether a reset, a timeout or a power loss has ended the connection at this end.
    pub(super) fn is_forgotten(&self) -> bool {
        self.state == EndState::Gone || self.error.is_some() || self.has_sent_reset
    }

    /// Returns how long sent data may stay unacknowledged before the connection fails.
    pub(super) fn retransmit_limit(&self) -> Duration {
        self.user_timeout
            .unwrap_or(if self.state == EndState::Closed {
                ORPHAN_TIMEOUT
            } else {
                RETRANSMIT_TIMEOUT
            })
    }

    /// Returns the connection's error, unless a read or a write has already returned it.
    pub(super) fn take_error(&mut self) -> Option<io::ErrorKind> {
        let error = self.error?;
        (!std::mem::replace(&mut self.error_reported, true)).then_some(error)
    }

    pub(super) fn wake_reader(&mut self) {
        if let Some(reader) = self.reader.take() {
            reader.wake();
        }
    }

    /// Wakes both the reader and the writer.
    pub(super) fn wake(&mut self) {
        for waker in [self.reader.take(), self.writer.take()]
            .into_iter()
            .flatten()
        {
            waker.wake();
        }
    }
}

/// A TCP connection. End 0 is the side that connected, and end 1 is the side that accepted.
pub(super) struct Conn {
    pub(super) ends: [End; 2],
    pub(super) opened: SimTime,
    pub(super) relay: Option<Box<Relay>>,
}

impl Conn {
    /// Replaces the settings of `end`, and resizes the windows of both directions.
    pub(super) fn set_options(&mut self, end: usize, options: TcpOptions) {
        self.ends[end].options = options;
        for end in [0, 1] {
            let receive_buffer = self.ends[1 - end].options.receive_buffer;
            let this = &mut self.ends[end];
            let window = this.options.send_buffer + receive_buffer;
            if let Some(writer) = this.writer.take_if(|_| window > this.window) {
                writer.wake();
            }
            (this.window, this.largest_window) = (window, window.max(this.largest_window));
        }
    }

    /// Returns the largest payload of a packet in bytes. The defaults are Linux's for a new
    /// connection on loopback, and for an MTU of 1,500 bytes.
    pub(super) fn max_segment(&self) -> usize {
        let default = match self.ends[0].addr {
            _ if self.ends[0].host == self.ends[1].host => 32_741,
            SocketAddr::V4(_) => 1_448,
            SocketAddr::V6(_) => 1_428,
        };
        let limits = self.ends.iter().filter_map(|end| end.options.max_segment);
        limits.fold(default, usize::min).max(1)
    }
}
