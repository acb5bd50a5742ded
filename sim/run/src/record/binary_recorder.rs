//! Records the output and the system calls of nodes that are unmodified binaries.

use crate::record::{
    call_log::{CallLogWriter, LOG_MAX},
    node_output::{NodeOutput, OwnedLine},
};
use serde::{Deserialize, Serialize};
use squall_collections::DynSort;
use squall_history::{ClientId, Party, SimTime, stacks::StackDump};
use squall_machine::{DeviceEvent, HostId, PacketEvent, StackLog, Tap, Wire};
use squall_wire::{Destination, TraceEvent};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io::{self, Seek as _, Write},
    ops::RangeInclusive,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

/// A recorder of the output and the system calls in one run of unmodified binaries. Pass it to
/// [`run_with`](crate::run_with). It does not change the run, and its memory use is bounded.
pub struct BinaryRecorder {
    window: RangeInclusive<SimTime>,
    /// The file with the log, unless that is in memory.
    file: Option<File>,
    state: Mutex<State>,
    stacks: Arc<StackLog>,
}

struct State {
    /// The writer, until the log is finished or a write fails.
    calls: Option<CallLogWriter<Sink>>,
    error: Option<io::Error>,
    output: BTreeMap<Party, NodeOutput>,
    code: BTreeSet<String>,
    inputs: BTreeSet<String>,
}

enum Sink {
    File(File),
    /// Unlike a file, this is not shared with a forked process.
    Memory(Vec<u8>),
}

impl Write for Sink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Sink::File(file) => file.write(bytes),
            Sink::Memory(log) => log.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The contents of a recorder, apart from its log of calls.
#[derive(Serialize, Deserialize)]
pub(crate) struct Contents {
    output: Vec<(Party, Vec<OwnedLine>)>,
    code: BTreeSet<String>,
    inputs: BTreeSet<String>,
    stacks: Vec<StackDump>,
}

impl BinaryRecorder {
    /// Creates a recorder that writes the calls within `window` to `file`, which must be empty and
    /// open for reading and writing.
    ///
    /// # Errors
    /// If the file's descriptor cannot be duplicated.
    pub fn new(file: File, window: RangeInclusive<SimTime>) -> io::Result<BinaryRecorder> {
        let sink = Sink::File(file.try_clone()?);
        Ok(BinaryRecorder::with_sink(sink, Some(file), window))
    }

    /// Creates a recorder of all calls, whose results only [`BinaryRecorder::export`] returns.
    pub(crate) fn in_memory() -> BinaryRecorder {
        BinaryRecorder::with_sink(Sink::Memory(Vec::new()), None, SimTime(0)..=SimTime::MAX)
    }

    fn with_sink(sink: Sink, file: Option<File>, window: RangeInclusive<SimTime>) -> Self {
        let state = State {
            calls: Some(CallLogWriter::new(sink, LOG_MAX)),
            error: None,
            output: BTreeMap::new(),
            code: BTreeSet::new(),
            inputs: BTreeSet::new(),
        };
        BinaryRecorder {
            window,
            file,
            state: Mutex::new(state),
            stacks: Arc::default(),
        }
    }

    /// Ends a recording in memory, and returns its log of calls and its other contents.
    pub(crate) fn export(&self) -> Option<(Vec<u8>, Contents)> {
        let mut state = self.state();
        let Sink::Memory(calls) = state.calls.take()?.finish().ok()? else {
            return None;
        };
        let lines = |output: &NodeOutput| {
            let owned = |(at, stream, text): (_, &str, _)| (at, stream.to_string(), text);
            output.lines().map(owned).collect()
        };
        let contents = Contents {
            output: Vec::from_iter(state.output.iter().map(|(host, it)| (*host, lines(it)))),
            code: std::mem::take(&mut state.code),
            inputs: std::mem::take(&mut state.inputs),
            stacks: self.stacks.dumps(&|_| true),
        };
        Some((calls, contents))
    }

    /// Replaces the contents with those of an [export](BinaryRecorder::export).
    pub(crate) fn import(&self, calls: &[u8], contents: Contents) {
        let mut state = self.state();
        // The writer ends its own log when it is dropped.
        state.calls = None;
        let overwrite = |mut file: &File| {
            file.set_len(0)?;
            file.rewind()?;
            file.write_all(calls)
        };
        state.error = self.file.as_ref().and_then(|it| overwrite(it).err());
        for (host, lines) in contents.output {
            state.output.insert(host, NodeOutput::of(lines));
        }
        (state.code, state.inputs) = (contents.code, contents.inputs);
        self.stacks.restore(contents.stacks);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the stacks of the programs that crashed or were stuck.
    pub fn stacks(&self) -> &Arc<StackLog> {
        &self.stacks
    }

    /// Stops recording calls, and returns the compressed [`CallLog`](crate::CallLog). The files
    /// from repeated calls share their position, so read one at a time.
    ///
    /// # Errors
    /// If the log could not be written.
    pub fn calls(&self) -> io::Result<File> {
        let mut state = self.state();
        if let Some(writer) = state.calls.take() {
            state.error = writer.finish().err();
        }
        if let Some(error) = &state.error {
            return Err(io::Error::new(error.kind(), error.to_string()));
        }
        let file = self.file.as_ref().ok_or(io::ErrorKind::NotFound)?;
        let mut file = file.try_clone()?;
        file.rewind()?;
        Ok(file)
    }

    /// Returns the paths at which programs found the libraries and other programs that they loaded.
    pub fn code(&self) -> BTreeSet<String> {
        self.state().code.clone()
    }

    /// Returns the keys of what programs observed of the host.
    pub fn inputs(&self) -> BTreeSet<String> {
        self.state().inputs.clone()
    }

    /// Returns the nodes' output and the client programs' standard error in order of time, as log
    /// events whose `about` field is `stdout` or `stderr`. If a host wrote more than about 2 MiB,
    /// the middle part is replaced by one note, whose `about` field is `squall`.
    pub fn output(&self) -> Vec<TraceEvent> {
        let mut events = Vec::new();
        for (host, output) in &self.state().output {
            events.extend(output.lines().map(|(at, stream, text)| TraceEvent {
                at,
                from: *host,
                to: Destination::Log,
                arrived: None,
                held_up: false,
                about: stream.to_string(),
                text,
                because: None,
            }));
        }
        events.dyn_sort_by_key(|event| event.at);
        events
    }
}

/// A tap that passes output and system calls to a recorder, and all events to another tap.
pub(crate) struct BinaryTap {
    pub(crate) recorder: Arc<BinaryRecorder>,
    /// The number of node hosts. The other hosts are clients.
    pub(crate) nodes: u32,
    pub(crate) command_host: Option<ClientId>,
    pub(crate) next: Option<Arc<dyn Tap>>,
}

impl BinaryTap {
    fn party(&self, host: HostId) -> Party {
        match host.node(self.nodes) {
            Ok(node) => Party::Node(node),
            Err(client) => Party::Client(ClientId(client)),
        }
    }
}

impl Tap for BinaryTap {
    fn wire(&self, wire: Wire<'_>) {
        if let Some(next) = &self.next {
            next.wire(wire);
        }
    }

    fn packet(&self, at: SimTime, from: HostId, to: HostId, event: PacketEvent<'_>) {
        if let Some(next) = &self.next {
            next.packet(at, from, to, event);
        }
    }

    fn device(&self, at: SimTime, host: HostId, event: DeviceEvent<'_>) {
        if let Some(next) = &self.next {
            next.device(at, host, event);
        }
    }

    fn log(&self, at: SimTime, host: HostId, level: &'static str, text: String) {
        // A client program's standard output holds its outcomes, which are in the history.
        let party = self.party(host);
        let has_outcomes = matches!(party, Party::Client(id) if Some(id) != self.command_host);
        if let ("stderr" | "squall", _) | ("stdout", false) = (level, has_outcomes) {
            let mut state = self.recorder.state();
            state
                .output
                .entry(party)
                .or_default()
                .push(at, level, &text);
        }
        if let Some(next) = &self.next {
            next.log(at, host, level, text);
        }
    }

    fn system_call(&self, at: SimTime, host: HostId, call: &str) {
        let mut state = self.recorder.state();
        if self.recorder.window.contains(&at)
            && let Some(writer) = &mut state.calls
            && let Err(error) = writer.write(at, self.party(host), call)
        {
            (state.calls, state.error) = (None, Some(error));
        }
    }

    fn code(&self, path: &str) {
        self.recorder.state().code.insert(path.to_string());
    }

    fn input(&self, key: &str) {
        self.recorder.state().inputs.insert(key.to_string());
    }

    fn wants_system_calls(&self) -> bool {
        !self.recorder.window.is_empty()
    }
}
