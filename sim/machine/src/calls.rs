//! Reports the calls of nodes, and holds a node at a call while faults are applied.

use crate::{
    call_state::CallObserver, ids::HostId, machine::Machine, net::is_broadcast, process::Process,
};
use squall_history::{
    ClientId, NodeId, OWN_SERVER, Party,
    calls::{NodeCall, Side},
};
use std::{
    future::poll_fn,
    net::IpAddr,
    sync::{Arc, atomic::Ordering::Relaxed},
    task::{Context, Poll, Waker},
};

impl Machine {
    fn party_on(&self, host: HostId) -> Party {
        host.node(self.config.nodes)
            .map_or_else(|client| Party::Client(ClientId(client)), Party::Node)
    }

    /// Reports all further calls to `observer`.
    ///
    /// # Panics
    /// If the machine already has one.
    pub fn observe_calls(&self, observer: Arc<dyn CallObserver>) {
        let is_first = self.call_observer.set(observer).is_ok();
        assert!(is_first, "a machine has only one observer of calls");
    }

    /// Lets the process on a host continue, if it is held at a call.
    pub fn release(&self, host: HostId) {
        let boot = self.lock().1.hosts[host.0].boot.clone();
        if let Some(boot) = boot.filter(|boot| boot.call_wait.is_active.swap(false, Relaxed)) {
            let waiters = std::mem::take(&mut *boot.call_wait.waiters.lock());
            waiters.into_iter().for_each(Waker::wake);
            self.resume(host);
        }
    }

    /// Makes all creations, renames and removals on a host's disk durable.
    pub fn commit_names(&self, host: HostId) {
        self.finish_blocking_syncs(host);
        self.lock().1.hosts[host.0].disk.commit_names();
    }

    /// Makes all further random choices of a host's disk depend on `label`.
    pub fn reseed_disk(&self, host: HostId, label: &str) {
        let streams = ["disk", "disk faults"].map(|it| {
            squall_history::stream(self.config.world_seed, &format!("{it} after {label}"))
        });
        self.lock().1.hosts[host.0].disk.reseed(streams);
    }

    /// Returns the paths of a host's files whose contents a power loss could change.
    pub fn files_at_risk(&self, host: HostId) -> Vec<String> {
        self.lock().1.hosts[host.0].disk.files_at_risk()
    }
}

impl Process {
    /// Returns whether this is a node whose calls are observed.
    #[inline]
    pub fn reports_calls(&self) -> bool {
        let machine = self.machine();
        machine.call_observer.get().is_some() && machine.node_of(HostId(self.host)).is_some()
    }

    /// Returns whether this host's commands are treated as a service.
    #[inline]
    pub fn may_run_own_server(&self) -> bool {
        self.machine().serving_host.get() == Some(&HostId(self.host))
    }

    /// Returns the node under which this host's calls are reported.
    fn caller(&self) -> Option<NodeId> {
        let node = self.machine().node_of(HostId(self.host));
        node.or_else(|| self.may_run_own_server().then_some(OWN_SERVER))
    }

    /// Like [`Process::reports_calls`], but false if a supervisor does the reporting.
    #[inline]
    pub(crate) fn handles_report_calls(&self) -> bool {
        let observer = self.machine().call_observer.get();
        observer.is_some_and(|it| !it.is_supervised()) && self.reports_calls()
    }

    /// Counts a system call of one of this host's programs.
    #[inline]
    pub fn count_system_call(&self) {
        let machine = self.machine();
        let is_node = machine.node_of(HostId(self.host)).is_some();
        machine.progress.work.add(1, is_node, || machine.elapsed());
        if let Some(observer) = machine.call_observer.get() {
            observer.count_system_call();
        }
    }

    /// Counts the work of reading or writing `len` bytes.
    #[inline]
    pub fn count_transfer(&self, len: usize) {
        let machine = self.machine();
        let units = machine.progress.work.units_of_transfer(len as u64);
        if units > 0 {
            let is_node = machine.node_of(HostId(self.host)).is_some();
            (machine.progress.work).add_transfer(units, is_node, || machine.elapsed());
        }
    }

    /// Describes a send to `ip`, unless it reaches no other host.
    pub fn send_call(&self, ip: IpAddr) -> Option<NodeCall> {
        let (machine, ip) = (self.machine(), ip.to_canonical());
        if ip.is_multicast() || is_broadcast(ip) {
            return Some(NodeCall::Send(None));
        }
        let host = machine
            .lock()
            .1
            .net
            .host_of(ip)
            .filter(|host| *host != self.host)?;
        Some(match HostId(host).node(machine.config.nodes) {
            Ok(node) => NodeCall::Send(Some(node)),
            Err(client) => NodeCall::Reply(ClientId(client)),
        })
    }

    /// Reports one side of a call. The process may then be [held](Self::is_held).
    pub fn report_call(&self, side: Side, call: &NodeCall) {
        if let Some(observer) = self.machine().call_observer.get()
            && let Some(node) = self.caller()
            && self.is_alive()
            && observer.observe(node, side, call)
        {
            self.begin_call_wait();
        }
    }

    /// Returns the time for which the calling thread must wait before it reports `call`.
    pub fn delay_before(&self, call: &NodeCall) -> Option<std::time::Duration> {
        let observer = self.machine().call_observer.get()?;
        observer.delay(self.caller()?, call)
    }

    /// Reports that a program has reached an assertion. The process may then be [held](Self::is_held).
    pub fn report_reached(&self, message: &str) {
        let machine = self.machine();
        let host = machine.party_on(HostId(self.host));
        if self.is_alive()
            && machine
                .call_observer
                .get()
                .is_some_and(|it| it.reach(host, message))
        {
            self.begin_call_wait();
        }
    }

    /// Reports the messages to `peer` that a write has completed. A node may then be
    /// [held](Self::is_held).
    #[cold]
    pub(crate) fn report_messages(&self, peer: HostId, is_response: bool, names: &[Arc<str>]) {
        let machine = self.machine();
        let Some(observer) = machine.call_observer.get() else {
            return;
        };
        let link = (machine.party_on(HostId(self.host)), machine.party_on(peer));
        for name in names {
            let call = NodeCall::Message {
                link,
                is_response,
                name: name.to_string(),
            };
            match link {
                (Party::Client(_), Party::Node(node)) => {
                    _ = observer.observe(node, Side::After, &call)
                }
                _ => self.report_call(Side::After, &call),
            }
        }
    }

    fn begin_call_wait(&self) {
        if !self.boot.call_wait.is_active.swap(true, Relaxed) {
            self.machine().finish_blocking_syncs(HostId(self.host));
            self.machine().suspend(HostId(self.host));
        }
    }

    /// Reports one side of a call, if there is one, and waits for the faults that it triggers.
    pub(crate) async fn pass_call(&self, side: Side, call: Option<&NodeCall>) {
        if let Some(call) = call {
            poll_fn(|cx| self.poll_released(cx)).await;
            self.report_call(side, call);
            poll_fn(|cx| self.poll_released(cx)).await;
        }
    }

    /// Returns whether the process waits for the faults of a call. Its running task must then
    /// yield, and no other is polled.
    #[inline]
    pub fn is_held(&self) -> bool {
        self.boot.call_wait.is_active.load(Relaxed)
    }

    /// Completes once the process is not [held](Self::is_held).
    #[inline]
    pub fn poll_released(&self, cx: &Context<'_>) -> Poll<()> {
        if !self.is_held() {
            return Poll::Ready(());
        }
        self.boot.call_wait.waiters.lock().push(cx.waker().clone());
        Poll::Pending
    }
}
