//! `squall bisect`: finds the first commit at which a plan fails. It runs `git bisect` in a temporary worktree.

use squall_engine::{
    Error, Exit, Systems,
    artifacts::smallest_plan_path,
    bundle::RunInput,
    project::{self, Project},
    scenario::load_plan,
};
use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};
use tempfile::TempDir;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// A saved run (its plan.min.yaml, or else its plan.yaml), a plan, or an exported zip
    plan: PathBuf,
    /// A commit at which the plan passes
    #[arg(long, value_name = "REV")]
    good: String,
    /// A commit at which the plan fails
    #[arg(long, value_name = "REV", default_value = "HEAD")]
    bad: String,
    /// The command that builds the program at each commit [default: a release build of the project here]
    #[arg(long, value_name = "COMMAND")]
    build: Option<String>,
    /// The path of the built program [default: this program's release build]
    #[arg(long, value_name = "PATH")]
    binary: Option<PathBuf>,
}

/// Builds the program and replays the plan. It exits with the replay's code, or with 125 if the build fails.
const REPLAY: &str = r#"(eval "$BUILD") || exit 125; "$BINARY" replay "$PLAN""#;

/// The exit codes of `replay` that count as a failure: a violation, nondeterminism and a crash of the harness.
const FAILURES: [i32; 3] = [1, 5, 70];

/// The script for `git bisect run`. A commit is bad only if it fails with the same exit code as the bad end; other results are skipped.
const STEP: &str = r#"sh -c "$REPLAY"
case $? in
0) result=0 ;;
"$FAILURE") result=1 ;;
130) result=255 ;;
*) result=125 ;;
esac
# A build that changed a tracked file would block the next checkout.
git reset --quiet --hard
exit $result
"#;

/// A worktree that goes with its directory.
struct Tree {
    repository: PathBuf,
    dir: TempDir,
}

fn git(dir: &Path, args: &[&str]) -> Result<String, Error> {
    let out = Command::new("git")
        .args(args)
        .current_dir(dir)
        .output()
        .map_err(Error::io(Path::new("git")))?;
    match out.status.success() {
        true => Ok(String::from_utf8_lossy(&out.stdout).trim().to_string()),
        false => Err(Error::Usage(format!(
            "git {}: {}",
            args.join(" "),
            String::from_utf8_lossy(&out.stderr).trim()
        ))),
    }
}

impl Tree {
    fn at(commit: &str) -> Result<Tree, Error> {
        let repository = PathBuf::from(git(Path::new("."), &["rev-parse", "--show-toplevel"])?);
        let dir = tempfile::tempdir().map_err(Error::io(Path::new("a temporary directory")))?;
        let tree = Tree { repository, dir };
        git(
            &tree.repository,
            &[
                "worktree",
                "add",
                "--detach",
                &tree.path().display().to_string(),
                commit,
            ],
        )?;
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
        _ = git(
            &self.repository,
            &[
                "worktree",
                "remove",
                "--force",
                &self.path().display().to_string(),
            ],
        );
    }
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    // From now on a signal ends what runs, and then this.
    let interrupted = squall_engine::interrupt::flag();
    let given = RunInput::open(&args.plan)?;
    let path = smallest_plan_path(&given.path)?;
    // What is no plan would be skipped at each commit, after its build.
    load_plan(&path, systems)?;
    if args.build.is_none() {
        project::require_sources("bisect")?;
    }
    // In the worktree, HEAD is a different commit. Resolve each name once, here.
    let resolve = |name: &str| {
        git(
            Path::new("."),
            &[
                "rev-parse",
                "--verify",
                "--quiet",
                "--end-of-options",
                &format!("{name}^{{commit}}"),
            ],
        )
        .map_err(|_| Error::Usage(format!("`{name}` is not a commit of this repository")))
    };
    let (good, bad) = (resolve(&args.good)?, resolve(&args.bad)?);
    if good == bad {
        return Err(Error::Usage(format!(
            "--good {} and --bad {} are the same commit",
            args.good, args.bad
        )));
    }
    if git(
        Path::new("."),
        &["merge-base", "--is-ancestor", &bad, &good],
    )
    .is_ok()
    {
        return Err(Error::Usage(format!(
            "--bad {} is an ancestor of --good {}: swap them",
            args.bad, args.good
        )));
    }
    let tree = Tree::at(&bad)?;
    let plan = tree.dir.path().join("plan.yaml");
    fs::copy(&path, &plan).map_err(Error::io(&path))?;
    let project = Project::current();
    let binary = args.binary.clone().unwrap_or_else(|| project.binary());
    let binary = if binary.components().count() == 1 {
        Path::new(".").join(binary)
    } else {
        binary
    };
    let dir = tree.path();
    let execute = |command: &mut Command| {
        command
            .current_dir(&dir)
            .env("BUILD", args.build.as_deref().unwrap_or(project.build))
            .env("BINARY", &binary)
            .env("PLAN", &plan);
        // Standard output is reserved for the result.
        command
            .env("REPLAY", REPLAY)
            .stdout(Stdio::from(std::io::stderr()))
            .status()
            .map_err(Error::io(Path::new("sh")))
    };
    let is_interrupted = || interrupted.load(std::sync::atomic::Ordering::Relaxed);
    // git trusts both ends, and would blame an innocent commit if either were wrong.
    let mut failure = 0;
    for (flag, name, commit) in [("--bad", &args.bad, &bad), ("--good", &args.good, &good)] {
        git(
            &dir,
            &["checkout", "--quiet", "--force", "--detach", commit],
        )?;
        let code = execute(Command::new("sh").args(["-c", REPLAY]))?
            .code()
            .unwrap_or(-1);
        if is_interrupted() {
            return Ok(Exit::Interrupted);
        }
        let problem = match (commit == &bad, code) {
            (true, code) if FAILURES.contains(&code) => {
                failure = code;
                continue;
            }
            (false, 0) => continue,
            (true, 0) => "the plan passes there. Choose a commit at which it fails".to_string(),
            (false, code) if FAILURES.contains(&code) => {
                "the plan already fails there. Choose an earlier commit".to_string()
            }
            (_, 125) => "the build failed. Choose another commit, or fix --build".to_string(),
            (_, 126 | 127) => format!(
                "cannot run {} after the build. Check --binary",
                binary.display()
            ),
            (_, code) => {
                format!("the replay gave no verdict (exit code {code}). Choose another commit")
            }
        };
        return Err(Error::Usage(format!("{flag} {name}: {problem}")));
    }
    git(&dir, &["checkout", "--quiet", "--force", "--detach", &bad])?;
    git(&dir, &["bisect", "start", &bad, &good])?;
    let status = execute(
        Command::new("git")
            .args(["bisect", "run", "sh", "-c", STEP])
            .env("FAILURE", failure.to_string()),
    )?;
    if is_interrupted() {
        return Ok(Exit::Interrupted);
    }
    if status.success() {
        let commit = git(&dir, &["log", "-1", "--format=%H %s", "refs/bisect/bad"])?;
        println!(
            "first failing commit: {}",
            commit.replace(char::is_control, " ")
        );
        Ok(Exit::Ok)
    } else {
        println!(
            "no single commit was found:\n{}",
            git(&dir, &["bisect", "log"])?
        );
        Ok(Exit::Inconclusive)
    }
}
