//! The errors of `squall init`.

use std::{
    io,
    path::{Path, PathBuf},
};

/// An error that prevented `squall init` from writing a project.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The directory given as `--path` does not contain Squall's sources.
    #[error("{} is not a checkout of Squall: it has no sim/harness/Cargo.toml. Set --path to \
        the top directory of a Squall checkout", .0.display())]
    NoCheckout(PathBuf),
    /// No git URL for Squall was given, and none was recorded when this program was built.
    #[error(
        "this program was not built from a git repository. Pass --git URL or --path DIR to \
            locate Squall's sources"
    )]
    UnknownUrl,
    /// No commit of Squall was given, and none was recorded when this program was built.
    #[error(
        "this program does not know which commit of Squall it was built from. Pass --rev COMMIT \
         or --path DIR"
    )]
    UnknownCommit,
    /// The value of `--git` is neither a URL nor an existing directory.
    #[error(
        "--git: {0:?} is not a git URL. Expected a value such as https://HOST/squall.git, \
            git@HOST:squall.git or a directory"
    )]
    InvalidUrl(String),
    /// The value of `--rev` is not a full commit hash. `Cargo.lock` needs all 40 digits.
    #[error(
        "--rev: {0:?} is not a full commit hash. Expected the 40 hex digits that `git \
            rev-parse` prints"
    )]
    InvalidCommit(String),
    /// The directory has files but is not a Cargo project.
    #[error("{} is not empty and has no Cargo.toml. Pass a new directory, or the top \
        directory of a Cargo project", .0.display())]
    NotEmpty(PathBuf),
    /// One of the files to write already exists.
    #[error("{} already exists, so nothing was written. Move that file elsewhere, or pass a \
        new directory", .0.display())]
    Exists(PathBuf),
    /// The value of `--binary` is neither a file nor a program in `PATH`.
    #[error("--binary: {:?} is neither a file nor a program in PATH. Pass only the program here, \
        and its arguments after `--`", .0)]
    NoBinary(PathBuf),
    /// The value of `--binary` is a file without permission to execute it.
    #[error("--binary: {:?} is not executable. Run `chmod +x` on it, or pass its interpreter, as \
        in `--binary python3 -- app.py`", .0)]
    NotExecutable(PathBuf),
    /// The value of `--test` is not a usable command.
    #[error("--test: {0}. Expected a command such as 'URL=http://localhost:8080 pytest tests'")]
    InvalidTest(String),
    /// The value of `--prepare` is not a usable command.
    #[error("--prepare: {0}. Expected a command such as 'python3 manage.py migrate'")]
    InvalidPreparation(String),
    /// The database of `--database` is not installed.
    #[error(
        "--database: no {server} server is installed. Install it, or put its `{program}` in PATH"
    )]
    NoDatabase {
        /// The name of the database.
        server: &'static str,
        /// The program that was not found.
        program: &'static str,
    },
    /// A path that a system file must contain is not valid UTF-8.
    #[error("{} is not valid UTF-8, so a system file cannot name it. Rename it", .0.display())]
    NotUnicode(PathBuf),
    /// An existing TOML file cannot be updated.
    #[error("{}: {}", .0.display(), .1)]
    Toml(PathBuf, String),
    /// A file or directory could not be read or written.
    #[error("{}: {}", .0.display(), .1)]
    Io(PathBuf, #[source] io::Error),
}

impl Error {
    pub(crate) fn io(path: &Path) -> impl FnOnce(io::Error) -> Error + '_ {
        move |error| Error::Io(path.to_path_buf(), error)
    }
}
