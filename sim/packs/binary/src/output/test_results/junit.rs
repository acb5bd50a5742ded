//! JUnit XML.

use super::{Results, TestStatus};
use crate::nodes::crash::pattern;
use regex_lite::Regex;
use roxmltree::{Document, Node};
use std::sync::LazyLock;

/// A reference to a control character. XML forbids most, but runners copy them from messages.
static CONTROL: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"&#(x0*1?[0-9a-fA-F]|0*([12]?\d|3[01]));"));

/// Adds the results in `bytes`, if they start with a report.
pub(super) fn read(bytes: &[u8], results: &mut Results) {
    let text = String::from_utf8_lossy(bytes);
    let Some(last) = text.rfind("</testsuite") else {
        return;
    };
    let end = text[last..]
        .find('>')
        .map_or(text.len(), |it| last + it + 1);
    let is_illegal = |it: char| it < ' ' || matches!(it, '\u{fffe}' | '\u{ffff}');
    let text = CONTROL
        .replace_all(&text[..end], " ")
        .replace(is_illegal, " ");
    let Ok(document) = Document::parse(&text) else {
        return;
    };
    let root = document.root_element();
    if matches!(root.tag_name().name(), "testsuite" | "testsuites") {
        let cases = root.descendants().filter(|it| it.has_tag_name("testcase"));
        cases.for_each(|case| results.add(&id(case), status(case)));
    }
}

fn id(case: Node<'_, '_>) -> String {
    // Some runners give every test the same class, and nest its suites instead.
    let suites = case.ancestors().filter(|it| it.has_tag_name("testsuite"));
    let mut parts = Vec::from_iter(suites.filter_map(|it| it.attribute("name")));
    parts.reverse();
    parts.extend(case.attribute("classname"));
    parts.extend(case.attribute("name"));
    parts.retain(|it| !it.is_empty());
    parts.dedup();
    parts.join(".")
}

fn status(case: Node<'_, '_>) -> TestStatus {
    let has = |name: &str| case.children().any(|it| it.has_tag_name(name));
    // Node also records the failure of a test that is expected to fail.
    let is_todo =
        |it: Node<'_, '_>| it.has_tag_name("skipped") && it.attribute("type") == Some("todo");
    if (has("failure") || has("error")) && !case.children().any(is_todo) {
        TestStatus::Failed
    } else if has("skipped") {
        TestStatus::Skipped
    } else {
        TestStatus::Passed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_todo_excuses_a_failure() {
        for (children, expected) in [
            ("<skipped type='todo'/><failure/>", TestStatus::Skipped),
            ("<skipped type='pytest.skip'/><error/>", TestStatus::Failed),
            ("<failure type='todo'/>", TestStatus::Failed),
        ] {
            let xml = format!("<testcase>{children}</testcase>");
            let document = Document::parse(&xml).unwrap();
            assert_eq!(status(document.root_element()), expected, "{xml}");
        }
    }
}
