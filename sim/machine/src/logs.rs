//! Forwards the `tracing` events of simulated processes to a [`Tap`].

use crate::{ids::HostId, process::Process, tap::Tap};
use std::{
    fmt::{Debug, Write as _},
    sync::Arc,
};
use tracing::{
    Event, Level, Metadata, Subscriber,
    field::{Field, Visit},
    span::{Attributes, Id, Record},
};

/// A `tracing` subscriber that passes log events to a [`Tap`] (an observer of the run) and ignores
/// spans.
struct Logs(Arc<dyn Tap>);

/// The text of an event: its message, followed by its other fields.
#[derive(Default)]
struct Text {
    message: String,
    fields: String,
}

impl Visit for Text {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        let _ = match field.name() {
            "message" => write!(self.message, "{value:?}"),
            name => write!(self.fields, " {name}={value:?}"),
        };
    }
}

impl Subscriber for Logs {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_event() && *metadata.level() <= Level::INFO
    }

    fn new_span(&self, _span: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _span: &Id, _values: &Record<'_>) {}

    fn record_follows_from(&self, _span: &Id, _follows: &Id) {}

    fn event(&self, event: &Event<'_>) {
        // Events from outside a process come from the simulator itself.
        let Some(process) = Process::try_current() else {
            return;
        };
        let mut text = Text::default();
        event.record(&mut text);
        let level = event.metadata().level().as_str();
        self.0.log(
            process.machine().now(),
            HostId(process.host),
            level,
            text.message + &text.fields,
        );
    }

    fn enter(&self, _span: &Id) {}

    fn exit(&self, _span: &Id) {}
}

/// Sends this thread's logs to the observer `tap` until the returned guard is dropped. Returns
/// `None` if `tap` does not want logs.
pub(crate) fn listen(tap: Arc<dyn Tap>) -> Option<tracing::subscriber::DefaultGuard> {
    tap.wants_logs()
        .then(|| tracing::subscriber::set_default(Logs(tap)))
}
