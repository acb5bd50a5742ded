//! Treats the unpacked images of containers as files of the host, so that they can be exported.

use super::{RECORDER, REPLICA};
use squall_image::{HostAccess, Image};
use squall_machine::{AbortKind, Process};
use std::{
    io,
    path::{Path, PathBuf},
};

/// Returns the directory of the image that `key` identifies. `fetch` finds it, and may start a tool
/// for that. It is never called after the host has been replaced.
pub fn locate_image(
    key: &str,
    fetch: impl FnOnce() -> Result<PathBuf, String>,
) -> Result<PathBuf, String> {
    if let Some(replica) = REPLICA.get() {
        return replica.container(key).ok_or_else(|| {
            format!("the archive lacks the image {key:?}. Pass `--system FILE` instead of `--run-programs`")
        });
    }
    let dir = fetch()?;
    if let Some(recorder) = RECORDER.get() {
        recorder.add_container(key, &dir);
    }
    Ok(dir)
}

/// Opens the result of [`locate_image`]. A damaged file aborts the run that needs it, because the
/// program would otherwise be blamed.
pub fn open_image(dir: &Path) -> io::Result<Image> {
    let on_damage = |problem: &str| {
        if let Some(process) = Process::running() {
            process.abort_run(AbortKind::MissingFile, problem);
        }
    };
    Image::at(
        dir,
        HostAccess {
            open: super::open,
            on_damage,
        },
    )
}

/// Returns the name under which users know the host's file at `path`, which may belong to an image.
pub fn describe_file(path: &str) -> String {
    squall_image::describe_cached_path(path.as_ref()).unwrap_or_else(|| path.into())
}
