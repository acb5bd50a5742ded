//! The command line of `squall-node`, and the node setup that is derived from it.

use crate::{
    disk::ServerDisk,
    http::HttpServer,
    metrics::Metrics,
    net::{ServerEnv, ServerNet},
    stored::without_scheme,
    tls::{Tls, TlsError, TlsFiles},
    urls::with_scheme,
};
use clap::{Parser, ValueEnum};
use sha2::{Digest, Sha256};
use squall_cluster::{
    NodeConfig,
    pb::peer::{MembersReply, MembersRequest, peer_client::PeerClient},
    read_identity, url_addr,
};
use squall_env::real::RealDisk;
use squall_input::units;
use squall_rpc::{Channel, ChannelOptions};
use std::{collections::BTreeMap, io, net::SocketAddr, path::PathBuf, sync::Arc, time::Duration};

/// One node of an etcd-style cluster: etcd's v3 API over gRPC, replicated by Raft.
#[derive(Clone, Debug, Parser)]
#[command(name = "squall-node", version)]
pub struct Flags {
    /// Name of this member; must appear in --initial-cluster
    #[arg(long, default_value = "default")]
    pub name: String,
    /// Directory for the Raft log and snapshots [default: NAME.squall]
    #[arg(long)]
    pub data_dir: Option<PathBuf>,
    /// URL to listen on for clients
    #[arg(
        long,
        alias = "listen-client-urls",
        default_value = "http://127.0.0.1:2379"
    )]
    pub listen_client: String,
    /// Client URLs to advertise in the member list [default: same as --listen-client]
    #[arg(long, alias = "advertise-client-urls")]
    pub advertise_client: Option<String>,
    /// URL to listen on for peers
    #[arg(
        long,
        alias = "listen-peer-urls",
        default_value = "http://127.0.0.1:2380"
    )]
    pub listen_peer: String,
    /// Name and peer URL of every member, such as n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380
    /// [default: this member alone, at --listen-peer]
    #[arg(long)]
    pub initial_cluster: Option<String>,
    /// Whether to create a new cluster or join an existing one
    #[arg(long, value_enum, default_value_t = InitialClusterState::New)]
    pub initial_cluster_state: InitialClusterState,
    /// Token that distinguishes clusters with the same members
    #[arg(long, default_value = "squall-cluster")]
    pub initial_cluster_token: String,
    /// Interval between the leader's heartbeats; a bare number is milliseconds
    #[arg(
        long,
        alias = "heartbeat-interval",
        value_name = "TIME",
        default_value_t = 100,
        value_parser = units::millis
    )]
    pub heartbeat_ms: u64,
    /// Minimum time without a leader before a member starts an election; a bare number is
    /// milliseconds
    #[arg(
        long,
        alias = "election-timeout",
        value_name = "TIME",
        default_value_t = 1000,
        value_parser = units::millis
    )]
    pub election_ms: u64,
    /// Number of applied entries between snapshots
    #[arg(long, alias = "snapshot-every", default_value_t = 10_000)]
    pub snapshot_count: u64,
    /// Number of revisions to retain; older ones are compacted every five minutes [default: retain
    /// all]
    #[arg(long)]
    pub auto_compaction_retention: Option<u64>,
    /// Number of Raft groups that hold data; with 2 or more, shards can move between them. Must be
    /// the same on all members and cannot be changed later
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=16))]
    pub shards: u64,
    /// PEM file with this member's certificate; enables TLS on all connections
    #[arg(long, requires = "key")]
    pub cert: Option<PathBuf>,
    /// PEM file with the certificate's private key
    #[arg(long, requires = "cert")]
    pub key: Option<PathBuf>,
    /// PEM file with the CA that signs peer and client certificates; makes client certificates
    /// mandatory
    #[arg(long, requires = "cert")]
    pub ca: Option<PathBuf>,
    /// Format of the log output
    #[arg(long, value_enum, default_value_t = LogFormat::Text)]
    pub log_format: LogFormat,
    /// Log level (error, warn or info) or a tracing filter
    #[arg(long, default_value = "info,openraft=warn")]
    pub log_level: String,
}

/// The value of `--initial-cluster-state`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum InitialClusterState {
    /// Create a new cluster with the other initial members.
    New,
    /// Join a running cluster, after `etcdctl member add`.
    Existing,
}

/// The format of the log output.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum LogFormat {
    /// Human-readable text.
    Text,
    /// One JSON object per line.
    Json,
}

/// An error from [`Flags::setup`].
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    /// A flag has an invalid value.
    #[error("--{flag}: {why}")]
    Flag {
        /// The flag's name, without the leading dashes.
        flag: &'static str,
        /// The reason why the value is invalid.
        why: String,
    },
    /// `--name` does not appear in `--initial-cluster`.
    #[error("--initial-cluster has no member named {name:?}; its members are {known}")]
    UnknownMember {
        /// The value of `--name`.
        name: String,
        /// The comma-separated names in `--initial-cluster`.
        known: String,
    },
    /// The member with this id is a voter or has received log entries, but its data directory is
    /// empty.
    #[error(
        "member {0:x} already joined the cluster, but its data directory is empty. The log \
         entries that the member acknowledged are lost. Remove the member and add a new one"
    )]
    Lost(u64),
    /// This member tried to join an existing cluster, but that cluster has no member with its peer
    /// URL.
    #[error(
        "the cluster at {peers} has no member with the peer URL {url}; add it first with \
         `etcdctl member add {name} --peer-urls={url}`"
    )]
    NotAdded {
        /// The comma-separated peer URLs that were queried.
        peers: String,
        /// This member's peer URL.
        url: String,
        /// This member's name.
        name: String,
    },
    /// This member tried to join an existing cluster, but none of the other members responded.
    #[error("cannot reach any cluster member at {peers}: {why}")]
    Nobody {
        /// The comma-separated peer URLs that were queried.
        peers: String,
        /// The error from the last peer.
        why: String,
    },
    /// The data directory cannot be used.
    #[error("{0}: {1}")]
    DataDir(PathBuf, io::Error),
    /// The certificates cannot be used.
    #[error(transparent)]
    Tls(#[from] TlsError),
}

/// Everything that is needed to start a node.
pub struct Setup {
    /// The node's configuration.
    pub config: NodeConfig,
    /// The network, which also serves HTTP/1.1 on the client port.
    pub net: ServerNet,
    /// The data directory.
    pub disk: ServerDisk,
    /// The metrics that are served at `/metrics`.
    pub metrics: Arc<Metrics>,
}

/// A member's id, its cluster's id, and the peer URLs of the founding members by id.
type ClusterIds = (u64, u64, BTreeMap<u64, String>);

fn flag_error(flag: &'static str) -> impl Fn(String) -> SetupError {
    move |why| SetupError::Flag { flag, why }
}

/// Derives a nonzero id from the first eight bytes of a hash of `parts`, as etcd does.
fn hash_id(parts: &[&str]) -> u64 {
    let mut hash = Sha256::new();
    for part in parts {
        hash.update(part);
        hash.update([0]);
    }
    let digest = hash.finalize();
    let first = *digest.first_chunk().expect("SHA-256 has 32 bytes");
    u64::from_be_bytes(first).max(1)
}

impl Flags {
    /// Returns the URLs in `given`, with a scheme added to each one that is only `host:port`. If
    /// any URL lacked a scheme, logs a deprecation warning that names `flag`.
    fn urls(&self, flag: &str, given: &str) -> String {
        let urls = with_scheme(given, self.scheme());
        if urls != given {
            tracing::warn!("--{flag}: an address without a scheme is deprecated; write {urls}");
        }
        urls
    }

    fn scheme(&self) -> &'static str {
        if self.cert.is_some() {
            "https://"
        } else {
            "http://"
        }
    }

    /// Returns each member's peer URLs by name, with `format_url` applied to every URL.
    fn initial_cluster(
        &self,
        format_url: impl Fn(&str) -> String,
    ) -> Result<BTreeMap<String, String>, SetupError> {
        let invalid = flag_error("initial-cluster");
        let text = self
            .initial_cluster
            .clone()
            .unwrap_or_else(|| format!("{}={}", self.name, self.listen_peer));
        let mut members: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for part in text.split(',') {
            let (name, url) = part
                .split_once('=')
                .ok_or_else(|| invalid(format!("expected NAME=URL, found {part:?}")))?;
            url_addr(&with_scheme(url, self.scheme())).map_err(&invalid)?;
            members
                .entry(name.to_string())
                .or_default()
                .push(format_url(url));
        }
        // A member may have several URLs; etcd sorts them.
        Ok(members
            .into_iter()
            .map(|(name, mut urls)| {
                (name, {
                    urls.sort();
                    urls.join(",")
                })
            })
            .collect())
    }

    fn listen_addr(&self, name: &'static str, url: &str) -> Result<SocketAddr, SetupError> {
        url_addr(&self.urls(name, url)).map_err(flag_error(name))
    }

    /// Returns the member and cluster ids for a new cluster with the members in `cluster`.
    ///
    /// `stored` holds the member id and cluster id from the data directory, if any. If an older
    /// release derived them from URLs without a scheme, those ids are kept.
    fn founding_ids(
        &self,
        cluster: &BTreeMap<String, String>,
        stored: Option<(u64, u64)>,
    ) -> Result<ClusterIds, SetupError> {
        let token = self.initial_cluster_token.as_str();
        let derive = |urls_by_name: &BTreeMap<String, String>| -> ClusterIds {
            let hashed: BTreeMap<u64, &str> = urls_by_name
                .values()
                .map(|urls| (hash_id(&[token, urls]), urls.as_str()))
                .collect();
            let cluster_parts: Vec<&str> =
                std::iter::once(token).chain(hashed.into_values()).collect();
            let members = urls_by_name
                .iter()
                .map(|(name, urls)| (hash_id(&[token, urls]), cluster[name].clone()))
                .collect();
            (
                hash_id(&[token, &urls_by_name[&self.name]]),
                hash_id(&cluster_parts),
                members,
            )
        };
        // Release 1657bdb hashed `host:port` without a scheme. A cluster that it created keeps
        // those ids, even after a scheme is added to the flags.
        let legacy_forms = [
            self.initial_cluster(str::to_string)?,
            self.initial_cluster(without_scheme)?,
        ];
        Ok(legacy_forms
            .iter()
            .map(derive)
            .find(|(member, cluster, _)| stored == Some((*member, *cluster)))
            .unwrap_or_else(|| derive(cluster)))
    }

    /// Returns the data directory, which defaults to `NAME.squall`.
    pub fn data_dir(&self) -> PathBuf {
        self.data_dir
            .clone()
            .unwrap_or_else(|| PathBuf::from(format!("{}.squall", self.name)))
    }

    fn net(&self) -> Result<ServerNet, SetupError> {
        match (&self.cert, &self.key) {
            (Some(cert), Some(key)) => {
                let files = TlsFiles {
                    cert: cert.clone(),
                    key: key.clone(),
                    ca: self.ca.clone(),
                };
                Ok(ServerNet::with_tls(Tls::load(&files)?))
            }
            _ => match [&self.listen_client, &self.listen_peer]
                .iter()
                .find(|url| url.starts_with("https://"))
            {
                Some(url) => Err(flag_error("cert")(format!(
                    "{url} requires TLS; pass --cert and --key, or use http://"
                ))),
                None => Ok(ServerNet::default()),
            },
        }
    }

    /// Validates the flags, opens the data directory and determines the member and cluster ids. A
    /// member that joins for the first time fetches the ids from its peers.
    pub async fn setup(&self) -> Result<Setup, SetupError> {
        if self.heartbeat_ms == 0 || self.election_ms < 5 * self.heartbeat_ms {
            return Err(flag_error("election-ms")(
                "must be at least 5 times --heartbeat-ms, and --heartbeat-ms must be at least 1"
                    .to_string(),
            ));
        }
        if self.snapshot_count == 0 {
            return Err(flag_error("snapshot-count")(
                "must be at least 1".to_string(),
            ));
        }
        let cluster = self.initial_cluster(|url| match self.initial_cluster {
            Some(_) => self.urls("initial-cluster", url),
            None => with_scheme(url, self.scheme()),
        })?;
        let Some(urls) = cluster.get(&self.name) else {
            let identity = cluster.keys().cloned().collect::<Vec<_>>().join(", ");
            return Err(SetupError::UnknownMember {
                name: self.name.clone(),
                known: identity,
            });
        };
        let net = self.net()?;
        let dir = self.data_dir();
        let metrics = Arc::<Metrics>::default();
        let disk = ServerDisk::new(
            RealDisk::open(&dir).map_err(|e| SetupError::DataDir(dir.clone(), e))?,
            metrics.clone(),
        );
        let identity = read_identity::<ServerEnv>(&disk)
            .await
            .map_err(|e| SetupError::DataDir(dir, e))?;

        let (member_id, cluster_id, members) = match (self.initial_cluster_state, identity) {
            (InitialClusterState::New, identity) => self.founding_ids(
                &cluster,
                identity.map(|identity| (identity.member_id, identity.cluster_id)),
            )?,
            (InitialClusterState::Existing, Some(identity)) => (
                identity.member_id,
                identity.cluster_id,
                [(identity.member_id, urls.clone())].into(),
            ),
            (InitialClusterState::Existing, None) => {
                let (reply, mine) = self.fetch_own_member_id(&net, &cluster, urls).await?;
                (mine, reply.cluster_id, [(mine, urls.clone())].into())
            }
        };
        let election = Duration::from_millis(self.election_ms);
        let client_urls = match &self.advertise_client {
            Some(urls) => self.urls("advertise-client", urls),
            None => with_scheme(&self.listen_client, self.scheme()),
        };
        let config = NodeConfig {
            name: self.name.clone(),
            cluster_id,
            members,
            founding: self.initial_cluster_state == InitialClusterState::New,
            listen_peers: self.listen_addr("listen-peer", &self.listen_peer)?,
            listen_clients: self.listen_addr("listen-client", &self.listen_client)?,
            client_urls: client_urls.split(',').map(str::to_string).collect(),
            heartbeat: Duration::from_millis(self.heartbeat_ms),
            election_timeout_min: election,
            election_timeout_max: 2 * election,
            from_last_heartbeat: true,
            // As in etcd, a request may wait for a slow disk and an election.
            request_timeout: Duration::from_secs(5) + 2 * election,
            snapshot_every: self.snapshot_count,
            keep_entries: (self.snapshot_count / 5).max(1),
            shards: self.shards,
            lease_check: Duration::from_millis(100),
            auto_compaction: self
                .auto_compaction_retention
                .map(|keep| (Duration::from_secs(300), keep)),
            ..NodeConfig::new(member_id, BTreeMap::new())
        };
        let http_metrics = metrics.clone();
        let net = net.with_http1(config.listen_clients, |in_process_net| {
            Arc::new(HttpServer::new(in_process_net, http_metrics))
        });
        Ok(Setup {
            config,
            net,
            disk,
            metrics,
        })
    }

    /// Queries the other members for the id of the member that has the peer URLs `urls`.
    async fn fetch_own_member_id(
        &self,
        net: &ServerNet,
        cluster: &BTreeMap<String, String>,
        urls: &str,
    ) -> Result<(MembersReply, u64), SetupError> {
        let others: Vec<&str> = cluster
            .iter()
            .filter(|(name, _)| **name != self.name)
            .flat_map(|(_, urls)| urls.split(','))
            .collect();
        let peers = others.join(",");
        if others.is_empty() {
            return Err(flag_error("initial-cluster")(
                "must list at least one other member to join an existing cluster".to_string(),
            ));
        }
        let (mut why, mut is_unknown) = (String::new(), false);
        for url in others {
            let addr = url_addr(url).map_err(flag_error("initial-cluster"))?;
            let mut peer = PeerClient::new(Channel::<ServerEnv>::new(
                net.clone(),
                addr,
                ChannelOptions::default(),
            ));
            match peer.members(MembersRequest { confirmed: true }).await {
                Err(status) => why = format!("{url}: {}", status.message()),
                Ok(reply) => {
                    let reply = reply.into_inner();
                    let mine = reply.members.iter().find(|m| {
                        m.peer_ur_ls
                            .iter()
                            .any(|theirs| urls.split(',').any(|mine| mine == theirs))
                    });
                    match mine.map(|m| m.id) {
                        Some(id)
                            if reply.voters.contains(&id) || reply.replicated.contains(&id) =>
                        {
                            return Err(SetupError::Lost(id));
                        }
                        Some(id) => return Ok((reply, id)),
                        // This peer may be lagging, so try the next one.
                        None => is_unknown = true,
                    }
                }
            }
        }
        if is_unknown {
            Err(SetupError::NotAdded {
                peers,
                url: urls.to_string(),
                name: self.name.clone(),
            })
        } else {
            Err(SetupError::Nobody { peers, why })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn founded(members: &str, stored: Option<(u64, u64)>) -> ClusterIds {
        let flags = Flags::parse_from(["squall-node", "--name", "a", "--initial-cluster", members]);
        flags
            .founding_ids(
                &flags
                    .initial_cluster(|url| with_scheme(url, "http://"))
                    .unwrap(),
                stored,
            )
            .unwrap()
    }

    #[test]
    fn timing_flags_take_milliseconds_or_a_duration() {
        let flags = Flags::parse_from([
            "squall-node",
            "--heartbeat-interval",
            "50",
            "--election-timeout",
            "1.5 s",
        ]);
        assert_eq!((flags.heartbeat_ms, flags.election_ms), (50, 1500));
    }

    const BARE: &str = "a=127.0.0.1:1,b=127.0.0.1:2";
    const FULL: &str = "a=http://127.0.0.1:1,b=http://127.0.0.1:2";

    #[test]
    fn a_new_cluster_has_the_same_ids_with_and_without_a_scheme() {
        assert_eq!(founded(BARE, None), founded(FULL, None));
    }

    #[test]
    fn cluster_created_by_1657bdb_without_scheme_keeps_its_ids() {
        let mut members =
            ["127.0.0.1:1", "127.0.0.1:2"].map(|url| (hash_id(&["squall-cluster", url]), url));
        let member = members[0].0;
        members.sort_unstable();
        let cluster = hash_id(&["squall-cluster", members[0].1, members[1].1]);
        let expected = (
            member,
            cluster,
            members
                .iter()
                .map(|(id, url)| (*id, format!("http://{url}")))
                .collect(),
        );
        assert_eq!(founded(BARE, Some((member, cluster))), expected);
        assert_eq!(founded(FULL, Some((member, cluster))), expected);
        assert_eq!(
            founded(BARE, Some((member, 7))),
            founded(FULL, None),
            "ids stored by another cluster must not be reused"
        );
    }
}
