//! Follows the calls on one connection to a dependency: what each may change, and what came of that.

#[cfg(test)]
mod tests;

use crate::{
    ConnectionEnd::{self, Client, Server},
    description::Decoded,
    protocol::{StreamDecoder, Write},
    statement::{Change, Outcome, Response, Role, START_MAX, Statement, services},
    transactions::{CallEffect, StatementId, Transactions},
};

/// The number of bytes of an unknown protocol that are shown.
const SHOWN: usize = 200;

/// A message to a dependency, which may have several statements.
#[derive(Debug, Default)]
pub struct DecodedCall {
    /// Its description.
    pub text: String,
    /// The largest effect of its statements. It is `None` if they are routine, or continue a message.
    pub effect: Option<CallEffect>,
    /// True if each of its writes has earlier found nothing to do.
    pub is_poll: bool,
    /// True if none of its statements is known to write.
    pub is_guess: bool,
    /// The changes that its statements may make.
    pub changes: Vec<(StatementId, Change)>,
}

/// The calls on one connection. It must receive every message that the [proxy](crate::Proxy) finds,
/// with the name that it has there.
#[derive(Default)]
pub struct CallDecoder {
    stream: StreamDecoder,
    transactions: Transactions,
    /// True if the client has written last.
    is_waiting: bool,
    /// The number of calls of HTTP or gRPC since the server's last message.
    unanswered: usize,
}

impl CallDecoder {
    /// Follows a message of the client that starts in `bytes`.
    pub fn call(&mut self, name: &str, bytes: &[u8]) -> DecodedCall {
        let continues = std::mem::replace(&mut self.is_waiting, true);
        if !name.is_empty() {
            self.unanswered += 1;
            return self.send(name.to_string(), vec![services::classify(name, bytes)]);
        }
        match self.decode(Client, bytes) {
            (Write::Messages { text, .. }, decoded) => self.send(text, decoded.statements),
            (Write::Partial, _) => DecodedCall::default(),
            (Write::Unknown, _) if continues => DecodedCall {
                effect: None,
                ..self.send(String::new(), vec![Statement::unknown("data")])
            },
            (Write::Unknown, _) => {
                let text = printable(bytes);
                let statements = services::guess(&text, bytes);
                self.send(text, statements)
            }
        }
    }

    /// Follows a message of the server that starts in `bytes`. Describes it, unless it is routine.
    pub fn reply(&mut self, name: &str, bytes: &[u8]) -> Option<String> {
        let continues = !std::mem::take(&mut self.is_waiting);
        if !name.is_empty() {
            let status = bytes.strip_prefix(b"HTTP/1.");
            let status = status.and_then(|line| line.get(2..5));
            // Of several calls, it is unknown which has this status.
            let is_rejected = self.unanswered == 1 && matches!(status, Some([b'4', ..]));
            for _ in 0..std::mem::take(&mut self.unanswered) {
                self.transactions.receive(if is_rejected {
                    Response::Rejected
                } else {
                    let (is_empty, parts) = (false, vec![]);
                    Response::Final { is_empty, parts }
                });
            }
            return Some(String::from_utf8_lossy(status.unwrap_or(b"a response")).into_owned());
        }
        let (write, decoded) = self.decode(Server, bytes);
        for response in decoded.responses {
            self.transactions.receive(response);
        }
        match write {
            Write::Messages {
                text, is_routine, ..
            } => (!is_routine).then_some(text),
            Write::Partial => None,
            Write::Unknown => (!continues).then(|| printable(bytes)),
        }
    }

    /// Follows the client's close of the connection.
    pub fn close(&mut self) {
        self.transactions.close();
    }

    /// Returns the statements that have turned out not to take effect for certain, since the last call.
    pub fn take_outcomes(&mut self) -> Vec<(StatementId, Outcome)> {
        std::mem::take(&mut self.transactions.outcomes)
    }

    fn decode(&mut self, by: ConnectionEnd, bytes: &[u8]) -> (Write, Decoded) {
        self.stream.decoded = Some(Decoded::default());
        let write = self.stream.decode(by, bytes);
        if matches!(write, Write::Unknown) {
            self.transactions.receive(Response::Unknown);
        }
        (write, self.stream.decoded.take().unwrap_or_default())
    }

    fn send(&mut self, text: String, statements: Vec<Statement>) -> DecodedCall {
        let staged = self.transactions.first_write().map(whole_words);
        let mut call = DecodedCall {
            text,
            is_poll: true,
            is_guess: true,
            ..DecodedCall::default()
        };
        for statement in statements {
            let is_poll = statement.role == Role::Write && self.transactions.is_poll(&statement);
            let is_guess = self.transactions.is_guess(&statement);
            let effect = self.transactions.send(statement, &mut call.changes);
            call.is_poll &= is_poll || effect <= Some(CallEffect::Read);
            call.is_guess &= is_guess || effect <= Some(CallEffect::Read);
            call.effect = call.effect.max(effect);
        }
        if let (Some(first), Some(CallEffect::Lasting)) = (staged, call.effect) {
            call.text += &format!(" (of {first} ...)");
        }
        call
    }
}

/// Removes the last word from the start of a statement if that may be cut. Half a secret could not be hidden.
fn whole_words(start: &str) -> String {
    let words = start.rsplit_once(' ');
    let words = words.filter(|_| start.chars().count() == START_MAX);
    words.map_or(start, |(whole, _)| whole).to_string()
}

/// Returns the words in a message of an unknown protocol.
fn printable(bytes: &[u8]) -> String {
    let words = bytes[..bytes.len().min(SHOWN)].split(|it| !it.is_ascii_graphic());
    let words = words.filter(|it| it.len() > 1).map(String::from_utf8_lossy);
    match Vec::from_iter(words).join(" ") {
        text if 2 * text.len() < bytes.len().min(SHOWN) / 2 => {
            format!("data ({} bytes)", bytes.len())
        }
        text => text,
    }
}
