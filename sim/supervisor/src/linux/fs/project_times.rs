//! The modification times of a project's files, from which build tools decide what is out of date.
//!
//! A simulation starts at a fixed date, so a real time may lie in its future. A file that the program
//! writes would then be older than its sources. Recent times are therefore compressed into the year
//! before the start. Their order remains, and none depends on another file or on the current date.

use super::bytecode;
use crate::{
    host::Metadata,
    layout::below,
    linux::objects::Status,
    program::{PROJECT_DIR, Program},
};
use std::time::UNIX_EPOCH;

const SECOND: i64 = 1_000_000_000;
const YEAR: i64 = 365 * 86_400 * SECOND;

/// The number of real years that fit into the year before the start.
const COMPRESSION: i64 = 64;

pub(super) struct ProjectTimes {
    /// The latest time that is unchanged, in nanoseconds since 1970.
    exact_until: i64,
}

impl ProjectTimes {
    /// Returns `None` if the program has no project.
    pub(super) fn of(program: &Program) -> Option<ProjectTimes> {
        let start = program
            .date
            .and_then(|it| it.duration_since(UNIX_EPOCH).ok());
        let exact_until = start.map_or(Status::INSTALLED_AT, |it| it.as_nanos() as i64 - YEAR);
        program
            .project
            .as_ref()
            .map(|_| ProjectTimes { exact_until })
    }

    /// Returns the time of the file at `path`, unless it has the fixed time of installed files.
    pub(super) fn modified(&self, path: &str, file: &Metadata) -> Option<i64> {
        below(path, PROJECT_DIR).filter(|_| file.is_file() && !bytecode::may_have_cache(path))?;
        let real = file
            .modified
            .saturating_mul(SECOND)
            .saturating_add(file.modified_nanos);
        Some(match real.saturating_sub(self.exact_until) {
            ..=0 => real,
            later => self.exact_until + later / COMPRESSION,
        })
    }
}
