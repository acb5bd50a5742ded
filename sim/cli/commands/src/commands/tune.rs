//! `squall tune`: this program once more, optimised by a profile of its own runs. A run executes megabytes of code, most of it once in a while;
//! the compiler then puts what is hot together, and inlines it.

use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::Value;
use sha2::{Digest, Sha256};
use squall_engine::{
    Error, Exit, Systems,
    project::{self, Project},
    scenario::{find_files, load},
    supervise::{self, Limits},
};
use std::{
    fs,
    os::unix::process::CommandExt,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::atomic::Ordering,
    time::Duration,
};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Scenarios, or directories of them: what the program will mostly run
    #[arg(required = true)]
    paths: Vec<PathBuf>,
    /// How many seeds of each scenario to learn from
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..))]
    count: u64,
    /// The cargo command that builds the program; `--config` and `--target-dir` are appended [default: a release build of the project here]
    #[arg(long, value_name = "COMMAND")]
    build: Option<String>,
    /// Where it is built: the program is DIR/release/ with its name
    #[arg(long, value_name = "DIR", default_value = "target/tuned")]
    out: PathBuf,
}

/// How often the two programs run in turns, to be compared.
const ROUNDS: usize = 2;

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    // A mistake is told before anything is built.
    let files = find_files(&args.paths)?;
    if files.is_empty() {
        return Err(Error::Usage(
            "nothing is selected: there is no .yaml in there".to_string(),
        ));
    }
    for file in &files {
        load(file, &[], systems)?;
    }
    if args.build.is_none() {
        project::require_sources("tune")?;
    }
    // From now on a signal ends what runs, and then this.
    squall_engine::interrupt::flag();
    tune(args).or_else(|failure| {
        if is_interrupted() {
            Ok(Exit::Interrupted)
        } else {
            Err(failure)
        }
    })
}

fn is_interrupted() -> bool {
    squall_engine::interrupt::flag().load(Ordering::Relaxed)
}

fn tune(args: &Args) -> Result<Exit, Error> {
    let name = project::program_name();
    let build = args
        .build
        .clone()
        .unwrap_or_else(|| format!("{} --bin {name}", Project::current().build));
    let merger = profdata()?;
    fs::create_dir_all(&args.out).map_err(Error::io(&args.out))?;
    // Each crate is compiled in a directory of its own.
    let out = fs::canonicalize(&args.out).map_err(Error::io(&args.out))?;
    let (learning, profiles) = (out.join("learning"), out.join("profiles"));

    eprintln!("1 of 3: building a program that counts what it does");
    cargo(
        &build,
        &learning,
        &format!("-Cprofile-generate={}", profiles.display()),
    )?;
    // What ran while it was built (macros, build scripts) has counted, too.
    if profiles.exists() {
        fs::remove_dir_all(&profiles).map_err(Error::io(&profiles))?;
    }
    eprintln!(
        "2 of 3: learning from {} seeds of each scenario",
        args.count
    );
    let learned = sweep(
        &learning.join("release").join(name),
        args,
        &out,
        Some(&profiles),
    )?;
    if !profiles.exists() {
        let text = "the program did not count what it does: unset RUSTFLAGS, which replaces the flags that `squall tune` gives to cargo";
        return Err(Error::Usage(text.to_string()));
    }
    let merged = out.join("merged.profdata");
    output(
        Command::new(merger)
            .args(["merge", "--sparse", "--output"])
            .arg(&merged)
            .arg(&profiles),
    )?;
    // Cargo builds anew when the name of a profile changes, not when what is in it does.
    let hash = Sha256::digest(fs::read(&merged).map_err(Error::io(&merged))?);
    let name_of_profile: String = hash.iter().take(8).map(|b| format!("{b:02x}")).collect();
    let profile = out.join(name_of_profile).with_extension("profdata");
    fs::rename(&merged, &profile).map_err(Error::io(&merged))?;

    eprintln!("3 of 3: building the program for them");
    cargo(
        &build,
        &out,
        &format!("-Cprofile-use={}", profile.display()),
    )?;
    let tuned = out.join("release").join(name);
    let own = std::env::current_exe().map_err(Error::io(Path::new(name)))?;
    let mut cpu_s = [0.0; 2];
    for _ in 0..ROUNDS {
        let (before, after) = (
            sweep(&own, args, &out, None)?,
            sweep(&tuned, args, &out, None)?,
        );
        if after.digest != learned.digest {
            let text = format!(
                "{} gives other runs than a program that was built from the same sources without its profile",
                tuned.display()
            );
            return Err(Error::NonDeterminism(text));
        }
        if before.digest != after.digest {
            println!(
                "{}\nnot compared: this program is built from other sources, or has other settings",
                tuned.display()
            );
            return Ok(Exit::Ok);
        }
        cpu_s = [cpu_s[0] + before.cpu_s, cpu_s[1] + after.cpu_s];
    }
    println!(
        "{}\nthe same runs in {:.2} times the CPU time",
        tuned.display(),
        cpu_s[1] / cpu_s[0]
    );
    Ok(Exit::Ok)
}

/// What a sweep says of its runs.
struct Swept {
    digest: String,
    cpu_s: f64,
}

fn sweep(program: &Path, args: &Args, out: &Path, profiles: Option<&Path>) -> Result<Swept, Error> {
    let mut command = Command::new(program);
    command
        .arg("sweep")
        .args(&args.paths)
        .arg("--count")
        .arg(args.count.to_string());
    command
        .args(["--no-regressions", "--recheck", "0%", "--json", "--reports"])
        .arg(out.join("reports"));
    if let Some(profiles) = profiles {
        // All processes add to one file for each program.
        command.env("LLVM_PROFILE_FILE", profiles.join("%m.profraw"));
    }
    let no_limits = Limits {
        timeout: Duration::MAX,
        memory: u64::MAX,
    };
    let said = supervise::run(&mut command, no_limits, squall_engine::interrupt::flag())
        .map_err(Error::io(program))?;
    // A violation is a run like others.
    let swept: Option<Value> = serde_json::from_str(&said.stdout)
        .ok()
        .filter(|_| !is_interrupted());
    let read = |swept: Value| {
        let cpu_s = swept["scenarios"]
            .as_array()?
            .iter()
            .filter_map(|scenario| scenario["cpu_s"].as_f64())
            .sum();
        Some(Swept {
            digest: swept["records_digest"].as_str()?.to_string(),
            cpu_s,
        })
    };
    let failed = || {
        Error::Usage(format!(
            "{} sweep: {}",
            program.display(),
            said.stderr.trim()
        ))
    };
    swept.and_then(read).ok_or_else(failed)
}

/// Builds into a directory, with one more flag of rustc.
fn cargo(build: &str, target: &Path, flag: &str) -> Result<(), Error> {
    // `build.rustflags` on the command line adds to those of the workspace; RUSTFLAGS would replace them.
    let flags = format!("build.rustflags=[{}]", Value::from(flag));
    let mut building = Command::new("sh")
        .args([
            "-c",
            &format!("{build} \"$@\""),
            "sh",
            "--config",
            &flags,
            "--target-dir",
        ])
        .arg(target)
        .stdout(Stdio::from(std::io::stderr()))
        .process_group(0)
        .spawn()
        .map_err(Error::io(Path::new("sh")))?;
    let status = loop {
        if let Some(status) = building.try_wait().map_err(Error::io(Path::new("sh")))? {
            break status;
        }
        if is_interrupted() {
            _ = kill_process_group(Pid::from_child(&building), Signal::TERM);
        }
        std::thread::park_timeout(Duration::from_millis(50));
    };
    if status.success() && !is_interrupted() {
        Ok(())
    } else {
        Err(Error::Usage(format!("`{build}` failed: see above")))
    }
}

/// Returns the path of `llvm-profdata`, which must match the compiler's version of LLVM.
fn profdata() -> Result<PathBuf, Error> {
    if let Some(tool) = std::env::var_os("LLVM_PROFDATA") {
        return Ok(tool.into());
    }
    let libraries = PathBuf::from(output(
        Command::new("rustc").args(["--print", "target-libdir"]),
    )?);
    let tool = libraries.with_file_name("bin").join("llvm-profdata");
    let text = "llvm-profdata was not found. Run `rustup component add llvm-tools`, or set LLVM_PROFDATA to its path";
    if tool.exists() {
        Ok(tool)
    } else {
        Err(Error::Usage(text.to_string()))
    }
}

fn output(command: &mut Command) -> Result<String, Error> {
    let name = command.get_program().to_owned();
    let out = command.output().map_err(Error::io(Path::new(&name)))?;
    match out.status.success() {
        true => Ok(String::from_utf8_lossy(&out.stdout).trim().to_string()),
        false => Err(Error::Usage(format!(
            "{}: {}",
            name.display(),
            String::from_utf8_lossy(&out.stderr).trim()
        ))),
    }
}
