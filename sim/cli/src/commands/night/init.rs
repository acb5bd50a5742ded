//! `squall night init`: the files with which a scheduler runs sweeps each night, for whichever program this is.

use crate::{Exit, failure::Failure, project::Project, terminal::wall_s};
use clap::ValueEnum;
use std::{
    fs,
    path::{Component, Path, PathBuf},
};

#[derive(clap::Args)]
pub(super) struct Args {
    /// Who runs it
    #[arg(long, value_enum)]
    engine: Engine,
    /// What for
    #[arg(long, value_enum, default_value = "night")]
    mode: Mode,
    /// How many tasks share the seeds (8; cron has one machine, and uses all of it)
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=256))]
    tasks: Option<u64>,
    /// The program, as tasks find it [default: the one that writes this, as a release build has it]
    #[arg(long, value_name = "PATH", value_parser = harmless)]
    binary: Option<String>,
    /// Where to write
    #[arg(long, value_name = "DIR", default_value = ".")]
    out: PathBuf,
    /// The scenarios, or directories of them
    #[arg(default_value = "scenarios", value_parser = harmless)]
    scenarios: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Engine {
    /// An array job, and one that merges
    Slurm,
    /// An Indexed Job, and one that merges
    Kubernetes,
    /// `parallel:` jobs, and one that merges
    Gitlab,
    /// A matrix, and a job that merges
    Github,
    /// One machine
    Cron,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Mode {
    /// Ten minutes of new seeds for a change, and every regression
    Pr,
    /// Six hours of new seeds
    Night,
    /// Until nothing new was seen for 500 runs
    Soak,
}

impl Mode {
    /// What a sweep is told.
    fn arguments(self) -> &'static str {
        match self {
            Mode::Pr => "--count 100000 --time-budget 10m",
            Mode::Night => "--count 500000 --time-budget 6h",
            Mode::Soak => "--count 1000000 --until-quiet 500",
        }
    }

    /// How many minutes a task may take, with what comes around the sweep.
    fn minutes(self) -> u64 {
        match self {
            Mode::Pr => 30,
            Mode::Night => 400,
            Mode::Soak => 2_880,
        }
    }

    fn name(self) -> String {
        self.to_possible_value().map_or(String::new(), |value| value.get_name().to_string())
    }
}

/// The files for each scheduler: where they belong, and what is in them.
fn files(engine: Engine) -> &'static [(&'static str, &'static str)] {
    match engine {
        Engine::Slurm => &[
            ("squall-MODE-slurm.sh", include_str!("slurm.sh")),
            ("squall-MODE.sbatch", include_str!("slurm.sbatch")),
            ("squall-MODE-merge.sbatch", include_str!("slurm-merge.sbatch")),
        ],
        Engine::Kubernetes => {
            &[("squall-MODE.yaml", include_str!("kubernetes.yaml")), ("squall-MODE-merge.yaml", include_str!("kubernetes-merge.yaml"))]
        }
        Engine::Gitlab => &[("squall-MODE.gitlab-ci.yml", include_str!("gitlab.yml"))],
        Engine::Github => &[(".github/workflows/squall-MODE.yml", include_str!("github.yml"))],
        Engine::Cron => &[("squall-MODE.sh", include_str!("cron.sh"))],
    }
}

/// When GitHub starts it.
fn trigger(mode: Mode) -> &'static str {
    match mode {
        Mode::Pr => "pull_request:",
        Mode::Night | Mode::Soak => "schedule: [{ cron: \"0 1 * * *\" }]",
    }
}

/// What stands in scripts needs no quotes there.
fn harmless(text: &str) -> Result<String, String> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/._-+".contains(c);
    match !text.is_empty() && !text.starts_with('-') && text.chars().all(is_plain) {
        true => Ok(text.to_string()),
        false => Err(format!("`{text}` has characters that scripts would have to quote: letters, digits and / . _ - + are fine")),
    }
}

/// The program that runs here, as a release build of the same workspace leaves it.
fn released(program: &str) -> String {
    match program.rsplit_once('/') {
        Some((dir, _)) if dir == "target" || dir.starts_with("target/") || dir.contains("/target/") => {
            Project::here().binary().display().to_string()
        }
        _ => program.to_string(),
    }
}

/// The way back from a directory below this one: `/..` for each step.
fn way_back(out: &Path) -> Result<String, Failure> {
    let steps = out.components().filter(|part| *part != Component::CurDir);
    let up = steps.map(|part| if let Component::Normal(_) = part { Some("/..") } else { None }).collect::<Option<String>>();
    up.ok_or_else(|| Failure::Usage(format!("{}: these scripts go below this directory, where they run", out.display())))
}

pub(super) fn run(args: &Args) -> Result<Exit, Failure> {
    let binary = match &args.binary {
        Some(binary) => binary.clone(),
        None => harmless(&released(squall_report::program())).map_err(|why| Failure::Usage(format!("give --binary: {why}")))?,
    };
    let is_script = matches!(args.engine, Engine::Slurm | Engine::Cron);
    if args.engine == Engine::Cron && args.tasks.is_some() {
        return Err(Failure::Usage("cron runs on one machine, with a run on each core: leave --tasks out".to_string()));
    }
    for scenario in args.scenarios.iter().filter(|scenario| !Path::new(scenario).exists()) {
        match args.engine {
            // An image has files of its own.
            Engine::Kubernetes => eprintln!("warning: {scenario} is not here: it must be in the image"),
            _ => {
                return Err(Failure::Usage(format!("{scenario} is not here: name scenarios, or directories of them, from this directory")));
            }
        }
    }
    let (up, out) = match args.out.components().all(|part| part == Component::CurDir) {
        true => (String::new(), String::new()),
        false if is_script => (way_back(&args.out)?, format!("{}/", harmless(&args.out.display().to_string()).map_err(Failure::Usage)?)),
        false => (String::new(), String::new()),
    };
    // A binary in a project's target directory is built from that night's checkout. An installed binary needs no build.
    let build = Project::building(&binary).map_or("", |project| project.build);
    let tasks = args.tasks.unwrap_or(8);
    let mode = args.mode.name();
    // So that not everybody's jobs start in the same minute.
    let minute = (wall_s() % 60).to_string();
    let values: [(&str, &str); 12] = [
        ("@MODE@", &mode),
        ("@UP@", &up),
        ("@OUT@", &out),
        ("@BUILD@", build),
        ("@NIGHTS@", if args.mode == Mode::Pr { "" } else { ", nights.html, issues/" }),
        ("@TASKS@", &tasks.to_string()),
        ("@INDICES@", &(0..tasks).map(|i| i.to_string()).collect::<Vec<_>>().join(", ")),
        ("@BINARY@", &binary),
        ("@SCENARIOS@", &args.scenarios.join(" ")),
        ("@ARGUMENTS@", args.mode.arguments()),
        ("@MINUTES@", &args.mode.minutes().to_string()),
        ("@TRIGGER@", trigger(args.mode)),
    ];
    let written = files(args.engine).iter().map(|(name, text)| {
        // A change is no night: what is found in it is its author's business.
        let lines = text.split_inclusive('\n').filter(|line| args.mode != Mode::Pr || !line.starts_with("@NIGHT@"));
        let text: String = lines
            .map(|line| line.strip_prefix("@NIGHT@").unwrap_or(line))
            .filter(|line| !build.is_empty() || !line.contains("@BUILD@"))
            .collect();
        let text = values.iter().fold(text, |text, (name, value)| text.replace(name, value)).replace("@MINUTE@", &minute);
        (args.out.join(name.replace("MODE", &mode)), text)
    });
    let written: Vec<(PathBuf, String)> = written.collect();
    if let Some((path, _)) = written.iter().find(|(path, _)| path.exists()) {
        return Err(Failure::Usage(format!("{} is there already: remove it, or give another --out", path.display())));
    }
    for (path, text) in &written {
        write(path, text).map_err(Failure::io(path))?;
        println!("{}", path.display());
    }
    // Each file says in its first lines what to do with it.
    println!("\n{}", head(&written[0].1));
    Ok(Exit::Ok)
}

fn write(path: &Path, text: &str) -> std::io::Result<()> {
    if let Some(dir) = path.parent() {
        fs::create_dir_all(dir)?;
    }
    fs::write(path, text)?;
    #[cfg(unix)]
    if text.starts_with("#!") {
        use std::os::unix::fs::PermissionsExt as _;
        fs::set_permissions(path, fs::Permissions::from_mode(0o755))?;
    }
    Ok(())
}

/// The comment with which a file begins.
fn head(text: &str) -> String {
    let lines = text.lines().filter(|line| !line.starts_with("#!")).take_while(|line| line.starts_with("# "));
    lines.map(|line| line.trim_start_matches("# ")).collect::<Vec<_>>().join("\n")
}
