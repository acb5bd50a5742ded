//! Compares random layers with a model that keeps a flat map of paths.

use super::*;
use EntryType::{Directory, Link, Regular, Symlink};
use std::collections::{BTreeMap, BTreeSet};

/// A file. Its owner is unique, apart from the 0 of implied directories.
#[derive(Clone, Debug, PartialEq)]
struct Item {
    kind: EntryType,
    owner: u32,
    /// The contents, or the target of a link.
    text: String,
}

#[derive(Clone, Default)]
struct Model {
    items: BTreeMap<String, Item>,
    /// The paths that the current layer has written.
    written: BTreeSet<String>,
}

fn is_within(path: &str, dir: &str) -> bool {
    Path::new(path).starts_with(dir)
}

impl Model {
    fn follow(&self, from: &str, path: &str, links: &mut u32) -> Option<String> {
        let start = if path.starts_with('/') { "" } else { from };
        path.split('/').try_fold(start.to_string(), |dir, name| {
            let next = format!("{dir}/{name}");
            match (name, self.items.get(&next)) {
                ("" | ".", _) => Some(dir),
                ("..", _) => Some(dir.rsplit_once('/').unwrap_or_default().0.into()),
                (_, Some(it)) if it.kind == Symlink => {
                    *links = links.checked_sub(1)?;
                    self.follow(&dir, &it.text, links)
                }
                _ => Some(next),
            }
        })
    }

    fn locate(&self, path: &str) -> Option<String> {
        let (dir, name) = path.rsplit_once('/').unwrap_or(("", path));
        Some(format!("{}/{name}", self.follow("", dir, &mut 40)?))
    }

    /// Returns `None` if the entry is invalid.
    fn apply(mut self, path: &str, mut item: Item) -> Option<Model> {
        let path = self.locate(path)?;
        if let Some((dir, name)) = path.split_once("/.wh.") {
            let is_hidden = |it: &str| match name {
                ".wh..opq" => it != dir && is_within(it, dir),
                _ => is_within(it, &format!("{dir}/{name}")),
            };
            self.items.retain(|it, _| {
                !is_hidden(it) || self.written.iter().any(|new| is_within(new, it))
            });
            return Some(self);
        }
        for (end, _) in path.match_indices('/').skip(1) {
            let implied = Item {
                kind: Directory,
                owner: 0,
                text: String::new(),
            };
            (self.items.entry(path[..end].into()).or_insert(implied).kind == Directory)
                .then_some(())?;
        }
        if item.kind == Link {
            item = self
                .items
                .get(&self.locate(&item.text)?)
                .filter(|it| it.kind != Directory)?
                .clone();
        }
        self.items
            .retain(|it, _| item.kind == Directory || !is_within(it, &path));
        self.written.insert(path.clone());
        self.items.insert(path, item);
        Some(self)
    }
}

fn random_entry(random: &mut Random, owner: u32) -> (String, Item, Vec<u8>) {
    let choice = random.below(10);
    let mut draw = |dirs: &[&str], names: &[&str]| {
        String::from_iter((0..random.below(3)).map(|_| random.pick(dirs))) + random.pick(names)
    };
    let (dirs, names) = (["a/", "b/", "c/", "./", "/"], ["a", "b", "c"]);
    let (kind, text) = match choice {
        0..4 => (Regular, format!("text {owner}")),
        4..6 => (Directory, String::new()),
        6..8 => (
            Symlink,
            draw(&["a/", "b/", "../", "/"], &["a", "b", "c", ".."]),
        ),
        _ => (Link, draw(&dirs, &names)),
    };
    let path = draw(
        &dirs,
        if choice < 2 {
            &[".wh.a", ".wh.b", ".wh..wh..opq"]
        } else {
            &names
        },
    );
    let (data, target) = if kind == Regular {
        (&*text, "")
    } else {
        ("", &*text)
    };
    let mut header = header(kind, &path, data.len() as u64);
    header.set_uid(owner.into());
    header.set_link_name_literal(target).unwrap();
    let bytes = entry(header, data.as_bytes());
    (path, Item { kind, owner, text }, bytes)
}

fn item_at(image: &Image, path: &str) -> Item {
    let node = image.find(path).unwrap();
    let (kind, text) = match image.link_target(path) {
        Some(target) => (Symlink, target),
        None if node.is_dir() => (Directory, String::new()),
        None => (
            Regular,
            String::from_utf8(image.read(path).unwrap()).unwrap(),
        ),
    };
    Item {
        kind,
        owner: node.user,
        text,
    }
}

#[test]
fn random_layers_give_the_tree_of_the_model() {
    for (seed, mut random) in Random::cases(100) {
        let (mut model, mut layers, mut invalid) = (Model::default(), vec![Vec::new()], None);
        for owner in 1..30 {
            if random.below(6) == 0 {
                layers.push(Vec::new());
                model.written.clear();
            }
            let ((path, item, bytes), mut longer) =
                (random_entry(&mut random, owner), layers.clone());
            longer.last_mut().unwrap().extend(bytes);
            match model.clone().apply(&path, item) {
                Some(next) => (model, layers) = (next, longer),
                None => invalid = Some(longer),
            }
        }
        let site = Site::new();
        assert!(
            invalid.is_none_or(|it| site.load_layers(&it).is_err()),
            "seed {seed}"
        );
        let image = site.load_layers(&layers).unwrap();
        let found = paths(&image, "")
            .into_iter()
            .map(|it| (it.clone(), item_at(&image, &it)));
        assert_eq!(BTreeMap::from_iter(found), model.items, "seed {seed}");
        for (path, item) in model.items.iter().filter(|it| it.1.kind != Directory) {
            let node = image.find(path).unwrap();
            let same = model
                .items
                .keys()
                .filter(|it| image.find(it).unwrap().inode == node.inode);
            let links = model.items.values().filter(|it| *it == item).count();
            assert_eq!(
                [node.links as usize, same.count()],
                [links; 2],
                "seed {seed}"
            );
        }
    }
}
