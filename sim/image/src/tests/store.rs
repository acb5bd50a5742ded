//! The cache, and the search for names.

use super::*;
use crate::{cache::Cache, image::split_cached_path};
use std::{
    sync::atomic::{AtomicU32, Ordering::Relaxed},
    thread,
    time::SystemTime,
};

fn version(text: &str) -> Vec<u8> {
    let layers = [file("a", text)];
    saved(&config(&layers), &layers)
}

fn dir_of(image: &Image) -> PathBuf {
    let cached = image.cached_path("/a").unwrap();
    let (dir, path) = split_cached_path(&cached).unwrap();
    assert_eq!(path, Path::new("/a"));
    dir.into()
}

#[test]
fn a_name_follows_its_archive_and_must_be_unambiguous() {
    let site = Site::new();
    site.write("images/broken.tar", b"text");
    assert_rejected(site.load("app:1"), "broken.tar");
    for text in ["1", "2"] {
        site.write("images/x.tar", &version(text));
        assert_eq!(
            site.load("app:1").unwrap().read("/a").unwrap(),
            text.as_bytes()
        );
    }
    site.write("images/y.tgz", &gzip(&version("3")));
    assert_rejected(site.load("app:1"), "different images with this name");
}

#[test]
fn concurrent_loads_unpack_once_and_discard_an_interrupted_attempt() {
    let (first, site, count) = (Site::new(), Site::new(), AtomicU32::new(0));
    let image = first.load_archive(&version("1")).unwrap();
    site.write("images-1/partial/left", b"");
    let write = |dir: &Path| {
        count.fetch_add(1, Relaxed);
        fs::rename(dir_of(&image), dir)
    };
    let add = || {
        Cache::within(site.0.path())
            .unwrap()
            .add(image.digest(), |_| {}, write)
            .unwrap()
    };
    thread::scope(|scope| (0..8).for_each(|_| drop(scope.spawn(add))));
    assert_eq!(count.into_inner(), 1);
}

#[test]
fn damage_to_the_cache_is_reported_or_repaired() {
    let site = Site::new();
    let image = site.load_archive(&version("1")).unwrap();
    fs::remove_file(image.cached_path("/a").unwrap()).unwrap();
    assert!(
        image
            .open("/a")
            .unwrap_err()
            .to_string()
            .contains("is damaged. Delete")
    );
    fs::remove_file(dir_of(&image).join("index")).unwrap();
    assert_eq!(site.load("a.tar").unwrap().read("/a").unwrap(), b"1");
}

#[test]
#[cfg(target_os = "linux")]
fn only_old_images_that_are_not_in_use_are_evicted() {
    let site = Site::new();
    let [open, old, recent] = ["1", "2", "3"].map(|it| site.load_archive(&version(it)).unwrap());
    let dirs = [&open, &old, &recent].map(dir_of);
    drop((old, recent));
    for dir in &dirs[..2] {
        fs::File::open(dir)
            .unwrap()
            .set_modified(SystemTime::UNIX_EPOCH)
            .unwrap();
    }
    for (size_max, expected) in [(3, [true; 3]), (0, [true, false, true])] {
        Cache::within(site.0.path())
            .unwrap()
            .trim(size_max)
            .unwrap();
        assert_eq!(dirs.each_ref().map(|it| it.exists()), expected);
    }
}

#[test]
fn a_digest_that_an_archive_lacks_gets_advice_that_works() {
    let site = Site::new();
    site.write("a.tar", &saved(&config(&[]), &[]));
    let error = site
        .load(&format!("a.tar:app:1@{}", digest::of("an index")))
        .unwrap_err();
    assert!(error.contains("write `app:1` or `app:1@sha256:"), "{error}");
    let advised = error.rsplit('`').nth(1).unwrap();
    site.load(&format!("a.tar:{advised}")).unwrap();
}
