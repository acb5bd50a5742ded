//! Hides a period from a client host by freezing it, or cuts it off from the other hosts.

use crate::{
    boot::HostEvent,
    ids::HostId,
    machine::{Machine, State},
    net::{Countdown, CutOff},
};
use squall_history::SimTime;

impl Machine {
    /// Stops the process of a host together with its clocks and timers. Its kernel still receives
    /// data. Freezes are counted, so each needs its own [`Machine::thaw_host`].
    pub fn freeze_host(&self, host: HostId) {
        let (now, mut state) = self.lock();
        state.hosts[host.0].freezes += 1;
        self.update_freeze(&mut state, now, host);
    }

    /// Reverts one [`Machine::freeze_host`]. The wall clock is then behind by the frozen time.
    pub fn thaw_host(&self, host: HostId) {
        let (now, mut state) = self.lock();
        let entry = &mut state.hosts[host.0];
        assert!(
            entry.freezes > 0,
            "cannot thaw {}: it is not frozen",
            entry.label
        );
        entry.freezes -= 1;
        self.update_freeze(&mut state, now, host);
    }

    fn update_freeze(&self, state: &mut State, now: SimTime, id: HostId) {
        let host = &mut state.hosts[id.0];
        host.clock.set_stopped(now, host.freezes > 0);
        state.timers.rearm(&mut state.queue, &host.clock, now, id.0);
        match &host.boot {
            Some(boot) if host.freezes > 0 => self.madsim.pause(boot.node.id()),
            Some(boot) if host.pauses == 0 => self.madsim.resume(boot.node.id()),
            _ => {}
        }
    }

    /// Freezes a host once it has received `count` more responses, before it can read the last one,
    /// and then calls `on_frozen`. While the host has a connection that it has not used yet, this
    /// waits for some further responses.
    pub fn freeze_after_responses(
        &self,
        host: HostId,
        count: u64,
        on_frozen: impl FnOnce() + Send + 'static,
    ) {
        self.lock().1.net.gate.countdown = Some(Countdown {
            host: host.0,
            target: count,
            received: 0,
            is_due: false,
            on_due: Box::new(on_frozen),
        });
    }

    /// Cancels [`Machine::freeze_after_responses`]. Returns false if it is too late for that.
    pub fn cancel_freeze(&self) -> bool {
        self.lock().1.net.gate.countdown.take().is_some()
    }

    /// Freezes the host whose awaited responses have arrived, if there is one.
    #[inline]
    pub(crate) fn freeze_if_due(&self, state: &mut State, now: SimTime) {
        if let Some(countdown) = state.net.gate.countdown.take_if(|it| it.is_due) {
            state.hosts[countdown.host].freezes += 1;
            self.update_freeze(state, now, HostId(countdown.host));
            (countdown.on_due)();
        }
    }

    /// Advances a host's wall clock by the time that it has lost in freezes. Returns false, and does
    /// nothing, while the host is frozen.
    pub fn restore_wall_clock(&self, host: HostId) -> bool {
        let (_, mut state) = self.lock();
        let entry = &mut state.hosts[host.0];
        let is_restored = entry.clock.catch_up();
        assert!(
            is_restored == (entry.freezes == 0),
            "{} has {} freezes, but its clocks are {}",
            entry.label,
            entry.freezes,
            if is_restored { "running" } else { "stopped" }
        );
        drop(state);
        if is_restored {
            self.notify(host, HostEvent::AfterClockChange);
        }
        is_restored
    }

    /// Returns whether a host waits for a connection or a response from another host.
    pub fn awaits_response(&self, host: HostId) -> bool {
        self.lock().1.net.awaits_response(host.0)
    }

    /// Ends the connections of `host` with the hosts that `is_selected` accepts, and returns their
    /// number. `host` finds an idle one closed by its peer, and any other one reset.
    pub fn close_connections(&self, host: HostId, is_selected: impl Fn(HostId) -> bool) -> usize {
        let (now, mut state) = self.lock();
        (state.traffic()).close_connections(now, host.0, |peer| is_selected(HostId(peer)))
    }

    /// Disrupts a host's traffic until [`Machine::end_cut_off`] is called with the same `id`.
    pub fn cut_off(&self, id: usize, cut_off: CutOff) {
        let (now, mut state) = self.lock();
        state.traffic().cut_off(now, id, cut_off);
    }

    /// Returns whether a [`Machine::cut_off`] still waits for the data with which it begins.
    pub fn is_cut_off_pending(&self, id: usize) -> bool {
        let (_, state) = self.lock();
        let cut_off = state.net.gate.cut_offs.get(&id);
        cut_off.is_some_and(|it| it.awaits_data)
    }

    /// Reverts [`Machine::cut_off`].
    pub fn end_cut_off(&self, id: usize) {
        let (now, mut state) = self.lock();
        state.traffic().end_cut_off(now, id);
    }
}
