//! The files in which all runs of a sweep record the lines that they reach.
//!
//! Each executable or library has an LCOV file, and a list of probes that point to the counts in
//! it. A run changes a count from `0` to `1` in place, so the file is valid whenever a run ends.
//! The engine's `sweep/lines.rs` creates the directory and reads the results.

use super::code::{LineSites, Module, is_runtime_file};
use crate::linux::sys::{file_view::map_code_file, shared_bytes::SharedBytes};
use memmap2::Mmap;
use sha2::{Digest, Sha256};
use squall_collections::Collect;
use std::{
    fs::{self, File},
    io,
    ops::Range,
    os::{fd::AsRawFd, unix::fs::MetadataExt},
    path::{Path, PathBuf},
    sync::atomic::Ordering::Relaxed,
};

/// The variable with the directory. Without it, no lines are measured.
const DIR_VARIABLE: &str = "SQUALL_LINES_DIR";

/// The file in that directory with the user's choice of source files.
const SELECTION_FILE: &str = "selection.txt";

/// The extension of a list of probes, which includes the version of its format.
const PROBES_EXTENSION: &str = "probes1";

/// The position of an instruction in its file, that of a count in the LCOV file, and the
/// instruction's first byte.
pub(super) type Probe = [u8; 9];

pub(super) fn offset_of(probe: &Probe) -> u64 {
    u32::from_le_bytes([probe[0], probe[1], probe[2], probe[3]]).into()
}

fn count_of(probe: &Probe) -> usize {
    u32::from_le_bytes([probe[4], probe[5], probe[6], probe[7]]) as usize
}

pub(super) fn first_byte_of(probe: &Probe) -> u8 {
    probe[8]
}

/// Returns the directory of the results, if lines are measured.
pub(super) fn lines_dir() -> Option<PathBuf> {
    std::env::var_os(DIR_VARIABLE).map(PathBuf::from)
}

/// Returns a name that changes with the contents of `file`.
fn key_of(file: &File) -> io::Result<String> {
    let it = file.metadata()?;
    let digest = match it.nlink() {
        // Each run makes its own temporary copy.
        0 => Sha256::digest(&map_code_file(file)?[..]),
        _ => {
            let version = (it.dev(), it.ino(), it.len(), it.ctime(), it.ctime_nsec());
            Sha256::digest(format!("{version:?}"))
        }
    };
    Ok(hex::encode(&digest[..8]))
}

/// Returns an LCOV file in which no line has been reached, and the probes that point into it.
fn encode(found: &LineSites) -> (String, Vec<u8>) {
    let mut counts = found.sites.iter().map(|it| (it.line, 0)).collect_map();
    let (mut text, mut current) = (String::new(), None);
    for ((file, line), position) in &mut counts {
        if current != Some(*file) {
            text.extend(current.replace(*file).map(|_| "end_of_record\n"));
            text += &format!("SF:{}\n", found.files[*file]);
        }
        text += &format!("DA:{line},0\n");
        *position = text.len() as u32 - 2;
    }
    text.extend(current.map(|_| "end_of_record\n"));
    let mut probes = Vec::new();
    for site in &found.sites {
        probes.extend(site.offset.to_le_bytes());
        probes.extend(counts[&site.line].to_le_bytes());
        probes.push(site.first_byte);
    }
    (text, probes)
}

fn write_whole(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let draft = path.with_extension("draft");
    fs::write(&draft, bytes).and_then(|()| fs::rename(&draft, path))
}

/// Writes the files `counts` and `probes` for `file`, unless another run just has.
fn create(dir: &Path, file: &File, is_program: bool, paths: [&Path; 2]) -> io::Result<()> {
    let ([counts, probes], lock) = (paths, File::open(dir.join(SELECTION_FILE))?);
    // The supervisor's timer interrupts the wait.
    while let Err(error) = lock.lock() {
        if error.kind() != io::ErrorKind::Interrupted {
            return Err(error);
        }
    }
    if !probes.exists() {
        let selection = io::read_to_string(&lock)?;
        let path = fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd()))?;
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let in_node = squall_image::path_in_node(&path);
        let is_in = |dirs: &[&str]| dirs.iter().any(|it| in_node.starts_with(it));
        let is_installed = is_in(&["/lib", "/lib64", "/usr/lib", "/usr/lib64"]);
        let is_skipped =
            !is_program && (is_runtime_file(&name) || is_installed && selection.is_empty());
        let module = (!is_skipped).then(|| Module::open(file, path.clone()));
        let found = module.flatten().map(|it| LineSites::of(&it, &selection));
        let (mut text, list) = encode(&found.unwrap_or_default());
        if text.is_empty() && is_program && selection.is_empty() && !is_in(&["/bin", "/usr/bin"]) {
            text = format!("# unmeasured: {}\n", name.replace(char::is_control, "?"));
        }
        // The counts of earlier runs remain valid if only the probes have been deleted.
        if !text.is_empty() && !counts.exists() {
            write_whole(counts, text.as_bytes())?;
        }
        write_whole(probes, &list)?;
    }
    // A process that another thread has forked may still have the descriptor.
    lock.unlock()
}

pub(super) struct LineTable {
    probes: Mmap,
    counts: SharedBytes,
}

impl LineTable {
    /// Returns the table for `file`, or `None` if it has no lines to measure. `is_program` is false
    /// for a library. The first run that needs a table creates it, which can take seconds.
    pub(super) fn open(dir: &Path, file: &File, is_program: bool) -> io::Result<Option<LineTable>> {
        let base = dir.join(key_of(file)?);
        let [counts, probes] = ["info", PROBES_EXTENSION].map(|it| base.with_extension(it));
        if !probes.exists() {
            create(dir, file, is_program, [&counts, &probes])?;
        }
        let probes = File::open(probes)?;
        if probes.metadata()?.len() == 0 {
            return Ok(None);
        }
        Ok(Some(LineTable {
            probes: map_code_file(&probes)?,
            counts: SharedBytes::new(&File::options().read(true).write(true).open(counts)?)?,
        }))
    }

    /// Returns the probes at these positions of the file, in ascending order.
    pub(super) fn probes_in(&self, offsets: Range<u64>) -> &[Probe] {
        let all: &[Probe] = self.probes.as_chunks().0;
        let index = |offset| all.partition_point(|it| offset_of(it) < offset);
        all.get(index(offsets.start)..index(offsets.end))
            .unwrap_or_default()
    }

    /// Returns whether no run has reached the probe's line.
    pub(super) fn is_unreached(&self, probe: &Probe) -> bool {
        let count = self.counts.get(count_of(probe));
        count.is_some_and(|it| it.load(Relaxed) == b'0')
    }

    pub(super) fn mark_reached(&self, probe: &Probe) {
        if let Some(count) = self.counts.get(count_of(probe)) {
            // A needless store would make the kernel write the page to the disk again.
            if count.load(Relaxed) == b'0' {
                count.store(b'1', Relaxed);
            }
        }
    }
}
