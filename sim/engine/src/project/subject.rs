//! Finds out which system a scenario, plan, saved run or archive is for, without loading it.

use crate::{bundle, input};
use squall_scenario::{has_top_level_key, top_level_text};
use std::{
    fs::File,
    io::{self, Read as _},
    path::Path,
};

/// The most bytes that are read of an archive's plan.
const PLAN_MAX: u64 = 64 << 20;

/// The keys of a scenario or plan that select its system.
#[derive(Clone, Debug, Default)]
pub struct Subject {
    /// The value of `system`.
    pub system: Option<String>,
    /// The `name` of the system file that it needs.
    pub system_file: Option<String>,
    /// True for a plan, which states the system file if it has one.
    pub is_plan: bool,
    /// True if it expects a violation.
    pub is_canary: bool,
}

impl Subject {
    /// Reads a scenario, a plan, or the plan of a saved run or an archive. Returns `None` if that
    /// fails, and for a stream, which can be read only once.
    pub fn of(path: &Path) -> Option<Subject> {
        let source = if input::is_stream(path) {
            return None;
        } else if bundle::is_archive(path) {
            let mut zip = zip::ZipArchive::new(File::open(path).ok()?).ok()?;
            let plan = zip.by_name("plan.yaml").ok()?;
            io::read_to_string(plan.take(PLAN_MAX)).ok()?
        } else {
            input::read(&crate::artifacts::plan_path(path)).ok()?
        };
        // The substring check avoids parsing most files three times.
        let value = |key: &str| source.contains(key).then(|| top_level_text(&source, key))?;
        Some(Subject {
            system: value("system"),
            system_file: value("system_file"),
            is_plan: value("world_seed").is_some(),
            is_canary: source.contains("violation")
                && has_top_level_key(&source, "expect")
                && value("expect").is_none(),
        })
    }
}
