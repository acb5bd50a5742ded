//! Sends each message as one HTTP request, with a thread for each peer. A message that fails is not sent again.

use crate::Event;
use crate::service::{Response, read_message};
use protobuf::Message as _;
use raft::SnapshotStatus;
use raft::eraftpb::{Message, MessageType};
use std::collections::BTreeMap;
use std::io::{BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_millis(500);

pub struct Network(BTreeMap<u64, Sender<Message>>);

impl Network {
    pub fn start(id: u64, hosts: &[String], events: &Sender<Event>) -> Self {
        let peers = (1..).zip(hosts).filter(|(peer, _)| *peer != id);
        let queues = peers.map(|(peer, host)| {
            let address = SocketAddr::new(host.parse().unwrap(), 8080);
            let (sender, queue) = channel();
            let events = events.clone();
            std::thread::spawn(move || deliver(address, &queue, &events));
            (peer, sender)
        });
        Self(queues.collect())
    }

    pub fn send(&self, messages: Vec<Message>) {
        for message in messages {
            self.0[&message.to].send(message).unwrap();
        }
    }
}

pub fn receive(body: &[u8], events: &Sender<Event>) -> Response {
    let Ok(message) = Message::parse_from_bytes(body) else {
        return (400, String::new());
    };
    events.send(Event::Message(message)).unwrap();
    (200, String::new())
}

fn deliver(address: SocketAddr, queue: &Receiver<Message>, events: &Sender<Event>) {
    let mut connection = None;
    for first in queue {
        let peer = first.to;
        let mut batch: Vec<_> = [first].into_iter().chain(queue.try_iter()).collect();
        let stream = connection.take().or_else(|| connect(address));
        connection = stream.and_then(|stream| post(stream, &batch));
        let mut status = SnapshotStatus::Finish;
        if connection.is_none() {
            status = SnapshotStatus::Failure;
            events.send(Event::Unreachable(peer)).unwrap();
            // The messages that have waited for the timeout are out of date.
            batch.extend(queue.try_iter());
        }
        let is_snapshot = |it: &Message| it.msg_type == MessageType::MsgSnapshot;
        if batch.iter().any(is_snapshot) {
            events.send(Event::SnapshotSent(peer, status)).unwrap();
        }
    }
}

fn connect(address: SocketAddr) -> Option<BufReader<TcpStream>> {
    let stream = TcpStream::connect_timeout(&address, TIMEOUT).ok()?;
    stream.set_nodelay(true).ok()?;
    stream.set_read_timeout(Some(TIMEOUT)).ok()?;
    stream.set_write_timeout(Some(TIMEOUT)).ok()?;
    Some(BufReader::new(stream))
}

/// Sends all the requests before it reads their responses.
fn post(mut stream: BufReader<TcpStream>, batch: &[Message]) -> Option<BufReader<TcpStream>> {
    let mut requests = vec![];
    for message in batch {
        let body = message.write_to_bytes().unwrap();
        let (kind, length) = (message.msg_type, body.len());
        let head = format!("POST /raft/{kind:?} HTTP/1.1\r\nContent-Length: {length}\r\n\r\n");
        requests.extend(head.bytes().chain(body));
    }
    stream.get_mut().write_all(&requests).ok()?;
    for _ in batch {
        read_message(&mut stream).filter(|(head, _)| head.starts_with("HTTP/1.1 200"))?;
    }
    Some(stream)
}
