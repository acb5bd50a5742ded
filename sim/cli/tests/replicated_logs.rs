//! Reports draw the nodes' replicated logs.

use crate::{
    invariants::Project,
    support::{expect_exit, scenario, squall},
};
use std::fs;

const INVALID: i32 = 1;

#[test]
#[ignore = "slow; CI runs it"]
fn every_report_of_figure_8_has_the_rival_appends_the_commit_and_the_overwrite() {
    let dir = tempfile::tempdir().unwrap();
    let file = scenario("classics/figure-8-step-by-step.yaml");
    let run = ["run", &file, "--bug", "commit-old-term", "--seed", "1"];
    let text = expect_exit(&squall(dir.path(), &run), INVALID);
    let image = expect_exit(&squall(dir.path(), &["replay", "--format", "svg"]), INVALID);
    let saved = dir.path().join("reports/latest/figure-8-step-by-step/1");
    let read = |file| fs::read_to_string(saved.join(file)).unwrap();
    let (page, story) = (read("report.html"), read("story.txt"));
    let figures = page.split("class=\"frames\"").nth(1).unwrap();
    for shown in [&text, figures, &story] {
        let appends = Vec::from_iter(
            shown
                .lines()
                .flat_map(|it| it.split("appends index ").skip(1)),
        );
        let index = |append: &str| append.split(' ').next().map(str::to_string);
        assert!(
            appends.len() >= 2 && index(appends[0]) == index(appends[1]),
            "{shown}"
        );
        assert!(shown.contains("announces, as leader of term 4"), "{shown}");
    }
    for shown in [&text, figures, &image] {
        assert!(shown.contains("overwrites"), "{shown}");
    }
    assert!(image.contains("uninvolved clients") && !image.contains(">c7<"));
}

#[test]
fn the_logs_of_a_binary_are_drawn_from_what_its_invariants_capture() {
    let rules = [
        r"same: { matches: 'entry (?<index>\d+) of term (?<term>\d+)', agree: term, per: index }",
        r"grows: { matches: 'term (?<term>\d+), commit (?<commit>\d+)', never_decreases: term }",
    ];
    let script = "sleep $1; echo term 5, commit 2; echo entry 3 of term 4\n\
                  test $1 = 2 || echo entry 4 of term $(($1 + 3))";
    let project = Project::with(script, &rules, "");
    let shown = project.expect("run s.yaml", INVALID, &["? term not known"]);
    let words = |line: &str| Vec::from_iter(line.split_whitespace()).join(" ");
    let rows = Vec::from_iter(shown.lines().filter(|it| it.starts_with("  > ")).map(words));
    let expected = ["> n3 ? ?| 4 6 3.", "> n1 ? ?| 4 4 3.", "> n2 ? ?| 4 3."];
    assert_eq!(rows.len(), expected.len(), "{shown}");
    for (row, start) in rows.iter().zip(expected) {
        assert!(row.starts_with(start), "{shown}");
    }
    let page = fs::read_to_string(&project.files("report.html")[0]).unwrap();
    assert!(
        page.contains("<strong>n1</strong> reports index 4 (term 4)"),
        "{page}"
    );
}
