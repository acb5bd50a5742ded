//! The lines of source code that the runs of a sweep have reached, and their LCOV format.

use crate::plain::{count, flat};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
};

/// The start of the comment that names a program without lines to measure.
const NO_LINES: &str = "# unmeasured: ";

/// The comment which states that some runs were not measured.
const PARTIAL: &str = "# partial";

/// A source file of a program.
#[derive(Clone, Debug, Default)]
pub struct SourceFile {
    /// Whether a run has reached each line that has machine code.
    lines: BTreeMap<u32, bool>,
    /// The file's contents, if they are available.
    pub text: Option<String>,
}

impl SourceFile {
    /// Returns the number of lines that have machine code.
    pub(crate) fn total(&self) -> usize {
        self.lines.len()
    }

    /// Returns the number of lines that no run has reached.
    pub fn unreached(&self) -> usize {
        self.lines.values().filter(|reached| !**reached).count()
    }

    /// Returns the longest ranges that start and end with an unreached line, and have no reached one.
    pub(crate) fn unreached_ranges(&self) -> Vec<RangeInclusive<u32>> {
        let lines = Vec::from_iter(&self.lines);
        let ranges = lines.chunk_by(|a, b| a.1 == b.1).filter(|it| !*it[0].1);
        ranges.map(|it| *it[0].0..=*it[it.len() - 1].0).collect()
    }
}

/// The line coverage of a sweep.
#[derive(Clone, Debug, Default)]
pub struct Lines {
    /// The files by path.
    pub files: BTreeMap<String, SourceFile>,
    /// True if some shards were not measured, or not with the same choice of files.
    pub is_partial: bool,
    /// The names of the programs in which no line could be measured.
    unmeasured: BTreeSet<String>,
}

/// Formats a share, rounded down so that only a complete one is 100%.
pub(crate) fn percent(part: usize, total: usize) -> String {
    format!("{}%", 100 * part / total.max(1))
}

impl Lines {
    /// Adds the contents of an LCOV file. A line is reached if any file marks it as reached.
    pub fn add_lcov(&mut self, text: &str) {
        let mut file = None;
        for line in text.lines() {
            if let Some(path) = line.strip_prefix("SF:") {
                file = Some(self.files.entry(flat(path)).or_default());
            } else if let Some(name) = line.strip_prefix(NO_LINES) {
                self.unmeasured.insert(flat(name));
            } else if let Some(file) = &mut file
                && let Some((number, hits)) =
                    line.strip_prefix("DA:").and_then(|it| it.split_once(','))
                && let (Ok(number @ 1..), Ok(hits)) = (number.parse::<u32>(), hits.parse::<u64>())
            {
                *file.lines.entry(number).or_default() |= hits > 0;
            }
            self.is_partial |= line == PARTIAL;
        }
    }

    /// Gives a file another path, unless that is taken.
    pub fn rename(&mut self, from: &str, to: &str) {
        if !self.files.contains_key(to)
            && let Some(file) = self.files.remove(from)
        {
            self.files.insert(to.to_string(), file);
        }
    }

    /// Returns an LCOV file, in which a reached line has the count 1.
    pub fn to_lcov(&self) -> String {
        let mut text = String::new();
        for (path, file) in &self.files {
            text += &format!("TN:\nSF:{path}\n");
            for (number, is_reached) in &file.lines {
                text += &format!("DA:{number},{}\n", u8::from(*is_reached));
            }
            let (total, reached) = (file.total(), file.total() - file.unreached());
            text += &format!("LF:{total}\nLH:{reached}\nend_of_record\n");
        }
        text
    }

    /// Like [`Lines::to_lcov`], with the comments from which [`Lines::add_lcov`] restores the rest.
    pub fn to_commented_lcov(&self) -> String {
        let names = self.unmeasured.iter().map(|it| format!("{NO_LINES}{it}\n"));
        let partial = self.is_partial.then(|| format!("{PARTIAL}\n"));
        names.chain(partial).chain([self.to_lcov()]).collect()
    }

    /// Returns the totals, such as `90 of 120 reached (75%) in 2 files`.
    pub fn summary(&self) -> String {
        let total: usize = self.files.values().map(SourceFile::total).sum();
        let reached = total
            - self
                .files
                .values()
                .map(SourceFile::unreached)
                .sum::<usize>();
        let files = count(self.files.len() as u64, "file");
        match total {
            0 => "none measured".to_string(),
            _ => format!(
                "{reached} of {total} reached ({}) in {files}",
                percent(reached, total)
            ),
        }
    }

    /// Returns the reasons why the result is incomplete, with their remedies.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if self.files.is_empty() || !self.unmeasured.is_empty() {
            let programs = if self.unmeasured.is_empty() {
                "any program that ran".to_string()
            } else {
                Vec::from_iter(self.unmeasured.iter().cloned()).join(", ")
            };
            warnings.push(format!(
                "--lines found no lines to measure in {programs}. Build with line tables (`-g` for C \
                 and C++, `debug = \"line-tables-only\"` in Cargo's profile), and do not strip the \
                 result. To choose source files, such as a dependency's, pass a part of their path: \
                 `--lines=NAME`. Interpreted code cannot be measured"
            ));
        }
        warnings.extend(self.is_partial.then(|| {
            "some lines may be wrongly listed as unreached: give every shard the same --lines"
                .to_string()
        }));
        warnings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_reached_if_any_file_reaches_it() {
        let mut lines = Lines::default();
        lines.add_lcov("SF:a.c\nDA:1,1\nDA:2,0\nDA:4,0\nDA:5,0\nDA:7,0\nend_of_record\n");
        lines.add_lcov("DA:2,1\nSF:a.c\nDA:1,0\nDA:5,3\nDA:0,1\nDA:x,1\nDA:7");
        assert_eq!(lines.files["a.c"].unreached_ranges(), [2..=4, 7..=7]);
        assert_eq!(lines.summary(), "2 of 5 reached (40%) in 1 file");
        assert!(lines.warnings().is_empty());

        lines.add_lcov("# unmeasured: proxy\n");
        lines.is_partial = true;
        let mut copy = Lines::default();
        copy.add_lcov(&lines.to_commented_lcov());
        assert_eq!(copy.to_lcov(), lines.to_lcov());
        assert!(matches!(&copy.warnings()[..], [first, _] if first.contains("in proxy.")));
    }
}
