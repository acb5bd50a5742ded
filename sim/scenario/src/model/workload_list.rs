//! The `workloads` list. Each item is a mapping with one key, the workload's kind.

use super::{guesses::explain_shares, no_workload};
use crate::{
    Decoder, Service, Vocabulary,
    language::{Value, as_written, read_all, schema, single_entry},
    workloads::{COMMANDS, Workload, WorkloadKind},
    yaml::{Diagnostic, Node, is_same_word, merged, parse_tree},
};
use serde_json::{Map, Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_collections::DynSort;

impl Value for Box<dyn Workload> {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let mut fields = decoder.fields(node, "a workload")?;
        let kinds: Vec<&'static WorkloadKind> = decoder
            .services()
            .iter()
            .flat_map(|service| service.workloads)
            // A plan can be read without its system file.
            .chain(
                (decoder.is_plan() || decoder.scope.profile.binary.is_some()).then_some(&COMMANDS),
            )
            .collect();
        let mut names: Vec<&'static str> = kinds.iter().map(|kind| kind.name).collect();
        names.dyn_sort();
        names.dedup();
        names.dyn_sort_by_key(|name| kinds.iter().position(|kind| kind.name == *name));
        let known = decoder.mistakes.len();
        let found = fields.one_of(decoder, &names);
        if let (None, Some((name, _)), Some(error)) = (
            &found,
            fields.first_remaining(),
            decoder.mistakes.get(known).cloned(),
        ) {
            let of = |service: &Service| service.workloads.iter().map(|kind| kind.name).collect();
            decoder.mistakes[known] = decoder
                .other_system_hint(name, false, of)
                .map_or(error.clone(), |help| error.help(help));
        }
        let (name, node) = found?;
        let kind = kinds
            .into_iter()
            .find(|kind| kind.name == name)
            .expect("`one_of` must return a known workload kind");
        let completed = with_defaults(decoder, name, node);
        let workload = (kind.read)(decoder, completed.as_ref().unwrap_or(node));
        explain_shares(decoder, kind, node);
        fields.finish(decoder);
        workload
    }

    fn write(&self) -> Yaml {
        single_entry(self.kind(), self.to_yaml())
    }

    fn form() -> String {
        "a workload".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let mut workload = Map::new();
        for kind in vocabulary
            .services
            .iter()
            .flat_map(|service| service.workloads)
        {
            let mut value = (kind.schema)(vocabulary);
            value["description"] = kind.about().into();
            match workload.get_mut(kind.name) {
                // Two systems have a workload with this name.
                Some(other) => *other = json!({ "anyOf": [other.take(), value] }),
                None => _ = workload.insert(kind.name.to_string(), value),
            }
        }
        let names: Vec<String> = workload.keys().cloned().collect();
        let mut workload = schema::closed(workload, &[]);
        workload["allOf"] = json!([schema::one_of(names.iter().map(String::as_str))]);
        workload
    }
}

/// Returns the options in `node` with the system's defaults for `kind`, if it has any.
fn with_defaults(decoder: &Decoder, kind: &str, node: &Node) -> Option<Node> {
    let binary = (decoder.scope.profile.binary.as_ref()).filter(|_| !decoder.is_plan())?;
    let (_, options) = binary
        .workload_defaults
        .iter()
        .find(|(name, _)| *name == kind)?;
    let mut defaults = parse_tree(options).expect("defaults are valid YAML");
    defaults.place = node.place;
    Some(merged(&defaults, node))
}

/// A list of workloads. Only a system file without `protocol` allows an empty one.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Workloads(pub(super) Vec<Box<dyn Workload>>);

impl Value for Workloads {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        if node.as_text().is_some_and(|text| is_same_word("all", text)) {
            return all_supported(decoder, node).map(Workloads);
        }
        let items = decoder.list(node, "`workloads`")?;
        let may_be_empty = decoder.scope.is_plan || no_workload::is_allowed(&decoder.scope.profile);
        if items.is_empty() && !may_be_empty {
            return decoder.error(Diagnostic::new(node.place, no_workload::NOT_ALLOWED));
        }
        read_all(decoder, items).map(Workloads)
    }

    fn write(&self) -> Yaml {
        self.0.iter().map(Value::write).collect()
    }

    fn form() -> String {
        "a list of workloads, or all".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        // The keywords for arrays do not apply to a string, nor does `pattern` to an array.
        json!({
            "type": ["array", "string"],
            "pattern": "^[Aa][Ll][Ll]$",
            "items": Box::<dyn Workload>::schema(vocabulary),
        })
    }
}

/// Returns the workloads that the keyword `all` at `node` selects.
fn all_supported(decoder: &mut Decoder, node: &Node) -> Option<Vec<Box<dyn Workload>>> {
    let binary = decoder.scope.profile.binary.clone();
    let Some(binary) = binary.filter(|binary| !binary.all_workloads.is_empty()) else {
        let message = "`workloads: all` needs a system file that describes the client";
        let help = "pass `--system FILE`, or list the workloads (see `squall list workloads`)";
        return decoder.error(Diagnostic::new(node.place, message).help(help));
    };
    let known = decoder.mistakes.len();
    let workloads = binary
        .all_workloads
        .iter()
        .map(|text| match parse_tree(text) {
            Ok(tree) => Value::read(decoder, &tree),
            Err(error) => decoder.error(error),
        });
    let workloads = workloads.collect();
    for error in &mut decoder.mistakes[known..] {
        error.place = node.place;
    }
    workloads
}
