//! Writes an image's directory.
//!
//! The layers are read twice. The first pass verifies them and builds the tree, so nothing is written
//! for an image that is damaged or too large. The second stores the files that remain.
//!
//! Layers are applied as by `umoci unpack`, but their links, devices, owners and special permissions
//! never reach the host. An entry whose own path leaves the root with `..` is an error.

use crate::{
    catalog::Listed,
    compression::{BUFFER, decompress},
    config::Document,
    digest::{self, Hashing},
    entries::{Entries, Entry},
    image::{CONFIG, INDEX, ROOT},
    limits,
    source::Source,
    tree::{Origin, Tree},
};
use std::{
    fs::{self, File},
    io::{self, BufReader, Read},
    os::unix::fs::OpenOptionsExt,
    path::Path,
};

/// The stored size in bytes from which a layer gets its own lines of progress.
const LARGE_LAYER: u64 = 100_000_000;

type Visitor<'a> = dyn FnMut(&Entry, Origin, &mut Entries<&mut dyn Read>) -> io::Result<()> + 'a;

struct Layers<'a> {
    source: &'a Source,
    members: &'a [String],
    digests: &'a [String],
    report: fn(&str),
}

impl Layers<'_> {
    fn visit_all(&self, activity: &str, visit: &mut Visitor<'_>) -> io::Result<()> {
        let mut total = 0;
        for (number, (member, digest)) in (1..).zip(self.members.iter().zip(self.digests)) {
            let (stored, name) = (
                self.source.open(member)?,
                format!("layer {number} of {}", self.members.len()),
            );
            if stored.limit() >= LARGE_LAYER {
                (self.report)(&format!(
                    "  {activity} {name} ({} MB)",
                    stored.limit() / 1_000_000
                ));
            }
            let result = decompress(stored, &mut total)
                .map(Hashing::new)
                .and_then(|mut plain| {
                    visit_layer(&mut plain, number, visit)?;
                    plain.verify(digest)
                });
            result.map_err(|error| io::Error::other(format!("{name}: {error}")))?;
        }
        Ok(())
    }
}

fn visit_layer(plain: &mut dyn Read, layer: usize, visit: &mut Visitor<'_>) -> io::Result<()> {
    let (mut entries, mut position) = (Entries::new(BufReader::with_capacity(BUFFER, plain)), 0);
    while let Some(entry) = entries.next_entry()? {
        visit(&entry, (layer, position), &mut entries).map_err(|error| {
            io::Error::other(format!(
                "`{:.200}`: {error}",
                String::from_utf8_lossy(&entry.path)
            ))
        })?;
        position += 1;
    }
    io::copy(&mut entries.stream, &mut io::sink()).map(drop)
}

fn create(path: &Path, is_executable: bool) -> io::Result<File> {
    let mode = if is_executable { 0o555 } else { 0o444 };
    let open = || {
        File::options()
            .write(true)
            .create_new(true)
            .mode(mode)
            .open(path)
    };
    open().or_else(|_| {
        path.parent()
            .map_or(Ok(()), fs::create_dir_all)
            .and_then(|()| open())
    })
}

/// Unpacks `image` into the empty directory `dir`.
pub(crate) fn unpack(
    source: &Source,
    image: &Listed,
    dir: &Path,
    report: fn(&str),
) -> io::Result<()> {
    let json = source.document(&image.config, &mut 0)?;
    digest::verify(&digest::of(&json), &image.digest)?;
    let config = Document::parse(&json)?;
    let (members, digests) = (&image.layers, config.layers());
    limits::LAYERS.check(members.len() as u64)?;
    if members.len() != digests.len() {
        return Err(io::Error::other(
            "the manifest and the configuration differ in the number of layers. Save the image again",
        ));
    }
    let (layers, mut tree) = (
        Layers {
            source,
            members,
            digests,
            report,
        },
        Tree::new(),
    );
    layers.visit_all("verifying", &mut |entry, origin, _| {
        tree.apply(entry, origin)
    })?;
    let flat = tree.flatten()?;
    if let Some(first) = flat.omitted.first() {
        let count = flat.omitted.len();
        report(&format!(
            "warning: programs will not see names that are not UTF-8. The image has {count}, such as {first:?}"
        ));
    }
    let root = dir.join(ROOT);
    layers.visit_all(
        "writing",
        &mut |entry, origin, entries| match flat.files.get(&origin) {
            Some(path) => entries.write_to(
                entry,
                &create(&root.join(&path[1..]), entry.node.mode & 0o111 != 0)?,
            ),
            None => Ok(()),
        },
    )?;
    fs::write(dir.join(CONFIG), json)?;
    fs::write(dir.join(INDEX), flat.index.to_bytes())
}
