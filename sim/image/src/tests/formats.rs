//! Archives, layouts, compression and configurations.

use super::*;
use crate::config::{Config, Health};
use std::time::Duration;

#[test]
fn compression_changes_neither_the_files_nor_the_digest() {
    let layers = [file("a", "1"), file("b", "2"), file("c", "3")];
    let plain = saved(
        &config(&layers),
        &[layers[0].clone(), gzip(&layers[1]), zstd(&layers[2])],
    );
    for bytes in [gzip(&plain), zstd(&plain), plain] {
        let site = Site::new();
        let image = site.load_archive(&bytes).unwrap();
        assert_eq!(
            ["/a", "/b", "/c"]
                .map(|it| image.read(it).unwrap())
                .concat(),
            b"123"
        );
        assert_eq!(image.digest(), digest::of(config(&layers).to_string()));
    }
}

#[test]
fn a_name_selects_one_of_several_images() {
    let (site, layer) = (Site::new(), file("a", ""));
    let list = json!([
        { "Config": "1.json", "RepoTags": ["docker.io/library/one:latest"], "Layers": [] },
        { "Config": "2.json", "RepoTags": ["host:5000/two:2"], "Layers": ["y/layer.tar"] },
    ]);
    let members = [
        file("./x/layer.tar", &layer),
        link(EntryType::Symlink, "y/layer.tar", "../x/layer.tar"),
        file("1.json", config(&[]).to_string()),
        file("2.json", config(&[layer]).to_string()),
        file("manifest.json", list.to_string()),
        file("index.json", r#"{ "manifests": null }"#),
    ];
    assert_rejected(
        site.load_archive(&members.concat()),
        "several images. Add `:NAME`",
    );
    assert!(site.load("a.tar:one").unwrap().names("/").is_empty());
    assert_eq!(
        site.load("./a.tar:host:5000/two:2").unwrap().names(""),
        ["a"]
    );
    assert_rejected(site.load("a.tar:one:2"), "has no image `one:2`, but only");
    assert_rejected(site.load("b.tar:one"), "b.tar does not exist");
}

#[test]
fn a_nested_index_gives_the_image_for_this_platform() {
    let (site, layers, mut members) = (Site::new(), [file("a", "")], Members::new());
    let mut own = manifest(&mut members, &config(&layers), &layers);
    own["platform"] = json!({ "os": "linux", "architecture": "amd64" });
    let absent = |cpu, variant| json!({ "digest": digest::of(""), "platform": { "os": "linux", "architecture": cpu, "variant": variant } });
    let index = json!({ "manifests": [absent("arm64", "v8"), absent("amd64", "v3"), own] });
    let mut top = blob(&mut members, index.to_string());
    top["annotations"] = json!({ "org.opencontainers.image.ref.name": "v1" });
    members.push((
        "index.json".into(),
        json!({ "manifests": [top] }).to_string().into(),
    ));
    members.push(("oci-layout".into(), Vec::new()));
    for (path, bytes) in &members {
        site.write(&format!("images/db/{path}"), bytes);
    }
    site.write("a.tar", &archive(&members));
    let pinned = format!("db:old@{}", top["digest"].as_str().unwrap());
    for reference in [
        "./images/db",
        "./images/db:v1",
        "a.tar:v1",
        "db:v1",
        &pinned,
    ] {
        assert_eq!(site.load(reference).unwrap().names("/"), ["a"]);
    }
    // `docker save` can list every platform, although it has the blobs of only one.
    let entry = |config: &str, layer: &str| json!({ "Config": config, "RepoTags": ["db:v1"], "Layers": [layer] });
    let list = json!([
        entry("blobs/sha256/0", "blobs/sha256/1"),
        entry(&members[1].0, &members[0].0)
    ]);
    let mut saved = members.clone();
    saved.push(("manifest.json".into(), list.to_string().into()));
    site.write("saved.tar", &archive(&saved));
    for reference in ["saved.tar", "saved.tar:db:v1"] {
        assert_eq!(site.load(reference).unwrap().names("/"), ["a"]);
    }
    let config = format!("images/db/{}", members[1].0);
    site.write(&config, b"{}");
    assert_rejected(site.load("./images/db"), "is damaged");
    fs::remove_file(site.at(&config)).unwrap();
    std::os::unix::fs::symlink(site.at("a.tar"), site.at(&config)).unwrap();
    assert_rejected(site.load("./images/db"), "leads out of the directory");
}

#[test]
fn an_unreadable_entry_of_an_index_affects_no_other_image() {
    let (site, mut members) = (Site::new(), Members::new());
    let mut notes = blob(&mut members, "<a/>");
    notes["mediaType"] = json!("application/xml");
    let entries = [
        ("notes", notes),
        ("absent", json!({ "digest": digest::of("") })),
        ("hashed", json!({ "digest": "sha512:00" })),
        ("app", manifest(&mut members, &config(&[]), &[])),
    ];
    let entries = entries.map(|(name, mut entry)| {
        entry["annotations"] = json!({ "org.opencontainers.image.ref.name": name });
        entry
    });
    let index = json!({ "manifests": entries }).to_string();
    members.push(("index.json".into(), index.into()));
    site.load_archive(&archive(&members)).unwrap();
    site.load("a.tar:app").unwrap();
    assert_rejected(site.load("a.tar:absent"), "blobs/sha256/e3b0");
    assert_rejected(site.load("a.tar:hashed"), "sha512");
    assert_rejected(site.load("a.tar:notes"), "has no image");
}

#[test]
fn unusable_archives_are_rejected_with_the_reason() {
    let layers = [file("a", "1")];
    let (good, mut foreign) = (config(&layers), config(&layers));
    foreign["architecture"] = json!("arm64");
    for (bytes, reason) in [
        (saved(&foreign, &layers), "it is for linux/arm64"),
        (
            saved(&good, &[file("a", "2")]),
            "layer 1 of 1: the data has the digest",
        ),
        (saved(&good, &[]), "number of layers"),
        (saved(&good, &layers)[..700].into(), "truncated"),
        (file("etc/passwd", ""), "`docker export`"),
        (b"text".into(), "not an archive"),
        (b"\xfd7zXZ\0".into(), "xz and bzip2"),
    ] {
        assert_rejected(Site::new().load_archive(&bytes), reason);
    }
}

#[test]
fn the_configuration_is_read() {
    let mut json = config(&[]);
    json["config"] = json!({
        "Entrypoint": null, "Cmd": ["a"], "Env": ["A=b=c", "B"], "User": "1:2", "WorkingDir": "/w",
        "Volumes": { "/v": {} }, "StopSignal": "SIGINT",
        "ExposedPorts": { "443/tcp": {}, "53/udp": {}, "80": {} },
        "Healthcheck": { "Test": ["CMD", "b"], "Interval": 2_000_000_000, "Timeout": 0 },
    });
    let expected = Config {
        entrypoint: vec![],
        cmd: vec!["a".into()],
        env: vec![("A".into(), "b=c".into())],
        user: "1:2".into(),
        workdir: "/w".into(),
        volumes: vec!["/v".into()],
        stop_signal: Some("SIGINT".into()),
        exposed_ports: vec![80, 443],
        health: Some(Health {
            test: vec!["CMD".into(), "b".into()],
            interval: Some(Duration::from_secs(2)),
            ..Health::default()
        }),
    };
    assert_eq!(
        *Site::new()
            .load_archive(&saved(&json, &[]))
            .unwrap()
            .config(),
        expected
    );
}
