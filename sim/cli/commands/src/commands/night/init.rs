//! `squall night init`: generates the files with which a scheduler runs sweeps.

use super::{
    kubernetes,
    setup::{self, Host, Setup, embeddable},
    template::{Values, render},
};
use crate::commands::sweep::SEEDS_MAX;
use clap::ValueEnum;
use squall_engine::{Error, Exit};
use squall_report::CommandLine;
use std::{
    fs,
    os::unix::{fs::PermissionsExt as _, process::CommandExt as _},
    path::{Component, Path, PathBuf},
    process::{Command, Stdio},
    time::Duration,
};

#[derive(clap::Args)]
pub(super) struct Args {
    /// The scheduler
    #[arg(long, value_enum)]
    engine: Engine,
    /// The kind of job
    #[arg(long, value_enum, default_value = "night")]
    mode: Mode,
    /// Number of shards; not for cron, which uses all cores of one machine [default: 8]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=256))]
    tasks: Option<u64>,
    /// How long each shard sweeps [default: depends on the mode and the engine's limits]
    #[arg(long, value_name = "TIME", value_parser = squall_input::units::time_limit)]
    time_budget: Option<Duration>,
    /// The largest number of seeds for each scenario [default: more than the time budget allows]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=SEEDS_MAX))]
    count: Option<u64>,
    #[command(flatten)]
    program: setup::Args,
    /// The container image. GitLab: one with Rust and git. Kubernetes: one that contains the program and the scenarios [default: rust:1]
    #[arg(long, value_name = "NAME", value_parser = embeddable)]
    image: Option<String>,
    /// Kubernetes only: clone the project from this git repository [default: its remote `origin`, if the job must build it]
    #[arg(long, value_name = "URL", value_parser = embeddable)]
    repository: Option<String>,
    /// Directory for the generated files
    #[arg(long, value_name = "DIR", default_value = ".")]
    out: PathBuf,
    /// Overwrite existing job files
    #[arg(long)]
    force: bool,
    /// Scenarios, or directories of them [default: scenarios/nightly if it exists, otherwise scenarios]
    #[arg(value_parser = embeddable)]
    scenarios: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Engine {
    /// An array job, followed by a merge job
    Slurm,
    /// A CronJob with a pod for each shard and one that merges
    Kubernetes,
    /// Parallel jobs, followed by a merge job
    Gitlab,
    /// A job matrix, followed by a merge job
    Github,
    /// A script for one machine
    Cron,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Mode {
    /// Ten minutes for each change
    Pr,
    /// Six hours each night; five on GitHub and two on GitLab, whose hosted runners have time limits
    Night,
    /// Weekly, until 500 consecutive runs show nothing new
    Soak,
}

/// The minutes that a shard may take beyond its budget, for its last runs, shrinking and uploading.
const SHARD_MARGIN: u64 = 45;

/// The minutes allowed for building the program, and again for merging.
const STEP_MINUTES: u64 = 60;

/// GitLab's limit for `parallel`.
const GITLAB_PARALLEL_MAX: u64 = 200;

/// The file that GitLab reads first.
const GITLAB_MAIN: &str = ".gitlab-ci.yml";

impl Engine {
    /// Returns the name and template of each file.
    fn files(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Engine::Slurm => &[
                ("squall-MODE-slurm.sh", include_str!("slurm.sh")),
                ("squall-MODE.sbatch", include_str!("slurm.sbatch")),
                (
                    "squall-MODE-merge.sbatch",
                    include_str!("slurm-merge.sbatch"),
                ),
            ],
            Engine::Kubernetes => &[("squall-MODE.yaml", include_str!("kubernetes.yaml"))],
            Engine::Gitlab => &[("squall-MODE.gitlab-ci.yml", include_str!("gitlab.yml"))],
            Engine::Github => &[(
                ".github/workflows/squall-MODE.yml",
                include_str!("github.yml"),
            )],
            Engine::Cron => &[("squall-MODE.sh", include_str!("cron.sh"))],
        }
    }

    /// Returns the minutes after which a hosted runner stops a job.
    fn job_limit(self) -> Option<u64> {
        match self {
            Engine::Github => Some(360),
            Engine::Gitlab => Some(180),
            Engine::Slurm | Engine::Kubernetes | Engine::Cron => None,
        }
    }

    fn is_script(self) -> bool {
        matches!(self, Engine::Slurm | Engine::Cron)
    }
}

impl Args {
    fn mode_name(&self) -> String {
        self.mode
            .to_possible_value()
            .map_or(String::new(), |value| value.get_name().to_string())
    }

    fn budget(&self) -> Duration {
        let minutes = match (self.mode, self.engine.job_limit()) {
            (Mode::Pr, _) => 10,
            (Mode::Night | Mode::Soak, Some(limit)) => limit - 60,
            (Mode::Night, None) => 6 * 60,
            (Mode::Soak, None) => 47 * 60,
        };
        self.time_budget
            .unwrap_or(Duration::from_secs(minutes * 60))
    }

    /// Returns the time limit of one shard.
    fn shard_minutes(&self) -> u64 {
        self.budget().as_secs().div_ceil(60) + SHARD_MARGIN
    }

    /// Returns the cron expression. Schedulers are busiest on the hour.
    fn schedule(&self) -> &'static str {
        if self.mode == Mode::Soak {
            "17 1 * * 6"
        } else {
            "17 1 * * *"
        }
    }

    /// Rejects options that the engine cannot honour.
    fn validate(&self) -> Result<(), Error> {
        let over_limit = self
            .engine
            .job_limit()
            .filter(|limit| self.shard_minutes() > *limit);
        let problem = match self.engine {
            Engine::Cron if self.tasks.is_some() => {
                "cron runs on one machine and uses all its cores: remove --tasks".to_string()
            }
            Engine::Gitlab if self.tasks > Some(GITLAB_PARALLEL_MAX) => {
                format!("GitLab allows at most {GITLAB_PARALLEL_MAX} --tasks")
            }
            Engine::Cron | Engine::Slurm | Engine::Github if self.image.is_some() => {
                "--image applies only to GitLab and Kubernetes".to_string()
            }
            engine if engine != Engine::Kubernetes && self.repository.is_some() => {
                "--repository applies only to Kubernetes".to_string()
            }
            engine => {
                let Some(limit) = over_limit else {
                    return Ok(());
                };
                let text = format!(
                    "hosted runners stop a job after {limit} minutes, so --time-budget can be at most {}m",
                    limit - SHARD_MARGIN
                );
                // A GitLab job may be picked up by a runner without that limit.
                if engine == Engine::Gitlab {
                    eprintln!("warning: {text}, unless you use your own runners");
                    return Ok(());
                }
                text
            }
        };
        Err(Error::Usage(problem))
    }

    /// Returns the scenario paths as command-line arguments.
    fn scenario_paths(&self) -> Vec<PathBuf> {
        let default = if Path::new("scenarios/nightly").is_dir() {
            "scenarios/nightly"
        } else {
            "scenarios"
        };
        let argument = |path: &String| {
            if path.starts_with('-') {
                Path::new(".").join(path)
            } else {
                PathBuf::from(path)
            }
        };
        if self.scenarios.is_empty() {
            vec![default.into()]
        } else {
            self.scenarios.iter().map(argument).collect()
        }
    }

    /// Returns the values of the templates' placeholders.
    fn values(&self, setup: &Setup, scenarios: &[PathBuf]) -> Result<Values, Error> {
        let flag = |holds: bool| {
            if holds {
                "yes".to_string()
            } else {
                String::new()
            }
        };
        let tasks = self.tasks.unwrap_or(8);
        let (count, until_quiet) = match self.mode {
            Mode::Pr => (100_000, ""),
            Mode::Night => (500_000, ""),
            Mode::Soak => (1_000_000, " --until-quiet 500"),
        };
        let budget = match self.budget().as_millis() {
            ms if ms > 0 && ms.is_multiple_of(3_600_000) => format!("{}h", ms / 3_600_000),
            ms if ms > 0 && ms.is_multiple_of(60_000) => format!("{}m", ms / 60_000),
            _ => squall_scenario::format_duration(self.budget()),
        };
        let paths: Vec<String> = scenarios.iter().map(CommandLine::quote).collect();
        let selection = format!(
            "{} --count {} --time-budget {budget}{until_quiet} --shrink",
            paths.join(" "),
            self.count.unwrap_or(count)
        );
        let (up, out) = if self.engine.is_script() {
            script_directory(&self.out)?
        } else {
            Default::default()
        };
        let wait_minutes = STEP_MINUTES + self.shard_minutes();
        Ok(vec![
            ("MODE", self.mode_name()),
            ("SCHEDULED", flag(self.mode != Mode::Pr)),
            ("SCHEDULE", self.schedule().to_string()),
            ("UP", up),
            ("OUT", out),
            ("TOOLCHAIN", setup.local_toolchain()),
            ("SLURM_PATH", setup::local_slurm()),
            ("BUILD", setup.build.clone()),
            ("ARTIFACT", setup.artifact.clone()),
            (
                "ARTIFACT_DIR",
                setup
                    .artifact
                    .rsplit_once('/')
                    .map_or("", |(dir, _)| dir)
                    .to_string(),
            ),
            ("SET_PATH", setup.path.clone()),
            ("PROGRAM", setup.program.clone()),
            ("SELECTION", selection),
            (
                "IMAGE",
                serde_json::Value::from(self.image.as_deref().unwrap_or("rust:1")).to_string(),
            ),
            ("TASKS", tasks.to_string()),
            ("PARALLEL", flag(tasks > 1)),
            ("PODS", (tasks + 1).to_string()),
            (
                "SHARDS",
                (1..=tasks)
                    .map(|i| i.to_string())
                    .collect::<Vec<_>>()
                    .join(", "),
            ),
            ("MINUTES", self.shard_minutes().to_string()),
            ("STEP_MINUTES", STEP_MINUTES.to_string()),
            ("WAIT_SECONDS", (wait_minutes * 60).to_string()),
            (
                "DEADLINE_SECONDS",
                ((wait_minutes + STEP_MINUTES) * 60).to_string(),
            ),
        ])
    }
}

/// Returns the path from `out` back to the current directory, such as `/..`, and `out` as a quoted prefix of file names.
fn script_directory(out: &Path) -> Result<(String, String), Error> {
    let steps = out.components().filter(|part| *part != Component::CurDir);
    let up = steps
        .map(|part| {
            if let Component::Normal(_) = part {
                Some("/..")
            } else {
                None
            }
        })
        .collect::<Option<String>>();
    let up = up.ok_or_else(|| {
        Error::Usage(format!(
            "--out {}: scripts must be written below this directory, where they run",
            out.display()
        ))
    })?;
    let prefix = if up.is_empty() {
        String::new()
    } else {
        format!("{}/", CommandLine::quote(Path::new(".").join(out)))
    };
    Ok((up, prefix))
}

/// Makes the checks with which a sweep starts, so that an invalid selection is reported now and not at night.
fn check_selection(scenarios: &[PathBuf]) -> Result<Exit, Error> {
    let own = std::env::current_exe().map_err(Error::io(Path::new("squall")))?;
    let mut dry_run = Command::new(&own);
    dry_run
        .arg0(CommandLine::program())
        .args(["sweep", "--dry-run", "--count", "1"])
        .args(scenarios)
        .stdout(Stdio::null());
    let code = dry_run.status().map_err(Error::io(&own))?.code();
    Ok([Exit::Ok, Exit::Nothing, Exit::Scenario]
        .into_iter()
        .find(|exit| code == Some(*exit as i32))
        .unwrap_or(Exit::Usage))
}

pub(super) fn run(args: &Args) -> Result<Exit, Error> {
    args.validate()?;
    let in_image = args.engine == Engine::Kubernetes && args.image.is_some();
    let host = match (in_image, args.engine.is_script()) {
        (true, _) => Host::Image,
        (false, true) => Host::Local,
        (false, false) => Host::Remote,
    };
    let scenarios = args.scenario_paths();
    let missing = scenarios.iter().find(|path| !path.exists());
    match missing {
        Some(path) if in_image || args.repository.is_some() => eprintln!(
            "warning: {} is not here, so it was not checked",
            path.display()
        ),
        Some(path) => {
            return Err(Error::Usage(format!(
                "{} does not exist: name scenarios, or directories of them",
                path.display()
            )));
        }
        None => {}
    }
    let setup = Setup::choose(&args.program, host)?;
    let mut values = args.values(&setup, &scenarios)?;
    if setup.is_this_program && missing.is_none() {
        let exit = check_selection(&scenarios)?;
        if exit != Exit::Ok {
            eprintln!("error: no job was written, because it could not sweep these scenarios");
            return Ok(exit);
        }
    }
    if args.engine == Engine::Kubernetes {
        values.extend(kubernetes::sources(
            &setup,
            args.repository.as_deref(),
            in_image,
            &scenarios,
        )?);
    }
    let file = |(name, template): &(&str, &str)| {
        (
            args.out.join(name.replace("MODE", &args.mode_name())),
            render(template, &values),
        )
    };
    let mut files: Vec<(PathBuf, String)> = args.engine.files().iter().map(file).collect();
    if let Some((path, _)) = files.iter().find(|(path, _)| !args.force && path.exists()) {
        return Err(Error::Usage(format!(
            "{} already exists: pass --force to overwrite it, or choose another --out",
            path.display()
        )));
    }
    if args.engine == Engine::Gitlab && !args.out.join(GITLAB_MAIN).exists() {
        files.push((
            args.out.join(GITLAB_MAIN),
            format!(
                "include:\n  - local: squall-{}.gitlab-ci.yml\n",
                args.mode_name()
            ),
        ));
    }
    for (path, text) in &files {
        write(path, text).map_err(Error::io(path))?;
        println!("{}", path.display());
    }
    println!("\n{}", header(&files[0].1));
    if args.engine.is_script() && args.mode != Mode::Pr {
        let script = std::path::absolute(&files[0].0).map_err(Error::io(&files[0].0))?;
        // cron replaces an unescaped % with a newline.
        println!(
            "\nAdd this line with `crontab -e`:\n{} {}",
            args.schedule(),
            CommandLine::quote(script).replace('%', "\\%")
        );
    }
    Ok(Exit::Ok)
}

fn write(path: &Path, text: &str) -> std::io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::write(path, text)?;
    if text.starts_with("#!") {
        fs::set_permissions(path, fs::Permissions::from_mode(0o755))
    } else {
        Ok(())
    }
}

/// Returns the comment at the top of a file, which explains how to use it.
fn header(text: &str) -> String {
    let lines = text
        .lines()
        .filter(|line| !line.starts_with("#!"))
        .map_while(|line| line.strip_prefix("# "));
    lines.collect::<Vec<_>>().join("\n")
}
