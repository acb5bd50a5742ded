//! A connection on which a client exchanges the messages of a store's protocol.

use crate::clients::protocol::http::{
    Network,
    connection::{RESPONSE_MAX, is_silent},
};
use bytes::BytesMut;
use squall_env::{ByteStream, LocalInstant};
use std::net::SocketAddr;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

/// A connection. After an error its state is unknown, so it must be dropped.
pub(super) struct Stream {
    pub(super) net: Network,
    stream: Box<dyn ByteStream>,
    buffer: BytesMut,
    /// The time at which the current attempt ends.
    deadline: LocalInstant,
}

const TIMED_OUT: &str = "no response in time";

impl Stream {
    pub(super) async fn connect(
        net: &Network,
        address: SocketAddr,
        deadline: LocalInstant,
    ) -> Result<Stream, String> {
        Ok(Stream {
            stream: net.connect(address, deadline).await?,
            net: net.clone(),
            buffer: BytesMut::new(),
            deadline,
        })
    }

    /// Prepares an idle connection for an attempt. Returns false if the server has given it up.
    pub(super) async fn resume(&mut self, deadline: LocalInstant) -> bool {
        self.deadline = deadline;
        self.buffer.is_empty() && is_silent(&mut self.stream).await
    }

    /// Returns whether bytes have arrived that no message has taken.
    pub(super) fn has_unread(&self) -> bool {
        !self.buffer.is_empty()
    }

    pub(super) async fn send(&mut self, bytes: &[u8]) -> Result<(), String> {
        let sent = self.net.until(self.deadline, self.stream.write_all(bytes));
        (sent.await.ok_or(TIMED_OUT)?).map_err(|error| error.to_string())
    }

    /// Reads until `decode` takes a message from the bytes that have arrived.
    pub(super) async fn receive<T>(
        &mut self,
        mut decode: impl FnMut(&mut BytesMut) -> Result<Option<T>, String>,
    ) -> Result<T, String> {
        loop {
            if let Some(message) = decode(&mut self.buffer)? {
                return Ok(message);
            }
            if self.buffer.len() > RESPONSE_MAX {
                return Err("the response is larger than 16 MiB".to_string());
            }
            self.buffer.reserve(4096);
            let read = self.stream.read_buf(&mut self.buffer);
            match self.net.until(self.deadline, read).await.ok_or(TIMED_OUT)? {
                Ok(0) => return Err("the server closed the connection".to_string()),
                Ok(_) => {}
                Err(error) => return Err(error.to_string()),
            }
        }
    }
}
