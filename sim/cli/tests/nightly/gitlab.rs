//! Runs a GitLab pipeline: its includes, rules, stages, parallel jobs, artifacts and caches.

use super::site::{Files, Outcome, Site, collect, list, scalar, unpack};
use serde_json::Value;
use std::{collections::BTreeMap, fs, os::unix::fs::PermissionsExt as _};

/// Returns the jobs of the project in the order of the default stages, with `extends` resolved.
pub fn jobs(site: &Site) -> Vec<(String, Value)> {
    let main = site.documents(".gitlab-ci.yml").remove(0);
    let file = site
        .documents(&scalar(&main["include"][0]["local"]))
        .remove(0);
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
    jobs.sort_by_key(|(_, job)| {
        [".pre", "build", "test", "deploy", ".post"]
            .iter()
            .position(|stage| job["stage"] == *stage)
            .unwrap()
    });
    jobs
}

/// Returns the `when` value of the job's first rule that matches `source`, the event that triggered
/// the pipeline, or `None` if no rule matches. A job without rules runs in every pipeline.
fn when(job: &Value, source: &str) -> Option<String> {
    let matches = |rule: &&Value| {
        scalar(&rule["if"])
            .strip_prefix("$CI_PIPELINE_SOURCE == ")
            .unwrap()
            .trim_matches('"')
            == source
    };
    let rule = job["rules"]
        .as_array()
        .map_or(Some(job), |rules| rules.iter().find(matches))?;
    Some(rule["when"].as_str().unwrap_or("on_success").to_string())
}

/// Runs a pipeline. Returns the outcome of its last job, or `None` if it has no jobs.
pub fn pipeline(site: &Site, id: u64, source: &str) -> Option<Outcome> {
    let mut artifacts: BTreeMap<String, Files> = BTreeMap::new();
    let (mut has_failed, mut outcome) = (false, None);
    for (name, job) in jobs(site) {
        if when(&job, source).is_none_or(|when| has_failed && when != "always") {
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
            unpack(&collect(&cache, &paths(&job["cache"])), &dir);
            for need in list(job.get("dependencies").unwrap_or(&job["needs"])) {
                let files = &artifacts[&scalar(&need)];
                unpack(files, &dir);
                // GitLab's archives keep permissions.
                for (file, _) in files.iter().filter(|(_, bytes)| bytes.starts_with(b"#!")) {
                    fs::set_permissions(dir.join(file), fs::Permissions::from_mode(0o755)).unwrap();
                }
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
