//! Resolves paths inside a node, for system calls, for its first program and for dynamic loaders.

use super::{namespace::FileSystem, permissions::EXECUTE, sdk_paths::SDK_FILE};
use crate::linux::{
    credentials::Credentials,
    objects::{FileId, Status},
};
use nix::errno::Errno;

/// The longest name of a directory entry in bytes.
const NAME_MAX: usize = 255;

/// The most symbolic links that one path may lead through.
const LINKS_MAX: usize = 40;

/// The thing that a resolved path refers to. It need not exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Location {
    /// A normalized, absolute path whose ancestors are not symbolic links.
    Path(String),
    /// The open file of one of the current process's descriptors.
    Descriptor(i32),
    /// An open file of another process, with its path in `/proc`.
    Foreign(FileId, String),
}

impl Location {
    /// Returns the location of the file whose writes are messages of the SDKs' protocol.
    pub(crate) fn sdk_file() -> Location {
        Location::Path(SDK_FILE.to_string())
    }

    /// Returns the absolute path.
    pub(crate) fn path(&self) -> String {
        match self {
            Location::Path(path) | Location::Foreign(_, path) => path.clone(),
            Location::Descriptor(fd) => format!("/proc/self/fd/{fd}"),
        }
    }
}

/// The treatment of a symbolic link that is the last component of a path.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Last {
    Followed,
    Kept,
    /// It is followed to a name that may become a file, and so must not end with a slash.
    FollowedToCreate,
}

impl Last {
    pub(crate) fn kept_if(condition: bool) -> Last {
        if condition {
            Last::Kept
        } else {
            Last::Followed
        }
    }
}

/// An existing component of a path.
pub(crate) enum Step {
    Entry(Status),
    /// A symbolic link with this target.
    Link(String),
    /// A link in `/proc` to an open file that is not a directory.
    OpenFile(Location),
}

/// The files among which a path is resolved.
pub(crate) trait Files {
    /// Looks up a path whose ancestors are not links. It is empty for the root.
    fn step(&mut self, path: &str) -> Result<Step, Errno>;

    /// Observes the path of a last component, and may return a location to use instead.
    fn redirect(&mut self, _path: &str) -> Option<Location> {
        None
    }
}

impl Files for &FileSystem {
    fn step(&mut self, path: &str) -> Result<Step, Errno> {
        let status = self.outside.looking_up(|| self.visit(path))?;
        let target = (status.kind() == libc::S_IFLNK).then(|| self.link_target(path));
        Ok(target.flatten().map_or(Step::Entry(status), Step::Link))
    }
}

/// Resolves `path` for `user`, from the directory `start` unless it is absolute. A missing component
/// is not an error, unless `.` or `..` follows it.
pub(crate) fn resolve(
    files: &mut impl Files,
    user: &Credentials,
    start: &str,
    path: &str,
    last: Last,
) -> Result<Location, Errno> {
    // The resolved part of the path, without a trailing slash.
    let mut done = match path.as_bytes().first() {
        None => return Err(Errno::ENOENT),
        Some(b'/') => String::new(),
        Some(_) => start.trim_end_matches('/').to_string(),
    };
    let reversed = |path: &str| {
        let names = path.rsplit('/').filter(|name| !name.is_empty());
        names.map(String::from).collect::<Vec<_>>()
    };
    let enter = |step: Result<Step, Errno>| match step? {
        Step::Entry(status) if status.is_dir() => status.permit(user, EXECUTE),
        _ => Err(Errno::ENOTDIR),
    };
    let (mut names, mut links, mut needs_dir) = (reversed(path), 0, path.ends_with('/'));
    // The result of searching the directory `done`.
    let mut entered = if done.is_empty() {
        Ok(())
    } else {
        enter(files.step(&done))
    };
    while let Some(name) = names.pop() {
        let is_last = names.is_empty();
        if let Err(errno @ (Errno::EACCES | Errno::ENOTDIR)) = entered {
            return Err(errno);
        } else if name.len() > NAME_MAX {
            return Err(Errno::ENAMETOOLONG);
        }
        if matches!(name.as_str(), "." | "..") {
            entered?;
            if name == ".." {
                done.truncate(done.rfind('/').unwrap_or(0));
                entered = enter(files.step(&done));
            }
            continue;
        }
        if last == Last::FollowedToCreate && is_last && needs_dir {
            return entered.and(Err(Errno::EISDIR));
        }
        let next = format!("{done}/{name}");
        if is_last && let Some(location) = files.redirect(&next) {
            return Ok(location);
        }
        match files.step(&next) {
            _ if last == Last::Kept && is_last && !needs_dir => return Ok(Location::Path(next)),
            Ok(Step::OpenFile(location)) if is_last && !needs_dir => return Ok(location),
            Ok(Step::Link(_)) if links == LINKS_MAX => return Err(Errno::ELOOP),
            Ok(Step::Link(target)) => {
                links += 1;
                needs_dir |= is_last && target.ends_with('/');
                names.extend(reversed(&target));
                if target.starts_with('/') {
                    done.clear();
                }
            }
            step => (done, entered) = (next, enter(step)),
        }
    }
    match entered {
        Err(Errno::ENOTDIR) if needs_dir => Err(Errno::ENOTDIR),
        _ if done.is_empty() => Ok(Location::Path("/".to_string())),
        _ => Ok(Location::Path(done)),
    }
}

impl FileSystem {
    /// Resolves `path` without the files of processes, and follows all links.
    pub(crate) fn canonical(
        &self,
        user: &Credentials,
        start: &str,
        path: &str,
    ) -> Result<String, Errno> {
        let mut files = self;
        resolve(&mut files, user, start, path, Last::Followed).map(|it| it.path())
    }
}
