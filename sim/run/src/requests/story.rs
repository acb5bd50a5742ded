//! Lists the calls of a pair or a cut in the order in which they were made, for reports.

use std::collections::BTreeMap;

/// The names of a request and of its partner or retry.
pub(super) const LABELS: [&str; 2] = ["A", "B"];

/// The most lines of a story, and the most characters of a call and of its result.
const LINES_MAX: usize = 200;
const CALL_MAX: usize = 160;
const RESULT_MAX: usize = 60;

pub(super) fn shortened(text: &str, limit: usize) -> String {
    match text.char_indices().nth(limit) {
        Some((end, _)) => format!("{} ...", &text[..end]),
        None => text.to_string(),
    }
}

#[derive(Default)]
pub(super) struct Story {
    pub(super) lines: Vec<String>,
    /// Whether each request has been sent, has no response, and is not held.
    pub(super) is_running: [bool; 2],
    /// For each connection, the request that used it last, and the line that awaits a result.
    connections: BTreeMap<u64, (Option<usize>, Option<usize>)>,
}

impl Story {
    pub(super) fn add(&mut self, owner: Option<usize>, text: &str) {
        let line = format!("{}: {}", owner.map_or("A or B", |it| LABELS[it]), shortened(text, CALL_MAX));
        if self.lines.len() < LINES_MAX && self.lines.last() != Some(&line) {
            self.lines.push(line);
        }
    }

    /// Adds a call. While both requests run, only its connection suggests whose it is.
    pub(super) fn call(&mut self, connection: Option<u64>, text: &str) {
        let earlier = connection.and_then(|it| self.connections.get(&it)?.0);
        let owner = match self.is_running {
            [true, false] => Some(0),
            [false, true] => Some(1),
            _ => earlier,
        };
        let index = self.lines.len();
        self.add(owner, text);
        let line = (self.lines.len() > index).then_some(index);
        self.connections.extend(connection.map(|it| (it, (owner, line))));
    }

    /// Adds the result of the last call on a connection.
    pub(super) fn result(&mut self, connection: u64, text: &str) {
        let line = self.connections.get_mut(&connection).and_then(|it| it.1.take());
        if let Some(line) = line.map(|it| &mut self.lines[it]).filter(|it| !it.to_lowercase().ends_with(&text.to_lowercase())) {
            *line += &format!(" => {}", shortened(text, RESULT_MAX));
        }
    }
}
