//! Helpers that run `squall-node` and etcd as real processes on loopback.
#![allow(dead_code, unreachable_pub, reason = "no test uses all of it")]

pub mod json;
pub mod requests;

use squall_cluster::pb::etcdserverpb::{self as pb, kv_client::KvClient};
use squall_env::{Env, real::TokioEnv};
use squall_rpc::{Channel, ChannelOptions};
use std::{
    collections::BTreeMap,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::Duration,
};
use tonic::Status;

/// Reserves loopback ports for the rest of this process.
///
/// Each port stays bound to a socket that never listens, so the kernel assigns it to no other test,
/// process or outgoing connection, even while its server is down. Servers can still listen on it,
/// because they set `SO_REUSEADDR` too.
pub fn free_ports(count: usize) -> Vec<SocketAddr> {
    let reserve = |_| {
        let socket = tokio::net::TcpSocket::new_v4().unwrap();
        socket.set_reuseaddr(true).unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let addr = socket.local_addr().unwrap();
        std::mem::forget(socket);
        addr
    };
    (0..count).map(reserve).collect()
}

/// Returns the path of the program `name` (`etcd` or `etcdctl`). Searches the directory in the
/// environment variable `dir_variable`, or the `PATH` if that variable is not set.
///
/// The program must be version 3.4 if `dir_variable` ends with `34`, and 3.5 otherwise. Panics if
/// no such program is found.
pub fn program(name: &str, dir_variable: &str) -> PathBuf {
    let version = if dir_variable.ends_with("34") {
        "3.4."
    } else {
        "3.5."
    };
    let dirs = std::env::var_os(dir_variable)
        .or_else(|| std::env::var_os("PATH"))
        .unwrap_or_default();
    let found = std::env::split_paths(&dirs)
        .map(|dir| dir.join(name))
        .find(|path| has_version(path, name, version));
    found.unwrap_or_else(|| {
        panic!(
            "this test needs {name} {version}x, which is not in {dirs:?}: \
             set {dir_variable} to its directory"
        )
    })
}

fn has_version(path: &PathBuf, name: &str, version: &str) -> bool {
    let version_arg = if name == "etcdctl" {
        "version"
    } else {
        "--version"
    };
    let output = Command::new(path)
        .arg(version_arg)
        .env("ETCDCTL_API", "3")
        .output();
    output.is_ok_and(|output| {
        String::from_utf8_lossy(&output.stdout)
            .lines()
            .next()
            .is_some_and(|line| line.contains(&format!(": {version}")))
    })
}

/// A child process that is killed on drop.
pub struct Process(pub Child);

impl Process {
    /// Sends SIGKILL and waits for the process to exit.
    pub fn kill(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

/// A cluster of `squall-node` processes named n1, n2 and so on.
pub struct Cluster {
    pub dir: tempfile::TempDir,
    pub clients: Vec<SocketAddr>,
    pub peers: Vec<SocketAddr>,
    /// The addresses at which members dial each other. Equal to `peers` unless relays are used.
    advertised: Vec<SocketAddr>,
    running: BTreeMap<usize, Process>,
    extra: Vec<String>,
}

impl Cluster {
    pub fn start(nodes: usize) -> Cluster {
        Self::start_with(
            nodes,
            &[
                "--election-ms",
                "500",
                "--heartbeat-ms",
                "50",
                "--snapshot-count",
                "50",
            ],
        )
    }

    /// Starts a cluster, passing the `extra` flags to every node.
    pub fn start_with(nodes: usize, extra: &[&str]) -> Cluster {
        Self::launch(nodes, extra, None)
    }

    /// Starts a cluster with default flags, whose nodes connect to each other through the addresses
    /// in `relays`. The caller must forward each relay address to the matching address in `peers`.
    pub fn start_behind(relays: Vec<SocketAddr>) -> Cluster {
        Self::launch(relays.len(), &[], Some(relays))
    }

    fn launch(nodes: usize, extra: &[&str], relays: Option<Vec<SocketAddr>>) -> Cluster {
        let ports = free_ports(2 * nodes);
        let (clients, peers) = (ports[..nodes].to_vec(), ports[nodes..].to_vec());
        let extra = extra.iter().map(|s| s.to_string()).collect();
        let advertised = relays.unwrap_or_else(|| peers.clone());
        let mut cluster = Cluster {
            dir: tempfile::tempdir().unwrap(),
            clients,
            peers,
            advertised,
            running: BTreeMap::new(),
            extra,
        };
        (0..nodes).for_each(|i| cluster.boot(i));
        cluster
    }

    pub fn initial_cluster(&self) -> String {
        let members: Vec<String> = self
            .advertised
            .iter()
            .enumerate()
            .map(|(i, addr)| format!("n{}=http://{addr}", i + 1))
            .collect();
        members.join(",")
    }

    pub fn data_dir(&self, i: usize) -> PathBuf {
        self.dir.path().join(format!("n{}", i + 1))
    }

    pub fn boot(&mut self, i: usize) {
        // Logs go to the temporary directory, unless `SQUALL_TEST_LOGS` names one that outlives the
        // test.
        let logs = std::env::var_os("SQUALL_TEST_LOGS")
            .map_or_else(|| self.dir.path().to_path_buf(), PathBuf::from);
        let log = std::fs::File::options()
            .create(true)
            .append(true)
            .open(logs.join(format!("n{}-{}.log", i + 1, self.peers[i].port())));
        let log = log.map_or_else(|_| Stdio::null(), Stdio::from);
        let child = Command::new(env!("CARGO_BIN_EXE_squall-node"))
            .args([
                "--name",
                &format!("n{}", i + 1),
                "--initial-cluster",
                &self.initial_cluster(),
            ])
            .args([
                "--listen-client",
                &format!("http://{}", self.clients[i]),
                "--listen-peer",
                &format!("http://{}", self.peers[i]),
            ])
            .args(&self.extra)
            .arg("--data-dir")
            .arg(self.data_dir(i))
            .stderr(log)
            .spawn()
            .unwrap();
        self.running.insert(i, Process(child));
    }

    pub fn kill(&mut self, i: usize) {
        self.running.remove(&i).unwrap().kill();
    }

    /// Sends SIGTERM to node `i` and returns its exit status.
    pub async fn terminate(&mut self, i: usize) -> std::process::ExitStatus {
        let pid = self.pid(i).to_string();
        assert!(
            Command::new("kill")
                .args(["-TERM", &pid])
                .status()
                .unwrap()
                .success()
        );
        self.wait_for_exit(i).await
    }

    /// Waits up to a minute for node `i` to exit, and returns its exit status.
    pub async fn wait_for_exit(&mut self, i: usize) -> std::process::ExitStatus {
        let mut process = self.running.remove(&i).unwrap();
        for _ in 0..1200 {
            if let Some(status) = process.0.try_wait().unwrap() {
                return status;
            }
            TokioEnv::sleep(Duration::from_millis(50)).await;
        }
        panic!("n{} did not exit within a minute", i + 1);
    }

    pub fn pid(&self, i: usize) -> u32 {
        self.running[&i].0.id()
    }

    /// Returns the client addresses in the format of `etcdctl --endpoints`.
    pub fn endpoints(&self) -> String {
        self.clients
            .iter()
            .map(|a| a.to_string())
            .collect::<Vec<_>>()
            .join(",")
    }
}

/// Returns the resident memory of a process, in MB.
pub fn resident_mb(pid: u32) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let line = status
        .lines()
        .find(|line| line.starts_with("VmRSS:"))
        .unwrap();
    line.split_whitespace()
        .nth(1)
        .unwrap()
        .parse::<u64>()
        .unwrap()
        >> 10
}

/// Returns a gRPC channel to `addr`.
pub fn channel(addr: SocketAddr) -> Channel<TokioEnv> {
    // etcd closes a connection that pings more often than every five seconds. The deadline only
    // guards against a hang.
    let options = ChannelOptions {
        ping_after: Duration::from_secs(30),
        default_deadline: Some(Duration::from_secs(30)),
        ..Default::default()
    };
    Channel::new(squall_env::real::RealNet, addr, options)
}

/// Calls `send` on each server in turn until it succeeds. Panics after a minute.
pub async fn retry<T, F>(clients: &[SocketAddr], mut send: impl FnMut(Channel<TokioEnv>) -> F) -> T
where
    F: Future<Output = Result<T, Status>>,
{
    let start = TokioEnv::now();
    for attempt in 0.. {
        match send(channel(clients[attempt % clients.len()])).await {
            Ok(response) => return response,
            Err(status) if TokioEnv::now().since(start) > Duration::from_secs(60) => {
                panic!("no request succeeded within a minute: {status:?}")
            }
            Err(_) => TokioEnv::sleep(Duration::from_millis(50)).await,
        }
    }
    unreachable!("the loop only ends by returning")
}

/// Starts a single-member etcd with its data in `dir`. Returns the process and its client address.
pub fn start_etcd(program: &Path, dir: &Path) -> (Process, SocketAddr) {
    let ports = free_ports(2);
    let (client, peer) = (
        format!("http://{}", ports[0]),
        format!("http://{}", ports[1]),
    );
    let child = Command::new(program)
        .args([
            "--name",
            "e",
            "--listen-client-urls",
            &client,
            "--advertise-client-urls",
            &client,
        ])
        .args([
            "--listen-peer-urls",
            &peer,
            "--initial-advertise-peer-urls",
            &peer,
            "--initial-cluster",
            &format!("e={peer}"),
        ])
        .args(["--unsafe-no-fsync", "--log-level", "error"])
        .arg("--data-dir")
        .arg(dir)
        .stdout(Stdio::null())
        .stderr(std::fs::File::create(dir.with_extension("log")).unwrap())
        .spawn()
        .unwrap();
    (Process(child), ports[0])
}

/// Waits until every server in `clients` serves a linearizable read.
pub async fn ready(clients: &[SocketAddr]) {
    for addr in clients {
        retry(&[*addr], |channel| async move {
            KvClient::new(channel)
                .range(pb::RangeRequest {
                    key: "a".into(),
                    ..Default::default()
                })
                .await
        })
        .await;
    }
}

/// Waits until `node` has applied all acknowledged writes.
pub async fn up_to_date(node: &Channel<TokioEnv>) {
    KvClient::new(node.clone())
        .range(pb::RangeRequest {
            key: format!("{}a", requests::TAG).into(),
            ..Default::default()
        })
        .await
        .unwrap();
}
