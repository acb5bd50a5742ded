//! Synchronous access to the simulated disk.

use crate::context::ContextGuard;
use squall_machine::SimDisk;
use std::{
    future::Future,
    io,
    path::{Component, Path},
    pin::pin,
    task::{Context, Poll, Waker},
};

/// Polls a disk operation once and returns its result. Only syncs take simulated time, so every
/// other operation is ready immediately.
pub(super) fn poll_now<T>(future: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    let _as_machine = ContextGuard::machine();
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(done) => done,
        Poll::Pending => Err(io::Error::other("this takes time")),
    }
}

/// Returns the disk of the running node. Fails instead of panicking if there is none, because a
/// destructor may write after its node has died.
pub(super) fn disk() -> io::Result<SimDisk> {
    SimDisk::try_current().ok_or_else(|| io::Error::other("no node runs here, so there is no disk"))
}

/// Converts `path` to the form that the simulated disk uses, without `.`, `..` or a leading slash.
///
/// As on Linux, this fails if `path` is empty, if a component before `..` is not a directory, or if
/// `path` names a file but ends in a slash.
pub(super) fn normalize(path: impl AsRef<Path>) -> io::Result<String> {
    let path = path.as_ref();
    if path.as_os_str().is_empty() {
        return Err(io::Error::new(
            io::ErrorKind::NotFound,
            "the path is empty; the current directory is \".\"",
        ));
    }
    let mut parts: Vec<String> = vec![];
    for part in path.components() {
        match part {
            Component::Normal(part) => parts.push(part.to_string_lossy().into_owned()),
            Component::ParentDir => {
                disk()?.open_dir(&parts.join("/"))?;
                parts.pop();
            }
            Component::Prefix(_) | Component::RootDir | Component::CurDir => {}
        }
    }
    let name = parts.join("/");
    if path.as_os_str().as_encoded_bytes().ends_with(b"/")
        && disk()?
            .open_dir(&name)
            .is_err_and(|e| e.kind() == io::ErrorKind::NotADirectory)
    {
        return Err(io::Error::new(
            io::ErrorKind::NotADirectory,
            format!("{name} is not a directory"),
        ));
    }
    Ok(name)
}
