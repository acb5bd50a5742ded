//! Sends the requests of `requests: all`, and records every field of their responses.

mod admin;
mod keys;
mod private;
mod queue;
mod rejection;
mod watch;

use super::{EtcdClient, to_unsigned};
use crate::failure::ABANDONED_MESSAGE;
use squall_client::{Nodes, Stub};
use squall_cluster::pb::etcdserverpb::ResponseHeader;
use squall_env::{Env, timeout};
use squall_etcd_model::ops::{
    Answer, Output,
    call::{Body, Call, Header, Reply},
};
use squall_rpc::Channel;
use squall_run::BoxFuture;
use std::{collections::BTreeMap, sync::Mutex, time::Duration};
use tonic::Status;

/// The calls that a client keeps open between operations. The mutex only makes the client `Sync`.
#[derive(Default)]
pub(super) struct OpenCalls(Mutex<Open>);

#[derive(Default)]
struct Open {
    watch: Option<watch::OpenStream>,
    /// The waiting `Lock` and `Campaign` calls, by the key of their queue entry.
    waiting: BTreeMap<String, queue::WaitingCall>,
}

impl OpenCalls {
    fn get(&mut self) -> &mut Open {
        self.0.get_mut().expect("this mutex is never locked")
    }
}

impl EtcdClient {
    /// Makes one attempt at `call`. The future is boxed because [`Call::Abandon`] recurses.
    pub(super) fn send_call<'a, E: Env>(
        &'a mut self,
        nodes: &'a Nodes<E>,
        call: &'a Call,
        time_left: Duration,
    ) -> BoxFuture<'a, Result<Answer, Status>> {
        Box::pin(async move {
            let result = match call {
                Call::Abandon { after_us, op } => {
                    let attempt = Stub::<E>::attempt(self, nodes, op, time_left);
                    return match timeout::<E, _>(Duration::from_micros(*after_us), attempt).await {
                        Ok(result) => result,
                        Err(_) if op.may_write() => Err(Status::cancelled(ABANDONED_MESSAGE)),
                        // This code prevents a retry.
                        Err(_) => Err(Status::not_found(ABANDONED_MESSAGE)),
                    };
                }
                Call::Watch(stream) => {
                    let open = &mut self.open_calls.get().watch;
                    watch::run(nodes.current(), open, &self.sink, stream, time_left).await
                }
                Call::Private(call) => {
                    let waiting = &mut self.open_calls.get().waiting;
                    private::send(node_after(nodes, call.hop), waiting, call, time_left).await
                }
                Call::Admin { hop, request } => {
                    let node = node_after(nodes, *hop);
                    admin::send(node, request, &self.hidden_peers, time_left).await
                }
            };
            let reply = result.or_else(rejection::to_reply)?;
            Ok(Answer::from(Output::from(reply)))
        })
    }
}

/// Returns the channel to the node that is `hop` places after the current one.
fn node_after<E: Env>(nodes: &Nodes<E>, hop: u32) -> Channel<E> {
    let mut nodes = nodes.clone();
    (0..hop as usize % nodes.count()).for_each(|_| nodes.rotate());
    nodes.current()
}

fn to_header(header: ResponseHeader) -> Header {
    Header {
        cluster: header.cluster_id,
        member: header.member_id,
        revision: to_unsigned(header.revision),
        term: header.raft_term,
    }
}

fn reply(header: Option<ResponseHeader>, body: Body) -> Reply {
    Reply {
        header: header.map(to_header),
        body,
    }
}
