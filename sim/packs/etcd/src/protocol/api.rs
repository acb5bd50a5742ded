//! Requests to etcd's Cluster, Maintenance and KV services, sent from a node's host.

use squall_client::request_with_timeout;
use squall_cluster::pb::etcdserverpb::{
    self as pb, cluster_client::ClusterClient, kv_client::KvClient,
    maintenance_client::MaintenanceClient,
};
use squall_history::NodeId;
use squall_rpc::{Channel, ChannelOptions};
use squall_run::{NodeContext, SimEnv, protocol::Ports};
use std::{
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};
use tonic::{Request, Status};

/// The timeout of a request that a node serves from memory.
const READ_TIMEOUT: Duration = Duration::from_secs(1);

/// The timeout of a request that goes through the Raft log or rewrites the store.
const WRITE_TIMEOUT: Duration = Duration::from_secs(3);

/// The time without data after which a connection is pinged. etcd closes idle connections that ping
/// too often.
const PING_AFTER: Duration = Duration::from_secs(30);

struct Endpoint {
    channel: Channel<SimEnv>,
    peer_url: String,
}

/// Connections from one node's host to the client port of every node. Each is opened on first use.
#[derive(Clone)]
pub(super) struct Api {
    /// The node on whose host the requests are sent.
    pub(super) node: NodeId,
    endpoints: Arc<BTreeMap<NodeId, Endpoint>>,
}

/// Returns the URL at which the node on this host serves its peers.
pub(super) fn peer_url(ip: IpAddr, ports: Ports) -> String {
    format!("http://{}", SocketAddr::new(ip, ports.peer))
}

fn read<T>(message: T) -> Request<T> {
    request_with_timeout(READ_TIMEOUT, message)
}

fn write<T>(message: T) -> Request<T> {
    request_with_timeout(WRITE_TIMEOUT, message)
}

impl Api {
    pub(super) fn new(node: &NodeContext, ports: Ports) -> Api {
        let options = ChannelOptions {
            ping_after: PING_AFTER,
            ..ChannelOptions::default()
        };
        let endpoints = node.hosts.iter().map(|(id, host)| {
            let address = SocketAddr::new(host.ip(), ports.client);
            let endpoint = Endpoint {
                channel: Channel::new(node.net.clone(), address, options.clone()),
                peer_url: peer_url(host.ip(), ports),
            };
            (*id, endpoint)
        });
        Api {
            node: node.id,
            endpoints: Arc::new(endpoints.collect()),
        }
    }

    /// Returns every node that is or may become a member.
    pub(super) fn nodes(&self) -> Vec<NodeId> {
        self.endpoints.keys().copied().collect()
    }

    /// Returns the node that runs `member`, or `None` if a workload added the member.
    pub(super) fn node_of(&self, member: &pb::Member) -> Option<NodeId> {
        let mut endpoints = self.endpoints.iter();
        let found = endpoints.find(|(_, endpoint)| member.peer_ur_ls.contains(&endpoint.peer_url));
        found.map(|(id, _)| *id)
    }

    fn cluster(&self, via: NodeId) -> ClusterClient<Channel<SimEnv>> {
        ClusterClient::new(self.endpoints[&via].channel.clone())
    }

    fn maintenance(&self, via: NodeId) -> MaintenanceClient<Channel<SimEnv>> {
        MaintenanceClient::new(self.endpoints[&via].channel.clone())
    }

    pub(super) async fn status(&self, via: NodeId) -> Result<pb::StatusResponse, Status> {
        let response = self
            .maintenance(via)
            .status(read(pb::StatusRequest {}))
            .await?;
        Ok(response.into_inner())
    }

    /// Returns the last log index that `via` has applied.
    pub(super) async fn applied(&self, via: NodeId) -> Result<u64, Status> {
        let status = self.status(via).await?;
        // Before version 3.4, etcd reports only the commit index.
        Ok(match status.raft_applied_index {
            0 => status.raft_index,
            applied => applied,
        })
    }

    pub(super) async fn hash_kv(&self) -> Result<pb::HashKvResponse, Status> {
        let request = read(pb::HashKvRequest { revision: 0 });
        Ok(self
            .maintenance(self.node)
            .hash_kv(request)
            .await?
            .into_inner())
    }

    pub(super) async fn defragment(&self) -> Result<(), Status> {
        let request = write(pb::DefragmentRequest {});
        self.maintenance(self.node)
            .defragment(request)
            .await
            .map(drop)
    }

    pub(super) async fn move_leader(&self, target_id: u64) -> Result<(), Status> {
        let request = write(pb::MoveLeaderRequest { target_id });
        self.maintenance(self.node)
            .move_leader(request)
            .await
            .map(drop)
    }

    pub(super) async fn compact(&self, revision: i64) -> Result<(), Status> {
        let request = write(pb::CompactionRequest {
            revision,
            physical: false,
        });
        let mut kv = KvClient::new(self.endpoints[&self.node].channel.clone());
        kv.compact(request).await.map(drop)
    }

    /// Returns the members as `via` knows them, which may be out of date.
    pub(super) async fn members(&self, via: NodeId) -> Result<Vec<pb::Member>, Status> {
        let request = read(pb::MemberListRequest::default());
        Ok(self
            .cluster(via)
            .member_list(request)
            .await?
            .into_inner()
            .members)
    }

    /// Returns the member that `node` runs, as far as this host's node knows.
    pub(super) async fn member(&self, node: NodeId) -> Result<Option<pb::Member>, Status> {
        let mut members = self.members(self.node).await?.into_iter();
        Ok(members.find(|member| self.node_of(member) == Some(node)))
    }

    /// Adds this host's node as a learner.
    pub(super) async fn add_learner(&self, via: NodeId) -> Result<(), Status> {
        let request = write(pb::MemberAddRequest {
            peer_ur_ls: vec![self.endpoints[&self.node].peer_url.clone()],
            is_learner: true,
        });
        self.cluster(via).member_add(request).await.map(drop)
    }

    pub(super) async fn promote(&self, via: NodeId, id: u64) -> Result<(), Status> {
        let request = write(pb::MemberPromoteRequest { id });
        self.cluster(via).member_promote(request).await.map(drop)
    }

    pub(super) async fn remove(&self, via: NodeId, id: u64) -> Result<(), Status> {
        let request = write(pb::MemberRemoveRequest { id });
        self.cluster(via).member_remove(request).await.map(drop)
    }
}
