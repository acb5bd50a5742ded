//! Replaces the loopback ports of a page by free ones, so that pages can run in parallel on any
//! machine.

use std::{
    collections::BTreeMap,
    net::{Ipv4Addr, TcpListener},
    sync::atomic::{AtomicU32, Ordering},
};

const LOOPBACK: &str = "127.0.0.1:";

/// A map from each port number seen so far in a page to the free port that replaces it.
#[derive(Default)]
pub struct Ports(BTreeMap<u16, u16>);

impl Ports {
    /// Rewrites every `127.0.0.1:PORT` in `text`, except for port 0.
    pub fn replace(&mut self, text: &str) -> String {
        let mut parts = text.split(LOOPBACK);
        let mut replaced = parts.next().unwrap_or_default().to_string();
        for part in parts {
            let rest = part.trim_start_matches(|c: char| c.is_ascii_digit());
            replaced += &match part[..part.len() - rest.len()].parse::<u16>() {
                Ok(port @ 1..) => format!(
                    "{LOOPBACK}{}{rest}",
                    self.0.entry(port).or_insert_with(|| free_port_like(port))
                ),
                _ => format!("{LOOPBACK}{part}"),
            };
        }
        replaced
    }
}

/// Finds a free port with as many digits as `port` (at least four), so that tables in the output
/// keep their widths.
///
/// The candidates lie below Linux's ephemeral range, so another test that binds port 0 cannot take
/// one before the page uses it.
fn free_port_like(port: u16) -> u16 {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    let (first, count) = if port < 10_000 {
        (4_000, 6_000)
    } else {
        (10_000, 22_000)
    };
    // Test programs that run at the same time start at different ports.
    let offset = std::process::id() % 1_000 * 211;
    let mut candidates = (0..count).map(|_| {
        u16::try_from(first + (offset + NEXT.fetch_add(1, Ordering::Relaxed)) % count).unwrap()
    });
    candidates
        .find(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, *port)).is_ok())
        .expect("a free loopback port")
}

#[test]
fn each_port_has_one_replacement_that_no_other_page_gets() {
    let text = "127.0.0.1:2379 127.0.0.1:2379 127.0.0.1:23790 127.0.0.1:0 127.0.0.1:$port";
    let replaced = Ports::default().replace(text);
    let words: Vec<&str> = replaced.split(' ').collect();
    assert_eq!(replaced.len(), text.len(), "{replaced}");
    assert!(
        words[0] == words[1] && words[0] != "127.0.0.1:2379",
        "{replaced}"
    );
    assert_eq!(words[3..], ["127.0.0.1:0", "127.0.0.1:$port"]);
    assert_ne!(Ports::default().replace("127.0.0.1:2379"), words[0]);
}
