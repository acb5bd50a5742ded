//! Stores a bounded amount of the standard output and standard error of a node.

use squall_history::SimTime;
use std::collections::VecDeque;

/// The number of bytes stored from the start of a node's output.
const HEAD_MAX: usize = 512 << 10;

/// The number of bytes stored from the end of a node's output.
const TAIL_MAX: usize = 1536 << 10;

/// The maximum length of a line, in bytes.
const LINE_MAX: usize = 8 << 10;

/// A line's time, its stream (`stdout` or `stderr`) and its text.
type Line = (SimTime, &'static str, String);

/// A line that can be deserialized.
pub(crate) type OwnedLine = (SimTime, String, String);

/// Returns the approximate memory use of a line.
fn size(line: &Line) -> usize {
    size_of::<Line>() + line.2.len()
}

/// The first and the last lines of one node's output.
#[derive(Debug, Default)]
pub(crate) struct NodeOutput {
    head: Vec<Line>,
    head_size: usize,
    tail: VecDeque<Line>,
    tail_size: usize,
    /// The number of lines between `head` and `tail`, and the time of the first one.
    omitted: Option<(u64, SimTime)>,
}

impl NodeOutput {
    /// Restores the result of [`NodeOutput::lines`].
    pub(crate) fn of(lines: Vec<OwnedLine>) -> NodeOutput {
        let line = |(at, stream, text): OwnedLine| {
            let known = ["stdout", "stderr"].into_iter().find(|it| *it == stream);
            (at, known.unwrap_or("squall"), text)
        };
        NodeOutput {
            head: lines.into_iter().map(line).collect(),
            ..NodeOutput::default()
        }
    }

    pub(crate) fn push(&mut self, at: SimTime, stream: &'static str, text: &str) {
        let text = match text.floor_char_boundary(LINE_MAX) {
            end if end < text.len() => format!("{} ... {} bytes", &text[..end], text.len()),
            _ => text.to_string(),
        };
        let line = (at, stream, text);
        if self.head_size < HEAD_MAX {
            self.head_size += size(&line);
            self.head.push(line);
            return;
        }
        self.tail_size += size(&line);
        self.tail.push_back(line);
        while let Some(oldest) = self.tail.pop_front_if(|_| self.tail_size > TAIL_MAX) {
            self.tail_size -= size(&oldest);
            self.omitted.get_or_insert((0, oldest.0)).0 += 1;
        }
    }

    /// Returns the stored lines. A line with the stream `squall` replaces the omitted ones.
    pub(crate) fn lines(&self) -> impl Iterator<Item = Line> {
        let gap = self.omitted.zip(self.tail.front());
        let note = gap.map(|((count, from), (to, ..))| {
            let text = format!(
                "{count} lines of output are omitted here: see `replay --trace {from}..{to}`"
            );
            (from, "squall", text)
        });
        let (head, tail) = (self.head.iter().cloned(), self.tail.iter().cloned());
        head.chain(note).chain(tail)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stores_both_ends_of_long_output_and_counts_the_rest() {
        let (mut output, text) = (NodeOutput::default(), "€".repeat(LINE_MAX));
        (0..1000).for_each(|at| output.push(SimTime(at), "stdout", &text));
        let lines: Vec<Line> = output.lines().collect();
        assert!(lines.iter().map(size).sum::<usize>() < HEAD_MAX + TAIL_MAX + 2 * LINE_MAX);
        assert_eq!((lines[0].0.0, lines[lines.len() - 1].0.0), (0, 999));
        assert!(lines[0].2.ends_with("€ ... 24576 bytes"));
        let note = lines.iter().find(|line| line.1 == "squall").unwrap();
        assert!(note.2.starts_with(&format!("{} lines", 1001 - lines.len())));
    }
}
