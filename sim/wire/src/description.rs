//! Collects the text for the messages of a decoded protocol, within a limit on its length.

/// The maximum length of a description, and of one value in it, in bytes.
pub(crate) const TEXT_MAX: usize = 2_000;

/// The messages that one write completes.
#[derive(Default)]
pub(crate) struct Description {
    pub(crate) text: String,
    /// The first routine message. It is shown only if there is no other message.
    pub(crate) routine: Option<String>,
}

impl Description {
    pub(crate) fn push(&mut self, message: &str) {
        if self.text.len() < TEXT_MAX {
            self.text += if self.text.is_empty() { "" } else { "; " };
            self.text += &message[..message.floor_char_boundary(TEXT_MAX)];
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
    let bytes = &bytes[..bytes.len().min(TEXT_MAX)];
    let is_json = bytes.starts_with(b"{");
    let is_plain = |byte: &u8| byte.is_ascii_graphic() || (is_json && *byte == b' ');
    match !bytes.is_empty() && bytes.iter().all(is_plain) {
        true => String::from_utf8_lossy(bytes).into_owned(),
        false => format!("\"{}\"", bytes.escape_ascii()),
    }
}
