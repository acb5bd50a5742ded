//! Recognizes temporary files, whose random names would otherwise become sites that no run reaches.

use squall_collections::Collect;
use squall_history::{
    NodeId,
    calls::{CallRecord, FileCall, site_pattern},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The longest life of a scratch file.
const MOMENT: Duration = Duration::from_millis(1);

/// Like [`site_pattern`], but also knows random suffixes of eight small letters, digits and underscores.
/// Known failures match the results of that function, so it cannot change.
pub(super) fn pattern_of(path: &str) -> String {
    let is_random = |word: &str| {
        let is_drawn = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_';
        let mut from_digit = word.chars().skip_while(|c| !c.is_ascii_digit());
        word.len() == 8 && word.chars().all(is_drawn) && from_digit.any(char::is_alphabetic)
    };
    let of_name = |name: &str| match name.rsplit_once('-') {
        Some((prefix, word)) if is_random(word) => site_pattern(prefix) + "-*",
        _ => site_pattern(name),
    };
    Vec::from_iter(path.split('/').map(of_name)).join("/")
}

/// Returns whether `path` is in a volume whose standard mount point marks it as one for logs or
/// temporary files. A file's own name shows nothing, because databases also have logs.
pub(super) fn is_disposable(path: &str) -> bool {
    let path = path.strip_prefix(".squall-volumes/").unwrap_or(path);
    ["var/log/", "var/tmp/", "var/run/"]
        .iter()
        .any(|dir| path.starts_with(dir))
}

/// Returns the files whose name was used once, and removed at once without a sync.
pub(super) fn scratch_files(records: &[CallRecord]) -> BTreeSet<(NodeId, &str)> {
    let mut files: BTreeMap<_, Vec<&CallRecord>> = BTreeMap::new();
    for record in records {
        files
            .entry((record.node, &*record.path))
            .or_default()
            .push(record);
    }
    files.retain(|_, calls| match &calls[..] {
        [first, between @ .., last] => {
            (first.call, last.call) == (FileCall::Create, FileCall::Remove)
                && last.at.since(first.at) <= MOMENT
                && (between.iter())
                    .all(|record| matches!(record.call, FileCall::Write | FileCall::Truncate))
        }
        _ => false,
    });
    files.into_keys().collect_set()
}

#[cfg(test)]
mod tests {
    use super::*;
    use FileCall::*;
    use squall_history::SimTime;

    #[test]
    fn random_suffixes_merge() {
        let paths = [
            "pymp-1vd_cb8_/a",
            "w-x3sm_tgc",
            "raft-snapshot",
            "log-7.tmp",
        ];
        let patterns = ["pymp-*/a", "w-*", "raft-snapshot", "log-*.tmp"];
        assert_eq!(paths.map(pattern_of), patterns);
    }

    #[test]
    fn only_a_brief_unsynced_file_with_a_new_name_is_scratch() {
        let is_scratch = |calls: &[FileCall], gap: u64| {
            let records = calls.iter().zip(0..).map(|(call, index)| CallRecord {
                at: SimTime(index * gap),
                node: NodeId(1),
                call: *call,
                path: "zfiuwgts".to_string(),
                in_recovery: false,
            });
            !scratch_files(&Vec::from_iter(records)).is_empty()
        };
        assert!(is_scratch(&[Create, Write, Remove], 1_000));
        assert!(!is_scratch(&[Create, Write, Remove], 1_000_000));
        assert!(!is_scratch(&[Create, Sync, Remove], 1_000));
        assert!(!is_scratch(&[Create, Remove, Create, Remove], 1_000));
    }
}
