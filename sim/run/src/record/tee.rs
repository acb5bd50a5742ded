//! Lets a run observe the network and the devices in addition to the caller's tap.

use squall_history::SimTime;
use squall_machine::{DeviceEvent, HostId, PacketEvent, Tap, Wire};
use std::sync::Arc;

/// Returns a tap that passes their events to `own`, and then all events to `next`.
pub(crate) fn tee(own: Arc<dyn Tap>, next: Option<Arc<dyn Tap>>) -> Arc<dyn Tap> {
    match next {
        Some(next) => Arc::new(Tee { own, next }),
        None => own,
    }
}

struct Tee {
    own: Arc<dyn Tap>,
    next: Arc<dyn Tap>,
}

impl Tap for Tee {
    fn wire(&self, wire: Wire<'_>) {
        self.own.wire(wire);
        self.next.wire(wire);
    }

    fn packet(&self, at: SimTime, from: HostId, to: HostId, event: PacketEvent<'_>) {
        self.own.packet(at, from, to, event);
        self.next.packet(at, from, to, event);
    }

    fn device(&self, at: SimTime, host: HostId, what: DeviceEvent<'_>) {
        self.own.device(at, host, what);
        self.next.device(at, host, what);
    }

    fn log(&self, at: SimTime, host: HostId, level: &'static str, text: String) {
        self.next.log(at, host, level, text);
    }

    fn system_call(&self, at: SimTime, host: HostId, call: &str) {
        self.next.system_call(at, host, call);
    }

    fn code(&self, path: &str) {
        self.next.code(path);
    }

    fn input(&self, key: &str) {
        self.next.input(key);
    }

    fn wants_system_calls(&self) -> bool {
        self.next.wants_system_calls()
    }

    fn wants_logs(&self) -> bool {
        self.next.wants_logs()
    }
}
