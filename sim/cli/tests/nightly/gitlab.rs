//! Runs a GitLab pipeline: its includes, rules, stages, parallel jobs, artifacts and caches.

use super::site::{Files, Outcome, Site, collect, list, scalar, unpack};
use serde_json::Value;
use std::{collections::BTreeMap, fs, os::unix::fs::PermissionsExt as _, path::Path};

/// The event that starts a pipeline.
#[derive(Clone, Copy)]
pub enum Trigger {
    /// A push to the default branch.
    Push,
    /// A push to another branch.
    Branch,
    MergeRequest,
    /// The schedule with this description.
    Schedule(&'static str),
}

/// The schedule that the nightly job's instructions specify.
pub const NIGHTLY: Trigger = Trigger::Schedule("squall-night");

impl Trigger {
    /// Returns the value of a variable, or of a quoted text.
    fn value(self, name: &str) -> &str {
        match (name, self) {
            ("$CI_PIPELINE_SOURCE", Trigger::Push | Trigger::Branch) => "push",
            ("$CI_COMMIT_BRANCH", Trigger::Branch) => "topic",
            ("$CI_COMMIT_BRANCH", Trigger::MergeRequest) => "",
            ("$CI_COMMIT_BRANCH" | "$CI_DEFAULT_BRANCH", _) => "main",
            ("$CI_PIPELINE_SOURCE", Trigger::MergeRequest) => "merge_request_event",
            ("$CI_PIPELINE_SOURCE", Trigger::Schedule(_)) => "schedule",
            ("$CI_PIPELINE_SCHEDULE_DESCRIPTION", Trigger::Schedule(text)) => text,
            ("$CI_PIPELINE_SCHEDULE_DESCRIPTION", _) => "",
            _ if name.starts_with('"') => name.trim_matches('"'),
            _ => panic!("unknown variable {name}"),
        }
    }
}

/// Returns the jobs of the project in the order of the default stages, with `extends` resolved.
pub fn jobs(site: &Site) -> Vec<(String, Value)> {
    let main = site.documents(".gitlab-ci.yml").remove(0);
    let pattern = scalar(&main["include"][0]["local"]);
    let (prefix, suffix) = pattern.split_once('*').unwrap();
    let mut included = main.as_object().unwrap().clone();
    included.remove("include");
    for entry in fs::read_dir(&site.project).unwrap() {
        let name = entry.unwrap().file_name().into_string().unwrap();
        if name.starts_with(prefix) && name.ends_with(suffix) {
            included.extend(site.documents(&name)[0].as_object().unwrap().clone());
        }
    }
    let file = Value::Object(included);
    let resolve = |(name, job): (&String, &Value)| {
        let mut keys = file[scalar(&job["extends"])]
            .as_object()
            .cloned()
            .unwrap_or_default();
        keys.extend(job.as_object().unwrap().clone());
        (name.clone(), Value::Object(keys))
    };
    let mut jobs: Vec<_> = file
        .as_object()
        .unwrap()
        .iter()
        .filter(|(name, _)| !name.starts_with('.'))
        .map(resolve)
        .collect();
    jobs.sort_by_key(|(name, job)| {
        let stage = [".pre", "build", "test", "deploy", ".post"]
            .iter()
            .position(|stage| job["stage"].as_str().unwrap_or("test") == *stage)
            .unwrap();
        // Within a stage, a job follows those that it needs.
        (stage, list(&job["needs"]).len(), !name.ends_with("-build"))
    });
    jobs
}

/// Returns the `when` value of the job's first rule that matches `trigger`, or `None` if no rule
/// matches. A job without rules runs in every pipeline but a merge request's.
fn when(job: &Value, trigger: Trigger) -> Option<String> {
    let matches = |rule: &&Value| {
        scalar(&rule["if"]).split(" && ").all(|comparison| {
            match Vec::from_iter(comparison.splitn(3, ' '))[..] {
                [left, "==", right] => trigger.value(left) == trigger.value(right),
                [left, "!=", right] => trigger.value(left) != trigger.value(right),
                [name] => !trigger.value(name).is_empty(),
                _ => panic!("unknown condition {comparison}"),
            }
        })
    };
    let rule = match job["rules"].as_array() {
        Some(rules) => rules.iter().find(matches)?,
        None if matches!(trigger, Trigger::MergeRequest) => return None,
        None => job,
    };
    Some(rule["when"].as_str().unwrap_or("on_success").to_string())
}

/// Returns the jobs of the pipeline that `trigger` starts. The stages `.pre` and `.post` alone make none.
pub fn started(site: &Site, trigger: Trigger) -> Vec<(String, Value)> {
    let mut jobs = jobs(site);
    jobs.retain(|(_, job)| when(job, trigger).is_some());
    if (jobs.iter()).all(|(_, job)| job["stage"] == ".pre" || job["stage"] == ".post") {
        jobs.clear();
    }
    jobs
}

/// Like [`unpack`], but scripts are executable, because GitLab's archives keep permissions.
fn extract(files: &Files, dir: &Path) {
    unpack(files, dir);
    for (file, _) in files.iter().filter(|(_, bytes)| bytes.starts_with(b"#!")) {
        fs::set_permissions(dir.join(file), fs::Permissions::from_mode(0o755)).unwrap();
    }
}

/// Runs a pipeline. Returns the outcome of its last job, or `None` if it has no jobs.
pub fn pipeline(site: &Site, id: u64, trigger: Trigger) -> Option<Outcome> {
    let mut artifacts: BTreeMap<String, Files> = BTreeMap::new();
    let (mut has_failed, mut outcome) = (false, None);
    for (name, job) in started(site, trigger) {
        if has_failed && when(&job, trigger).is_some_and(|when| when != "always") {
            continue;
        }
        assert_eq!(job["image"], "rust:1", "{name} needs cargo and git");
        assert!(
            scalar(&job["timeout"])
                .trim_end_matches('m')
                .parse::<u64>()
                .unwrap()
                <= 180,
            "{name} exceeds the limit of hosted runners"
        );
        let total = job["parallel"].as_u64().unwrap_or(1);
        for index in 1..=total {
            let dir = site.fresh_directory();
            site.clone_into(&dir);
            let cache = site.path("cache").join(scalar(&job["cache"]["key"]));
            let paths = |of: &Value| list(&of["paths"]).iter().map(scalar).collect::<Vec<_>>();
            extract(&collect(&cache, &paths(&job["cache"])), &dir);
            for need in list(job.get("dependencies").unwrap_or(&job["needs"])) {
                extract(&artifacts[&scalar(&need)], &dir);
            }
            let script: Vec<String> = list(&job["script"]).iter().map(scalar).collect();
            let mut shell = site.command("bash", &dir);
            shell
                .args(["-eo", "pipefail", "-c", &script.join("\n")])
                .env("PATH", site.rust_path());
            shell
                .env("CI_PIPELINE_ID", id.to_string())
                .env("CI_NODE_TOTAL", total.to_string());
            shell.envs(
                job.get("parallel")
                    .map(|_| ("CI_NODE_INDEX", index.to_string())),
            );
            let exit = site.execute(&name, &mut shell);
            has_failed |= exit != 0;
            let saved = |of: &Value| {
                if exit == 0 || of["when"] == "always" {
                    collect(&dir, &paths(of))
                } else {
                    Files::new()
                }
            };
            unpack(&saved(&job["cache"]), &cache);
            let (files, download) = (saved(&job["artifacts"]), site.fresh_directory());
            unpack(&files, &download);
            artifacts.entry(name.clone()).or_default().extend(files);
            outcome = Some(Outcome {
                exit,
                junit: dir.join(scalar(&job["artifacts"]["reports"]["junit"])),
                history: download,
            });
        }
    }
    outcome
}
