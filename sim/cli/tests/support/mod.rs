//! Helpers for running the binary and for building scenarios.

#![allow(dead_code, reason = "each test module uses only some of the helpers")]

pub mod source;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub mod test_image;

use squall_run::{Pack, service};
use squall_scenario::{Diagnostics, Scenario, Vocabulary};
use std::{
    path::{Path, PathBuf},
    process::{Command, Output},
    sync::{Arc, Mutex},
};

/// Returns the top directory of the repository.
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../..")
        .canonicalize()
        .unwrap()
}

/// Returns whether `dir` holds Cargo's output, as opposed to a module named `target`.
pub fn is_build_output(dir: &Path) -> bool {
    dir.ends_with("target") && dir.with_file_name("Cargo.toml").is_file()
}

/// Lists the files below `dir`, sorted. It skips symbolic links and build output.
pub fn files_below(dir: &Path) -> Vec<PathBuf> {
    let (mut found, mut todo) = (Vec::new(), vec![dir.to_path_buf()]);
    while let Some(dir) = todo.pop() {
        for entry in std::fs::read_dir(&dir).unwrap_or_else(|e| panic!("{}: {e}", dir.display())) {
            let entry = entry.unwrap();
            let kind = entry.file_type().unwrap();
            if kind.is_file() {
                found.push(entry.path());
            } else if kind.is_dir() && !is_build_output(&entry.path()) {
                todo.push(entry.path());
            }
        }
    }
    found.sort();
    found
}

/// Applies `work` to every item, on all cores. The results are in no particular order.
pub fn in_parallel<T: Send, R: Send>(
    items: impl IntoIterator<Item = T>,
    work: impl Fn(T) -> R + Sync,
) -> Vec<R> {
    let queue = Mutex::new(items.into_iter().collect::<Vec<_>>());
    let worker = || {
        std::iter::from_fn(|| queue.lock().unwrap().pop())
            .map(&work)
            .collect::<Vec<R>>()
    };
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        let workers: Vec<_> = (0..cores).map(|_| scope.spawn(worker)).collect();
        workers
            .into_iter()
            .flat_map(|worker| {
                worker
                    .join()
                    .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
            })
            .collect()
    })
}

/// The built-in systems.
pub const PACKS: [&dyn Pack; 4] = [
    &squall_etcd::Etcd,
    &squall_primary_backup::PrimaryBackup,
    &squall_primary_backup::PrimaryBackupKv,
    &squall_generic::Generic,
];

/// Parses a scenario for one of the built-in systems.
pub fn parse(name: &str, text: &str) -> Result<Scenario, Diagnostics> {
    let services = PACKS.map(|pack| Arc::new(service(pack))).to_vec();
    squall_scenario::parse_with_profiles(name, text, &Vocabulary { services }, &|service| {
        let pack = PACKS.iter().find(|pack| pack.name() == service.name);
        pack.unwrap().profile()
    })
}

/// Returns the `squall` that was built with the tests.
pub fn binary() -> &'static Path {
    Path::new(env!("CARGO_BIN_EXE_squall"))
}

/// Returns the path of a program of another package, such as `squall-node`. Tests in the release
/// profile use its debug build, because its features would need a second release build.
pub fn other_program(name: &str) -> PathBuf {
    let dir = binary().parent().unwrap();
    let path = if dir.ends_with("release") {
        dir.with_file_name("debug").join(name)
    } else {
        dir.join(name)
    };
    assert!(
        path.is_file(),
        "{} is missing: `cargo test --workspace` builds it",
        path.display()
    );
    path
}

/// Returns the path of the `misbehaving` example, and builds it if it is missing. Plain `cargo
/// test` builds examples, but `cargo test --test NAME` does not.
pub fn misbehaving() -> PathBuf {
    let built = binary().parent().unwrap().join("examples/misbehaving");
    if !built.exists() {
        let cargo = std::env::var("CARGO").unwrap_or_else(|_| "cargo".into());
        let profile = binary()
            .parent()
            .and_then(Path::file_name)
            .unwrap()
            .to_string_lossy();
        let mut building = Command::new(cargo);
        building
            .args(["build", "--locked", "--example", "misbehaving"])
            .args((profile != "debug").then(|| format!("--profile={profile}")))
            .current_dir(env!("CARGO_MANIFEST_DIR"));
        assert!(building.status().unwrap().success());
    }
    built
}

pub fn scenarios() -> PathBuf {
    root().join("scenarios")
}

/// Returns the path of a file in the repository's `scenarios` directory.
pub fn scenario(name: &str) -> String {
    scenarios().join(name).display().to_string()
}

pub fn squall(dir: &Path, args: &[&str]) -> Output {
    run(binary(), dir, args)
}

pub fn run(binary: &Path, dir: &Path, args: &[&str]) -> Output {
    let mut command = command(binary);
    if binary == self::binary() {
        // Printed commands then start with `squall`, as they do for an installed program.
        std::os::unix::process::CommandExt::arg0(&mut command, "squall");
    }
    command.args(args).current_dir(dir).output().unwrap()
}

/// Returns a command in which Squall has the defaults that users get, and a cache outside the home
/// directory. A costly test opts out with a flag, such as `--cause-share 0%`.
pub fn command(program: impl AsRef<std::ffi::OsStr>) -> Command {
    let mut command = Command::new(program);
    command.env("XDG_CACHE_HOME", env!("CARGO_TARGET_TMPDIR"));
    command
        .env_remove("SQUALL_CAUSES")
        .env_remove("SQUALL_CACHE");
    // On GitHub Actions, these variables would change the output.
    command
        .env_remove("GITHUB_ACTIONS")
        .env_remove("GITHUB_STEP_SUMMARY");
    command
}

pub fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

/// Asserts that a command exited with `code`, and returns its standard output.
pub fn expect_exit(output: &Output, code: i32) -> String {
    let (out, err) = (text(&output.stdout), text(&output.stderr));
    assert_eq!(output.status.code(), Some(code), "{out}\n{err}");
    out
}

/// Returns the commands that the output of `-h` lists, apart from `help`.
pub fn commands_in(help: &str) -> Vec<&str> {
    let lines = help.lines().take_while(|line| *line != "Options:");
    lines
        .filter_map(|line| line.strip_prefix("  ")?.split(' ').next())
        .filter(|name| name.starts_with(char::is_lowercase) && *name != "help")
        .collect()
}

/// Returns a scenario that passes quickly. `extra` is appended to it.
pub fn quick(name: &str, extra: &str) -> String {
    format!(
        "format: 1\nname: {name}\nsystem: primary-backup\ncluster: {{ nodes: 3 }}\n\
         workloads: [ tickets: {{ clients: 2, think: 50ms }} ]\n\
         duration: 500ms\nliveness: {{ within: 2s }}\n{extra}"
    )
}

/// Returns a small scenario for the tutorial's broken store, which fails the `tickets` checker.
/// `extra` is appended after the scenario's list of faults.
pub fn broken_store(name: &str, extra: &str) -> String {
    format!(
        "format: 1\nname: {name}\nsystem: primary-backup\n\
         cluster: {{ nodes: 2, network: {{ latency: 1ms..5ms }} }}\n\
         workloads: [ tickets: {{ clients: 2, think: 100ms }} ]\nclients: {{ sticky: each }}\n\
         duration: 2500ms\nliveness: {{ within: 2s }}\n\
         checkers: [tickets]\nfaults:\n  - {{ at: 500ms, partition: {{ isolate: n1, links: all, \
         for: 2s }} }}\n{extra}"
    )
}

/// Writes `first.yaml`, a short version of scenarios/smoke/first.yaml: five nodes, with a partition
/// from 1 s to 2 s.
pub fn write_short_first(dir: &Path) {
    let source = "format: 1\nname: first\ncluster: { nodes: 5 }\n\
         workloads: [ register: { clients: 3, keys: 3, think: 20ms } ]\n\
         duration: 2s\nfaults: [ { at: 1s, partition: { isolate: one, for: 1s } } ]\n";
    std::fs::write(dir.join("first.yaml"), source).unwrap();
}
