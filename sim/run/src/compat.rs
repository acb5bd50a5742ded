//! Deprecated names and shorthands from earlier releases.

mod shorthands;

pub use shorthands::{run_traced, run_traced_until, run_while, run_with_overrides};

use crate::{Driver, NodeContext, Reporter, StreamSink, TargetTracker};
use squall_env::Env;
use squall_history::{NodeId, Observation, StreamEvent};
use std::{future::Future, time::Duration};

#[deprecated(note = "renamed to `Capabilities`")]
#[doc(hidden)]
pub use crate::Capabilities as Gives;
#[deprecated(note = "renamed to `Destination`")]
#[doc(hidden)]
pub use crate::Destination as To;
#[deprecated(note = "renamed to `Exemption`")]
#[doc(hidden)]
pub use crate::Exemption as Spared;
#[deprecated(note = "renamed to `FinalReads`")]
#[doc(hidden)]
pub use crate::FinalReads as Leftovers;
#[deprecated(note = "renamed to `HistorySink`")]
#[doc(hidden)]
pub use crate::HistorySink as Pen;
#[deprecated(note = "renamed to `HolderTarget`")]
#[doc(hidden)]
pub use crate::HolderTarget as Holder;
#[deprecated(note = "renamed to `LoadFactor`")]
#[doc(hidden)]
pub use crate::LoadFactor as Tempo;
#[deprecated(note = "renamed to `NamedItem`")]
#[doc(hidden)]
pub use crate::NamedItem as Named;
#[deprecated(note = "renamed to `NewClient`")]
#[doc(hidden)]
pub use crate::NewClient as Newcomer;
#[deprecated(note = "renamed to `Overrides`")]
#[doc(hidden)]
pub use crate::Overrides as Otherwise;
#[deprecated(note = "renamed to `PackModel`")]
#[doc(hidden)]
pub use crate::PackModel as OwnModel;
#[deprecated(note = "renamed to `RunSnapshot`")]
#[doc(hidden)]
pub use crate::RunSnapshot as Inside;
#[deprecated(note = "renamed to `StreamingCheck`")]
#[doc(hidden)]
pub use crate::StreamingCheck as AtOnce;
#[deprecated(note = "renamed to `TargetTracker`")]
#[doc(hidden)]
pub use crate::TargetTracker as Whom;
#[deprecated(note = "renamed to `TraceEvent`")]
#[doc(hidden)]
pub use crate::TraceEvent as Told;
#[deprecated(note = "renamed to `causal_chain`")]
#[doc(hidden)]
pub use crate::causal_chain as led_to;
#[deprecated(note = "renamed to `run_with_overrides`")]
#[doc(hidden)]
pub use crate::run_with_overrides as run_otherwise;

impl TargetTracker {
    #[deprecated(note = "renamed to `set_target`")]
    #[doc(hidden)]
    pub fn at(&mut self, index: usize) {
        self.set_target(index)
    }
}

impl NodeContext {
    #[deprecated(note = "renamed to `on_inspect`")]
    #[doc(hidden)]
    pub fn on_look(&self, inspect: impl Fn() -> serde_json::Value + Send + 'static) {
        self.on_inspect(inspect)
    }

    #[deprecated(note = "renamed to `shutdown_signal`")]
    #[doc(hidden)]
    pub fn asked_to_end(&self) -> impl Future<Output = ()> + Send + Unpin + 'static {
        self.shutdown_signal()
    }
}

impl Reporter {
    #[deprecated(note = "renamed to `report`")]
    #[doc(hidden)]
    pub fn saw(&self, observation: Observation) {
        self.report(observation)
    }
}

impl StreamSink {
    #[deprecated(note = "renamed to `record_event`")]
    #[doc(hidden)]
    pub fn hears(&self, event: StreamEvent) {
        self.record_event(event)
    }

    #[deprecated(note = "renamed to `record_target`")]
    #[doc(hidden)]
    pub fn asks(&self, node: NodeId) {
        self.record_target(node)
    }
}

impl<E: Env> Driver<E> {
    #[deprecated(note = "renamed to `run_final_reads`")]
    #[doc(hidden)]
    pub fn read_again(&self, within: Duration) -> impl Future<Output = ()> + Send + use<E> {
        self.run_final_reads(within)
    }
}
