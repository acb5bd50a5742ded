//! `squall night init`: generates a scheduled job.

use crate::system_file::SystemOptions;
use clap::{ValueEnum, value_parser};
use squall_engine::{
    Error, Exit, Systems,
    night::{self, JobExtras, JobKind, JobOptions, JobValue, NightWarning},
    project,
    sweep::MAX_SEEDS,
};
use std::{
    path::{Component, Path, PathBuf},
    time::Duration,
};

#[derive(clap::Args)]
pub(super) struct Args {
    /// The scheduler that starts the job
    #[arg(long, value_enum)]
    scheduler: Scheduler,
    /// The kind of job, which determines when it runs and for how long
    #[arg(long, value_enum, default_value = "night")]
    mode: Mode,
    /// Number of parallel tasks that share the seeds; does not apply to cron, which uses all cores
    /// of one machine [default: 8]
    #[arg(long, value_parser = value_parser!(u64).range(1..=256))]
    tasks: Option<u64>,
    /// Time budget of each parallel task [default: depends on --mode and the scheduler's limits]
    #[arg(long, value_name = "TIME")]
    #[arg(value_parser = squall_input::units::time_limit)]
    budget: Option<Duration>,
    /// Maximum number of seeds for each scenario [default: more than can run within the time
    /// budget]
    #[arg(long, value_parser = value_parser!(u64).range(1..=MAX_SEEDS))]
    count: Option<u64>,
    /// The Squall or harness that the job runs [default: this project's release build, or else an installed
    /// squall]
    #[arg(long, value_name = "PATH")]
    squall: Option<JobValue>,
    /// Install Squall from this git repository [default: the one this program was built from]
    #[arg(long, value_name = "URL")]
    git: Option<JobValue>,
    /// Install this commit of Squall [default: the one this program was built from]
    #[arg(long, value_name = "COMMIT")]
    rev: Option<JobValue>,
    /// Install Squall from this wheel or tarball, without compiling. Append `#sha256=HASH` to verify it
    #[arg(long, value_name = "URL|PATH")]
    release: Option<JobValue>,
    /// The container image. For GitLab it must contain git, and Rust unless --release is given; for Kubernetes it must contain
    /// the program and the scenarios [default: rust:1]
    #[arg(long, value_name = "NAME")]
    image: Option<JobValue>,
    /// Kubernetes only: clone the project from this git repository [default: the remote `origin`,
    /// if the job has to build the project]
    #[arg(long, value_name = "URL")]
    repository: Option<JobValue>,
    /// A shell command that builds or installs the service, after the system file's `install`
    /// section; can be repeated
    #[arg(long, value_name = "COMMAND")]
    install: Vec<String>,
    /// Apply this list of known failures in addition to known-failures.yaml; can be repeated
    #[arg(long, value_name = "FILE")]
    known_failures: Vec<PathBuf>,
    /// Directory for the generated files [default: the project's top directory]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Overwrite existing job files
    #[arg(long)]
    force: bool,
    /// Scenarios, or directories of them [default: scenarios/nightly if it exists, otherwise
    /// scenarios; with --system, first the scenarios beside that file, or scenarios/binaries]
    scenarios: Vec<JobValue>,
    /// The path from the directory in which the command was started to the top directory.
    #[arg(skip)]
    top: PathBuf,
}

impl Args {
    /// Changes to the project's top directory, and makes the given paths relative to that.
    pub(super) fn enter_project(&mut self, options: &mut SystemOptions) -> Result<(), Error> {
        self.top = project::path("");
        let current = std::env::current_dir().map_err(Error::io(Path::new(".")))?;
        let depth = self.top.components().count();
        if depth == 0 {
            return Ok(());
        }
        let start = PathBuf::from_iter(current.iter().skip(current.iter().count() - depth));
        let rebase = |path: &Path| {
            let mut result = start.clone();
            for part in path.components() {
                match part {
                    Component::ParentDir if result.file_name().is_some() => _ = result.pop(),
                    Component::CurDir => {}
                    _ => result.push(part),
                }
            }
            if result.as_os_str().is_empty() {
                ".".into()
            } else {
                result
            }
        };
        options.change_paths(&rebase);
        for path in self.known_failures.iter_mut().chain(&mut self.out) {
            *path = rebase(path);
        }
        for value in &mut self.scenarios {
            *value = rebase(Path::new(&**value)).to_string_lossy().parse()?;
        }
        // A bare name is searched for in PATH.
        if let Some(value) = self.squall.as_mut().filter(|it| it.contains('/')) {
            *value = Path::new(".")
                .join(rebase(Path::new(&**value)))
                .to_string_lossy()
                .parse()?;
        }
        if let Some(value) = self.release.as_mut().filter(|it| !it.contains("://")) {
            *value = rebase(Path::new(&**value)).to_string_lossy().parse()?;
        }
        project::enter_root()
    }
}

#[derive(Clone, Copy, ValueEnum)]
enum Scheduler {
    /// A Slurm job array that runs the seeds, followed by a job that merges the results
    Slurm,
    /// A Kubernetes CronJob with parallel pods that run the seeds, and one pod that merges the
    /// results
    Kubernetes,
    /// Parallel GitLab CI jobs that run the seeds, followed by a job that merges the results
    Gitlab,
    /// A GitHub Actions job matrix that runs the seeds, followed by a job that merges the results
    Github,
    /// A script that cron runs on one machine
    Cron,
}

#[derive(Clone, Copy, ValueEnum)]
enum Mode {
    /// A ten-minute sweep for each pull request
    Pr,
    /// A six-hour sweep each night; five hours on GitHub and two on GitLab, whose hosted runners
    /// have time limits
    Night,
    /// A weekly sweep that runs until 500 consecutive runs show no new event, fault or failure
    Soak,
}

pub(super) fn run(
    args: &Args,
    mut extras: JobExtras,
    systems: &Systems,
    warn: &dyn Fn(NightWarning),
) -> Result<Exit, Error> {
    let options = JobOptions {
        scheduler: match args.scheduler {
            Scheduler::Slurm => night::Scheduler::Slurm,
            Scheduler::Kubernetes => night::Scheduler::Kubernetes,
            Scheduler::Gitlab => night::Scheduler::Gitlab,
            Scheduler::Github => night::Scheduler::Github,
            Scheduler::Cron => night::Scheduler::Cron,
        },
        kind: match args.mode {
            Mode::Pr => JobKind::PullRequest,
            Mode::Night => JobKind::Nightly,
            Mode::Soak => JobKind::Soak,
        },
        scenarios: args.scenarios.clone(),
        shards: args.tasks,
        time_budget: args.budget,
        seed_count: args.count,
        binary: args.squall.clone(),
        git: args.git.clone(),
        rev: args.rev.clone(),
        image: args.image.clone(),
        repository: args.repository.clone(),
        out: args.out.clone().unwrap_or_else(|| ".".into()),
        overwrite: args.force,
    };
    extras.release.clone_from(&args.release);
    extras.commands.clone_from(&args.install);
    extras
        .known_failures
        .extend_from_slice(&args.known_failures);
    extras.known_failures.dedup();
    let job = night::generate_job(&options, &extras, systems, warn)?;
    for path in &job.files {
        println!(
            "{}",
            PathBuf::from_iter(args.top.join(path).components()).display()
        );
    }
    println!("\n{}", job.instructions);
    if let Some(line) = job.crontab_line {
        println!("\nAdd this line with `crontab -e`:\n{line}");
    }
    Ok(Exit::Ok)
}
