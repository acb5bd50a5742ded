//! The only way in which programs and system files observe the host's files and variables.
//!
//! These functions normally behave like their namesakes in `std`. After [`record`], they also build
//! an [`Image`] of what they observe. After [`replace`], they observe nothing but such an image, and
//! a request that it does not cover aborts the run. Both changes last until this process exits.

pub(crate) mod containers;
mod image;
mod recorder;
mod replica;
mod tree;
pub(crate) mod withheld;

pub use image::{Image, Metadata};

use recorder::Recorder;
use replica::Replica;
use squall_collections::DynSort;
use std::{
    cell::Cell,
    ffi::OsString,
    fs::{self, File},
    io::{self, Read},
    path::{Path, PathBuf},
    sync::OnceLock,
};
use tree::{Last, Tree};

static RECORDER: OnceLock<Recorder> = OnceLock::new();
static REPLICA: OnceLock<Replica> = OnceLock::new();

/// Starts to record observations. Runs must not be cloned afterwards.
///
/// # Errors
/// If the current directory is inaccessible.
pub fn record() -> io::Result<()> {
    _ = RECORDER.set(Recorder::new(std::env::current_dir()?));
    Ok(())
}

/// Returns what has been observed since [`record`].
pub fn recorded() -> Image {
    RECORDER.get().map(Recorder::image).unwrap_or_default()
}

/// Replaces the host with `image`. Each of its [files](Image::files) must be at its path below
/// `root`, which must contain no symbolic links.
///
/// # Errors
/// If the files do not match the image, or the host has been replaced before.
pub fn replace(image: Image, root: &Path) -> io::Result<()> {
    let result = REPLICA.set(Replica::new(image, root)?);
    result.map_err(|_| io::Error::other("a process can use only one archive's programs"))
}

impl Image {
    /// Returns whether an image has [replaced](replace) the host.
    pub fn replaces_host() -> bool {
        REPLICA.get().is_some()
    }
}

thread_local! {
    static IS_RECORDED: Cell<bool> = const { Cell::new(true) };
}

/// Calls `observe`, whose observations no run needs, without adding them to a recording.
pub(crate) fn unrecorded<T>(observe: impl FnOnce() -> T) -> T {
    let before = IS_RECORDED.replace(false);
    let result = observe();
    IS_RECORDED.set(before);
    result
}

fn active() -> Option<&'static dyn Tree> {
    match REPLICA.get() {
        Some(replica) => Some(replica),
        None => Some(RECORDER.get().filter(|_| IS_RECORDED.get())?),
    }
}

/// Returns the metadata of the file to which `path` leads.
pub fn metadata(path: &Path) -> io::Result<Metadata> {
    match active() {
        Some(tree) => Ok(tree.resolve(path, Last::Followed)?.1),
        None => path.metadata().map(Metadata::from),
    }
}

/// Like [`metadata`], but does not follow a link in the last component.
pub fn symlink_metadata(path: &Path) -> io::Result<Metadata> {
    match active() {
        Some(tree) => Ok(tree.resolve(path, Last::Kept)?.1),
        None => path.symlink_metadata().map(Metadata::from),
    }
}

/// Returns the target of the symbolic link at `path`.
pub(crate) fn read_link(path: &Path) -> io::Result<String> {
    let Some(tree) = active() else {
        return Ok(path.read_link()?.to_string_lossy().into_owned());
    };
    match tree.entry(&tree.resolve(path, Last::Kept)?.0)? {
        image::Entry::Link(target) => Ok(target),
        _ => Err(io::ErrorKind::InvalidInput.into()),
    }
}

/// Returns whether `path` leads to anything.
pub fn exists(path: &Path) -> bool {
    metadata(path).is_ok()
}

/// Like [`exists`], but returns false instead of aborting the run. Use it only for advice.
pub fn is_known_to_exist(path: &Path) -> bool {
    match active() {
        Some(tree) => tree.walk(path, Last::Followed).is_ok(),
        None => path.exists(),
    }
}

/// Returns whether `path` leads to a regular file.
pub fn is_file(path: &Path) -> bool {
    metadata(path).is_ok_and(|it| it.is_file())
}

/// Returns the absolute form of `path`, with all links resolved.
pub fn canonicalize(path: &Path) -> io::Result<PathBuf> {
    match active() {
        Some(tree) => Ok(tree.resolve(path, Last::Followed)?.0.into()),
        None => path.canonicalize(),
    }
}

/// Returns the absolute form of `path`, without resolving links.
pub fn absolute(path: &Path) -> io::Result<PathBuf> {
    match active() {
        Some(tree) => std::path::absolute(tree.current_dir().join(path)),
        None => std::path::absolute(path),
    }
}

/// Returns the sorted names in a directory, apart from those that are not UTF-8.
pub fn list(dir: &Path) -> io::Result<Vec<String>> {
    match active() {
        Some(tree) => Ok(tree.list(&tree.resolve(dir, Last::Followed)?.0)?),
        None => names_in(dir),
    }
}

fn names_in(dir: &Path) -> io::Result<Vec<String>> {
    let entries = fs::read_dir(dir)?.flatten();
    let mut names = Vec::from_iter(entries.filter_map(|it| it.file_name().into_string().ok()));
    names.dyn_sort();
    Ok(names)
}

/// Opens a file for reading. Only this makes its contents part of a recording.
pub fn open(path: &Path) -> io::Result<File> {
    let Some(tree) = active() else {
        return File::open(path);
    };
    let (real, _) = tree.resolve(path, Last::Followed)?;
    // An archive of an earlier release may have such a file.
    let is_archived = REPLICA.get().is_some_and(|it| it.copy_of(&real).is_some());
    if withheld::is_withheld(real.as_ref()) && !is_archived {
        open_original(real.as_ref())
    } else {
        Ok(tree.open(&real)?)
    }
}

/// Opens a file of the real host by its canonical path, even if an image has replaced the host. If
/// the file is no longer there, it is sought from the current directory. No recording gets it.
pub fn open_original(path: &Path) -> io::Result<File> {
    match active() {
        Some(tree) => withheld::open(path, tree.current_dir()),
        None => File::open(path),
    }
}

/// Returns the canonical paths of the project's `.env*` files, and withholds them. `search` finds them
/// on the real host, so that a recording has only its result, and not every name that it has passed.
pub fn dotenv_files(search: &dyn Fn() -> Vec<PathBuf>) -> Vec<PathBuf> {
    let paths = REPLICA.get().map_or_else(search, Replica::dotenv_files);
    if let Some(recorder) = RECORDER.get() {
        recorder.set_dotenv_files(&paths);
    }
    paths.iter().cloned().for_each(withheld::withhold);
    paths
}

/// Returns the contents of a file.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    open(path)?.read_to_end(&mut bytes).map(|_| bytes)
}

/// Returns the contents of a UTF-8 file.
pub fn read_to_string(path: &Path) -> io::Result<String> {
    io::read_to_string(open(path)?)
}

/// Returns the value of an environment variable of Squall itself.
pub fn variable(name: &str) -> Option<OsString> {
    match active() {
        Some(tree) => tree.variable(name).map(OsString::from),
        None => std::env::var_os(name),
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::{tree::Failure, *};

    #[test]
    fn paths_resolve_as_in_the_kernel_and_again_without_the_files() {
        let dir = tempfile::tempdir().unwrap();
        let at = |path: &str| dir.path().join(path);
        fs::create_dir_all(at("a/b")).unwrap();
        fs::write(at("a/file"), "text").unwrap();
        let links = [("b", at("a/b")), ("f", "b/../file".into())];
        let broken = [("x", "none".into()), ("o", "o".into())];
        for (link, target) in links.into_iter().chain(broken) {
            std::os::unix::fs::symlink(target, at(link)).unwrap();
        }
        let cases = "a a/ a//file b b/ b/.. b/none f f/ f/. f/.. f/below x x/.. o /../..";
        let results = |tree: &dyn Tree| {
            let both = |path: &str| {
                let resolve = |last| tree.resolve(path.as_ref(), last);
                let real = resolve(Last::Followed).map(|it| PathBuf::from(it.0));
                format!("{path} {real:?} {:?}", resolve(Last::Kept).map(|it| it.1))
            };
            Vec::from_iter(cases.split(' ').map(both))
        };
        let expected = Vec::from_iter(cases.split(' ').map(|path| {
            let own = at(path).symlink_metadata().map(Metadata::from);
            format!("{path} {:?} {own:?}", at(path).canonicalize())
        }));
        let recorder = Recorder::new(dir.path().into());
        assert_eq!(results(&recorder), expected);
        let (listed, _) = recorder.resolve("a".as_ref(), Last::Followed).unwrap();
        recorder.list(&listed).unwrap();
        dir.close().unwrap();

        let replica = Replica::new(recorder.image(), "/nonexistent".as_ref()).unwrap();
        assert_eq!(results(&replica), expected);
        let walk = |path: &str| replica.walk(path.as_ref(), Last::Followed);
        assert!(matches!(walk("a/other"), Err(Failure::Io(_))));
        assert!(matches!(walk("b/other"), Err(Failure::Unrecorded(_))));
        let unread = replica.open(&format!("{listed}/file"));
        assert!(matches!(unread, Err(Failure::Unrecorded(_))));
    }
}
