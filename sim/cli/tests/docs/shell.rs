//! Runs the commands of one documentation page in a single bash process, in a temporary directory.

use super::{ports::Ports, repository::Repository, steps::Step};
use crate::support::{binary, expect_exit, other_program, root, squall};
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process_group, waitid};
use std::{
    fs,
    os::unix::{
        fs::{PermissionsExt, symlink},
        process::CommandExt,
    },
    path::PathBuf,
    process::{Command, Stdio},
    sync::mpsc,
    thread,
    time::Duration,
};
use tempfile::TempDir;

/// The bash script that runs a page's steps. It sources `N.sh` for each step and records the step's
/// output and exit code. A step sees the previous step's exit code in `$?`. The `trap` stops
/// background jobs even if the test program itself is interrupted.
const DRIVER: &str = r#"
trap '((BASHPID == $$)) && kill -KILL 0' EXIT
docs_dir=$1 docs_count=$2 docs_code=0
set --
for ((docs_step = 0; docs_step < docs_count; docs_step++)); do
    (exit "$docs_code")
    source "$docs_dir/$docs_step.sh" >"$docs_dir/$docs_step.out" 2>"$docs_dir/$docs_step.err"
    docs_code=$?
    echo "$docs_code" >"$docs_dir/$docs_step.code"
done
"#;

/// A fake `cargo` script that supports only `cargo harness`. It runs a prebuilt harness with the
/// `argv[0]` that the harness would have in a project created by `squall init`.
const CARGO: &str = r#"#!/usr/bin/env bash
if [[ ${1-} != harness ]]; then
    echo "the docs test runs only 'cargo harness'; put <!-- run by: .ci/stages/NAME.sh --> before this block" >&2
    exit 127
fi
exec -a harness/target/release/harness "$(dirname "$0")/../ledger" "${@:2}"
"#;

/// The result of one step.
pub struct Outcome {
    /// The step's exit code, or `None` if the step did not finish because the page timed out or the
    /// shell exited.
    pub exit_code: Option<i32>,
    pub stdout: String,
    pub stderr: String,
}

/// The environment in which a page's commands run: a temporary directory with `work/` (the working
/// directory), `bin/` (first on the `PATH`), `home/` and `steps/`.
pub struct Shell {
    dir: TempDir,
    pub ports: Ports,
}

impl Shell {
    /// Creates a shell with an empty working directory and without Squall's programs.
    pub fn bare() -> Shell {
        let dir = tempfile::tempdir().unwrap();
        for name in ["work", "bin", "home", "steps"] {
            fs::create_dir(dir.path().join(name)).unwrap();
        }
        Shell {
            dir,
            ports: Ports::default(),
        }
    }

    /// Creates the environment that the manual assumes: the programs are installed and `squall
    /// examples` has run.
    pub fn with_examples() -> Shell {
        let shell = Shell::with_programs();
        expect_exit(&squall(&shell.path("work"), &["examples"]), 0);
        shell
    }

    /// Creates the environment that the README assumes: the programs are installed, and the working
    /// directory is a clone of this repository.
    pub fn in_clone() -> Shell {
        let shell = Shell::with_programs();
        let (checkout, top) = (Repository::checkout(), root());
        for file in checkout.files() {
            let copy = shell.path("work").join(file);
            fs::create_dir_all(copy.parent().unwrap()).unwrap();
            fs::copy(top.join(file), copy).unwrap();
        }
        shell
    }

    fn with_programs() -> Shell {
        let shell = Shell::bare();
        symlink(binary(), shell.path("bin/squall")).unwrap();
        for name in ["squall-node", "squall-ctl"] {
            symlink(other_program(name), shell.path("bin").join(name)).unwrap();
        }
        symlink(other_program("examples/ledger"), shell.path("ledger")).unwrap();
        fs::write(shell.path("bin/cargo"), CARGO).unwrap();
        fs::set_permissions(shell.path("bin/cargo"), fs::Permissions::from_mode(0o755)).unwrap();
        shell
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Runs the steps and then kills every process that they started. Returns an outcome for each
    /// step that was reached.
    pub fn run(&mut self, steps: &[Step], timeout: Duration) -> Vec<Outcome> {
        let dir = self.path("steps");
        let file = |index: usize, extension: &str| dir.join(format!("{index}.{extension}"));
        for (index, step) in steps.iter().enumerate() {
            let source = match step {
                Step::Run(invocation) => self.ports.replace(&invocation.source),
                Step::Write { path, content, .. } => {
                    fs::write(file(index, "content"), self.ports.replace(content)).unwrap();
                    let path = format!("'./{}'", path.replace('\'', r"'\''"));
                    format!(
                        r#"mkdir -p "$(dirname {path})" && cat "$docs_dir/{index}.content" >{path}"#
                    )
                }
            };
            fs::write(file(index, "sh"), source + "\n").unwrap();
        }

        let mut bash = Command::new("bash");
        bash.args(["-c", DRIVER, "bash"])
            .arg(&dir)
            .arg(steps.len().to_string())
            .current_dir(self.path("work"));
        // Variables of the developer's shell or of a CI service must not change the output.
        bash.env_clear()
            .env("HOME", self.path("home"))
            .env("TMPDIR", self.path("home"))
            .env("LC_ALL", "C.UTF-8");
        bash.env(
            "PATH",
            format!(
                "{}:{}",
                self.path("bin").display(),
                std::env::var("PATH").unwrap()
            ),
        );
        run_process_group(bash, timeout);

        let read = |index, extension| {
            fs::read(file(index, extension))
                .ok()
                .map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
        };
        let mut outcomes: Vec<Outcome> = Vec::new();
        for index in 0..steps.len() {
            let exit_code = read(index, "code").and_then(|code| code.trim().parse().ok());
            let [stdout, stderr] =
                ["out", "err"].map(|extension| read(index, extension).unwrap_or_default());
            outcomes.push(Outcome {
                exit_code,
                stdout,
                stderr,
            });
            if exit_code.is_none() {
                break;
            }
        }
        outcomes
    }
}

/// Runs `command` as the leader of a new process group, and kills the group when the leader exits
/// or the time is up.
fn run_process_group(mut command: Command, timeout: Duration) {
    command
        .process_group(0)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    let mut leader = command.spawn().expect("bash is installed");
    let pid = Pid::from_child(&leader);
    let (exited, on_exit) = mpsc::channel();
    thread::scope(|scope| {
        // NOWAIT leaves the leader unreaped, so its id cannot belong to another group when the
        // signal is sent.
        scope.spawn(move || {
            exited.send(
                waitid(
                    WaitId::Pid(pid),
                    WaitIdOptions::EXITED | WaitIdOptions::NOWAIT,
                )
                .is_ok(),
            )
        });
        _ = on_exit.recv_timeout(timeout);
        _ = kill_process_group(pid, Signal::KILL);
    });
    leader.wait().unwrap();
}
