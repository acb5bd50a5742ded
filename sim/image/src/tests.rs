//! Tests of whole images, and the means to write them.

mod formats;
mod layers;
mod model;
mod mutations;
mod store;

use crate::{HostAccess, Image, Store, digest};
use rand_chacha::{
    ChaCha8Rng,
    rand_core::{Rng, SeedableRng},
};
use serde_json::{Value, json};
use std::{
    fs,
    io::Write,
    path::{Path, PathBuf},
};
use tar::{EntryType, Header};
use tempfile::TempDir;

type Members = Vec<(String, Vec<u8>)>;

fn header(kind: EntryType, path: impl AsRef<[u8]>, len: u64) -> Header {
    let (mut header, path) = (Header::new_gnu(), path.as_ref());
    header.as_old_mut().name[..path.len()].copy_from_slice(path);
    header.set_entry_type(kind);
    header.set_mode(0o640);
    header.set_size(len);
    header
}

fn entry(mut header: Header, data: &[u8]) -> Vec<u8> {
    header.set_cksum();
    let mut bytes = [header.as_bytes(), data].concat();
    bytes.resize(bytes.len().next_multiple_of(512), 0);
    bytes
}

fn file(path: impl AsRef<[u8]>, data: impl AsRef<[u8]>) -> Vec<u8> {
    entry(
        header(EntryType::Regular, path, data.as_ref().len() as u64),
        data.as_ref(),
    )
}

fn link(kind: EntryType, path: &str, target: impl AsRef<[u8]>) -> Vec<u8> {
    let mut header = header(kind, path, 0);
    header.set_link_name_literal(target).unwrap();
    entry(header, &[])
}

/// Returns an extended header with records of the form `KEY=VALUE`.
fn pax(records: &[&str]) -> Vec<u8> {
    let text = String::from_iter(
        records
            .iter()
            .map(|it| format!("{:04} {it}\n", it.len() + 6)),
    );
    entry(
        header(EntryType::XHeader, "x", text.len() as u64),
        text.as_bytes(),
    )
}

/// Returns three files, each with `ab` at offset 2 of 6, in different sparse formats.
fn sparse_files() -> Vec<u8> {
    let mut old = header(EntryType::GNUSparse, "gnu", 2);
    let fields = old.as_gnu_mut().unwrap();
    fields.set_real_size(6);
    fields.sparse[0].set_offset(2);
    fields.sparse[0].set_length(2);
    [
        entry(old, b"ab"),
        pax(&["GNU.sparse.size=6", "GNU.sparse.map=2,2"]),
        file("pax0", "ab"),
        pax(&[
            "GNU.sparse.major=1",
            "GNU.sparse.name=pax1",
            "GNU.sparse.realsize=6",
        ]),
        file("other", format!("{:\0<512}ab", "1\n2\n2\n")),
    ]
    .concat()
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

/// Compresses `bytes` into two frames, with a skippable one between them.
fn zstd(bytes: &[u8]) -> Vec<u8> {
    let frame = |part: &[u8]| {
        ruzstd::encoding::compress_to_vec(part, ruzstd::encoding::CompressionLevel::Fastest)
    };
    let (first, second) = bytes.split_at(bytes.len() / 2);
    [
        frame(first),
        b"\x50\x2a\x4d\x18\x01\0\0\0x".into(),
        frame(second),
    ]
    .concat()
}

fn config(layers: &[Vec<u8>]) -> Value {
    let digests = Vec::from_iter(layers.iter().map(digest::of));
    json!({ "os": "linux", "architecture": "amd64", "rootfs": { "diff_ids": digests } })
}

/// Adds a blob, and returns its descriptor.
fn blob(members: &mut Members, bytes: impl Into<Vec<u8>>) -> Value {
    let bytes = bytes.into();
    let digest = digest::of(&bytes);
    members.push((digest.replace("sha256:", "blobs/sha256/"), bytes));
    json!({ "digest": digest })
}

/// Adds the blobs of an image, and returns the descriptor of its manifest.
fn manifest(members: &mut Members, config: &Value, layers: &[Vec<u8>]) -> Value {
    let layers = Vec::from_iter(layers.iter().map(|it| blob(members, &it[..])));
    let manifest = json!({ "config": blob(members, config.to_string()), "layers": layers });
    blob(members, manifest.to_string())
}

fn archive(members: &Members) -> Vec<u8> {
    Vec::from_iter(members.iter().map(|(path, data)| file(path, data))).concat()
}

/// Returns the output of an old `docker save` for the image `app:1`.
fn saved(config: &Value, layers: &[Vec<u8>]) -> Vec<u8> {
    let names = Vec::from_iter((0..layers.len()).map(|it| format!("{it}/layer.tar")));
    let list = json!([{ "Config": "config.json", "RepoTags": ["app:1"], "Layers": names }]);
    let layers = archive(&names.into_iter().zip(layers.to_vec()).collect());
    [
        layers,
        file("config.json", config.to_string()),
        file("manifest.json", list.to_string()),
    ]
    .concat()
}

/// A temporary directory with a cache in `images-1`.
struct Site(TempDir);

impl Site {
    fn new() -> Site {
        Site(tempfile::tempdir().unwrap())
    }

    fn at(&self, path: &str) -> PathBuf {
        self.0.path().join(path)
    }

    fn write(&self, path: &str, bytes: &[u8]) {
        fs::create_dir_all(self.at(path).parent().unwrap()).unwrap();
        fs::write(self.at(path), bytes).unwrap();
    }

    fn load(&self, reference: &str) -> Result<Image, String> {
        let dir = Store::within(self.0.path())
            .unwrap()
            .fetch(reference, self.0.path())?;
        Ok(Image::at(&dir, HostAccess::default()).unwrap())
    }

    /// Loads an archive, and checks that this creates only plain files, and only in the cache.
    fn load_archive(&self, bytes: &[u8]) -> Result<Image, String> {
        self.write("a.tar", bytes);
        let result = self.load("a.tar");
        assert_eq!(fs::read_dir(&self.0).unwrap().count(), 2);
        assert!(!self.at("images-1/partial").exists());
        assert_plain(self.0.path());
        result
    }

    fn load_layers(&self, layers: &[Vec<u8>]) -> Result<Image, String> {
        self.load_archive(&saved(&config(layers), layers))
    }
}

fn assert_plain(path: &Path) {
    use std::os::unix::fs::MetadataExt;
    let found = path.symlink_metadata().unwrap();
    if found.is_dir() {
        fs::read_dir(path)
            .unwrap()
            .for_each(|it| assert_plain(&it.unwrap().path()))
    } else {
        assert!(
            found.is_file() && found.nlink() == 1 && found.mode() & 0o7000 == 0,
            "{path:?}"
        )
    }
}

#[track_caller]
fn assert_rejected(result: Result<Image, String>, reason: &str) {
    let error = result.unwrap_err();
    assert!(error.contains(reason), "no `{reason}` in: {error}");
}

/// Returns all paths below `dir`.
fn paths(image: &Image, dir: &str) -> Vec<String> {
    let own = image
        .names(dir)
        .into_iter()
        .map(|name| format!("{dir}/{name}"));
    own.flat_map(|path| [vec![path.clone()], paths(image, &path)].concat())
        .collect()
}

struct Random(ChaCha8Rng);

impl Random {
    /// Returns a generator for each seed. `SQUALL_IMAGE_CASES` replaces their number.
    fn cases(count: u64) -> impl Iterator<Item = (u64, Random)> {
        let count = std::env::var("SQUALL_IMAGE_CASES").map_or(count, |it| it.parse().unwrap());
        (0..count).map(|seed| (seed, Random(ChaCha8Rng::seed_from_u64(seed))))
    }

    fn below(&mut self, end: usize) -> usize {
        self.0.next_u32() as usize % end
    }

    fn pick<T: Clone>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())].clone()
    }
}
