//! The errors of generating scheduled jobs and of updating the history of their results.

use std::path::PathBuf;

/// An error in generating a scheduled job or in updating its history.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum NightError {
    /// An option's value is empty or contains characters that some job file formats cannot hold.
    #[error(
        "job files cannot hold this value. A value must not be empty, and must not contain `$`, \
         control characters or repeated spaces"
    )]
    NotEmbeddable,
    /// A number of shards was given for a cron job, which always runs on one machine.
    #[error("cron runs on one machine and uses all its cores: remove --tasks")]
    ShardedCron,
    /// The number of shards exceeds GitLab's limit.
    #[error("--tasks is too large: GitLab allows at most {max} parallel jobs")]
    TooManyShards {
        /// The largest allowed number.
        max: u64,
    },
    /// A job cannot install the given wheel or tarball, for this reason.
    #[error("--release: {0}")]
    UnusableRelease(&'static str),
    /// A container image was given for a scheduler that does not use one.
    #[error("--image applies only to GitLab and Kubernetes")]
    UnusedImage,
    /// A repository was given for a scheduler that does not clone one.
    #[error("--repository applies only to Kubernetes")]
    UnusedRepository,
    /// The time budget is too long for the time limit of a hosted CI runner.
    #[error(
        "hosted runners stop a job after {limit_minutes} minutes, so --budget can be at most \
         {max_budget_minutes}m"
    )]
    BudgetTooLong {
        /// The runner's time limit for one job, in minutes.
        limit_minutes: u64,
        /// The longest time budget that fits within the runner's limit, in minutes.
        max_budget_minutes: u64,
    },
    /// This output directory for scripts is not below the current directory.
    #[error(
        "--out {}: the generated scripts run in the current directory, so they must be written \
         below this directory. Pass a relative path without `..`",
        .0.display()
    )]
    OutputOutsideProject(PathBuf),
    /// This scenario path does not exist.
    #[error("{} does not exist: pass scenario files, or directories of them", .0.display())]
    ScenariosNotFound(PathBuf),
    /// This job file already exists.
    #[error(
        "{} already exists: pass --force to overwrite it, or choose another --out",
        .0.display()
    )]
    FileExists(PathBuf),
    /// A git repository or commit from which to install Squall was given, but the job does not
    /// install Squall.
    #[error(
        "--git and --rev install Squall, but this job already gets its program from --squall or \
         --image. Remove --git and --rev"
    )]
    UnusedGitSource,
    /// This `--squall` path is inside Cargo's output directory, but its file name is not a valid
    /// Cargo binary name.
    #[error("--squall {0}: the file name is not a valid name for a Cargo binary")]
    InvalidBinaryName(String),
    /// This program is not on `PATH`.
    #[error("`{0}` is not on PATH: pass its path with --squall")]
    BinaryNotOnPath(String),
    /// The job would have to build the named program, but the current directory is not that
    /// program's project.
    #[error(
        "the job cannot build `{0}`, because the current directory is not that program's project. \
         Run this command in the project's directory, or pass the program's path with --squall"
    )]
    CannotBuild(String),
    /// The repository from which to install Squall is unknown.
    #[error(
        "the job must install Squall, but the repository that this program was built from is \
         unknown. Pass --git URL or --squall PATH"
    )]
    UnknownOrigin,
    /// The commit of Squall to install is unknown.
    #[error(
        "the job must install Squall, but the commit that this program was built from is unknown. \
         Pass --rev COMMIT"
    )]
    UnknownCommit,
    /// This text is not a git URL.
    #[error("--git: `{0}` is not a git URL")]
    InvalidGitUrl(String),
    /// The project's repository could not be determined.
    #[error("cannot find this project's repository: pass --repository URL")]
    UnknownRepository,
    /// This scenario is not below the current directory, so a ConfigMap cannot hold it.
    #[error(
        "{} is outside the current directory, so the job's ConfigMap cannot include it: copy the \
         file into the current directory",
        .0.display()
    )]
    ScenarioOutsideProject(PathBuf),
    /// The service needs this program or file, which the job's pods would lack.
    #[error(
        "the service needs `{0}`, which the pods would lack. Add an `install` section to the \
         system file, or pass --install COMMAND or --image NAME"
    )]
    ServiceNotInstalled(String),
    /// The service needs this file or directory, which a ConfigMap cannot hold.
    #[error(
        "the job's ConfigMap cannot hold {}, because it takes only 200 KiB of text from below the \
         current directory. Pass --repository URL or --image NAME",
        .0.display()
    )]
    FileNotCarried(PathBuf),
    /// An install command has text that a scheduler would change.
    #[error(
        "job files cannot hold an install command with `${{{{`, `$$` or control characters: move \
         the command into a script"
    )]
    CommandNotEmbeddable,
    /// No scenario files were found for the ConfigMap.
    #[error("there are no scenarios to copy into the job")]
    NoScenarios,
    /// The scenarios do not fit into a ConfigMap.
    #[error(
        "the files exceed the 200 KiB limit for the job's ConfigMap: pass --repository URL or \
         --image NAME"
    )]
    ConfigMapTooLarge,
    /// The sweep in this directory recorded no runs.
    #[error("{}: the sweep has no runs", .0.display())]
    EmptySweep(PathBuf),
    /// The history of sweeps has no failure with the requested fingerprint, the identifier that
    /// groups equal failures.
    #[error(
        "{} has no finding with the fingerprint `{fingerprint}`. Known fingerprints: {}",
        path.display(),
        list(known)
    )]
    UnknownFinding {
        /// The history file.
        path: PathBuf,
        /// The requested fingerprint.
        fingerprint: String,
        /// The fingerprints in the history, escaped for display.
        known: Vec<String>,
    },
    /// The history has no sweeps.
    #[error("the nightly history is empty: add a sweep with `night add` first")]
    EmptyHistory,
}

fn list(items: &[String]) -> String {
    match items {
        [] => "none".to_string(),
        _ => items.join(", "),
    }
}
