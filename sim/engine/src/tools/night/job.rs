//! Generates the job files that make a scheduler run sweeps.

use super::{
    cache,
    error::NightError,
    gitlab, kubernetes,
    options::{JobExtras, JobKind, JobOptions, JobValue, Scheduler},
    scenarios, service,
    setup::{self, Host, Setup},
    template::{Values, flag, render},
    warning::{NightWarning, OnWarning},
};
use crate::{
    Error, Systems,
    guard::known::{DEFAULT_HISTORY, KnownSources},
    search::sweep::{PreparedSweep, Selection, SweepOptions, launcher::without_leading_dash},
};
use squall_report::CommandLine;
use std::{
    path::{Component, Path, PathBuf},
    time::Duration,
};

/// The extra minutes that a shard gets beyond its time budget, to install the service, finish its
/// last runs and upload results.
const SHARD_MARGIN_MINUTES: u64 = 45;

/// The time limit, in minutes, of the build step and of the merge step.
const STEP_MINUTES: u64 = 60;

const DEFAULT_SHARDS: u64 = 8;

/// The commands that undo the replacement of a committed history's marks by a cached history.
const RESTORE_MARKS: &str = r#"# The nights come from the cache, and any marks from the repository.
{ grep -asv '^{"known"' nights.jsonl; git grep -h '^{"known"' HEAD -- nights.jsonl; } >nights.new || true
mv nights.new nights.jsonl"#;

/// The files that [`generate_job`] wrote, and the instructions for using them.
#[derive(Debug)]
pub struct GeneratedJob {
    /// The files that were written.
    pub files: Vec<PathBuf>,
    /// Instructions for using the files.
    pub instructions: String,
    /// The crontab line that starts the job, if it is a scheduled script.
    pub crontab_line: Option<String>,
}

/// Writes the files of a scheduled job for the project in the current directory.
///
/// If the job will run the same program as the current process, or a system file, its scenarios are validated
/// first. Fails with [`Error::JobNotWritten`] if they are invalid.
pub fn generate_job(
    options: &JobOptions,
    extras: &JobExtras,
    systems: &Systems,
    on_warning: &dyn Fn(NightWarning),
) -> Result<GeneratedJob, Error> {
    options.validate(on_warning)?;
    validate_extras(extras)?;
    let scheduler = options.scheduler;
    let in_image = scheduler == Scheduler::Kubernetes && options.image.is_some();
    let host = match (in_image, scheduler.is_script()) {
        (true, _) => Host::Image,
        (false, true) => Host::Local,
        (false, false) => Host::Remote,
    };
    let scenarios = scenarios::choose(options);
    let missing = scenarios.iter().find(|path| !path.exists());
    if let Some(path) = missing.cloned() {
        if !in_image && options.repository.is_none() {
            return Err(NightError::ScenariosNotFound(path).into());
        }
        on_warning(NightWarning::ScenariosNotChecked(path));
    }
    let setup = match &extras.release {
        Some(release) => Setup::unpacked(release, options, host)?,
        None => Setup::choose(options, host, on_warning)?,
    };
    let mut values = options.template_values(&setup, &scenarios, extras)?;
    values.extend(cache::values(&setup, options.kind));
    values.extend(service::steps(options, extras, host, on_warning)?);
    let present = Vec::from_iter(scenarios.iter().filter(|path| path.exists()).cloned());
    let can_validate = setup.is_this_program || service::system_file().is_some();
    if can_validate && !present.is_empty() {
        validate_selection(&present, systems)?;
    }
    if scheduler == Scheduler::Gitlab {
        // `--out` may name a directory of files that the project's main file includes.
        let own = gitlab::own_jobs(Path::new(".")).max(gitlab::own_jobs(&options.out));
        values.push(("HAS_OWN_JOBS", flag(own != gitlab::OwnJobs::None)));
        if own == gitlab::OwnJobs::Conditional && options.kind == JobKind::PullRequest {
            on_warning(NightWarning::NoPipelineForChanges);
        }
    }
    if scheduler == Scheduler::Kubernetes {
        values.extend(kubernetes::sources(
            options, extras, &setup, &scenarios, systems, on_warning,
        )?);
    }

    write_job(options, &values)
}

/// Renders the scheduler's templates, and writes the files.
fn write_job(options: &JobOptions, values: &Values) -> Result<GeneratedJob, Error> {
    let scheduler = options.scheduler;
    let mode = options.kind.name();
    let mut files = Vec::new();
    for (name, template) in scheduler.templates() {
        let path = options.out.join(name.replace("MODE", mode));
        if path.exists() && !options.overwrite {
            return Err(NightError::FileExists(path).into());
        }
        files.push((path, render(template, values)));
    }
    let gitlab_main = options.out.join(gitlab::MAIN_FILE);
    if scheduler == Scheduler::Gitlab && !gitlab_main.exists() {
        files.push((gitlab_main, gitlab::INCLUDE.to_string()));
    }
    squall_input::atomic::write_all(files.iter().map(|(path, text)| (&**path, &**text)))
        .map_err(|(path, error)| Error::io(path)(error))?;
    let (main_path, main_text) = &files[0];
    let mut crontab_line = None;
    if scheduler.is_script() && options.kind != JobKind::PullRequest {
        let script = std::path::absolute(main_path).map_err(Error::io(main_path))?;
        // cron replaces an unescaped % with a newline.
        let command = CommandLine::quote(script).replace('%', "\\%");
        crontab_line = Some(format!("{} {command}", options.kind.schedule()));
    }
    Ok(GeneratedJob {
        instructions: header_comment(main_text),
        files: files.into_iter().map(|(path, _)| path).collect(),
        crontab_line,
    })
}

impl Scheduler {
    /// Returns the name and template of each job file. The first file contains the usage
    /// instructions.
    fn templates(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Scheduler::Slurm => &[
                ("squall-MODE-slurm.sh", include_str!("templates/slurm.sh")),
                ("squall-MODE.sbatch", include_str!("templates/slurm.sbatch")),
                (
                    "squall-MODE-merge.sbatch",
                    include_str!("templates/slurm-merge.sbatch"),
                ),
            ],
            Scheduler::Kubernetes => &[(
                "squall-MODE.yaml",
                include_str!("templates/kubernetes.yaml"),
            )],
            Scheduler::Gitlab => &[(
                "squall-MODE.gitlab-ci.yml",
                include_str!("templates/gitlab.yml"),
            )],
            Scheduler::Github => &[(
                ".github/workflows/squall-MODE.yml",
                include_str!("templates/github.yml"),
            )],
            Scheduler::Cron => &[("squall-MODE.sh", include_str!("templates/cron.sh"))],
        }
    }

    /// Returns the minutes after which a hosted runner stops a job.
    fn limit_minutes(self) -> Option<u64> {
        match self {
            Scheduler::Github => Some(360),
            Scheduler::Gitlab => Some(180),
            Scheduler::Slurm | Scheduler::Kubernetes | Scheduler::Cron => None,
        }
    }

    /// Returns true if the job is a shell script that runs in the current directory.
    fn is_script(self) -> bool {
        matches!(self, Scheduler::Slurm | Scheduler::Cron)
    }
}

impl JobKind {
    /// Returns the short name of this kind of job, which is used in the names of the job and its
    /// files.
    fn name(self) -> &'static str {
        match self {
            JobKind::PullRequest => "pr",
            JobKind::Nightly => "night",
            JobKind::Soak => "soak",
        }
    }

    /// Returns the reports directory of a script for cron. Jobs of different kinds may run at the
    /// same time, and each needs its own `latest`.
    fn reports(self) -> &'static str {
        match self {
            JobKind::PullRequest => "reports/pr",
            JobKind::Nightly => "reports",
            JobKind::Soak => "reports/soak",
        }
    }

    /// Returns the job's schedule as a cron expression. Jobs do not start on the hour, when
    /// schedulers are busiest.
    fn schedule(self) -> &'static str {
        match self {
            JobKind::Soak => "17 1 * * 6",
            JobKind::PullRequest | JobKind::Nightly => "17 1 * * *",
        }
    }
}

impl JobOptions {
    /// Returns the time budget of one shard.
    fn budget(&self) -> Duration {
        let default_minutes = match (self.kind, self.scheduler.limit_minutes()) {
            (JobKind::PullRequest, _) => 10,
            (JobKind::Nightly | JobKind::Soak, Some(limit)) => limit - 60,
            (JobKind::Nightly, None) => 6 * 60,
            (JobKind::Soak, None) => 47 * 60,
        };
        let default = Duration::from_secs(default_minutes * 60);
        self.time_budget.unwrap_or(default)
    }

    /// Returns the scheduler's time limit for one shard, in minutes.
    fn shard_minutes(&self) -> u64 {
        self.budget().as_secs().div_ceil(60) + SHARD_MARGIN_MINUTES
    }

    /// Rejects options that the scheduler cannot honour.
    fn validate(&self, on_warning: OnWarning<'_>) -> Result<(), NightError> {
        use Scheduler::{Cron, Github, Gitlab, Slurm};
        let max = gitlab::max_shards(self.kind);
        match self.scheduler {
            Cron if self.shards.is_some() => Err(NightError::ShardedCron),
            Gitlab if self.shards > Some(max) => Err(NightError::TooManyShards { max }),
            Cron | Slurm | Github if self.image.is_some() => Err(NightError::UnusedImage),
            Cron | Slurm | Github | Gitlab if self.repository.is_some() => {
                Err(NightError::UnusedRepository)
            }
            _ => self.validate_budget(on_warning),
        }
    }

    fn validate_budget(&self, on_warning: OnWarning<'_>) -> Result<(), NightError> {
        let limit = self.scheduler.limit_minutes();
        let Some(limit_minutes) = limit.filter(|limit| self.shard_minutes() > *limit) else {
            return Ok(());
        };
        let max_budget_minutes = limit_minutes - SHARD_MARGIN_MINUTES;
        // A GitLab job may be picked up by a runner without that limit.
        if self.scheduler == Scheduler::Gitlab {
            on_warning(NightWarning::BudgetTooLong {
                limit_minutes,
                max_budget_minutes,
            });
            return Ok(());
        }
        Err(NightError::BudgetTooLong {
            limit_minutes,
            max_budget_minutes,
        })
    }

    /// Returns the arguments of `sweep` that all shards have in common.
    fn sweep_arguments(&self, scenarios: &[PathBuf], extras: &JobExtras) -> String {
        let (default_count, until_quiet) = match self.kind {
            JobKind::PullRequest => (100_000, ""),
            JobKind::Nightly => (500_000, ""),
            JobKind::Soak => (1_000_000, " --until-quiet 500"),
        };
        let budget = match self.budget().as_millis() {
            ms if ms > 0 && ms.is_multiple_of(3_600_000) => format!("{}h", ms / 3_600_000),
            ms if ms > 0 && ms.is_multiple_of(60_000) => format!("{}m", ms / 60_000),
            _ => squall_scenario::format_duration(self.budget()),
        };
        let mut paths: Vec<String> = scenarios.iter().map(CommandLine::quote).collect();
        paths.extend(service::system_arguments());
        for list in extras
            .known_failures
            .iter()
            .chain([&DEFAULT_HISTORY.into()])
        {
            let list = CommandLine::quote(without_leading_dash(list));
            paths.push(format!("--known-failures {list}"));
        }
        format!(
            "{} --count {} --budget {budget}{until_quiet} --shrink",
            paths.join(" "),
            self.seed_count.unwrap_or(default_count)
        )
    }

    /// Returns the values of the templates' placeholders.
    fn template_values(
        &self,
        setup: &Setup,
        scenarios: &[PathBuf],
        extras: &JobExtras,
    ) -> Result<Values, NightError> {
        let shard_count = self.shards.unwrap_or(DEFAULT_SHARDS).max(1);
        let shard_indexes: Vec<String> = (1..=shard_count).map(|i| i.to_string()).collect();
        let ScriptDirectory { up, prefix: out } = if self.scheduler.is_script() {
            script_directory(&self.out)?
        } else {
            Default::default()
        };
        let artifact_dir = setup.artifact.rsplit_once('/').map_or("", |(dir, _)| dir);
        let image = serde_json::Value::from(self.image.as_deref().unwrap_or("rust:1"));
        let runner_minutes = shard_count.saturating_mul(self.budget().as_secs().div_ceil(60));
        let wait_seconds = (STEP_MINUTES + self.shard_minutes()) * 60;
        let deadline_seconds = wait_seconds + STEP_MINUTES * 60;
        Ok(vec![
            ("MODE", self.kind.name().to_string()),
            ("SCHEDULED", flag(self.kind != JobKind::PullRequest)),
            ("SCHEDULE", self.kind.schedule().to_string()),
            ("REPORTS", self.kind.reports().to_string()),
            ("UP", up),
            ("OUT", out),
            ("TOOLCHAIN", setup.local_toolchain()),
            ("SLURM_PATH", setup::local_slurm()),
            ("BUILD", setup.build.clone()),
            ("ARTIFACT", setup.artifact.clone()),
            ("ARTIFACT_DIR", artifact_dir.to_string()),
            ("SET_PATH", setup.set_path.clone()),
            ("PROGRAM", setup.program.clone()),
            ("SELECTION", self.sweep_arguments(scenarios, extras)),
            ("RESTORE_MARKS", RESTORE_MARKS.to_string()),
            ("IMAGE", image.to_string()),
            ("TASKS", shard_count.to_string()),
            ("PARALLEL", flag(shard_count > 1)),
            ("PODS", (shard_count + 1).to_string()),
            ("SHARDS", shard_indexes.join(", ")),
            ("MINUTES", self.shard_minutes().to_string()),
            ("RUNNER_MINUTES", runner_minutes.to_string()),
            ("STEP_MINUTES", STEP_MINUTES.to_string()),
            ("WAIT_SECONDS", wait_seconds.to_string()),
            ("DEADLINE_SECONDS", deadline_seconds.to_string()),
        ])
    }
}

/// The paths between the project's root and the directory of a script.
#[derive(Default)]
struct ScriptDirectory {
    /// The suffix that leads from the script's directory to the root.
    up: String,
    /// The quoted prefix that leads from the root to the script's directory.
    prefix: String,
}

/// Returns two strings for a script written to `out`: the path suffix that leads from `out` back to
/// the current directory, such as `/..`, and `out` as a shell-quoted prefix for file names. Both
/// are empty if `out` is the current directory.
fn script_directory(out: &Path) -> Result<ScriptDirectory, NightError> {
    let mut up = String::new();
    for component in out.components() {
        match component {
            Component::CurDir => {}
            Component::Normal(_) => up += "/..",
            _ => return Err(NightError::OutputOutsideProject(out.to_path_buf())),
        }
    }
    if up.is_empty() {
        return Ok(Default::default());
    }
    let prefix = CommandLine::quote(Path::new(".").join(out)) + "/";
    Ok(ScriptDirectory { up, prefix })
}

/// Checks the lists of known failures, and that job files can hold the paths and package names.
fn validate_extras(extras: &JobExtras) -> Result<(), Error> {
    let system = squall_report::system_options().iter().map(|(_, path)| path);
    let paths = system.chain(&extras.known_failures);
    let paths = paths.map(|path| path.to_str().unwrap_or_default());
    for text in paths.chain(extras.packages.iter().map(String::as_str)) {
        text.parse::<JobValue>()?;
    }
    let sources = KnownSources {
        files: extras.known_failures.clone(),
        disabled: false,
    };
    sources
        .load(vec![])
        .map(drop)
        .map_err(|cause| Error::JobNotWritten(Box::new(cause)))
}

/// Prepares a sweep of `scenarios` without running it, so that invalid scenarios are reported now
/// rather than when the job runs.
fn validate_selection(scenarios: &[PathBuf], systems: &Systems) -> Result<(), Error> {
    let selection = Selection {
        paths: scenarios.to_vec(),
        ..Selection::default()
    };
    match PreparedSweep::new(&selection, &SweepOptions::default(), systems, &|_| {}) {
        Ok(_) => Ok(()),
        Err(cause) => Err(Error::JobNotWritten(Box::new(cause))),
    }
}

/// Returns the comment at the top of a job file, which explains how to use the file.
fn header_comment(text: &str) -> String {
    let lines = text
        .lines()
        .filter(|line| !line.starts_with("#!"))
        .map_while(|line| line.strip_prefix("# "));
    lines.collect::<Vec<_>>().join("\n")
}
