//! Lists the calls of a pair or a cut in the order in which they took effect, for reports.

use super::abridge::{abridged, shortened};
use squall_collections::DynSort;
use squall_history::calls::FileCall;
use squall_scenario::requests::CallKind;
use std::collections::BTreeMap;

/// The names of a request and of its partner or retry.
const LABELS: [&str; 2] = ["A", "B"];

/// The most lines of a story, and of its short form.
const LINES_MAX: [usize; 2] = [200, 9];

/// The number of those lines that a cut leaves for the states of its data.
const STATE_LINES: usize = 2;

/// The most characters of a call or a clause of a statement, and of a result.
const CALL_MAX: usize = 320;
const RESULT_MAX: usize = 60;

/// The endings of the files in which an embedded database keeps its journal.
const JOURNALS: [&str; 3] = ["-journal", "-wal", "-shm"];

/// Describes a change to a file. A journal is reported as its database.
pub(super) fn file_text(call: FileCall, paths: &[String]) -> String {
    let mut databases = JOURNALS
        .iter()
        .filter_map(|it| paths.first()?.strip_suffix(it));
    match databases.next() {
        Some(database) => format!("{} {database}", FileCall::Write.name()),
        None => format!("{} {}", call.name(), paths.join(" to ")),
    }
}

struct Line {
    owner: Option<usize>,
    /// This is `None` for a line that is not a call.
    kind: Option<CallKind>,
    text: String,
}

#[derive(Default)]
pub(super) struct Story {
    lines: Vec<Line>,
    pub(super) has_background: bool,
    pub(super) is_cut: bool,
    /// The index of the call at which the request was interrupted.
    stressed: Option<usize>,
    /// Whether each request has been sent, has no response, and is not held.
    pub(super) is_running: [bool; 2],
    /// For each connection, the request that used it last, and the line that awaits a result.
    connections: BTreeMap<u64, (Option<usize>, Option<usize>)>,
}

impl Story {
    fn push(&mut self, owner: Option<usize>, kind: Option<CallKind>, text: &str) -> Option<usize> {
        let text = abridged(text, CALL_MAX);
        let is_repeat = self
            .lines
            .last()
            .is_some_and(|it| (it.owner, &it.text) == (owner, &text));
        (kind.is_none() || (self.lines.len() < LINES_MAX[0] && !is_repeat)).then_some(())?;
        self.lines.push(Line { owner, kind, text });
        Some(self.lines.len() - 1)
    }

    /// Adds something that has happened to a request.
    pub(super) fn add(&mut self, owner: usize, text: &str) {
        self.push(Some(owner), None, text);
    }

    /// Adds a call. While both requests run, only its connection suggests whose it is.
    pub(super) fn call(&mut self, connection: Option<u64>, kind: CallKind, text: &str) {
        let owner = match self.is_running {
            [true, false] => Some(0),
            [false, true] => Some(1),
            _ => connection.and_then(|it| self.connections.get(&it)?.0),
        };
        // A sync changes nothing that a request can see, and no power is lost.
        if kind == CallKind::Sync {
            return;
        }
        let line = self.push(owner, Some(kind), text);
        self.connections
            .extend(connection.map(|it| (it, (owner, line))));
    }

    /// Adds a lasting change that no request waits for, if the story includes those.
    pub(super) fn background(&mut self, connection: u64, text: &str) {
        if self.has_background {
            let line = self.push(Some(0), Some(CallKind::Lasting), text);
            self.connections.insert(connection, (Some(0), line));
        }
    }

    /// Marks the last line as the interrupted call.
    pub(super) fn stress_last(&mut self) {
        self.stressed = self.lines.len().checked_sub(1);
    }

    /// Adds the result of the last call on a connection.
    pub(super) fn result(&mut self, connection: u64, result: &str) {
        let index = self
            .connections
            .get_mut(&connection)
            .and_then(|it| it.1.take());
        let Some(Line { text, .. }) = index.map(|it| &mut self.lines[it]) else {
            return;
        };
        // The count of rows adds nothing to the rows themselves.
        let result = result
            .rsplit_once("); ")
            .filter(|it| !it.1.starts_with('('))
            .map_or(result, |it| &result[..=it.0.len()]);
        if !result.eq_ignore_ascii_case("commit") {
            *text += &format!(" => {}", shortened(result, RESULT_MAX));
        }
    }

    /// Returns false for a file call whose request is unknown.
    fn is_telling(&self, index: usize) -> bool {
        let line = &self.lines[index];
        line.owner.is_some() || line.kind != Some(CallKind::File)
    }

    /// Returns all lines, and the few that matter most.
    pub(super) fn to_lines(&self) -> [Vec<String>; 2] {
        let is_read = |it: &Line| it.kind == Some(CallKind::Read);
        let (mut counts, mut main) = (BTreeMap::<_, usize>::new(), Vec::new());
        for (index, line) in self.lines.iter().enumerate() {
            let mut later = self.lines[index + 1..]
                .iter()
                .filter(|it| it.owner == line.owner);
            let acts_on_it = later
                .find(|it| it.kind.is_some())
                .is_some_and(|it| !is_read(it));
            // Both requests get their share of the changes, and of the reads just before those.
            let count = counts.entry((line.owner, is_read(line))).or_default();
            *count += usize::from(line.kind.is_some() && (acts_on_it || !is_read(line)));
            main.push(match line.kind {
                _ if line.kind.is_none() || self.stressed == Some(index) => (0, index),
                Some(CallKind::Read) if !acts_on_it => (usize::MAX, index),
                _ => (*count, index),
            });
        }
        main.dyn_sort();
        let is_telling = |index: &usize| self.is_telling(*index);
        let all = Vec::from_iter((0..self.lines.len()).filter(is_telling));
        let mut main = Vec::from_iter(main.into_iter().map(|it| it.1).filter(is_telling));
        main.truncate(LINES_MAX[1] - STATE_LINES * usize::from(self.is_cut));
        main.dyn_sort();
        let text = |index: usize| {
            let Line { owner, text, .. } = &self.lines[index];
            format!("{}: {text}", owner.map_or("A or B", |it| LABELS[it]))
        };
        [all, main].map(|indexes| indexes.into_iter().map(text).collect())
    }
}
