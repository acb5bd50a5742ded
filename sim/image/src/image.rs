//! Reads an unpacked image.

use crate::{
    config::{Config, Document},
    digest,
    index::{Index, Node},
    limits,
};
use std::{
    fmt,
    fs::File,
    io::{self, Read},
    path::{Path, PathBuf},
};

/// The names in an image's directory. The regular files are at their own paths below the last.
pub(crate) const CONFIG: &str = "config.json";
pub(crate) const INDEX: &str = "index";
pub(crate) const ROOT: &str = "squall-root";

/// If `path` is a cached file of an image, returns the image's directory and the path in the image.
pub fn split_cached_path(path: &Path) -> Option<(&Path, PathBuf)> {
    let is_image = |dir: &&Path| {
        dir.file_name()
            .is_some_and(|it| digest::digits(&it.to_string_lossy()).is_ok())
    };
    let roots = path.ancestors().filter(|it| it.ends_with(ROOT));
    let dir = roots.filter_map(Path::parent).filter(is_image).last()?;
    Some((
        dir,
        Path::new("/").join(path.strip_prefix(dir.join(ROOT)).ok()?),
    ))
}

/// Returns the path in its image if `path` is a cached file, and otherwise `path` itself.
pub fn path_in_node(path: &Path) -> PathBuf {
    split_cached_path(path).map_or_else(|| path.into(), |(_, inside)| inside)
}

/// Names a file of an unpacked image without the location of the cache.
pub fn describe_cached_path(path: &Path) -> Option<String> {
    let (dir, what) = match split_cached_path(path) {
        Some(parts) => parts,
        None if path.ends_with(CONFIG) => {
            (path.parent()?, "its configuration and variables".into())
        }
        None if path.ends_with(INDEX) => (path.parent()?, "the names of all its files".into()),
        None => return None,
    };
    let digits = digest::digits(dir.file_name()?.to_str()?).ok()?;
    Some(format!("image {digits:.12}: {}", what.display()))
}

/// The way in which an image reaches its directory.
#[derive(Clone, Copy)]
pub struct HostAccess {
    /// Opens a file for reading.
    pub open: fn(&Path) -> io::Result<File>,
    /// Receives the error message if a cached file is missing or has the wrong size.
    pub on_damage: fn(&str),
}

impl Default for HostAccess {
    fn default() -> HostAccess {
        HostAccess {
            open: |path| File::open(path),
            on_damage: |_| {},
        }
    }
}

/// An unpacked image. Paths start at its root, and follow no links unless a method says so.
pub struct Image {
    digest: String,
    config: Config,
    index: Index,
    dir: PathBuf,
    access: HostAccess,
}

fn read_all(mut file: File) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes).map(|_| bytes)
}

impl Image {
    /// Opens a directory that [`Store::fetch`](crate::store::Store::fetch) has returned.
    pub fn at(dir: &Path, access: HostAccess) -> io::Result<Image> {
        let json = read_all((access.open)(&dir.join(CONFIG))?)?;
        let digest = digest::of(&json);
        digest::verify(
            &digest,
            &dir.file_name().unwrap_or_default().to_string_lossy(),
        )?;
        let index = (access.open)(&dir.join(INDEX))?;
        // The lock lasts as long as the mapping, and keeps the image in the cache.
        _ = index.try_lock_shared();
        Ok(Image {
            digest,
            config: Document::parse(&json)?.into_config(),
            index: Index::map(&index)?,
            dir: dir.into(),
            access,
        })
    }

    /// Opens the image of which `path` is a cached file. An exported run does not include what is
    /// read from the result.
    pub fn containing(path: &Path) -> Option<Image> {
        Image::at(split_cached_path(path)?.0, HostAccess::default()).ok()
    }

    /// Returns the directory of the host that has the regular files, but no links.
    pub fn cached_root(&self) -> PathBuf {
        self.dir.join(ROOT)
    }

    /// Returns `sha256:` and the hash of the configuration, which includes those of the layers.
    pub fn digest(&self) -> &str {
        &self.digest
    }

    /// Returns the settings with which the image's program starts.
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// Returns the attributes of the file at `path`.
    pub fn find(&self, path: &str) -> Option<Node> {
        self.index.find(path).map(|it| it.node)
    }

    /// Returns the canonical path of an existing file, following links within the image.
    pub fn resolve(&self, path: &str) -> Option<String> {
        let mut names = Vec::from_iter(path.rsplit('/'));
        let (mut done, mut links) = (String::new(), 0);
        while let Some(name) = names.pop() {
            if name == ".." {
                done.truncate(done.rfind('/').unwrap_or(0));
            }
            if matches!(name, "" | "." | "..") {
                continue;
            }
            let next = format!("{done}/{name}");
            let record = self.index.find(&next)?;
            if record.node.is_symlink() {
                limits::LINKS.charge(&mut links, 1).ok()?;
                let target = self.index.text(&record.detail)?;
                names.extend(target.rsplit('/'));
                if target.starts_with('/') {
                    done.clear();
                }
            } else {
                done = (record.node.is_dir() || names.is_empty()).then_some(next)?;
            }
        }
        Some(if done.is_empty() { "/".into() } else { done })
    }

    /// Returns the sorted names in the directory at `path`.
    pub fn names(&self, path: &str) -> Vec<String> {
        let dir = self.index.find(path).filter(|it| it.node.is_dir());
        let name = |number| {
            self.index
                .text(&self.index.record(number)?.name)
                .map(String::from)
        };
        dir.unwrap_or_default().detail.map_while(name).collect()
    }

    /// Returns the target of the symbolic link at `path`.
    pub fn link_target(&self, path: &str) -> Option<String> {
        let link = self.index.find(path).filter(|it| it.node.is_symlink())?;
        self.index.text(&link.detail).map(String::from)
    }

    /// Returns the file of the host that has the contents of the regular file at `path`.
    pub fn cached_path(&self, path: &str) -> Option<PathBuf> {
        let file = self.index.find(path).filter(|it| it.node.is_file())?;
        let stored = self
            .index
            .text(&file.detail)
            .filter(|it| !it.is_empty())
            .unwrap_or(path);
        let is_inside = stored.split('/').all(|it| it != "..");
        is_inside.then(|| self.cached_root().join(stored.trim_matches('/')))
    }

    /// Opens the regular file at `path`. Only the contents of the result are those of the image.
    pub fn open(&self, path: &str) -> io::Result<File> {
        let node = self.find(path).ok_or(io::ErrorKind::NotFound)?;
        let cached = self.cached_path(path).ok_or(if node.is_dir() {
            io::ErrorKind::IsADirectory
        } else {
            io::ErrorKind::InvalidInput
        })?;
        match (self.access.open)(&cached) {
            Ok(file) if file.metadata()?.len() == node.len => Ok(file),
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => {
                let problem = format!(
                    "the cached copy of {path:?} is damaged. Delete {}, so that the image is unpacked again",
                    self.dir.display()
                );
                (self.access.on_damage)(&problem);
                Err(io::Error::other(problem))
            }
        }
    }

    /// Returns the contents of the file at `path`, following links within the image.
    pub fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        read_all(self.open(&self.resolve(path).ok_or(io::ErrorKind::NotFound)?)?)
    }
}

impl fmt::Debug for Image {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Image").field(&self.digest).finish()
    }
}

impl PartialEq for Image {
    fn eq(&self, other: &Image) -> bool {
        self.digest == other.digest
    }
}

impl Eq for Image {}
