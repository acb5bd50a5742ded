//! Finds the image that a reference means, and brings it into the cache.

use crate::{
    cache::{self, Cache},
    catalog::{self, Listed},
    config::PLATFORM,
    reference::{self, REMOTE, is_name_of, is_path},
    source::Source,
    tools::Offer,
    unpack::unpack,
};
use std::{
    env, fs, io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

/// The seconds after which a further change to a file is certain to give it another timestamp.
const SETTLING_SECS: u64 = 2;

/// The directory beside a system file that is searched for names first.
const BESIDE: &str = "images";

/// The images that are available to this user.
pub struct Store {
    cache: Cache,
    /// The places that are searched for names after `images/`.
    search_path: Vec<PathBuf>,
    report: fn(&str),
    /// The command that builds the image which is sought, if it is known.
    build: Option<String>,
}

/// An archive or a layout, with those of its images that are of interest.
struct Collection {
    path: PathBuf,
    images: Vec<Listed>,
    /// The opened contents, unless the list came from the cache.
    source: Option<Source>,
}

fn within(path: &Path) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::other(format!("{}: {error}", path.display()))
}

fn is_collection(path: &Path) -> bool {
    reference::archive_stem(&path.to_string_lossy()).is_some() || path.join("oci-layout").exists()
}

/// Returns the archives and layouts in `place`, which may itself be one.
fn collections_in(place: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(place)
        .into_iter()
        .flatten()
        .flatten()
        .map(|it| it.path());
    let mut paths = Vec::from_iter(entries.chain([place.into()]).filter(|it| is_collection(it)));
    paths.sort();
    paths
}

/// Returns a text that changes whenever the archive at `path` does, if there can be one.
fn version_of(path: &Path) -> Option<String> {
    let it = path.metadata().ok().filter(fs::Metadata::is_file)?;
    let settled = Duration::from_secs(u64::try_from(it.ctime()).ok()? + SETTLING_SECS);
    let version = (
        it.dev(),
        it.ino(),
        it.len(),
        it.modified().ok()?,
        it.ctime(),
        it.ctime_nsec(),
    );
    (SystemTime::UNIX_EPOCH + settled < cache::now()).then(|| format!("{version:?}"))
}

/// Returns advice if `name` has a digest, and `found` has an image with the rest of that name.
fn advise_on_digest(name: &str, found: &Collection) -> Option<String> {
    let (tagged, _) = name.split_once('@')?;
    let images = found.images.iter();
    let image = catalog::choose(images.filter(|it| is_name_of(tagged, it, &found.path))).ok()?;
    Some(format!(
        "{} has `{tagged}`, but not with this digest. An archive can lack the registry's digests: \
         if it is the right image, write `{tagged}` or `{tagged}@{}`",
        found.path.display(),
        image.digest
    ))
}

impl Store {
    /// Opens the store that the environment selects. `report` receives lines of progress and warnings.
    pub fn of_user(report: fn(&str)) -> Result<Store, String> {
        let cache = Cache::of_user().map_err(|error| {
            format!("cannot create the cache of images: {error}. Set SQUALL_IMAGE_CACHE to a writable directory")
        })?;
        let list = env::var_os("SQUALL_IMAGES").unwrap_or_default();
        let search_path = env::split_paths(&list)
            .filter(|it| it != Path::new(""))
            .collect();
        Ok(Store {
            cache,
            search_path,
            report,
            build: None,
        })
    }

    /// Returns a store whose error for a missing image gives the command `build`, if there is one.
    pub fn with_build_command(self, build: Option<&str>) -> Store {
        let build = build.map(str::to_string);
        Store { build, ..self }
    }

    /// Opens a silent store whose cache is in `dir`.
    pub fn within(dir: &Path) -> io::Result<Store> {
        Ok(Store {
            cache: Cache::within(dir)?,
            search_path: Vec::new(),
            report: |_| {},
            build: None,
        })
    }

    /// Returns the directory of the unpacked image. Paths and `images/` are relative to `dir`.
    pub fn fetch(&self, reference: &str, dir: &Path) -> Result<PathBuf, String> {
        let found = if is_path(reference) {
            self.select(reference, dir).map(Some)
        } else {
            self.search(reference, dir)
        };
        let result = found.and_then(|found| match found {
            Some(Collection {
                path,
                images,
                source,
            }) => {
                let open = || source.map_or_else(|| Source::at(&path, &self.cache.dir), Ok);
                let image = catalog::choose(images.iter());
                image
                    .and_then(|it| self.add(reference, it, open))
                    .map_err(within(&path))
            }
            None => self.export(reference, dir),
        });
        result.map_err(|error| {
            let message = format!(
                "cannot load the image `{reference}`: {:.2000}",
                error.to_string()
            );
            message.replace(char::is_control, "\u{fffd}")
        })
    }

    /// Returns the archive or the layout that has the image, if it is named by its path or is in `images/`.
    pub fn file_of(&self, reference: &str, dir: &Path) -> Option<PathBuf> {
        if is_path(reference) {
            Some(reference::split_path(reference, dir).0)
        } else {
            Some(self.search_in(reference, &dir.join(BESIDE)).ok()??.path)
        }
    }

    fn list(&self, path: PathBuf) -> io::Result<Collection> {
        let version = version_of(&path);
        if let Some(images) = version.as_ref().and_then(|it| self.cache.note(it)) {
            return Ok(Collection {
                path,
                images,
                source: None,
            });
        }
        let source = Source::at(&path, &self.cache.dir).map_err(within(&path))?;
        let images = catalog::read(&source).map_err(within(&path))?;
        if let Some(version) = version.filter(|it| version_of(&path).as_ref() == Some(it)) {
            self.cache.set_note(&version, &images);
        }
        Ok(Collection {
            path,
            images,
            source: Some(source),
        })
    }

    fn select(&self, reference: &str, dir: &Path) -> io::Result<Collection> {
        let (path, name) = reference::split_path(reference, dir);
        if !path.try_exists().map_err(within(&path))? {
            let path = path.display();
            return Err(io::Error::other(format!(
                "{path} does not exist. Create it with `docker save -o {path} NAME`"
            )));
        }
        let mut found = self.list(path)?;
        if let Some(name) = name.filter(|_| !found.images.is_empty()) {
            let (path, names) = (found.path.display(), catalog::describe(found.images.iter()));
            let advice = advise_on_digest(name, &found);
            found.images.retain(|it| is_name_of(name, it, &found.path));
            if found.images.is_empty() {
                return Err(io::Error::other(advice.unwrap_or_else(|| {
                    format!("{path} has no image `{name}`, but only {names}")
                })));
            }
        }
        Ok(found)
    }

    fn places(&self, dir: &Path) -> impl Iterator<Item = PathBuf> {
        [dir.join(BESIDE)]
            .into_iter()
            .chain(self.search_path.clone())
    }

    fn search(&self, name: &str, dir: &Path) -> io::Result<Option<Collection>> {
        self.places(dir)
            .find_map(|place| self.search_in(name, &place).transpose())
            .transpose()
    }

    fn search_in(&self, name: &str, place: &Path) -> io::Result<Option<Collection>> {
        let (mut found, mut unreadable) = (Vec::new(), None);
        for path in collections_in(place) {
            match self.list(path) {
                Ok(mut it) => {
                    it.images.retain(|image| is_name_of(name, image, &it.path));
                    found.extend((!it.images.is_empty()).then_some(it));
                }
                Err(error) => unreadable = Some(error),
            }
        }
        let digest = |it: &Collection| {
            Some(
                it.images
                    .iter()
                    .find(|it| it.platform == PLATFORM)?
                    .digest
                    .clone(),
            )
        };
        found.sort_by_key(digest);
        let Some(chosen) = found.pop() else {
            // The unreadable file may have been meant, and another place may have an older version.
            return unreadable.map_or(Ok(None), Err);
        };
        match found
            .iter()
            .find(|it| digest(it).is_some() && digest(it) != digest(&chosen))
        {
            Some(other) => Err(io::Error::other(format!(
                "{} and {} have different images with this name. Remove one, or give its path instead",
                other.path.display(),
                chosen.path.display()
            ))),
            None => Ok(Some(chosen)),
        }
    }

    fn add(
        &self,
        reference: &str,
        image: &Listed,
        open: impl FnOnce() -> io::Result<Source>,
    ) -> io::Result<PathBuf> {
        let write = |dir: &Path| {
            (self.report)(&format!(
                "unpacking the image {reference} ({:.19})",
                image.digest
            ));
            unpack(&open()?, image, dir, self.report)
        };
        self.cache
            .get(&image.digest)
            .map_or_else(|| self.cache.add(&image.digest, self.report, write), Ok)
    }

    fn export(&self, name: &str, dir: &Path) -> io::Result<PathBuf> {
        let is_allowed = |it: char| it.is_ascii_alphanumeric() || "._-/:@".contains(it);
        if !name.starts_with(char::is_alphanumeric) || !name.chars().all(is_allowed) {
            return Err(io::Error::other(
                "expected a name such as `app:1.0`, or a path such as `./app.tar`",
            ));
        }
        let offer = Offer::find(name).map_err(|error| self.not_found(name, dir, &error))?;
        let known = self.cache.note::<String>(&offer.id);
        if let Some(dir) = known.and_then(|digest| self.cache.get(&digest)) {
            return Ok(dir);
        }
        (self.report)(&format!("exporting the image {name} with {}", offer.tool));
        let file = tempfile::tempfile_in(&self.cache.dir)?;
        offer.export(&file)?;
        let source = Source::archive(file)?;
        let images = catalog::read(&source)?;
        let image = catalog::choose(images.iter())?;
        self.cache.set_note(&offer.id, &image.digest);
        self.add(name, image, || Ok(source))
    }

    fn not_found(&self, name: &str, dir: &Path, error: &io::Error) -> io::Error {
        let places = Vec::from_iter(self.places(dir).map(|it| format!("{}/", it.display())));
        let tagged = name
            .split_once('@')
            .and_then(|(tagged, _)| self.search(tagged, dir).ok()?);
        let fix = if let Some(advice) = tagged.and_then(|it| advise_on_digest(name, &it)) {
            advice
        } else if is_collection(&reference::split_path(name, dir).0) {
            format!("For the layout at this path, write `./{name}`")
        } else if let Some(command) = &self.build {
            format!("Build it with `{command}`")
        } else if name.starts_with(REMOTE) {
            format!("Put the output of `docker save` in {}", places[0])
        } else {
            format!(
                "Build or pull it, put the output of `docker save` in {}, or write `{REMOTE}{name}` to download it with skopeo",
                places[0]
            )
        };
        io::Error::other(format!(
            "it is not in {} ({error}). {fix}",
            places.join(" or ")
        ))
    }
}
