//! Links through which gdb finds the loader, the debug files and the sources of an image.

use elf::{ElfStream, endian::AnyEndian};
use squall_image::Image;
use std::{
    ffi::CStr,
    fs::{self, File},
    io,
    os::unix::fs::symlink,
    path::{Component, Path, PathBuf},
};

/// Returns the path that `executable` gives for its loader, relative to the root.
fn loader_name(executable: &Path) -> Option<PathBuf> {
    let mut elf = ElfStream::<AnyEndian, _>::open_stream(File::open(executable).ok()?).ok()?;
    let header = *elf.section_header_by_name(".interp").ok()??;
    let name = CStr::from_bytes_until_nul(elf.section_data(&header).ok()?.0).ok()?;
    let name = Path::new(name.to_str().ok()?).strip_prefix("/").ok()?;
    let is_plain = name
        .components()
        .all(|it| matches!(it, Component::Normal(_)));
    is_plain.then(|| name.to_path_buf())
}

fn link(target: &Path, at: &Path) -> io::Result<()> {
    at.parent().map_or(Ok(()), fs::create_dir_all)?;
    symlink(target, at)
}

/// Makes `sysroot` show the host's files, but with `loader` at `name`. gdb would otherwise take the
/// addresses for its breakpoints in the image's loader from the host's.
fn replace_loader(sysroot: &Path, name: &Path, loader: &Path) -> io::Result<()> {
    link(loader, &sysroot.join(name))?;
    for dir in name.ancestors().skip(1) {
        for entry in fs::read_dir(Path::new("/").join(dir))
            .into_iter()
            .flatten()
            .flatten()
        {
            // This fails for the name that leads to the loader.
            _ = symlink(entry.path(), sysroot.join(dir).join(entry.file_name()));
        }
    }
    Ok(())
}

/// Fills the empty directory `dir`. Returns gdb's `sysroot`, and the commands for its other settings.
pub(super) fn create(
    dir: &Path,
    image: &Image,
    executable: &Path,
    loader: Option<&Path>,
) -> io::Result<(PathBuf, String)> {
    let (root, mut sysroot) = (image.cached_root(), PathBuf::from("/"));
    if let Some((name, loader)) = loader_name(executable).zip(loader) {
        sysroot = dir.join("host");
        replace_loader(&sysroot, &name, loader)?;
    }
    link(&root, &dir.join("image"))?;
    // gdb appends a file's directory on the host to each directory of debug files.
    let by_path = dir
        .join("debug")
        .join(root.strip_prefix("/").map_err(io::Error::other)?);
    link(&root.join("usr/lib/debug"), &by_path)?;
    let dir = dir.display();
    let commands = format!(
        "set debug-file-directory {dir}/image/usr/lib/debug:{dir}/debug:/usr/lib/debug\n\
         set directories {dir}/image\n"
    );
    Ok((sysroot, commands))
}
