//! Unusual and malformed entries of layers.

use super::*;
use crate::{entries::Entry, limits, tree::Tree};
use EntryType::{Char, GNULongName, Link, Regular, Symlink};

#[test]
fn extended_headers_sparse_files_and_missing_padding_are_read() {
    let (site, long) = (Site::new(), "n".repeat(200));
    let layer = [
        pax(&[
            "SCHILY.xattr.user.a=\n",
            "uid=3000000",
            "gid=7",
            "mtime=-1.25",
            "size=1",
        ]),
        entry(header(Regular, "owned", 0), b"x"),
        entry(header(GNULongName, "x", 200), long.as_bytes()),
        entry(header(Char, "short", 0), &[]),
        sparse_files(),
        file("last", "end")[..515].into(),
    ];
    let image = site.load_layers(&[layer.concat()]).unwrap();
    let it = image.find("/owned").unwrap();
    assert_eq!(
        (it.mode, it.user, it.group, it.len, it.modified),
        (0o100_640, 3_000_000, 7, 1, -1_250_000_000)
    );
    assert_eq!(image.find(&long).unwrap().mode, 0o020_640);
    assert!(image.open(&long).is_err());
    for path in ["/gnu", "/pax0", "/pax1"] {
        assert_eq!(image.read(path).unwrap(), b"\0\0ab\0\0");
    }
    assert_eq!(image.read("/last").unwrap(), b"end");
}

#[test]
fn names_that_are_not_utf8_are_omitted_but_stay_distinct() {
    let site = Site::new();
    let image = site
        .load_layers(&[
            file(b"\xfe", "1"),
            file(b"\xff", "2"),
            link(Link, "a", b"\xfe"),
        ])
        .unwrap();
    assert_eq!(paths(&image, ""), ["/a"]);
    assert_eq!(image.read("/a").unwrap(), b"1");
}

#[test]
fn links_lead_only_to_the_image_itself() {
    let site = Site::new();
    let outside = site.0.path().to_str().unwrap();
    let links = [
        pax(&[&format!("linkpath={outside}")]),
        link(Symlink, "host", "x"),
        link(Symlink, "up", "../../.."),
    ];
    let image = site
        .load_layers(&[links.concat(), file("host/a", "1"), file("up/b", "2")])
        .unwrap();
    assert_eq!(image.resolve("/up/host/a"), Some(format!("{outside}/a")));
    assert_eq!(image.read("/b").unwrap(), b"2");
    assert!(image.read("/host/a.tar").is_err() && image.open("/up/b").is_err());
    assert_eq!(image.resolve("/b/.."), None);
}

#[test]
fn malformed_and_excessive_layers_are_rejected() {
    let with = |record: &str| [pax(&[record]), file("a", "")].concat();
    for (layer, reason) in [
        (file("a/../../b", ""), "`a/../../b`: the path leads out"),
        (link(Link, "a", "../a.tar"), "the path leads out"),
        (link(Link, "a", "/none"), "hard link to `/none`"),
        (
            [link(Symlink, "a", "a"), file("a/b", "")].concat(),
            "40 links",
        ),
        (link(Symlink, ".", "a"), "not a directory"),
        (file("a", "12")[..513].into(), "truncated"),
        (entry(header(Regular, "a", 1 << 40), &[]), "16 GiB"),
        (
            entry(header(GNULongName, "a", 1 << 30), &[]),
            "1 MiB of headers",
        ),
        (with("GNU.sparse.size=99999999999"), "16 GiB"),
        (with("path=a\0b"), "malformed"),
        (with(&format!("path={}", "a".repeat(256))), "255 bytes"),
        (with(&format!("path={}", "a/".repeat(300))), "256 nested"),
        (with(&format!("path={}", "a/".repeat(2000))), "3,072 bytes"),
    ] {
        assert_rejected(Site::new().load_layers(&[layer]), reason);
    }
    assert_rejected(Site::new().load_layers(&vec![vec![]; 501]), "500 layers");
}

#[test]
fn the_number_of_entries_is_limited() {
    let (mut tree, mut root) = (Tree::new(), Entry::default());
    root.node.mode = crate::index::Node::DIRECTORY;
    let failed = (0..=limits::ENTRIES.max).find(|_| tree.apply(&root, (1, 0)).is_err());
    assert_eq!(failed, Some(1_000_000));
}
