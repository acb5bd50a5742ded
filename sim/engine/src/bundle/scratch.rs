//! A temporary directory that is removed however this process ends.
//!
//! A worker process owns the directory, and removes it when its standard input closes.

use crate::{
    Error,
    lab::executor::spawn::{WORKER_FLAG, require_workers},
    process::this_program,
};
use std::{
    ffi::OsString,
    fs::{self, Permissions},
    io::{self, BufRead, BufReader, Write},
    os::unix::{ffi::OsStringExt, fs::PermissionsExt, process::CommandExt},
    path::{Path, PathBuf},
    process::{Child, Stdio},
};

/// The mode of a worker that owns a directory.
pub(crate) const SCRATCH_MODE: &str = "scratch";

/// A directory that only this user can access.
pub(super) struct Scratch {
    path: PathBuf,
    owner: Option<Child>,
}

fn create() -> io::Result<tempfile::TempDir> {
    let private = Permissions::from_mode(0o700);
    tempfile::Builder::new()
        .prefix("squall-")
        .permissions(private)
        .tempdir()
}

impl Scratch {
    /// Creates the directory. In a program without workers, only dropping the result removes it.
    pub(super) fn new() -> Result<Scratch, Error> {
        if let Some(scratch) = Scratch::of_worker() {
            return Ok(scratch);
        }
        let path = create().map_err(Error::io(&std::env::temp_dir()))?.keep();
        Ok(Scratch { path, owner: None })
    }

    fn of_worker() -> Option<Scratch> {
        require_workers().ok()?;
        let mut command = this_program();
        command.args([WORKER_FLAG, SCRATCH_MODE]).process_group(0);
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut owner = command.stderr(Stdio::null()).spawn().ok()?;
        // A harness may print before it starts to serve, so the path is between two zero bytes.
        let Some(Ok(path)) = BufReader::new(owner.stdout.take()?).split(0).nth(1) else {
            _ = owner.wait();
            return None;
        };
        Some(Scratch {
            path: OsString::from_vec(path).into(),
            owner: Some(owner),
        })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        _ = fs::remove_dir_all(&self.path);
        if let Some(owner) = &mut self.owner {
            _ = owner.kill().and_then(|()| owner.wait());
        }
    }
}

/// Creates a directory, writes its path to `output`, and removes it at the end of `input`.
pub(crate) fn serve(mut input: impl io::Read, mut output: impl Write) -> io::Result<()> {
    // The worker must outlive a signal to all processes of a job.
    crate::interrupt::flag();
    let dir = create()?;
    output.write_all(&[b"\0", dir.path().as_os_str().as_encoded_bytes(), b"\0"].concat())?;
    output.flush()?;
    io::copy(&mut input, &mut io::sink()).map(drop)
}
