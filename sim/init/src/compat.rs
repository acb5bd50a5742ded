//! The interface of earlier releases.

#![allow(deprecated)]

use crate::{Error, Source};
use std::{
    fmt, io,
    path::{Path, PathBuf},
};

/// The error of [`init`].
#[deprecated(note = "use `Error`")]
#[doc(hidden)]
#[derive(Debug)]
pub enum Refused {
    /// The directory is not a checkout of Squall.
    NoCheckout(PathBuf),
    /// The directory is not empty.
    NotEmpty(PathBuf),
    /// Any other failure.
    Io(PathBuf, io::Error),
}

impl fmt::Display for Refused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Refused::NoCheckout(dir) => Error::NoCheckout(dir.clone()).fmt(f),
            Refused::NotEmpty(dir) => {
                write!(f, "{} is not empty. Pass a new directory", dir.display())
            }
            Refused::Io(path, error) => write!(f, "{}: {error}", path.display()),
        }
    }
}

impl std::error::Error for Refused {}

/// Like [`create`](crate::create), with a local checkout or the default git source.
#[deprecated(note = "use `create`")]
#[doc(hidden)]
pub fn init(dir: &Path, squall: Option<&Path>) -> Result<String, Refused> {
    let source = squall.map_or_else(|| Source::git(None, None), Source::path);
    source
        .and_then(|source| crate::create(dir, &source))
        .map_err(|error| match error {
            Error::NoCheckout(dir) => Refused::NoCheckout(dir),
            Error::NotEmpty(_) | Error::Exists(_) => Refused::NotEmpty(dir.to_path_buf()),
            Error::Io(path, error) => Refused::Io(path, error),
            other => Refused::Io(dir.to_path_buf(), io::Error::other(other)),
        })
}
