//! Writes a project for the services of Compose files.

use super::{
    command::{relative, resolve_parent},
    existing_test::{self, Address},
    fill, quote, scenarios,
};
use crate::{
    Error, File, NEXT_STEPS, change_dir, project_file::PROJECT_FILE, reject_existing, resolve,
    write_files,
};
use squall_build::shell_quote;
use std::path::{Path, PathBuf};

const FILES: [(&str, &str); 2] = [
    (
        PROJECT_FILE,
        include_str!("../../template/binary/project.toml"),
    ),
    (
        "system.yaml",
        include_str!("../../template/binary/compose-system.yaml"),
    ),
];

/// The translation of a Compose project. Paths are relative to the current directory.
pub struct ComposeSystem {
    /// The project's name.
    pub name: String,
    /// The Compose files.
    pub files: Vec<PathBuf>,
    /// The files that replace `.env`.
    pub env_files: Vec<PathBuf>,
    /// The checksum of the keys that the roles repeat.
    pub checksum: String,
    /// The lines below `nodes`.
    pub roles: String,
    /// The number of nodes.
    pub nodes: u32,
    /// The first service that serves clients.
    pub front: String,
    /// The host and the port at which clients reach that service.
    pub address: Option<(String, u16)>,
    /// The services that need a build, each with its image.
    pub builds: Vec<(String, String)>,
    /// The notes for the summary.
    pub notes: Vec<String>,
    /// The date on which runs start, as `YYYY-MM-DD`.
    pub date: String,
    /// The command line of an existing test.
    pub test: Option<String>,
    /// If true and there is no test, a Python program sends the requests.
    pub has_python_client: bool,
}

/// Returns `path` as a system file in `dir` must write it.
pub fn path_from(dir: &Path, path: &Path) -> String {
    match (resolve(dir), resolve_parent(&Path::new(".").join(path))) {
        (Ok(root), Ok(path)) => relative(&root, &path).display().to_string(),
        _ => path.display().to_string(),
    }
}

/// The files of a project, before they are written.
pub struct ComposeDraft {
    files: Vec<File>,
    summary: String,
}

impl ComposeDraft {
    /// Prepares the project for `system` in `dir`.
    ///
    /// # Errors
    /// If the test is not a usable command, or a file would be overwritten.
    pub fn new(dir: &Path, system: &ComposeSystem) -> Result<ComposeDraft, Error> {
        let (root, mut templates) = (resolve(dir)?, [FILES, scenarios::FILES].concat());
        let requests = format!("GET and PUT requests for /kv/KEY to `{}`", system.front);
        let (clients, advice) = match &system.test {
            Some(line) => (
                existing_test::section(
                    &root,
                    Path::new("."),
                    line,
                    Address::Published(system.address.as_ref()),
                )?,
                "The test reaches the published ports on localhost, and every service by its name"
                    .to_string(),
            ),
            None if system.has_python_client => {
                templates.push(("client.py", include_str!("../../template/binary/client.py")));
                (
                    include_str!("../../template/binary/client.yaml").to_string(),
                    format!("client.py sends {requests}. Edit it to match your service"),
                )
            }
            None => (
                include_str!("../../template/binary/http.yaml").to_string(),
                format!(
                    "Squall sends {requests}. Edit `http` in system.yaml to match your service"
                ),
            ),
        };
        let list = |paths: &[PathBuf]| {
            Vec::from_iter(paths.iter().map(|it| quote(&path_from(dir, it)))).join(", ")
        };
        let mut sources = format!("files: [{}]", list(&system.files));
        if !system.env_files.is_empty() {
            sources += &format!(", env_files: [{}]", list(&system.env_files));
        }
        sources += &format!(", checksum: {}", quote(&system.checksum));
        let value = |placeholder: &str| match placeholder {
            "NAME" => Some(quote(&system.name)),
            "SOURCES" => Some(sources.clone()),
            "ROLES" => Some(system.roles.clone()),
            "DATE" => Some(quote(&system.date)),
            "CLIENTS" => Some(clients.trim_end().to_string()),
            other => scenarios::value(
                other,
                (system.nodes == 1).then_some(1),
                system.test.is_some(),
            ),
        };
        let files = Vec::from_iter(templates.iter().map(|(name, template)| File {
            path: root.join(name),
            contents: if name.ends_with(".yaml") {
                fill(template, &value)
            } else {
                template.to_string()
            },
        }));
        reject_existing(&files)?;
        let summary = format!(
            "Read {}\nWrote {} to {}\n{}{}{advice}. Then:\n{}{NEXT_STEPS}",
            Vec::from_iter(system.files.iter().map(|it| it.to_string_lossy())).join(", "),
            Vec::from_iter(templates.iter().map(|it| it.0)).join(", "),
            root.display(),
            String::from_iter(system.notes.iter().map(|note| format!("Note: {note}\n"))),
            build_advice(system),
            change_dir(dir)
        );
        Ok(ComposeDraft { files, summary })
    }

    /// Returns the path and the text of the system file.
    pub fn system_file(&self) -> (&Path, &str) {
        (&self.files[1].path, &self.files[1].contents)
    }

    /// Writes all files or none, and returns a summary for the user.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn write(self) -> Result<String, Error> {
        write_files(self.files.iter()).map(|()| self.summary)
    }
}

fn build_advice(system: &ComposeSystem) -> String {
    if system.builds.is_empty() {
        return String::new();
    }
    let mut command = "docker compose".to_string();
    for (option, paths) in [("-f", &system.files), ("--env-file", &system.env_files)] {
        command.extend(
            paths
                .iter()
                .map(|it| format!(" {option} {}", shell_quote(&it.to_string_lossy()))),
        );
    }
    let services = String::from_iter(
        system
            .builds
            .iter()
            .map(|it| format!(" {}", shell_quote(&it.0))),
    );
    let images =
        std::collections::BTreeSet::from_iter(system.builds.iter().map(|it| it.1.as_str()));
    let images = Vec::from_iter(images).join(", ");
    format!(
        "Squall builds no images. To build {}, run:\n    {command} build{services}\n",
        squall_input::escape(&images)
    )
}
