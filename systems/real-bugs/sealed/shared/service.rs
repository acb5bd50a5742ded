//! Registers and sets, and an HTTP front end with a thread for each connection.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

/// The time after which a request is answered with an unknown outcome.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// Prints a line with one write.
macro_rules! log {
    ($($argument:tt)*) => { eprint!("{}", format!($($argument)*) + "\n") };
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Operation {
    Read(String),
    Write(String, String),
    Add(String, String),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Command {
    pub id: u64,
    pub operation: Operation,
}

/// A register is a set with at most one member.
#[derive(Default, Serialize, Deserialize)]
pub struct Machine(BTreeMap<String, BTreeSet<String>>);

impl Machine {
    pub fn apply(&mut self, operation: &Operation) {
        match operation.clone() {
            Operation::Read(_) => {}
            Operation::Write(key, value) => drop(self.0.insert(key, [value].into())),
            Operation::Add(key, value) => drop(self.0.entry(key).or_default().insert(value)),
        }
    }

    pub fn respond(&self, operation: &Operation) -> Response {
        let members = match operation {
            Operation::Read(key) => self.0.get(key),
            _ => None,
        };
        let members: Vec<_> = members.into_iter().flatten().map(String::as_str).collect();
        (200, members.join(" "))
    }
}

pub type Response = (u16, String);

pub struct Request {
    pub method: String,
    pub path: String,
    pub body: Vec<u8>,
}

impl Request {
    /// Passes the request to `submit` as a command with a random id, and waits for its response.
    pub fn perform(self, submit: impl FnOnce(Command, Sender<Response>)) -> Response {
        let value = String::from_utf8_lossy(&self.body).into_owned();
        let operation = match self.method.as_str() {
            "GET" => Operation::Read(self.path),
            "PUT" => Operation::Write(self.path, value),
            "POST" => Operation::Add(self.path, value),
            _ => return (405, String::new()),
        };
        let id = RandomState::new().hash_one(());
        let (sender, receiver) = channel();
        submit(Command { id, operation }, sender);
        let response = receiver.recv_timeout(REQUEST_TIMEOUT);
        response.unwrap_or((504, "timed out".into()))
    }
}

/// Returns the node's number, from 1, and the addresses of all nodes. A panic of any thread then ends the process.
pub fn start() -> (u64, Vec<String>) {
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        report(panic);
        std::process::exit(101)
    }));
    let arguments: Vec<_> = std::env::args().collect();
    let [_, id, hosts] = &arguments[..] else {
        panic!("usage: server ID IP,IP,...")
    };
    let hosts = hosts.split(',').map(String::from).collect();
    (id.parse().expect("ID must be a number"), hosts)
}

pub fn serve(host: &str, handle: impl Fn(Request) -> Response + Clone + Send + 'static) {
    let listener = TcpListener::bind((host, 8080)).unwrap();
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let handle = handle.clone();
            std::thread::spawn(move || serve_connection(&stream, handle));
        }
    });
}

fn serve_connection(mut stream: &TcpStream, handle: impl Fn(Request) -> Response) -> Option<()> {
    stream.set_nodelay(true).ok()?;
    let mut reader = BufReader::new(stream);
    loop {
        let (head, body) = read_message(&mut reader)?;
        let mut words = head.split(' ').map(String::from);
        let (method, path) = (words.next()?, words.next()?);
        let (status, body) = handle(Request { method, path, body });
        let length = body.len();
        let response = format!("HTTP/1.1 {status} -\r\nContent-Length: {length}\r\n\r\n{body}");
        stream.write_all(response.as_bytes()).ok()?;
    }
}

/// Reads the head and the body of a request or a response.
pub fn read_message(reader: &mut impl BufRead) -> Option<(String, Vec<u8>)> {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        reader.read_line(&mut head).ok().filter(|size| *size > 0)?;
    }
    let length = head.lines().find_map(|line| {
        let line = line.to_lowercase();
        line.strip_prefix("content-length: ")?.parse().ok()
    });
    let mut body = vec![0; length.unwrap_or(0)];
    reader.read_exact(&mut body).ok()?;
    Some((head, body))
}
