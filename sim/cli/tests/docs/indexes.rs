//! Checks that exactly one index lists each page, and that the user's manual stays short.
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
    "docs/reference/tables.md",
];

/// The budget of the user's manual, including its index. To add to it, shorten something else.
const MAX_PAGES: usize = 37;
const MAX_WORDS: usize = 35_000;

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

/// Counts words as `wc -w` does, but without markup and punctuation that stand alone.
fn count_words(text: &str) -> usize {
    let words = text.split_whitespace();
    words
        .filter(|word| word.contains(char::is_alphanumeric))
        .count()
}

/// Returns the number of words on each page of the user's manual.
fn manual_words(repository: &Repository) -> BTreeMap<String, usize> {
    let mut pages = listed_by(repository, MANUAL);
    pages.retain(|path| !OTHER_INDEXES.contains(&path.as_str()));
    pages.insert(MANUAL.to_string());
    let with_words = |path: String| {
        let words = count_words(&repository.read(&path));
        (path, words)
    };
    pages.into_iter().map(with_words).collect()
}

#[test]
fn exactly_one_index_lists_each_page() {
    assert_none(misplaced_pages(&Repository::checkout()));
}

#[test]
fn the_manual_stays_within_its_budget() {
    let pages = manual_words(&Repository::checkout());
    let words: usize = pages.values().sum();
    assert!(
        pages.len() <= MAX_PAGES && words <= MAX_WORDS,
        "the manual has {} pages and {words} words, but the limits are {MAX_PAGES} and \
         {MAX_WORDS}: {pages:#?}",
        pages.len()
    );
}

#[test]
fn misplaced_pages_are_reported_and_other_indexes_are_not_counted() {
    let table = |rows: &str| format!("| Page | Contents |\n| --- | --- |\n{rows}");
    let manual = table(
        "| [a](a.md) | [prose](prose.md) |\n| [b](twice.md) | |\n| More | [c](library) |\n\n\
         [prose](prose.md)\n",
    );
    let library = table("| [d](d.md) | |\n| [b](../twice.md) | |\n");
    let files = [
        (MANUAL, manual.as_str()),
        ("docs/a.md", "# One\n\n| two | three |\n| --- | --- |\n"),
        ("docs/cluster/README.md", &table("| [e](e.md) | |\n")),
        ("docs/cluster/e.md", ""),
        ("docs/library/README.md", &library),
        ("docs/library/d.md", "not counted"),
        ("docs/prose.md", ""),
        ("docs/twice.md", "four"),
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
    assert_eq!(
        Vec::from_iter(manual_words(&repository)),
        [(MANUAL, 8), ("docs/a.md", 3), ("docs/twice.md", 1)]
            .map(|(path, words)| (path.to_string(), words))
    );
}
