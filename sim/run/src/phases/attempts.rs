//! Lets the observers of a run see its attempts as one. See [`BusyWaits`].

use crate::record::monitor::ContinueFn;
use squall_history::SimTime;
use squall_machine::{BusyWaits, DeviceEvent, HostId, PacketEvent, Tap, Wire};
use std::sync::{Arc, Mutex};

/// Returns a function that makes a copy of `monitor` for each attempt.
pub(crate) fn share_monitor(monitor: ContinueFn, waits: Arc<BusyWaits>) -> impl Fn() -> ContinueFn {
    let monitor = Arc::new(Mutex::new(monitor));
    move || {
        let (monitor, waits) = (monitor.clone(), waits.clone());
        Box::new(move |history| {
            !waits.is_advancing() || monitor.lock().expect("a panic ends the run")(history)
        })
    }
}

/// A tap that drops the events that an earlier attempt has passed on.
pub(crate) struct NewEvents {
    next: Arc<dyn Tap>,
    waits: Arc<BusyWaits>,
}

impl NewEvents {
    pub(crate) fn before(next: Arc<dyn Tap>, waits: Arc<BusyWaits>) -> Arc<dyn Tap> {
        Arc::new(NewEvents { next, waits })
    }

    fn pass(&self, event: impl FnOnce(&dyn Tap)) {
        if self.waits.is_advancing() {
            event(&*self.next);
        }
    }
}

impl Tap for NewEvents {
    fn wire(&self, wire: Wire<'_>) {
        self.pass(|tap| tap.wire(wire));
    }

    fn packet(&self, at: SimTime, from: HostId, to: HostId, event: PacketEvent<'_>) {
        self.pass(|tap| tap.packet(at, from, to, event));
    }

    fn device(&self, at: SimTime, host: HostId, event: DeviceEvent<'_>) {
        self.pass(|tap| tap.device(at, host, event));
    }

    fn log(&self, at: SimTime, host: HostId, level: &'static str, text: String) {
        self.pass(|tap| tap.log(at, host, level, text));
    }

    fn wants_logs(&self) -> bool {
        self.next.wants_logs()
    }

    fn system_call(&self, at: SimTime, host: HostId, call: &str) {
        self.pass(|tap| tap.system_call(at, host, call));
    }

    fn code(&self, path: &str) {
        self.pass(|tap| tap.code(path));
    }

    fn input(&self, key: &str) {
        self.next.input(key);
    }

    fn wants_system_calls(&self) -> bool {
        self.next.wants_system_calls()
    }
}
