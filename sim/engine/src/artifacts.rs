//! Report directories: `reports/runs/<time>/<scenario>/<seed>/`, written whole or not at all. `reports/latest` leads to the newest: beside
//! `runs`, so that `reports/runs/*` has each once.

mod rules;

use crate::{failure::Failure, session::Judged};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use squall_history::write_jsonl;
use squall_report::{
    CommandLine, FailureSummary, Format, REGISTRY, RunReport, kept_files_with, run_page,
    trace_excerpt,
};
use squall_run::Run;
use squall_scenario::Plan;
use std::{
    fs, io,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::LazyLock,
};

/// What squall itself was made of.
const SOURCE: &str = env!("SQUALL_SOURCE");
const LOCK: &str = env!("SQUALL_LOCK");
pub const COMMIT: &str = env!("SQUALL_COMMIT");
pub const ORIGIN_URL: &str = env!("SQUALL_ORIGIN_URL");

/// The code that runs here.
pub struct Code {
    /// Tells it from any other: a hash of squall's sources; of another program, whose service it has built in, of its whole binary.
    pub source: String,
    /// The commit of squall; of another program the one that is checked out here.
    pub commit: String,
    /// Whether it is another program, and there is a commit here.
    pub is_committed: bool,
}

/// The code that runs here, asked once.
pub fn code() -> &'static Code {
    static CODE: LazyLock<Code> = LazyLock::new(|| {
        let squall = || Code {
            source: SOURCE.to_string(),
            commit: COMMIT.to_string(),
            is_committed: false,
        };
        if squall_report::program() == "squall" {
            return squall();
        }
        let own = std::env::current_exe().and_then(fs::read);
        let source = own.map_or(SOURCE.to_string(), |bytes| {
            Sha256::digest(&bytes)
                .iter()
                .map(|b| format!("{b:02x}"))
                .collect()
        });
        let here = commit_here();
        Code {
            source,
            is_committed: here.is_some(),
            commit: here.unwrap_or_else(|| "unknown".to_string()),
        }
    });
    &CODE
}

/// The commit that is checked out here.
pub fn commit_here() -> Option<String> {
    let out = Command::new("git")
        .args(["rev-parse", "HEAD"])
        .stderr(Stdio::null())
        .output()
        .ok()
        .filter(|out| out.status.success())?;
    Some(String::from_utf8_lossy(&out.stdout).trim().to_string())
        .filter(|commit| !commit.is_empty())
}

/// The version of the files in a report directory.
pub const FORMAT: u64 = 1;

/// What is found in a report directory, but for the report formats. It is written into every directory of runs.
const PAGE: &str = include_str!("reports_page.md");

fn page() -> String {
    let row = |(file, what): (&str, &str)| format!("| `{file}` | {what} |\n");
    let formats: String = REGISTRY
        .iter()
        .filter_map(Format::kept_as)
        .map(row)
        .collect();
    PAGE.replace("{{formats}}\n", &formats)
}

/// The file of a saved failure that holds its [`FailureSummary`].
pub const SUMMARY: &str = "failure.json";

/// The file of a saved failure that holds its story as text.
pub const STORY: &str = "story.txt";

/// A run that took more CPU-seconds is not repeated for its logs and messages, because that counts towards a sweep's limits.
const TRACED_CPU_MAX_S: f64 = 10.0;

/// Where they are, below the directory of reports.
const RUNS: &str = "runs";

/// A directory for the runs of one command, named by the time it began: `2026-11-23T21-07-25Z`, and a
/// number behind that if that is taken.
pub fn new_directory(reports: &Path) -> Result<PathBuf, Failure> {
    let runs = reports.join(RUNS);
    fs::create_dir_all(&runs).map_err(Failure::io(&runs))?;
    #[allow(
        clippy::disallowed_methods,
        reason = "it names a directory, and decides nothing"
    )]
    let now = chrono::DateTime::<chrono::Utc>::from(std::time::SystemTime::now());
    let name = now.format("%Y-%m-%dT%H-%M-%SZ").to_string();
    for twin in 1..10_000 {
        let dir = runs.join(if twin == 1 {
            name.clone()
        } else {
            format!("{name}-{twin}")
        });
        match fs::create_dir(&dir) {
            Ok(()) => {
                fs::write(dir.join("README.md"), page()).map_err(Failure::io(&dir))?;
                link_latest(reports, &dir);
                return Ok(dir);
            }
            Err(e) if e.kind() == io::ErrorKind::AlreadyExists => {}
            Err(e) => return Err(Failure::io(&dir)(e)),
        }
    }
    Err(Failure::Usage(format!(
        "{} already has too many reports from this second",
        reports.display()
    )))
}

/// `latest` leads to the newest directory; where links cannot be made, there is none.
fn link_latest(reports: &Path, dir: &Path) {
    let (link, fresh) = (
        reports.join("latest"),
        reports.join(format!(".latest-{}", std::process::id())),
    );
    #[cfg(unix)]
    if let Some(name) = dir.file_name() {
        let _ = fs::remove_file(&fresh);
        if std::os::unix::fs::symlink(Path::new(RUNS).join(name), &fresh).is_ok()
            && fs::rename(&fresh, &link).is_err()
        {
            let _ = fs::remove_file(&fresh);
        }
    }
}

/// Where a run is kept within the directory of its command.
pub fn place(dir: &Path, plan: &Plan) -> PathBuf {
    dir.join(&plan.name)
        .join(plan.seed.as_deref().unwrap_or("plan"))
}

/// How to run it again.
pub fn replay_command(dir: &Path) -> String {
    CommandLine::replay(dir).to_string()
}

fn run_json(plan: &Plan, judged: &Judged) -> Value {
    let command: Vec<String> = std::env::args().collect();
    json!({
        "format": FORMAT,
        "squall": env!("CARGO_PKG_VERSION"),
        "commit": code().commit,
        "source_sha256": code().source,
        "lock_sha256": LOCK,
        "scenario": plan.name,
        "seed": plan.seed,
        "world_seed": plan.world_seed(),
        "digest": judged.run.digest,
        "entries": judged.run.history.len(),
        "stopped": judged.run.stopped,
        "cpu_s": judged.report.cpu_s,
        "command": command,
    })
}

/// The name of this machine, as its system tells it.
pub fn machine() -> &'static str {
    static NAME: std::sync::OnceLock<String> = std::sync::OnceLock::new();
    let told = || {
        fs::read_to_string("/proc/sys/kernel/hostname")
            .ok()
            .or_else(|| std::env::var("HOSTNAME").ok())
    };
    NAME.get_or_init(|| told().map_or("unknown".to_string(), |name| name.trim().to_string()))
}

fn summarize(judged: &Judged) -> FailureSummary {
    FailureSummary::of(&judged.report, &judged.run.history, &|checker, kind| {
        rules::rule(&*judged.pack, checker, kind)
    })
}

/// Returns the report with the log lines and messages around the violation. Unless the run was traced, this repeats it up to there.
fn with_trace(plan: &Plan, judged: &Judged, summary: &FailureSummary) -> RunReport {
    let mut report = judged.report.clone();
    let Some((from, to)) = summary
        .trace_window()
        .filter(|_| report.told.is_empty() && report.cpu_s <= TRACED_CPU_MAX_S)
    else {
        return report;
    };
    // The messages of a run that went differently would mislead.
    let is_same = |again: &Run| {
        again
            .history
            .iter()
            .zip(&judged.run.history)
            .take_while(|(_, ours)| ours.t < to)
            .all(|(a, b)| a == b)
    };
    if let Ok((again, trace)) = squall_run::run_traced_until(plan, judged.pack.clone(), from, to)
        && is_same(&again)
    {
        report.told = trace_excerpt(trace);
    }
    report
}

/// Writes a run in this format. A page also gets the violated rules, and the log lines and messages around the violation.
pub fn render(format: &Format, plan: &Plan, judged: &Judged) -> Result<String, Failure> {
    if format.name != Format::HTML.name {
        return Ok(format.run(&judged.report, &judged.run.history)?);
    }
    let summary = summarize(judged);
    Ok(run_page(
        &with_trace(plan, judged, &summary),
        &judged.run.history,
        &summary,
    ))
}

/// Writes everything about a run into `dir`, atomically: what was there is replaced.
pub fn keep(plan: &Plan, source: Option<&str>, judged: &Judged, dir: &Path) -> Result<(), Failure> {
    // Processes that share a sweep may save the same run at the same time.
    let fresh = dir.with_extension(format!(
        "partial-{}-{}",
        machine().replace(['.', '/'], "-"),
        std::process::id()
    ));
    let summary = summarize(judged);
    let report = RunReport {
        replay: Some(replay_command(dir)),
        columns: None,
        ..with_trace(plan, judged, &summary)
    };
    let write = || -> io::Result<()> {
        if fresh.exists() {
            fs::remove_dir_all(&fresh)?;
        }
        fs::create_dir_all(&fresh)?;
        if let Some(source) = source {
            fs::write(fresh.join("scenario.yaml"), source)?;
        }
        fs::write(fresh.join("plan.yaml"), plan.to_yaml_text())?;
        let mut file = io::BufWriter::new(fs::File::create(fresh.join("history.jsonl"))?);
        write_jsonl(&judged.run.history, &mut file)?;
        io::Write::flush(&mut file)?;
        fs::write(fresh.join("run.json"), pretty(&run_json(plan, judged)))?;
        if !summary.is_empty() {
            fs::write(fresh.join(SUMMARY), summary.to_json())?;
            fs::write(fresh.join(STORY), summary.story())?;
        }
        for (name, text) in kept_files_with(&report, &judged.run.history, &summary) {
            let path = fresh.join(name);
            path.parent().map_or(Ok(()), fs::create_dir_all)?;
            fs::write(path, text)?;
        }
        replace(&fresh, dir)
    };
    write()
        .inspect_err(|_| _ = fs::remove_dir_all(&fresh))
        .map_err(Failure::io(dir))
}

/// Moves `fresh` to `dir`. If another process saves the run there in the meantime, its copy stays.
fn replace(fresh: &Path, dir: &Path) -> io::Result<()> {
    let is_race = |e: &io::Error| {
        matches!(
            e.kind(),
            io::ErrorKind::NotFound
                | io::ErrorKind::DirectoryNotEmpty
                | io::ErrorKind::AlreadyExists
        )
    };
    fs::remove_dir_all(dir).or_else(|e| if is_race(&e) { Ok(()) } else { Err(e) })?;
    fs::rename(fresh, dir).or_else(|e| {
        if is_race(&e) && dir.join("plan.yaml").exists() {
            fs::remove_dir_all(fresh)
        } else {
            Err(e)
        }
    })
}

fn pretty(value: &Value) -> String {
    let mut text = serde_json::to_string_pretty(value).expect("a value has a JSON form");
    text.push('\n');
    text
}

/// A sentence when a report directory was written by other code than this, or by a newer one.
pub fn differs(dir: &Path) -> Result<Option<String>, Failure> {
    let path = dir.join("run.json");
    let Ok(text) = fs::read_to_string(&path) else {
        return Ok(None);
    };
    let run: Value = serde_json::from_str(&text)
        .map_err(|e| Failure::Usage(format!("{}: {e}", path.display())))?;
    if run["format"].as_u64().is_some_and(|format| format > FORMAT) {
        let text = format!(
            "{} has format {}, newer than {FORMAT}: use a newer squall",
            path.display(),
            run["format"]
        );
        return Err(Failure::Usage(text));
    }
    let mut other = Vec::new();
    for (key, ours, what) in [
        ("source_sha256", code().source.as_str(), "sources"),
        ("lock_sha256", LOCK, "dependencies (Cargo.lock)"),
    ] {
        if run[key].as_str().is_some_and(|theirs| theirs != ours) {
            other.push(what);
        }
    }
    let commit = run["commit"].as_str().unwrap_or("unknown");
    Ok((!other.is_empty()).then(|| {
        format!(
            "this run was saved by other code ({} differ; commit {commit}, this is {}), so it may run differently",
            other.join(" and "),
            code().commit
        )
    }))
}

/// What a report directory says of its run: its digest, and if it was stopped, how many entries that is of.
pub fn digest_of(dir: &Path) -> Option<(String, Option<usize>)> {
    let run: Value = serde_json::from_str(&fs::read_to_string(dir.join("run.json")).ok()?).ok()?;
    let stopped = run["stopped"].as_bool() == Some(true);
    let entries = if stopped {
        Some(run["entries"].as_u64()? as usize)
    } else {
        None
    };
    Some((run["digest"].as_str()?.to_string(), entries))
}
