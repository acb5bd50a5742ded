//! A command-line tool that inspects nodes, moves shards and generates load.

use clap::{Args, Parser, Subcommand};
use squall_cluster::{
    pb::{
        admin::{
            DescribeRaftRequest, DescribeRaftResponse, MoveShardRequest, ShardsRequest,
            admin_client::AdminClient, describe_raft_response::State, shards_response::Shard,
        },
        etcdserverpb::{PutRequest, RangeRequest, kv_client::KvClient},
        myservice::{Request as Greeting, my_service_client::MyServiceClient},
    },
    slot_of, url_addr,
};
use squall_env::{Env, LocalInstant};
use squall_input::units;
use squall_rpc::{Channel, ChannelOptions};
use squall_server::{ServerEnv, ServerNet, Tls, TlsFiles};
use std::{path::PathBuf, process::ExitCode, time::Duration};
use tabled::{Table, Tabled, settings::Style};

/// Inspect the nodes of a cluster, move shards and generate load.
#[derive(Parser)]
#[command(name = "squall-ctl", version)]
struct Cli {
    #[command(flatten)]
    connect: ConnectArgs,
    #[command(subcommand)]
    command: Command,
}

#[derive(Args)]
struct ConnectArgs {
    /// Comma-separated client URLs of the nodes
    #[arg(
        long,
        global = true,
        value_delimiter = ',',
        default_value = "http://127.0.0.1:2379"
    )]
    endpoints: Vec<String>,
    /// PEM file with the client certificate; enables TLS
    #[arg(long, global = true, requires = "key")]
    cert: Option<PathBuf>,
    /// PEM file with the certificate's private key
    #[arg(long, global = true, requires = "cert")]
    key: Option<PathBuf>,
    /// PEM file with the CA that signed the nodes' certificates
    #[arg(long, global = true, requires = "cert")]
    ca: Option<PathBuf>,
}

#[derive(Subcommand)]
enum Command {
    /// Show each node's Raft state (term, vote, log and commit index), and optionally log entries
    Describe {
        /// Raft group to describe
        #[arg(long, default_value_t = 0)]
        group: u64,
        /// Also show the log entries in this range of indexes
        #[arg(long, value_name = "FIRST..LAST", value_parser = parse_range)]
        log: Option<(u64, u64)>,
    },
    /// Send puts or gets to squall-node or etcd, and report throughput and latency
    Load {
        /// Type of request to send
        #[arg(long, value_enum, default_value_t = Load::Puts)]
        op: Load,
        /// Number of clients; each has its own connection, and they are spread over the endpoints
        #[arg(long, default_value_t = 1)]
        clients: u64,
        /// Duration of the load; a bare number is seconds
        #[arg(long, value_name = "TIME", default_value = "5s", value_parser = units::seconds)]
        seconds: Duration,
        /// Size of each value; a bare number is bytes
        #[arg(long, value_name = "SIZE", default_value_t = 256, value_parser = parse_size)]
        size: usize,
        /// Total requests per second over all clients [default: unlimited]
        #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
        rate: Option<u64>,
    },
    /// List the shards that have moved or are moving
    Shards {
        /// Also list the shards that have never moved
        #[arg(long)]
        all: bool,
    },
    /// Move a shard to another Raft group and wait for the move to finish
    MoveShard {
        /// Any key in the shard to move
        // Naming this field `key` would collide with the global `--key` flag.
        #[arg(value_name = "KEY")]
        shard_key: String,
        /// Destination Raft group; data groups are numbered from 1
        group: u64,
    },
    /// Send a greeting to each node to check that it responds
    Hello {
        /// Name to include in the greeting
        name: String,
    },
}

fn parse_size(text: &str) -> Result<usize, String> {
    let bytes = Some(units::bytes(text)?)
        .filter(|bytes| *bytes <= 1 << 30)
        .ok_or("the size must be at most 1GiB")?;
    Ok(bytes as usize)
}

fn parse_range(text: &str) -> Result<(u64, u64), String> {
    let (first, last) = text
        .split_once("..")
        .ok_or("expected a range of the form FIRST..LAST")?;
    let number = |n: &str| n.parse::<u64>().map_err(|e| format!("{n:?}: {e}"));
    let (first, last) = (number(first)?, number(last)?);
    if last < first {
        Err(format!(
            "the last index ({last}) is less than the first ({first})"
        ))
    } else {
        Ok((first, last))
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    match run(Cli::parse()).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("squall-ctl: {error}");
            ExitCode::FAILURE
        }
    }
}

fn channels(connect: &ConnectArgs) -> Result<Vec<(String, Channel<ServerEnv>)>, String> {
    let net = match (&connect.cert, &connect.key) {
        (Some(cert), Some(key)) => {
            let files = TlsFiles {
                cert: cert.clone(),
                key: key.clone(),
                ca: connect.ca.clone(),
            };
            ServerNet::with_tls(Tls::load(&files).map_err(|e| e.to_string())?)
        }
        _ => ServerNet::default(),
    };
    // etcd closes a connection that pings more often than every five seconds.
    let options = ChannelOptions {
        ping_after: Duration::from_secs(30),
        ..Default::default()
    };
    let channel = |url: &String| {
        // As in etcdctl, the scheme is optional.
        let addr = if url.contains("://") {
            url_addr(url)
        } else {
            url_addr(&format!("http://{url}"))
        }?;
        Ok((
            url.clone(),
            Channel::new(net.clone(), addr, options.clone()),
        ))
    };
    connect.endpoints.iter().map(channel).collect()
}

#[derive(Tabled)]
struct NodeRow {
    endpoint: String,
    id: String,
    state: &'static str,
    term: u64,
    #[tabled(rename = "voted for")]
    voted_for: String,
    leader: String,
    commit: String,
    applied: String,
    #[tabled(rename = "last index")]
    last_index: String,
    #[tabled(rename = "last term")]
    last_term: String,
    snapshot: String,
}

#[derive(Tabled)]
struct EntryRow {
    id: String,
    index: u64,
    term: u64,
    kind: String,
    bytes: u64,
}

fn or_dash(number: Option<u64>) -> String {
    number.map_or_else(|| "-".to_string(), |n| n.to_string())
}

fn format_member(id: u64) -> String {
    if id == 0 {
        "-".to_string()
    } else {
        format!("{id:x}")
    }
}

fn node_row(endpoint: &str, raft: &DescribeRaftResponse) -> NodeRow {
    let state = match raft.state() {
        State::Learner => "learner",
        State::Follower => "follower",
        State::Candidate => "candidate",
        State::Leader => "leader",
        State::Shutdown => "shut down",
    };
    NodeRow {
        endpoint: endpoint.to_string(),
        id: format_member(raft.id),
        state,
        term: raft.current_term,
        voted_for: format_member(raft.voted_for),
        leader: format_member(raft.leader),
        commit: or_dash(raft.commit_index),
        applied: or_dash(raft.applied_index),
        last_index: or_dash(raft.last_log_index),
        last_term: or_dash(raft.last_log_term),
        snapshot: or_dash(raft.snapshot_index),
    }
}

/// The type of request that `load` sends.
#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Load {
    /// Writes of a single key
    Puts,
    /// Linearizable reads of a single key
    Gets,
}

/// The settings of each load client.
#[derive(Clone, Copy)]
struct LoadOptions {
    op: Load,
    size: usize,
    /// The time between the scheduled starts of two requests. Zero means no rate limit.
    interval: Duration,
    until: LocalInstant,
}

/// Sends one client's requests sequentially, and returns their latencies.
async fn run_load_client(
    node: Channel<ServerEnv>,
    client: u64,
    LoadOptions {
        op,
        size,
        interval,
        until,
    }: LoadOptions,
) -> Result<Vec<Duration>, String> {
    let mut kv = KvClient::new(node);
    let mut latencies = Vec::new();
    let mut next = ServerEnv::now();
    while next.max(ServerEnv::now()) < until {
        ServerEnv::sleep_until(next).await;
        next = next + interval;
        // The prefix puts all keys of one client into the same shard.
        let key = format!("load-{client}/{}", latencies.len() % 1000);
        let start = ServerEnv::now();
        let result = match op {
            Load::Puts => kv
                .put(PutRequest {
                    key: key.into(),
                    value: vec![b'x'; size].into(),
                    ..Default::default()
                })
                .await
                .map(drop),
            Load::Gets => kv
                .range(RangeRequest {
                    key: key.into(),
                    ..Default::default()
                })
                .await
                .map(drop),
        };
        result.map_err(|status| format!("client {client}: {}", status.message()))?;
        latencies.push(ServerEnv::now().since(start));
    }
    Ok(latencies)
}

async fn load(
    connect: &ConnectArgs,
    clients: u64,
    duration: Duration,
    options: LoadOptions,
) -> Result<(), String> {
    let mut running = Vec::new();
    for client in 0..clients {
        // Create new channels, so that each client has its own connection.
        let mut nodes = channels(connect)?;
        let at = client as usize % nodes.len();
        running.push(ServerEnv::spawn(run_load_client(
            nodes.swap_remove(at).1,
            client,
            options,
        )));
    }
    let mut latencies = Vec::new();
    for client in running {
        latencies.extend(client.await.map_err(|e| e.to_string())??);
    }
    latencies.sort_unstable();
    let at = |part: usize| {
        latencies
            .get(latencies.len() * part / 100)
            .copied()
            .unwrap_or_default()
            .as_secs_f64()
            * 1e3
    };
    let rate = latencies.len() as f64 / duration.as_secs_f64();
    let size = options.size;
    let op = match options.op {
        Load::Puts => "puts",
        Load::Gets => "gets",
    };
    let longest = latencies
        .last()
        .map_or(0.0, |longest| longest.as_secs_f64() * 1e3);
    println!(
        "{rate:.0} {op}/s from {clients} clients, {size} bytes each; \
         p50 {:.2} ms, p99 {:.2} ms, max {longest:.0} ms",
        at(50),
        at(99)
    );
    Ok(())
}

#[derive(Tabled)]
struct ShardRow {
    shard: u64,
    group: u64,
    /// The number of times that the shard has moved.
    moves: u64,
    #[tabled(rename = "moving to")]
    moving_to: String,
}

async fn shards(node: Channel<ServerEnv>) -> Result<Vec<Shard>, String> {
    let response = AdminClient::new(node)
        .shards(ShardsRequest {})
        .await
        .map_err(|status| status.message().to_string())?;
    match response.into_inner().shards {
        none if none.is_empty() => Err(
            "the cluster is not sharded; its members must be created with --shards 2 or more"
                .to_string(),
        ),
        shards => Ok(shards),
    }
}

async fn move_shard(node: Channel<ServerEnv>, key: &str, group: u64) -> Result<(), String> {
    let slot = u64::from(slot_of(key.as_bytes()).0);
    let response = AdminClient::new(node.clone())
        .move_shard(MoveShardRequest { slot, group })
        .await;
    let epoch = response
        .map_err(|status| status.message().to_string())?
        .into_inner()
        .epoch;
    loop {
        let now = shards(node.clone()).await?;
        let shard = now
            .iter()
            .find(|shard| shard.slot == slot)
            .ok_or("the cluster's shard list does not include the key's shard")?;
        if shard.epoch >= epoch {
            println!(
                "shard {slot}, which contains {key}, is in group {}",
                shard.group
            );
            return Ok(());
        }
        ServerEnv::sleep(Duration::from_millis(50)).await;
    }
}

async fn run(cli: Cli) -> Result<(), String> {
    let channels = channels(&cli.connect)?;
    let first = channels
        .first()
        .map(|(_, channel)| channel.clone())
        .ok_or("--endpoints is empty")?;
    let mut failed = Vec::new();
    match cli.command {
        Command::Describe { group, log } => {
            let (first, last) = log.unwrap_or((0, 0));
            let (mut nodes, mut entries) = (Vec::new(), Vec::new());
            for (endpoint, channel) in channels {
                match AdminClient::new(channel)
                    .describe_raft(DescribeRaftRequest { group, first, last })
                    .await
                {
                    Ok(raft) => {
                        let raft = raft.into_inner();
                        nodes.push(node_row(&endpoint, &raft));
                        let id = format_member(raft.id);
                        let entry_row =
                            |e: squall_cluster::pb::admin::describe_raft_response::Entry| {
                                EntryRow {
                                    id: id.clone(),
                                    index: e.index,
                                    term: e.term,
                                    kind: e.kind,
                                    bytes: e.bytes,
                                }
                            };
                        entries.extend(raft.entries.into_iter().map(entry_row));
                    }
                    Err(status) => failed.push(format!("{endpoint}: {}", status.message())),
                }
            }
            if !nodes.is_empty() {
                println!("{}", Table::new(nodes).with(Style::psql()));
            }
            if !entries.is_empty() {
                println!("\n{}", Table::new(entries).with(Style::psql()));
            }
        }
        Command::Shards { all } => {
            let shard_row = |shard: Shard| ShardRow {
                shard: shard.slot,
                group: shard.group,
                moves: shard.epoch - 1,
                moving_to: if shard.moves_to == 0 {
                    "-".to_string()
                } else {
                    shard.moves_to.to_string()
                },
            };
            let shown = shards(first)
                .await?
                .into_iter()
                .filter(|shard| all || shard.epoch > 1 || shard.moves_to > 0);
            println!("{}", Table::new(shown.map(shard_row)).with(Style::psql()));
        }
        Command::MoveShard { shard_key, group } => move_shard(first, &shard_key, group).await?,
        Command::Load {
            op,
            clients,
            seconds: duration,
            size,
            rate,
        } => {
            let interval = rate.map_or(Duration::ZERO, |rate| {
                Duration::from_secs(clients).div_f64(rate as f64)
            });
            load(
                &cli.connect,
                clients,
                duration,
                LoadOptions {
                    op,
                    size,
                    interval,
                    until: ServerEnv::now() + duration,
                },
            )
            .await?
        }
        Command::Hello { name } => {
            for (endpoint, channel) in channels {
                match MyServiceClient::new(channel)
                    .my_method(Greeting { name: name.clone() })
                    .await
                {
                    Ok(response) => println!("{endpoint}: {}", response.into_inner().message),
                    Err(status) => failed.push(format!("{endpoint}: {}", status.message())),
                }
            }
        }
    }
    if failed.is_empty() {
        Ok(())
    } else {
        Err(failed.join("\n"))
    }
}
