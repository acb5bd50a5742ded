//! The name server that `/etc/resolv.conf` names. It speaks DNS (RFC 1035) over UDP.

use crate::{names::Aliases, program::Program};
use squall_effect::DnsError;
use squall_machine::{HostRecord, SimNet, host_ipv6};
use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    time::Duration,
};

/// The name server's address. No host has it, so faults of links never affect the server.
pub(crate) const NAME_SERVER: SocketAddr =
    SocketAddr::new(IpAddr::V4(Ipv4Addr::new(10, 0, 53, 53)), 53);

/// Returns whether the name server responds at `address`. It also has the address of Docker's
/// server, which the configurations of proxies often state.
pub(super) fn is_name_server(address: SocketAddr) -> bool {
    address == NAME_SERVER || address == SocketAddr::from(([127, 0, 0, 11], 53))
}

const HEADER_LEN: usize = 12;

/// The record types.
const A: u16 = 1;
const PTR: u16 = 12;
const AAAA: u16 = 28;

/// The flags of an authoritative response from a server that offers recursion.
const RESPONSE_FLAGS: u16 = 0x8480;
const RECURSION_DESIRED: u16 = 0x0100;

/// The response codes.
const FORMAT_ERROR: u16 = 1;
const SERVER_FAILURE: u16 = 2;
const NAME_ERROR: u16 = 3;

/// The time for which a response may be cached, in seconds.
const TTL: u32 = 600;

/// Like [`TTL`], if the records may change. This is the default of Kubernetes' CoreDNS plugin.
const SHORT_TTL: u32 = 5;

/// The source of the responses to one host's queries.
pub(super) enum Resolver {
    /// The records never change, and `/etc/hosts` has them too.
    Fixed(NameServer),
    /// Each query gets the machine's current records, and meets its host's faults.
    Current(SimNet, Aliases),
}

impl Resolver {
    pub(super) fn new(net: SimNet, program: &Program) -> Resolver {
        let aliases = Aliases::of(program);
        if net.resolves_by_dns() {
            Resolver::Current(net, aliases)
        } else {
            Resolver::Fixed(NameServer::of(&net.directory(), &aliases))
        }
    }

    /// Returns the response to a message and the time until it arrives, unless there is none.
    pub(super) fn respond(&self, query: &[u8]) -> Option<(Vec<u8>, Duration)> {
        let (net, aliases) = match self {
            Resolver::Fixed(server) => return Some((server.respond(query)?, Duration::ZERO)),
            Resolver::Current(net, aliases) => (net, aliases),
        };
        let view = net.begin_dns_query();
        let failure = match view.error {
            None => None,
            Some(DnsError::ServerFailure) => Some(SERVER_FAILURE),
            Some(DnsError::NoSuchName) => Some(NAME_ERROR),
            Some(DnsError::Timeout) => return None,
        };
        let respond = |records: &[HostRecord]| {
            let mut server = NameServer::of(records, aliases);
            // Programs would prefer the IPv6 addresses, which `/etc/hosts` omits in other runs.
            (server.records).retain(|(name, kind, _)| *kind != AAAA || name == "localhost");
            (server.ttl, server.failure) = (SHORT_TTL, failure);
            server.respond(query)
        };
        let response = respond(&view.records)?;
        if view.is_stale && respond(&net.directory()).is_none_or(|current| current != response) {
            net.meet_stale_dns();
        }
        Some((response, view.delay))
    }
}

pub(super) struct NameServer {
    /// The name, type and data of each record.
    records: Vec<(String, u16, Vec<u8>)>,
    ttl: u32,
    /// The response code for every question, if a fault sets one.
    failure: Option<u16>,
}

/// Returns the name under which the PTR record of `ip` is found.
fn reverse_name(ip: IpAddr) -> String {
    match ip {
        IpAddr::V4(ip) => format!("{}.in-addr.arpa", Ipv4Addr::from(ip.to_bits().swap_bytes())),
        IpAddr::V6(ip) => {
            let digits = format!("{:032x}", ip.to_bits());
            digits
                .chars()
                .rev()
                .flat_map(|digit| [digit, '.'])
                .collect::<String>()
                + "ip6.arpa"
        }
    }
}

/// Returns the name in lower case and the type of the first question, and the question's bytes.
fn parse_question(query: &[u8]) -> Option<(String, u16, &[u8])> {
    let (mut labels, mut at) = (Vec::new(), HEADER_LEN);
    while let len @ 1.. = usize::from(*query.get(at)?) {
        let label = query.get(at + 1..=at + len).filter(|_| len < 64)?;
        labels.push(String::from_utf8_lossy(label).to_ascii_lowercase());
        at += 1 + len;
    }
    let question = query.get(HEADER_LEN..at + 5)?;
    let kind = u16::from_be_bytes([query[at + 1], query[at + 2]]);
    Some((labels.join("."), kind, question))
}

fn encode(fields: &[u16]) -> Vec<u8> {
    fields.iter().copied().flat_map(u16::to_be_bytes).collect()
}

impl NameServer {
    fn of(directory: &[HostRecord], aliases: &Aliases) -> NameServer {
        let (mut hosts, mut names, mut published) = (Vec::new(), Vec::new(), directory.to_vec());
        for host in &mut published {
            // Another host may have taken a former address, so no reverse lookup returns this one.
            let has_moved = host.ip != host.published_ip;
            host.ip = host.published_ip;
            let list = if has_moved { &mut names } else { &mut hosts };
            list.push((host.name.clone(), host.ip));
        }
        names.extend(aliases.resolve(&published));
        NameServer::new(hosts, &names)
    }

    /// Creates a server for `localhost` and for `hosts`, whose names have one label. Reverse lookups
    /// do not return `aliases`.
    fn new(hosts: Vec<(String, IpAddr)>, aliases: &[(String, IpAddr)]) -> NameServer {
        let mut records = Vec::new();
        let mut add = |name: &str, v4: Ipv4Addr, v6: Ipv6Addr| {
            let target = [&[name.len() as u8], name.as_bytes(), &[0]].concat();
            records.extend([
                (name.to_string(), A, v4.octets().to_vec()),
                (name.to_string(), AAAA, v6.octets().to_vec()),
                (reverse_name(v4.into()), PTR, target.clone()),
                (reverse_name(v6.into()), PTR, target),
            ]);
        };
        add("localhost", Ipv4Addr::LOCALHOST, Ipv6Addr::LOCALHOST);
        for (name, ip) in &hosts {
            if let IpAddr::V4(ip) = *ip {
                add(name, ip, host_ipv6(ip));
            }
        }
        for (alias, ip) in aliases {
            if let IpAddr::V4(ip) = ip {
                let name = alias.to_ascii_lowercase();
                records.push((name.clone(), A, ip.octets().to_vec()));
                if hosts.iter().any(|it| it.1 == *ip) {
                    records.push((name, AAAA, host_ipv6(*ip).octets().to_vec()));
                }
            }
        }
        NameServer {
            records,
            ttl: TTL,
            failure: None,
        }
    }

    /// Returns the response to a message, or `None` if it is not a query.
    fn respond(&self, query: &[u8]) -> Option<Vec<u8>> {
        let [id_high, id_low, flags @ 0..0x80, ..] = *query.first_chunk::<HEADER_LEN>()? else {
            return None;
        };
        let header = |code: u16, questions: u16, answers: u16| {
            let id = u16::from_be_bytes([id_high, id_low]);
            let flags = RESPONSE_FLAGS | u16::from(flags) << 8 & RECURSION_DESIRED | code;
            encode(&[id, flags, questions, answers, 0, 0])
        };
        let Some((name, kind, question)) = parse_question(query) else {
            return Some(header(FORMAT_ERROR, 0, 0));
        };
        if let Some(code) = self.failure {
            return Some([&header(code, 1, 0), question].concat());
        }
        let mut records = self
            .records
            .iter()
            .filter(|record| record.0 == name)
            .peekable();
        let code = records.peek().map_or(NAME_ERROR, |_| 0);
        let answers = Vec::from_iter(records.filter(|record| record.1 == kind));
        let mut response = header(code, 1, answers.len() as u16);
        response.extend(question);
        for (.., data) in answers {
            // The answer's name points to the question's. Its class is 1, for the Internet.
            response.extend(encode(&[0xc000 | HEADER_LEN as u16, kind, 1]));
            response.extend(self.ttl.to_be_bytes());
            response.extend((data.len() as u16).to_be_bytes());
            response.extend(data);
        }
        Some(response)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_alias_has_all_its_addresses() {
        let aliases = [1, 2].map(|host| ("Db".to_string(), [10, 0, 0, host].into()));
        let query = b"id\x01\0\0\x01\0\0\0\0\0\0\x02db\0\0\x01\0\x01";
        let response = NameServer::new(vec![], &aliases).respond(query).unwrap();
        let hosts = response[query.len()..].chunks(16).map(|answer| answer[15]);
        assert_eq!((response[7], Vec::from_iter(hosts)), (2, vec![1, 2]));
    }

    #[test]
    fn truncated_query_is_ignored_or_rejected() {
        let server = NameServer::new(vec![("n1".to_string(), [10, 0, 0, 1].into())], &[]);
        let query = b"id\x01\0\0\x01\0\0\0\0\0\0\x02N1\0\0\x01\0\x01";
        assert!(
            server
                .respond(query)
                .unwrap()
                .ends_with(&[0, 4, 10, 0, 0, 1])
        );
        for len in 0..query.len() {
            let code = server
                .respond(&query[..len])
                .map(|response| u16::from(response[3] & 0xf));
            assert_eq!(code, (len >= HEADER_LEN).then_some(FORMAT_ERROR));
        }
    }
}
