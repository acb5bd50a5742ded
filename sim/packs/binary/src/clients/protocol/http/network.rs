//! The network and the clock of a built-in client: simulated, or real for `squall record`.

use rand::Rng as _;
use squall_env::{
    ByteStream, Env, LocalInstant, Net,
    real::{RealNet, TokioEnv},
    timeout_at,
};
use squall_machine::ProcessId;
use squall_run::{SimEnv, SimNet};
use std::{
    io,
    net::{IpAddr, SocketAddr, ToSocketAddrs as _},
};

#[derive(Clone)]
pub(in crate::clients::protocol) enum Network {
    /// The simulated network, with the role and the address of each node.
    Simulated(SimNet, Vec<(String, IpAddr)>),
    /// The host's network, with the only addresses that may be contacted.
    Real(Vec<SocketAddr>),
}

impl Network {
    pub(in crate::clients::protocol) fn now(&self) -> LocalInstant {
        match self {
            Network::Simulated(..) => SimEnv::now(),
            Network::Real(_) => TokioEnv::now(),
        }
    }

    /// Returns the result of `future`, or `None` if `deadline` comes first.
    pub(in crate::clients::protocol) async fn until<F: Future>(
        &self,
        deadline: LocalInstant,
        future: F,
    ) -> Option<F::Output> {
        match self {
            Network::Simulated(..) => timeout_at::<SimEnv, _>(deadline, future).await.ok(),
            Network::Real(_) => timeout_at::<TokioEnv, _>(deadline, future).await.ok(),
        }
    }

    /// Returns the nanoseconds since 1970 on the host's own clock.
    pub(in crate::clients::protocol) fn wall_now(&self) -> i64 {
        match self {
            Network::Simulated(..) => SimEnv::wall_now().0,
            Network::Real(_) => TokioEnv::wall_now().0,
        }
    }

    pub(in crate::clients::protocol) fn fill_randomly(&self, bytes: &mut [u8]) {
        match self {
            Network::Simulated(..) => SimEnv::rng().fill_bytes(bytes),
            Network::Real(_) => TokioEnv::rng().fill_bytes(bytes),
        }
    }

    pub(in crate::clients::protocol) async fn connect(
        &self,
        address: SocketAddr,
        deadline: LocalInstant,
    ) -> Result<Box<dyn ByteStream>, String> {
        let stream = self.until(deadline, self.open(address)).await;
        let stream = stream.unwrap_or_else(|| Err(io::ErrorKind::TimedOut.into()));
        stream.map_err(|error| format!("cannot connect to {address}: {error}"))
    }

    async fn open(&self, address: SocketAddr) -> io::Result<Box<dyn ByteStream>> {
        Ok(match self {
            Network::Simulated(net, _) => Box::new(Net::connect(net, address).await?),
            Network::Real(_) => Box::new(RealNet.connect(address).await?),
        })
    }

    /// Returns the server's process, if that is known.
    pub(in crate::clients::protocol) fn process_at(&self, ip: IpAddr) -> Option<ProcessId> {
        match self {
            Network::Simulated(net, _) => net.process_at(ip),
            Network::Real(_) => None,
        }
    }

    /// Returns whether this boot of the server has ended, and may have left a response unfinished.
    pub(in crate::clients::protocol) fn has_died(
        &self,
        ip: IpAddr,
        process: Option<ProcessId>,
    ) -> bool {
        let Network::Simulated(net, _) = self else {
            return false;
        };
        net.process_at(ip) != process && process.is_none_or(|it| !net.has_drained(it))
    }

    /// Returns the address that a redirect names, if it is a node's.
    pub(in crate::clients::protocol) fn node_address(
        &self,
        host: &str,
        port: u16,
    ) -> Option<SocketAddr> {
        let host = host.trim_matches(['[', ']']);
        match self {
            Network::Simulated(net, roles) => {
                let role = roles.iter().find(|it| it.0.eq_ignore_ascii_case(host));
                let ip = host.parse().ok().or(role.map(|it| it.1));
                let ip: IpAddr = ip.or_else(|| net.resolve(&host.to_ascii_lowercase()))?;
                (!ip.is_loopback() && !ip.is_unspecified()).then(|| SocketAddr::new(ip, port))
            }
            Network::Real(endpoints) => {
                let mut addresses = (host, port).to_socket_addrs().ok()?;
                addresses.find(|address| endpoints.contains(address))
            }
        }
    }
}
