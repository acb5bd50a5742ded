//! Draws replicas for a terminal.
//!
//! ```text
//!     index  1   2  3  4-11
//!     n1     2|  2  2  2     0.512000s  appends index 2 to 11 (term 2)
//!     n3     2|  3           1.203000s  is elected leader of term 3, and appends index 2 (term 3)
//!   > n1     2   2  2| 2     1.918000s  commits up to index 3, an entry of term 2, as leader of term 4
//!     n2     2|  2  2                   follower, term 4, commit 1
//! ```

use super::{
    figure::{Cell, Column, Figure, Row, Scene},
    replay::Replicas,
    storyboard::Storyboard,
};
use crate::names::NodeNames;
use squall_history::SimTime;

/// The fewest characters to which a note is wrapped.
const NOTE_MIN: usize = 24;

/// The meanings of the symbols in cells.
const SYMBOLS: [(char, &str); 6] = [
    ('|', "committed up to here"),
    ('*', "not synced"),
    ('\'', "another payload"),
    ('S', "snapshot"),
    ('?', "term not known"),
    ('…', "various"),
];

/// One line of the grid.
struct Line {
    label: String,
    cells: Vec<String>,
    note: String,
}

/// Rows that have the same columns, below their heading.
struct Block {
    columns: Vec<Column>,
    lines: Vec<Line>,
}

impl Block {
    fn new(columns: &[Column]) -> Block {
        let heading = Line {
            label: "  index".to_string(),
            cells: columns.iter().map(|column| column.heading()).collect(),
            note: String::new(),
        };
        Block {
            columns: columns.to_vec(),
            lines: Vec::from_iter((!columns.is_empty()).then_some(heading)),
        }
    }

    fn push(&mut self, label: String, row: &Row, note: String) {
        let last_committed = row.cells.iter().rposition(|cell| cell.is_committed());
        let text = |(position, cell): (usize, &Cell)| {
            let mut text = cell.text();
            text.extend(cell.is_unsynced().then_some('*'));
            text.extend((last_committed == Some(position)).then_some('|'));
            text
        };
        let cells = row.cells.iter().enumerate().map(text).collect();
        self.lines.push(Line { label, cells, note });
    }

    /// Aligns the lines, and wraps their notes if a `terminal` has that many columns.
    fn text(&self, terminal: Option<usize>) -> String {
        let widest = |width: &dyn Fn(&Line) -> usize| self.lines.iter().map(width).max();
        let labels = widest(&|line| line.label.chars().count()).unwrap_or(0);
        let width = |position: usize| widest(&|line| line.cells[position].chars().count());
        let widths = Vec::from_iter((0..self.columns.len()).filter_map(width));
        let mut out = String::new();
        for Line { label, cells, note } in &self.lines {
            let mut grid = format!("  {label:labels$} ");
            for (cell, width) in cells.iter().zip(&widths) {
                grid += &format!(" {cell:width$}", width = (*width).max(2));
            }
            let used = grid.chars().count() + 2;
            let room = terminal.map_or(usize::MAX, |all| all.saturating_sub(used).max(NOTE_MIN));
            for part in textwrap::wrap(note, room) {
                out += format!("{grid}  {part}").trim_end();
                out.push('\n');
                grid = " ".repeat(used - 2);
            }
        }
        out
    }
}

/// Explains the symbols that `blocks` use.
fn legend(blocks: &[Block]) -> String {
    let cells = || {
        blocks
            .iter()
            .flat_map(|it| &it.lines)
            .flat_map(|it| &it.cells)
    };
    if cells().next().is_none() {
        return String::new();
    }
    let used = SYMBOLS.iter();
    let used = used.filter(|(symbol, _)| cells().any(|cell| cell.contains(*symbol)));
    let meanings =
        String::from_iter(used.map(|(symbol, meaning)| format!("   {symbol} {meaning}")));
    format!("  Each cell is an entry's term.{meanings}\n")
}

/// Draws the log of the acting node after each step, and all logs at the violation.
pub(crate) fn storyboard_text(
    board: &Storyboard,
    terminal: Option<usize>,
    names: &NodeNames,
) -> String {
    let mut blocks: Vec<Block> = Vec::new();
    for frame in &board.frames {
        let Figure { columns, rows } = &frame.brief;
        let continued = blocks.pop_if(|block| block.columns == *columns);
        let mut block = continued.unwrap_or_else(|| Block::new(columns));
        let (at, text) = (frame.at, names.apply(&frame.text));
        let (acting, others): (Vec<_>, Vec<_>) =
            rows.iter().partition(|row| Some(row.node) == frame.node);
        let marker = if frame.is_main() { '>' } else { ' ' };
        let part = frame.part.map(|part| part.name().to_uppercase() + ": ");
        let part = part.unwrap_or_default();
        for row in acting {
            let label = format!("{marker} {}", names.name(row.node));
            block.push(label, row, format!("{at} {part}{text}"));
        }
        for row in others {
            let label = format!("{marker} {}", names.name(row.node));
            block.push(label, row, format!("{at} {}", names.apply(&row.status)));
        }
        blocks.push(block);
    }
    let grid = String::from_iter(blocks.iter().map(|block| block.text(terminal)));
    format!("{} (>):\n{grid}{}", board.title(), legend(&blocks))
}

/// Draws each of `logs` that has entries, as it is at the time `at`.
pub(crate) fn logs_at(logs: &[Replicas<'_>], at: SimTime) -> String {
    let mut blocks = Vec::new();
    for replicas in logs {
        let (states, focus) = (replicas.states_at(at), None);
        let figure = Figure::of(&Scene { states, focus });
        if figure.columns.is_empty() {
            continue;
        }
        let mut block = Block::new(&figure.columns);
        block.lines[0].note.clone_from(&replicas.name);
        for row in &figure.rows {
            block.push(format!("  {}", row.node), row, row.standing.clone());
        }
        blocks.push(block);
    }
    if blocks.is_empty() {
        return String::new();
    }
    let grid = String::from_iter(blocks.iter().map(|block| block.text(None)));
    format!("logs:\n{grid}{}\n", legend(&blocks))
}
