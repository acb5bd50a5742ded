//! Recognizes the protocols that can only be decoded from the start of a connection, and describes
//! each write on such a connection.
//!
//! PostgreSQL is recognized by its startup message, and Redis by a first command that is an array.
//! Other protocols, TLS, malformed bytes, a message above 4 MiB and a Redis message with more than
//! 100 collections are shown as a printable prefix.

use crate::{
    ConnectionEnd,
    description::{Decoded, Description},
    postgres::Postgres,
    redis,
};
use bytes::BytesMut;

/// The maximum length of a message in bytes. A longer one is shown as bytes.
const MESSAGE_MAX: usize = 4 << 20;

/// The meaning of one write.
pub(crate) enum Write {
    /// The protocol is unknown, or the bytes are malformed.
    Unknown,
    /// The write completes no message.
    Partial,
    Messages {
        protocol: &'static str,
        text: String,
        is_routine: bool,
    },
}

#[derive(Default)]
enum Protocol {
    #[default]
    Undecided,
    Postgres(Postgres),
    Redis,
    Other,
}

/// The decoder of one connection. It must receive every write.
#[derive(Default)]
pub(crate) struct StreamDecoder {
    protocol: Protocol,
    /// For each end, the start of its next message.
    buffers: [BytesMut; 2],
    /// True once the client has sent a valid message.
    is_confirmed: bool,
    /// The fields of the last write. They are collected only if this is set before it.
    pub(crate) decoded: Option<Decoded>,
}

impl StreamDecoder {
    pub(crate) fn decode(&mut self, by: ConnectionEnd, bytes: &[u8]) -> Write {
        if let (Protocol::Undecided, Some(first)) = (&self.protocol, bytes.first()) {
            self.protocol = match first {
                b'*' => Protocol::Redis,
                0 => Protocol::Postgres(Postgres::new()),
                _ => Protocol::Other,
            };
        }
        // In both protocols, the client speaks first.
        if by == ConnectionEnd::Server && !self.is_confirmed {
            self.protocol = Protocol::Other;
        }
        let (buffer, mut out) = (&mut self.buffers[by as usize], Description::default());
        out.decoded = self.decoded.take();
        let (protocol, parsed) = match &mut self.protocol {
            Protocol::Undecided | Protocol::Other => return Write::Unknown,
            Protocol::Postgres(postgres) => {
                buffer.extend_from_slice(bytes);
                ("PostgreSQL", postgres.describe(by, buffer, &mut out))
            }
            Protocol::Redis => {
                buffer.extend_from_slice(bytes);
                ("Redis", redis::describe(by, buffer, &mut out))
            }
        };
        self.decoded = out.decoded;
        if parsed.is_none() || buffer.len() > MESSAGE_MAX {
            // A later write usually starts with a message.
            buffer.clear();
            if !self.is_confirmed {
                self.protocol = Protocol::Other;
            }
            return Write::Unknown;
        }
        let (text, is_routine) = match out.routine {
            _ if !out.text.is_empty() => (out.text, false),
            Some(routine) => (routine, true),
            None if self.is_confirmed || matches!(self.protocol, Protocol::Redis) => {
                return Write::Partial;
            }
            None => return Write::Unknown,
        };
        self.is_confirmed = true;
        Write::Messages {
            protocol,
            text,
            is_routine,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ConnectionEnd::{Client, Server};

    type Dialogue = Vec<(ConnectionEnd, Vec<u8>)>;

    fn decode(writes: &[(ConnectionEnd, Vec<u8>)]) -> Vec<String> {
        let mut decoder = StreamDecoder::default();
        let describe = |(by, bytes): &(ConnectionEnd, Vec<u8>)| match decoder.decode(*by, bytes) {
            Write::Unknown => "unknown".to_string(),
            Write::Partial => "partial".to_string(),
            Write::Messages { text, .. } => text,
        };
        writes.iter().map(describe).collect()
    }

    fn postgres() -> Dialogue {
        let frame =
            |tag: &[u8], body: &[u8]| [tag, &(body.len() as u32 + 4).to_be_bytes(), body].concat();
        let (ready, sync) = (frame(b"Z", b"I"), frame(b"S", b""));
        let bind = frame(
            b"B",
            b"\0s\0\0\0\0\x02\0\0\0\x04\0\0\x01\x02\xff\xff\xff\xff\0\0",
        );
        let row = frame(b"D", b"\0\x02\0\0\0\x03a b\0\0\0\x017");
        let error = frame(b"E", b"SERROR\0C40001\0Mcould not serialize\0\0");
        vec![
            (Client, frame(b"", &[4, 210, 22, 47])),
            (Server, b"N".to_vec()),
            (Client, frame(b"", b"\0\x03\0\0user\0app\0\0")),
            (Server, [frame(b"R", &[0; 4]), ready.clone()].concat()),
            (Client, frame(b"P", b"s\0select *\n  from t($1, $2)\0\0\0")),
            (Client, [bind, frame(b"E", &[0; 5]), sync].concat()),
            (Server, row[..9].to_vec()),
            (Server, [&row[9..], &frame(b"C", b"SELECT 1\0")].concat()),
            (Client, frame(b"Q", b"COMMIT\0")),
            (Server, [error, ready].concat()),
        ]
    }

    fn redis() -> Dialogue {
        let writes: [(_, &[u8]); 7] = [
            (Client, b"*2\r\n$4\r\nauth\r\n$6\r\nsecret\r\n"),
            (Server, b"%2\r\n+b\r\n_\r\n+a\r\n~1\r\n,1.5\r\n"),
            (Client, b"*1\r\n$5\r\nMULTI\r\n*3\r\n$3\r\nSET\r\n$1\r\nk"),
            (Client, b"\r\n$3\r\na\nb\r\n*1\r\n$4\r\nEXEC\r\n"),
            (Server, b"+QUEUED\r\n*3\r\n:1\r\n$-1\r\n-ERR full\r\n"),
            (Server, b"?\r\n"),
            (Server, b":2\r\n"),
        ];
        writes.map(|(by, bytes)| (by, bytes.to_vec())).into()
    }

    #[test]
    fn describes_postgresql_with_its_prepared_statements() {
        let expected = [
            "requests encryption",
            "no",
            "logs in as app",
            "ok",
            "prepare",
            "select * from t($1, $2) with (258, NULL)",
            "partial",
            r#"("a b", 7); SELECT 1"#,
            "COMMIT",
            "ERROR 40001: could not serialize",
        ];
        assert_eq!(decode(&postgres()), expected);
        let mut encrypted = postgres();
        encrypted[1].1 = b"S".to_vec();
        assert!(decode(&encrypted)[2..].iter().all(|it| it == "unknown"));
    }

    #[test]
    fn describes_redis_and_continues_after_malformed_bytes() {
        let expected = [
            "AUTH",
            "{a: {1.5}, b: nil}",
            "MULTI",
            r#"SET k "a\nb""#,
            "[1 nil ERR full]",
            "unknown",
            "2",
        ];
        assert_eq!(decode(&redis()), expected);
    }

    #[test]
    fn other_protocols_and_deep_nesting_stay_bytes() {
        for first in [
            b"\0\0\0\x09abcde".to_vec(),
            b"* OK ready\r\n".to_vec(),
            b"*1\r\n".repeat(200_000),
            b"*2\r\n$1\r\nabc".repeat(200_000),
        ] {
            let writes = [(Client, first), (Server, b"+OK\r\n".to_vec())];
            assert_eq!(decode(&writes), ["unknown", "unknown"]);
        }
    }

    #[test]
    fn mutated_dialogues_are_decoded_without_panic() {
        let (mut rng, mut unknown) = (squall_history::stream(9, "mutations"), 0);
        for round in 0..6_000 {
            let mut writes = if round % 2 == 0 { postgres() } else { redis() };
            for _ in 0..rng.in_range(1..=3) {
                let index = rng.below(writes.len() as u64) as usize;
                let bytes = &mut writes[index].1;
                let at = rng.below(bytes.len() as u64) as usize;
                match rng.below(4) {
                    0 => bytes[at] = rng.bits() as u8,
                    1 => bytes[at] = *rng.pick(b"\0\x04\xff*%~|>=!;.H-9BDRKTtAG"),
                    2 => bytes.insert(at, rng.bits() as u8),
                    _ => bytes.truncate(at + 1),
                }
            }
            unknown += usize::from(decode(&writes)[0] == "unknown");
        }
        assert!((300..3_000).contains(&unknown), "{unknown}");
    }
}
