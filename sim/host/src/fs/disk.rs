//! The machine's disk, as it is asked by code that does not wait.

use crate::inside::As;
use squall_machine::SimDisk;
use std::{
    future::Future,
    io,
    path::{Component, Path},
    pin::pin,
    task::{Context, Poll, Waker},
};

/// Everything on the simulated disk but a sync is done at once.
pub(super) fn at_once<T>(future: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    let _as_machine = As::machine();
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(done) => done,
        Poll::Pending => Err(io::Error::other("this takes time")),
    }
}

/// The disk of the node that runs. What a destructor writes when its node is long gone is an error, and no panic.
pub(super) fn disk() -> io::Result<SimDisk> {
    SimDisk::try_current().ok_or_else(|| io::Error::other("no node runs here, so there is no disk"))
}

/// The path on the simulated disk, without `.`, `..` or a leading slash.
///
/// As on Linux, the empty path does not exist, and whatever precedes `..` or a trailing slash must be a directory.
pub(super) fn name(path: impl AsRef<Path>) -> io::Result<String> {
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
