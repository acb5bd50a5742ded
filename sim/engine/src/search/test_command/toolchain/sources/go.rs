//! Finds the sources of a Go test with `go list`.

use super::{Program, files_below};
use serde::Deserialize;
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

/// The fields that list the files which are compiled, or would be with other build constraints.
const CODE: &str = "GoFiles,CgoFiles,CFiles,CXXFiles,HFiles,SFiles,SysoFiles,IgnoredGoFiles";
const EMBEDDED: &str = "EmbedFiles";

/// The suffixes of the files that join a package by appearing in its directory.
const SUFFIXES: [&str; 7] = [".go", ".c", ".cc", ".cpp", ".h", ".s", ".syso"];

/// The options of `go test` that choose the sources.
const OPTIONS: [&str; 4] = ["tags", "mod", "modfile", "overlay"];

const MODULE_FILES: [&str; 3] = ["go.mod", "go.sum", "vendor/modules.txt"];

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Package {
    dir: PathBuf,
    standard: bool,
    module: Option<Module>,
    #[serde(flatten)]
    lists: BTreeMap<String, Value>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Module {
    version: String,
    go_mod: Option<PathBuf>,
    replace: Option<Box<Module>>,
}

impl Package {
    fn is_editable(&self) -> bool {
        let module = self.module.as_ref();
        let used = module.map(|it| it.replace.as_deref().unwrap_or(it));
        let is_vendored = self.dir.iter().any(|it| it == "vendor");
        !self.standard
            && self.dir.is_absolute()
            && (is_vendored || used.is_none_or(|it| it.version.is_empty()))
    }

    /// Returns the files in `fields`. The generated `main` of a test has an absolute name.
    fn files(&self, fields: &str) -> Vec<PathBuf> {
        let lists = fields
            .split(',')
            .filter_map(|it| self.lists.get(it)?.as_array());
        let names = lists.flatten().filter_map(Value::as_str);
        let names = names.filter(|it| !it.starts_with('/'));
        names.map(|it| self.dir.join(it)).collect()
    }

    fn add_sources(&self, all: &mut BTreeSet<PathBuf>) {
        all.extend(self.files(CODE));
        all.extend(SUFFIXES.map(|it| self.dir.join(format!("*{it}"))));
        for file in self.files(EMBEDDED) {
            // A pattern may match further files.
            let dirs = file.ancestors().skip(1).take_while(|it| *it != self.dir);
            all.extend(dirs.map(|it| it.join("*")));
            let beside = file
                .extension()
                .filter(|_| file.parent() == Some(&self.dir));
            all.extend(beside.map(|it| self.dir.join(format!("*.{}", it.display()))));
            all.insert(file);
        }
        all.extend(self.module.iter().filter_map(|it| it.go_mod.clone()));
    }
}

/// Returns the sources of the test of the package in `dir`, which the command `go_test` has built.
pub(super) fn sources(dir: &Path, go_test: &Program) -> BTreeSet<PathBuf> {
    let (mut all, packages) = (BTreeSet::new(), list(dir, go_test).unwrap_or_default());
    let editable = packages.iter().filter(|it| it.is_editable());
    editable.for_each(|it| it.add_sources(&mut all));
    let module = dir.ancestors().find(|it| it.join("go.mod").is_file());
    let module = module.unwrap_or(dir);
    if all.is_empty() {
        // `go list` cannot describe every build, such as that of single files outside a module.
        let files = files_below(module);
        all.extend(files.filter(|it| it.extension().is_some_and(|it| it == "go")));
        all.insert(dir.join("*.go"));
    }
    all.extend(MODULE_FILES.map(|it| module.join(it)));
    let workspaces = module.ancestors().map(|it| it.join("go.work"));
    all.extend(workspaces.filter(|it| it.is_file() || it.parent() == Some(module)));
    all
}

fn list(dir: &Path, go_test: &Program) -> Option<Vec<Package>> {
    let mut go = go_test.native();
    go.args(["list", "-e", "-deps", "-test"]);
    go.arg(format!("-json=Dir,Standard,Module,{CODE},{EMBEDDED}"));
    let mut args = go_test.args.iter().take_while(|it| *it != "-args");
    while let Some(arg) = args.next() {
        let option = arg.strip_prefix('-').map(|it| it.trim_start_matches('-'));
        let name = option.and_then(|it| it.split('=').next());
        if name.is_some_and(|it| OPTIONS.contains(&it)) {
            go.arg(arg)
                .args((!arg.contains('=')).then(|| args.next()).flatten());
        } else if name == Some("race") {
            go.arg(arg);
        }
    }
    let output = go.arg(dir).output().ok()?;
    let packages = serde_json::Deserializer::from_slice(&output.stdout).into_iter();
    Result::from_iter(packages).ok()
}
