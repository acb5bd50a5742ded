//! Lists the files of a system file that belong to the test, as opposed to the service.

use super::SystemFile;
use squall_collections::Collect;
use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

/// Returns the programs and files of the clients, commands and templates, and the files that nodes
/// are given as configuration. Each is relative to the system file's directory.
pub fn test_files(file: &SystemFile) -> BTreeSet<PathBuf> {
    let (document, mut paths) = (&file.document, Vec::new());
    let (commands, mut texts) = (document.client_commands(), Vec::new());
    if let Some(client) = &document.client {
        paths.push(client.binary.0.clone());
        paths.extend(client.mounts.0.iter().map(|(_, path)| path.0.clone()));
        texts.extend(
            client
                .args
                .0
                .iter()
                .chain(client.env.0.iter().map(|it| &it.1)),
        );
    }
    for (_, it) in &commands {
        paths.push(it.command.program());
        paths.extend(it.options.mounts.0.iter().map(|(_, path)| path.0.clone()));
        texts.extend(it.templates());
    }
    for (_, command) in document.commands() {
        paths.push(command.program());
        texts.extend(command.args());
    }
    paths.extend(document.templates.iter().map(|it| it.0.0.clone()));
    for kind in document.kinds() {
        paths.extend(kind.prepare.iter().map(|it| it.program()));
        let origins = kind.files.iter().filter_map(|(_, file)| file.origin());
        paths.extend(origins.map(|path| path.0.clone()));
    }
    let named = texts
        .iter()
        .flat_map(|it| it.source().split("{system_dir}/").skip(1));
    let named = named.filter_map(|rest| rest.split([' ', '"', '\'', ',', ':', ';']).next());
    paths.extend(named.map(str::to_string));
    let real = |path: &Path| file.dir.join(path).canonicalize().ok();
    let binaries = document.kinds().into_iter().filter_map(|kind| kind.binary);
    let binaries = Vec::from_iter(binaries.filter_map(|it| real(it.0.as_ref())));
    // A command may run the service's own binary.
    let is_of_test =
        |path: &PathBuf| path.is_relative() && real(path).is_some_and(|it| !binaries.contains(&it));
    paths
        .into_iter()
        .map(PathBuf::from)
        .filter(is_of_test)
        .collect_set()
}
