//! The `files` that a node finds on its disk when it first boots.

use super::template::{Template, Values};
use super::values::{HostPath, KeyRule};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Value, arguments, as_written},
    yaml::{Diagnostic, Kind, Node, SourceLocation},
};
use squall_supervisor::host;
use std::{io::Read, path::Path, sync::Arc};

/// The size of the largest file that can be copied from the host.
const SIZE_MAX: u64 = 64 << 20;

/// The keys of `files`.
#[derive(Clone, Debug, PartialEq)]
pub struct DataPath;

impl KeyRule for DataPath {
    const WHAT: &str = "`files`";

    fn violation(key: &str) -> Option<String> {
        let is_plain = |part: &str| !["", ".", ".."].contains(&part) && !part.contains('\0');
        let path = key.strip_suffix('/').unwrap_or(key);
        let path = path.strip_prefix('/').unwrap_or(path);
        let message = "the path of a file must be relative to `/data`, or absolute with an image, \
                       and without `.` or `..`, such as `conf/app.conf`";
        (!path.split('/').all(is_plain)).then(|| message.to_string())
    }
}

arguments! {
    /// A file that is copied from the host.
    pub struct Source, "a copied file" {
        /// its path on the host, relative to the system file
        from: HostPath,
        /// whether to replace its placeholders. A file that is not UTF-8 text is copied unchanged
        placeholders: bool = true,
    }
}

#[derive(Clone, Debug, PartialEq)]
enum Contents {
    Text(Arc<Template>),
    Bytes(Arc<[u8]>),
}

/// A value of `files`.
#[derive(Clone, Debug, PartialEq)]
pub struct DataFile {
    pub(super) place: SourceLocation,
    /// The file on the host whose contents [`load`](Self::load) has yet to read.
    source: Option<Source>,
    /// The file on the host from which the contents come.
    origin: Option<HostPath>,
    contents: Contents,
}

impl DataFile {
    pub(super) fn of_text(text: Template, place: SourceLocation) -> DataFile {
        DataFile {
            place,
            source: None,
            origin: None,
            contents: Contents::Text(text.into()),
        }
    }

    /// Reads the contents from the host, unless they are given in the system file.
    pub(super) fn load(&mut self, dir: &Path) -> Result<(), Diagnostic> {
        let Some(source) = self.source.take() else {
            return Ok(());
        };
        let path = dir.join(&source.from.0);
        let error = |problem: String| {
            let message = format!("cannot copy {}: {problem}", path.display());
            Diagnostic::new(self.place, message)
        };
        let metadata = host::metadata(&path).map_err(|problem| {
            error(problem.to_string()).help("write a path relative to the system file")
        })?;
        let help = "use `mounts` to let the program read it in place";
        if !metadata.is_file() {
            return Err(error("it is not a regular file".into()).help(help));
        } else if metadata.size > SIZE_MAX {
            return Err(error(format!("it is larger than {} MiB", SIZE_MAX >> 20)).help(help));
        }
        let mut bytes = Vec::new();
        let read = host::open(&path).and_then(|file| file.take(SIZE_MAX).read_to_end(&mut bytes));
        read.map_err(|problem| error(problem.to_string()))?;
        self.contents = match std::str::from_utf8(&bytes) {
            Ok(text) if source.placeholders && !text.contains('\0') => {
                Contents::Text(Template::parse_file(text).into())
            }
            _ => Contents::Bytes(bytes.into()),
        };
        Ok(())
    }

    pub fn origin(&self) -> Option<&HostPath> {
        self.origin.as_ref()
    }

    pub(super) fn is_unread(&self) -> bool {
        self.source.is_some()
    }

    /// Returns the contents if they may have placeholders.
    pub fn template(&self) -> Option<&Template> {
        match &self.contents {
            Contents::Text(template) => Some(template),
            Contents::Bytes(_) => None,
        }
    }

    /// Returns the contents if they are text of at most `size_max` bytes.
    pub(super) fn text(&self, size_max: usize) -> Option<Template> {
        match &self.contents {
            Contents::Text(text) => (text.source().len() <= size_max).then(|| (**text).clone()),
            Contents::Bytes(bytes) if bytes.len() > size_max || bytes.contains(&0) => None,
            Contents::Bytes(bytes) => Some(Template::literal(&String::from_utf8_lossy(bytes))),
        }
    }

    pub fn expand(&self, values: &Values) -> Vec<u8> {
        match &self.contents {
            Contents::Text(template) => template.expand(values).into_bytes(),
            Contents::Bytes(bytes) => bytes.to_vec(),
        }
    }
}

impl Value for DataFile {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let (source, text) = match node.kind {
            Kind::Map(_) => (Some(Source::read(decoder, node)?), ""),
            _ => (None, decoder.text(node, &Self::form())?),
        };
        Some(DataFile {
            place: node.place,
            origin: source.as_ref().map(|source| source.from.clone()),
            source,
            contents: Contents::Text(Template::parse_file(text).into()),
        })
    }

    fn write(&self) -> Yaml {
        match (&self.source, &self.contents) {
            (Some(source), _) => source.write(),
            (None, Contents::Text(template)) => template.source().into(),
            (None, Contents::Bytes(bytes)) => [hex::encode(bytes)].into_iter().collect(),
        }
    }

    fn form() -> String {
        "text with placeholders, or `{ from: PATH }`".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [{ "type": ["string", "number"] }, Source::schema(vocabulary)] })
    }
}
