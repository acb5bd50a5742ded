//! Feeds a program's standard input from a channel.

use crate::linux::objects::Pipe;
use nix::errno::Errno;
use std::{
    collections::VecDeque,
    task::{Context, Poll},
};
use tokio::sync::mpsc::UnboundedReceiver;

pub(crate) struct Input {
    /// The source of the bytes, until its senders are dropped.
    source: Option<UnboundedReceiver<Vec<u8>>>,
    /// The bytes that did not fit in the pipe.
    backlog: VecDeque<u8>,
    /// The writing end of the pipe, until the input ends.
    pipe: Option<Pipe>,
}

impl Input {
    pub(super) fn new(source: UnboundedReceiver<Vec<u8>>, pipe: Pipe) -> Input {
        Input {
            source: Some(source),
            backlog: VecDeque::new(),
            pipe: Some(pipe),
        }
    }

    /// Takes the bytes that have been sent, and makes `cx` wake for more.
    pub(crate) fn receive(&mut self, cx: &mut Context<'_>) {
        while let Some(source) = &mut self.source {
            match source.poll_recv(cx) {
                Poll::Ready(Some(bytes)) => self.backlog.extend(bytes),
                Poll::Ready(None) => self.source = None,
                Poll::Pending => break,
            }
        }
    }

    /// Writes as many bytes as fit to the pipe, and closes it after the last one.
    pub(crate) fn feed(&mut self) {
        while let Some(pipe) = self.pipe.as_ref().filter(|_| !self.backlog.is_empty()) {
            match pipe.write(self.backlog.as_slices().0) {
                Ok(len) => _ = self.backlog.drain(..len),
                Err(Errno::EAGAIN) => return,
                // The program has closed its input.
                Err(_) => self.backlog.clear(),
            }
        }
        if self.source.is_none() {
            self.pipe = None;
        }
    }
}
