//! Renders the files in `template/`.

use crate::{Source, files::File, project_file::PROJECT_FILE};
use std::path::Path;

/// The path of the Cargo configuration file that sets the simulator's compiler flags, relative to
/// the project's top directory.
pub const HARNESS_CONFIG: &str = "harness/.cargo/config.toml";

/// The command that builds the harness from the project's top directory.
pub const BUILD_COMMAND: &str = "cargo build --release --locked --manifest-path \
    harness/Cargo.toml --config harness/.cargo/config.toml";

/// The kind of directory that `init` writes to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layout {
    /// An empty directory. The example service is a member of a new workspace.
    NewProject,
    /// An existing Cargo project. The example service is added to the harness's workspace, not to
    /// the project's.
    ExistingProject,
}

/// The command that the `cargo harness` alias expands to. It runs the harness with the simulator's
/// compiler flags, which do not affect the project's other builds.
pub(crate) const ALIAS: &str =
    "run --release --manifest-path harness/Cargo.toml --config harness/.cargo/config.toml --";

const EVERY_PROJECT: &[(&str, &str)] = &[
    (PROJECT_FILE, include_str!("../template/project.toml")),
    (
        "harness/Cargo.toml",
        include_str!("../template/harness.toml"),
    ),
    (
        "harness/Cargo.lock",
        include_str!("../template/harness.lock"),
    ),
    (
        HARNESS_CONFIG,
        include_str!("../template/harness-config.toml"),
    ),
    ("harness/.gitignore", "/target\n"),
    (
        "harness/src/main.rs",
        include_str!("../template/harness/src/main.rs"),
    ),
    (
        "@SERVICE@/Cargo.toml",
        include_str!("../template/service.toml"),
    ),
    (
        "@SERVICE@/src/lib.rs",
        include_str!("../template/service/src/lib.rs"),
    ),
    (
        "scenarios/faults.yaml",
        include_str!("../template/scenarios/faults.yaml"),
    ),
    (
        "scenarios/swarm.yaml",
        include_str!("../template/scenarios/swarm.yaml"),
    ),
    (
        "scenarios/canary.yaml",
        include_str!("../template/scenarios/canary.yaml"),
    ),
    (
        ".github/workflows/squall.yml",
        include_str!("../template/ci.yml"),
    ),
];

const NEW_PROJECT: &[(&str, &str)] = &[
    ("Cargo.toml", include_str!("../template/workspace.toml")),
    ("Cargo.lock", include_str!("../template/workspace.lock")),
    (".cargo/config.toml", "[alias]\nharness = \"@ALIAS@\"\n"),
    (".gitignore", include_str!("../template/gitignore")),
    ("README.md", include_str!("../template/README.md")),
];

const EXISTING_PROJECT: &[(&str, &str)] =
    &[("harness/README.md", include_str!("../template/README.md"))];

/// Returns the files of a project whose top directory is `root`.
pub(crate) fn render(layout: Layout, root: &Path, source: &Source) -> Vec<File> {
    let (service, service_from_harness, extra) = match layout {
        Layout::NewProject => ("service", "../service", NEW_PROJECT),
        Layout::ExistingProject => ("harness/service", "service", EXISTING_PROJECT),
    };
    let values = [
        ("@SERVICE@", service.to_string()),
        ("@SERVICE_FROM_HARNESS@", service_from_harness.to_string()),
        ("@ALIAS@", ALIAS.to_string()),
        ("@BUILD@", BUILD_COMMAND.to_string()),
        (
            "@SQUALL@",
            source.dependency("sim/cli", &root.join("harness")),
        ),
        (
            "@SQUALL_HOST@",
            source.dependency("sim/host", &root.join(service)),
        ),
    ];
    let fill = |text: &str| {
        values.iter().fold(text.to_string(), |text, (name, value)| {
            text.replace(name, value)
        })
    };
    let file = |(name, text): &(&str, &str)| File {
        path: root.join(fill(name)),
        contents: if name.ends_with("Cargo.lock") {
            pin(text, source)
        } else {
            fill(text)
        },
    };
    EVERY_PROJECT.iter().chain(extra).map(file).collect()
}

/// Adds a `source` line to the entry of each Squall crate in `lock`, a lock file that was generated
/// with path dependencies.
fn pin(lock: &str, source: &Source) -> String {
    let mut pinned = String::new();
    let mut previous = "";
    for line in lock.split_inclusive('\n') {
        pinned += line;
        // Each entry lists its name, its version and its source, in that order.
        if previous.starts_with("name = \"squall") {
            pinned += &source.lock_line();
        }
        previous = line;
    }
    pinned
}
