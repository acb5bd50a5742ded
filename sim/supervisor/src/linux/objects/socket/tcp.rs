//! TCP sockets on the simulated machine's network.

use super::{
    address::{Address, Family},
    exchanges::Exchanges,
    options::Options,
    tcp_ports::{AcceptQueue, Reservation, TcpPorts},
    transport::{Incoming, Outgoing, Transport},
};
use crate::linux::credentials::Sender;
use crate::linux::objects::{
    errors::errno_of,
    events::{
        Edges,
        flags::{ERR, HUP, IN, OUT, RDHUP, when},
    },
};
use crate::traffic::Traffic;
use futures_util::{FutureExt, future::BoxFuture};
use nix::errno::Errno;
use squall_machine::{SimStream, TcpInfo, TcpOptions, TcpState};
use std::{
    io,
    net::SocketAddr,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

enum State {
    Unconnected,
    Listening(Arc<AcceptQueue>),
    /// An attempt to connect, with its local and its remote address.
    Connecting(BoxFuture<'static, io::Result<SimStream>>, [SocketAddr; 2]),
    Connected(SimStream),
    /// The attempt to connect has failed. The error is reported once.
    Failed(Option<Errno>),
}

pub(super) struct TcpSocket {
    family: Family,
    ports: Arc<TcpPorts>,
    state: State,
    bound: Option<Arc<Reservation>>,
    /// The address from a `bind` that left the choice of the port to `connect`.
    source: Option<SocketAddr>,
    /// The address given to `connect`, if it is a forwarded port.
    forwarded_from: Option<SocketAddr>,
    /// The argument of `listen`.
    backlog: usize,
    /// True from the start of a connection attempt until `connect` has reported its result.
    is_connect_pending: bool,
    is_read_shut_down: bool,
    is_accepted: bool,
    /// True if this end has sent a request, and has not seen its reply.
    awaits_reply: bool,
    options: Options,
    edges: Edges,
    exchanges: Exchanges,
}

fn ready<T>(poll: Poll<io::Result<T>>) -> Result<T, Errno> {
    match poll {
        Poll::Ready(result) => result.map_err(errno_of),
        Poll::Pending => Err(Errno::EAGAIN),
    }
}

/// Returns whether the connection has failed, or both ends have closed it.
fn has_ended(stream: &SimStream) -> bool {
    stream
        .info()
        .is_none_or(|info| matches!(info.state, TcpState::Closed | TcpState::TimeWait))
}

impl TcpSocket {
    pub(super) fn new(family: Family, ports: Arc<TcpPorts>, edges: Edges) -> TcpSocket {
        TcpSocket {
            family,
            ports,
            state: State::Unconnected,
            bound: None,
            source: None,
            forwarded_from: None,
            backlog: 0,
            is_connect_pending: false,
            is_read_shut_down: false,
            is_accepted: false,
            awaits_reply: false,
            options: Options::default(),
            exchanges: Exchanges::default(),
            edges,
        }
    }

    /// Completes the connection attempt, if it has succeeded or failed.
    fn advance(&mut self) {
        let State::Connecting(attempt, _) = &mut self.state else {
            return;
        };
        match ready(attempt.poll_unpin(&mut Context::from_waker(self.edges.waker()))) {
            Err(Errno::EAGAIN) => {}
            Err(errno) => self.state = State::Failed(Some(self.exchanges.on_error(errno))),
            Ok(stream) => {
                self.state = State::Connected(stream);
                self.exchanges.on_connected();
                self.apply_options();
            }
        }
    }

    fn bound_address(&self) -> Option<SocketAddr> {
        let reserved = self.bound.as_ref().map(|bound| bound.binding.addr);
        reserved.or(self.source)
    }

    fn own_address(&self) -> SocketAddr {
        match &self.state {
            State::Connected(stream) => stream.local_addr(),
            State::Connecting(_, [local, _]) => *local,
            _ => self.bound_address().unwrap_or(self.family.wildcard()),
        }
    }

    fn start_to_connect(&mut self, address: &Address) -> Result<(), Errno> {
        let remote = self.options.remote(self.family, address)?;
        let forwarded = self.ports.forward(remote);
        self.forwarded_from = forwarded.map(|_| remote);
        let (remote, bound) = forwarded.map_or((remote, self.bound_address()), |to| (to, None));
        match bound
            .map(|bound| bound.ip())
            .filter(|ip| !ip.is_unspecified())
        {
            Some(ip) if ip.is_ipv4() != remote.is_ipv4() => return Err(Errno::ENETUNREACH),
            Some(ip) if ip.is_loopback() && !self.ports.net.is_local(remote.ip()) => {
                return Err(Errno::EINVAL);
            }
            _ => {}
        }
        let (local, attempt) = self.ports.net.start_connect(bound, remote, self.settings());
        let peer = Some(remote.ip()).filter(|it| !self.ports.net.is_local(*it));
        self.exchanges.on_connect(peer, local.map(|it| it.port()));
        let local = local.unwrap_or(self.family.wildcard());
        self.state = State::Connecting(attempt.boxed(), [local, remote]);
        (self.is_connect_pending, self.is_read_shut_down) = (true, false);
        self.advance();
        if !matches!(self.state, State::Connecting(..)) {
            self.edges.add();
        }
        Err(Errno::EINPROGRESS)
    }

    fn read(&mut self, len: usize, peek: bool) -> Result<Vec<u8>, Errno> {
        self.advance();
        let available = self.available();
        let stream = match &mut self.state {
            State::Connected(stream) => stream,
            State::Connecting(..) => return Err(Errno::EAGAIN),
            State::Failed(error) => return error.take().map_or(Ok(Vec::new()), Err),
            State::Unconnected | State::Listening(_) => return Err(Errno::ENOTCONN),
        };
        if available > 0 && peek {
            return Ok(stream.peek(len));
        }
        // Even a read of no bytes reports an error, or waits for data.
        let mut bytes = vec![
            0;
            if available == 0 {
                1
            } else {
                len.min(available)
            }
        ];
        let mut buffer = ReadBuf::new(&mut bytes);
        let context = &mut Context::from_waker(self.edges.waker());
        match ready(Pin::new(&mut *stream).poll_read(context, &mut buffer)) {
            Err(Errno::EAGAIN) if self.is_read_shut_down => {}
            result => result.map_err(|errno| self.exchanges.on_error(errno))?,
        }
        let len = buffer.filled().len();
        bytes.truncate(len);
        if len > 0 {
            self.exchanges.on_data(&bytes);
        } else if available == 0 && self.exchanges.traffic.is_some() {
            self.exchanges.on_end(stream.has_peer_ended());
        }
        Ok(bytes)
    }

    fn settings(&self) -> TcpOptions {
        let mut settings = self.options.for_tcp(self.family);
        // Linux queues one connection more than requested.
        settings.backlog = self.backlog + 1;
        settings
    }

    /// Passes the options that the network models to the connection or the listener.
    fn apply_options(&self) {
        match &self.state {
            State::Connected(stream) => self.options.apply_to(stream, self.family),
            State::Listening(queue) => queue.listener.set_options(self.settings()),
            State::Unconnected | State::Connecting(..) | State::Failed(_) => {}
        }
    }
}

impl Drop for TcpSocket {
    fn drop(&mut self) {
        if self.exchanges.is_in_response() && self.available() > 0 {
            self.exchanges.on_unread_rest();
        }
    }
}

impl Transport for TcpSocket {
    fn edges(&self) -> &Edges {
        &self.edges
    }

    fn readiness(&mut self) -> u32 {
        self.advance();
        match &self.state {
            State::Unconnected => OUT | HUP,
            State::Listening(queue) => when(
                queue.listener.waiting_connections(self.edges.waker()) > 0,
                IN,
            ),
            State::Connecting(..) => 0,
            State::Failed(error) => IN | OUT | HUP | RDHUP | when(error.is_some(), ERR),
            State::Connected(stream) => {
                let status = stream.status(self.edges.waker());
                let read_closed = status.peer_closed || status.failed || self.is_read_shut_down;
                let write_closed = status.shut_down || status.failed;
                when(status.readable >= self.options.low_water_mark(), IN)
                    | when(read_closed, IN | RDHUP)
                    | when(status.writable > 0 || write_closed, OUT)
                    | when(read_closed && write_closed, HUP)
                    | when(status.has_error, ERR)
            }
        }
    }

    fn take_reply(&mut self) -> bool {
        let has_reply = self.awaits_reply && self.available() > 0;
        self.awaits_reply &= !has_reply;
        has_reply
    }

    fn record_outages(&mut self, traffic: Traffic) {
        self.exchanges.traffic = Some(traffic);
    }

    fn options(&self) -> &Options {
        &self.options
    }

    fn set_options(&mut self, options: Options) {
        self.options = options;
        self.apply_options();
    }

    fn bind(&mut self, address: Address, _: u32) -> Result<(), Errno> {
        let binding = self.options.binding(self.family, &address)?;
        if self.bound.is_some() || !matches!(self.state, State::Unconnected) {
            return Err(Errno::EINVAL);
        }
        let reservation = self.ports.reserve(binding, &self.options)?;
        let defers_port = (self.options).is_on(libc::IPPROTO_IP, libc::IP_BIND_ADDRESS_NO_PORT);
        if defers_port && binding.addr.port() == 0 {
            self.source = Some(binding.addr)
        } else {
            self.bound = Some(reservation)
        }
        Ok(())
    }

    fn connect(&mut self, address: Address, _: Sender) -> Result<(), Errno> {
        self.advance();
        match self.state {
            _ if address == Address::Unspecified => {
                if let State::Connected(stream) = &self.state {
                    stream.set_reset_on_close(true);
                }
                self.state = State::Unconnected;
                self.edges.add();
                Ok(())
            }
            State::Unconnected => self.start_to_connect(&address),
            State::Connecting(..) => Err(Errno::EALREADY),
            State::Connected(ref stream) if self.is_connect_pending && has_ended(stream) => {
                let error = self.take_error();
                self.state = State::Unconnected;
                Err(error.unwrap_or(Errno::ECONNABORTED))
            }
            State::Connected(_) if std::mem::take(&mut self.is_connect_pending) => Ok(()),
            State::Connected(_) | State::Listening(_) => Err(Errno::EISCONN),
            State::Failed(error) => {
                self.state = State::Unconnected;
                Err(error.unwrap_or(Errno::ECONNABORTED))
            }
        }
    }

    fn listen(&mut self, backlog: usize, _: Sender) -> Result<(), Errno> {
        if matches!((&self.state, &self.bound), (State::Unconnected, None)) {
            let address = self.local_address();
            let binding = self.options.binding(self.family, &address)?;
            self.bound = Some(self.ports.reserve(binding, &self.options)?);
        }
        match (&self.state, &self.bound) {
            (State::Listening(_), _) => {}
            (State::Unconnected, Some(bound)) => {
                let queue = self.ports.listen(bound, &self.edges)?;
                self.edges = queue.edges.clone();
                self.state = State::Listening(queue);
                self.edges.add();
            }
            _ => return Err(Errno::EINVAL),
        }
        self.backlog = backlog;
        self.apply_options();
        Ok(())
    }

    fn is_listening(&self) -> bool {
        matches!(self.state, State::Listening(_))
    }

    fn is_accepted(&self) -> bool {
        self.is_accepted
    }

    fn accept(&mut self) -> Result<(Box<dyn Transport>, Address), Errno> {
        let State::Listening(queue) = &self.state else {
            return Err(Errno::EINVAL);
        };
        let context = &mut Context::from_waker(self.edges.waker());
        let (stream, peer) = ready(queue.listener.poll_accept(context))?;
        let mut socket = TcpSocket::new(self.family, self.ports.clone(), self.edges.sibling());
        (socket.state, socket.is_accepted) = (State::Connected(stream), true);
        socket.set_options(self.options.clone());
        Ok((Box::new(socket), self.family.present(peer)))
    }

    fn local_address(&mut self) -> Address {
        self.advance();
        self.family.present(self.own_address())
    }

    fn peer_address(&mut self) -> Result<Address, Errno> {
        self.advance();
        match &self.state {
            State::Connected(stream) if !has_ended(stream) => {
                let peer = stream.addrs().map_err(errno_of)?.1;
                Ok(self.family.present(self.forwarded_from.unwrap_or(peer)))
            }
            _ => Err(Errno::ENOTCONN),
        }
    }

    fn endpoints(&mut self) -> (Address, Option<Address>) {
        let peer = match &self.state {
            State::Connected(stream) => stream.addrs().ok().map(|it| it.1),
            State::Connecting(_, [_, remote]) => Some(*remote),
            State::Unconnected | State::Listening(_) | State::Failed(_) => None,
        };
        (Address::Ip(self.own_address()), peer.map(Address::Ip))
    }

    fn take_error(&mut self) -> Option<Errno> {
        self.advance();
        match &mut self.state {
            State::Connected(stream) => {
                match self.exchanges.on_error(errno_of(stream.take_error()?)) {
                    Errno::ECONNRESET if stream.status(self.edges.waker()).peer_closed => {
                        Some(Errno::EPIPE)
                    }
                    errno => Some(errno),
                }
            }
            State::Failed(error) => error.take(),
            _ => None,
        }
    }

    fn available(&self) -> usize {
        match &self.state {
            State::Connected(stream) => stream.status(self.edges.waker()).readable,
            _ => 0,
        }
    }

    fn tcp_info(&mut self) -> Option<TcpInfo> {
        self.advance();
        let mut info = TcpInfo::new(TcpState::Closed, self.own_address(), self.settings());
        match &self.state {
            // In `TIME_WAIT`, the connection no longer belongs to its socket.
            State::Connected(stream) => {
                let live = stream
                    .info()
                    .filter(|live| live.state != TcpState::TimeWait);
                info = live.unwrap_or(info);
            }
            State::Connecting(_, [_, remote]) => {
                (info.state, info.peer) = (TcpState::SynSent, Some(*remote))
            }
            State::Listening(queue) => {
                info.state = TcpState::Listen;
                info.receive_queue = queue.listener.waiting_connections(self.edges.waker());
            }
            State::Unconnected | State::Failed(_) => {}
        }
        Some(info)
    }

    fn stream(&self) -> Option<&SimStream> {
        match &self.state {
            State::Connected(stream) => Some(stream),
            _ => None,
        }
    }

    fn space(&self) -> usize {
        match &self.state {
            State::Connected(stream) => stream.status(self.edges.waker()).writable,
            _ => 0,
        }
    }

    fn receive(&mut self, len: usize, peek: bool) -> Result<Incoming, Errno> {
        self.awaits_reply &= self.available() == 0;
        Ok(Incoming {
            bytes: self.read(len, peek)?,
            ..Incoming::default()
        })
    }

    fn send(&mut self, message: Outgoing<'_>) -> Result<usize, Errno> {
        self.advance();
        let stream = match &mut self.state {
            State::Connected(stream) => stream,
            State::Connecting(..) => return Err(Errno::EAGAIN),
            State::Failed(error) => return Err(error.take().unwrap_or(Errno::EPIPE)),
            State::Unconnected | State::Listening(_) => return Err(Errno::EPIPE),
        };
        let context = &mut Context::from_waker(self.edges.waker());
        stream.set_has_more(message.has_more);
        let written = ready(Pin::new(&mut *stream).poll_write(context, message.bytes));
        let written = written.map_err(|errno| self.exchanges.on_error(errno))?;
        self.exchanges.on_send(&message.bytes[..written]);
        // If the send buffer is full now, this requests an event for when it has space again.
        stream.status(self.edges.waker());
        self.awaits_reply |= !self.is_accepted && self.available() == 0;
        Ok(written)
    }

    fn shut_down(&mut self, reading: bool, writing: bool) -> Result<(), Errno> {
        self.advance();
        self.edges.add();
        match &mut self.state {
            State::Listening(_) if !reading => {}
            State::Listening(_) | State::Connecting(..) => self.state = State::Unconnected,
            State::Connected(stream) => {
                self.is_connect_pending = false;
                if has_ended(stream) {
                    return Err(Errno::ENOTCONN);
                }
                if reading {
                    self.is_read_shut_down = true;
                    stream.shut_down_reading();
                }
                if writing {
                    let context = &mut Context::from_waker(self.edges.waker());
                    ready(Pin::new(stream).poll_shutdown(context))?;
                }
            }
            State::Unconnected | State::Failed(_) => return Err(Errno::ENOTCONN),
        }
        Ok(())
    }
}
