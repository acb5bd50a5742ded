//! Collects the text for the messages of a decoded protocol, within a limit on its length.

use crate::statement::{Response, Role, Statement};

/// The maximum length of a description, and of one value in it, in bytes.
pub(crate) const TEXT_MAX: usize = 2_000;

/// The statements or the responses that one write completes.
#[derive(Default)]
pub(crate) struct Decoded {
    pub(crate) statements: Vec<Statement>,
    pub(crate) responses: Vec<Response>,
}

/// The messages that one write completes.
#[derive(Default)]
pub(crate) struct Description {
    pub(crate) text: String,
    /// The first routine message. It is shown only if there is no other message.
    pub(crate) routine: Option<String>,
    /// The decoded fields of the messages, if the caller has requested them.
    pub(crate) decoded: Option<Decoded>,
}

impl Description {
    pub(crate) fn push(&mut self, message: &str) {
        if self.text.len() < TEXT_MAX {
            self.text += if self.text.is_empty() { "" } else { "; " };
            self.text += &message[..message.floor_char_boundary(TEXT_MAX)];
        }
    }

    pub(crate) fn add_statements(&mut self, statements: impl FnOnce() -> Vec<Statement>) {
        if let Some(decoded) = &mut self.decoded {
            decoded.statements.extend(statements());
        }
    }

    pub(crate) fn add_role(&mut self, role: Role) {
        self.add_statements(|| vec![Statement::new(role)]);
    }

    pub(crate) fn add_response(&mut self, response: impl FnOnce() -> Response) {
        if let Some(decoded) = &mut self.decoded {
            decoded.responses.push(response());
        }
    }

    /// Adds a message that only sets up a connection or frames other messages.
    pub(crate) fn push_routine(&mut self, message: &str) {
        let end = message.floor_char_boundary(TEXT_MAX);
        self.routine.get_or_insert_with(|| message[..end].into());
    }
}

/// Formats a value: bare if it is one word or looks like JSON, and otherwise quoted and escaped.
pub(crate) fn show_value(bytes: &[u8]) -> String {
    whole_value(&bytes[..bytes.len().min(TEXT_MAX)])
}

/// Like [`show_value`], without a limit on the length. Different values give different texts.
pub(crate) fn whole_value(bytes: &[u8]) -> String {
    let is_json = bytes.starts_with(b"{");
    let is_plain = |byte: &u8| byte.is_ascii_graphic() || (is_json && *byte == b' ');
    if !bytes.is_empty() && bytes.iter().all(is_plain) {
        String::from_utf8_lossy(bytes).into_owned()
    } else {
        format!("\"{}\"", bytes.escape_ascii())
    }
}
