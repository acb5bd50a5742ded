//! Checks that exactly one index lists each page.
//!
//! An index lists a page with the first link in a row of a table. Other links are free.

use super::{
    links::follow,
    repository::{Problem, Repository, assert_none, assert_reported},
};
use std::collections::{BTreeMap, BTreeSet};

/// The index of the user's manual, which also lists the other indexes.
const MANUAL: &str = "docs/README.md";

/// The indexes of the pages that a user who tests a server does not need to read.
const OTHER_INDEXES: &[&str] = &[
    "docs/adr/README.md",
    "docs/cluster/README.md",
    "docs/findings/README.md",
    "docs/internals.md",
    "docs/library/README.md",
    "docs/reference/scenario/README.md",
];

fn is_page(path: &str) -> bool {
    path.starts_with("docs/") && path.ends_with(".md")
}

fn listed_by(repository: &Repository, index: &str) -> BTreeSet<String> {
    let links = repository.page(index).row_links.into_iter();
    links
        .filter_map(|link| follow(repository, index, &link.target).ok().flatten())
        .filter(|path| is_page(path) && path != index)
        .collect()
}

/// Reports the pages that no index lists, and those that several do. An index counts only if it
/// is itself listed, starting from [`MANUAL`].
fn misplaced_pages(repository: &Repository) -> Vec<Problem> {
    let mut indexes_of = BTreeMap::<String, Vec<&str>>::new();
    let (mut read, mut pending) = (BTreeSet::new(), vec![MANUAL]);
    while let Some(index) = pending.pop() {
        if !read.insert(index) {
            continue;
        }
        for path in listed_by(repository, index) {
            pending.extend(OTHER_INDEXES.iter().filter(|other| **other == path));
            indexes_of.entry(path).or_default().push(index);
        }
    }
    let problem = |path: &str| {
        let message = match indexes_of.get(path).map(Vec::as_slice) {
            Some([_]) => return None,
            Some(indexes) => format!("listed by {}", indexes.join(" and ")),
            None => "no index lists this page in a table".to_string(),
        };
        Some(Problem::new(path, 1, message))
    };
    let pages = repository.files().filter(|path| is_page(path));
    pages
        .filter(|path| *path != MANUAL)
        .filter_map(problem)
        .collect()
}

#[test]
fn exactly_one_index_lists_each_page() {
    assert_none(misplaced_pages(&Repository::checkout()));
}

#[test]
fn misplaced_pages_are_reported() {
    let table = |rows: &str| format!("| Page | Contents |\n| --- | --- |\n{rows}");
    let manual = table(
        "| [a](a.md) | [prose](prose.md) |\n| [b](twice.md) | |\n| More | [c](library) |\n\n\
         [prose](prose.md)\n",
    );
    let library = table("| [d](d.md) | |\n| [b](../twice.md) | |\n");
    let files = [
        (MANUAL, manual.as_str()),
        ("docs/a.md", ""),
        ("docs/cluster/README.md", &table("| [e](e.md) | |\n")),
        ("docs/cluster/e.md", ""),
        ("docs/library/README.md", &library),
        ("docs/library/d.md", ""),
        ("docs/prose.md", ""),
        ("docs/twice.md", ""),
    ];
    let dir = tempfile::tempdir().unwrap();
    let repository = Repository::create(dir.path(), &files);
    assert_reported(
        &misplaced_pages(&repository),
        &[
            "docs/cluster/README.md:1: no index lists",
            "docs/cluster/e.md:1: no index lists",
            "docs/prose.md:1: no index lists",
            "docs/twice.md:1: listed by docs/README.md and docs/library/README.md",
        ],
    );
}
