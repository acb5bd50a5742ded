//! Finds out which protocol a server speaks.

use super::stream::Stream;
use crate::{
    clients::protocol::{
        http::Network,
        sender::{Attempted, RequestClient},
    },
    file::{NodeInfo, ProtocolName, Survey},
};
use bytes::BytesMut;
use squall_generic::Request;
use squall_run::retry::AttemptError::Permanent;
use std::{net::SocketAddr, time::Duration};

/// The time for which the survey waits for each response.
const PATIENCE: Duration = Duration::from_millis(500);

/// The first messages of the protocols. MySQL's client waits for the server. Redis treats HTTP as an
/// attack, so that comes last.
const OPENINGS: [&[u8]; 4] = [
    b"",
    b"\0\0\0\x08\x04\xd2\x16\x2f",
    b"*1\r\n$4\r\nPING\r\n",
    b"GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n",
];

/// Returns the protocol in which `response` follows the opening with this index.
fn recognize(opening: usize, response: &[u8]) -> Option<ProtocolName> {
    let has = |text: &str| {
        memchr::memmem::find(&response.to_ascii_lowercase(), text.as_bytes()).is_some()
    };
    Some(match (opening, response) {
        // The first packet has version 10 of the handshake, or an error.
        (0, [_, _, 0, 0, 10 | 0xff, ..]) => ProtocolName::Mysql,
        (1, b"S" | b"N") => ProtocolName::Postgresql,
        (2, [b'+', b'P', b'O', b'N', b'G', ..]) => ProtocolName::Redis,
        (
            2,
            [
                b'-',
                b'A'..=b'Z',
                b'A'..=b'Z',
                b'A'..=b'Z',
                ..,
                b'\r',
                b'\n',
            ],
        ) => ProtocolName::Redis,
        (3, _) if response.starts_with(b"HTTP/1.") => {
            let has_error = has("<error>") && has("<code>");
            if has_error || has("\nx-amz-request-id:") || has("<listallmybucketsresult") {
                ProtocolName::S3
            } else {
                ProtocolName::Http
            }
        }
        _ => return None,
    })
}

async fn identify(net: &Network, address: SocketAddr) -> Option<ProtocolName> {
    for (index, opening) in OPENINGS.into_iter().enumerate() {
        let stream = Stream::connect(net, address, net.now() + PATIENCE).await;
        let (mut stream, mut response) = (stream.ok()?, Vec::new());
        // This collects all that arrives until the deadline or the end of the stream.
        let collect = |bytes: &mut BytesMut| {
            response = bytes.to_vec();
            Ok(None::<()>)
        };
        if stream.send(opening).await.is_ok() {
            _ = stream.receive(collect).await;
        }
        if let Some(protocol) = recognize(index, &response) {
            return Some(protocol);
        }
    }
    None
}

/// A client that examines a node instead of performing its operation.
pub(in crate::clients::protocol) struct Surveyor {
    pub(in crate::clients::protocol) net: Network,
    pub(in crate::clients::protocol) survey: Survey,
}

impl RequestClient for Surveyor {
    async fn attempt(&mut self, _: &Request, node: &NodeInfo, _: Duration) -> Attempted {
        let ports = self.survey.begin(node.ports.client());
        for port in ports {
            if let Some(protocol) = identify(&self.net, SocketAddr::new(node.ip, port)).await {
                self.survey.record(protocol, port);
            }
        }
        Err(Permanent("a survey performs no operation".to_string()))
    }

    fn close(&mut self) {}
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_a_protocols_own_response_identifies_it() {
        let cases: [(usize, &[u8], &str); 9] = [
            (0, b"Z\0\0\0\n11.4.2-MariaDB\0", "mysql"),
            (0, b"INFO {\"server_id\":1}\r\n", ""),
            (1, b"N", "postgresql"),
            (1, b"NOT A COMMAND\r\n", ""),
            (2, b"+PONG\r\n", "redis"),
            (2, b"-NOAUTH Authentication required.\r\n", "redis"),
            (2, b"HTTP/1.1 400 Bad Request\r\n\r\n", ""),
            (
                3,
                b"HTTP/1.1 400 Bad Request\r\n\r\n<Error>\n<Code>UnsupportedAlgorithm</Code>",
                "s3",
            ),
            (3, b"HTTP/1.0 404 Not Found\r\n\r\n", "http"),
        ];
        for (opening, response, expected) in cases {
            let found = super::recognize(opening, response);
            assert_eq!(found.map_or("", |it| it.name()), expected);
        }
    }
}
