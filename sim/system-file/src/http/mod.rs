//! The `http` section, which has a request template for each operation.

mod json;
mod request;
mod responses;
mod text;
mod workload;

pub use request::{Extractor, RequestTemplate};
pub use responses::{Meaning, Responses};
pub use text::{Escape, Fields, RequestText, params_in};

use super::values::{List, Map};
use request::HeaderName;
use serde_json::Value as Json;
use serde_yaml::{Mapping, Value as Yaml};
use squall_generic::{Request, WorkloadSpec};
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Arguments, Check, Value, arguments, arguments_of, as_written},
    yaml::Node,
};
use workload::{Requests, mapping};

/// The requests with which clients perform operations.
#[derive(Clone, Debug, PartialEq)]
pub struct Http {
    workloads: Vec<Requests>,
    /// The settings that all requests share.
    pub general: General,
}

arguments! {
    /// The keys that apply to all workloads.
    pub struct General, "`http`" {
        /// requests that each client sends before its first operation, or for each key if they use
        /// `{key}`. They must be safe to repeat
        setup: List<RequestTemplate>,
        /// headers for all requests
        headers: Map<HeaderName, RequestText>,
        /// the meaning of responses to all requests
        @flat responses: Responses,
    }
    check check
}

fn check(http: &General, check: &mut Check<'_>) {
    for request in &http.setup.0 {
        request.check_for(None, "setup", check);
    }
    let mut used = http.headers.0.iter().flat_map(|(_, value)| value.fields());
    if let Some(name) = used.find(|name| !text::GENERAL_FIELDS.contains(name)) {
        let message = format!("`{{{name}}}` has no value in the headers of all requests");
        check.error("headers", message).help = Some("move the header to a request".to_string());
    }
}

impl Http {
    fn requests(&self, workload: &WorkloadSpec) -> Option<&Requests> {
        self.workloads
            .iter()
            .find(|it| it.workload.name == workload.name)
    }

    /// Returns the template for a request, if there is one.
    pub fn template(&self, request: &Request) -> Option<&RequestTemplate> {
        self.requests(request.spec())?.template(request.operation())
    }

    /// Returns the operations of `workload` that have a template, or `None` if there are none.
    pub(super) fn operations(&self, workload: &WorkloadSpec) -> Option<Vec<&'static str>> {
        let (requests, all) = (self.requests(workload)?, workload.operations.iter());
        Some(
            all.filter_map(|op| requests.template(op).map(|_| op.name))
                .collect(),
        )
    }

    /// Returns the features of `workload` that these requests lack, each with the reason.
    pub fn unsupported(&self, workload: &WorkloadSpec) -> Vec<(&'static str, &'static str)> {
        let reason = "`http` has no requests for it";
        match self.requests(workload) {
            Some(requests) => requests.unsupported(),
            None => workload.features().map(|name| (name, reason)).collect(),
        }
    }
}

fn keys() -> String {
    let general = arguments_of::<General>().into_iter().map(|key| key.name);
    let workloads = WorkloadSpec::all().map(|workload| workload.name);
    Vec::from_iter(workloads.chain(general)).join(", ")
}

impl Value for Http {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let mut fields = mapping(decoder, node, General::WHAT, &keys())?;
        let mut workloads = Vec::new();
        for workload in WorkloadSpec::all() {
            let node = fields.optional(workload.name);
            workloads.extend(node.map(|node| Requests::read(workload, decoder, node)));
        }
        let general = General::take(decoder, &mut fields);
        let mut check = Check::new(decoder, &fields);
        if workloads.is_empty() && !check.has_unknown_keys() {
            let names = Vec::from_iter(WorkloadSpec::all().map(|it| it.name)).join(", ");
            let message = "`http` needs the requests of at least one workload";
            check.error("", message).help = Some(format!("add one of the keys {names}"));
        }
        fields.finish(decoder);
        Some(Http {
            workloads: workloads.into_iter().collect::<Option<_>>()?,
            general: general?,
        })
    }

    fn write(&self) -> Yaml {
        let mut all: Mapping = self.workloads.iter().map(Requests::entry).collect();
        self.general.put(&mut all);
        all.into()
    }

    fn form() -> String {
        format!("{{ {} }}", keys())
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let mut schema = General::schema(vocabulary);
        for workload in WorkloadSpec::all() {
            schema["properties"][workload.name] = Requests::schema(workload, vocabulary);
        }
        schema
    }
}
