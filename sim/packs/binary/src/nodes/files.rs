//! Writes the `files` of a host's program. The supervisor writes those of an image.

use crate::{file::NodeKind, template::Values};
use squall_run::NodeContext;
use std::io;

/// Writes the files if the disk is new.
pub(super) fn install(kind: &NodeKind, values: &Values, node: &NodeContext) -> io::Result<()> {
    let disk = &node.disk;
    if kind.files.is_empty() || !disk.read_dir("")?.is_empty() {
        return Ok(());
    }
    kind.files
        .iter()
        .try_for_each(|(path, file)| match path.strip_suffix('/') {
            Some(dir) => disk.install_dir(dir),
            None => disk.install_file(path, &file.expand(values)),
        })
}

/// Writes each file again whose placeholders have other values than at the previous call, unless the
/// program has changed it.
pub(super) fn refresh(kind: &NodeKind, values: &Values, node: &NodeContext) -> io::Result<()> {
    for (path, file) in &kind.files {
        if file
            .template()
            .is_some_and(|it| it.placeholders().next().is_some())
        {
            let contents = file.expand(values);
            let earlier = node.lifecycle.replace_written_file(path, contents.clone());
            if let Some(earlier) = earlier.filter(|earlier| *earlier != contents) {
                node.disk.reinstall_file(path, &earlier, &contents)?;
            }
        }
    }
    Ok(())
}
