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
        let used = module.map(|module| module.replace.as_deref().unwrap_or(module));
        let is_vendored = self.dir.iter().any(|part| part == "vendor");
        !self.standard
            && self.dir.is_absolute()
            && (is_vendored || used.is_none_or(|module| module.version.is_empty()))
    }

    /// Returns the files in `fields`. The generated `main` of a test has an absolute name.
    fn files(&self, fields: &str) -> Vec<PathBuf> {
        let lists = fields
            .split(',')
            .filter_map(|field| self.lists.get(field)?.as_array());
        let names = lists.flatten().filter_map(Value::as_str);
        let names = names.filter(|name| !name.starts_with('/'));
        names.map(|name| self.dir.join(name)).collect()
    }

    fn add_sources(&self, all: &mut BTreeSet<PathBuf>) {
        all.extend(self.files(CODE));
        all.extend(SUFFIXES.map(|suffix| self.dir.join(format!("*{suffix}"))));
        for file in self.files(EMBEDDED) {
            // A pattern may match further files.
            let dirs = file.ancestors().skip(1).take_while(|dir| *dir != self.dir);
            all.extend(dirs.map(|dir| dir.join("*")));
            let beside = file
                .extension()
                .filter(|_| file.parent() == Some(&self.dir));
            all.extend(beside.map(|extension| self.dir.join(format!("*.{}", extension.display()))));
            all.insert(file);
        }
        all.extend(
            self.module
                .iter()
                .filter_map(|module| module.go_mod.clone()),
        );
    }
}

/// Returns the sources of the test of the package in `dir`, which the command `go_test` has built.
pub(super) fn sources(dir: &Path, go_test: &Program) -> BTreeSet<PathBuf> {
    let mut all = BTreeSet::new();
    let packages = list(dir, go_test).unwrap_or_default();
    let editable = packages.iter().filter(|package| package.is_editable());
    editable.for_each(|package| package.add_sources(&mut all));
    let module = dir
        .ancestors()
        .find(|ancestor| ancestor.join("go.mod").is_file());
    let module = module.unwrap_or(dir);
    if all.is_empty() {
        // `go list` cannot describe every build, such as that of single files outside a module.
        let files = files_below(module);
        all.extend(
            files.filter(|file| file.extension().is_some_and(|extension| extension == "go")),
        );
        all.insert(dir.join("*.go"));
    }
    all.extend(MODULE_FILES.map(|name| module.join(name)));
    let workspaces = module.ancestors().map(|ancestor| ancestor.join("go.work"));
    all.extend(workspaces.filter(|path| path.is_file() || path.parent() == Some(module)));
    all
}

fn list(dir: &Path, go_test: &Program) -> Option<Vec<Package>> {
    let mut go = go_test.native();
    go.args(["list", "-e", "-deps", "-test"]);
    go.arg(format!("-json=Dir,Standard,Module,{CODE},{EMBEDDED}"));
    let mut args = go_test.args.iter().take_while(|arg| *arg != "-args");
    while let Some(arg) = args.next() {
        let option = arg
            .strip_prefix('-')
            .map(|option| option.trim_start_matches('-'));
        let name = option.and_then(|option| option.split('=').next());
        if name.is_some_and(|name| OPTIONS.contains(&name)) {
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
