//! The syntax of requests in a `script` workload.

use crate::{request::Request, spec::WorkloadSpec};
use serde_json::json;
use squall_history::Op;
use squall_scenario::{
    as_written,
    language::schema::words,
    workloads::{Rename, ScriptSyntax},
    yaml::Diagnostic,
};

pub(crate) static SYNTAX: ScriptSyntax = ScriptSyntax {
    example: "script: { ops: [ { at: 1s, op: { workload: set, op: add, key: set1, value: 7 } } ] }",
    about: "op: an operation with the fields of the client protocol, and optionally `guarantee` \
            and `settle_ms`",
    keys: &["op"],
    read: |decoder, _, node| {
        let request: Request = decoder.typed(node)?;
        match request.validate() {
            Ok(()) => Some(Op::new(request)),
            Err(message) => decoder.error(Diagnostic::new(node.place, message)),
        }
    },
    write: |op| as_written(op.get::<Request>()?).map(|yaml| ("op", yaml)),
    schemas: |_| {
        let workload = words(WorkloadSpec::all().map(|workload| workload.name));
        let schema = json!({
            "type": "object",
            "required": ["workload", "op"],
            "properties": { "workload": workload },
        });
        [("op".to_string(), schema)].into_iter().collect()
    },
    probe: &|ops| {
        let mut requests = ops.iter().filter_map(|op| op.get::<Request>());
        let inspection = |request: &Request| Some(request.inspection(request.accesses().next()?.1));
        Op::new(requests.find_map(inspection).unwrap_or_else(placeholder))
    },
    renamed,
};

/// Renames the values of a request. A new value must start with a digit, as generated ones do, since
/// a service may store them as numbers.
fn renamed(op: &Op, rename: &mut Rename<'_>) -> Op {
    let Some(mut request) = op.get::<Request>().cloned() else {
        return op.clone();
    };
    let steps = request.steps.iter_mut().map(|step| &mut step.value);
    let own = [
        &mut request.expected,
        &mut request.value,
        &mut request.owner,
    ];
    for value in steps.chain(own).filter(|it| !it.is_empty()) {
        let mut new = value.clone();
        rename(&mut new);
        if new.starts_with(|first: char| first.is_ascii_digit()) {
            *value = new;
        }
    }
    Op::new(request)
}

fn placeholder() -> Request {
    let first = crate::workloads::WORKLOADS[0].spec;
    Request::of(first, first.inspection, "placeholder")
}

/// Returns whether `request` is the read that represents a script's liveness probe when the
/// script's operations are unknown. It does not imply that the script uses registers.
pub fn is_placeholder(request: &Request) -> bool {
    *request == placeholder()
}
