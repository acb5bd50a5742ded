//! Unpacks zip archives, which may come from anywhere.

use std::{
    fs::{self, File},
    io::{self, Read, Seek},
    path::{Component, Path},
};
use zip::ZipArchive;

/// The most bytes to which an archive may unpack.
pub(super) const SIZE_MAX: u64 = 8 << 30;

/// The space that is counted for each file and directory, besides its contents.
const ENTRY_SIZE: u64 = 4096;

/// Writes the wanted files of an archive into the empty directory `dir`. This creates no links
/// and no executable files.
pub(super) fn unpack(
    archive: impl Read + Seek,
    dir: &Path,
    is_wanted: impl Fn(&Path) -> bool,
) -> io::Result<()> {
    let damaged = |error| {
        io::Error::other(format!(
            "this is not a complete zip file ({error}). Copy or export it again"
        ))
    };
    let mut zip = ZipArchive::new(archive).map_err(damaged)?;
    let mut used = 0u64;
    for index in 0..zip.len() {
        let mut entry = zip.by_index(index)?;
        let name = entry.name()?.into_owned();
        let path = Path::new(&name);
        let is_inside = |part| matches!(part, Component::Normal(_) | Component::CurDir);
        if !path.components().all(is_inside) {
            return Err(io::Error::other(format!(
                "the entry {name:?} is absolute or contains `..`, so it is not safe to unpack"
            )));
        }
        if entry.is_dir() || entry.is_symlink() || !is_wanted(path) {
            continue;
        }
        let target = dir.join(path);
        let size = entry.size();
        let created = target
            .ancestors()
            .take_while(|ancestor| !ancestor.exists())
            .count() as u64;
        used = size.saturating_add(used + created * ENTRY_SIZE);
        if used > SIZE_MAX {
            return Err(too_large());
        }
        write_file(&mut entry, size, &target)
            .map_err(|error| io::Error::other(format!("cannot unpack {name:?}: {error}")))?;
    }
    Ok(())
}

pub(super) fn too_large() -> io::Error {
    let limit = SIZE_MAX >> 30;
    io::Error::other(format!(
        "the files exceed an archive's limit of {limit} GiB"
    ))
}

fn write_file(contents: &mut impl Read, size: u64, target: &Path) -> io::Result<()> {
    target.parent().map_or(Ok(()), fs::create_dir_all)?;
    // The extra byte reveals a false size, and makes the reader verify the checksum.
    if io::copy(&mut contents.take(size + 1), &mut File::create(target)?)? == size {
        Ok(())
    } else {
        Err(io::Error::other("it does not have its declared size"))
    }
}
