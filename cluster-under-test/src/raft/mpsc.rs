//! Adapts tokio's bounded mpsc channel for openraft. It needs no runtime.
//!
//! `openraft-rt-tokio` has the same adapter, but would add tokio's multi-thread runtime to every
//! build (ADR 22).

use futures_util::TryFutureExt as _;
use openraft_rt::{
    Mpsc, MpscReceiver, MpscSender, MpscWeakSender, OptionalSend, SendError, TryRecvError,
};
use tokio::sync::mpsc;

/// The channel type to plug into openraft's runtime.
pub struct TokioMpsc;

/// The sending half of the channel. The channel closes when the last sender is dropped.
pub struct Sender<T>(mpsc::Sender<T>);

/// A sender that does not keep the channel open.
pub struct WeakSender<T>(mpsc::WeakSender<T>);

/// The receiving half.
pub struct Receiver<T>(mpsc::Receiver<T>);

impl Mpsc for TokioMpsc {
    type Sender<T: OptionalSend> = Sender<T>;
    type Receiver<T: OptionalSend> = Receiver<T>;
    type WeakSender<T: OptionalSend> = WeakSender<T>;

    fn channel<T: OptionalSend>(capacity: usize) -> (Sender<T>, Receiver<T>) {
        let (sender, receiver) = mpsc::channel(capacity);
        (Sender(sender), Receiver(receiver))
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Self {
        Sender(self.0.clone())
    }
}

impl<T: OptionalSend> MpscSender<TokioMpsc, T> for Sender<T> {
    fn send(&self, message: T) -> impl Future<Output = Result<(), SendError<T>>> + OptionalSend {
        self.0.send(message).map_err(|error| SendError(error.0))
    }

    fn downgrade(&self) -> WeakSender<T> {
        WeakSender(self.0.downgrade())
    }
}

impl<T> Clone for WeakSender<T> {
    fn clone(&self) -> Self {
        WeakSender(self.0.clone())
    }
}

impl<T: OptionalSend> MpscWeakSender<TokioMpsc, T> for WeakSender<T> {
    fn upgrade(&self) -> Option<Sender<T>> {
        self.0.upgrade().map(Sender)
    }
}

impl<T: OptionalSend> MpscReceiver<T> for Receiver<T> {
    fn recv(&mut self) -> impl Future<Output = Option<T>> + OptionalSend {
        self.0.recv()
    }

    fn try_recv(&mut self) -> Result<T, TryRecvError> {
        self.0.try_recv().map_err(|error| match error {
            mpsc::error::TryRecvError::Empty => TryRecvError::Empty,
            mpsc::error::TryRecvError::Disconnected => TryRecvError::Disconnected,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::super::runtime::RaftRuntime;
    use openraft_rt::testing::Suite;
    use squall_env::real::TokioEnv;

    #[tokio::test]
    async fn passes_openraft_mpsc_suite() {
        type Tested = Suite<RaftRuntime<TokioEnv>>;
        Tested::test_mpsc_recv_empty().await;
        Tested::test_mpsc_recv_channel_closed().await;
        Tested::test_mpsc_weak_sender_wont_prevent_channel_close().await;
        Tested::test_mpsc_weak_sender_upgrade().await;
        Tested::test_mpsc_send().await;
        Tested::test_mpsc_send_to_closed_channel().await;
        Tested::test_mpsc_backpressure().await;
    }
}
