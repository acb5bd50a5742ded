//! Lists the operations of a history as data, with the requests that perform them.

use super::{programs::Programs, python::pattern, stores::StoreRequests};
use crate::{
    clients::protocol::{HttpRequest, nodes_variable},
    file::{Fields, Http, Meaning, ProtocolName, RequestTemplate},
};
use serde_json::{Map, Value as Json, json};
use squall_generic::{Guarantee, OpSpec, Request, Returns, WorkloadSpec};
use squall_history::{
    ClientId, CommandOp, EffectChange, Entry, EntryKind, NodeId, Op, OpId, SimTime,
};
use squall_scenario::{Plan, language::Value};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The workloads in which a read can show that a write is missing.
const READABLE: [&str; 4] = ["register", "set", "list-append", "counter"];

/// The most operations of a script, and the most clients.
const OPERATIONS_MAX: usize = 100_000;
const CLIENTS_MAX: usize = 250;

/// The places of a result in the outputs of the generic operations and of the native ones.
const RESULTS: [&str; 5] = ["/value", "/list", "/count", "/applied", "/got/value"];

/// The time after a crash within which a response was probably in flight.
const IN_FLIGHT: Duration = Duration::from_millis(20);

struct Operation<'a> {
    id: OpId,
    client: ClientId,
    node: NodeId,
    /// The position of its invocation in the history.
    index: usize,
    times: [SimTime; 2],
    has_succeeded: bool,
    /// Its completion in the simulation, if it has one.
    end: Option<&'a EntryKind>,
    ask: Op,
    /// The workload, the operation and its fields, unless a script cannot perform it.
    fields: Option<Json>,
}

pub(super) struct Operations<'a> {
    programs: &'a Programs<'a>,
    plan: &'a Plan,
    store: Option<StoreRequests<'a>>,
    all: Vec<Operation<'a>>,
    /// The number of entries whose operations the script sends.
    entries: usize,
}

/// Returns a time in seconds, rounded down to microseconds.
pub(super) fn seconds(time: SimTime) -> f64 {
    (time.0 / 1_000) as f64 / 1e6
}

/// Translates the operations of a native protocol that concern one key.
fn native_fields(ask: &Json) -> Option<Json> {
    let (verb, fields) = ask.as_object()?.iter().next()?;
    let op = match verb.as_str() {
        "get" => "read",
        "put" => "write",
        "cas" | "delete" => verb,
        "once" => return native_fields(&fields["op"]),
        _ => return None,
    };
    let mut all = json!({ "workload": "register", "op": op, "key": fields["key"] });
    if let Some(value) = fields.get("value") {
        (all["value"], all["expected"]) = (value.clone(), fields["expect"].clone());
    }
    Some(all)
}

fn fields_of(ask: &Op) -> Option<Json> {
    if let Some(CommandOp { name, .. }) = ask.get() {
        let command = format!("command {name}");
        return Some(
            json!({ "workload": "commands", "op": "run", "key": name, "command": command }),
        );
    }
    match ask.get::<Request>() {
        Some(request) => {
            let mut all = request.to_json();
            all["key"] = request.key.as_str().into();
            Some(all)
        }
        None => native_fields(&json!(ask)),
    }
}

/// Describes the responses to a template. `op` is `None` for a setup request.
fn describe_template(http: &Http, template: &RequestTemplate, op: Option<&OpSpec>) -> Json {
    let names = ["not_found", "conflict", "fail", "unknown", "ok"];
    let meanings = names
        .into_iter()
        .zip(Meaning::ALL)
        .filter(|it| it.1.applies_to(op));
    let (mut listed, mut defaults) = (Vec::new(), Vec::new());
    for (name, meaning) in meanings {
        match (template.responses.rules(meaning)).or_else(|| http.general.responses.rules(meaning))
        {
            Some(rules) => listed.extend(rules.into_iter().map(|(statuses, body)| {
                json!([name, statuses.start(), statuses.end(), pattern(body)])
            })),
            None => {
                let statuses = Vec::from_iter((200..600).filter(|it| meaning.is_default_for(*it)));
                let ranges = statuses.chunk_by(|a, b| a + 1 == *b);
                defaults.extend(ranges.map(|it| json!([name, it.first(), it.last(), ""])));
            }
        }
    }
    let returns = match op.map(|it| it.returns) {
        Some(Returns::Set | Returns::List) => "list",
        Some(Returns::Applied | Returns::Grant) => "flag",
        _ => "text",
    };
    let mut place = template
        .value
        .as_ref()
        .map_or(json!({}), |it| json!(it.write()));
    if let Some(regex) = place.get_mut("regex") {
        *regex = pattern(regex.as_str().unwrap_or_default()).into();
    }
    json!({ "responses": ([listed, defaults].concat()), "returns": returns, "value": place })
}

impl<'a> Operations<'a> {
    pub(super) fn of(programs: &'a Programs<'a>, plan: &'a Plan, history: &'a [Entry]) -> Self {
        let first = programs.topology.nodes.iter().find(|it| it.serves_clients);
        let first = first.map_or(NodeId(1), |it| it.id);
        let (mut all, mut pending) = (Vec::<Operation<'_>>::new(), BTreeMap::new());
        let store = StoreRequests::of(programs);
        let (mut asked, mut crash) = (BTreeMap::new(), None);
        for (index, Entry { t, what }) in history.iter().enumerate() {
            match what {
                EntryKind::Invoke { client, op, ask } => {
                    pending.insert(*op, all.len());
                    all.push(Operation {
                        id: *op,
                        client: *client,
                        node: first,
                        index,
                        times: [*t, SimTime(u64::MAX)],
                        has_succeeded: false,
                        end: None,
                        ask: ask.clone(),
                        fields: fields_of(ask)
                            .filter(|_| store.as_ref().is_none_or(|it| it.can_perform(ask))),
                    });
                }
                EntryKind::Asks { client, node } if (1..=plan.nodes()).contains(&node.0) => {
                    asked.insert(*client, *node);
                }
                EntryKind::Effect(it)
                    if matches!(
                        it.change,
                        EffectChange::Kill | EffectChange::PowerLoss { .. }
                    ) =>
                {
                    crash = Some(*t);
                }
                EntryKind::Ok { op, .. }
                | EntryKind::Fail { op, .. }
                | EntryKind::Info { op, .. } => {
                    let Some(own) = pending.remove(op).map(|it| &mut all[it]) else {
                        continue;
                    };
                    own.has_succeeded = matches!(what, EntryKind::Ok { .. });
                    own.end = Some(what);
                    own.node = asked.get(&own.client).copied().unwrap_or(first);
                    let is_in_flight = |at: &SimTime| own.times[0] < *at && *t < *at + IN_FLIGHT;
                    own.times[1] = crash
                        .filter(|at| own.has_succeeded && is_in_flight(at))
                        .unwrap_or(*t);
                }
                _ => {}
            }
        }
        Operations {
            programs,
            plan,
            store,
            all,
            entries: history.len(),
        }
    }

    pub(super) fn limit_to(&mut self, history: &[Entry]) {
        self.entries = history.len();
    }

    fn sent(&self) -> impl Iterator<Item = &Operation<'a>> {
        self.all.iter().filter(|it| it.index < self.entries)
    }

    /// Returns a read of each key that an operation writes, with that operation.
    fn reads(&self) -> Vec<(&Operation<'a>, Json)> {
        let mut all = BTreeMap::new();
        for (operation, fields) in self.sent().filter_map(|it| Some((it, it.fields.as_ref()?))) {
            let (workload, key) = (fields["workload"].as_str(), fields["key"].as_str());
            if READABLE.contains(&workload.unwrap_or_default()) && fields["steps"].is_null() {
                let read = json!({ "workload": workload, "op": "read", "key": key });
                all.entry((workload, key)).or_insert((operation, read));
            }
        }
        all.into_values().collect()
    }

    /// Returns false if one of these operations belongs to a workload whose reads a script cannot check.
    pub(super) fn are_readable(&self, ids: &[OpId]) -> bool {
        let chosen = self.all.iter().filter(|it| ids.contains(&it.id));
        let mut requests = chosen.filter_map(|it| Some((it.ask.get::<Request>()?, &it.fields)));
        requests.all(|(it, fields)| {
            READABLE.contains(&it.workload) && it.steps.is_empty() && fields.is_some()
        })
    }

    pub(super) fn has_guarantee(&self, guarantee: Guarantee) -> bool {
        let mut requests = self.sent().filter_map(|it| it.ask.get::<Request>());
        requests.any(|it| it.guarantee == guarantee)
    }

    /// Returns whether reads can show a missing write, and if so the seconds for which they may lag.
    pub(super) fn lag_of_reads(&self) -> Option<f64> {
        let lag = |it: &Request| {
            if matches!(
                it.guarantee,
                Guarantee::Linearizable | Guarantee::ReadAfterWrite
            ) {
                0.0
            } else {
                (f64::from(it.settle_ms) / 1e3).max(10.0)
            }
        };
        let reads = self.reads().into_iter();
        reads
            .map(|it| it.0.ask.get().map_or(0.0, lag))
            .reduce(f64::max)
    }

    /// Returns the operations on the keys of `witnesses`, with their simulated outcomes. After the first
    /// `entries` of the history a script only reads, so the list ends at the next other operation.
    pub(super) fn simulated(&self, witnesses: &[OpId], entries: usize) -> Vec<Json> {
        let all = Vec::from_iter(
            self.all
                .iter()
                .filter_map(|it| Some((it, it.fields.as_ref()?))),
        );
        let keys = all.iter().filter(|it| witnesses.contains(&it.0.id));
        let keys = BTreeSet::from_iter(keys.map(|it| it.1["key"].as_str()));
        let related = all.iter().filter(|it| keys.contains(&it.1["key"].as_str()));
        let related = related.take_while(|it| it.0.index < entries || it.1["op"] == "read");
        let describe = |(operation, fields): &(&Operation<'_>, &Json)| {
            let (outcome, output) = match operation.end {
                Some(EntryKind::Ok { output, .. }) => ("ok", json!(output)),
                Some(EntryKind::Fail { .. }) => ("fail", Json::Null),
                _ => ("unknown", Json::Null),
            };
            let result = RESULTS.iter().find_map(|it| output.pointer(it));
            json!({ "op": fields, "times": operation.times.map(seconds), "outcome": outcome, "result": result })
        };
        related.map(describe).collect()
    }

    pub(super) fn omitted(&self) -> Option<String> {
        let omitted = self.sent().filter(|it| it.fields.is_none());
        let verbs = Vec::from_iter(BTreeSet::from_iter(omitted.map(|it| it.ask.verb()))).join(", ");
        (!verbs.is_empty()).then(|| format!("the script leaves out these operations: {verbs}"))
    }

    /// Adds the times, the hosts and the request to `fields`.
    fn describe(
        &self,
        operation: &Operation<'_>,
        fields: &Json,
        templates: &mut Map<String, Json>,
    ) -> Json {
        let (document, mut all) = (self.programs.document(), fields.clone());
        all["number"] = operation.id.0.into();
        all["client"] = operation.client.to_string().into();
        all["node"] = operation.node.to_string().into();
        [all["began"], all["ended"]] = operation.times.map(|it| seconds(it).into());
        all["succeeded"] = operation.has_succeeded.into();
        let [workload, op] = ["workload", "op"].map(|it| fields[it].as_str().unwrap_or_default());
        let Some((workload, op)) =
            WorkloadSpec::named(workload).and_then(|it| Some((it, it.operation(op)?)))
        else {
            return all;
        };
        if *document.protocol == ProtocolName::JsonLines {
            all["line"] = fields.clone();
        }
        if let (Some(store), Some(request)) = (&self.store, operation.ask.get::<Request>()) {
            // A final read borrows the guarantee of an operation on its key.
            let mut read = Request::of(workload, op, &request.key);
            read.guarantee = request.guarantee;
            all["request"] = store.describe(if op.name == request.op {
                request
            } else {
                &read
            });
        }
        let Some(http) = &document.http else {
            return all;
        };
        let mut values = Fields(all.clone());
        values.0["request_id"] = format!("{}-{}", operation.client, operation.id.0).into();
        for (name, value) in document.revealed(self.plan.params()) {
            values.0[format!("param.{name}")] = value.as_str().into();
        }
        let mut render = |name: String, template, op| {
            templates
                .entry(name)
                .or_insert_with(|| describe_template(http, template, op));
            HttpRequest::new(http, template, op, &values).to_json()
        };
        if let Some(template) = http.template(&Request::of(workload, op, "")) {
            all["request"] = render(format!("{} {}", workload.name, op.name), template, Some(op));
        }
        let setup = http.general.setup.0.iter().enumerate();
        all["setup"] = setup
            .map(|(index, it)| render(format!("setup {index}"), it, None))
            .collect();
        all
    }

    /// Returns the contents of `operations.json`. `witnesses` are the operations that show the
    /// violation, and `clients` those that faults name.
    pub(super) fn to_json(
        &self,
        (witnesses, compares_replicas): (&[OpId], bool),
        clients: &BTreeSet<ClientId>,
    ) -> Result<Json, String> {
        let (document, mut templates) = (self.programs.document(), Map::new());
        let mut describe =
            |it: &Operation<'_>, fields: &Json| self.describe(it, fields, &mut templates);
        let sent = self
            .sent()
            .filter_map(|it| Some(describe(it, it.fields.as_ref()?)));
        let sent = Vec::from_iter(sent.take(OPERATIONS_MAX + 1));
        let mut reads = Vec::from_iter(self.reads().iter().map(|(it, read)| describe(it, read)));
        reads
            .iter_mut()
            .for_each(|it| it["succeeded"] = true.into());
        if compares_replicas && document.protocol.is_native() {
            reads.truncate(1);
            reads.iter_mut().for_each(|it| it["op"] = "dump".into());
        }
        let performable = self.all.iter().filter(|it| it.fields.is_some());
        let failed = performable
            .clone()
            .filter(|it| it.index >= self.entries && !it.has_succeeded);
        let witnesses = performable.clone().filter(|it| witnesses.contains(&it.id));
        let probe = witnesses.chain(failed).chain(performable).next();
        let probe = probe.and_then(|it| Some(describe(it, it.fields.as_ref()?)));
        let clients = self
            .all
            .iter()
            .map(|it| it.client)
            .chain(clients.iter().copied());
        let clients = BTreeSet::from_iter(clients.chain([ClientId(1)]));
        if sent.len() > OPERATIONS_MAX || clients.len() > CLIENTS_MAX {
            return Err(format!(
                "a script can have {OPERATIONS_MAX} operations and {CLIENTS_MAX} clients"
            ));
        }
        let nodes: Vec<Json> = serde_json::from_str(&nodes_variable(&self.programs.topology))
            .expect("the variable is a JSON list");
        let names = self
            .programs
            .topology
            .nodes
            .iter()
            .map(|it| it.id.to_string());
        Ok(json!({
            "protocol": {
                "name": document.protocol.name(),
                "templates": templates,
                "store": self.store.as_ref().map(StoreRequests::settings),
                "nodes": BTreeMap::from_iter(names.zip(nodes)),
            },
            "clients": Vec::from_iter(clients.iter().map(ClientId::to_string)),
            "timeout": self.plan.client_options.timeout.as_secs_f64(),
            "is_sticky": self.plan.client_options.sticky.is_some(),
            "operations": sent,
            "reads": reads,
            "probe": probe,
        }))
    }
}
