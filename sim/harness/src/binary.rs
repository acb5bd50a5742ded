//! Services that are unmodified binaries, tested with a harness's Rust client and model.

use serde_json::{Value as Json, json};
use squall_binary::{BinaryNodes, Error, Overrides, SystemFile};
use std::path::{Path, PathBuf};

/// A Linux program to run as the nodes of a harness. See
/// [`Harness::binary`](crate::Harness::binary).
///
/// The methods set the keys of a system file, and their text can use its placeholders, such as
/// `{ip}`, `{client_port}` and `{peers}`. For roles and all other keys, write a
/// [system file](Self::system_file).
#[derive(Clone, Debug)]
#[must_use]
pub struct Binary(Json);

/// The description of a binary service: a [`Binary`], or the path of a system file.
#[derive(Clone, Debug)]
pub struct BinaryService(Source);

#[derive(Clone, Debug)]
enum Source {
    Keys(Json),
    File(PathBuf),
}

impl Binary {
    /// Describes the executable or script `program`: a name to search for in `PATH`, or a path
    /// with a `/`, relative to the current directory.
    pub fn new(program: impl AsRef<Path>) -> Binary {
        let program = program.as_ref().to_string_lossy();
        Binary(json!({ "format": 1, "binary": program, "protocol": "custom", "args": [] }))
    }

    /// Describes the nodes of the system file at `path`. Give it `protocol: custom`, unless it also
    /// has clients for `squall --system`.
    pub fn system_file(path: impl Into<PathBuf>) -> BinaryService {
        BinaryService(Source::File(path.into()))
    }

    /// Appends arguments.
    pub fn args(mut self, args: impl IntoIterator<Item = impl Into<String>>) -> Binary {
        let all = self.0["args"].as_array_mut().expect("`args` is a list");
        all.extend(args.into_iter().map(|arg| Json::String(arg.into())));
        self
    }

    /// Sets an environment variable. None are inherited.
    pub fn env(mut self, name: &str, value: &str) -> Binary {
        self.0["env"][name] = value.into();
        self
    }

    /// Adds a file that each node finds at `path`, relative to its working directory, when it first
    /// boots.
    pub fn file(mut self, path: &str, contents: &str) -> Binary {
        self.0["files"][path] = contents.into();
        self
    }

    /// Sets the port to which clients connect. The default is 2379.
    pub fn client_port(mut self, port: u16) -> Binary {
        self.0["ports"]["client"] = port.into();
        self
    }

    /// Sets the regular expression for the output line that shows that a node is ready. By default,
    /// a node is ready once its client port accepts connections.
    pub fn ready(mut self, pattern: &str) -> Binary {
        self.0["ready"] = pattern.into();
        self
    }

    /// Sets the regular expression for the line that a node prints when it becomes the leader, so
    /// that faults can target the leader.
    pub fn leader(mut self, pattern: &str) -> Binary {
        self.0["leadership"]["leader"] = pattern.into();
        self
    }
}

impl From<Binary> for BinaryService {
    fn from(binary: Binary) -> BinaryService {
        BinaryService(Source::Keys(binary.0))
    }
}

impl BinaryService {
    /// Returns the nodes of the harness called `name`. Fails if the description has errors.
    pub(crate) fn nodes(self, name: &'static str) -> Result<BinaryNodes, Error> {
        let file = match self.0 {
            Source::File(path) => SystemFile::load(&path)?,
            Source::Keys(mut keys) => {
                keys["name"] = name.into();
                SystemFile::parse("Binary".as_ref(), &format!("{keys:#}"))?
            }
        };
        Ok(BinaryNodes::new(file, &Overrides::default(), name))
    }
}
