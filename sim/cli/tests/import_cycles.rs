//! Checks that the modules of each crate have no import cycles.

use crate::support;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

/// The tolerated cycles, each with its crate, its modules and the reason. Do not add entries.
const ALLOWED_CYCLES: &[(&str, &[&str], &str)] = &[];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../..")
        .canonicalize()
        .unwrap()
}

/// Returns the path of each crate from the repository root, and its `src` directory.
fn source_dirs() -> Vec<(String, PathBuf)> {
    let files = ["sim", "cluster-under-test"]
        .into_iter()
        .flat_map(|top| support::files_below(&root().join(top)));
    let crates = files
        .filter(|path| path.ends_with("Cargo.toml"))
        .map(|manifest| manifest.parent().unwrap().to_path_buf());
    let with_sources = crates.filter(|dir| dir.join("src").is_dir());
    let found: Vec<_> = with_sources
        .map(|dir| {
            (
                dir.strip_prefix(root()).unwrap().display().to_string(),
                dir.join("src"),
            )
        })
        .collect();
    assert!(
        found.iter().any(|(name, _)| name == "sim/packs/etcd/model"),
        "the search misses crates: {found:?}"
    );
    found
}

/// A map from the path of each module in a crate to its source code, without comments and tests.
type Modules = BTreeMap<String, String>;

fn modules(src: &Path) -> Modules {
    let mut found = Modules::new();
    for path in support::files_below(src) {
        if path.extension().is_some_and(|e| e == "rs")
            && path.file_name().is_some_and(|name| name != "tests.rs")
        {
            let mut parts: Vec<String> = path
                .strip_prefix(src)
                .unwrap()
                .with_extension("")
                .iter()
                .map(|part| part.to_str().unwrap().to_string())
                .collect();
            if parts.last().is_some_and(|last| last == "mod")
                || parts == ["lib"]
                || parts == ["main"]
            {
                parts.pop();
            }
            let text = fs::read_to_string(&path).unwrap();
            let source = support::without_tests(&text);
            let code: Vec<&str> = source
                .lines()
                .map(|line| line.split("//").next().unwrap())
                .collect();
            found.insert(parts.join("::"), code.join("\n"));
        }
    }
    found
}

/// Expands a `use` tree such as `{a, b::{c, d}}`, and appends each path to `paths` after `prefix`.
fn expand_use_tree(tree: &str, prefix: &[String], paths: &mut Vec<Vec<String>>) {
    let tree = tree.trim();
    let Some(inner) = tree.strip_prefix('{') else {
        match tree.split_once("::") {
            Some((head, rest)) => {
                expand_use_tree(rest, &[prefix, &[head.trim().to_string()]].concat(), paths)
            }
            None if tree.is_empty() => {}
            None => paths.push(
                [
                    prefix,
                    &[tree.split_whitespace().next().unwrap().to_string()],
                ]
                .concat(),
            ),
        }
        return;
    };
    let (mut depth, mut part) = (0, String::new());
    for c in inner.chars() {
        match c {
            '{' => depth += 1,
            '}' if depth == 0 => break,
            '}' => depth -= 1,
            ',' if depth == 0 => {
                expand_use_tree(&std::mem::take(&mut part), prefix, paths);
                continue;
            }
            _ => {}
        }
        part.push(c);
    }
    expand_use_tree(&part, prefix, paths);
}

/// Returns a pair for each `use` declaration in `code`: whether it is `pub`, and the text between
/// `use` and the semicolon.
fn uses(code: &str) -> impl Iterator<Item = (bool, &str)> {
    code.match_indices("use ")
        .filter(|(at, _)| *at == 0 || code[..*at].ends_with(['\n', ' ', ')']))
        .filter_map(|(at, word)| {
            let line = code[..at].rsplit('\n').next().unwrap().trim();
            (line.is_empty() || line.starts_with("pub")).then(|| {
                (
                    line.starts_with("pub"),
                    code[at + word.len()..].split(';').next().unwrap(),
                )
            })
        })
}

/// Resolves a path in `module` to a path from the crate root. Returns `None` unless it starts with
/// `crate`, `self` or `super`.
fn absolute(module: &str, path: &[String]) -> Option<Vec<String>> {
    let own: Vec<String> = module
        .split("::")
        .filter(|part| !part.is_empty())
        .map(str::to_string)
        .collect();
    match path[0].as_str() {
        "crate" => Some(path[1..].to_vec()),
        "self" => Some([&own[..], &path[1..]].concat()),
        "super" => {
            let levels = path.iter().take_while(|part| *part == "super").count();
            Some([&own[..own.len().saturating_sub(levels)], &path[levels..]].concat())
        }
        _ => None,
    }
}

/// Returns the module that defines `path`, following one re-export at most.
fn defining_module(
    modules: &Modules,
    reexports: &BTreeMap<(String, String), String>,
    path: &[String],
) -> String {
    let mut current = String::new();
    for part in path {
        let child = if current.is_empty() {
            part.clone()
        } else {
            format!("{current}::{part}")
        };
        if modules.contains_key(&child) {
            current = child;
        } else {
            return reexports
                .get(&(current.clone(), part.clone()))
                .cloned()
                .unwrap_or(current);
        }
    }
    current
}

/// Returns the modules that each module imports from.
///
/// Modules named `compat` have no outgoing edges, because they re-export deprecated names from all
/// over their crate.
fn dependencies(modules: &Modules) -> BTreeMap<String, BTreeSet<String>> {
    let mut reexports = BTreeMap::new();
    for (module, code) in modules {
        for (_, tree) in uses(code).filter(|(is_public, _)| *is_public) {
            let mut paths = vec![];
            expand_use_tree(tree, &[], &mut paths);
            for mut path in paths {
                let name = path.pop().unwrap();
                let from = if path.is_empty() {
                    None
                } else {
                    absolute(module, &path)
                };
                let relative = || {
                    if module.is_empty() {
                        path.clone()
                    } else {
                        [std::slice::from_ref(module), &path[..]].concat()
                    }
                };
                let from = from.unwrap_or_else(relative).join("::");
                if modules.contains_key(&from) {
                    reexports.insert((module.clone(), name), from);
                }
            }
        }
    }
    let mut graph: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (module, code) in modules {
        let mut paths = vec![];
        uses(code).for_each(|(_, tree)| expand_use_tree(tree, &[], &mut paths));
        // Add paths that are written out in expressions and types.
        for (at, word) in code
            .match_indices("crate::")
            .filter(|(at, _)| !code[..*at].ends_with(['$', '_']))
        {
            let rest: String = code[at + word.len()..]
                .chars()
                .take_while(|c| c.is_alphanumeric() || matches!(c, '_' | ':'))
                .collect();
            // A path that ends with `::` is followed by a brace, so it is a `use` that is already
            // covered.
            if !rest.ends_with("::") {
                paths.push(
                    ["crate".to_string()]
                        .into_iter()
                        .chain(rest.split("::").map(str::to_string))
                        .collect(),
                );
            }
        }
        let to = paths
            .iter()
            .filter_map(|path| absolute(module, path))
            .map(|path| defining_module(modules, &reexports, &path));
        let is_compat = module.split("::").any(|part| part == "compat");
        let to = to.filter(|_| !is_compat);
        // Every module may use the items of the crate root.
        graph.insert(
            module.clone(),
            to.filter(|to| to != module && !to.is_empty()).collect(),
        );
    }
    graph
}

fn reachable<'a>(graph: &'a BTreeMap<String, BTreeSet<String>>, from: &str) -> BTreeSet<&'a str> {
    let (mut seen, mut todo) = (BTreeSet::new(), vec![from]);
    while let Some(module) = todo.pop() {
        for to in &graph[module] {
            if seen.insert(to.as_str()) {
                todo.push(to);
            }
        }
    }
    seen
}

/// Returns the cycles of `graph`, each as a set of modules that can all reach each other.
fn cycles(graph: &BTreeMap<String, BTreeSet<String>>) -> BTreeSet<BTreeSet<String>> {
    let reach: BTreeMap<&str, BTreeSet<&str>> = graph
        .keys()
        .map(|module| (module.as_str(), reachable(graph, module)))
        .collect();
    let cycle = |module: &&str| -> BTreeSet<String> {
        reach[module]
            .iter()
            .filter(|other| reach[**other].contains(module))
            .map(|other| other.to_string())
            .collect()
    };
    reach
        .keys()
        .filter(|module| reach[**module].contains(**module))
        .map(cycle)
        .collect()
}

#[test]
fn modules_have_no_import_cycles() {
    let mut unused: BTreeSet<&str> = ALLOWED_CYCLES.iter().map(|(krate, ..)| *krate).collect();
    let mut unexpected = Vec::new();
    for (krate, src) in source_dirs() {
        for cycle in cycles(&dependencies(&modules(&src))) {
            let is_known = ALLOWED_CYCLES.iter().any(|(allowed_in, files, _)| {
                *allowed_in == krate && cycle.iter().eq(files.iter())
            });
            if !is_known {
                unexpected.push(format!("{krate}: {cycle:?}"));
            }
            unused.remove(krate.as_str());
        }
    }
    assert!(
        unexpected.is_empty(),
        "these modules import each other in a cycle:\n{}",
        unexpected.join("\n")
    );
    assert!(
        unused.is_empty(),
        "these crates have no cycle; remove them from ALLOWED_CYCLES: {unused:?}"
    );
}

#[test]
fn cycles_are_detected() {
    let to_modules = |files: &[(&str, &str)]| -> Modules {
        files
            .iter()
            .map(|(name, code)| (name.to_string(), code.to_string()))
            .collect()
    };
    let found = |files| {
        cycles(&dependencies(&to_modules(files)))
            .into_iter()
            .flatten()
            .collect::<Vec<_>>()
    };
    assert!(found(&[("a", "use crate::b::B;"), ("b", "use std::fmt;")]).is_empty());
    assert_eq!(
        found(&[
            ("a", "use crate::b::B;"),
            ("b", "use crate::{c, a::A};"),
            ("c", "")
        ]),
        ["a", "b"]
    );
    let compat = [
        ("a", "use crate::compat::Old;"),
        ("compat", "pub use crate::a::New as Old;"),
    ];
    assert!(found(&compat).is_empty());
    // Cycles through re-exports, inline paths and `super`.
    let reexported = [
        ("", "mod m;"),
        ("m", "mod x;\npub use x::X;"),
        ("m::x", "fn f() { crate::y::g() }"),
        ("y", "use crate::m::X;"),
    ];
    assert_eq!(found(&reexported), ["m::x", "y"]);
    let groups = [
        ("m", "mod a;"),
        ("m::a", "use crate::n::{B};"),
        ("n::b", "use crate::m::a::A;"),
        ("n", "mod b;\npub use b::B;\nuse crate::m::a::A;"),
    ];
    assert_eq!(found(&groups), ["m::a", "n::b"]);
    assert_eq!(
        found(&[
            ("m::a", "use super::b::B;"),
            ("m::b", "use super::a;"),
            ("m", "")
        ]),
        ["m::a", "m::b"]
    );
}
