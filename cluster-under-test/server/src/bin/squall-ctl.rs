//! Looks into the nodes of a cluster.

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

/// Looks into the nodes of a cluster, each by itself.
#[derive(Parser)]
#[command(name = "squall-ctl", version)]
struct Cli {
    #[command(flatten)]
    to: To,
    #[command(subcommand)]
    command: Command,
}

#[derive(Args)]
struct To {
    /// The nodes' client addresses
    #[arg(
        long,
        global = true,
        value_delimiter = ',',
        default_value = "http://127.0.0.1:2379"
    )]
    endpoints: Vec<String>,
    /// A client's certificate, in PEM: with it, connections are under TLS
    #[arg(long, global = true, requires = "key")]
    cert: Option<PathBuf>,
    /// Its private key
    #[arg(long, global = true, requires = "cert")]
    key: Option<PathBuf>,
    /// Who signed the nodes' certificates
    #[arg(long, global = true, requires = "cert")]
    ca: Option<PathBuf>,
}

#[derive(Subcommand)]
enum Command {
    /// What each node thinks of its Raft group: term, vote, log, commit, and a part of the log
    Describe {
        /// Which Raft group
        #[arg(long, default_value_t = 0)]
        group: u64,
        /// A part of the log: FIRST..LAST
        #[arg(long, value_parser = parse_range)]
        log: Option<(u64, u64)>,
    },
    /// Puts or gets for a while, as fast as the nodes answer or at a steady rate, and says how many there were: with nodes of ours or of etcd
    Load {
        /// What they ask
        #[arg(long, value_enum, default_value_t = Load::Puts)]
        what: Load,
        /// How many clients, each on a connection of its own, spread over the endpoints
        #[arg(long, default_value_t = 1)]
        clients: u64,
        /// For how long; a bare number is seconds
        #[arg(long, value_name = "TIME", default_value = "5s", value_parser = units::seconds)]
        seconds: Duration,
        /// The size of each value; a bare number is bytes
        #[arg(long, value_name = "SIZE", default_value_t = 256, value_parser = parse_size)]
        size: usize,
        /// How many requests a second, of all clients together [default: as many as are answered]
        #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
        rate: Option<u64>,
    },
    /// Where the shards are that ever moved, and where they go
    Shards {
        /// Every one of them, moved or not
        #[arg(long)]
        all: bool,
    },
    /// Moves a shard to another Raft group, and waits until it is there
    MoveShard {
        /// Which: the one that has this key
        #[arg(value_name = "KEY")]
        of: String,
        /// Where to: a Raft group with data, from 1
        group: u64,
    },
    /// Greets each node
    Hello {
        /// By this name
        name: String,
    },
}

fn parse_size(text: &str) -> Result<usize, String> {
    let bytes = Some(units::bytes(text)?)
        .filter(|bytes| *bytes <= 1 << 30)
        .ok_or("a value can have at most 1GiB")?;
    Ok(bytes as usize)
}

fn parse_range(text: &str) -> Result<(u64, u64), String> {
    let (first, last) = text
        .split_once("..")
        .ok_or("a part of the log is given as FIRST..LAST")?;
    let number = |n: &str| n.parse::<u64>().map_err(|e| format!("{n:?}: {e}"));
    let (first, last) = (number(first)?, number(last)?);
    if last < first {
        Err(format!("{last} is before {first}"))
    } else {
        Ok((first, last))
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    match run(Cli::parse()).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!("squall-ctl: {why}");
            ExitCode::FAILURE
        }
    }
}

fn channels(to: &To) -> Result<Vec<(String, Channel<ServerEnv>)>, String> {
    let net = match (&to.cert, &to.key) {
        (Some(cert), Some(key)) => {
            let files = TlsFiles {
                cert: cert.clone(),
                key: key.clone(),
                ca: to.ca.clone(),
            };
            ServerNet::with_tls(Tls::load(&files).map_err(|e| e.to_string())?)
        }
        _ => ServerNet::default(),
    };
    // etcd ends a connection that pings more often than every five seconds.
    let options = ChannelOptions {
        ping_after: Duration::from_secs(30),
        ..Default::default()
    };
    let channel = |url: &String| {
        // As etcdctl's, an endpoint may be an address alone.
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
    to.endpoints.iter().map(channel).collect()
}

#[derive(Tabled)]
struct Described {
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
struct Logged {
    id: String,
    index: u64,
    term: u64,
    kind: String,
    bytes: u64,
}

fn or_dash(number: Option<u64>) -> String {
    number.map_or_else(|| "-".to_string(), |n| n.to_string())
}

fn member(id: u64) -> String {
    if id == 0 {
        "-".to_string()
    } else {
        format!("{id:x}")
    }
}

fn described(endpoint: &str, raft: &DescribeRaftResponse) -> Described {
    let state = match raft.state() {
        State::Learner => "learner",
        State::Follower => "follower",
        State::Candidate => "candidate",
        State::Leader => "leader",
        State::Shutdown => "shut down",
    };
    Described {
        endpoint: endpoint.to_string(),
        id: member(raft.id),
        state,
        term: raft.current_term,
        voted_for: member(raft.voted_for),
        leader: member(raft.leader),
        commit: or_dash(raft.commit_index),
        applied: or_dash(raft.applied_index),
        last_index: or_dash(raft.last_log_index),
        last_term: or_dash(raft.last_log_term),
        snapshot: or_dash(raft.snapshot_index),
    }
}

/// What clients ask that only measure.
#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Load {
    /// Writes of a value
    Puts,
    /// Linearizable reads, of one key each
    Gets,
}

/// What one client asks.
#[derive(Clone, Copy)]
struct Asked {
    what: Load,
    size: usize,
    /// From one request to the next, at the least.
    pace: Duration,
    until: LocalInstant,
}

/// One client's requests, one after the other; how long each took.
async fn ask(
    node: Channel<ServerEnv>,
    client: u64,
    Asked {
        what,
        size,
        pace,
        until,
    }: Asked,
) -> Result<Vec<Duration>, String> {
    let mut kv = KvClient::new(node);
    let mut took = Vec::new();
    let mut next = ServerEnv::now();
    while next.max(ServerEnv::now()) < until {
        ServerEnv::sleep_until(next).await;
        next = next + pace;
        // Each client's keys are a shard of their own.
        let key = format!("load-{client}/{}", took.len() % 1000);
        let began = ServerEnv::now();
        let answered = match what {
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
        answered.map_err(|status| format!("client {client}: {}", status.message()))?;
        took.push(ServerEnv::now().since(began));
    }
    Ok(took)
}

async fn load(to: &To, clients: u64, lasts: Duration, asked: Asked) -> Result<(), String> {
    let mut running = Vec::new();
    for client in 0..clients {
        // A connection of its own.
        let mut nodes = channels(to)?;
        let at = client as usize % nodes.len();
        running.push(ServerEnv::spawn(ask(
            nodes.swap_remove(at).1,
            client,
            asked,
        )));
    }
    let mut took = Vec::new();
    for client in running {
        took.extend(client.await.map_err(|e| e.to_string())??);
    }
    took.sort_unstable();
    let at = |part: usize| {
        took.get(took.len() * part / 100)
            .copied()
            .unwrap_or_default()
            .as_secs_f64()
            * 1e3
    };
    let rate = took.len() as f64 / lasts.as_secs_f64();
    let size = asked.size;
    let asked = match asked.what {
        Load::Puts => "puts",
        Load::Gets => "gets",
    };
    let longest = took
        .last()
        .map_or(0.0, |longest| longest.as_secs_f64() * 1e3);
    println!(
        "{rate:.0} {asked}/s by {clients} clients, {size} bytes each; p50 {:.2} ms, p99 {:.2} ms, longest {longest:.0} ms",
        at(50),
        at(99)
    );
    Ok(())
}

#[derive(Tabled)]
struct Placed {
    shard: u64,
    group: u64,
    /// How often it has moved.
    moves: u64,
    #[tabled(rename = "goes to")]
    goes_to: String,
}

async fn shards(node: Channel<ServerEnv>) -> Result<Vec<Shard>, String> {
    let told = AdminClient::new(node)
        .shards(ShardsRequest {})
        .await
        .map_err(|status| status.message().to_string())?;
    match told.into_inner().shards {
        none if none.is_empty() => {
            Err("the data is in one Raft group: start the members with --shards".to_string())
        }
        shards => Ok(shards),
    }
}

async fn move_shard(node: Channel<ServerEnv>, key: &str, group: u64) -> Result<(), String> {
    let slot = u64::from(slot_of(key.as_bytes()).0);
    let asked = AdminClient::new(node.clone())
        .move_shard(MoveShardRequest { slot, group })
        .await;
    let epoch = asked
        .map_err(|status| status.message().to_string())?
        .into_inner()
        .epoch;
    loop {
        let now = shards(node.clone()).await?;
        let it = now
            .iter()
            .find(|shard| shard.slot == slot)
            .ok_or("a shard that is not there")?;
        if it.epoch >= epoch {
            println!("shard {slot}, which has {key}, is in group {}", it.group);
            return Ok(());
        }
        ServerEnv::sleep(Duration::from_millis(50)).await;
    }
}

async fn run(cli: Cli) -> Result<(), String> {
    let channels = channels(&cli.to)?;
    let first = channels
        .first()
        .map(|(_, channel)| channel.clone())
        .ok_or("no endpoint")?;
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
                        nodes.push(described(&endpoint, &raft));
                        let id = member(raft.id);
                        let logged =
                            |e: squall_cluster::pb::admin::describe_raft_response::Entry| Logged {
                                id: id.clone(),
                                index: e.index,
                                term: e.term,
                                kind: e.kind,
                                bytes: e.bytes,
                            };
                        entries.extend(raft.entries.into_iter().map(logged));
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
            let placed = |shard: Shard| Placed {
                shard: shard.slot,
                group: shard.group,
                moves: shard.epoch - 1,
                goes_to: if shard.moves_to == 0 {
                    "-".to_string()
                } else {
                    shard.moves_to.to_string()
                },
            };
            let shown = shards(first)
                .await?
                .into_iter()
                .filter(|shard| all || shard.epoch > 1 || shard.moves_to > 0);
            println!("{}", Table::new(shown.map(placed)).with(Style::psql()));
        }
        Command::MoveShard { of, group } => move_shard(first, &of, group).await?,
        Command::Load {
            what,
            clients,
            seconds: lasts,
            size,
            rate,
        } => {
            let pace = rate.map_or(Duration::ZERO, |rate| {
                Duration::from_secs(clients).div_f64(rate as f64)
            });
            load(
                &cli.to,
                clients,
                lasts,
                Asked {
                    what,
                    size,
                    pace,
                    until: ServerEnv::now() + lasts,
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
                    Ok(answer) => println!("{endpoint}: {}", answer.into_inner().message),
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
