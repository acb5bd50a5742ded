//! Observes the real host, and adds each result to an image.

use super::{
    image::{Entry, Image},
    names_in,
    tree::{Failure, Tree, text_of},
    withheld::is_withheld,
};
use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard, PoisonError},
};

pub(super) struct Recorder {
    current_dir: PathBuf,
    image: Mutex<Image>,
}

impl Recorder {
    pub(super) fn new(current_dir: PathBuf) -> Recorder {
        let image = Mutex::new(Image {
            current_dir: current_dir.clone(),
            ..Image::default()
        });
        Recorder { current_dir, image }
    }

    pub(super) fn image(&self) -> Image {
        let mut image = self.lock().clone();
        // A file may have been opened before it was known to have secrets.
        image.opened.retain(|path| !is_withheld(path.as_ref()));
        image
    }

    pub(super) fn add_container(&self, key: &str, dir: &Path) {
        self.lock().containers.insert(key.into(), dir.into());
    }

    pub(super) fn set_dotenv_files(&self, paths: &[PathBuf]) {
        self.lock().dotenv_files = Some(paths.to_vec());
    }

    fn lock(&self) -> MutexGuard<'_, Image> {
        self.image.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn unreadable(&self, path: &str, error: io::Error) -> Failure {
        let entry = error.raw_os_error().map(|number| (path.into(), number));
        self.lock().unreadable.extend(entry);
        Failure::Io(error)
    }
}

fn observe(path: &str) -> io::Result<Entry> {
    match fs::symlink_metadata(path) {
        Ok(it) if it.is_symlink() => Ok(Entry::Link(text_of(&fs::read_link(path)?)?.into())),
        Ok(it) => Ok(Entry::Found(it.into())),
        Err(error) => error.raw_os_error().map(Entry::Error).ok_or(error),
    }
}

impl Tree for Recorder {
    fn current_dir(&self) -> &Path {
        &self.current_dir
    }

    fn variable(&self, name: &str) -> Option<String> {
        let value = std::env::var_os(name)?.to_string_lossy().into_owned();
        self.lock().variables.insert(name.into(), value.clone());
        Some(value)
    }

    fn entry(&self, path: &str) -> Result<Entry, Failure> {
        let entries = &mut self.lock().entries;
        if let Some(entry) = entries.get(path) {
            return Ok(entry.clone());
        }
        let entry = observe(path).map_err(Failure::Io)?;
        entries.insert(path.into(), entry.clone());
        Ok(entry)
    }

    fn list(&self, path: &str) -> Result<Vec<String>, Failure> {
        let names = names_in(path.as_ref()).map_err(|error| self.unreadable(path, error))?;
        Ok(self
            .lock()
            .listings
            .entry(path.into())
            .or_insert(names)
            .clone())
    }

    fn open(&self, path: &str) -> Result<File, Failure> {
        let file = File::open(path).map_err(|error| self.unreadable(path, error))?;
        self.lock().opened.insert(path.into());
        Ok(file)
    }
}
