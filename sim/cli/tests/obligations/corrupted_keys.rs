//! Tests the design of obligations: no sweep passes with a typo in a name or a selector.
//!
//! The keys that accept text are read from the schemas. Each must be used by a passing project in
//! `projects.yaml`, or be listed in `exempt.yaml`. Every such value of a project is corrupted in turn.

mod schema;

use crate::{
    empty_runs::Project,
    support::{in_parallel, squall, text},
};
use schema::{Key, TextKeys};
use serde::Deserialize;
use serde_yaml::{Mapping, Value};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
};

const FILES: [&str; 2] = ["system", "scenario"];

fn read(name: &str) -> String {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/obligations/corrupted_keys");
    fs::read_to_string(dir.join(name)).unwrap()
}

fn projects() -> Vec<Value> {
    let source = read("projects.yaml");
    let documents = serde_yaml::Deserializer::from_str(&source);
    Vec::from_iter(documents.map(|document| Value::deserialize(document).unwrap()))
}

/// Returns `value` with a typo that keeps its syntax.
fn with_typo(value: &str) -> String {
    let is_host = value.starts_with(['n', 'c']) && value[1..].parse::<u32>().is_ok();
    match value.split_once('/') {
        _ if is_host => format!("{}63", &value[..1]),
        Some((start, rest)) if start != "." => format!("{start}/zz{rest}"),
        _ => format!("{value}zz"),
    }
}

/// Returns a copy of `value` for each of its texts, with a typo in that text. `key` is the key of `value`.
fn corruptions(value: &Value, key: &Key, keys: &TextKeys) -> Vec<(Key, Value)> {
    let mut all = Vec::new();
    match value {
        Value::String(old) if keys.class_of(key).is_some() => {
            all.push((key.clone(), with_typo(old).into()));
        }
        Value::Sequence(items) => {
            for (index, item) in items.iter().enumerate() {
                for (key, changed) in corruptions(item, key, keys) {
                    let mut copy = value.clone();
                    copy[index] = changed;
                    all.push((key, copy));
                }
            }
        }
        Value::Mapping(entries) => {
            for (name, entry) in entries {
                let inner = keys.below(key, name.as_str().unwrap());
                for (key, changed) in corruptions(entry, &inner, keys) {
                    let mut copy = value.clone();
                    copy[name] = changed;
                    all.push((key, copy));
                }
            }
        }
        _ => {}
    }
    all
}

/// A project with one typo.
struct Case {
    file: &'static str,
    key: Key,
    project: Value,
}

/// Returns the cases for the first use of each key, and the keys that have neither a case nor an exemption.
fn cases() -> (Vec<Case>, Vec<String>) {
    type Exemptions = BTreeMap<String, BTreeMap<String, Vec<String>>>;
    let exemptions: Exemptions = serde_yaml::from_str(&read("exempt.yaml")).unwrap();
    let (mut cases, mut uncovered) = (Vec::new(), Vec::new());
    for file in FILES {
        let keys = TextKeys::of(file);
        let listed = exemptions.values().filter_map(|lists| lists.get(file));
        let exempt = BTreeSet::from_iter(listed.flatten().map(|name| {
            let class = keys.class_of(&Key::parse(name));
            class.unwrap_or_else(|| panic!("`{name}` is no key for text in a {file}"))
        }));
        let (mut covered, mut seen) = (exempt.clone(), BTreeSet::new());
        for project in projects() {
            for (key, changed) in corruptions(&project[file], &Key::default(), &keys) {
                let class = keys.class_of(&key).unwrap();
                if !exempt.contains(class) && seen.insert(key.clone()) {
                    covered.insert(class);
                    let mut project = project.clone();
                    project[file] = changed;
                    cases.push(Case { file, key, project });
                }
            }
        }
        let missing = keys.iter().filter(|(_, class)| covered.insert(class));
        uncovered.extend(missing.map(|(key, _)| format!("{file} {key}")));
    }
    (cases, uncovered)
}

/// Sweeps `project` with the files of `template`, and returns the exit code and the output.
fn sweep(template: &Project, project: &Value) -> (Option<i32>, String) {
    let dir = tempfile::tempdir().unwrap();
    let mut copy = std::process::Command::new("cp");
    copy.arg("-a")
        .arg(template.path().join("."))
        .arg(dir.path());
    assert!(copy.status().unwrap().success());
    let mut arguments = vec![
        "sweep",
        "scenario.yaml",
        "--jobs=1",
        "--cause-share=0%",
        "--max-fail=1",
    ];
    let is_swarm = project["scenario"].get("swarm").is_some();
    arguments.push(if is_swarm {
        "--seeds=0..8"
    } else {
        "--seeds=0..1"
    });
    for file in FILES {
        let Some(keys) = project[file].as_mapping() else {
            continue;
        };
        let mut document =
            Mapping::from_iter([("format".into(), 1.into()), ("name".into(), "p".into())]);
        document.extend(keys.clone());
        let source = serde_yaml::to_string(&document).unwrap();
        fs::write(dir.path().join(format!("{file}.yaml")), source).unwrap();
        arguments.extend((file == "system").then_some("--system=system.yaml"));
    }
    let output = squall(dir.path(), &arguments);
    (
        output.status.code(),
        text(&output.stdout) + &text(&output.stderr),
    )
}

/// Returns a directory with the files that the projects name.
fn template() -> Project {
    let project = Project::with_program(&read("server.c"));
    fs::create_dir_all(project.path().join("templates/first")).unwrap();
    for (name, source) in [
        ("templates/greet.sh", "greet.sh"),
        ("templates/first/parallel_driver_greet", "greet.sh"),
        ("client.sh", "client.sh"),
    ] {
        project.write(name, &read(source));
        let executable = std::os::unix::fs::PermissionsExt::from_mode(0o755);
        fs::set_permissions(project.path().join(name), executable).unwrap();
    }
    project
}

#[test]
#[ignore = "reads both schemas; CI runs it"]
fn every_key_for_text_is_corrupted_or_exempt() {
    let (_, uncovered) = cases();
    assert!(
        uncovered.is_empty(),
        "use these keys in projects.yaml, or list them in exempt.yaml: {uncovered:#?}"
    );
}

#[test]
#[ignore = "makes a hundred small sweeps; CI runs it"]
fn no_sweep_passes_with_a_typo_in_a_name_or_a_selector() {
    let template = template();
    let broken = in_parallel(projects(), |project| {
        let (code, output) = sweep(&template, &project);
        (code != Some(0)).then_some(output)
    });
    let broken = Vec::from_iter(broken.into_iter().flatten());
    assert!(broken.is_empty(), "{}", broken.join("\n"));

    let passes = in_parallel(cases().0, |Case { file, key, project }| {
        let (code, output) = sweep(&template, &project);
        // 70 and 101 would be a crash of Squall, and not its answer.
        matches!(code, None | Some(0 | 70 | 101)).then(|| format!("{file} {key}: {output}"))
    });
    let passes = Vec::from_iter(passes.into_iter().flatten());
    assert!(passes.is_empty(), "{}", passes.join("\n"));
}
