//! tokio's channel for one value, for openraft. It needs no runtime.
//!
//! `openraft-rt-tokio` has such a channel, but it brings tokio's multi-thread runtime into every build (ADR 22).

use openraft_rt::{Oneshot, OneshotSender, OptionalSend};
use tokio::sync::oneshot::{self, error::RecvError};

/// The family of these channels.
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
