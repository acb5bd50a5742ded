//! The part of HTTP/1.1 that the clients and the peers need.

use anyhow::{Context, Result, ensure};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::{TcpListener, TcpStream},
};

/// A request or a response.
pub struct Message {
    pub head: String,
    pub body: String,
}

impl Message {
    /// Returns the method and the path of a request.
    pub fn route(&self) -> Result<(&str, &str)> {
        let mut words = self.head.split(' ');
        words.next().zip(words.next()).context("no path")
    }
}

pub struct Connection(BufReader<TcpStream>);

impl Connection {
    pub fn new(socket: TcpStream) -> Result<Self> {
        socket.set_nodelay(true)?;
        Ok(Self(BufReader::new(socket)))
    }

    pub async fn send(&mut self, first_line: &str, body: &str) -> Result<()> {
        let length = body.len();
        let text = format!("{first_line}\r\nContent-Length: {length}\r\n\r\n{body}");
        Ok(self.0.write_all(text.as_bytes()).await?)
    }

    pub async fn receive(&mut self) -> Result<Message> {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            ensure!(self.0.read_line(&mut head).await? > 0, "connection closed");
        }
        let mut headers = head.lines().filter_map(|line| line.split_once(':'));
        let length = headers.find(|(name, _)| name.eq_ignore_ascii_case("content-length"));
        let mut body = vec![0; length.map_or(Ok(0), |(_, value)| value.trim().parse())?];
        self.0.read_exact(&mut body).await?;
        let body = String::from_utf8(body)?;
        Ok(Message { head, body })
    }
}

/// Serves requests forever. An error of `respond` becomes status 500.
pub async fn serve<F>(
    listener: TcpListener,
    respond: impl Fn(Message) -> F + Clone + Send + 'static,
) where
    F: Future<Output = Result<(u16, String)>> + Send + 'static,
{
    loop {
        if let Ok((socket, _)) = listener.accept().await {
            tokio::spawn(serve_connection(socket, respond.clone()));
        }
    }
}

async fn serve_connection<F>(socket: TcpStream, respond: impl Fn(Message) -> F) -> Result<()>
where
    F: Future<Output = Result<(u16, String)>>,
{
    let mut connection = Connection::new(socket)?;
    loop {
        let request = connection.receive().await?;
        let result = respond(request).await;
        let (status, body) = result.unwrap_or_else(|error| (500, error.to_string()));
        let first_line = format!("HTTP/1.1 {status} -");
        connection.send(&first_line, &body).await?;
    }
}
