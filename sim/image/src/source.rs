//! Opens the members of an archive or a directory that contains images.

use crate::{
    compression::{Compression, decompress},
    digest,
    entries::Entries,
    limits, tree,
};
use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, BufRead, BufReader, Read, Seek, SeekFrom, Take},
    path::{Path, PathBuf},
};

pub(crate) enum Source {
    Directory(PathBuf),
    Archive(File, BTreeMap<String, Member>),
}

pub(crate) enum Member {
    /// The offset and the length of a file.
    Data(u64, u64),
    /// The path of another member. `docker save` stores a repeated layer as a link.
    Link(String),
}

fn normalize(path: &[u8]) -> io::Result<String> {
    Ok(String::from_utf8_lossy(&tree::split(path)?.join(&b'/')).into())
}

/// Opens a file, unless it is one such as a pipe, which could block.
fn open_regular(path: &Path) -> io::Result<File> {
    if path.metadata()?.is_file() {
        File::open(path)
    } else {
        Err(io::Error::other("it is not a regular file"))
    }
}

impl Source {
    /// Opens `path`. A compressed archive is expanded to an unnamed file in `scratch`.
    pub(crate) fn at(path: &Path, scratch: &Path) -> io::Result<Source> {
        if path.is_dir() {
            return path.canonicalize().map(Source::Directory);
        }
        let mut stream = BufReader::new(open_regular(path)?);
        if Compression::of(stream.fill_buf()?)? == Compression::None {
            return Source::archive(stream.into_inner());
        }
        let mut plain = tempfile::tempfile_in(scratch)?;
        let mut total = 0;
        let copying = Copying(decompress(stream, &mut total)?, &mut plain);
        // Parsing stops early at what is not an archive, or declares an excessive size.
        let mut entries = Entries::new(BufReader::new(copying));
        let mut count = 0;
        while entries.next_entry()?.is_some() {
            limits::ENTRIES.charge(&mut count, 1)?;
        }
        drop(entries);
        Source::archive(plain)
    }

    /// Lists the members of an uncompressed archive.
    pub(crate) fn archive(mut file: File) -> io::Result<Source> {
        file.rewind()?;
        let (mut entries, mut members) = (Entries::new(BufReader::new(&file)), BTreeMap::new());
        let (mut count, mut text) = (0, 0);
        while let Some(entry) = entries.next_entry()? {
            limits::ENTRIES.charge(&mut count, 1)?;
            limits::TEXT.charge(&mut text, (entry.path.len() + entry.target.len()) as u64)?;
            let (path, (start, len)) = (normalize(&entry.path)?, entries.skip_data()?);
            let target = String::from_utf8_lossy(&entry.target);
            let member = if entry.is_hard_link {
                Member::Link(target.into())
            } else if entry.node.is_symlink() {
                Member::Link(format!("{path}/../{target}"))
            } else {
                Member::Data(start, len)
            };
            members.insert(path, member);
        }
        Ok(Source::Archive(file, members))
    }

    /// Opens a member. Only one can be read at a time.
    pub(crate) fn open(&self, name: &str) -> io::Result<Take<File>> {
        self.follow(name, 0).map_err(|error| {
            let problem = match error.kind() {
                io::ErrorKind::NotFound => {
                    format!("`{name:.200}` is missing. Save the image again")
                }
                _ => format!("`{name:.200}`: {error}"),
            };
            io::Error::new(error.kind(), problem)
        })
    }

    fn follow(&self, name: &str, links: u64) -> io::Result<Take<File>> {
        limits::LINKS.check(links)?;
        let name = normalize(name.as_bytes())?;
        match self {
            Source::Directory(dir) => {
                let path = dir.join(name).canonicalize()?;
                if !path.starts_with(dir) {
                    return Err(io::Error::other(
                        "it is a link that leads out of the directory. Replace it with a copy",
                    ));
                }
                Ok(open_regular(&path)?.take(path.metadata()?.len()))
            }
            Source::Archive(file, members) => {
                match members.get(&name).ok_or(io::ErrorKind::NotFound)? {
                    Member::Link(target) => self.follow(target, links + 1),
                    Member::Data(start, len) => {
                        let mut file = file.try_clone()?;
                        file.seek(SeekFrom::Start(*start))?;
                        Ok(file.take(*len))
                    }
                }
            }
        }
    }

    /// Reads a JSON member, and verifies it if it is named after a digest. Its size is added to
    /// `total`, which is limited.
    pub(crate) fn document(&self, name: &str, total: &mut u64) -> io::Result<Vec<u8>> {
        let (mut member, mut json) = (self.open(name)?, Vec::new());
        limits::DOCUMENTS.charge(total, member.limit())?;
        member.read_to_end(&mut json)?;
        let stem = name.trim_end_matches(".json").rsplit('/').next();
        if let Ok(expected) = digest::digits(stem.unwrap_or_default()) {
            digest::verify(&digest::of(&json), expected)?;
        }
        Ok(json)
    }
}

/// A reader that writes what passes through it to a file.
struct Copying<'a, R>(R, &'a mut File);

impl<R: Read> Read for Copying<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let len = self.0.read(buffer)?;
        io::Write::write_all(self.1, &buffer[..len]).map(|()| len)
    }
}
