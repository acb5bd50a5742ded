//! A user's project, and the clean machines on which its jobs run.

use crate::support::{binary, expect_exit, files_below, text};
use serde_json::Value;
use squall_report::CommandLine;
use std::{
    collections::BTreeMap,
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
    sync::Mutex,
};
use tempfile::TempDir;

/// The way in which a nightly job obtains the program that it runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Program {
    /// The job installs Squall with `cargo install`. The project contains only scenarios.
    Installed,
    /// The project is a checkout of Squall.
    Checkout,
    /// The project was written by `squall init`.
    Harness,
}

/// The results of a nightly run.
pub struct Outcome {
    /// The exit code of the step that determines whether the nightly run passed.
    pub exit: i32,
    pub junit: PathBuf,
    /// The directory with `nights.jsonl`, `nights.html` and `issues`.
    pub history: PathBuf,
}

/// A map from relative paths to file contents, which represents a CI artifact or cache.
pub type Files = BTreeMap<PathBuf, Vec<u8>>;

/// A fake `cargo` script, used because real builds would take minutes. It accepts only the three
/// documented build commands, one for each [`Program`].
const CARGO: &str = r#"#!/bin/bash
set -eu
case "${RUSTFLAGS-unset}: $*" in
  "--cfg madsim: install --locked --root squall-install --git https://example.org/squall.git --rev 0123abc squall")
    program=squall-install/bin/squall ;;
  "unset: build --release --locked")
    ls sim/cli/Cargo.toml; program=target/release/squall ;;
  "unset: build --release --locked --manifest-path harness/Cargo.toml --config harness/.cargo/config.toml")
    ls harness/Cargo.toml harness/.cargo/config.toml; program=harness/target/release/harness ;;
  *) echo "unexpected command: cargo $*" >&2; exit 101 ;;
esac
if [ -e "$program" ]; then echo "Reusing the cached build"; else echo "Compiling squall"; fi
mkdir -p "${program%/*}"
install "$HOME/built" "$program"
"#;

/// The `PATH` of a machine on which neither Rust nor Squall is installed.
pub const MINIMAL_PATH: &str = "/usr/bin:/bin";

pub struct Site {
    root: TempDir,
    program: Program,
    /// The directory of the user's project, which is a git repository.
    pub project: PathBuf,
    log: Mutex<String>,
}

impl Site {
    pub fn new(program: Program) -> Site {
        let root = tempfile::tempdir().unwrap();
        let site = Site {
            project: root.path().join("it's my project"),
            root,
            program,
            log: Mutex::default(),
        };
        fs::create_dir(&site.project).unwrap();
        site.install("home/.cargo/bin/cargo", CARGO);
        site.install("home/.cargo/bin/rustc", "#!/bin/sh\necho rustc 1\n");
        site.install(
            "home/built",
            &format!(
                "#!/bin/bash\nexec -a squall {} \"$@\"\n",
                CommandLine::quote(binary())
            ),
        );
        match program {
            Program::Installed => {}
            Program::Checkout => site.write("sim/cli/Cargo.toml", ""),
            Program::Harness => {
                let checkout = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
                expect_exit(
                    &site.squall(&["init", ".", "--path", checkout.to_str().unwrap()]),
                    0,
                );
                // The stand-in harness is Squall, which does not know the example service.
                fs::remove_dir_all(site.project.join("scenarios")).unwrap();
                fs::remove_file(site.project.join("squall.toml")).unwrap();
            }
        }
        site.git(&["init", "--quiet"]);
        site
    }

    /// Returns the path of `name` in the test's temporary directory, outside the project.
    pub fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    /// Writes `script` to the executable file `name` in the test's temporary directory, outside the
    /// project.
    pub fn install(&self, name: &str, script: &str) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, script).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    pub fn write(&self, name: &str, text: &str) {
        unpack(&Files::from([(name.into(), text.into())]), &self.project);
    }

    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.project.join(name)).unwrap_or_else(|e| panic!("{name}: {e}"))
    }

    /// Returns a command whose only environment variables are `HOME` and a minimal `PATH`.
    pub fn command(&self, program: impl AsRef<std::ffi::OsStr>, dir: &Path) -> Command {
        let mut command = Command::new(program);
        command
            .env_clear()
            .env("HOME", self.path("home"))
            .env("PATH", MINIMAL_PATH)
            .current_dir(dir)
            .stdin(Stdio::null());
        command
    }

    /// Returns the `PATH` of a CI runner or container image on which Rust is installed.
    pub fn rust_path(&self) -> String {
        format!("{}:{MINIMAL_PATH}", self.path("home/.cargo/bin").display())
    }

    /// Runs a command, logs its output and returns its exit code.
    pub fn execute(&self, what: &str, command: &mut Command) -> i32 {
        let output = command.output().unwrap();
        *self.log.lock().unwrap() += &format!(
            "--- {what}: {}\n{}{}",
            output.status,
            text(&output.stdout),
            text(&output.stderr)
        );
        output.status.code().unwrap_or(-1)
    }

    pub fn take_log(&self) -> String {
        std::mem::take(&mut self.log.lock().unwrap())
    }

    fn git(&self, args: &[&str]) {
        expect_exit(
            &self
                .command("git", &self.project)
                .args(["-c", "user.name=x", "-c", "user.email=x@example.org"])
                .args(args)
                .output()
                .unwrap(),
            0,
        );
    }

    /// Commits the project, without the output of jobs that ran in it.
    pub fn commit(&self) {
        self.git(&["add", "."]);
        self.git(&[
            "commit",
            "--quiet",
            "--allow-empty",
            "--message",
            "Change the scenarios",
        ]);
    }

    /// Clones the project into `dir`, which must be empty.
    pub fn clone_into(&self, dir: &Path) {
        self.git(&["clone", "--quiet", ".", dir.to_str().unwrap()]);
    }

    /// Returns a new, empty directory.
    pub fn fresh_directory(&self) -> PathBuf {
        tempfile::tempdir_in(self.root.path()).unwrap().keep()
    }

    pub fn squall(&self, args: &[&str]) -> Output {
        self.command(binary(), &self.project)
            .args(args)
            .output()
            .unwrap()
    }

    /// Runs `squall night init` to generate a short nightly job for `scheduler`. The job is split
    /// into two parallel tasks, except for cron.
    pub fn generate(&self, scheduler: &str) {
        self.generate_with(scheduler, &[]);
    }

    /// Like [`Site::generate`], with further arguments.
    pub fn generate_with(&self, scheduler: &str, extra: &[&str]) {
        let count = super::SEEDS.to_string();
        let mut args = vec![
            "night",
            "init",
            "--scheduler",
            scheduler,
            "--count",
            &count,
            "--force",
        ];
        if scheduler != "cron" {
            args.extend(["--tasks", "2"]);
        }
        if self.program == Program::Installed && !["cron", "slurm"].contains(&scheduler) {
            args.extend([
                "--git",
                "https://example.org/squall.git",
                "--rev",
                "0123abc",
            ]);
        }
        args.extend(extra);
        expect_exit(&self.squall(&args), 0);
    }

    /// Parses the YAML documents of a file in the project.
    pub fn documents(&self, name: &str) -> Vec<Value> {
        let text = self.read(name);
        serde_yaml::Deserializer::from_str(&text)
            .map(|document| serde::Deserialize::deserialize(document).unwrap())
            .collect()
    }
}

/// Converts a YAML scalar to a string, without quotes.
pub fn scalar(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_string)
}

/// Converts `value` to a list: an array gives its items, null gives an empty list, and any other
/// value gives a list of one item.
pub fn list(value: &Value) -> Vec<Value> {
    value.as_array().cloned().unwrap_or_else(|| {
        if value.is_null() {
            vec![]
        } else {
            vec![value.clone()]
        }
    })
}

/// Reads the files at or below `paths`, which are relative to `dir`.
pub fn collect(dir: &Path, paths: &[String]) -> Files {
    let existing = paths
        .iter()
        .map(|path| dir.join(path))
        .filter(|path| path.exists());
    let files = existing.flat_map(|path| {
        if path.is_dir() {
            files_below(&path)
        } else {
            vec![path]
        }
    });
    files
        .map(|file| {
            (
                file.strip_prefix(dir).unwrap().to_path_buf(),
                fs::read(&file).unwrap(),
            )
        })
        .collect()
}

/// Writes `files` below `dir`. The files are not executable.
pub fn unpack(files: &Files, dir: &Path) {
    for (name, bytes) in files {
        let path = dir.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, bytes).unwrap();
    }
}
