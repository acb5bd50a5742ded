//! Sends one request of a plan on a new connection, from the host of the commands.

use super::{encodings::encoded_credentials, takeover::OwnServer, tap::CallTap};
use crate::context::RunContext;
use squall_env::Net;
use squall_history::{Answer, SimTime, Status};
use squall_input::secrets::Secrets;
use squall_machine::{Process, SimNet};
use squall_scenario::requests::{Leaf, Resend, Step, header_leaves, leaves};
use squall_wire::{
    ConnectionEnd::{Client, Server},
    Exchange, Exchanges, HttpMessage,
};
use std::{net::SocketAddr, sync::Arc, time::Duration};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    sync::oneshot,
};

/// The time within which a service must accept a connection, and then respond.
pub(super) const TIMEOUT: Duration = Duration::from_secs(60);

/// The interval at which a refused connection is tried again.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// The most characters of a request's body that reports show.
const SENT_MAX: usize = 200;

/// The length from which a cookie has a value. Servers clear one with a word such as `deleted`.
const COOKIE_MIN: usize = 8;

/// The response to a request, and the values that later ones can take from it.
pub(super) struct Reply {
    pub(super) answer: Answer,
    pub(super) values: Vec<Leaf>,
    pub(super) sets_cookie: bool,
}

pub(super) struct Sender<'r> {
    pub(super) context: &'r RunContext,
    pub(super) process: Arc<Process>,
    pub(super) resend: &'r Resend,
    pub(super) secrets: &'r Secrets,
    pub(super) own_server: Option<OwnServer>,
}

impl Sender<'_> {
    /// Returns the name of a secret that the plan needs, but that this project does not have.
    pub(super) fn missing_secret(&self) -> Option<String> {
        let steps = self.resend.steps();
        let headers = steps
            .clone()
            .flat_map(|it| &it.headers.0)
            .chain(&self.resend.headers.0);
        let mut texts = steps
            .flat_map(|it| [&it.send.0, &it.body.0])
            .chain(headers.map(|it| &it.1));
        texts.find_map(|it| self.secrets.from_variables(it).err())
    }

    /// Sends `step`, whose variables are filled in.
    pub(super) async fn send(&self, step: &Step) -> Reply {
        let (machine, deadline) = (&self.context.machine, self.context.now() + TIMEOUT);
        let (address, host) = match (step.to.or(self.resend.to), &self.own_server) {
            (Some(to), _) => (machine.addr(machine.node(to.0), to.1), None),
            (None, Some(own)) => (own.address, own.host.clone()),
            (None, None) => unreachable!("a plan with requests has their address"),
        };
        let headers = self.resend.headers.0.iter().chain(&step.headers.0);
        let revealed = |text: &String| {
            self.secrets
                .from_variables(text)
                .unwrap_or_else(|_| text.clone())
        };
        let request = HttpMessage {
            line: revealed(&step.send.0),
            headers: (host.into_iter())
                .chain(headers.map(|it| encoded_credentials(&it.0, &revealed(&it.1))))
                .collect(),
            body: if step.binary {
                revealed(&step.body.0).chars().map(|it| it as u8).collect()
            } else {
                revealed(&step.body.0).into_bytes()
            },
            is_verbatim: step.binary,
        };
        let (status, mut response) = tokio::select! {
            biased;
            exchange = self.deliver(address, &request) => match exchange {
                Some(Exchange { status: Some(status), response, .. }) => (status, response),
                _ => (Status::BROKEN, HttpMessage::default()),
            },
            () = machine.sleep_until(deadline) => (Status::UNANSWERED, HttpMessage::default()),
        };
        let body = self
            .secrets
            .to_variables(&String::from_utf8_lossy(&response.body));
        for (_, value) in &mut response.headers {
            *value = self.secrets.to_variables(value);
        }
        let values = if step.keep.0.is_empty() {
            vec![]
        } else {
            [leaves(&body), header_leaves(&response.headers)].concat()
        };
        let answer = Answer {
            request: step.send.0.clone(),
            sent: step.body.0.chars().take(SENT_MAX).collect(),
            status,
            body,
        };
        let is_set = |it: &Leaf| it.path.starts_with("cookie/") && it.value.len() >= COOKIE_MIN;
        Reply {
            answer,
            values,
            sets_cookie: header_leaves(&response.headers).iter().any(is_set),
        }
    }

    /// Waits until the service accepts a connection. Returns `None` if that ends without a response.
    async fn deliver(&self, address: SocketAddr, request: &HttpMessage) -> Option<Exchange> {
        let bytes: Arc<[u8]> = request.encode()?.into();
        loop {
            let ((mut sender, result), bytes) = (oneshot::channel(), bytes.clone());
            let tap = self.context.tap().clone();
            drop(self.process.spawn(async move {
                tokio::select! {
                    biased;
                    () = sender.closed() => {}
                    result = exchange(address, &bytes, &tap) => drop(sender.send(result)),
                }
            }));
            match result.await.ok()? {
                Some(exchanges) => return exchanges.close().pop(),
                None => self.context.sleep(RETRY_INTERVAL).await,
            }
        }
    }
}

/// Returns `None` if the connection is refused.
async fn exchange(address: SocketAddr, request: &[u8], tap: &CallTap) -> Option<Exchanges> {
    let mut stream = SimNet::current().connect(address).await.ok()?;
    let (mut exchanges, mut buffer) = (Exchanges::default(), vec![0; 1 << 16]);
    exchanges.sent(SimTime(0), Client, request);
    // A server may respond before it has read the whole request.
    let port = stream.addrs().map_or(0, |(local, _)| local.port());
    tap.set_own_port(port, true);
    _ = stream.write_all(request).await;
    tap.set_own_port(port, false);
    while !exchanges.is_over() {
        match stream.read(&mut buffer).await {
            Ok(0) => break,
            Ok(len) => exchanges.sent(SimTime(0), Server, &buffer[..len]),
            Err(_) => return Some(Exchanges::default()),
        }
    }
    Some(exchanges)
}
