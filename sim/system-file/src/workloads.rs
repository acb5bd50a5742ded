//! The values with which a system file describes the generic workloads of its client.

use serde_json::{Value as Json, json};
use serde_yaml::{Mapping, Value as Yaml};
use squall_generic::{GenericSuite, WorkloadSpec};
use squall_run::Suite;
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Value, as_written, schema, single_entry},
    yaml::{Diagnostic, Kind, Node},
};

/// An item of `client.workloads`: `set`, or `register: [read, write, cas]`.
#[derive(Clone, Debug, PartialEq)]
pub struct Implemented {
    pub workload: &'static WorkloadSpec,
    /// Empty if the item names none.
    pub operations: Vec<&'static str>,
}

fn read_workload(decoder: &mut Decoder, node: &Node) -> Option<&'static WorkloadSpec> {
    let words = Vec::from_iter(WorkloadSpec::all().map(|it| (it.name, it)));
    decoder.word(node, "a workload", &words)
}

fn read_operations(
    decoder: &mut Decoder,
    node: &Node,
    workload: &WorkloadSpec,
) -> Option<Vec<&'static str>> {
    let words = Vec::from_iter(workload.operations.iter().map(|op| (op.name, op.name)));
    let items = decoder.list(node, "the operations")?.iter();
    let names = items.map(|item| decoder.word(item, "an operation", &words));
    let names: Vec<&str> = names.collect::<Option<_>>()?;
    let mut required = workload
        .operations
        .iter()
        .filter(|op| op.optional.is_none());
    match required.find(|op| !names.contains(&op.name)) {
        // Transactions replace the other operations.
        Some(op) if !names.contains(&"txn") => {
            let message = format!("`{}` needs the operation `{}`", workload.name, op.name);
            decoder.error(Diagnostic::new(node.place, message).help("add it to this list"))
        }
        _ => Some(names),
    }
}

/// Returns the schema of a mapping whose keys are workloads.
fn by_workload(value: fn(&WorkloadSpec) -> Json) -> Json {
    let entries = WorkloadSpec::all().map(|it| (it.name.to_string(), value(it)));
    schema::closed(entries.collect(), &[])
}

impl Value for Implemented {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let (name, list) = match &node.kind {
            Kind::Map(entries) if entries.len() == 1 => (&entries[0].0, Some(&entries[0].1)),
            _ => (node, None),
        };
        let workload = read_workload(decoder, name)?;
        let operations = list.map_or(Some(vec![]), |it| read_operations(decoder, it, workload))?;
        Some(Implemented {
            workload,
            operations,
        })
    }

    fn write(&self) -> Yaml {
        if self.operations.is_empty() {
            self.workload.name.into()
        } else {
            single_entry(self.workload.name, self.operations.clone().into())
        }
    }

    fn form() -> String {
        "a workload such as `set`, or `register: [read, write, cas]`".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        let name = schema::words(WorkloadSpec::all().map(|it| it.name));
        let with_operations =
            by_workload(|it| schema::list(&schema::words(it.operations.iter().map(|op| op.name))));
        json!({ "anyOf": [name, with_operations] })
    }
}

/// The value of `workload_options`. An option that is given its default value is null here.
#[derive(Clone, Debug, PartialEq)]
pub struct WorkloadOptions(Mapping);

impl WorkloadOptions {
    pub fn of(&self, workload: &WorkloadSpec) -> Option<&Mapping> {
        self.0.get(workload.name)?.as_mapping()
    }
}

/// Returns the options in `node`, with the values that they have in `decoded`.
fn given_options(node: &Node, decoded: &Yaml) -> Mapping {
    let Kind::Map(entries) = &node.kind else {
        return Mapping::new();
    };
    let options = entries.iter().filter_map(|(key, _)| match &key.kind {
        Kind::Scalar(key) => Some((key.as_str().into(), decoded[key.as_str()].clone())),
        Kind::List(_) | Kind::Map(_) => None,
    });
    options.collect()
}

impl Value for WorkloadOptions {
    as_written!();

    fn absent() -> Option<Self> {
        Some(WorkloadOptions(Mapping::new()))
    }

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let (mut fields, mut all) = (decoder.fields(node, "`workload_options`")?, Mapping::new());
        let kinds = GenericSuite.workloads().iter();
        for kind in kinds.filter(|kind| WorkloadSpec::named(kind.name).is_some()) {
            if let Some(node) = fields.optional(kind.name)
                && let Some(workload) = kind.decode(decoder, node)
            {
                all.insert(
                    kind.name.into(),
                    given_options(node, &workload.to_yaml()).into(),
                );
            }
        }
        fields.finish(decoder);
        Some(WorkloadOptions(all))
    }

    fn write(&self) -> Yaml {
        self.0.clone().into()
    }

    fn form() -> String {
        "a mapping of workloads to their options".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        by_workload(|_| json!({ "type": "object" }))
    }
}
