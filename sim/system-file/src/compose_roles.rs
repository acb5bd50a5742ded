//! Turns the services of `compose` into roles, of which the system file's `nodes` override parts.

use super::{
    compose::ComposeFiles,
    compose_services::{base_dir, host_files, sources},
    values::{List, Text},
};
use serde_yaml::Value as Yaml;
use squall_compose::{Choices, Project, clean, role_name, translate};
use squall_scenario::{
    decode_node,
    yaml::{Diagnostic, Kind, Node, SourceLocation, suggest},
};
use squall_supervisor::host;
use std::path::{Component, Path, PathBuf};

/// The keys of `compose` that select services, which a file with `service` does by listing them.
const SELECTING_KEYS: [&str; 4] = ["override_file", "profiles", "skip", "port"];

type Entries = Vec<(Node, Node)>;

fn text(node: &Node) -> &str {
    match &node.kind {
        Kind::Scalar(text) => text,
        Kind::List(_) | Kind::Map(_) => "",
    }
}

fn entries(node: Option<&Node>) -> &[(Node, Node)] {
    match node.map(|it| &it.kind) {
        Some(Kind::Map(entries)) => entries,
        _ => &[],
    }
}

/// Converts a value whose errors are to be reported at `place`.
pub(super) fn node_of(value: &Yaml, place: SourceLocation) -> Node {
    let kind = match value {
        Yaml::Sequence(items) => Kind::List(items.iter().map(|it| node_of(it, place)).collect()),
        Yaml::Mapping(map) => Kind::Map(
            map.iter()
                .map(|(key, it)| (node_of(key, place), node_of(it, place)))
                .collect(),
        ),
        Yaml::String(text) => Kind::Scalar(text.clone()),
        other => Kind::Scalar(squall_scenario::yaml::flow(other)),
    };
    Node { place, kind }
}

/// Returns the function that makes an absolute path relative to a system file in `dir`. It leaves the
/// path alone if they have only the root in common.
pub(super) fn relative_to(dir: &Path) -> impl Fn(&Path) -> String {
    let base = base_dir(dir).join(".");
    let base = clean(&host::absolute(&base).unwrap_or(base));
    move |path| {
        let pairs = base.components().zip(path.components());
        let shared = pairs.take_while(|(a, b)| a == b).count();
        let up = match base.components().count() - shared {
            _ if shared <= 1 => return path.display().to_string(),
            0 => vec![Component::CurDir],
            levels => vec![Component::ParentDir; levels],
        };
        let parts = up.into_iter().chain(path.components().skip(shared));
        PathBuf::from_iter(parts).display().to_string()
    }
}

/// Adds the roles of `compose` to the tree of a system file in `dir`, and returns their project. It does
/// nothing if a role has a `service`.
pub(super) fn expand(tree: &mut Node, dir: &Path) -> Result<Option<Project>, Vec<Diagnostic>> {
    let found = entries(Some(tree))
        .iter()
        .find(|it| text(&it.0) == "compose");
    let Some((key, section)) = found.filter(|it| !it.1.is_null()) else {
        return Ok(None);
    };
    let (place, nodes) = (key.place, tree.get("nodes").filter(|it| !it.is_null()));
    let own = entries(nodes);
    let has_services = own.iter().any(|it| it.1.get("service").is_some());
    let (unused, reason) = if has_services {
        (&SELECTING_KEYS[..], "if a role has a `service`")
    } else {
        (&["checksum"][..], "unless a role has a `service`")
    };
    if let Some((key, _)) = entries(Some(section))
        .iter()
        .find(|it| unused.contains(&text(&it.0)))
    {
        let message = format!("`{}` has no effect {reason}", text(key));
        return Err(vec![Diagnostic::new(key.place, message).help("remove it")]);
    }
    // The decoder reports `nodes` of another form.
    if has_services || nodes.is_some_and(|it| !matches!(it.kind, Kind::Map(_))) {
        return Ok(None);
    }
    let (compose, files): (ComposeFiles, _) = (decode_node(section)?, host_files());
    let mut sources = sources(&compose, tree.get("name").map_or("system", text), dir);
    if compose.override_file {
        sources.files.extend(files.override_of(&sources.files));
    }
    // A translation has an error on each line, and its advice on the last.
    let failed = |errors: String| match errors.rsplit_once('\n') {
        Some((all, help)) => {
            Vec::from_iter(all.lines().map(|it| Diagnostic::new(place, it).help(help)))
        }
        None => vec![Diagnostic::new(place, errors)],
    };
    let project = Project::load(&sources, files).map_err(failed)?;
    let translation = translate(
        &project,
        &choices(tree, &compose, &project),
        &relative_to(dir),
    );
    let roles = translation.map_err(failed)?.roles.into_iter();
    let mut roles = Entries::from_iter(
        roles.map(|(name, keys)| (node_of(&name.into(), place), node_of(&keys.into(), place))),
    );
    let count = roles.len();
    for (name, changes) in own {
        let has_program = |it: &Node| it.get("image").or(it.get("binary")).is_some();
        match roles[..count].iter_mut().find(|it| it.0.kind == name.kind) {
            Some((_, role)) => override_role(role, changes),
            None if has_program(changes) || has_program(tree) => {
                roles.push((name.clone(), changes.clone()))
            }
            None => {
                let names = Vec::from_iter(roles[..count].iter().map(|it| text(&it.0)));
                let message = format!(
                    "no service `{}` runs, and the role has no `image` or `binary`",
                    text(name)
                );
                return Err(vec![
                    Diagnostic::new(name.place, message).help(suggest(text(name), &names)),
                ]);
            }
        }
    }
    let key = entries(Some(tree)).iter().find(|it| text(&it.0) == "nodes");
    let key = key.map_or_else(|| node_of(&"nodes".into(), place), |it| it.0.clone());
    let roles = Node {
        place: key.place,
        kind: Kind::Map(roles),
    };
    set(tree, &key, Some(roles));
    Ok(Some(project))
}

fn choices(tree: &Node, compose: &ComposeFiles, project: &Project) -> Choices {
    let texts = |list: &List<Text>| Vec::from_iter(list.0.iter().map(|it| it.0.clone()));
    let with = |key: &str| {
        let is_set = |role: &Node| role.get(key).is_some_and(|it| decode_node(it) == Ok(true));
        let names = entries(tree.get("nodes"))
            .iter()
            .filter(|it| is_set(&it.1))
            .map(|it| text(&it.0));
        let names = Vec::from_iter(names);
        Vec::from_iter(
            project
                .services()
                .into_iter()
                .filter(|it| names.contains(&role_name(it))),
        )
    };
    // The command line of a test may name the port that it uses.
    let mut words = Vec::new();
    for (_, command) in entries(tree.get("commands")) {
        if let Some(Kind::List(run)) = command.get("run").map(|it| &it.kind) {
            words.extend(run.iter().map(text));
        }
        let env = entries(command.get("env")).iter();
        words.extend(
            env.filter(|it| text(&it.0) != "SERVICE_PORT")
                .map(|it| text(&it.1)),
        );
    }
    let has_protocol = tree
        .get("protocol")
        .is_some_and(|it| !it.is_null() && text(it) != "none");
    Choices {
        profiles: texts(&compose.profiles),
        caches: with("cache"),
        jobs: with("job"),
        skipped: texts(&compose.skip),
        port: compose.port.map(|it| it.0 as u16),
        test: (!has_protocol).then(|| words.join(" ")),
        is_stored: true,
    }
}

/// Replaces the value of `key` in `mapping`, or removes it.
fn set(mapping: &mut Node, key: &Node, value: Option<Node>) {
    if let Kind::Map(entries) = &mut mapping.kind {
        entries.retain(|it| it.0.kind != key.kind);
        entries.extend(value.map(|it| (key.clone(), it)));
    }
}

/// Applies the keys of `changes`. A mapping changes only its own entries, and null removes one.
fn override_role(role: &mut Node, changes: &Node) {
    if !matches!(changes.kind, Kind::Map(_)) {
        return *role = changes.clone();
    }
    let given = |it: &Node| Some(it.clone()).filter(|it| !it.is_null());
    // A mount point has one source.
    for (key, other) in [("volumes", "mounts"), ("mounts", "volumes")] {
        if let Some(mut rest) = role.get(other).cloned() {
            entries(changes.get(key))
                .iter()
                .for_each(|it| set(&mut rest, &it.0, None));
            set(role, &node_of(&other.into(), rest.place), Some(rest));
        }
    }
    for (key, value) in entries(Some(changes)) {
        let merged = match (role.get(text(key)), &value.kind) {
            (
                Some(
                    base @ Node {
                        kind: Kind::Map(_), ..
                    },
                ),
                Kind::Map(new),
            ) => {
                let mut merged = base.clone();
                new.iter()
                    .for_each(|(key, it)| set(&mut merged, key, given(it)));
                Some(merged)
            }
            _ => given(value),
        };
        set(role, key, merged);
    }
}
