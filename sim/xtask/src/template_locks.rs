//! `cargo xtask template-locks`: regenerates the lock files that `squall init` writes.

use crate::shell::{Result, cargo, copy, output, remove_dir, root, target_dir};

/// Pairs of (workspace directory, lock file template name), one for each Cargo workspace in a
/// project that `squall init` creates.
const LOCKS: &[(&str, &str)] = &[(".", "workspace.lock"), ("harness", "harness.lock")];

pub(crate) fn run() -> Result {
    let project = target_dir()?.join("template-locks");
    remove_dir(&project)?;
    output(
        cargo(&["run", "--quiet", "--package", "squall-init", "--"])
            .arg(&project)
            .arg("--path")
            .arg(root()),
    )?;
    for (workspace, template) in LOCKS {
        // Cargo keeps the versions of an existing lock file and drops the packages that the
        // workspace does not use.
        let dir = project.join(workspace);
        copy(&root().join("Cargo.lock"), &dir.join("Cargo.lock"))?;
        output(cargo(&["update", "--quiet", "--workspace"]).current_dir(&dir))?;
        copy(
            &dir.join("Cargo.lock"),
            &root().join("sim/init/template").join(template),
        )?;
    }
    remove_dir(&project)
}
