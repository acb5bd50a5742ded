//! Adapts tokio's oneshot channel for openraft. It needs no runtime.
//!
//! `openraft-rt-tokio` has the same adapter, but would add tokio's multi-thread runtime to every
//! build (ADR 22).

use openraft_rt::{Oneshot, OneshotSender, OptionalSend};
use tokio::sync::oneshot::{self, error::RecvError};

/// The channel type to plug into openraft's runtime.
pub struct TokioOneshot;

/// The sending end.
pub struct Sender<T>(oneshot::Sender<T>);

impl Oneshot for TokioOneshot {
    type Sender<T: OptionalSend> = Sender<T>;
    type Receiver<T: OptionalSend> = oneshot::Receiver<T>;
    type ReceiverError = RecvError;

    fn channel<T: OptionalSend>() -> (Sender<T>, oneshot::Receiver<T>) {
        let (sender, receiver) = oneshot::channel();
        (Sender(sender), receiver)
    }
}

impl<T: OptionalSend> OneshotSender<T> for Sender<T> {
    fn send(self, value: T) -> Result<(), T> {
        self.0.send(value)
    }
}
