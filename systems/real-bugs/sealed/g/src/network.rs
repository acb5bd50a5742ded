//! One TCP connection for each pair of nodes, with a message as JSON on each line. The node with the lower id opens it.

use crate::{Event, Message};
use std::io::{BufRead, BufReader, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::thread::{sleep, spawn};
use std::time::Duration;

const PORT: u16 = 7000;
/// A connection is closed after this much silence. The library's heartbeats are more frequent.
const TIMEOUT: Duration = Duration::from_secs(1);
const RETRY: Duration = Duration::from_millis(100);

/// The sending end of a connection, which closes when this is dropped.
pub struct Session {
    pub id: u64,
    pub peer: u64,
    queue: Sender<Message>,
}

impl Session {
    /// Loses the message if the connection has ended.
    pub fn send(&self, message: Message) {
        drop(self.queue.send(message));
    }
}

pub fn start(id: u64, hosts: &[String], events: &Sender<Event>) {
    let listener = TcpListener::bind((hosts[id as usize - 1].as_str(), PORT)).unwrap();
    let accepted = events.clone();
    spawn(move || {
        for stream in listener.incoming().flatten() {
            let events = accepted.clone();
            spawn(move || run(id, stream, &events));
        }
    });
    for host in &hosts[id as usize..] {
        let address = SocketAddr::new(host.parse().unwrap(), PORT);
        let events = events.clone();
        spawn(move || {
            loop {
                if let Ok(stream) = TcpStream::connect_timeout(&address, TIMEOUT) {
                    run(id, stream, &events);
                }
                sleep(RETRY);
            }
        });
    }
}

/// Exchanges the nodes' ids, and then passes messages until the connection fails.
fn run(own_id: u64, mut stream: TcpStream, events: &Sender<Event>) -> Option<()> {
    static SESSIONS: AtomicU64 = AtomicU64::new(0);
    stream.set_nodelay(true).ok()?;
    stream.set_read_timeout(Some(TIMEOUT)).ok()?;
    stream.write_all(format!("{own_id}\n").as_bytes()).ok()?;
    let mut reader = BufReader::new(stream.try_clone().ok()?);
    let peer = read_line(&mut reader)?;
    let id = SESSIONS.fetch_add(1, Ordering::Relaxed);
    let (queue, outgoing) = channel();
    let session = Session { id, peer, queue };
    events.send(Event::Connected(session)).unwrap();
    spawn(move || {
        drop(outgoing.iter().try_for_each(|message| {
            let line = serde_json::to_string(&message).unwrap() + "\n";
            stream.write_all(line.as_bytes())
        }));
        stream.shutdown(Shutdown::Both)
    });
    while let Some(message) = read_line(&mut reader) {
        events.send(Event::Message(message, id)).unwrap();
    }
    reader.get_ref().shutdown(Shutdown::Both).ok()
}

fn read_line<T: serde::de::DeserializeOwned>(reader: &mut impl BufRead) -> Option<T> {
    let mut line = String::new();
    reader.read_line(&mut line).ok()?;
    serde_json::from_str(line.strip_suffix('\n')?).ok()
}
