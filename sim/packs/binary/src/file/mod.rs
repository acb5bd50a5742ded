//! Loads system files, which `squall-system-file` parses.

mod containers;
mod default_ports;
mod survey;
mod test_files;

pub use containers::{resolved_roles, stale_copy_warning, volume_notes};
pub use default_ports::default_port_warning;
pub(crate) use squall_system_file::*;
pub use survey::Survey;
pub use test_files::test_files;

use crate::error::Error;
use squall_input::{bounded::read_past, secrets::Secrets};
use squall_scenario::Params;
use squall_scenario::yaml::SOURCE_MAX;
use std::path::{Path, PathBuf};

/// A valid system file: the description of how to run a program as a node.
#[derive(Clone, Debug)]
pub struct SystemFile {
    pub(crate) document: Document,
    /// The directory to which the file's paths are relative.
    pub(crate) dir: PathBuf,
    pub(crate) param_overrides: Params,
    pub(crate) survey: Option<Survey>,
    secrets: Secrets,
}

impl SystemFile {
    /// Reads a system file. Its binaries need not exist.
    ///
    /// # Errors
    /// If the file cannot be read or has errors.
    pub fn load(path: &Path) -> Result<SystemFile, Error> {
        let bytes =
            squall_supervisor::host::open(path).and_then(|file| read_past(file, SOURCE_MAX));
        let bytes = bytes.map_err(|error| Error::Read {
            path: path.to_path_buf(),
            error,
        })?;
        let source = squall_scenario::decode(&path.display().to_string(), bytes);
        SystemFile::parse(path, &source.map_err(Box::new)?)
    }

    /// Parses `source` as the contents of the system file at `path`, and reads the files that it
    /// copies from the host.
    ///
    /// # Errors
    /// Returns all errors in the text, each with its location.
    pub fn parse(path: &Path, source: &str) -> Result<SystemFile, Error> {
        let (name, dir) = (path.display().to_string(), path.parent().unwrap_or(path));
        let (document, secrets) = parse(&name, dir, source)?;
        Ok(SystemFile {
            document,
            dir: dir.to_path_buf(),
            param_overrides: Params::new(),
            survey: None,
            secrets,
        })
    }

    /// Replaces the clients by some that only find out which protocol the nodes speak.
    pub fn set_survey(&mut self, survey: &Survey) {
        self.survey = Some(survey.clone());
    }

    /// Returns the values that must not be recorded.
    pub fn secrets(&self) -> &Secrets {
        &self.secrets
    }

    /// Returns `value` as plans and reports have it, which is an alias if it is a secret one of the
    /// parameter `name`.
    pub fn shown_param(&self, name: &str, value: &str) -> String {
        let allowed = self.document.allowed_params();
        let selected = allowed.select(name, value).ok();
        let alias = selected.filter(|it| !it.eq_ignore_ascii_case(value));
        alias.unwrap_or_else(|| value.to_string())
    }

    /// Gives a parameter this value in all scenarios and plans, as `--set` does.
    ///
    /// # Errors
    /// If the file does not allow the value, or the parameter has been set before.
    pub fn set_param(&mut self, name: &str, value: &str) -> Result<(), String> {
        let checked = self.document.allowed_params().select(name, value);
        let value = checked.map_err(|(message, help)| format!("{message}: {help}"))?;
        match self.param_overrides.insert(name.into(), value) {
            Some(_) => Err(format!("the parameter `{name}` is set twice")),
            None => Ok(()),
        }
    }

    /// Checks that the file describes its clients, as a [`BinaryPack`](crate::BinaryPack) requires.
    ///
    /// # Errors
    /// If the file has `protocol: custom`, or a protocol that this build lacks.
    pub fn check_has_clients(&self) -> Result<(), Error> {
        let protocol = *self.document.protocol;
        let problem = if protocol == ProtocolName::Custom {
            "so it has no clients: pass it to `Harness::binary` in Rust, or choose `http` or \
             `json-lines`"
        } else if protocol.is_native() && protocol.registered().is_none() {
            "which this build lacks: enable the Cargo feature of that name"
        } else {
            return Ok(());
        };
        let (name, protocol) = (&self.document.name.0, protocol.name());
        Err(Error::Missing(format!(
            "the system file `{name}` has `protocol: {protocol}`, {problem}"
        )))
    }

    /// Returns the path of `test.project`, if the file describes a test.
    pub fn test_project(&self) -> Option<PathBuf> {
        Some(self.dir.join(&self.document.test.as_ref()?.project.0))
    }

    /// Returns the JSON Schema (draft-07) of system files, for completion in editors.
    pub fn schema() -> serde_json::Value {
        schema()
    }
}
