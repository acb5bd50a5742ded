//! Generates sequences of file operations that all succeed, for `tests/programs/durability.c`.

use squall_history::{SeededStream, stream};
use std::collections::{BTreeMap, BTreeSet};

const FILES: [&str; 7] = ["a", "b", "c", "d/a", "d/b", "e/a", "d/e/a"];
const DIRS: [&str; 3] = ["d", "e", "d/e"];
const OFFSETS: [u64; 7] = [0, 0, 50, 500, 4090, 4096, 8192];
const LENGTHS: [u64; 7] = [10, 10, 100, 600, 4000, 4096, 5000];

#[derive(Default)]
struct Tree {
    /// The index in `lengths` of the file at each path.
    files: BTreeMap<String, usize>,
    lengths: Vec<u64>,
    /// The files in which a write has skipped the rest of a block, with the end of that block.
    gaps: BTreeMap<usize, u64>,
    dirs: BTreeSet<String>,
    /// The model makes all but four truncations of a file durable, and all changes after 30 s.
    truncations: u32,
    idle_periods: u32,
}

/// Counts one more use, unless there have been four.
fn count(uses: &mut u32) -> Option<()> {
    (*uses < 4).then(|| *uses += 1)
}

impl Tree {
    fn pick_with_parent(
        &self,
        paths: &[&'static str],
        rng: &mut SeededStream,
    ) -> Option<&'static str> {
        let path = *rng.pick(paths);
        let parent = path.rsplit_once('/');
        parent
            .is_none_or(|(dir, _)| self.dirs.contains(dir))
            .then_some(path)
    }

    fn create(&mut self, rng: &mut SeededStream) -> Option<String> {
        let (path, len) = (self.pick_with_parent(&FILES, rng)?, *rng.pick(&LENGTHS));
        if let Some(file) = self.files.get(path) {
            count(&mut self.truncations)?;
            self.lengths[*file] = len;
        } else {
            self.files.insert(path.to_string(), self.lengths.len());
            self.lengths.push(len);
        }
        Some(format!("create {path} {len}"))
    }

    fn pick_file(&self, rng: &mut SeededStream) -> Option<(String, usize)> {
        let index = rng.below(self.files.len().max(1) as u64) as usize;
        let (path, file) = self.files.iter().nth(index)?;
        Some((path.clone(), *file))
    }

    fn change_contents(&mut self, rng: &mut SeededStream) -> Option<String> {
        let (path, file) = self.pick_file(rng)?;
        let (offset, len, size) = (
            *rng.pick(&OFFSETS),
            *rng.pick(&LENGTHS),
            &mut self.lengths[file],
        );
        let verb = match rng.below(12) {
            0..3 => {
                *size += len;
                return Some(format!("append {path} {len}"));
            }
            3 | 4 => {
                count(&mut self.truncations)?;
                *size = offset;
                return Some(format!("truncate {path} {offset}"));
            }
            5 | 6 if offset + len > *size => return None,
            5 | 6 => *rng.pick(&["store", "store-msync", "store-msync", "store-async"]),
            7 => "fallocate",
            8 => *rng.pick(&["write-dsync", "write-sync"]),
            _ => "write",
        };
        // ext4 breaks the guarantee of a sync of only that block, which the model does not imitate.
        let block_end = size.next_multiple_of(4096);
        if verb == "write" && *size < block_end && block_end <= offset {
            self.gaps.insert(file, block_end);
        }
        let is_in_gap = |end: &u64| (end - 4096..*end).contains(&(offset + len - 1));
        if verb.ends_with("sync") && self.gaps.get(&file).is_some_and(is_in_gap) {
            return None;
        }
        *size = (offset + len).max(*size);
        Some(format!("{verb} {path} {offset} {len}"))
    }

    fn change_name(&mut self, rng: &mut SeededStream) -> Option<String> {
        let ((from, file), to) = (self.pick_file(rng)?, self.pick_with_parent(&FILES, rng)?);
        let (verb, target) = (
            *rng.pick(&["rename", "rename", "rename", "link", "unlink"]),
            self.files.get(to),
        );
        if target == Some(&file) || (verb == "link" && target.is_some()) {
            return None;
        }
        if verb != "link" {
            self.files.remove(&from);
        }
        if verb == "unlink" {
            return Some(format!("unlink {from}"));
        }
        self.files.insert(to.to_string(), file);
        Some(format!("{verb} {from} {to}"))
    }

    fn change_dir(&mut self, rng: &mut SeededStream) -> Option<String> {
        let dir = self.pick_with_parent(&DIRS, rng)?;
        if self.dirs.insert(dir.to_string()) {
            return Some(format!("mkdir {dir}"));
        }
        let prefix = format!("{dir}/");
        if !self
            .files
            .keys()
            .chain(&self.dirs)
            .any(|it| it.starts_with(&prefix))
        {
            self.dirs.remove(dir);
            return Some(format!("rmdir {dir}"));
        }
        let to = self.pick_with_parent(&DIRS, rng)?;
        if self.dirs.contains(to) || to.starts_with(&prefix) {
            return None;
        }
        let moved = |path: &String| {
            if path == dir || path.starts_with(&prefix) {
                path.replacen(dir, to, 1)
            } else {
                path.clone()
            }
        };
        self.dirs = self.dirs.iter().map(moved).collect();
        self.files = self
            .files
            .iter()
            .map(|(path, file)| (moved(path), *file))
            .collect();
        Some(format!("rename {dir} {to}"))
    }

    fn sync(&mut self, rng: &mut SeededStream) -> Option<String> {
        let (path, _) = self.pick_file(rng)?;
        let dirs = Vec::from_iter(self.dirs.iter().map(String::as_str).chain(["."]));
        Some(match rng.below(14) {
            0..3 => format!("fsync {path}"),
            3..7 => format!("fdatasync {path}"),
            7..9 => format!("sync-dir {}", rng.pick(&dirs)),
            // These flags only start to write, or also wait for that.
            9 | 10 => format!("sync-file-range {path} {}", rng.pick(&[2, 7])),
            11 | 12 => "tick".to_string(),
            _ => {
                count(&mut self.idle_periods)?;
                rng.pick(&["idle", "idle-writeback"]).to_string()
            }
        })
    }

    fn step(&mut self, rng: &mut SeededStream) -> Option<String> {
        match rng.below(16) {
            0..2 => self.create(rng),
            2..7 => self.change_contents(rng),
            7..10 => self.change_name(rng),
            10 => self.change_dir(rng),
            _ => self.sync(rng),
        }
    }
}

/// Returns operations that create some durable files, and then up to 12 more.
pub fn sequence(seed: u64) -> String {
    let (rng, mut tree) = (&mut stream(seed, "file operations"), Tree::default());
    let mut operations = Vec::from_iter(tree.change_dir(rng));
    operations.extend((0..5).filter_map(|_| tree.create(rng)));
    operations.push("sync".to_string());
    tree.truncations = 0;
    let len = rng.in_range(2..=12) as usize;
    operations.extend(
        std::iter::repeat_with(|| tree.step(rng))
            .flatten()
            .take(len),
    );
    operations.join("; ")
}
