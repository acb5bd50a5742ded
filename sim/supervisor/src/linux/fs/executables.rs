//! Opens the files from which a process starts: its program, interpreters and dynamic loader.

use super::{namespace::FileSystem, permissions::EXECUTE};
use crate::{
    host,
    linux::{
        credentials::Credentials,
        objects::{Object, ReadOnlyFile, errno_of},
    },
    program::Program,
    script::Entry,
};
use futures_util::FutureExt;
use nix::errno::Errno;
use squall_env::{Disk, File as _, OpenMode};
use std::fs::File;

impl FileSystem {
    /// Opens a regular file, or a real copy of it if it has changed. Also returns its canonical path.
    pub(crate) fn open_real(
        &self,
        user: &Credentials,
        dir: &str,
        name: &str,
    ) -> Result<(ReadOnlyFile, String), Errno> {
        let path = self.canonical(user, dir, name)?;
        let status = self.status(&path)?;
        if status.kind() != libc::S_IFREG {
            return Err(Errno::EACCES);
        }
        if let Some(Object::ReadOnlyFile(file)) = self.open_unchanged(&path)? {
            return Ok((file, path));
        }
        let (store, inner) = self.stored_path(&path).ok_or(Errno::EACCES)?;
        let read = async {
            let file = self.volume(store).open(&inner, OpenMode::Existing).await?;
            // A fault must not prevent the node's start.
            let mut bytes = file.with_cache(|bytes, _| bytes.to_vec())?;
            file.len()
                .await
                .map(|len| bytes.resize(len as usize, 0))
                .map(|()| bytes)
        };
        let bytes = read
            .now_or_never()
            .expect("only syncs wait")
            .map_err(errno_of)?;
        Ok((
            ReadOnlyFile::named("squall-executable", &bytes, status)?,
            path,
        ))
    }

    /// Opens the dynamic loader that an executable names. That of one of the host's programs needs no
    /// mount.
    pub(crate) fn open_loader(&self, user: &Credentials, name: &str) -> std::io::Result<File> {
        let is_unmounted =
            || !self.outside.mounts.has_image() && self.outside.layout.host_path(name).is_none();
        match self.open_real(user, "/", name) {
            Err(Errno::ENOENT) if is_unmounted() && host::is_file(name.as_ref()) => {
                host::open(name.as_ref())
            }
            result => Ok(result?.0.file),
        }
    }

    /// Finds the executable with which `program` starts in `dir`. The error explains what is missing.
    pub(crate) fn entry(&self, program: &Program, dir: &str) -> Result<Entry, String> {
        let (user, layout) = (
            Credentials::of(&program.container.user),
            &self.outside.layout,
        );
        let has_image = self.outside.mounts.has_image();
        let (entry, name) = if has_image {
            self.search(program, &user, dir)?
        } else {
            host::metadata(&program.executable).map_err(|it| it.to_string())?;
            let opened = self.open_real(&user, dir, &layout.executable);
            let file = opened
                .map_err(|it| std::io::Error::from(it).to_string())?
                .0
                .file;
            (
                Entry::new(file, &layout.executable, &layout.command),
                layout.command.clone(),
            )
        };
        let found = entry.follow(name, |name| {
            let given = layout.interpreter(name);
            let (open, path) = self.open_real(&user, dir, &given).map_err(|_| {
                let fix = match has_image {
                    _ if name.ends_with('\r') => "Convert the script to Unix line endings",
                    true => "Use one that the image has",
                    false => "Install it under /usr, or add its installation to `mounts`",
                };
                format!("the program cannot see its interpreter {name:?}. {fix}")
            })?;
            Ok::<_, String>(Entry::new(open.file, &path, &given))
        });
        found?.ok_or_else(Entry::too_many_scripts)
    }

    /// Finds an image's program as `execvp` does. Also returns the path that led to it.
    fn search(
        &self,
        program: &Program,
        user: &Credentials,
        dir: &str,
    ) -> Result<(Entry, String), String> {
        let name = program.executable.to_string_lossy();
        let list = program
            .env
            .iter()
            .rfind(|it| it.0 == "PATH")
            .map_or("", |it| &it.1);
        let (candidates, mut problem) = if name.contains('/') {
            (
                vec![name.to_string()],
                "the image has no such file".to_string(),
            )
        } else {
            (
                list.split(':').map(|it| format!("{it}/{name}")).collect(),
                format!("the image has no such program in its PATH, {list}"),
            )
        };
        for given in candidates {
            let opened = self.open_real(user, dir, &given);
            match opened.and_then(|it| it.0.status.permit(user, EXECUTE).map(|()| it)) {
                Ok((open, path)) => return Ok((Entry::new(open.file, &path, &name), given)),
                Err(Errno::ENOENT | Errno::ENOTDIR) => {}
                Err(errno) => {
                    problem = format!(
                        "the user {} cannot execute {given} ({})",
                        user.file_user(),
                        errno.desc()
                    )
                }
            }
        }
        Err(problem)
    }
}
