//! Damages valid images at random. Each must load consistently or be rejected, without a panic.

use super::*;

const TOKENS: [&[u8]; 14] = [
    b"../",
    b"/",
    b".wh.",
    b"\0",
    b"\xff\xff\xff\xff",
    b"\x80",
    b"7777777",
    b"-",
    b"1",
    b"2",
    b"5",
    b"S",
    b"x",
    b"\n",
];

/// The offsets of fields in a header.
const FIELDS: [usize; 12] = [0, 2, 108, 124, 133, 136, 156, 157, 386, 398, 482, 483];

/// Changes a few places, and repairs the checksums of headers so that they are still parsed.
fn mutate(random: &mut Random, mut bytes: Vec<u8>) -> Vec<u8> {
    for _ in 0..=random.below(3) {
        let mut places = (0..20).map(|_| random.below(bytes.len()));
        let used = places.find(|it| bytes[*it] != 0).unwrap_or(0);
        let (field, byte) = (
            used / 512 * 512 + random.pick(&FIELDS),
            [random.below(256) as u8],
        );
        let token = if random.below(3) == 0 {
            &byte[..]
        } else {
            random.pick(&TOKENS)
        };
        let rest = bytes.iter_mut().skip(random.pick(&[used, field]));
        rest.zip(token).for_each(|(old, new)| *old = *new);
    }
    for block in bytes
        .as_chunks_mut::<512>()
        .0
        .iter_mut()
        .filter(|it| it[257..].starts_with(b"ustar"))
    {
        let repaired = entry(Header::from_byte_slice(block).clone(), &[]);
        block.copy_from_slice(&repaired);
    }
    if random.below(10) == 0 {
        bytes.truncate(random.below(bytes.len()));
    }
    bytes
}

#[test]
fn damaged_images_load_consistently_or_are_rejected() {
    let entries = [
        file("d/a", "text"),
        link(EntryType::Symlink, "s", "/d/../d"),
        pax(&["path=s/b", "mtime=1.5", "uid=12", "size=0"]),
        link(EntryType::Link, "h", "s/a"),
        file("d/.wh..wh..opq", ""),
        sparse_files(),
    ];
    let (layers, mut members) = ([entries.concat()], Members::new());
    let (config, compressed) = (config(&layers), [gzip(&layers[0]), zstd(&layers[0])]);
    let index = json!({ "manifests": [manifest(&mut members, &config, &compressed[..1])] });
    members.push(("index.json".into(), index.to_string().into()));
    let (archives, mut counts) = (
        [archive(&members), saved(&config, &compressed[..1])],
        [0, 0],
    );
    for (seed, mut random) in Random::cases(200) {
        let (site, which) = (Site::new(), random.below(2));
        let mut damage = |bytes: &Vec<u8>| mutate(&mut random, bytes.clone());
        let result = match seed % 4 {
            0 => site.load_archive(&damage(&archives[which])),
            1 => site.load_archive(&saved(&config, &[damage(&compressed[which])])),
            _ => site.load_layers(&[file("d/old", ""), damage(&layers[0])]),
        };
        counts[usize::from(result.is_ok())] += 1;
        let Ok(image) = result else { continue };
        let (all, dir) = (
            paths(&image, ""),
            site.at(&image.digest().replace("sha256:", "images-1/")),
        );
        for path in &all {
            assert_eq!(
                image.open(path).is_ok(),
                image.find(path).unwrap().is_file(),
                "seed {seed}"
            );
        }
        drop(image);
        fs::write(
            dir.join("index"),
            damage(&fs::read(dir.join("index")).unwrap()),
        )
        .unwrap();
        if let Ok(image) = Image::at(&dir, HostAccess::default()) {
            all.iter()
                .for_each(|it| drop((image.names(it), image.resolve(it), image.open(it))));
        }
    }
    println!("rejected and accepted: {counts:?}");
    assert!(!counts.contains(&0));
}
