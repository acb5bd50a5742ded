//! Records the setup phase of a template, so that a clone's run can be saved like one from scratch.
//!
//! A [`SetupRecorder`] keeps everything in memory, of which each clone gets its own copy. Most clones
//! [stop](SetupRecorder::stop) it. One that [resumes](SetupRecorder::resume) it sends a
//! [`CloneRecording`] to the original process.

mod portable;

pub use portable::CloneRecording;

use crate::{
    membership::node_hosts,
    record::{
        binary_recorder::{BinaryRecorder, BinaryTap},
        disk_survey::DiskSurvey,
        trace::Trace,
    },
};
use squall_history::SimTime;
use squall_machine::{DeviceEvent, HostId, PacketEvent, StackLog, Tap, Wire, WireEvent};
use squall_scenario::Plan;
use squall_wire::Schema;
use std::sync::{
    Arc, OnceLock,
    atomic::{AtomicUsize, Ordering::Relaxed},
};

/// The approximate bytes of traffic above which a setup phase is not traced.
const TRACE_MAX: usize = 32 << 20;

/// The approximate bytes that a trace needs for an event, besides its data.
const EVENT_SIZE: usize = 128;

/// The recorder of a template and its clones.
pub struct SetupRecorder {
    pub(crate) binaries: Arc<BinaryRecorder>,
    pub(crate) disks: Arc<DiskSurvey>,
    setup: BinaryTap,
    /// The traffic of the setup phase. A connection can be decoded only from its start.
    trace: Trace,
    trace_size: AtomicUsize,
    /// In a clone, what it records.
    clone: OnceLock<Option<CloneTaps>>,
}

struct CloneTaps {
    binaries: BinaryTap,
    trace: Option<Arc<Trace>>,
}

impl SetupRecorder {
    /// Creates the recorder for the setup phase of `plan`.
    pub fn new(plan: &Plan, pack: &dyn crate::pack::Pack) -> SetupRecorder {
        let (binaries, nodes) = (Arc::new(BinaryRecorder::in_memory()), node_hosts(plan));
        SetupRecorder {
            setup: BinaryTap {
                recorder: binaries.clone(),
                nodes,
                command_host: None,
                next: None,
            },
            binaries,
            disks: Arc::default(),
            trace: Trace::new(SimTime(0), SimTime::MAX, nodes, pack.secrets()),
            trace_size: AtomicUsize::new(0),
            clone: OnceLock::new(),
        }
    }

    /// Makes this clone record nothing. Call it on the simulation's thread.
    pub fn stop(&self) {
        _ = self.clone.set(None);
        StackLog::end();
    }

    /// Makes this clone record its run of `plan`, and the messages in `window`.
    pub fn resume(&self, plan: &Plan, window: Option<(SimTime, SimTime)>) {
        let window = window.filter(|_| self.trace_size.load(Relaxed) <= TRACE_MAX);
        let trace = window.map(|(from, to)| Arc::new(self.trace.narrow(from, to)));
        let binaries = BinaryTap {
            recorder: self.binaries.clone(),
            nodes: self.setup.nodes,
            command_host: plan.command_host(),
            next: trace.clone().map(|it| it as Arc<dyn Tap>),
        };
        _ = self.clone.set(Some(CloneTaps { binaries, trace }));
    }

    /// Returns what this clone has recorded, if it has resumed.
    pub fn finish(&self, schema: Option<&Schema>) -> Option<CloneRecording> {
        let traffic = self.clone.get()?.as_ref()?.trace.as_ref();
        Some(CloneRecording::new(
            self.binaries.export()?,
            self.disks.lost_operations(),
            traffic.map(|it| it.take(schema)),
        ))
    }

    fn binaries(&self) -> Option<&BinaryTap> {
        match self.clone.get() {
            None => Some(&self.setup),
            Some(clone) => clone.as_ref().map(|it| &it.binaries),
        }
    }

    /// Returns the tap for an event of a trace with `len` bytes of data.
    fn tracer(&self, len: usize) -> Option<&dyn Tap> {
        if let Some(clone) = self.clone.get() {
            return Some(&**clone.as_ref()?.trace.as_ref()?);
        }
        let size = self.trace_size.fetch_add(len + EVENT_SIZE, Relaxed);
        (size <= TRACE_MAX).then_some(&self.trace)
    }
}

impl Tap for SetupRecorder {
    fn wire(&self, wire: Wire<'_>) {
        let len = match wire.what {
            WireEvent::Sent(bytes) => bytes.len(),
            _ => 0,
        };
        if let Some(tracer) = self.tracer(len) {
            tracer.wire(wire);
        }
    }

    fn packet(&self, at: SimTime, from: HostId, to: HostId, event: PacketEvent<'_>) {
        if let Some(tracer) = self.tracer(0) {
            tracer.packet(at, from, to, event);
        }
    }

    fn device(&self, at: SimTime, host: HostId, event: DeviceEvent<'_>) {
        if let Some(tracer) = self.tracer(0) {
            tracer.device(at, host, event);
        }
    }

    fn log(&self, at: SimTime, host: HostId, level: &'static str, text: String) {
        // A clone's own tap passes the line on to its trace.
        if self.clone.get().is_none()
            && let Some(tracer) = self.tracer(text.len())
        {
            tracer.log(at, host, level, text.clone());
        }
        if let Some(binaries) = self.binaries() {
            binaries.log(at, host, level, text);
        }
    }

    fn wants_logs(&self) -> bool {
        self.binaries().is_some()
    }

    fn system_call(&self, at: SimTime, host: HostId, call: &str) {
        if let Some(binaries) = self.binaries() {
            binaries.system_call(at, host, call);
        }
    }

    fn code(&self, path: &str) {
        if let Some(binaries) = self.binaries() {
            binaries.code(path);
        }
    }

    fn input(&self, key: &str) {
        if let Some(binaries) = self.binaries() {
            binaries.input(key);
        }
    }

    fn wants_system_calls(&self) -> bool {
        self.binaries().is_some()
    }
}
