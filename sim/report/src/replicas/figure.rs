//! Lays out replicas as a grid, with a row for each node and a column for each range of indexes.
//!
//! A column ends wherever any row changes, so a log of any length takes few columns. Short logs get a
//! column for each index. If there are too many, those furthest from the step's own indexes are merged.

use super::{log::Label, state::Replica};
use squall_history::NodeId;
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

/// The maximum number of columns in a figure.
pub(super) const COLUMNS_MAX: usize = 10;

/// A range of indexes that is drawn as one column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Column {
    pub(crate) first: u64,
    pub(crate) last: u64,
}

impl Column {
    /// Returns a heading such as `7` or `7-120`.
    pub(crate) fn heading(self) -> String {
        if self.first == self.last {
            self.first.to_string()
        } else {
            format!("{}-{}", self.first, self.last)
        }
    }
}

/// What one replica has in one column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cell {
    Empty,
    Snapshot,
    /// Entries that are all alike.
    Entries {
        /// `None` if their term is not known.
        label: Option<Label>,
        is_committed: bool,
        is_unsynced: bool,
    },
    /// Different things, in a column that stands for several.
    Mixed,
}

impl Cell {
    fn at(state: &Replica, index: u64) -> Cell {
        if index < state.log.compacted {
            return Cell::Snapshot;
        }
        if index >= state.log.end {
            return Cell::Empty;
        }
        Cell::Entries {
            label: state.log.label(index),
            is_committed: state.committed >= Some(index),
            is_unsynced: state.synced.is_some_and(|synced| index >= synced),
        }
    }

    fn of(state: &Replica, column: Column) -> Cell {
        let cell = Cell::at(state, column.first);
        let mut inner = boundaries(state).filter(|it| (column.first..=column.last).contains(it));
        if inner.all(|index| Cell::at(state, index) == cell) {
            cell
        } else {
            Cell::Mixed
        }
    }

    /// Returns the term, or a symbol.
    pub(crate) fn text(self) -> String {
        match self {
            Cell::Empty => String::new(),
            Cell::Snapshot => "S".to_string(),
            Cell::Entries { label, .. } => label.map_or("?".to_string(), |it| it.to_string()),
            Cell::Mixed => "…".to_string(),
        }
    }

    /// Returns which of `colours` colours the cell's term has.
    pub(crate) fn colour(self, colours: u64) -> Option<usize> {
        match self {
            Cell::Entries { label, .. } => Some((label?.term % colours) as usize),
            Cell::Empty | Cell::Snapshot | Cell::Mixed => None,
        }
    }

    pub(crate) fn is_committed(self) -> bool {
        match self {
            Cell::Entries { is_committed, .. } => is_committed,
            Cell::Snapshot => true,
            Cell::Empty | Cell::Mixed => false,
        }
    }

    pub(crate) fn is_unsynced(self) -> bool {
        matches!(
            self,
            Cell::Entries {
                is_unsynced: true,
                ..
            }
        )
    }
}

/// One replica in a figure.
pub(crate) struct Row {
    pub(crate) node: NodeId,
    pub(crate) is_leader: bool,
    /// The node's role, term and vote.
    pub(crate) standing: String,
    /// Like `standing`, followed by its commit index and its applied index.
    pub(crate) status: String,
    pub(crate) cells: Vec<Cell>,
}

/// The replicas of one log at one time.
pub(crate) struct Figure {
    pub(crate) columns: Vec<Column>,
    pub(crate) rows: Vec<Row>,
}

/// The content of a figure.
pub(super) struct Scene<'r> {
    pub(super) states: BTreeMap<NodeId, &'r Replica>,
    /// The indexes that must not share a column with others.
    pub(super) focus: Option<Range<u64>>,
}

impl Figure {
    pub(super) fn of(scene: &Scene<'_>) -> Figure {
        Figure::with_cuts(scene, &Cuts::of(scene))
    }

    /// Lays out `scenes`. Consecutive ones get the same columns as long as those fit, so that an index
    /// stays in its place.
    pub(super) fn sequence(scenes: &[Scene<'_>]) -> Vec<Figure> {
        let mut groups: Vec<(Cuts, Vec<&Scene<'_>>)> = Vec::new();
        for scene in scenes {
            let own = Cuts::of(scene);
            match groups.last_mut() {
                Some((cuts, members)) if cuts.0.union(&own.0).count() <= COLUMNS_MAX + 1 => {
                    cuts.0.extend(own.0);
                    members.push(scene);
                }
                _ => groups.push((own, vec![scene])),
            }
        }
        let mut figures = Vec::new();
        for (cuts, members) in groups {
            figures.extend(members.iter().map(|scene| Figure::with_cuts(scene, &cuts)));
        }
        figures
    }

    fn with_cuts(scene: &Scene<'_>, cuts: &Cuts) -> Figure {
        let columns = cuts.columns(scene.focus.as_ref().map(|range| range.start));
        let row = |(node, state): (&NodeId, &&Replica)| Row {
            node: *node,
            is_leader: state.is_leader(),
            standing: state.standing(),
            status: state.status(),
            cells: columns.iter().map(|it| Cell::of(state, *it)).collect(),
        };
        let rows = scene.states.iter().map(row).collect();
        Figure { columns, rows }
    }

    /// Removes the columns at the end that only other figures of a sequence than that of `scene` need.
    pub(super) fn trimmed(mut self, scene: &Scene<'_>) -> Figure {
        let end = Cuts::of(scene).0.last().copied();
        self.columns.retain(|column| Some(column.first) < end);
        for row in &mut self.rows {
            row.cells.truncate(self.columns.len());
        }
        self
    }
}

/// Returns the indexes at which the cells of `state` may differ from the previous ones.
fn boundaries(state: &Replica) -> impl Iterator<Item = u64> {
    let log = &state.log;
    let starts = log.runs.iter().map(|run| run.start);
    let committed = state.committed.map(|index| index.saturating_add(1));
    let inner = starts.chain(committed).chain(state.synced);
    let inner = inner.filter(|index| (log.compacted..log.end).contains(index));
    inner.chain([log.compacted, log.end])
}

/// The indexes at which columns must start, followed by the end of the last column.
struct Cuts(BTreeSet<u64>);

impl Cuts {
    fn of(scene: &Scene<'_>) -> Cuts {
        let mut cuts = BTreeSet::from_iter(scene.states.values().copied().flat_map(boundaries));
        // Most logs start at 1, and the others have only their configuration at 0.
        cuts.remove(&0);
        cuts.insert(1);
        cuts.extend(
            scene
                .focus
                .iter()
                .flat_map(|range| [range.start, range.end]),
        );
        Cuts(cuts)
    }

    /// Returns the columns, with the most detail around the index `centre`, or else at the end.
    fn columns(&self, centre: Option<u64>) -> Vec<Column> {
        let mut cuts = Vec::from_iter(self.0.iter().copied());
        let (start, end) = (cuts[0], cuts[cuts.len() - 1]);
        if end - start <= COLUMNS_MAX as u64 {
            cuts = Vec::from_iter(start..=end);
        }
        while cuts.len() > COLUMNS_MAX + 1 {
            let before = centre.map_or(cuts.len(), |at| cuts.partition_point(|cut| *cut < at));
            let is_nearer_to_end = 2 * before >= cuts.len();
            cuts.remove(if is_nearer_to_end { 1 } else { cuts.len() - 2 });
        }
        let column = |pair: &[u64]| Column {
            first: pair[0],
            last: pair[1] - 1,
        };
        cuts.windows(2).map(column).collect()
    }
}
