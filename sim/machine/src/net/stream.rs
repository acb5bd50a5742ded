//! A process's network handles: the implementations of `Net`, `Listener` and the byte stream.
//!
//! The handles of a dead process have no effect. Their reads and writes never complete, and
//! dropping them sends nothing.

use super::{
    address::Binding,
    conn::{Body, Keepalive},
    network::{Attempt, Output},
    options::TcpOptions,
};
use crate::{ids::ConnId, machine::State, process::Process};
use spin::MutexGuard;
use squall_env::{Listener, Net};
use squall_history::{SimTime, calls::Side};
use std::{
    future::{Future, poll_fn},
    io,
    net::{IpAddr, SocketAddr},
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    task::{Context, Poll, ready},
    time::Duration,
};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The maximum TCP user timeout. The kernel stores the timeout as an `int` of milliseconds.
const USER_TIMEOUT_MAX: Duration = Duration::from_millis(i32::MAX as u64);

/// Identifies one boot of one host, whatever address that has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProcessId {
    host: usize,
    incarnation: u32,
}

/// The network of a process's host.
#[derive(Clone)]
pub struct SimNet {
    pub(super) process: Arc<Process>,
}

impl SimNet {
    /// Returns the network of the running task's host.
    ///
    /// # Panics
    /// If called outside a simulated process.
    pub fn current() -> SimNet {
        SimNet {
            process: Process::current(),
        }
    }

    /// Returns the host's own address.
    pub fn ip(&self) -> IpAddr {
        self.process.machine().lock().1.net.nics[self.process.host].ip
    }

    /// Returns the process on the host with this address, or `None` if none is running.
    pub fn process_at(&self, ip: IpAddr) -> Option<ProcessId> {
        let machine = self.process.machine();
        let host = machine.lock().1.net.host_of(ip)?;
        let incarnation = machine.incarnation(crate::HostId(host))?;
        Some(ProcessId { host, incarnation })
    }

    /// Declares that this process has completed all its responses, and is about to end.
    pub fn set_drained(&self) {
        let (_, mut state) = self.process.machine().lock();
        state.net.nics[self.process.host].drained_boot = Some(self.process.incarnation);
    }

    /// Returns whether this process has called [`Self::set_drained`].
    pub fn has_drained(&self, process: ProcessId) -> bool {
        let (_, state) = self.process.machine().lock();
        state.net.nics[process.host].drained_boot == Some(process.incarnation)
    }

    /// Returns the address of the host with this name, such as `n1` or `c2`.
    pub fn resolve(&self, name: &str) -> Option<IpAddr> {
        let (_, state) = self.process.machine().lock();
        state
            .net
            .nics
            .iter()
            .find(|nic| nic.label == name)
            .map(|nic| nic.ip)
    }

    /// Returns whether traffic for `ip` stays on this host.
    pub fn is_local(&self, ip: IpAddr) -> bool {
        self.process.machine().lock().1.net.nics[self.process.host].can_bind(ip)
    }

    /// Like [`Net::listen`], but `binding` can restrict `[::]` to IPv6.
    ///
    /// # Errors
    /// `AddrNotAvailable` if the address is not the host's, or `AddrInUse`.
    pub fn listen_on(&self, binding: Binding) -> io::Result<SimListener> {
        self.bind_listener(binding, false)
    }

    /// Like [`listen_on`](Self::listen_on), but a wildcard and a specific address may share a port,
    /// as with `SO_REUSEPORT`. A connection goes to the listener with the more specific address.
    ///
    /// # Errors
    /// `AddrNotAvailable` if the address is not the host's, or `AddrInUse` if a listener has exactly
    /// this address.
    pub fn listen_overlapping(&self, binding: Binding) -> io::Result<SimListener> {
        self.bind_listener(binding, true)
    }

    fn bind_listener(&self, binding: Binding, may_overlap: bool) -> io::Result<SimListener> {
        if !self.process.is_alive() {
            return Err(io::Error::other("the process is dead"));
        }
        let (host, incarnation) = (self.process.host, self.process.incarnation);
        let (_, mut state) = self.process.machine().lock();
        Ok(SimListener {
            addr: state
                .traffic()
                .listen(host, incarnation, binding, may_overlap)?,
            process: self.process.clone(),
            next_waiter: AtomicU64::new(POLLING_WAITER + 1),
        })
    }

    /// Like [`Net::connect`], but from the local address `bound` if there is one. The caller must
    /// have checked that the address is the host's, and that its port is not 0.
    pub fn connect_from(
        &self,
        bound: Option<SocketAddr>,
        remote: SocketAddr,
    ) -> impl Future<Output = io::Result<SimStream>> + Send + use<> {
        self.process.boot.contacts.note_send(remote.ip(), &[]);
        ConnectFuture {
            process: self.process.clone(),
            bound,
            remote,
            id: None,
        }
    }

    /// Like [`connect_from`](Self::connect_from), but with `options`, and the attempt starts now.
    /// Also returns the local address, unless the process is dead. Port 0 in `bound` selects a free
    /// port. A handshake within the host takes no time.
    pub fn start_connect(
        &self,
        bound: Option<SocketAddr>,
        remote: SocketAddr,
        options: TcpOptions,
    ) -> (
        Option<SocketAddr>,
        impl Future<Output = io::Result<SimStream>> + Send + use<>,
    ) {
        let process = self.process.clone();
        process.boot.contacts.note_connect(remote.ip());
        let started = process.is_alive().then(|| {
            let (now, mut state) = process.machine().lock();
            let mut traffic = state.traffic();
            let id = traffic.connect(
                now,
                process.host,
                process.incarnation,
                bound,
                remote,
                options,
            );
            traffic.finish_local_handshake(now, id);
            (id, traffic.net.connecting[&id].local)
        });
        let (id, local) = started.unzip();
        (
            local,
            ConnectFuture {
                process,
                bound,
                remote,
                id,
            },
        )
    }
}

impl Net for SimNet {
    type Stream = SimStream;
    type Listener = SimListener;

    async fn listen(&self, addr: SocketAddr) -> io::Result<SimListener> {
        if !self.process.is_alive() {
            return std::future::pending().await;
        }
        self.listen_on(Binding::new(addr, false))
    }

    fn connect(&self, remote: SocketAddr) -> impl Future<Output = io::Result<SimStream>> + Send {
        self.connect_from(None, remote)
    }

    fn set_user_timeout(stream: &SimStream, timeout: Option<Duration>) -> io::Result<()> {
        stream.set_user_timeout(timeout);
        Ok(())
    }
}

struct ConnectFuture {
    process: Arc<Process>,
    bound: Option<SocketAddr>,
    remote: SocketAddr,
    id: Option<ConnId>,
}

impl Future for ConnectFuture {
    type Output = io::Result<SimStream>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let this = &mut *self;
        if !this.process.is_alive() {
            return Poll::Pending;
        }
        let (now, mut state) = this.process.machine().lock();
        let id = match this.id {
            Some(id) => id,
            None => *this.id.insert(state.traffic().connect(
                now,
                this.process.host,
                this.process.incarnation,
                this.bound,
                this.remote,
                TcpOptions::default(),
            )),
        };
        let Some(connecting) = state.net.connecting.get_mut(&id) else {
            return Poll::Pending;
        };
        match connecting.attempt {
            Attempt::Waiting => {
                connecting.waker = Some(cx.waker().clone());
                Poll::Pending
            }
            Attempt::Established => {
                this.id = None;
                let (local, peer) = (connecting.local, connecting.remote);
                state.net.connecting.remove(&id);
                if let Some(conn) = state.net.conns.get_mut(id) {
                    conn.ends[0].is_owned = true;
                }
                Poll::Ready(Ok(SimStream {
                    process: this.process.clone(),
                    id,
                    end: 0,
                    is_announced: false,
                    local,
                    peer,
                }))
            }
            Attempt::Failed(kind) => {
                let contacts = &this.process.boot.contacts;
                Poll::Ready(Err(contacts.note_error(this.remote.ip(), kind)))
            }
        }
    }
}

impl Drop for ConnectFuture {
    fn drop(&mut self) {
        if let Some(id) = self.id
            && self.process.is_alive()
        {
            let (now, mut state) = self.process.machine().lock();
            state.traffic().connect_dropped(now, id);
        }
    }
}

/// A listening socket of a process.
pub struct SimListener {
    pub(super) process: Arc<Process>,
    pub(super) addr: SocketAddr,
    next_waiter: AtomicU64,
}

/// The key under which [`SimListener::poll_accept`] stores its caller's waker in the listener's
/// table of waiting tasks. All callers share this key.
pub(super) const POLLING_WAITER: u64 = 0;

/// The registration of a task that waits in [`SimListener::accept_shared`]. Dropping it removes the
/// task's waker.
struct Waiter<'l>(&'l SimListener, u64);

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        let Waiter(listener, number) = *self;
        if listener.process.is_alive() {
            let (_, mut state) = listener.process.machine().lock();
            if let Some(listening) = state
                .net
                .listening
                .bound_to(listener.process.host, listener.addr)
            {
                listening.waiters.remove(&number);
            }
        }
    }
}

impl Listener for SimListener {
    type Stream = SimStream;

    fn local_addr(&self) -> SocketAddr {
        self.addr
    }

    async fn accept(&mut self) -> io::Result<(SimStream, SocketAddr)> {
        poll_fn(|cx| self.poll_accept(cx)).await
    }
}

impl SimListener {
    /// Replaces the listener's settings.
    pub fn set_options(&self, options: TcpOptions) {
        if self.process.is_alive() {
            let (_, mut state) = self.process.machine().lock();
            if let Some(listening) = state.net.listening.bound_to(self.process.host, self.addr) {
                listening.options = options;
            }
        }
    }

    /// Accepts the next connection. Any number of tasks may wait here at once.
    ///
    /// # Errors
    /// Never fails. The `Result` matches the signature of a real listener.
    pub async fn accept_shared(&self) -> io::Result<(SimStream, SocketAddr)> {
        let waiter = Waiter(self, self.next_waiter.fetch_add(1, Ordering::Relaxed));
        poll_fn(|cx| self.poll_accept_as(waiter.1, cx)).await
    }

    /// Polls for the next connection and its peer's address. As in tokio, only the most recent
    /// caller is woken.
    ///
    /// # Errors
    /// Never fails. The `Result` matches the signature of a real listener.
    pub fn poll_accept(&self, cx: &mut Context<'_>) -> Poll<io::Result<(SimStream, SocketAddr)>> {
        self.poll_accept_as(POLLING_WAITER, cx)
    }

    fn poll_accept_as(
        &self,
        waiter: u64,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<(SimStream, SocketAddr)>> {
        if !self.process.is_alive() {
            return Poll::Pending;
        }
        let (_, mut state) = self.process.machine().lock();
        let net = &mut state.net;
        let Some(listening) = net.listening.bound_to(self.process.host, self.addr) else {
            return Poll::Pending;
        };
        let Some(id) = listening.ready.pop_front() else {
            listening.waiters.insert(waiter, cx.waker().clone());
            return Poll::Pending;
        };
        let addrs = net.conns.get_mut(id).map_or([self.addr; 2], |conn| {
            conn.ends[1].is_owned = true;
            [conn.ends[1].addr, conn.ends[0].addr]
        });
        // An IPv6 socket reports IPv4 addresses in their mapped form.
        let [local, peer] = addrs.map(|addr| match addr.ip() {
            IpAddr::V4(ip) if self.addr.is_ipv6() => {
                SocketAddr::new(ip.to_ipv6_mapped().into(), addr.port())
            }
            IpAddr::V4(_) | IpAddr::V6(_) => addr,
        });
        Poll::Ready(Ok((
            SimStream {
                process: self.process.clone(),
                id,
                end: 1,
                is_announced: false,
                local,
                peer,
            },
            peer,
        )))
    }
}

impl Drop for SimListener {
    fn drop(&mut self) {
        if self.process.is_alive() {
            let (now, mut state) = self.process.machine().lock();
            state.traffic().unlisten(now, self.process.host, self.addr);
        }
    }
}

/// One end of a connection.
pub struct SimStream {
    pub(super) process: Arc<Process>,
    pub(super) id: ConnId,
    pub(super) end: usize,
    local: SocketAddr,
    peer: SocketAddr,
    /// True if the start of the next write has been reported.
    is_announced: bool,
}

impl SimStream {
    /// Returns the address of this end.
    pub fn local_addr(&self) -> SocketAddr {
        self.local
    }

    /// Returns the addresses of this end and of its peer.
    ///
    /// # Errors
    /// `NotConnected`, once the connection has been reset or has timed out.
    pub fn addrs(&self) -> io::Result<(SocketAddr, SocketAddr)> {
        let (_, state) = self.process.machine().lock();
        let is_connected = state
            .net
            .conns
            .get(self.id)
            .is_some_and(|conn| conn.ends[self.end].error.is_none());
        if is_connected {
            Ok((self.local, self.peer))
        } else {
            Err(io::ErrorKind::NotConnected.into())
        }
    }

    /// Replaces the settings of this end. Removing the cork sends the data that it held back.
    pub fn set_options(&self, options: TcpOptions) {
        if let Some((now, mut state)) = self.live()
            && let Some(conn) = state.net.conns.get_mut(self.id)
        {
            let was_corked = conn.ends[self.end].options.is_corked;
            conn.set_options(self.end, options);
            if was_corked && !options.is_corked {
                state.traffic().uncork(now, self.id, self.end);
            }
        }
    }

    /// Sends the data that waits to fill a packet.
    pub fn push(&self) {
        if let Some((now, mut state)) = self.live() {
            state.traffic().uncork(now, self.id, self.end);
        }
    }

    /// Sets whether the following writes wait to fill a packet, like `MSG_MORE`.
    pub fn set_has_more(&self, has_more: bool) {
        if let Some((_, mut state)) = self.live()
            && let Some(conn) = state.net.conns.get_mut(self.id)
        {
            conn.ends[self.end].has_more = has_more;
        }
    }

    /// Sets how long sent data may stay unacknowledged before the connection fails with `TimedOut`,
    /// like `TCP_USER_TIMEOUT`. `None` or zero restores the default,
    /// [`RETRANSMIT_TIMEOUT`](crate::RETRANSMIT_TIMEOUT).
    pub fn set_user_timeout(&self, timeout: Option<Duration>) {
        let Some((_, mut state)) = self.live() else {
            return;
        };
        if let Some(conn) = state.net.conns.get_mut(self.id) {
            conn.ends[self.end].user_timeout = timeout
                .filter(|timeout| !timeout.is_zero())
                .map(|timeout| timeout.min(USER_TIMEOUT_MAX));
        }
    }

    /// Enables TCP keepalive with these settings, or disables it.
    ///
    /// # Errors
    /// `InvalidInput` if a setting is outside the range that Linux accepts: 1 to 32,767 seconds,
    /// and 1 to 127 retries.
    pub fn set_keepalive(&self, settings: Option<Keepalive>) -> io::Result<()> {
        if let Some(Keepalive {
            idle,
            interval,
            retries,
        }) = settings
            && !([idle, interval]
                .iter()
                .all(|time| (1..=32_767).contains(&time.as_secs()))
                && (1..=127).contains(&retries))
        {
            let message = format!(
                "keepalive needs times of 1 to 32767 s and 1 to 127 retries, found {idle:?}, \
                 {interval:?} and {retries}"
            );
            return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
        }
        if let Some((now, mut state)) = self.live() {
            state
                .traffic()
                .set_keepalive(now, self.id, self.end, settings);
        }
        Ok(())
    }

    /// Locks the machine's state, or returns `None` if the process is dead.
    #[inline(always)]
    pub(super) fn live(&self) -> Option<(SimTime, MutexGuard<'_, State>)> {
        self.process
            .is_alive()
            .then(|| self.process.machine().lock())
    }

    /// Notes that a call fails with `kind`, and returns that error.
    #[cold]
    pub(super) fn failure(&self, kind: io::ErrorKind) -> io::Error {
        self.process.boot.contacts.note_error(self.peer.ip(), kind)
    }

    /// Returns whether the process at the other end has exited or been killed.
    pub fn has_peer_ended(&self) -> bool {
        let peer = self.live().and_then(|(_, state)| {
            let peer = &state.net.conns.get(self.id)?.ends[1 - self.end];
            Some((crate::HostId(peer.host), peer.incarnation))
        });
        peer.is_some_and(|(host, boot)| self.process.machine().incarnation(host) != Some(boot))
    }

    /// Returns whether a write would accept at least one byte now.
    pub fn can_send(&self) -> bool {
        let (_, state) = self.process.machine().lock();
        let end = state
            .net
            .conns
            .get(self.id)
            .map(|conn| &conn.ends[self.end]);
        end.is_some_and(|end| end.error.is_none() && !end.is_shut_down && end.send_capacity() > 0)
    }

    /// Writes, and reports the call if it is observed.
    fn write(
        &mut self,
        cx: &mut Context<'_>,
        len: usize,
        copy: impl FnOnce(&mut Vec<u8>, usize),
    ) -> Poll<io::Result<usize>> {
        let counts = self.process.handles_report_calls() && len > 0 && self.can_send();
        let Some(call) = counts
            .then(|| self.process.send_call(self.peer.ip()))
            .flatten()
        else {
            return self.write_now(cx, len, copy);
        };
        ready!(self.process.poll_released(cx));
        if !std::mem::replace(&mut self.is_announced, true) {
            self.process.report_call(Side::Before, &call);
            ready!(self.process.poll_released(cx));
        }
        self.is_announced = false;
        let written = self.write_now(cx, len, copy);
        self.process.report_call(Side::After, &call);
        written
    }

    fn write_now(
        &self,
        cx: &mut Context<'_>,
        len: usize,
        copy: impl FnOnce(&mut Vec<u8>, usize),
    ) -> Poll<io::Result<usize>> {
        let Some((now, mut state)) = self.live() else {
            return Poll::Pending;
        };
        state.assert_running(self.process.host, self.process.incarnation);
        let Some(conn) = state.net.conns.get_mut(self.id) else {
            return Poll::Ready(Err(self.failure(io::ErrorKind::ConnectionReset)));
        };
        let this = &mut conn.ends[self.end];
        // On Linux, a reset that follows the peer's FIN is reported as `BrokenPipe`.
        if let Some(error) = this
            .take_error()
            .filter(|error| !(this.fin_received && *error == io::ErrorKind::ConnectionReset))
        {
            return Poll::Ready(Err(self.failure(error)));
        }
        if this.error.is_some() || this.is_shut_down {
            return Poll::Ready(Err(self.failure(io::ErrorKind::BrokenPipe)));
        }
        let n = len.min(this.send_capacity());
        if n == 0 && len > 0 {
            this.writer = Some(cx.waker().clone());
            return Poll::Pending;
        }
        let mut bytes = Vec::with_capacity(n);
        copy(&mut bytes, n);
        if n > 0 {
            self.process.boot.contacts.note_send(self.peer.ip(), &bytes);
        }
        let is_corked = this.is_corked() || !this.corked.is_empty();
        let peer = crate::HostId(conn.ends[1 - self.end].host);
        let messages = (n > 0 && conn.relay.is_some())
            .then(|| state.net.relay_write(now, self.id, self.end, &bytes));
        if is_corked {
            bytes = state.traffic().cork(now, self.id, self.end, &bytes);
        }
        if !bytes.is_empty() {
            state.traffic().output(
                now,
                self.process.host,
                self.id,
                self.end,
                Output::Send(Body::Data(bytes)),
            );
        }
        drop(state);
        if let Some(names) = messages {
            self.process.report_messages(peer, self.end == 1, &names);
        }
        Poll::Ready(Ok(n))
    }
}

impl AsyncRead for SimStream {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Some((now, mut state)) = self.live() else {
            return Poll::Pending;
        };
        state.assert_running(self.process.host, self.process.incarnation);
        let Some(conn) = state.net.conns.get_mut(self.id) else {
            return Poll::Ready(Err(self.failure(io::ErrorKind::ConnectionReset)));
        };
        let this = &mut conn.ends[self.end];
        let mut read = 0;
        while buf.remaining() > 0
            && let Some(chunk) = this.inbox.front()
        {
            let rest = &chunk[this.consumed..];
            let n = rest.len().min(buf.remaining());
            buf.put_slice(&rest[..n]);
            read += n;
            this.consumed += n;
            if this.consumed == chunk.len() {
                this.inbox.pop_front();
                this.consumed = 0;
            }
        }
        if read > 0 {
            self.process.boot.contacts.note_read(self.peer.ip());
            let peer = conn.ends[1 - self.end].host;
            if peer != self.process.host
                && self
                    .process
                    .machine()
                    .node_of(crate::HostId(peer))
                    .is_some()
            {
                self.process
                    .boot
                    .contacts
                    .note_peer_read(state.net.since_epoch(now));
            }
            state
                .traffic()
                .window_opens(now, self.id, 1 - self.end, read);
            return Poll::Ready(Ok(()));
        }
        if buf.remaining() == 0 {
            return Poll::Ready(Ok(()));
        }
        if this.fin_received {
            let peer = &conn.ends[1 - self.end];
            let (host, boot) = (crate::HostId(peer.host), peer.incarnation);
            drop(state);
            let is_alive = self.process.machine().incarnation(host) == Some(boot);
            self.process
                .boot
                .contacts
                .note_close(self.peer.ip(), is_alive);
            return Poll::Ready(Ok(()));
        }
        // As on Linux, data that arrived before a reset can be read before the error is returned.
        if this.error.is_some() {
            return Poll::Ready(
                this.take_error()
                    .map_or(Ok(()), |error| Err(self.failure(error))),
            );
        }
        if !this
            .reader
            .as_ref()
            .is_some_and(|reader| reader.will_wake(cx.waker()))
        {
            this.reader = Some(cx.waker().clone());
        }
        Poll::Pending
    }
}

impl AsyncWrite for SimStream {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        data: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.get_mut().write(cx, data.len(), |bytes, n| {
            bytes.extend_from_slice(&data[..n])
        })
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let len = parts.iter().map(|p| p.len()).sum();
        self.get_mut().write(cx, len, |bytes, mut n| {
            for part in parts {
                let take = part.len().min(n);
                bytes.extend_from_slice(&part[..take]);
                n -= take;
            }
        })
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Some((now, mut state)) = self.live() else {
            return Poll::Pending;
        };
        if let Some(conn) = state.net.conns.get_mut(self.id)
            && conn.ends[self.end].error.is_none()
            && !std::mem::replace(&mut conn.ends[self.end].is_shut_down, true)
        {
            state.traffic().output(
                now,
                self.process.host,
                self.id,
                self.end,
                Output::Send(Body::Fin),
            );
        }
        Poll::Ready(Ok(()))
    }
}

impl Drop for SimStream {
    fn drop(&mut self) {
        if self.process.is_alive() {
            let (now, mut state) = self.process.machine().lock();
            state
                .traffic()
                .output(now, self.process.host, self.id, self.end, Output::Close);
        }
    }
}
