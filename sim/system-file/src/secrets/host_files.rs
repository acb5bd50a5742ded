//! Searches the single files of the host that a system mounts or names.

use squall_input::secrets::{Found, find_in_file, is_dotenv, variable_name};
use squall_supervisor::{host, withheld_files};
use std::{collections::BTreeSet, fs, path::PathBuf};

/// The size of the largest file that is searched. A larger one has data, and every command pays for it.
pub(super) const SIZE_MAX: usize = 1 << 20;

/// Returns the secrets of the text files among `paths`. Their names start with that of their file.
///
/// This bypasses [`host`], so that an archive gets no file merely because it was searched. The reader of
/// an archive therefore learns these secrets from its cuts.
pub(super) fn secrets_in(paths: &[PathBuf]) -> Found {
    if host::Image::replaces_host() {
        return vec![];
    }
    let (mut seen, mut found) = (BTreeSet::from_iter(withheld_files()), Found::new());
    for path in paths.iter().filter_map(|path| path.canonicalize().ok()) {
        let is_small = |file: fs::Metadata| file.is_file() && file.len() <= SIZE_MAX as u64;
        if !is_dotenv(&path)
            && path.metadata().is_ok_and(is_small)
            && seen.insert(path.clone())
            && let Ok(bytes) = fs::read(&path)
            && !bytes.contains(&0)
        {
            let text = String::from_utf8_lossy(&bytes);
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            let prefix = variable_name(name.trim_start_matches('.'));
            let named = |(own, value)| (format!("{prefix}_{own}"), value);
            found.extend(find_in_file(&name, &text).into_iter().map(named));
        }
    }
    found
}
