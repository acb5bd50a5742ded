//! Writes files so that a failure or a crash leaves either the old contents or the new ones.
//!
//! New contents go to a hidden file in the same directory, which is synced and then renamed. The
//! file keeps its permissions, and a symbolic link to it stays a link. Devices, pipes and open
//! descriptors such as `/dev/stdout` cannot be replaced, and are written directly.

use std::{
    fs::{self, File, TryLockError},
    io::{self, BufWriter, ErrorKind, Write},
    path::{Path, PathBuf},
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};

/// The number of symbolic links after which a path counts as a loop.
const LINKS_MAX: usize = 40;

/// The pause between two attempts to take a lock, and their number.
const LOCK_PAUSE: Duration = Duration::from_millis(10);
const LOCK_ATTEMPTS: u32 = 6_000;

/// Waits until no other process is updating the file at `path`, which need not exist. Hold the
/// result from before reading the file until it has been written. It is `None` where locks do not work.
///
/// The lock is on the directory, because a write replaces the file.
///
/// # Errors
/// If another process holds the lock for a minute.
#[allow(clippy::disallowed_methods, reason = "waits for another real process")]
pub fn lock_for_update(path: &Path) -> io::Result<Option<File>> {
    let Some(dir) = replaceable(path).and_then(|it| File::open(directory_of(&it)).ok()) else {
        return Ok(None);
    };
    for _ in 0..LOCK_ATTEMPTS {
        match dir.try_lock() {
            Ok(()) => return Ok(Some(dir)),
            Err(TryLockError::WouldBlock) => std::thread::sleep(LOCK_PAUSE),
            Err(TryLockError::Error(_)) => return Ok(None),
        }
    }
    let message = "another process has locked its directory; try again when that one has finished";
    Err(io::Error::new(ErrorKind::TimedOut, message))
}

/// Creates or replaces the file at `path`.
pub fn write(path: &Path, contents: impl AsRef<[u8]>) -> io::Result<()> {
    write_with(path, |out| out.write_all(contents.as_ref()))
}

/// Like [`write()`], with the contents that `fill` produces.
pub fn write_with(
    path: &Path,
    fill: impl FnOnce(&mut BufWriter<&File>) -> io::Result<()>,
) -> io::Result<()> {
    Draft::new(path, fill)?.commit()
}

/// Like [`write()`], with the contents of the program at `from`. The copy is executable.
pub fn copy_program(from: &Path, path: &Path) -> io::Result<()> {
    let mut source = File::open(from)?;
    let draft = Draft::beside(path.into())?;
    fill_file(&draft.file, |out| io::copy(&mut source, out).map(drop))?;
    make_executable(&draft.file)?;
    draft.commit()
}

/// Like [`write()`], but fails with `AlreadyExists` instead of replacing anything.
pub fn create(path: &Path, contents: impl AsRef<[u8]>) -> io::Result<()> {
    let draft = Draft::beside(path.into())?;
    fill_file(&draft.file, |out| out.write_all(contents.as_ref()))?;
    sync(&draft.file)?;
    let Route::Rename(temporary) = &draft.route else {
        unreachable!("a draft beside its target has a temporary file");
    };
    match fs::hard_link(temporary, path) {
        // Some file systems have no hard links.
        Err(_) if path.symlink_metadata().is_err() => draft.commit(),
        result => result,
    }
}

/// Appends all of `contents` to the file at `path`, or nothing. The file is created if necessary.
/// Several processes may append at the same time.
pub fn append(path: &Path, contents: impl AsRef<[u8]>) -> io::Result<()> {
    let is_new = path.symlink_metadata().is_err();
    let mut file = File::options().create(true).append(true).open(path)?;
    if !file.metadata()?.is_file() {
        return file.write_all(contents.as_ref());
    }
    // The lock keeps the truncation below from removing the line of another process. Not every
    // file system has locks.
    _ = file.lock();
    let len = file.metadata()?.len();
    let result = file.write_all(contents.as_ref()).and_then(|()| sync(&file));
    result.inspect_err(|_| {
        if is_new && len == 0 {
            _ = fs::remove_file(path)
        } else {
            _ = file.set_len(len)
        }
    })
}

/// Writes several text files and their directories. If one cannot be written, none is changed or
/// created. Scripts, which start with `#!`, become executable.
///
/// # Errors
/// Returns the path of the file that failed, and the cause.
pub fn write_all<'a>(
    files: impl IntoIterator<Item = (&'a Path, &'a str)>,
) -> Result<(), (&'a Path, io::Error)> {
    let (mut new_dirs, mut new_files) = (Vec::new(), Vec::new());
    let mut stage = |path: &'a Path, text: &str| {
        let missing = path.ancestors().skip(1);
        let missing = missing.take_while(|dir| !dir.as_os_str().is_empty() && !dir.exists());
        new_dirs.extend(Vec::from_iter(missing).into_iter().rev());
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        let draft = Draft::new(path, |out| out.write_all(text.as_bytes()))?;
        if text.starts_with("#!") && !matches!(draft.route, Route::Direct) {
            make_executable(&draft.file)?;
        }
        // The file is closed here, because there may be more files than descriptors.
        draft.finish()
    };
    let staged: Result<Vec<_>, _> = files
        .into_iter()
        .map(|(path, text)| match stage(path, text) {
            Ok(route) => Ok((path, route)),
            Err(error) => Err((path, error)),
        })
        .collect();
    let result = staged.and_then(|mut staged| {
        // A new name may need space, and can be taken back. Replacing a file is the opposite.
        staged.sort_by_cached_key(|(path, _)| path.symlink_metadata().is_ok());
        staged.into_iter().try_for_each(|(path, (route, target))| {
            let is_new = path.symlink_metadata().is_err();
            route.follow(&target).map_err(|error| (path, error))?;
            new_files.extend(is_new.then_some(path));
            Ok(())
        })
    });
    if result.is_err() {
        new_files.iter().for_each(|path| _ = fs::remove_file(path));
        new_dirs.iter().rev().for_each(|it| _ = fs::remove_dir(it));
    }
    result
}

/// The way in which a draft's contents reach their target. Dropping it removes the temporary file.
enum Route {
    /// They are written to the target itself.
    Direct,
    /// This temporary file takes the place of the target.
    Rename(PathBuf),
    /// They are copied from this temporary file, because the target's directory is read-only.
    Copy(PathBuf),
}

impl Route {
    fn follow(self, target: &Path) -> io::Result<()> {
        use ErrorKind::{CrossesDevices, PermissionDenied, ResourceBusy};
        match &self {
            Route::Direct => Ok(()),
            Route::Copy(temporary) => overwrite(target, &fs::read(temporary)?),
            Route::Rename(temporary) => match fs::rename(temporary, target) {
                // The target is mounted into a container, or is another user's in a shared directory.
                Err(error)
                    if matches!(
                        error.kind(),
                        ResourceBusy | CrossesDevices | PermissionDenied
                    ) =>
                {
                    overwrite(target, &fs::read(temporary)?).map_err(|_| error)
                }
                result => result,
            },
        }
    }
}

impl Drop for Route {
    fn drop(&mut self) {
        if let Route::Rename(temporary) | Route::Copy(temporary) = self {
            _ = fs::remove_file(temporary);
        }
    }
}

/// The future contents of a file.
struct Draft {
    file: File,
    route: Route,
    target: PathBuf,
}

impl Draft {
    fn new(
        path: &Path,
        fill: impl FnOnce(&mut BufWriter<&File>) -> io::Result<()>,
    ) -> io::Result<Draft> {
        let draft = match replaceable(path) {
            Some(target) if target.exists() => Draft::replacing(target)?,
            Some(target) => Draft::beside(target)?,
            None => Draft {
                file: File::create(path)?,
                route: Route::Direct,
                target: path.into(),
            },
        };
        fill_file(&draft.file, fill)?;
        Ok(draft)
    }

    fn beside(target: PathBuf) -> io::Result<Draft> {
        let (file, temporary) = temporary_in(directory_of(&target))?;
        let route = Route::Rename(temporary);
        Ok(Draft {
            file,
            route,
            target,
        })
    }

    fn replacing(target: PathBuf) -> io::Result<Draft> {
        use ErrorKind::{PermissionDenied, ReadOnlyFilesystem};
        // A rename would also replace a file that is write-protected.
        let old = File::options().write(true).open(&target)?.metadata()?;
        let draft = match Draft::beside(target.clone()) {
            Err(error) if matches!(error.kind(), PermissionDenied | ReadOnlyFilesystem) => {
                let (file, temporary) = temporary_in(&std::env::temp_dir())?;
                let route = Route::Copy(temporary);
                Draft {
                    file,
                    route,
                    target,
                }
            }
            result => result?,
        };
        #[cfg(unix)]
        {
            use std::os::unix::fs::{MetadataExt, fchown};
            // Only root can keep the owner, and only a member can keep the group.
            _ = fchown(&draft.file, None, Some(old.gid()));
            _ = fchown(&draft.file, Some(old.uid()), None);
        }
        if draft.file.metadata()?.permissions() != old.permissions() {
            draft.file.set_permissions(old.permissions())?;
        }
        Ok(draft)
    }

    /// Makes the contents durable, and closes the file. Returns the route and the target.
    fn finish(self) -> io::Result<(Route, PathBuf)> {
        if let Route::Rename(_) = self.route {
            sync(&self.file)?;
        }
        Ok((self.route, self.target))
    }

    fn commit(self) -> io::Result<()> {
        let (route, target) = self.finish()?;
        route.follow(&target)
    }
}

fn fill_file(
    file: &File,
    fill: impl FnOnce(&mut BufWriter<&File>) -> io::Result<()>,
) -> io::Result<()> {
    let mut out = BufWriter::new(file);
    fill(&mut out)?;
    out.flush()
}

/// Returns the name of the regular file, existing or not, to which `path` leads. Returns `None` if
/// `path` leads to anything else, or through an open descriptor.
fn replaceable(path: &Path) -> Option<PathBuf> {
    let mut path = path.to_path_buf();
    for _ in 0..LINKS_MAX {
        let dir = directory_of(&path).canonicalize().ok()?;
        if dir.starts_with("/proc") || dir == Path::new("/dev/fd") {
            return None;
        }
        match path.symlink_metadata() {
            Ok(found) if found.is_symlink() => path = dir.join(fs::read_link(&path).ok()?),
            Ok(found) => return found.is_file().then_some(path),
            Err(error) => return (error.kind() == ErrorKind::NotFound).then_some(path),
        }
    }
    None
}

fn directory_of(path: &Path) -> &Path {
    let parent = path.parent().filter(|dir| !dir.as_os_str().is_empty());
    parent.unwrap_or(Path::new("."))
}

/// Creates a file whose name no command takes for a scenario or a report.
fn temporary_in(dir: &Path) -> io::Result<(File, PathBuf)> {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    // Processes on different machines, or in different containers, can have the same id.
    let (process, time) = (std::process::id(), std::time::UNIX_EPOCH.elapsed());
    let time = time.map_or(0, |time| time.subsec_nanos());
    loop {
        let count = COUNT.fetch_add(1, Ordering::Relaxed);
        let path = dir.join(format!(".squall-{process}-{time:x}-{count}.tmp"));
        match File::create_new(&path) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
            result => return Ok((result?, path)),
        }
    }
}

/// Rewrites a file whose name cannot be replaced. The file grows first, so that a lack of space is
/// noticed while the old contents are intact.
fn overwrite(path: &Path, contents: &[u8]) -> io::Result<()> {
    let len = usize::try_from(fs::metadata(path)?.len()).unwrap_or(usize::MAX);
    let (head, tail) = contents.split_at(len.min(contents.len()));
    append(path, tail)?;
    let mut file = File::options().write(true).open(path)?;
    file.write_all(head)?;
    file.set_len(contents.len() as u64)?;
    sync(&file)
}

/// Waits until a file is on its device. Some file systems report a lack of space only now.
fn sync(file: &File) -> io::Result<()> {
    use ErrorKind::{InvalidInput, Unsupported};
    match file.sync_all() {
        Err(error) if matches!(error.kind(), InvalidInput | Unsupported) => Ok(()),
        result => result,
    }
}

/// Lets every user who can read a file execute it.
fn make_executable(file: &File) -> io::Result<()> {
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt;
        let mode = file.metadata()?.permissions().mode();
        file.set_permissions(fs::Permissions::from_mode(mode | (mode & 0o444) >> 2))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns an empty file, and a guard that removes it.
    fn scratch() -> (PathBuf, Route) {
        let (_, path) = temporary_in(&std::env::temp_dir()).unwrap();
        (path.clone(), Route::Copy(path))
    }

    #[test]
    fn a_file_that_cannot_be_renamed_over_grows_and_shrinks() {
        let (path, _guard) = scratch();
        for text in ["short", "a longer text", "end", ""] {
            overwrite(&path, text.as_bytes()).unwrap();
            assert_eq!(fs::read_to_string(&path).unwrap(), text);
        }
    }

    #[test]
    fn creating_a_file_replaces_nothing() {
        let (path, _guard) = scratch();
        let error = create(&path, "new").unwrap_err();
        assert_eq!(error.kind(), ErrorKind::AlreadyExists);
        assert_eq!(fs::read(&path).unwrap(), b"");
    }
}
