//! Checks that the modules of each crate have no import cycles.
//!
//! A module and its submodules may use each other, as a registry and its entries do. A cycle is
//! therefore allowed if it has both a step down into a submodule and a step up to an ancestor, and
//! stays within that ancestor. The crate root may not be part of a cycle.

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
/// re-exports. Returns `None` if the path names a module or an exported macro.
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
        // An exported macro has a path at the root, wherever it is defined.
        _ if module.is_empty() && !modules[module].items.contains(name) => None,
        _ => Some(module.to_vec()),
    }
}

/// Builds the graph of a crate, without the edges that `omit` selects.
fn graph(modules: &Modules, omit: fn(&ItemPath, &ItemPath) -> bool) -> Graph {
    let mut graph = Graph::new();
    for (module, source) in modules {
        let edges = graph.entry(module.clone()).or_default();
        for path in &source.paths {
            if let Some(to) = definition(modules, module, path).filter(|to| !omit(module, to)) {
                edges.entry(to).or_default().insert(path.join("::"));
            }
        }
    }
    graph
}

/// Returns the modules that `from` uses, directly or not.
fn used_by<'g>(graph: &'g Graph, from: &ItemPath) -> BTreeSet<&'g ItemPath> {
    let mut seen = BTreeSet::new();
    let mut todo = Vec::from_iter(graph[from].keys());
    while let Some(module) = todo.pop() {
        if seen.insert(module) {
            todo.extend(graph[module].keys());
        }
    }
    seen
}

/// Describes each dependency of `graph` that is part of a cycle, if `is_reported` selects its ends.
fn edges_in_cycles(
    graph: &Graph,
    is_reported: impl Fn(&ItemPath, &ItemPath) -> bool,
) -> BTreeSet<String> {
    let name = |module: &ItemPath| [&["crate".to_string()], &module[..]].concat().join("::");
    let mut found = BTreeSet::new();
    for (from, edges) in graph {
        for (to, paths) in edges {
            if used_by(graph, to).contains(from) && is_reported(from, to) {
                found.insert(format!("{} -> {}: {paths:?}", name(from), name(to)));
            }
        }
    }
    found
}

/// Describes the dependencies that form cycles without the crate root.
fn cyclic_edges(modules: &Modules) -> BTreeSet<String> {
    let downward = graph(modules, |from, to| from.starts_with(to));
    let upward = graph(modules, |from, to| to.starts_with(from));
    let mut found = edges_in_cycles(&downward, |_, _| true);
    found.extend(edges_in_cycles(&upward, |_, _| true));

    let whole = graph(modules, |from, to| from == to || from.is_empty());
    found.extend(edges_in_cycles(&whole, |from, to| {
        // A cycle between these two is within a module only if it passes through a common ancestor.
        let is_common = |module: &&ItemPath| from.starts_with(module) && to.starts_with(module);
        let mut ancestors = whole.keys().filter(is_common);
        !ancestors.any(|ancestor| {
            used_by(&whole, to).contains(ancestor) && used_by(&whole, ancestor).contains(from)
                || ancestor == from
                || ancestor == to
        })
    }));
    found
}

/// Describes the uses of the root's items that close a cycle.
fn cyclic_uses_of_root(modules: &Modules) -> BTreeSet<String> {
    let whole = graph(modules, |from, to| from == to);
    edges_in_cycles(&whole, |_, to| to.is_empty())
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
        let mut edges = cyclic_edges(modules);
        edges.extend(cyclic_uses_of_root(modules));
        for edge in edges {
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

#[test]
fn a_cycle_between_two_modules_is_detected_even_if_it_steps_down_and_up() {
    let files = ["lib.rs", "m.rs", "m/a.rs", "n.rs", "n/b.rs"].map(module_of);
    // m -> m::a -> n::b -> n -> m
    let texts = [
        "",
        "use a::A;",
        "use crate::n::b::B;",
        "use crate::m::M;",
        "use super::N;",
    ];
    let sources = texts.map(|text| Source::parse(text).unwrap());
    let modules = files.into_iter().zip(&sources).collect();
    assert_eq!(cyclic_edges(&modules).len(), 2);
}

#[test]
fn a_cycle_through_the_root_is_detected() {
    for (root, user, expected) in [
        ("pub fn parse() { m::read() }", "use crate::parse;", 1),
        ("pub fn parse() {} pub use m::read;", "use crate::parse;", 0),
        ("pub fn parse() { m::read() }", "crate::exported! {}", 0),
    ] {
        let files = ["lib.rs", "m.rs"].map(module_of);
        let sources = [root, user].map(|text| Source::parse(text).unwrap());
        let modules = files.into_iter().zip(&sources).collect();
        assert_eq!(
            cyclic_uses_of_root(&modules).len(),
            expected,
            "{root} {user}"
        );
    }
}
