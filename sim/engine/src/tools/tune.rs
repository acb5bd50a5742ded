//! Rebuilds the running program with profile-guided optimization.
//!
//! A run executes megabytes of code, most of it rarely. A profile lets the compiler group and
//! inline the hot parts.

mod error;

pub use error::TuneError;

use crate::{
    Error, Systems,
    lab::executor::on_thread,
    project::{self, Project},
    scenario::{find_files, load_unmeasured},
    tool,
};
use rustix::process::{Pid, Signal, kill_process_group};
use serde::Deserialize;
use sha2::{Digest, Sha256};
use std::{
    fs,
    os::unix::process::CommandExt,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

/// The number of rounds in the speed comparison. Each round runs both the original and the
/// optimized program.
const COMPARISON_ROUNDS: usize = 2;

/// The interval at which a running build is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Options for [`tune`].
#[derive(Clone, Debug)]
pub struct TuneOptions {
    /// The number of seeds to run for each scenario while collecting the profile.
    pub count: u64,
    /// The cargo command that builds the program; `--config` and `--target-dir` are appended. By
    /// default it is a release build of the project in the current directory.
    pub build: Option<String>,
    /// The target directory for the builds.
    pub out: PathBuf,
}

impl Default for TuneOptions {
    fn default() -> TuneOptions {
        TuneOptions {
            count: 10,
            build: None,
            out: PathBuf::from("target/tuned"),
        }
    }
}

/// The step that [`tune`] is starting.
#[derive(Clone, Copy, Debug)]
pub enum TuneStep {
    /// Building a program that writes a profile.
    Instrument,
    /// Sweeping the scenarios with the instrumented program, to collect a profile.
    Profile,
    /// Building the optimized program, and comparing it with the running one.
    Optimize,
}

/// The result of [`tune`].
#[derive(Clone, Debug)]
pub struct Tuned {
    /// The path of the optimized program.
    pub binary: PathBuf,
    /// The optimized program's CPU time divided by the running program's. It is `None` if the two
    /// programs produce different runs, which means that the running program was built from other
    /// sources or settings.
    pub cpu_ratio: Option<f64>,
}

/// Builds an optimized copy of the running program for the scenarios in `paths`.
///
/// The program must have Squall's command line, because its `sweep` command produces the profile.
/// Builds write their output to this process's standard error. Returns `None` if `cancel` is set
/// before the work is done, and fails with [`Error::NonDeterminism`] if optimizing changes a run.
///
/// ```no_run
/// use squall_engine::{Error, Systems, tune::{TuneOptions, tune}};
/// use std::{path::PathBuf, sync::atomic::AtomicBool};
///
/// fn optimized_binary(systems: &Systems) -> Result<Option<PathBuf>, Error> {
///     let options = TuneOptions::default();
///     let cancel = AtomicBool::new(false);
///     let tuned = tune(&["scenarios".into()], &options, systems, &cancel, &|_| {})?;
///     Ok(tuned.map(|tuned| tuned.binary))
/// }
/// ```
pub fn tune(
    paths: &[PathBuf],
    options: &TuneOptions,
    systems: &Systems,
    cancel: &AtomicBool,
    on_step: &(dyn Fn(TuneStep) + Sync),
) -> Result<Option<Tuned>, Error> {
    // Report errors in the input before the slow builds.
    let files = find_files(paths)?;
    if files.is_empty() {
        return Err(TuneError::NoScenarios.into());
    }
    for file in &files {
        load_unmeasured(file, &[], systems)?;
    }
    if options.build.is_none() {
        project::require_sources("tune")?;
    }
    let profdata = find_profdata()?;
    fs::create_dir_all(&options.out).map_err(Error::io(&options.out))?;
    let name = project::program_name();
    let default_build = || format!("{} --bin {name}", Project::current().build);
    let tuner = Tuner {
        paths,
        count: options.count,
        build: options.build.clone().unwrap_or_else(default_build),
        out: fs::canonicalize(&options.out).map_err(Error::io(&options.out))?,
        profdata,
        cancel,
    };
    match tuner.run(on_step) {
        Err(_) if cancel.load(Ordering::Relaxed) => Ok(None),
        result => result.map(Some),
    }
}

/// The settings of one call of [`tune`], with defaults resolved.
struct Tuner<'a> {
    paths: &'a [PathBuf],
    count: u64,
    build: String,
    /// The target directory. It is absolute, because each crate is compiled in its own directory.
    out: PathBuf,
    /// The path of `llvm-profdata`.
    profdata: PathBuf,
    cancel: &'a AtomicBool,
}

/// The parts of the output of `sweep --json` that are used to compare two builds.
#[derive(Deserialize)]
struct SweepSummary {
    records_digest: String,
    scenarios: Vec<ScenarioSummary>,
}

#[derive(Deserialize)]
struct ScenarioSummary {
    cpu_s: Option<f64>,
}

impl SweepSummary {
    fn cpu_s(&self) -> f64 {
        self.scenarios.iter().filter_map(|each| each.cpu_s).sum()
    }
}

impl Tuner<'_> {
    fn run(&self, on_step: &dyn Fn(TuneStep)) -> Result<Tuned, Error> {
        on_step(TuneStep::Instrument);
        let profiles = self.out.join("profiles");
        let flag = format!("-Cprofile-generate={}", profiles.display());
        let instrumented = self.build(&self.out.join("learning"), &flag)?;
        // Macros and build scripts have written profiles during the build.
        if profiles.exists() {
            fs::remove_dir_all(&profiles).map_err(Error::io(&profiles))?;
        }

        on_step(TuneStep::Profile);
        let expected = self.sweep(&instrumented, Some(&profiles))?;
        let profile = self.merge_profiles(&profiles)?;

        on_step(TuneStep::Optimize);
        let binary = self.build(&self.out, &format!("-Cprofile-use={}", profile.display()))?;
        let cpu_ratio = self.compare(&binary, &expected.records_digest)?;
        Ok(Tuned { binary, cpu_ratio })
    }

    /// Builds the program in `target_dir` with an extra rustc flag, and returns the binary's path.
    fn build(&self, target_dir: &Path, flag: &str) -> Result<PathBuf, Error> {
        // `build.rustflags` on the command line adds to the workspace's flags, whereas RUSTFLAGS
        // would replace them.
        let config = format!("build.rustflags=[{}]", serde_json::Value::from(flag));
        let mut child = Command::new("sh")
            .args(["-c", &format!("{} \"$@\"", self.build), "sh"])
            .args(["--config", &config, "--target-dir"])
            .arg(target_dir)
            .stdout(std::io::stderr())
            .process_group(0)
            .spawn()
            .map_err(Error::io(Path::new("sh")))?;
        let status = loop {
            if let Some(status) = child.try_wait().map_err(Error::io(Path::new("sh")))? {
                break status;
            }
            if self.cancel.load(Ordering::Relaxed) {
                _ = kill_process_group(Pid::from_child(&child), Signal::TERM);
            }
            std::thread::park_timeout(POLL_INTERVAL);
        };
        if !status.success() || self.cancel.load(Ordering::Relaxed) {
            return Err(TuneError::BuildFailed(self.build.clone()).into());
        }
        Ok(target_dir.join("release").join(project::program_name()))
    }

    /// Sweeps the scenarios with `program`. An instrumented program writes its raw profiles into
    /// the directory `profiles`.
    fn sweep(&self, program: &Path, profiles: Option<&Path>) -> Result<SweepSummary, Error> {
        let mut command = Command::new(program);
        command
            .arg("sweep")
            .args(self.paths)
            .args(["--count", &self.count.to_string()])
            .args(["--no-regressions", "--recheck", "0%", "--json", "--reports"])
            .arg(self.out.join("reports"));
        if let Some(profiles) = profiles {
            // With `%m`, all processes of one binary add to the same file.
            command.env("LLVM_PROFILE_FILE", profiles.join("%m.profraw"));
        }
        command.process_group(0).stdin(Stdio::null());
        let child = command
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn();
        let child = child.map_err(Error::io(program))?;
        let group = Pid::from_child(&child);
        let output = on_thread(move || Ok(child.wait_with_output()), self.cancel)
            .inspect_err(|_| _ = kill_process_group(group, Signal::KILL))?
            .map_err(Error::io(program))?;
        // The exit code is ignored, because failing runs are just as useful for the profile.
        match serde_json::from_slice(&output.stdout) {
            Ok(summary) => Ok(summary),
            Err(_) => Err(Error::Tool {
                command: format!("{} sweep", program.display()),
                stderr: String::from_utf8_lossy(&output.stderr).trim().to_string(),
            }),
        }
    }

    /// Merges the raw profiles in `dir` into one file, and returns its path.
    fn merge_profiles(&self, dir: &Path) -> Result<PathBuf, Error> {
        if !dir.exists() {
            return Err(TuneError::NoProfile.into());
        }
        let merged = self.out.join("merged.profdata");
        let mut merge = Command::new(&self.profdata);
        merge.args(["merge", "--sparse", "--output"]);
        tool::output(merge.arg(&merged).arg(dir))?;
        // Cargo rebuilds when a profile's name changes, but not when its contents do.
        let hash = Sha256::digest(fs::read(&merged).map_err(Error::io(&merged))?);
        let name = format!("{}.profdata", hex::encode(&hash[..8]));
        let profile = self.out.join(name);
        fs::rename(&merged, &profile).map_err(Error::io(&merged))?;
        Ok(profile)
    }

    /// Returns the CPU time of the `optimized` program divided by that of the running program, or
    /// `None` if the two produce different runs. Fails if the digest of a sweep with `optimized` is
    /// not `expected_digest`.
    fn compare(&self, optimized: &Path, expected_digest: &str) -> Result<Option<f64>, Error> {
        let name = Path::new(project::program_name());
        let current = std::env::current_exe().map_err(Error::io(name))?;
        let mut current_cpu_s = 0.0;
        let mut optimized_cpu_s = 0.0;
        for _ in 0..COMPARISON_ROUNDS {
            let before = self.sweep(&current, None)?;
            let after = self.sweep(optimized, None)?;
            if after.records_digest != expected_digest {
                return Err(Error::NonDeterminism(format!(
                    "{} gives different runs than a build of the same sources without the profile",
                    optimized.display()
                )));
            }
            if before.records_digest != after.records_digest {
                return Ok(None);
            }
            current_cpu_s += before.cpu_s();
            optimized_cpu_s += after.cpu_s();
        }
        Ok(Some(optimized_cpu_s / current_cpu_s))
    }
}

/// Returns the path of `llvm-profdata`, which must match the compiler's version of LLVM.
fn find_profdata() -> Result<PathBuf, Error> {
    if let Some(path) = std::env::var_os("LLVM_PROFDATA") {
        return Ok(path.into());
    }
    let libdir = tool::output(Command::new("rustc").args(["--print", "target-libdir"]))?;
    let path = Path::new(&libdir).with_file_name("bin/llvm-profdata");
    if !path.exists() {
        return Err(TuneError::NoProfdata.into());
    }
    Ok(path)
}
