//! The requests of one workload, with a key for each of its operations.

use super::{request::RequestTemplate, text::has_template};
use serde_json::Value as Json;
use serde_yaml::{Mapping, Value as Yaml};
use squall_generic::{OpSpec, WorkloadSpec};
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Check, Value, describe, schema, take},
    yaml::{Fields, Node},
};
use std::{collections::BTreeMap, sync::LazyLock};

/// The name of each workload in backquotes, for error messages.
static QUOTED: LazyLock<BTreeMap<&str, String>> = LazyLock::new(|| {
    let names = WorkloadSpec::all().map(|workload| workload.name);
    names.map(|name| (name, format!("`{name}`"))).collect()
});

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Requests {
    pub(super) workload: &'static WorkloadSpec,
    templates: Vec<(&'static OpSpec, RequestTemplate)>,
}

/// Returns the entries of a mapping. If `node` is not one, the error lists its `keys`.
pub(super) fn mapping<'n>(
    decoder: &mut Decoder,
    node: &'n Node,
    what: &'static str,
    keys: &str,
) -> Option<Fields<'n>> {
    let fields = decoder.fields(node, what);
    if fields.is_none() {
        let help = &mut decoder.mistakes.last_mut()?.help;
        help.get_or_insert(format!("its keys are {keys}"));
    }
    fields
}

fn operations(workload: &WorkloadSpec) -> impl Iterator<Item = &'static OpSpec> {
    workload
        .operations
        .iter()
        .copied()
        .filter(|op| has_template(op))
}

fn keys(workload: &WorkloadSpec) -> String {
    Vec::from_iter(operations(workload).map(|op| op.name)).join(", ")
}

impl Requests {
    pub(super) fn read(
        workload: &'static WorkloadSpec,
        decoder: &mut Decoder,
        node: &Node,
    ) -> Option<Requests> {
        let mut fields = mapping(decoder, node, &QUOTED[workload.name], &keys(workload))?;
        let (mut templates, mut is_complete) = (Vec::new(), true);
        for op in operations(workload) {
            let template = match op.optional {
                Some(_) => take(decoder, &mut fields, op.name, None),
                None => take::<RequestTemplate>(decoder, &mut fields, op.name, None).map(Some),
            };
            is_complete &= template.is_some();
            templates.extend(template.flatten().map(|template| (op, template)));
        }
        let requests = Requests {
            workload,
            templates,
        };
        if is_complete {
            requests.check(&mut Check::new(decoder, &fields));
        }
        fields.finish(decoder);
        is_complete.then_some(requests)
    }

    fn check(&self, check: &mut Check<'_>) {
        for (op, template) in &self.templates {
            template.check_for(Some(op), op.name, check);
            if let Some(other) = self.keyed().filter(|_| !template.uses("key")) {
                let message = format!("`{}` does not use `{{key}}`, but `{other}` does", op.name);
                let help = "add `{key}` to its path or body";
                check.error(op.name, message).help = Some(help.to_string());
            }
        }
    }

    /// Returns the name of the first operation whose request uses `{key}`.
    fn keyed(&self) -> Option<&'static str> {
        let mut templates = self.templates.iter();
        templates.find_map(|(op, template)| template.uses("key").then_some(op.name))
    }

    pub(super) fn template(&self, op: &OpSpec) -> Option<&RequestTemplate> {
        let mut templates = self.templates.iter();
        templates.find_map(|(known, template)| (known.name == op.name).then_some(template))
    }

    pub(super) fn unsupported(&self) -> Vec<(&'static str, &'static str)> {
        let ops = self.workload.operations.iter();
        let missing = ops.filter(|op| self.template(op).is_none());
        let mut all = Vec::from_iter(missing.filter_map(|op| Some((op.name, op.optional?))));
        if self.keyed().is_none() {
            let reason = "its requests do not use `{key}`, so it must have `keys: 1` and no \
                          `rotate_after` or `write_once`";
            all.push((self.workload.objects, reason));
        }
        all
    }

    /// Returns the workload's key and value in `http`.
    pub(super) fn entry(&self) -> (Yaml, Yaml) {
        let templates = self.templates.iter();
        let all = Mapping::from_iter(templates.map(|(op, it)| (op.name.into(), it.write())));
        (self.workload.name.into(), all.into())
    }

    pub(super) fn schema(workload: &WorkloadSpec, vocabulary: &Vocabulary) -> Json {
        let arguments = operations(workload).map(|op| match op.optional {
            Some(_) => describe::<Option<RequestTemplate>>(op.name, &[op.about], None),
            None => describe::<RequestTemplate>(op.name, &[op.about], None),
        });
        let mut schema = schema::mapping(&Vec::from_iter(arguments), vocabulary);
        let (keys, name) = (keys(workload), workload.name);
        schema["description"] =
            format!("{{ {keys} }}: the requests of the `{name}` workload").into();
        schema
    }
}
