//! Checks that the modules of each crate have no import cycles.
//!
//! A module and its submodules may use each other, as a registry and its entries do. A cycle is
//! therefore allowed if it has both a step down into a submodule and a step up to an ancestor.

use crate::support::source::{ItemPath, SOURCES, Source};
use std::collections::{BTreeMap, BTreeSet};

/// The modules of a crate, keyed by their path from its root.
type Modules<'a> = BTreeMap<ItemPath, &'a Source>;

/// The modules that each module uses, with the paths through which it uses them.
type Graph = BTreeMap<ItemPath, BTreeMap<ItemPath, BTreeSet<String>>>;

/// Returns the module of a file, given its path below `src`.
fn module_of(file: &str) -> ItemPath {
    match file.trim_end_matches(".rs").trim_end_matches("/mod") {
        "lib" | "main" => Vec::new(),
        path => path.split('/').map(str::to_string).collect(),
    }
}

/// Returns the module that defines the item which `module` calls `path`, following imports and
/// re-exports. Returns `None` if the path names a module.
fn definition(modules: &Modules, module: &[String], path: &[String]) -> Option<ItemPath> {
    let (name, rest) = path.split_first()?;
    let child = [module, &path[..1]].concat();
    let import = modules.get(module)?.imports.get(name);
    match (name.as_str(), import) {
        ("crate", _) => definition(modules, &[], rest),
        ("self", _) => definition(modules, module, rest),
        ("super", _) => definition(modules, module.split_last()?.1, rest),
        // A re-exported function can have the name of its module.
        _ if modules.contains_key(&child) && (import.is_none() || !rest.is_empty()) => {
            definition(modules, &child, rest)
        }
        (_, Some(import)) if import[0] != *name || rest.is_empty() => {
            definition(modules, module, &[import, rest].concat())
        }
        _ => Some(module.to_vec()),
    }
}

/// Builds the graph of a crate, without the edges that `omit` selects. The crate root and `compat`
/// modules, which hold deprecated names from all over their crate, may use anything.
fn graph(modules: &Modules, omit: fn(&ItemPath, &ItemPath) -> bool) -> Graph {
    let mut graph = Graph::new();
    for (module, source) in modules {
        let edges = graph.entry(module.clone()).or_default();
        if module.is_empty() || module.iter().any(|part| part == "compat") {
            continue;
        }
        for path in &source.paths {
            if let Some(to) = definition(modules, module, path).filter(|to| !omit(module, to)) {
                edges.entry(to).or_default().insert(path.join("::"));
            }
        }
    }
    graph
}

fn reaches(graph: &Graph, from: &ItemPath, to: &ItemPath) -> bool {
    let (mut seen, mut todo) = (BTreeSet::new(), vec![from]);
    while let Some(module) = todo.pop() {
        todo.extend(graph[module].keys().filter(|next| seen.insert(*next)));
    }
    seen.contains(to)
}

/// Describes each dependency that is part of a cycle.
fn cyclic_edges(modules: &Modules) -> BTreeSet<String> {
    let downward = graph(modules, |from, to| from.starts_with(to));
    let upward = graph(modules, |from, to| to.starts_with(from));
    let mut found = BTreeSet::new();
    for graph in [&downward, &upward] {
        for (from, edges) in graph {
            for (to, paths) in edges.iter().filter(|(to, _)| reaches(graph, to, from)) {
                let (from, to) = (from.join("::"), to.join("::"));
                found.insert(format!("{from} -> {to}: {paths:?}"));
            }
        }
    }
    found
}

#[test]
#[ignore = "slow; CI runs it"]
fn modules_have_no_import_cycles() {
    let mut crates: BTreeMap<&str, Modules> = BTreeMap::new();
    for (name, source) in SOURCES.iter() {
        let (dir, file) = name.split_once("/src/").unwrap();
        // `lib.rs` comes first, so it is the root of a crate that also has a `main.rs`.
        let modules = crates.entry(dir).or_default();
        modules.entry(module_of(file)).or_insert(source);
    }
    assert!(crates.contains_key("sim/packs/etcd/model"));
    let mut report = String::new();
    for (dir, modules) in &crates {
        for edge in cyclic_edges(modules) {
            report += &format!("{dir}: {edge}\n");
        }
    }
    assert!(report.is_empty(), "these imports form cycles:\n{report}");
}

/// Returns whether a crate with the modules `m`, `m::a`, `m::b` and `n` has a cycle.
fn has_cycle(m: &str, a: &str, b: &str, n: &str) -> bool {
    let files = ["lib.rs", "m/mod.rs", "m/a.rs", "m/b.rs", "n.rs"].map(module_of);
    let sources = ["", m, a, b, n].map(|text| Source::parse(text).unwrap());
    !cyclic_edges(&files.into_iter().zip(&sources).collect()).is_empty()
}

#[test]
fn a_cycle_between_siblings_is_detected() {
    for a in [
        "use crate::{m::{b::B as C}};",
        "use super::b::*;",
        "use super::B;",
        "use super::b::{self}; type A = Vec<b::B>;",
        "fn f() { super::b::g() }",
        "fn f() { vec![(1, crate::m::b::g())]; }",
        "mod inner { use super::super::b::B; }",
        "#[cfg(test)] fn t() {} use super::b::B;",
    ] {
        assert!(has_cycle("pub use b::B;", a, "use super::a::A;", ""), "{a}");
        assert!(!has_cycle("pub use b::B;", a, "use std::fmt;", ""), "{a}");
    }
}

#[test]
fn a_parent_depends_on_a_child_only_if_it_uses_an_item() {
    for (m, expected) in [
        ("use a::A;", true),
        ("fn f() { a::g() }", true),
        ("pub use a::A; struct M(A);", true),
        ("pub use a::a; fn f() { a() }", true),
        ("pub use a::A;", false),
        ("fn f(a: u8) -> u8 { a } // a::A", false),
        ("#[cfg(test)] mod tests { use super::a::A; }", false),
    ] {
        let found = has_cycle(m, "use crate::n::N;", "", "use crate::m::M;");
        assert_eq!(found, expected, "{m}");
    }
}

#[test]
fn a_child_may_use_its_parent_unless_that_closes_a_cycle_with_another_module() {
    let a = "use super::M;";
    assert!(!has_cycle("use a::A;", a, "", ""));
    assert!(has_cycle("use crate::n::N;", a, "", "use crate::m::a::A;"));
}
