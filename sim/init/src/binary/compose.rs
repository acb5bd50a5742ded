//! Writes a project for the services of Compose files.

use super::{
    command::{relative, resolve_parent},
    existing_test::{self, Address},
    fill, quote, scenarios,
};
use crate::{
    Error,
    files::{File, reject_existing, resolve, write_files},
    next_steps::{NEXT_STEPS, change_dir},
    project_file::PROJECT_FILE,
};
use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
};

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
    /// The Compose files that the user has named.
    pub files: Vec<PathBuf>,
    /// Those files, and any override file.
    pub read_files: Vec<PathBuf>,
    /// The files that replace `.env`.
    pub env_files: Vec<PathBuf>,
    /// False if runs must not look for an override file.
    pub has_override_file: bool,
    /// The profiles to enable.
    pub profiles: Vec<String>,
    /// The services to leave out.
    pub skipped: Vec<String>,
    /// The roles that the user has declared as caches.
    pub caches: Vec<String>,
    /// The roles that the user has declared as jobs.
    pub jobs: Vec<String>,
    /// The port that the user has chosen for clients.
    pub port: Option<u16>,
    /// The number of nodes.
    pub nodes: u32,
    /// The first service that serves clients.
    pub front: String,
    /// The host and the port at which clients reach that service.
    pub address: Option<(String, u16)>,
    /// The shell command that builds the images of the services, if any needs that.
    pub build_command: Option<String>,
    /// The images that it builds.
    pub built_images: BTreeSet<String>,
    /// The notes for the summary.
    pub notes: Vec<String>,
    /// The date on which runs start, as `YYYY-MM-DD`.
    pub date: String,
    /// The command line of an existing test.
    pub test: Option<String>,
    /// If true and there is no test, a Python program sends the requests.
    pub has_python_client: bool,
    /// The protocol of a store, whose built-in client then replaces the HTTP templates.
    pub protocol: Option<&'static str>,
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
        let (root, mut templates) = (
            resolve(dir)?,
            [&FILES, scenarios::files(system.test.is_some())].concat(),
        );
        let requests = format!("GET and PUT requests for /kv/KEY to `{}`", system.front);
        let (clients, advice) = match &system.test {
            Some(line) => (
                existing_test::section(
                    &root,
                    Path::new("."),
                    line,
                    Address::Published(system.address.as_ref()),
                    &Default::default(),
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
            None if let Some(store) = super::clients::of_store(system.protocol) => store,
            None => (
                super::clients::of_http(),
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
        if !system.has_override_file {
            sources += ", override_file: false";
        }
        for (key, names) in [("profiles", &system.profiles), ("skip", &system.skipped)] {
            let names = Vec::from_iter(names.iter().map(|it| quote(it))).join(", ");
            sources.extend((!names.is_empty()).then(|| format!(", {key}: [{names}]")));
        }
        sources.extend(system.port.map(|it| format!(", port: {it}")));
        let value = |placeholder: &str| match placeholder {
            "NAME" => Some(quote(&system.name)),
            "SOURCES" => Some(sources.clone()),
            "ROLES" => Some(overrides(system)),
            "DATE" => Some(quote(&system.date)),
            "CLIENTS" => Some(clients.trim_end().to_string()),
            // The services determine the number of nodes, and more may be added.
            other => scenarios::value(other, None, system.nodes > 1, system.test.is_some()),
        };
        let mut files = Vec::from_iter(templates.iter().map(|(name, template)| File {
            path: root.join(name),
            contents: if name.ends_with(".yaml") {
                fill(template, &value)
            } else {
                template.to_string()
            },
        }));
        reject_existing(&files)?;
        files.extend(ignore_reports(&root)?);
        let summary = format!(
            "Read {}\nWrote {} to {}\n{}{}{advice}. Then:\n{}{NEXT_STEPS}",
            Vec::from_iter(system.read_files.iter().map(|it| it.to_string_lossy())).join(", "),
            Vec::from_iter(
                files
                    .iter()
                    .flat_map(|it| it.path.strip_prefix(&root))
                    .map(Path::to_string_lossy)
            )
            .join(", "),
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

/// Returns the `nodes` of the system file, or else an example of them in a comment.
fn overrides(system: &ComposeSystem) -> String {
    let mut lines = String::new();
    for role in BTreeSet::from_iter(system.caches.iter().chain(&system.jobs)) {
        let keys = [("cache: true", &system.caches), ("job: true", &system.jobs)];
        let keys = Vec::from_iter(keys.iter().filter(|it| it.1.contains(role)).map(|it| it.0));
        lines += &format!("  {}: {{ {} }}\n", quote(role), keys.join(", "));
    }
    if lines.is_empty() {
        "# nodes:\n#   SERVICE: { cache: true }\n".to_string()
    } else {
        format!("nodes:\n{lines}")
    }
}

/// Returns the `.gitignore` of `root` with an entry for saved runs, unless it has one or is not plain text.
fn ignore_reports(root: &Path) -> Result<Option<File>, Error> {
    let path = root.join(".gitignore");
    let mut contents = match fs::read_to_string(&path) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
        Err(error) if error.kind() == io::ErrorKind::InvalidData => return Ok(None),
        Err(error) => return Err(Error::io(&path)(error)),
    };
    if contents
        .lines()
        .any(|it| it.trim().trim_matches('/') == "reports")
    {
        return Ok(None);
    }
    if !contents.is_empty() && !contents.ends_with('\n') {
        contents.push('\n');
    }
    contents += "reports/\n";
    Ok(Some(File { path, contents }))
}

fn build_advice(system: &ComposeSystem) -> String {
    let images = Vec::from_iter(system.built_images.iter().map(String::as_str)).join(", ");
    let advice = |command| {
        format!(
            "Squall builds no images. To build {}, run:\n    {command}\n",
            squall_input::escape(&images)
        )
    };
    system
        .build_command
        .as_ref()
        .map(advice)
        .unwrap_or_default()
}
