//! Bisects the commits of a service that a system file describes.

use super::{KNOWN, Project, json};
use crate::support::{expect_exit, squall};
use std::{fs, process::Command};

fn git(project: &Project, args: &[&str]) -> String {
    let mut git = Command::new("git");
    git.args(["-c", "user.name=x", "-c", "user.email=x@example.org"]);
    expect_exit(&git.args(args).current_dir(&project.0).output().unwrap(), 0)
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_commit_that_broke_a_service_is_found() {
    let project = Project::failing();
    git(&project, &["init", "-q"]);
    // Only the service is committed, and `serve` is what its build produces.
    for (number, bug) in [
        "frequent",
        "none",
        "unbuildable",
        "none",
        "forgetful",
        "forgetful",
    ]
    .iter()
    .enumerate()
    {
        project.set_bug(bug);
        fs::copy(project.at("serve"), project.at("source")).unwrap();
        project.write(
            "build",
            format!("[ {bug} != unbuildable ] && cp source serve # {number}"),
        );
        git(&project, &["add", "source", "build", "store"]);
        git(&project, &["commit", "-qm", &format!("{number}: {bug}")]);
    }
    project.run("a", "run", 1);
    let bisect = |more: &[&str], code| {
        let args = ["bisect", "--build=sh build", "--count=1"];
        let output = squall(&project.at("a"), &[&args, more].concat());
        (
            expect_exit(&output, code),
            crate::support::text(&output.stderr),
        )
    };
    let culprit = git(&project, &["rev-parse", "HEAD~1"]);
    assert_eq!(
        json(&bisect(&["--good=HEAD~4", "--json"], 0).0),
        serde_json::json!({
            "format": 1,
            "result": "found",
            "commit": culprit.trim(),
            "subject": "4: forgetful",
            "system": "serve",
        })
    );
    let errors = bisect(&["--good=HEAD~4", "--set=bug=none"], 2).1;
    assert!(errors.contains("the plan passes there"), "{errors}");
    let errors = bisect(&["--good=HEAD~5"], 2).1;
    assert!(errors.contains("the plan already fails there"), "{errors}");

    // A list hides the first commit's bug, but never the one that is searched for.
    let found = format!(
        "first failing commit on serve: {} 4: forgetful\n",
        culprit.trim()
    );
    let effects = KNOWN.replace("link:", "with: [known-values], link:");
    let cause = "  - { fingerprint: known-values, link: issue-2, until: 2099-01-01 }\n";
    project.write("a/list.yaml", effects + cause);
    assert_eq!(
        bisect(&["--good=HEAD~5", "--known-failures=list.yaml"], 0).0,
        found
    );
    project.write("known-failures.yaml", KNOWN);
    assert_eq!(bisect(&["--good=HEAD~2"], 0).0, found);
    assert_eq!(git(&project, &["worktree", "list"]).lines().count(), 1);
}
