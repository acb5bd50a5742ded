//! Raft's messages, as lines of JSON over TCP. Appends are pipelined.

use crate::{
    Raft, Types,
    machine::{Data, State},
};
use futures_util::{Stream, StreamExt, future, stream};
#[cfg(not(feature = "alpha"))]
use openraft::raft::AppendResult;
#[cfg(feature = "alpha")]
use openraft::raft::StreamAppendResult as AppendResult;
use openraft::{
    BasicNode, RaftNetworkFactory,
    alias::{SnapshotOf, VoteOf},
    base::{BoxFuture, BoxStream},
    errors::{RPCError, ReplicationClosed, StreamingError, Unreachable},
    network::{
        Backoff, NetBackoff, NetSnapshot, NetStreamAppend, NetTransferLeader, NetVote, RPCOption,
    },
    raft::{
        AppendEntriesRequest, SnapshotResponse, StreamAppendResult, TransferLeaderRequest,
        TransferLeaderResponse, VoteRequest, VoteResponse,
    },
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{error::Error, io, pin::pin, time::Duration};
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader},
    net::{
        TcpListener, TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    },
    sync::mpsc,
    task::JoinSet,
    time::timeout,
};

pub const PORT: u16 = 2380;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);

type Reader = BufReader<OwnedReadHalf>;

#[derive(Serialize, Deserialize)]
enum Request {
    Append(AppendEntriesRequest<Types>),
    Vote(VoteRequest<Types>),
    Snapshot(VoteOf<Types>, State),
    Transfer(TransferLeaderRequest<Types>),
}

fn split(socket: TcpStream) -> io::Result<(Reader, OwnedWriteHalf)> {
    socket.set_nodelay(true)?;
    let (reader, writer) = socket.into_split();
    Ok((BufReader::new(reader), writer))
}

async fn send(writer: &mut OwnedWriteHalf, message: impl Serialize) -> io::Result<()> {
    let mut line = serde_json::to_vec(&message)?;
    line.push(b'\n');
    writer.write_all(&line).await
}

async fn receive<T: DeserializeOwned>(reader: &mut Reader) -> io::Result<T> {
    let mut line = String::new();
    reader.read_line(&mut line).await?;
    Ok(serde_json::from_str(&line)?)
}

pub async fn serve(listener: TcpListener, raft: Raft) {
    loop {
        if let Ok((socket, _)) = listener.accept().await {
            tokio::spawn(serve_peer(socket, raft.clone()));
        }
    }
}

#[cfg_attr(feature = "alpha", allow(clippy::useless_conversion))]
async fn serve_peer(socket: TcpStream, raft: Raft) -> Result<(), Box<dyn Error + Send + Sync>> {
    let (mut reader, mut writer) = split(socket)?;
    loop {
        match receive(&mut reader).await? {
            Request::Append(request) => {
                let result = pin!(raft.stream_append(stream::iter([request])))
                    .next()
                    .await
                    .ok_or("Raft has stopped")??;
                let result: StreamAppendResult<Types> = result.map_err(Into::into);
                send(&mut writer, result).await?;
            }
            Request::Vote(request) => {
                let response = raft.vote(request).await?;
                send(&mut writer, response).await?;
            }
            Request::Snapshot(vote, state) => {
                let response = raft
                    .install_full_snapshot(vote, state.into_snapshot())
                    .await?;
                send(&mut writer, response).await?;
            }
            Request::Transfer(request) => {
                let response = raft.handle_transfer_leader(request).await?;
                send(&mut writer, response).await?;
            }
        }
    }
}

pub struct Network;

impl RaftNetworkFactory<Types> for Network {
    type Network = Peer;

    async fn new_client(&mut self, _: u64, node: &BasicNode) -> Peer {
        Peer {
            ip: node.addr.clone(),
            idle: None,
        }
    }
}

pub struct Peer {
    ip: String,
    /// A connection on which every request has had its response.
    idle: Option<(Reader, OwnedWriteHalf)>,
}

fn unreachable(error: io::Error) -> Unreachable<Types> {
    Unreachable::new(&error)
}

impl Peer {
    async fn connect(&mut self) -> io::Result<(Reader, OwnedWriteHalf)> {
        match self.idle.take() {
            Some(connection) => Ok(connection),
            None => split(
                timeout(
                    CONNECT_TIMEOUT,
                    TcpStream::connect((self.ip.as_str(), PORT)),
                )
                .await??,
            ),
        }
    }

    async fn call<T: DeserializeOwned>(
        &mut self,
        request: Request,
        limit: Duration,
    ) -> io::Result<T> {
        let (mut reader, mut writer) = self.connect().await?;
        let exchange = async {
            send(&mut writer, request).await?;
            receive(&mut reader).await
        };
        let response = timeout(limit, exchange).await??;
        self.idle = Some((reader, writer));
        Ok(response)
    }
}

impl NetStreamAppend<Types> for Peer {
    #[cfg_attr(feature = "alpha", allow(clippy::useless_conversion))]
    fn stream_append<'s, S>(
        &'s mut self,
        mut input: S,
        _: RPCOption,
    ) -> BoxFuture<
        's,
        Result<BoxStream<'s, Result<AppendResult<Types>, RPCError<Types>>>, RPCError<Types>>,
    >
    where
        S: Stream<Item = AppendEntriesRequest<Types>> + Send + Unpin + 'static,
    {
        Box::pin(async move {
            let (reader, mut writer) = self.connect().await.map_err(unreachable)?;
            let (announce, pending) = mpsc::channel(64);
            // Dropping the set stops the task.
            let mut sender = JoinSet::new();
            sender.spawn(async move {
                while let Some(request) = input.next().await {
                    announce.send(()).await.ok()?;
                    send(&mut writer, Request::Append(request)).await.ok()?;
                }
                Some(writer)
            });
            let responses =
                stream::unfold(Some((self, reader, pending, sender)), |state| async move {
                    let (peer, mut reader, mut pending, mut sender) = state?;
                    if pending.recv().await.is_none() {
                        peer.idle = Some((reader, sender.join_next().await?.ok()??));
                        return None;
                    }
                    let response = timeout(
                        RESPONSE_TIMEOUT,
                        receive::<StreamAppendResult<Types>>(&mut reader),
                    )
                    .await;
                    Some(
                        match response.unwrap_or_else(|elapsed| Err(elapsed.into())) {
                            Ok(Ok(matching)) => {
                                (Ok(Ok(matching)), Some((peer, reader, pending, sender)))
                            }
                            Ok(Err(rejection)) => (Ok(Err(rejection.into())), None),
                            Err(error) => (Err(unreachable(error).into()), None),
                        },
                    )
                });
            Ok(Box::pin(responses) as BoxStream<'s, _>)
        })
    }
}

impl NetVote<Types> for Peer {
    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        Ok(self
            .call(Request::Vote(request), RESPONSE_TIMEOUT)
            .await
            .map_err(unreachable)?)
    }
}

impl NetSnapshot<Types> for Peer {
    type SnapshotData = Data;

    async fn full_snapshot(
        &mut self,
        vote: VoteOf<Types>,
        snapshot: SnapshotOf<Types, Data>,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        let request = Request::Snapshot(
            vote,
            State {
                meta: snapshot.meta,
                data: snapshot.snapshot,
            },
        );
        match future::select(pin!(self.call(request, option.soft_ttl())), pin!(cancel)).await {
            future::Either::Left((response, _)) => Ok(response.map_err(unreachable)?),
            future::Either::Right((closed, _)) => Err(closed.into()),
        }
    }
}

impl NetTransferLeader<Types> for Peer {
    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<Types>,
        _: RPCOption,
    ) -> Result<TransferLeaderResponse<Types>, RPCError<Types>> {
        Ok(self
            .call(Request::Transfer(request), RESPONSE_TIMEOUT)
            .await
            .map_err(unreachable)?)
    }
}

impl NetBackoff<Types> for Peer {
    fn backoff(&self) -> Option<Backoff> {
        None
    }
}
