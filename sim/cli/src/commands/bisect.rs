//! `squall bisect`: the commit with which a plan began to fail. git chooses what to try, in a worktree of its own.

use crate::{
    Exit, Systems,
    bundle::Given,
    commands::shrink::{load_plan, smallest_plan},
    failure::Failure,
    project::{self, Project},
};
use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};
use tempfile::TempDir;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// A report directory (its plan.min.yaml, or else its plan.yaml), a plan, or what `export` wrote
    plan: PathBuf,
    /// A commit at which it does not fail
    #[arg(long, value_name = "REV")]
    good: String,
    /// A commit at which it does
    #[arg(long, value_name = "REV", default_value = "HEAD")]
    bad: String,
    /// The command that builds the program at each commit [default: a release build of the project here]
    #[arg(long, value_name = "COMMAND")]
    build: Option<String>,
    /// The path of the built program [default: this program's release build]
    #[arg(long, value_name = "PATH")]
    binary: Option<PathBuf>,
}

/// What git runs at each commit: 0 is good, 1 is bad, 125 says nothing (it does not build, or does not know what the plan asks for).
const STEP: &str = r#"eval "$BUILD" || exit 125
"$BINARY" replay "$PLAN"
case $? in
0) exit 0 ;;
1 | 5 | 70) exit 1 ;;
130) exit 255 ;;
*) exit 125 ;;
esac
"#;

/// A worktree that goes with its directory.
struct Tree {
    repository: PathBuf,
    dir: TempDir,
}

fn git(dir: &Path, args: &[&str]) -> Result<String, Failure> {
    let out = Command::new("git").args(args).current_dir(dir).output().map_err(Failure::io(Path::new("git")))?;
    match out.status.success() {
        true => Ok(String::from_utf8_lossy(&out.stdout).trim().to_string()),
        false => Err(Failure::Usage(format!("git {}: {}", args.join(" "), String::from_utf8_lossy(&out.stderr).trim()))),
    }
}

impl Tree {
    fn at(commit: &str) -> Result<Tree, Failure> {
        let repository = PathBuf::from(git(Path::new("."), &["rev-parse", "--show-toplevel"])?);
        let dir = tempfile::tempdir().map_err(Failure::io(Path::new("a temporary directory")))?;
        let tree = Tree { repository, dir };
        git(&tree.repository, &["worktree", "add", "--detach", &tree.path().display().to_string(), commit])?;
        Ok(tree)
    }

    fn path(&self) -> PathBuf {
        self.dir.path().join("tree")
    }
}

impl Drop for Tree {
    fn drop(&mut self) {
        // What git leaves in a worktree that is gone is cleared by the next `git worktree prune`.
        _ = git(&self.path(), &["bisect", "reset"]);
        _ = git(&self.repository, &["worktree", "remove", "--force", &self.path().display().to_string()]);
    }
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Failure> {
    // From now on a signal ends what runs, and then this.
    let interrupted = crate::interrupt::interrupted();
    let given = Given::open(&args.plan)?;
    let path = smallest_plan(&given.path)?;
    // What is no plan would be skipped at each commit, after its build.
    load_plan(&path, systems)?;
    if args.build.is_none() {
        project::require_sources("bisect")?;
    }
    let known = |commit: &str| {
        git(Path::new("."), &["rev-parse", "--verify", "--quiet", &format!("{commit}^{{commit}}")])
            .map_err(|_| Failure::Usage(format!("git knows no commit `{commit}` here")))
    };
    if known(&args.good)? == known(&args.bad)? {
        return Err(Failure::Usage(format!("{} and {} are one commit: there is nothing between them", args.good, args.bad)));
    }
    let tree = Tree::at(&args.bad)?;
    let plan = tree.dir.path().join("plan.yaml");
    fs::copy(&path, &plan).map_err(Failure::io(&path))?;
    let project = Project::here();
    let binary = args.binary.clone().unwrap_or_else(|| project.binary());
    let binary = if binary.components().count() == 1 { Path::new(".").join(binary) } else { binary };
    let dir = tree.path();
    git(&dir, &["bisect", "start", &args.bad, &args.good])?;
    let status = Command::new("git")
        .args(["bisect", "run", "sh", "-c", STEP])
        .current_dir(&dir)
        .env("BUILD", args.build.as_deref().unwrap_or(project.build))
        .env("BINARY", &binary)
        .env("PLAN", &plan)
        // What the runs say is no result of this.
        .stdout(Stdio::from(std::io::stderr()))
        .status()
        .map_err(Failure::io(Path::new("git")))?;
    if interrupted.load(std::sync::atomic::Ordering::Relaxed) {
        return Ok(Exit::Interrupted);
    }
    if status.success() {
        println!("it fails since {}", git(&dir, &["log", "-1", "--format=%H %s", "refs/bisect/bad"])?);
        Ok(Exit::Ok)
    } else {
        println!("no single commit was found:\n{}", git(&dir, &["bisect", "log"])?);
        Ok(Exit::Inconclusive)
    }
}
