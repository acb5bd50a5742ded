//! Writes a copy of a simulated file system to a new directory.
//!
//! Names and link targets are untrusted. Every entry is created exclusively, and only in a directory
//! that was created here, so nothing is overwritten and no symbolic link is followed.

use crate::Error;
use serde::{Deserialize, Serialize};
use squall_machine::{FileAttributes, FileContents, FileImage};
use std::{
    collections::BTreeSet,
    fs::{self, DirBuilder, File, Permissions},
    io::{self, ErrorKind},
    os::unix::fs::{DirBuilderExt, FileExt, PermissionsExt, symlink},
    path::Path,
    time::{Duration, UNIX_EPOCH},
};

/// The size in bytes of the blocks of zeros that become holes.
const BLOCK: usize = 4096;

/// The bits of a mode that hold the file's type, and their value for a regular file.
const TYPE_BITS: u32 = 0o170_000;
const REGULAR: u32 = 0o100_000;

/// The bits of a mode that are copied. They exclude set-user-ID and set-group-ID.
const COPIED_BITS: u32 = 0o1777;

/// A directory that holds the copy of one file system.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct WrittenTree {
    /// The directory's name, such as `n1`.
    pub name: String,
    /// The number of files and links in it.
    pub files: u64,
    /// The total length of the files.
    pub bytes: u64,
    /// The paths that were left out, each with the reason.
    pub skipped: Vec<(String, String)>,
}

/// Creates the directory `name` in `parent`, and writes `files` to it.
pub(super) fn write_tree(
    parent: &Path,
    name: String,
    files: &[FileImage],
) -> Result<WrittenTree, Error> {
    use ErrorKind::{FileTooLarge, InvalidFilename, InvalidInput};
    let root = parent.join(&name);
    DirBuilder::new()
        .mode(0o700)
        .create(&root)
        .map_err(Error::io(&root))?;
    let mut tree = WrittenTree {
        name,
        ..WrittenTree::default()
    };
    let mut created = BTreeSet::from([""]);
    for file in files {
        match create(&root, file, &created) {
            Ok(bytes) => {
                created.insert(&file.path);
                tree.files += u64::from(file.contents != FileContents::Directory);
                tree.bytes = tree.bytes.saturating_add(bytes);
            }
            Err(error) if matches!(error.kind(), FileTooLarge | InvalidFilename | InvalidInput) => {
                tree.skipped.push((file.path.clone(), error.to_string()));
            }
            Err(error) => return Err(Error::io(&root.join(&file.path))(error)),
        }
    }
    // A directory's mode may deny access to its entries, so those come first.
    for file in files
        .iter()
        .rev()
        .filter(|file| created.contains(&*file.path))
    {
        if let (FileContents::Directory | FileContents::Data(..), Some(attributes)) =
            (&file.contents, file.attributes)
        {
            let path = root.join(&file.path);
            set_attributes(&path, attributes).map_err(Error::io(&path))?;
        }
    }
    Ok(tree)
}

/// Creates one entry, given the paths that have been `created`. Returns the length of its data.
fn create(root: &Path, file: &FileImage, created: &BTreeSet<&str>) -> io::Result<u64> {
    let skip = |reason| Err(io::Error::new(ErrorKind::InvalidInput, reason));
    let relative = file.path.trim_end_matches('/');
    let (dir, name) = relative.split_at(relative.rfind('/').map_or(0, |at| at + 1));
    if !created.contains(dir) || matches!(name, "" | "." | "..") {
        return skip("the path is not valid on this file system");
    }
    let path = root.join(relative);
    let is_regular = file
        .attributes
        .is_none_or(|attributes| matches!(attributes.mode & TYPE_BITS, 0 | REGULAR));
    match &file.contents {
        FileContents::Directory => fs::create_dir(path)?,
        FileContents::SymbolicLink(target) => symlink(target, path)?,
        FileContents::HardLink(first) if created.contains(&**first) => {
            fs::hard_link(root.join(first), path)?
        }
        FileContents::HardLink(_) => return skip("it is a link to a skipped file"),
        FileContents::Data(data, len) if is_regular => {
            write_sparse(&path, data, *len)?;
            return Ok(*len);
        }
        _ => return skip("it is a socket or a named pipe"),
    }
    Ok(0)
}

fn write_sparse(path: &Path, data: &[u8], len: u64) -> io::Result<()> {
    let file = File::create_new(path)?;
    file.set_len(len)
        .inspect_err(|_| _ = fs::remove_file(path))?;
    let blocks = data.chunks(BLOCK).zip((0..).step_by(BLOCK));
    blocks
        .filter(|(block, _)| ![0; BLOCK].starts_with(block))
        .try_for_each(|(block, offset)| file.write_all_at(block, offset))
}

fn set_attributes(path: &Path, attributes: FileAttributes) -> io::Result<()> {
    let file = File::open(path)?;
    file.set_modified(UNIX_EPOCH + Duration::from_nanos(attributes.modified.0.max(0) as u64))?;
    file.set_permissions(Permissions::from_mode(attributes.mode & COPIED_BITS))
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::NodeId;
    use squall_machine::{FileView, Machine, MachineConfig, SimDisk, Volume};

    #[test]
    fn names_that_only_the_simulated_disk_allows_are_skipped() {
        let files = Machine::run(MachineConfig::minimal(1), |machine| async move {
            let host = machine.node(NodeId(1));
            machine.boot(host, |_| async {
                for path in ["../escaped", "nul\0", &"x".repeat(300), "plain"] {
                    SimDisk::current().install_file(path, b"data").unwrap();
                }
                Ok(())
            });
            machine
                .sleep_until(machine.now() + Duration::from_secs(1))
                .await;
            machine.copy_files(host, Volume::Disk, FileView::Current)
        });
        let dir = tempfile::tempdir().unwrap();
        let tree = write_tree(dir.path(), "n1".into(), &files.unwrap()).unwrap();
        assert_eq!((tree.files, tree.skipped.len()), (1, 4));
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }
}
