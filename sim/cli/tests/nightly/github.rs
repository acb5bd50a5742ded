//! Runs a GitHub workflow: its jobs, conditions, expressions, artifacts and caches. It
//! panics on anything that it does not model.

use super::site::{Files, Outcome, Site, collect, list, scalar, unpack};
use serde_json::Value;
use std::{collections::BTreeMap, fs, path::Path};

/// The values of expressions such as `github.run_id`.
type Context = BTreeMap<String, String>;

const DEFAULT_BRANCH: &str = "refs/heads/main";

/// A fake `gh` script that serves the artifacts of earlier runs from `~/runs/ID/NAME`.
const GH: &str = r#"#!/bin/bash
set -eu
: "${GH_TOKEN:?}" "${GH_REPO:?}"
mkdir -p ~/runs
cd ~/runs
case "$1 $2" in
  "run list") ls -rv ;;
  "api repos/$GH_REPO/actions/runs/"*) run=${2#*/runs/}; find "${run%%/*}" -maxdepth 1 -name "${2#*name=}" ;;
  "run download") cp -R "$3/$5" "$7" ;;
  *) echo "unexpected command: gh $*" >&2; exit 99 ;;
esac
"#;

/// An entry of the repository's cache.
struct Cache {
    /// The ref of the run that saved the entry.
    scope: String,
    key: String,
    files: Files,
}

pub struct GitHub<'s> {
    site: &'s Site,
    workflow: &'static str,
    /// The name of the artifact that contains the reports.
    reports: &'static str,
    variables: Context,
    /// The entries of the repository's cache, oldest first.
    caches: Vec<Cache>,
    artifacts: BTreeMap<String, Files>,
    /// The shard, if any, whose runner is lost before it runs its first step.
    pub lost_shard: Option<&'static str>,
}

fn is_true(value: &str) -> bool {
    !["", "false", "0"].contains(&value)
}

/// Evaluates an expression without parentheses. `||` and `&&` return one of their operands.
fn evaluate(expression: &str, context: &Context) -> String {
    let expression = expression.trim();
    for (operator, stops_at) in [("||", true), ("&&", false)] {
        if let Some((left, right)) = expression.split_once(operator) {
            let left = evaluate(left, context);
            return if is_true(&left) == stops_at {
                left
            } else {
                evaluate(right, context)
            };
        }
    }
    for (operator, is_equal) in [("==", true), ("!=", false)] {
        if let Some((left, right)) = expression.split_once(operator) {
            return ((evaluate(left, context) == evaluate(right, context)) == is_equal).to_string();
        }
    }
    match expression {
        "always()" | "!cancelled()" => "true".to_string(),
        _ if expression.starts_with('\'') || expression.parse::<u64>().is_ok() => {
            expression.trim_matches('\'').to_string()
        }
        _ if expression.starts_with("inputs.") => String::new(),
        _ if expression.contains(".outputs.") => {
            context.get(expression).cloned().unwrap_or_default()
        }
        _ => context
            .get(expression)
            .unwrap_or_else(|| panic!("unknown expression {expression}"))
            .clone(),
    }
}

fn interpolate(value: &Value, context: &Context) -> String {
    let text = scalar(value);
    let mut pieces = text.split("${{");
    let first = pieces.next().unwrap().to_string();
    pieces
        .map(|piece| piece.split_once("}}").unwrap())
        .fold(first, |out, (expression, rest)| {
            out + &evaluate(expression, context) + rest
        })
}

/// Evaluates the `if` condition of a job or step. Unless the condition calls a status function such
/// as `always()`, `has_succeeded` must be true as well.
fn should_run(condition: &Value, has_succeeded: bool, context: &Context) -> bool {
    let Some(condition) = condition.as_str() else {
        return has_succeeded;
    };
    let condition = condition.trim_start_matches("${{").trim_end_matches("}}");
    (has_succeeded || condition.contains("()")) && is_true(&evaluate(condition, context))
}

impl<'s> GitHub<'s> {
    pub fn new(site: &'s Site, workflow: &'static str, reports: &'static str) -> GitHub<'s> {
        site.install("home/.cargo/bin/gh", GH);
        GitHub {
            site,
            workflow,
            reports,
            variables: Context::new(),
            caches: vec![],
            artifacts: BTreeMap::new(),
            lost_shard: None,
        }
    }

    pub fn set_variable(&mut self, name: &str, value: &str) {
        self.variables
            .insert(format!("vars.{name}"), value.to_string());
    }

    pub fn evict_caches(&mut self) {
        self.caches.clear();
    }

    /// Runs the workflow on its schedule.
    pub fn run(&mut self, run_id: u64) -> Outcome {
        self.run_on("schedule", run_id)
    }

    /// Runs the workflow for `event`, on the default branch or in a new pull request. The outcome
    /// has the exit code of the last job's first failing step.
    pub fn run_on(&mut self, event: &str, run_id: u64) -> Outcome {
        let workflow = self
            .site
            .documents(&format!(".github/workflows/{}", self.workflow))
            .remove(0);
        assert!(
            workflow["on"].get(event).is_some(),
            "{event} does not start the workflow"
        );
        let git_ref = match event {
            "pull_request" => format!("refs/pull/{run_id}/merge"),
            _ => DEFAULT_BRANCH.to_string(),
        };
        self.artifacts.clear();
        let mut context = self.variables.clone();
        for (name, value) in [
            ("run_id", run_id.to_string().as_str()),
            ("run_attempt", "1"),
            ("event_name", event),
            ("ref", git_ref.as_str()),
            ("repository", "team/project"),
        ] {
            context.insert(format!("github.{name}"), value.to_string());
        }
        let mut waiting: Vec<(&String, &Value)> =
            workflow["jobs"].as_object().unwrap().iter().collect();
        let mut exit = 0;
        while !waiting.is_empty() {
            let results = |job: &Value| -> Option<Vec<String>> {
                list(&job["needs"])
                    .iter()
                    .map(|need| {
                        context
                            .get(&format!("needs.{}.result", scalar(need)))
                            .cloned()
                    })
                    .collect()
            };
            let (name, job) = waiting.remove(
                waiting
                    .iter()
                    .position(|(_, job)| results(job).is_some())
                    .expect("a job can start"),
            );
            assert!(
                job["timeout-minutes"].as_u64().unwrap() <= 360,
                "{name} exceeds the limit of hosted runners"
            );
            let mut result = "skipped";
            if should_run(
                &job["if"],
                results(job)
                    .unwrap()
                    .iter()
                    .all(|result| result == "success"),
                &context,
            ) {
                let shards = list(&job["strategy"]["matrix"]["shard"]);
                assert!(
                    shards.is_empty() || job["strategy"]["fail-fast"] == false,
                    "a failing shard would cancel the others"
                );
                exit = 0;
                for shard in (0..shards.len().max(1)).map(|i| shards.get(i).map(scalar)) {
                    let mut context = context.clone();
                    context.insert("strategy.job-total".to_string(), shards.len().to_string());
                    context.extend(
                        shard
                            .clone()
                            .map(|shard| ("matrix.shard".to_string(), shard)),
                    );
                    let is_lost = shard.is_some() && shard.as_deref() == self.lost_shard;
                    exit = exit.max(if is_lost {
                        1
                    } else {
                        self.job(name, job, context)
                    });
                }
                result = if exit == 0 { "success" } else { "failure" };
            }
            context.insert(format!("needs.{name}.result"), result.to_string());
        }
        for (name, files) in &self.artifacts {
            unpack(
                files,
                &self.site.path(&format!("home/runs/{run_id}/{name}")),
            );
        }
        let download = self.site.fresh_directory();
        unpack(
            self.artifacts.get(self.reports).unwrap_or(&Files::new()),
            &download,
        );
        Outcome {
            exit,
            junit: download.join("junit.xml"),
            history: download,
        }
    }

    fn job(&mut self, name: &str, job: &Value, mut context: Context) -> i32 {
        let (dir, mut exit) = (self.site.fresh_directory(), 0);
        // The workflows use the token only to read earlier runs.
        if job["permissions"]["actions"] == "read" {
            context.insert("github.token".to_string(), "token".to_string());
        }
        for step in list(&job["steps"]) {
            let mut outcome = "skipped";
            let mut outputs = Context::new();
            if should_run(&step["if"], exit == 0, &context) {
                let code = match step["uses"].as_str() {
                    Some(action) => {
                        let with = step["with"]
                            .as_object()
                            .unwrap()
                            .iter()
                            .map(|(key, value)| (key.clone(), interpolate(value, &context)));
                        i32::from(!self.action(
                            action.split_once('@').unwrap().0,
                            &with.collect(),
                            &dir,
                            &context["github.ref"],
                            &mut outputs,
                        ))
                    }
                    None => {
                        let mut shell = self.site.command("bash", &dir);
                        shell
                            .args(["-e", "-c", &interpolate(&step["run"], &context)])
                            .env("PATH", self.site.rust_path());
                        shell
                            .env("GITHUB_ACTIONS", "true")
                            .env("GITHUB_STEP_SUMMARY", dir.with_extension("summary"));
                        let temp = self.site.fresh_directory();
                        shell
                            .env("RUNNER_TEMP", &temp)
                            .env("GITHUB_OUTPUT", temp.join("output"));
                        shell.envs(
                            [&job["env"], &step["env"]]
                                .into_iter()
                                .filter_map(Value::as_object)
                                .flatten()
                                .map(|(key, value)| (key, interpolate(value, &context))),
                        );
                        let code = self.site.execute(name, &mut shell);
                        let written = fs::read_to_string(temp.join("output")).unwrap_or_default();
                        for line in written.lines() {
                            let (key, value) = line.split_once('=').unwrap();
                            outputs.insert(key.to_string(), value.to_string());
                        }
                        code
                    }
                };
                outcome = if code == 0 { "success" } else { "failure" };
                exit = if exit == 0 { code } else { exit };
            }
            let id = scalar(&step["id"]);
            context.insert(format!("steps.{id}.outcome"), outcome.to_string());
            for (key, value) in outputs {
                context.insert(format!("steps.{id}.outputs.{key}"), value);
            }
        }
        exit
    }

    /// Runs an action, and returns whether it succeeded.
    fn action(
        &mut self,
        action: &str,
        with: &Context,
        dir: &Path,
        git_ref: &str,
        outputs: &mut Context,
    ) -> bool {
        let paths = || with["path"].lines().map(str::to_string).collect::<Vec<_>>();
        match action {
            "actions/checkout" => self.site.clone_into(dir),
            "actions/upload-artifact" => {
                // One path is the artifact's root. Several are relative to their common ancestor,
                // which is the workspace here.
                let root = match paths().as_slice() {
                    [only] if dir.join(only).is_dir() => Path::new(only).to_path_buf(),
                    [only] => Path::new(only).parent().unwrap().to_path_buf(),
                    _ => Default::default(),
                };
                let is_visible = |name: &Path| {
                    name.iter()
                        .all(|part| !part.as_encoded_bytes().starts_with(b"."))
                };
                let files = collect(dir, &paths())
                    .into_iter()
                    .filter(|(name, _)| is_visible(name));
                let files: Files = files
                    .map(|(name, bytes)| (name.strip_prefix(&root).unwrap().to_path_buf(), bytes))
                    .collect();
                if files.is_empty() {
                    return with
                        .get("if-no-files-found")
                        .is_none_or(|policy| policy != "error");
                }
                assert!(
                    self.artifacts.insert(with["name"].clone(), files).is_none(),
                    "two jobs upload {}",
                    with["name"]
                );
            }
            "actions/download-artifact" => {
                let wanted = |name: &str| {
                    with.get("pattern").map_or_else(
                        || name == with["name"],
                        |p| name.starts_with(p.trim_end_matches('*')),
                    )
                };
                let found: Vec<_> = self
                    .artifacts
                    .iter()
                    .filter(|(name, _)| wanted(name))
                    .collect();
                for (name, files) in &found {
                    unpack(
                        files,
                        &dir.join(&with["path"]).join(if found.len() == 1 {
                            ""
                        } else {
                            name.as_str()
                        }),
                    );
                }
                return !found.is_empty() || with.contains_key("pattern");
            }
            "actions/cache/restore" => {
                let newest = |prefix: &String| {
                    self.caches.iter().rfind(|cache| {
                        (cache.scope == git_ref || cache.scope == DEFAULT_BRANCH)
                            && cache.key.starts_with(prefix.as_str())
                    })
                };
                if let Some(cache) =
                    newest(&with["key"]).or_else(|| newest(with.get("restore-keys")?))
                {
                    unpack(&cache.files, dir);
                    let is_hit = cache.key == with["key"];
                    outputs.insert("cache-hit".to_string(), is_hit.to_string());
                    outputs.insert("cache-matched-key".to_string(), cache.key.clone());
                }
            }
            // An entry cannot be changed once it is saved.
            "actions/cache/save"
                if self
                    .caches
                    .iter()
                    .any(|cache| cache.scope == git_ref && cache.key == with["key"]) => {}
            "actions/cache/save" => self.caches.push(Cache {
                scope: git_ref.to_string(),
                key: with["key"].clone(),
                files: collect(dir, &paths()),
            }),
            _ => panic!("unknown action {action}"),
        }
        true
    }
}
