//! Checks that relative links, images and anchors resolve.

use super::repository::{Problem, Repository, assert_none, assert_reported, resolve};
use crate::support::{expect_exit, squall};

/// Returns the file that a link leads to, or `None` for a URL or a directory without a README.
pub fn follow(repository: &Repository, from: &str, target: &str) -> Result<Option<String>, String> {
    let (path, anchor) = target.split_once('#').unwrap_or((target, ""));
    if path.starts_with("//")
        || path
            .split('/')
            .next()
            .is_some_and(|scheme| scheme.contains(':'))
    {
        return Ok(None);
    }
    let path = match path.split('?').next().unwrap_or_default() {
        "" if anchor.is_empty() => return Err("the link is empty".to_string()),
        "" => from.to_string(),
        path => resolve(from, &path.replace("%20", " ")).ok_or("it leaves the repository")?,
    };
    let file = if repository.has_file(&path) {
        Some(path)
    } else if repository.has_directory(&path) {
        Some(
            format!("{path}/README.md")
                .trim_start_matches('/')
                .to_string(),
        )
        .filter(|readme| repository.has_file(readme))
    } else {
        return Err(format!("{path} does not exist"));
    };
    if !anchor.is_empty()
        && !file
            .as_ref()
            .is_some_and(|file| has_anchor(repository, file, anchor))
    {
        return Err(format!("there is no anchor #{anchor}"));
    }
    Ok(file)
}

/// Returns whether `anchor` exists in `file`. In a Markdown page, it must name a heading. In any
/// other file, it must name lines (`L10`, `L10-L20`) or an element id.
pub fn has_anchor(repository: &Repository, file: &str, anchor: &str) -> bool {
    if file.ends_with(".md") {
        return repository.page(file).anchors.contains(anchor);
    }
    let text = repository.read(file);
    let is_line = |part: &str| {
        part.strip_prefix('L')
            .and_then(|n| n.parse().ok())
            .is_some_and(|n| (1..=text.lines().count()).contains(&n))
    };
    anchor.split('-').all(is_line) || text.contains(&format!(" id=\"{anchor}\""))
}

fn broken_links(repository: &Repository) -> Vec<Problem> {
    let mut problems = Vec::new();
    for page in repository.pages() {
        for link in &page.links {
            if let Err(reason) = follow(repository, &page.path, &link.target) {
                problems.push(Problem::new(
                    &page.path,
                    link.line,
                    format!("broken link {}: {reason}", link.target),
                ));
            }
        }
        for link in &page.undefined {
            problems.push(Problem::new(
                &page.path,
                link.line,
                format!("the link label [{}] is not defined", link.target),
            ));
        }
    }
    problems
}

#[test]
fn links_resolve() {
    assert_none(broken_links(&Repository::checkout()));
}

#[test]
fn links_in_the_single_page_scenario_reference_resolve() {
    let dir = tempfile::tempdir().unwrap();
    let reference = expect_exit(&squall(dir.path(), &["list", "reference"]), 0);
    let repository = Repository::create(dir.path(), &[("reference.md", &reference)]);
    assert!(!repository.page("reference.md").links.is_empty());
    assert_none(broken_links(&repository));
}

#[test]
fn broken_links_images_and_anchors_are_reported() {
    let good = "# The `run` command: flags\n# Twice\n# Twice\n\n\
         [a](#the-run-command-flags) [b](#twice-1) [c](../src) [d](/src/a.rs#L2)\n\
         [e](https://example.com/missing.md) [f](..#top) `[g](missing.md)` [h]\n";
    let bad = "[a](missing.md)\n![b](missing.png)\n[c](good.md#twice-2)\n[d](#nothing)\n\
         [e](../../outside.md)\n\
         <img src=\"missing.svg\"> and\n[f](../src/a.rs#L3)\n[g][label]\n";
    let dir = tempfile::tempdir().unwrap();
    let files = [
        ("README.md", "# Top\n"),
        ("docs/good.md", good),
        ("docs/bad.md", bad),
        ("src/a.rs", "1\n2\n"),
        (".ci/fixtures/old.md", bad),
    ];
    assert_reported(
        &broken_links(&Repository::create(dir.path(), &files)),
        &[
            "docs/bad.md:1: broken link missing.md: docs/missing.md does not exist",
            "docs/bad.md:2: broken link missing.png",
            "docs/bad.md:3: broken link good.md#twice-2: there is no anchor",
            "docs/bad.md:4: broken link #nothing",
            "docs/bad.md:5: broken link ../../outside.md: it leaves the repository",
            "docs/bad.md:6: broken link missing.svg",
            "docs/bad.md:7: broken link ../src/a.rs#L3",
            "docs/bad.md:8: the link label [label] is not defined",
        ],
    );
}
