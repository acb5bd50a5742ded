//! The options of a scheduled job.

use super::error::NightError;
use squall_report::CommandLine;
use std::{ops::Deref, path::PathBuf, str::FromStr, time::Duration};

/// The scheduler or CI service that starts a generated job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Scheduler {
    /// A Slurm array job, followed by a merge job.
    Slurm,
    /// A Kubernetes CronJob with one pod for each shard, and one pod that merges their results.
    Kubernetes,
    /// Parallel GitLab jobs, followed by a merge job.
    Gitlab,
    /// A GitHub Actions job matrix, followed by a merge job.
    Github,
    /// A script for cron on one machine.
    Cron,
}

/// The purpose of a job, which determines its trigger and default budget.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum JobKind {
    /// A ten-minute sweep for each pull request.
    PullRequest,
    /// A sweep of up to six hours each night.
    Nightly,
    /// A weekly sweep that runs until 500 consecutive runs show no new event, fault or failure.
    Soak,
}

/// An option value that is safe to embed, shell-quoted, in every kind of job file. Create it with
/// [`str::parse`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobValue(String);

impl FromStr for JobValue {
    type Err = NightError;

    fn from_str(text: &str) -> Result<JobValue, NightError> {
        // GitHub and Kubernetes expand `$` before the shell sees the script.
        if text.is_empty() || text.contains('$') || CommandLine::quote(text).contains('$') {
            return Err(NightError::NotEmbeddable);
        }
        Ok(JobValue(text.to_string()))
    }
}

impl Deref for JobValue {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

/// Options for [`generate_job`](super::generate_job).
#[derive(Clone, Debug)]
pub struct JobOptions {
    /// The scheduler or CI service that starts the job.
    pub scheduler: Scheduler,
    /// The kind of job: pull request, nightly or weekly soak.
    pub kind: JobKind,
    /// Scenarios, or directories of them. The default is `scenarios/nightly` if it exists, and
    /// otherwise `scenarios`.
    pub scenarios: Vec<JobValue>,
    /// The number of shards. The default is 8. It must be `None` for cron.
    pub shards: Option<u64>,
    /// The time budget of each shard. The default depends on `kind` and `scheduler`.
    pub time_budget: Option<Duration>,
    /// The maximum number of seeds for each scenario. The default is so large that the time budget
    /// runs out first.
    pub seed_count: Option<u64>,
    /// The program that the job runs. The default is this project's release build if the project
    /// builds the program, and otherwise an installed `squall`.
    pub binary: Option<JobValue>,
    /// The git repository from which to install Squall. The default is the repository that this
    /// program was built from.
    pub git: Option<JobValue>,
    /// The commit of Squall to install. The default is this build's commit.
    pub rev: Option<JobValue>,
    /// The container image, for GitLab or Kubernetes. A Kubernetes image must contain the program
    /// and the scenarios.
    pub image: Option<JobValue>,
    /// The git repository from which a Kubernetes job clones the project.
    pub repository: Option<JobValue>,
    /// The directory for the generated files.
    pub out: PathBuf,
    /// If true, existing job files are overwritten.
    pub overwrite: bool,
}

impl JobOptions {
    /// Returns the default options for a nightly job that is written to the current directory.
    pub fn new(scheduler: Scheduler) -> JobOptions {
        JobOptions {
            scheduler,
            kind: JobKind::Nightly,
            scenarios: Vec::new(),
            shards: None,
            time_budget: None,
            seed_count: None,
            binary: None,
            git: None,
            rev: None,
            image: None,
            repository: None,
            out: PathBuf::from("."),
            overwrite: false,
        }
    }
}

/// The further inputs of a job.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct JobExtras {
    /// The lists of known failures to apply in addition to the project's.
    pub known_failures: Vec<PathBuf>,
    /// The programs that the service needs on `PATH`.
    pub programs: Vec<String>,
    /// The system file, and the files and directories that it refers to.
    pub files: Vec<PathBuf>,
    /// The names of the container images that the service needs, and that are not among `files`.
    pub images: Vec<String>,
    /// The name of each of `images` that Docker can build or pull, with the shell command for that.
    pub image_commands: Vec<(String, String)>,
    /// The canonical paths of the files that may have secrets, which no job file may contain.
    pub secret_files: Vec<PathBuf>,
    /// The values that no job file may contain.
    pub secrets: squall_input::secrets::Secrets,
    /// The Debian packages to install on a new machine.
    pub packages: Vec<String>,
    /// The shell commands that build or install the service, from the system file's directory.
    pub system_commands: Vec<String>,
    /// The shell commands to run after those, from the project's directory.
    pub commands: Vec<String>,
    /// The URL or path of a wheel or tarball of Squall, which the job unpacks instead of compiling.
    /// It may end in `#sha256=HASH`.
    pub release: Option<JobValue>,
}

impl JobExtras {
    /// Returns true if the job runs commands, which may provide any program or file.
    pub(super) fn has_commands(&self) -> bool {
        !self.system_commands.is_empty() || !self.commands.is_empty()
    }
}
