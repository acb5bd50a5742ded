//! Tests that simulated files and sockets behave as on Linux. The code in `files.rs` and
//! `sockets.rs` is compiled twice. One copy uses `squall_host` in a simulated node, and the other
//! uses std and tokio on the real kernel. Both copies must get the same results.

#![allow(
    clippy::duplicate_mod,
    reason = "the same test bodies are compiled against both implementations"
)]

mod simulated_only;

use crate::support::{on_machine, on_node, result_of};
use std::{fmt::Debug, io};

/// A log of file or socket calls and their results, used to compare the simulation with Linux.
#[derive(Default)]
pub struct Transcript(Vec<String>);

impl Transcript {
    fn note<T: Debug>(&mut self, call: impl AsRef<str>, result: io::Result<T>) {
        self.0.push(format!(
            "{}: {:?}",
            call.as_ref(),
            result.map_err(|error| error.kind())
        ));
    }

    fn assert_matches(&self, real: &Transcript) {
        let differing = self
            .0
            .iter()
            .zip(&real.0)
            .filter(|(simulated, real)| simulated != real);
        let differences: Vec<String> = differing
            .map(|(simulated, real)| format!("simulated {simulated}\n     real {real}"))
            .collect();
        assert!(differences.is_empty(), "{}", differences.join("\n"));
        assert_eq!(self.0.len(), real.0.len());
    }
}

#[path = "."]
mod real {
    pub mod files;
    pub mod sockets;

    use std::{
        fs,
        net::{IpAddr, SocketAddr},
        os::fd::OwnedFd,
        process::{Child, Command},
    };
    use tokio::{fs as tokio_fs, net};

    pub struct Host;

    impl Host {
        /// Returns an address of this host other than 127.0.0.1, and a socket that is bound to it
        /// but does not listen, so that connections to the address are refused.
        fn other_address(&self, port: u16) -> (SocketAddr, net::TcpSocket) {
            let (addr, socket) = (
                SocketAddr::new(IpAddr::from([127, 0, 0, 2]), port),
                net::TcpSocket::new_v4().unwrap(),
            );
            socket.bind(addr).unwrap();
            (addr, socket)
        }

        /// Returns an address at which another process can reach this one.
        fn public_address(&self) -> &'static str {
            "127.0.0.1:0"
        }

        /// Starts a process that holds a connection to `addr` and never reads from it.
        fn start_peer(&self, addr: SocketAddr) -> Child {
            let socket = OwnedFd::from(std::net::TcpStream::connect(addr).unwrap());
            Command::new("sleep")
                .arg("60")
                .stdin(socket)
                .spawn()
                .unwrap()
        }

        fn kill(&self, mut peer: Child) {
            peer.kill().unwrap();
            peer.wait().unwrap();
        }
    }
}

#[path = "."]
mod simulated {
    pub mod files;
    pub mod sockets;

    use crate::support::{boot, node_host};
    use squall_host::{fs, net, on_machine, tokio_fs};
    use squall_machine::{HostId, Machine};
    use std::{net::SocketAddr, sync::Arc};

    /// Node 1 of a simulated machine, with the same methods as the real `Host`.
    pub struct Host(pub Arc<Machine>);

    impl Host {
        fn other_address(&self, port: u16) -> (SocketAddr, ()) {
            (self.0.addr(node_host(&self.0, 1), port), ())
        }

        fn public_address(&self) -> &'static str {
            "n1:0"
        }

        fn start_peer(&self, addr: SocketAddr) -> HostId {
            let peer = move || async move {
                let _stream = net::TcpStream::connect(addr).await.unwrap();
                std::future::pending::<()>().await;
            };
            on_machine(|| boot(&self.0, 2, peer));
            node_host(&self.0, 2)
        }

        fn kill(&self, peer: HostId) {
            on_machine(|| self.0.end_process(peer, false));
        }
    }
}

fn on_kernel<T>(body: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    runtime
        .block_on(async { tokio::time::timeout(std::time::Duration::from_secs(120), body).await })
        .expect("the test hangs")
}

#[test]
fn files_behave_as_on_linux() {
    let dir = tempfile::tempdir().unwrap();
    let real = on_kernel(real::files::observe(dir.path()));
    on_node(|| simulated::files::observe("/".as_ref())).assert_matches(&real);
}

#[test]
fn sockets_behave_as_on_linux() {
    let real = on_kernel(real::sockets::observe(real::Host));
    let simulated = on_machine(7, |machine| async move {
        let host = simulated::Host(machine.clone());
        let limited = || async {
            tokio::time::timeout(
                std::time::Duration::from_secs(120),
                simulated::sockets::observe(host),
            )
            .await
        };
        result_of(&machine, 1, limited)
            .await
            .expect("the test hangs")
    });
    simulated.assert_matches(&real);
}
