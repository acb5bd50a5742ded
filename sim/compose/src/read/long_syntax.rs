//! Rewrites a service so that each key has one form. A list whose items have an identity, such as the
//! targets of `volumes`, becomes a mapping by that identity, and then merges like any other.

use super::{
    files::clean,
    value::{Data, Merge, Value},
};
use std::path::Path;

/// The options of a short volume that only concern the host.
const HOST_OPTIONS: &str =
    "rw z Z cached delegated consistent shared slave private rshared rslave rprivate";

pub(super) fn rewrite(service: &mut Value) -> Result<(), String> {
    service.entries()?;
    for value in service.entries_mut() {
        match value.key.as_str() {
            "command" | "entrypoint" => replaces(value),
            _ if value.is_null() => {}
            "healthcheck" => value.entry_mut("test").into_iter().for_each(replaces),
            "env_file" | "tmpfs" => value.data = Data::List(value.items().to_vec()),
            "environment" => {
                to_mapping(value, variable)?;
                value.entries_mut().iter_mut().for_each(replaces);
            }
            "depends_on" => to_mapping(value, |it| {
                Ok(mapping(
                    it,
                    it.text()?,
                    &[("condition", "service_started"), ("required", "true")],
                ))
            })?,
            "networks" => to_mapping(value, |it| Ok(it.derive(it.text()?, Data::Null)))?,
            "volumes" | "secrets" | "configs" if !matches!(value.data, Data::List(_)) => {
                return Err(value.problem("must be a list: start each item with `- `"));
            }
            "volumes" => to_mapping(value, volume)?,
            "secrets" => to_mapping(value, |it| granted_file(it, "/run/secrets"))?,
            "configs" => to_mapping(value, |it| granted_file(it, "/"))?,
            _ => {}
        }
    }
    Ok(())
}

fn replaces(value: &mut Value) {
    if value.merge == Merge::Combine {
        value.merge = Merge::Replace;
    }
}

fn to_mapping(value: &mut Value, entry: fn(&Value) -> Result<Value, String>) -> Result<(), String> {
    if let Data::List(items) = &value.data {
        let mut entries = Vec::new();
        for item in items.iter().filter(|it| it.merge != Merge::Remove) {
            entry(item)?.add_to(&mut entries);
        }
        value.data = Data::Map(entries);
    }
    value.entries().map(drop)
}

fn mapping(at: &Value, key: &str, entries: &[(&str, &str)]) -> Value {
    let entries = entries
        .iter()
        .map(|(key, text)| at.derive(key, Data::Text(text.to_string())));
    at.derive(key, Data::Map(entries.collect()))
}

fn variable(item: &Value) -> Result<Value, String> {
    let mut entry = match item.text()?.split_once('=') {
        Some((name, value)) => item.derive(name, Data::Text(value.to_string())),
        None => item.derive(item.text()?, Data::Null),
    };
    replaces(&mut entry);
    Ok(entry)
}

fn with_target(long: &Value, dir: &str, target: &str) -> Value {
    let mut entry = long.clone();
    entry.key = clean(&Path::new(dir).join(target)).display().to_string();
    replaces(&mut entry);
    entry
}

fn volume(item: &Value) -> Result<Value, String> {
    let Some(text) = item.as_text() else {
        return Ok(with_target(item, "/", item.required("target")?.text()?));
    };
    let invalid = || item.expected("`SOURCE:/TARGET`, optionally with `:ro`");
    let (source, target, options) = match Vec::from_iter(text.split(':'))[..] {
        ref parts if parts.contains(&"") => return Err(invalid()),
        [target] => ("", target, "rw"),
        [source, target] => (source, target, "rw"),
        [source, target, options] => (source, target, options),
        _ => return Err(invalid()),
    };
    let kind = if source.starts_with(['.', '/', '~']) {
        "bind"
    } else {
        "volume"
    };
    let mut long = mapping(item, "", &[("type", kind), ("source", source)]);
    for option in options.split(',') {
        let entry = match option {
            "ro" => item.derive("read_only", Data::Text("true".into())),
            "nocopy" => mapping(item, "volume", &[("nocopy", "true")]),
            _ if HOST_OPTIONS.split(' ').any(|it| it == option) => continue,
            _ => return Err(invalid()),
        };
        long.apply(item.derive("", Data::Map(vec![entry])));
    }
    long.written.clone_from(&item.written);
    Ok(with_target(&long, "/", target))
}

/// Converts an item of `secrets` or `configs`, whose files are in `dir` by default.
fn granted_file(item: &Value, dir: &str) -> Result<Value, String> {
    let long = item
        .as_text()
        .map_or(item.clone(), |name| mapping(item, "", &[("source", name)]));
    let source = long.required("source")?.text()?;
    Ok(with_target(
        &long,
        dir,
        long.text_at("target")?.unwrap_or(source),
    ))
}
