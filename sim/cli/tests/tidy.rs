//! Checks the structure of the workspace: dependencies between crates, the code that each crate may
//! contain, and required documentation.

use crate::support::{
    self, root,
    source::{SOURCES, is_comment, rust_files},
};
use squall_run::Pack;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
    process::Command,
    sync::LazyLock,
};

/// The layer of each crate. A crate may depend only on crates in lower layers.
const LAYERS: &[(&str, i32)] = &[
    ("xtask", 11),
    ("squall-tests", 11),
    ("squall", 10),
    ("squall-harness", 9),
    ("squall-commands", 8),
    ("squall-binary", 7),
    ("squall-bench", 6),
    ("squall-system-file", 6),
    ("squall-etcd", 5),
    ("squall-primary-backup", 5),
    ("squall-engine", 4),
    ("squall-generic", 4),
    ("squall-client", 4),
    ("squall-etcd-model", 4),
    ("squall-server", 4),
    ("squall-compose", 3),
    ("squall-host", 3),
    ("squall-supervisor", 3),
    ("squall-run", 3),
    ("squall-report", 3),
    ("squall-machine", 2),
    ("squall-scenario", 2),
    ("squall-cluster", 2),
    ("squall-effect", 1),
    ("squall-judge", 1),
    ("squall-rpc", 1),
    ("squall-wire", 1),
    ("squall-allocator", 0),
    ("squall-history", 0),
    ("squall-image", 0),
    ("squall-init", 0),
    ("squall-input", -1),
    ("squall-linear", 0),
    ("squall-env", 0),
    ("squall-build", -1),
    ("squall-collections", -1),
];

/// The output of `cargo metadata`. It is resolved with the flags of .cargo/config.toml, so
/// `cfg(madsim)` dependencies are included.
pub(crate) static METADATA: LazyLock<serde_json::Value> = LazyLock::new(metadata);

fn metadata() -> serde_json::Value {
    let cargo = std::env::var("CARGO").unwrap_or_else(|_| "cargo".into());
    // Restrict the graph to the host platform, because other platforms' crates are not available
    // offline.
    let rustc = Command::new(std::env::var("RUSTC").unwrap_or_else(|_| "rustc".into()))
        .arg("-vV")
        .output()
        .unwrap();
    let version = String::from_utf8(rustc.stdout).unwrap();
    let host = version
        .lines()
        .find_map(|l| l.strip_prefix("host: "))
        .unwrap();
    let args = [
        "metadata",
        "--format-version",
        "1",
        "--offline",
        "--locked",
        "--filter-platform",
        host,
    ];
    let out = Command::new(cargo)
        .args(args)
        .current_dir(root())
        .output()
        .unwrap();
    assert!(
        out.status.success(),
        "{}",
        String::from_utf8_lossy(&out.stderr)
    );
    serde_json::from_slice(&out.stdout).unwrap()
}

/// Returns two maps keyed by package id: one to the package's normal and build dependencies, and
/// one to its name.
fn graph(
    metadata: &serde_json::Value,
) -> (BTreeMap<String, Vec<String>>, BTreeMap<String, String>) {
    let (mut edges, mut names) = (BTreeMap::new(), BTreeMap::new());
    for package in metadata["packages"].as_array().unwrap() {
        names.insert(
            package["id"].as_str().unwrap().to_string(),
            package["name"].as_str().unwrap().to_string(),
        );
    }
    for node in metadata["resolve"]["nodes"].as_array().unwrap() {
        let deps = node["deps"].as_array().unwrap().iter().filter(|d| {
            d["dep_kinds"]
                .as_array()
                .unwrap()
                .iter()
                .any(|k| k["kind"] != "dev")
        });
        edges.insert(
            node["id"].as_str().unwrap().to_string(),
            deps.map(|d| d["pkg"].as_str().unwrap().to_string())
                .collect(),
        );
    }
    (edges, names)
}

fn reachable(
    edges: &BTreeMap<String, Vec<String>>,
    names: &BTreeMap<String, String>,
    from: &str,
) -> BTreeSet<String> {
    let start = names
        .iter()
        .find(|(_, name)| *name == from)
        .unwrap_or_else(|| panic!("no package {from}"))
        .0;
    let (mut seen, mut todo) = (BTreeSet::new(), vec![start.clone()]);
    while let Some(id) = todo.pop() {
        if seen.insert(id.clone()) {
            todo.extend(edges[&id].iter().cloned());
        }
    }
    seen.iter().map(|id| names[id].clone()).collect()
}

#[test]
fn crates_depend_only_on_lower_layers() {
    let (edges, names) = graph(&METADATA);
    let layer: BTreeMap<&str, i32> = LAYERS.iter().copied().collect();
    for (id, deps) in &edges {
        let Some(from) = layer.get(names[id].as_str()) else {
            continue;
        };
        for dep in deps {
            if let Some(to) = layer.get(names[dep].as_str()) {
                assert!(
                    to < from,
                    "{} (layer {from}) depends on {} (layer {to})",
                    names[id],
                    names[dep]
                );
            }
        }
    }
    let members: BTreeSet<&str> = METADATA["workspace_members"]
        .as_array()
        .unwrap()
        .iter()
        .map(|id| names[id.as_str().unwrap()].as_str())
        .collect();
    assert_eq!(
        members,
        layer.keys().copied().collect(),
        "LAYERS must list exactly the members of the workspace"
    );
    for conditional in ["squall", "squall-harness"] {
        let dependencies = reachable(&edges, &names, conditional);
        assert!(
            dependencies.contains("squall-run"),
            "the graph lacks the `cfg(madsim)` dependencies of {conditional}"
        );
    }
}

#[test]
fn forbidden_dependencies_are_absent() {
    let (edges, names) = graph(&METADATA);
    let dependencies_of = |package: &str| reachable(&edges, &names, package);
    for (package, forbidden) in [
        ("squall-server", "madsim"),
        ("squall-cluster", "madsim"),
        ("squall-cluster", "squall-run"),
        ("squall-machine", "squall-scenario"),
        ("squall-machine", "tonic"),
        ("squall-effect", "squall-scenario"),
        ("squall-cluster", "squall-scenario"),
        ("squall-cluster", "squall-history"),
        ("squall-rpc", "madsim"),
        ("squall-rpc", "squall-history"),
        ("squall-judge", "tonic"),
        ("squall-judge", "madsim"),
        ("squall-judge", "squall-scenario"),
        ("squall-scenario", "madsim"),
        ("squall-scenario", "tonic"),
        ("squall-report", "squall-run"),
        ("squall-report", "madsim"),
        ("squall-history", "tokio"),
        ("squall-run", "tonic"),
        ("squall-run", "openraft"),
        ("squall-scenario", "tokio"),
        ("squall-etcd-model", "tonic"),
        ("squall-etcd-model", "madsim"),
    ] {
        assert!(
            names.values().any(|name| name == forbidden),
            "there is no package {forbidden}, so this rule checks nothing"
        );
        assert!(
            !dependencies_of(package).contains(forbidden),
            "{package} must not depend on {forbidden}"
        );
    }
    assert!(
        dependencies_of("squall-machine").contains("madsim"),
        "the search does not find madsim among the dependencies of squall-machine"
    );
}

#[test]
fn the_engine_depends_on_no_terminal_crate_and_no_pack() {
    let packages = METADATA["packages"].as_array().unwrap();
    let packs_dir = root().join("sim/packs");
    let packs: Vec<&str> = packages
        .iter()
        .filter(|package| {
            Path::new(package["manifest_path"].as_str().unwrap()).starts_with(&packs_dir)
        })
        .map(|package| package["name"].as_str().unwrap())
        .collect();
    assert!(
        packs.contains(&"squall-etcd"),
        "the search misses packs: {packs:?}"
    );
    // The manifest, unlike the resolved graph, also lists optional dependencies that are disabled.
    let engine = packages
        .iter()
        .find(|package| package["name"] == "squall-engine")
        .unwrap();
    let direct: Vec<&str> = engine["dependencies"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|dependency| dependency["kind"] != "dev")
        .map(|dependency| dependency["name"].as_str().unwrap())
        .collect();
    assert!(direct.contains(&"squall-run"), "{direct:?}");
    for forbidden in ["clap", "console", "indicatif"].iter().chain(&packs) {
        assert!(
            !direct.contains(forbidden),
            "squall-engine must not depend on {forbidden}"
        );
    }
}

/// The engine's files that may use standard output and standard error, each with the reason. Even
/// these may not use the printing macros.
const MAY_USE_STANDARD_STREAMS: &[(&str, &str)] = &[
    (
        "tools/bisect.rs",
        "redirects the output of a build to stderr",
    ),
    ("tools/tune.rs", "redirects the output of a build to stderr"),
    ("lab/executor/entry.rs", "reports a worker's error"),
    ("lab/executor/worker.rs", "passes on a worker's output"),
];

#[test]
fn the_engine_does_not_print() {
    let prints = |code: &str| {
        ["print!(", "println!(", "dbg!("]
            .iter()
            .any(|call| code.contains(call))
    };
    let mut stream_users = BTreeSet::new();
    for (name, source) in SOURCES.iter() {
        let Some(name) = name.strip_prefix("sim/engine/src/") else {
            continue;
        };
        let code = source.code();
        assert!(
            !prints(&code),
            "{name} prints: return a value or report an event instead"
        );
        if code.contains("stdout()") || code.contains("stderr()") {
            stream_users.insert(name);
        }
    }
    let allowed = MAY_USE_STANDARD_STREAMS.iter().map(|(name, _)| *name);
    assert_eq!(
        stream_users,
        allowed.collect(),
        "MAY_USE_STANDARD_STREAMS must list exactly the files that use stdout or stderr"
    );
}

#[test]
fn only_the_lab_starts_or_clones_a_run() {
    let starts_run = |path: &[String]| {
        path[0] == "squall_run"
            && path
                .last()
                .is_some_and(|it| it == "run" || it == "*" || it.starts_with("run_"))
    };
    let mut users = BTreeSet::new();
    for (name, source) in SOURCES.iter() {
        let code = source.code();
        // Every clone continues a `Branch`.
        let clones = ["Branch::new", ".checkpoint()", ".snapshot()"]
            .iter()
            .any(|it| code.contains(it));
        if clones
            || source
                .paths
                .iter()
                .chain(source.imports.values())
                .any(|it| starts_run(it))
        {
            users.extend(name.strip_prefix("sim/engine/src/"));
        }
    }
    assert!(
        users.contains("lab/simulate.rs"),
        "the search finds nothing"
    );
    users.retain(|it| !it.starts_with("lab/"));
    assert!(users.is_empty(), "use `lab::simulate` in {users:?}");
}

/// The crates whose code writes the files of users.
const WRITING_CRATES: &[&str] = &[
    "sim/bench/",
    "sim/cli/",
    "sim/engine/",
    "sim/harness/",
    "sim/init/src/",
    "sim/packs/",
    "sim/report/",
    "sim/scenario/",
];

/// The files that write without `squall_input::atomic`: the number of places, and the reason.
const MAY_WRITE_DIRECTLY: &[(&str, usize, &str)] = &[
    ("engine/src/artifacts/writer.rs", 6, "a staging directory"),
    ("engine/src/tools/bisect.rs", 1, "temporary files"),
    ("packs/binary/src/omitted_secrets.rs", 1, "temporary files"),
    ("engine/src/bundle.rs", 1, "a temporary file"),
    ("engine/src/bundle/unpack.rs", 1, "temporary files"),
    ("engine/src/history.rs", 1, "a staging directory"),
    ("engine/src/search/merge.rs", 1, "a new report directory"),
    (
        "engine/src/search/merge/copy.rs",
        2,
        "a new report directory",
    ),
    ("engine/src/replay/file_tree.rs", 1, "a new directory"),
    ("engine/src/run/recording.rs", 1, "a staging directory"),
    (
        "engine/src/tools/score/store.rs",
        1,
        "readers skip a torn line",
    ),
    (
        "engine/src/search/sweep/runner/resume.rs",
        1,
        "readers skip a torn line",
    ),
    (
        "engine/src/search/sweep/records.rs",
        1,
        "readers skip a torn line",
    ),
    (
        "engine/src/search/test_command/toolchain.rs",
        1,
        "a temporary file",
    ),
    ("harness/src/test/worker.rs", 2, "temporary files"),
];

#[test]
fn the_files_of_users_are_written_atomically() {
    let calls = [
        "fs::write(",
        "fs::copy(",
        "File::create",
        "File::options(",
        "OpenOptions::new(",
    ];
    let writes =
        |line: &&str| calls.iter().any(|it| line.contains(it)) && !line.contains("\"/proc/");
    let is_checked = |name: &str| WRITING_CRATES.iter().any(|dir| name.starts_with(dir));
    let found = SOURCES
        .iter()
        .filter(|(name, _)| is_checked(name))
        .map(|(name, source)| {
            (
                &name["sim/".len()..],
                source.code().lines().filter(writes).count(),
            )
        })
        .filter(|(_, count)| *count > 0);
    let allowed = MAY_WRITE_DIRECTLY.iter().map(|it| (it.0, it.1));
    assert_eq!(
        BTreeMap::from_iter(found),
        BTreeMap::from_iter(allowed),
        "write with `squall_input::atomic`, or give the reason in MAY_WRITE_DIRECTLY"
    );
}

#[test]
fn only_the_machine_uses_madsim() {
    let machine = root().join("sim/machine");
    let uses_madsim = |path: &PathBuf| {
        fs::read_to_string(path).unwrap().lines().any(|line| {
            line.contains("madsim::") || !is_comment(line) && line.contains("use madsim")
        })
    };
    let users = rust_files()
        .into_iter()
        .filter(|path| !path.ends_with("tests/tidy.rs"))
        .filter(uses_madsim);
    let (inside, outside): (Vec<_>, Vec<_>) = users.partition(|path| path.starts_with(&machine));
    assert!(
        !inside.is_empty(),
        "the search does not find madsim in sim/machine"
    );
    assert!(
        outside.is_empty(),
        "only sim/machine may use madsim: {outside:?}"
    );
}

#[test]
fn every_job_is_listed_for_other_processes() {
    let list = &SOURCES["sim/engine/src/lab/jobs.rs"].text;
    let lines = SOURCES.values().flat_map(|it| it.text.lines());
    let jobs = lines.filter_map(|it| it.strip_prefix("impl Job for ")?.split(' ').next());
    let (listed, missing): (Vec<_>, Vec<_>) =
        jobs.partition(|job| list.contains(&format!("entry::<{job}>()")));
    assert!(!listed.is_empty() && missing.is_empty(), "{missing:?}");
}

#[test]
fn yaml_has_one_reader() {
    let reads = |code: &str| code.contains("saphyr_parser::") || code.contains("serde_yaml::from_");
    let readers = SOURCES.iter().filter(|(_, source)| reads(&source.text));
    let readers: Vec<&String> = readers.map(|(name, _)| name).collect();
    assert_eq!(
        readers,
        ["sim/scenario/src/yaml/tree.rs"],
        "exactly one file parses YAML"
    );
}

#[test]
fn every_source_file_starts_with_a_summary() {
    for path in rust_files() {
        let source = fs::read_to_string(&path).unwrap();
        let summary = source
            .lines()
            .next()
            .and_then(|line| line.strip_prefix("//!"));
        assert!(
            summary.is_some_and(|text| !text.trim().is_empty()),
            "{} does not begin with a //! summary",
            path.display()
        );
    }
}

/// Returns whether `line` deprecates an item, or declares a module `compat` or `internal`.
fn keeps_old_or_hidden_names(line: &str) -> bool {
    let code = line.trim_start();
    let words = code.split(|c: char| !c.is_alphanumeric() && c != '_');
    let mut words = words.filter(|word| !word.is_empty());
    if code.starts_with("#[") || code.starts_with("#![") {
        let mut outside_strings = code.split('"').step_by(2);
        return outside_strings.any(|part| part.contains("deprecated"));
    }
    let is_module = code.starts_with("mod ") || code.starts_with("pub");
    let name = words.find(|word| *word == "mod").and_then(|_| words.next());
    is_module && matches!(name, Some("compat" | "internal"))
}

#[test]
fn old_and_hidden_names_are_detected() {
    for (line, expected) in [
        ("#[deprecated]", true),
        ("    #[deprecated(note = \"renamed\")]", true),
        ("#[cfg_attr(unix, deprecated)]", true),
        ("#![allow(deprecated)]", true),
        ("mod compat;", true),
        ("pub(crate) mod internal {", true),
        ("#[error(\"this is deprecated\")]", false),
        ("mod internals;", false),
        ("// mod compat;", false),
    ] {
        assert_eq!(keeps_old_or_hidden_names(line), expected, "{line}");
    }
}

/// The protobuf package `squall.internal` is a name on the wire, and generated code refers to its
/// module by that name.
#[test]
fn nothing_is_deprecated_and_no_module_is_named_compat_or_internal() {
    let mut found = Vec::new();
    for path in rust_files() {
        let source = fs::read_to_string(&path).unwrap();
        let following = source.lines().skip(1).chain([""]);
        let lines = (source.lines().zip(following))
            .filter(|(_, next)| !next.contains("generated/squall.internal.rs"))
            .map(|(line, _)| line)
            .filter(|line| keeps_old_or_hidden_names(line));
        found.extend(lines.map(|line| format!("{}: {}", path.display(), line.trim())));
    }
    assert!(
        found.is_empty(),
        "give each item one name and one path: {found:#?}"
    );
}

/// Words that are specific to one service, such as etcd, and that service-independent code must not
/// use. `lock` is not listed, because it also applies to mutexes.
const SERVICE_WORDS: &[&str] = &[
    "etcd",
    "lease",
    "leases",
    "watch",
    "watches",
    "revision",
    "revisions",
    "raft",
];

/// The service-independent files whose code may nevertheless use [`SERVICE_WORDS`], each with the
/// reason.
const MAY_NAME_A_SERVICE: &[(&str, &str)] = &[
    ("sim/cli/src/main.rs", "registers the built-in packs"),
    (
        "sim/supervisor/src/linux/calls/table.rs",
        "names the system calls of inotify",
    ),
    (
        "sim/wire/src/statement/commands.rs",
        "names the commands of Redis",
    ),
    (
        "sim/supervisor/src/linux/debugger/stepping.rs",
        "uses gdbstub's `WatchKind`",
    ),
    (
        "sim/supervisor/src/linux/debugger/target.rs",
        "uses gdbstub's `WatchKind`",
    ),
    (
        "sim/cli/commands/src/commands/check.rs",
        "checks the records of etcd's robustness tests",
    ),
    (
        "sim/system-file/src/protocols.rs",
        "registers the protocol `etcd`",
    ),
    (
        "sim/scenario/fuzz/src/main.rs",
        "fuzzes the language with a real pack",
    ),
    (
        "sim/packs/primary-backup/src/kv.rs",
        "reuses the etcd model's register workload and checkers",
    ),
    (
        "sim/history/src/entry.rs",
        "stores a position as `revision`",
    ),
    (
        "sim/history/src/observe.rs",
        "stores a position as `revision`",
    ),
    (
        "sim/effect/src/admin.rs",
        "describes admin requests as histories record them",
    ),
    ("sim/judge/src/stored.rs", "translates stored fingerprints"),
    (
        "sim/report/src/cause/stored.rs",
        "keeps stored causes valid",
    ),
    ("sim/report/src/record.rs", "ranks checkers by name"),
    ("sim/report/src/bugs/rules.rs", "ranks checkers by name"),
];

/// The service-independent files that may use [`SERVICE_WORDS`] in comments only, as examples or as
/// ordinary words.
const COMMENTS_MAY_NAME_A_SERVICE: &[&str] = &[
    "sim/cli/src/lib.rs",
    "sim/effect/src/budget.rs",
    "sim/engine/src/run/monitor.rs",
    "sim/packs/binary/src/lib.rs",
    "sim/run/src/faults/firing.rs",
    "sim/run/src/pack.rs",
    "sim/run/src/service_events.rs",
    "sim/scenario/src/faults/admin.rs",
    "sim/scenario/src/faults/members.rs",
    "sim/scenario/src/model/cluster.rs",
];

/// The directories of code that is written for one service.
const SERVICE_DIRS: &[&str] = &[
    "cluster-under-test/",
    "sim/packs/etcd/",
    "sim/examples/",
    "sim/xtask/src/bin/floor/",
];

fn names_a_service(line: &str) -> bool {
    // Split camel case, so that `LeaseOp` matches `lease`.
    let (mut apart, mut previous) = (String::new(), ' ');
    for c in line.chars() {
        if c.is_ascii_uppercase() && !previous.is_ascii_uppercase() {
            apart.push(' ');
        }
        apart.push(c.to_ascii_lowercase());
        previous = c;
    }
    let mut words = apart.split(|c: char| !c.is_ascii_alphanumeric());
    !line.contains("sync::watch")
        && words.any(|word| SERVICE_WORDS.contains(&word) || word.starts_with("etcd"))
}

#[test]
fn generic_crates_name_no_service() {
    assert!(names_a_service("NewLeaseOp") && names_a_service("ETCD_PORT"));
    assert!(!names_a_service("release(watchdog)"));
    let mut unused: BTreeSet<&str> = MAY_NAME_A_SERVICE.iter().map(|(name, _)| *name).collect();
    unused.extend(COMMENTS_MAY_NAME_A_SERVICE);
    let mut found = Vec::new();
    for (name, source) in SOURCES.iter() {
        if SERVICE_DIRS.iter().any(|dir| name.starts_with(dir)) {
            continue;
        }
        for line in source.text.lines().filter(|line| names_a_service(line)) {
            let allowed = MAY_NAME_A_SERVICE.iter().any(|(file, _)| file == name)
                || is_comment(line) && COMMENTS_MAY_NAME_A_SERVICE.contains(&name.as_str());
            if !allowed {
                found.push(format!("{name}: {}", line.trim()));
            }
            unused.remove(name.as_str());
        }
    }
    assert!(
        found.is_empty(),
        "only a service's own pack may name it: {found:#?}"
    );
    assert!(
        unused.is_empty(),
        "these files name no service; remove their exemptions: {unused:?}"
    );
}

/// The files that may match on text, because no typed value can reach them.
const MAY_MATCH_MESSAGES: &[&str] = &[
    // These read the output of other programs: libtest, Jepsen, git, supervised binaries or a server.
    "sim/harness/src/test/worker.rs",
    "sim/input/src/secrets/search.rs",
    "sim/linear/src/formats/text_log.rs",
    "sim/packs/binary/src/clients/command_host.rs",
    "sim/packs/binary/src/output/caught_panic.rs",
    "sim/packs/binary/src/output/dead_thread.rs",
    "sim/packs/binary/src/output/exception.rs",
    "sim/packs/binary/src/output/assertion.rs",
    "sim/packs/binary/src/output/summary.rs",
    "sim/packs/binary/src/output/root_cause.rs",
    "sim/packs/binary/src/output/sanitizer.rs",
    "sim/packs/binary/src/output/test_results/go.rs",
    "sim/packs/binary/src/output/test_results/libtest.rs",
    "sim/packs/binary/src/output/test_results/tap.rs",
    "sim/report/src/bugs/printed.rs",
    "sim/report/src/test_failure.rs",
    "sim/packs/etcd/src/client/wait_queue.rs",
    "sim/packs/etcd/src/client/watch.rs",
    // These read text that is part of a stored file's format.
    "sim/engine/src/guard/keep.rs",
    "sim/engine/src/reference.rs",
    "sim/engine/src/guard/regression/header.rs",
    "sim/history/src/stored/prose.rs",
    "sim/init/src/existing.rs",
    "sim/supervisor/src/linux/fs/outside/inputs.rs",
    // This reads the stored state of an input, which is part of a versioned format.
    "sim/engine/src/inputs/changes.rs",
    // This fills in a placeholder of its own messages, and decides nothing.
    "sim/scenario/src/yaml/decode.rs",
];

/// The code that can precede a text which is searched for or compared with.
const COMPARISONS: &[&str] = &[
    "contains(",
    ".find(",
    "split_once(",
    "starts_with(",
    "ends_with(",
    "strip_prefix(",
    "strip_suffix(",
    "matches(",
    "==",
    "!=",
];

/// Returns the text at the start of `code`: a literal, a format string or one of the `constants`.
fn leading_text<'a>(code: &'a str, constants: &[&'a (String, String)]) -> Option<&'a str> {
    let wrappers = ["Some(", "&", "format!(", ""];
    let code = wrappers.iter().fold(code, |code, wrapper| {
        code.trim_start().trim_start_matches(wrapper)
    });
    if let Some(literal) = code.strip_prefix('"') {
        return literal.split('"').next();
    }
    let mut paths = code.split(|c: char| !c.is_alphanumeric() && !"_:".contains(c));
    let name = paths.next()?.rsplit(':').next()?;
    let (_, text) = constants.iter().find(|(constant, _)| constant == name)?;
    Some(text)
}

/// Returns the texts of several words that `code` matches other text against.
fn matched_messages<'a>(code: &'a str, constants: &[&'a (String, String)]) -> Vec<&'a str> {
    let is_word = |word: &&str| word.chars().filter(|c| c.is_alphabetic()).count() > 1;
    let is_arm = |line: &&str| line.contains("\" =>") || line.contains("\") =>");
    COMPARISONS
        .iter()
        .flat_map(|comparison| code.split(comparison).skip(1))
        .chain(code.lines().filter(is_arm))
        .filter_map(|operand| leading_text(operand, constants))
        .filter(|text| text.split(' ').filter(is_word).count() > 1)
        .collect()
}

#[test]
fn matching_on_a_message_is_detected() {
    let constant = ("UNSENT".to_string(), "not sent".to_string());
    for code in [
        "why.contains(\"not sent\") && name == \"a b\"",
        "why.ends_with(\n    &format!(\"not sent\"))",
        "why.starts_with(UNSENT)",
        "why == Some(errors::UNSENT)",
        "    \"not sent\" => 1,",
    ] {
        assert_eq!(matched_messages(code, &[&constant]), ["not sent"], "{code}");
    }
}

#[test]
fn no_crate_matches_on_message_text() {
    let mut found = BTreeMap::new();
    for (name, source) in SOURCES.iter().filter(|(name, _)| name.starts_with("sim/")) {
        // A file's own constants take precedence over others with the same name.
        let all = SOURCES.values().flat_map(|source| &source.strings);
        let constants: Vec<_> = source.strings.iter().chain(all).collect();
        let messages = matched_messages(&source.code(), &constants).join(" | ");
        if !messages.is_empty() {
            found.insert(name.as_str(), messages);
        }
    }
    let exempt = MAY_MATCH_MESSAGES.iter();
    let unused: Vec<_> = exempt
        .filter(|name| found.remove(*name).is_none())
        .collect();
    assert!(
        found.is_empty() && unused.is_empty(),
        "messages to replace with typed values: {found:#?}\nexemptions to remove: {unused:?}"
    );
}

#[test]
fn text_timelines_have_one_renderer() {
    let draws = |code: &str| ["├", "┤", "┼", "┄", "╌"].iter().any(|c| code.contains(c));
    let renderers = SOURCES.iter().filter(|(_, source)| draws(&source.code()));
    let renderers: Vec<&String> = renderers.map(|(name, _)| name).collect();
    assert_eq!(
        renderers,
        ["sim/linear/src/lanes.rs"],
        "draw timelines with `Lanes`"
    );
}

#[test]
fn registry_entries_are_documented_and_their_examples_parse() {
    use squall_scenario::faults;
    let packs = support::PACKS;
    assert!(
        packs
            .iter()
            .any(|pack| pack.gives() == squall_run::Capabilities::EVERYTHING),
        "no pack supports every fault, so none is checked"
    );
    for pack in packs {
        let scenario = |workload: &str, fault: &str| {
            let system = pack.name();
            let cluster = if pack.gives().shards {
                "cluster: { shards: 2 }\n"
            } else {
                ""
            };
            format!(
                "format: 1\nname: x\nsystem: {system}\n{cluster}workloads:\n  - {workload}\n\
                 duration: 9s\nfaults:\n  - at: 1s\n    {fault}\n"
            )
        };
        let (some_load, some_fault) = (pack.workloads()[0].example, "kill: { target: one }");
        // Check the faults only with a pack that supports all of them.
        for kind in faults::REGISTRY
            .iter()
            .filter(|_| pack.gives() == squall_run::Capabilities::EVERYTHING)
            .filter(|kind| !kind.requires(faults::Requirement::Actions))
            .filter(|kind| !kind.requires(faults::Requirement::MachineCode))
            .filter(|kind| !kind.requires(faults::Requirement::Dns))
        {
            assert!(
                kind.about().ends_with('.') && !kind.arguments().is_empty(),
                "{}",
                kind.name
            );
            let mut text = scenario(some_load, kind.example);
            if kind.name == "promote" {
                text += "  - { at: 0s, grow: { learner: true } }\n";
            }
            let parsed = support::parse("example", &text);
            assert_eq!(
                parsed.unwrap_or_else(|e| panic!("{e}")).faults[0]
                    .fault
                    .kind(),
                kind.name
            );
        }
        for kind in pack.workloads() {
            assert!(
                kind.about().ends_with('.') && !kind.arguments().is_empty(),
                "{}",
                kind.name
            );
            support::parse("example", &scenario(kind.example, some_fault))
                .unwrap_or_else(|e| panic!("{e}"));
        }
        for checker in squall_judge::all_checkers(pack.checkers()) {
            assert!(checker.about.len() > 20, "{}", checker.name);
        }
    }
}

#[test]
fn every_planted_bug_has_a_canary_that_names_its_checker() {
    let etcd = squall_etcd::Etcd;
    // The `openraft-` bugs restore the library's defaults so that their cost can be measured (see
    // docs/notes). Most of them violate no property.
    let bugs: Vec<_> = etcd
        .catalog()
        .bugs
        .iter()
        .filter(|bug| !etcd.catalog().bug_settings.contains(&bug.name))
        .collect();
    assert!(
        bugs.len() > 50,
        "only {} planted bugs were found",
        bugs.len()
    );
    for bug in bugs {
        let path = root().join(format!("scenarios/canary/{}.yaml", bug.name));
        let source =
            fs::read_to_string(&path).unwrap_or_else(|e| panic!("{}: {e}", path.display()));
        let scenario =
            support::parse(&path.display().to_string(), &source).unwrap_or_else(|e| panic!("{e}"));
        assert_eq!(scenario.bugs, [bug.name]);
        let squall_scenario::Expect::Violation { checker, .. } = &scenario.expect else {
            panic!("{} expects no violation", bug.name)
        };
        assert!(
            squall_judge::all_checkers(etcd.checkers()).any(|c| c.name == checker),
            "{checker} is not a checker"
        );
    }
}

#[test]
fn every_scenario_parses_and_its_plan_round_trips() {
    let mut files = support::files_below(&root().join("scenarios"));
    files.retain(|path| path.extension().is_some_and(|e| e == "yaml"));
    assert!(
        files.len() >= 100,
        "only {} scenarios were found",
        files.len()
    );
    for path in files {
        let name = path.display().to_string();
        let scenario = support::parse(&name, &fs::read_to_string(&path).unwrap());
        let plan =
            squall_scenario::plan(&scenario.unwrap_or_else(|e| panic!("{e}")), 1).to_yaml_text();
        let reparsed = support::parse("plan", &plan).unwrap_or_else(|e| panic!("{name}: {e}"));
        assert!(
            reparsed.to_yaml_text() == plan,
            "{name}: its plan changes when it is printed and parsed"
        );
        assert!(
            squall_scenario::Plan::try_from(reparsed).is_ok(),
            "{name}: its printed plan is not a plan"
        );
    }
}
