//! The clients' API. Each connection is a session, whose commands can safely be sent again.

use crate::{
    bug::Bug,
    clock, http,
    message::{REJECTED, Reply, UNKNOWN, numbers},
    node::Node,
    rpc::Failure,
};
use std::{
    io::{self, BufReader},
    net::TcpStream,
    sync::{
        LazyLock,
        atomic::{AtomicU64, Ordering},
    },
    thread,
    time::Duration,
};

const ATTEMPTS: usize = 3;
const BACKOFF: Duration = Duration::from_millis(50);
const SLOW: Duration = Duration::from_secs(1);

struct Session<'a> {
    node: &'a Node,
    id: u64,
    sequence: u64,
}

pub fn serve(node: &Node, stream: &TcpStream) -> io::Result<()> {
    let mut session = Session {
        node,
        id: session_id(node),
        sequence: 0,
    };
    let mut reader = BufReader::new(stream);
    loop {
        let request = http::read(&mut reader)?;
        let start = clock::for_latency();
        let reply = session.handle(&request);
        let end = clock::for_latency();
        Bug::NegativeLatencyPanics.triggered_if(end < start);
        if end - start > SLOW {
            println!("slow request: {} {}", request.method, request.path);
        }
        http::write(stream, reply)?;
    }
}

fn session_id(node: &Node) -> u64 {
    static NEXT: LazyLock<AtomicU64> = LazyLock::new(|| (clock::wall().as_secs() << 20).into());
    if Bug::SessionIdsFromClock.on() {
        (NEXT.fetch_add(1, Ordering::Relaxed) << 4) + node.id as u64
    } else {
        clock::random()
    }
}

impl Session<'_> {
    fn handle(&mut self, request: &http::Request) -> Reply {
        let key = &request.path;
        let words: Vec<_> = request.body.split_whitespace().collect();
        match (request.method.as_str(), &words[..]) {
            _ if !key.starts_with('/') => (400, String::new()),
            ("GET", []) => self.send(&format!("get {key}")),
            ("PUT", [value]) => self.write(&format!("put {key} {value}")),
            ("POST", [value]) => self.write(&format!("add {key} {value}")),
            ("PATCH", [expected, value]) if Bug::CompareOutsideLog.on() => {
                match self.send(&format!("get {key}")) {
                    (200, current) if current == *expected => {
                        self.note(self.sequence + 1, expected);
                        self.write(&format!("put {key} {value}"))
                    }
                    (200, _) => (409, String::new()),
                    failure => failure,
                }
            }
            ("PATCH", [expected, value]) => self.write(&format!("cas {key} {expected} {value}")),
            _ => (400, String::new()),
        }
    }

    fn write(&mut self, operation: &str) -> Reply {
        let (mut outcome, mut uncertain) = (REJECTED, false);
        if Bug::SessionIdsFromClock.on() {
            self.note(self.sequence + 1, operation);
        }
        for attempt in 0..ATTEMPTS {
            if attempt == 0 || Bug::RetryGetsNewSequence.on() {
                self.sequence += 1;
                Bug::RetryGetsNewSequence.reached_if(uncertain);
            }
            match self.send(&format!("{} {} {operation}", self.id, self.sequence)) {
                (UNKNOWN, _) => (outcome, uncertain) = (UNKNOWN, true),
                (REJECTED, _) if Bug::LastAttemptDecidesOutcome.on() => outcome = REJECTED,
                (REJECTED, _) => {}
                reply => return reply,
            }
            thread::sleep(BACKOFF);
        }
        if uncertain && outcome == REJECTED {
            Bug::LastAttemptDecidesOutcome.reached_if(true);
            self.note(self.sequence, "");
        }
        (outcome, String::new())
    }

    fn note(&self, sequence: u64, text: &str) {
        _ = self.node.notes.send(([self.id, sequence], text.into()));
    }

    /// Makes one attempt to execute a command on the leader.
    fn send(&self, command: &str) -> Reply {
        let state = self.node.lock();
        state.audit.request_arrives(state.role);
        let leader = state.leader;
        drop(state);
        let Some(leader) = leader.filter(|leader| *leader != self.node.id) else {
            return self.node.execute(command);
        };
        let reuse = Bug::ConnectionReusedAfterTimeout.on();
        match self.node.pools[leader].call(&format!("forward {command}"), reuse) {
            Ok(line) => {
                let ([status], body) = numbers(&line).expect("a status");
                (status as u16, body.into())
            }
            Err(Failure::NotSent) => (REJECTED, String::new()),
            Err(Failure::NoResponse) => (UNKNOWN, String::new()),
        }
    }
}
