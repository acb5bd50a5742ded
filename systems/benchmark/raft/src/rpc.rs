//! Calls over pooled TCP connections, with one line in each direction.

use crate::bug::Bug;
use std::{
    io::{self, BufRead, BufReader, ErrorKind, Write},
    net::{SocketAddr, TcpStream},
    sync::Mutex,
    time::Duration,
};

const TIMEOUT: Duration = Duration::from_millis(700);

pub enum Failure {
    NotSent,
    NoResponse,
}

/// A stream, and for the audit, whether a request on it has timed out.
type Connection = (BufReader<TcpStream>, bool);

pub struct Pool {
    pub address: SocketAddr,
    idle: Mutex<Vec<Connection>>,
}

impl Pool {
    pub fn new(address: SocketAddr) -> Self {
        Self {
            address,
            idle: Mutex::default(),
        }
    }

    fn connect(&self) -> io::Result<Connection> {
        if let Some(connection) = self.idle.lock().unwrap().pop() {
            return Ok(connection);
        }
        let stream = TcpStream::connect_timeout(&self.address, TIMEOUT)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.set_write_timeout(Some(TIMEOUT))?;
        Ok((BufReader::new(stream), false))
    }

    pub fn call(&self, request: &str, reuse_after_timeout: bool) -> Result<String, Failure> {
        let (mut connection, timed_out) = self.connect().map_err(|_| Failure::NotSent)?;
        let result =
            write_line(connection.get_ref(), request).and_then(|()| read_line(&mut connection));
        Bug::ConnectionReusedAfterTimeout.reached_if(timed_out);
        Bug::ConnectionReusedAfterTimeout.triggered_if(timed_out && result.is_ok());
        let mut idle = self.idle.lock().unwrap();
        match &result {
            Ok(_) => idle.push((connection, timed_out)),
            Err(error) if reuse_after_timeout && error.kind() == ErrorKind::WouldBlock => {
                idle.push((connection, true))
            }
            Err(_) => idle.clear(),
        }
        result.map_err(|_| Failure::NoResponse)
    }
}

pub fn read_line(reader: &mut impl BufRead) -> io::Result<String> {
    let mut line = String::new();
    reader.read_line(&mut line)?;
    match line.pop() {
        Some('\n') => Ok(line),
        _ => Err(ErrorKind::UnexpectedEof.into()),
    }
}

pub fn write_line(mut stream: &TcpStream, line: &str) -> io::Result<()> {
    stream.write_all(format!("{line}\n").as_bytes())
}
