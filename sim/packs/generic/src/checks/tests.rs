//! Runs every workload against an in-memory service, with and without a planted fault.

use crate::{ClientEvent, Generic, Request, Response};
use squall_env::{Env, LocalInstant};
use squall_history::{
    Codec, Failure, NodeId, Op, OpResponse, Outcome, SeededStream, StreamEvent, stream,
};
use squall_judge::{CheckResults, Verdict, VerdictKind, check_history};
use squall_run::{
    BoxFuture, Capabilities, Checker, Client, ClientContext, FinalReads, NodeContext, Pack, SimEnv,
    StreamSink,
};
use squall_scenario::{Vocabulary, workloads::WorkloadKind};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    time::Duration,
};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fault {
    None,
    /// Many operations have an unknown outcome, and half of those take effect.
    Timeouts,
    /// Reads return the state of 30 operations ago.
    StaleReads,
    /// All data is lost once, and later writes are acknowledged but dropped.
    DataLoss,
    /// Some writes take effect twice.
    Duplicates,
    /// Some writes take effect although they report a failure.
    WrongFailures,
    /// The 20th operation loses all data.
    EarlyDataLoss,
    /// Later values lose their last byte.
    Truncation,
    /// Later values end with a zero byte.
    ZeroedEnd,
    /// Each dequeue takes half a second.
    SlowDequeues,
    /// Dequeues return the newest value.
    Lifo,
    /// Like `Timeouts`, but a queue of 30 values appears empty.
    HiddenValues,
    /// Locks are sometimes freed while they are held.
    Expiry,
    /// Like `Expiry`, but only because the holder's program restarts.
    SessionEnd,
    /// Fencing tokens sometimes start again from 1.
    TokenReset,
    /// Transactions read from the state of 3 operations ago.
    OldSnapshots,
    /// Some transfers do not credit their destination.
    HalfTransfers,
    /// Transfers do not check the balance.
    Overdrafts,
    /// Releases are acknowledged but have no effect.
    StuckLocks,
    /// This operation always fails.
    Rejects(&'static str),
    /// Every operation fails.
    Unreachable,
    /// Reads find nothing.
    BlindReads,
    /// Reads return their value inside a JSON object.
    WrappedReads,
    /// Reads of a missing key return a message.
    MissingAsText,
    /// Some writes have an unknown outcome, and are visible only until the next write.
    RolledBackAdds,
    /// Each client uses its own node, and the first write to a key wins over all later ones.
    FirstWriteWins,
    /// Reads on n2 find nothing.
    EmptyReplica,
    /// Reads on n2 find nothing until 5 seconds after the first read on a specific node.
    SlowReplica,
    /// The [`LATE_READS`] after a change find nothing.
    LateReads,
    /// Reads on n2 fail.
    SilentReplica,
    /// Like `EmptyReplica` for 5 seconds, and then like `SilentReplica`.
    EmptyThenSilentReplica,
    /// Like `SlowReplica`, and each read on n3 times out after 4 seconds.
    SlowAndHangingReplicas,
}

/// These reads follow the load, and outlast the default `settle`.
const LATE_READS: std::ops::Range<usize> = 4..20;

type Data = BTreeMap<String, Vec<String>>;

struct Store {
    fault: Fault,
    data: Data,
    past: Vec<Data>,
    token: i64,
    /// The key and value of the write that the next write rolls back.
    tentative: Option<(String, String)>,
    /// The time of the first read on a specific node.
    start: Duration,
    rng: SeededStream,
}

impl Store {
    /// Returns whether less than 5 seconds have passed since the first read on a specific node.
    fn is_early(&self) -> bool {
        SimEnv::now().since(LocalInstant::default()) < self.start + Duration::from_secs(5)
    }

    fn requests_without_change(&self) -> usize {
        let newest_first = self.past.iter().rev();
        newest_first.take_while(|past| **past == self.data).count()
    }

    fn read(&self, key: &str) -> Vec<String> {
        let lag = match self.fault {
            Fault::StaleReads => 30,
            Fault::OldSnapshots => 3,
            Fault::BlindReads => return vec![],
            Fault::LateReads if LATE_READS.contains(&self.requests_without_change()) => {
                return vec![];
            }
            _ => return self.data.get(key).cloned().unwrap_or_default(),
        };
        // The lag ends with the load, because each final read adds to `past`.
        let old = &self.past[self.past.len().saturating_sub(lag)];
        old.get(key).cloned().unwrap_or_default()
    }

    /// Stores a bank as a list of changes, such as `2 -30`.
    fn apply_to_bank(&mut self, request: &Request) -> Response {
        let balances = |changes: &[String]| {
            let mut all = BTreeMap::new();
            for (account, change) in changes.iter().filter_map(|it| it.split_once(' ')) {
                *all.entry(account.to_string()).or_insert(100) += change.parse::<i64>().unwrap();
            }
            all
        };
        let fields = ["from", "to", "amount"].map(|name| request.number(name));
        let [Some(from), Some(to), Some(amount)] = fields else {
            return Response::Counts(match self.fault {
                Fault::WrappedReads => [("rows".to_string(), 5)].into(),
                _ => balances(&self.read(&request.key)),
            });
        };
        let changes = self.data.entry(request.key.clone()).or_default();
        let balance = balances(changes).remove(&from.to_string()).unwrap_or(100);
        if balance < amount && self.fault != Fault::Overdrafts {
            return Response::Applied(false);
        }
        changes.push(format!("{from} -{amount}"));
        if self.fault != Fault::HalfTransfers || self.rng.ratio(7, 8) {
            changes.push(format!("{to} {amount}"));
        }
        Response::Applied(true)
    }

    fn apply(&mut self, request: &Request) -> Response {
        if request.workload == "bank" {
            return self.apply_to_bank(request);
        }
        if request.op == "read" {
            let is_behind = match self.fault {
                Fault::EmptyReplica | Fault::EmptyThenSilentReplica => true,
                Fault::SlowReplica | Fault::SlowAndHangingReplicas => self.is_early(),
                _ => false,
            };
            let values = if is_behind && request.replica == Some(NodeId(2)) {
                vec![]
            } else {
                self.read(&request.key)
            };
            return match (request.workload, values.last(), self.fault) {
                ("register", Some(value), Fault::WrappedReads) => {
                    Response::Value(Some(format!("{{\"value\":\"{value}\"}}")))
                }
                ("register", None, Fault::MissingAsText) => {
                    Response::Value(Some("no such key".to_string()))
                }
                ("register", value, _) => Response::Value(value.cloned()),
                ("counter", ..) => Response::Count(values.len() as i64),
                _ => Response::List(values),
            };
        }
        if request.op == "txn" {
            let mut own = Data::new();
            let steps = request.steps.iter().map(|step| {
                let snapshot = self.read(&step.key);
                let list = own.entry(step.key.clone()).or_insert(snapshot);
                if step.op == "read" {
                    return list.clone();
                }
                list.push(step.value.clone());
                let stored = self.data.entry(step.key.clone()).or_default();
                stored.push(step.value.clone());
                vec![]
            });
            return Response::Steps(steps.collect());
        }
        let values = self.data.entry(request.key.clone()).or_default();
        match request.op {
            "cas" if values.last() != Some(&request.expected) => Response::Applied(false),
            "acquire" if !values.is_empty() => Response::Applied(false),
            "cas" => {
                values.push(request.value.clone());
                Response::Applied(true)
            }
            "acquire" => {
                values.push(request.owner.clone());
                self.token += 1;
                Response::Token(self.token)
            }
            "release" if self.fault == Fault::StuckLocks => Response::Done,
            "release" => {
                values.retain(|owner| *owner != request.owner);
                Response::Done
            }
            "write" if self.fault == Fault::FirstWriteWins && !values.is_empty() => Response::Done,
            "delete" => {
                values.clear();
                Response::Done
            }
            "dequeue" if self.fault == Fault::HiddenValues && values.len() == 30 => {
                Response::Value(None)
            }
            "dequeue" if self.fault == Fault::Lifo => Response::Value(values.pop()),
            "dequeue" => Response::Value((!values.is_empty()).then(|| values.remove(0))),
            _ if self.fault == Fault::ZeroedEnd && self.past.len() > 50 => {
                values.push(format!("{}\0", &request.value[..request.value.len() - 1]));
                Response::Done
            }
            _ if self.fault == Fault::Truncation && self.past.len() > 50 => {
                values.push(request.value[..request.value.len() - 1].to_string());
                Response::Done
            }
            _ => {
                values.push(request.value.clone());
                Response::Done
            }
        }
    }

    fn perform(&mut self, request: &Request) -> Outcome<Response> {
        let failure = Outcome::Fail(Failure {
            code: "unavailable",
            why: "405 Method Not Allowed".to_string(),
        });
        self.past.push(self.data.clone());
        let (is_rare, stores) = (self.rng.ratio(1, 8), !request.value.is_empty());
        if request.replica.is_some() && self.start.is_zero() {
            self.start = SimEnv::now().since(LocalInstant::default());
        }
        match self.fault {
            Fault::Unreachable => return failure,
            Fault::EmptyThenSilentReplica
                if request.replica == Some(NodeId(2)) && !self.is_early() =>
            {
                return failure;
            }
            Fault::SilentReplica if request.replica == Some(NodeId(2)) => return failure,
            Fault::Rejects(verb) if verb == request.op => return failure,
            Fault::Timeouts | Fault::HiddenValues if is_rare => {
                if self.rng.ratio(1, 2) {
                    self.apply(request);
                }
                return Outcome::Info("timed out".to_string());
            }
            Fault::RolledBackAdds if stores => {
                if let Some((key, value)) = self.tentative.take() {
                    self.data.entry(key).or_default().retain(|it| *it != value);
                }
                if is_rare {
                    self.apply(request);
                    self.tentative = Some((request.key.clone(), request.value.clone()));
                    return Outcome::Info("timed out".to_string());
                }
            }
            Fault::WrongFailures if is_rare && stores => {
                self.apply(request);
                return failure;
            }
            Fault::Duplicates if is_rare && (stores || request.op == "increment") => {
                self.apply(request);
            }
            Fault::DataLoss if self.past.len() > 100 => self.data.clear(),
            Fault::EarlyDataLoss if self.past.len() == 20 => self.data.clear(),
            Fault::Expiry if is_rare => self.data.clear(),
            Fault::TokenReset if is_rare => self.token = 0,
            _ => {}
        }
        Outcome::Ok(OpResponse {
            output: self.apply(request),
            position: None,
        })
    }
}

struct InMemory(Arc<Mutex<Store>>);

struct InMemoryClient {
    store: Arc<Mutex<Store>>,
    sink: StreamSink,
    has_restarted: bool,
    node: NodeId,
}

impl Client for InMemoryClient {
    fn call<'a>(&'a mut self, op: &'a Op) -> BoxFuture<'a, Outcome> {
        Box::pin(async move {
            if std::mem::take(&mut self.has_restarted) {
                let event = StreamEvent::new(ClientEvent::ProgramStarted);
                self.sink.record_event(event);
            }
            let request: &Request = op.get().unwrap();
            if self.store.lock().unwrap().fault == Fault::FirstWriteWins {
                self.sink.record_target(self.node);
            }
            let hangs = self.store.lock().unwrap().fault == Fault::SlowAndHangingReplicas;
            if hangs && request.replica == Some(NodeId(3)) {
                SimEnv::sleep(Duration::from_secs(4)).await;
                return Outcome::Info("timed out".to_string());
            }
            if self.store.lock().unwrap().fault == Fault::SlowDequeues && request.op == "dequeue" {
                SimEnv::sleep(Duration::from_millis(500)).await;
            }
            let delay = |store: &Mutex<Store>| store.lock().unwrap().rng.in_range(1..=5);
            SimEnv::sleep(Duration::from_millis(delay(&self.store))).await;
            let outcome = self.store.lock().unwrap().perform(request);
            SimEnv::sleep(Duration::from_millis(delay(&self.store))).await;
            let mut store = self.store.lock().unwrap();
            let is_granted = matches!(&outcome, Outcome::Ok(ok) if ok.output.is_granted());
            if store.fault == Fault::SessionEnd && is_granted {
                store.data.clear();
                self.has_restarted = true;
            }
            outcome.untyped()
        })
    }
}

impl Pack for InMemory {
    fn name(&self) -> &'static str {
        Generic.name()
    }
    fn about(&self) -> &'static str {
        Generic.about()
    }
    fn gives(&self) -> Capabilities {
        Generic.gives()
    }
    fn workloads(&self) -> &'static [WorkloadKind] {
        Generic.workloads()
    }
    fn checkers(&self) -> &'static [Checker] {
        Generic.checkers()
    }
    fn dialect(&self) -> Codec {
        Generic.dialect()
    }
    fn leftovers(&self) -> Box<dyn FinalReads> {
        Generic.leftovers()
    }
    fn boot(&self, _node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        Box::pin(std::future::pending())
    }
    fn client(&self, client: ClientContext) -> Box<dyn Client> {
        Box::new(InMemoryClient {
            store: self.0.clone(),
            sink: client.sink,
            has_restarted: false,
            node: NodeId(client.ordinal),
        })
    }
}

fn parse(workload: &str) -> Result<squall_scenario::Scenario, String> {
    parse_with_overtime(workload, "0s")
}

fn parse_with_overtime(
    workload: &str,
    overtime: &str,
) -> Result<squall_scenario::Scenario, String> {
    let yaml = format!(
        "format: 1\nname: test\nduration: 1s\nliveness: {{ within: 3s, overtime: {overtime} }}\n\
         workloads: [{{ {workload} }}]\n"
    );
    let vocabulary = Vocabulary {
        services: vec![Arc::new(squall_run::service(&Generic))],
    };
    squall_scenario::parse("test", &yaml, &vocabulary).map_err(|errors| errors.to_string())
}

fn simulate(workload: &str, fault: Fault) -> squall_run::Run {
    simulate_scenario(&parse(workload).unwrap(), fault)
}

fn simulate_scenario(scenario: &squall_scenario::Scenario, fault: Fault) -> squall_run::Run {
    let plan = squall_scenario::plan(scenario, 1);
    let store = Store {
        fault,
        data: Data::new(),
        past: Vec::new(),
        token: 0,
        tentative: None,
        start: Duration::ZERO,
        rng: stream(1, "store"),
    };
    squall_run::run(&plan, Arc::new(InMemory(Arc::new(Mutex::new(store))))).unwrap()
}

/// Runs a workload, and checks its history after saving and reading it.
fn run(workload: &str, fault: Fault) -> CheckResults {
    let run = simulate(workload, fault);
    let mut saved = Vec::new();
    squall_history::write_jsonl(&run.history, &mut saved).unwrap();
    let history = squall_history::read_jsonl(&saved[..], Generic.dialect()).unwrap();
    assert!(history == run.history);
    check_history(&history, &[], Generic.checkers())
}

#[track_caller]
fn assert_valid(workload: &str, fault: Fault) {
    let results = run(workload, fault);
    let verdicts = &results.verdicts;
    assert_eq!(
        results.verdict(),
        VerdictKind::Valid,
        "{workload} {fault:?}: {verdicts:#?}"
    );
}

#[track_caller]
fn assert_violates(workload: &str, fault: Fault, checker: &str, kind: &str) {
    let verdicts = run(workload, fault).verdicts;
    for (_, verdict) in &verdicts {
        let Verdict::Invalid(witness) = verdict else {
            continue;
        };
        let named = squall_judge::stored::hosts_in(&witness.summary);
        for node in named.filter(|host| matches!(host, squall_history::Party::Node(_))) {
            assert!(
                witness.hosts.contains(&node),
                "{node} is missing from {witness:#?}"
            );
        }
    }
    let found = verdicts.iter().any(|(name, verdict)| {
        matches!(verdict, Verdict::Invalid(witness)
            if *name == checker && witness.kind.starts_with(kind) && !witness.ops.is_empty())
    });
    assert!(found, "{workload} {fault:?}: {verdicts:#?}");
}

#[track_caller]
fn assert_misconfigured(workload: &str, fault: Fault, expected: &str) {
    let results = run(workload, fault);
    let verdicts = &results.verdicts;
    assert_eq!(
        results.verdict(),
        VerdictKind::Unknown,
        "{fault:?}: {verdicts:#?}"
    );
    let is_explained = matches!(&verdicts[0].1, Verdict::Unknown(why) if why.contains(expected));
    assert!(is_explained, "{fault:?}: {verdicts:#?}");
}

const ALL_REGISTER_OPS: &str = "register: { mix: { read: 3, write: 2, cas: 2, delete: 1 } }";

#[test]
fn a_correct_service_passes_every_workload_despite_unknown_outcomes() {
    for workload in [
        ALL_REGISTER_OPS,
        "register: { keys: 1, value_size: 0B..100B }",
        "register: { consistency: eventual, mix: { read: 1, write: 1, delete: 1 } }",
        "register: { write_once: true, think: 50ms, mix: { read: 1, cas: 1 } }",
        "set: { value_size: 100B }",
        "queue: { value_size: 0B..100B }",
        "set: {}",
        "counter: {}",
        "register: { consistency: read-after-write, mix: { read: 2, write: 1, delete: 1 } }",
        "set: { consistency: read-after-write }",
        "counter: { consistency: read-after-write }",
        "queue: { mix: { enqueue: 2, dequeue: 1 } }",
        "queue: { delivery: unordered }",
        "queue: { delivery: at-least-once }",
        "lock: { keys: 2 }",
        "list-append: {}",
        "list-append: { max_steps: 4 }",
        "bank: { isolation: strict-serializable, think: 50ms }",
        "bank: { keys: 2, accounts: 2, isolation: serializable }",
    ] {
        assert_valid(workload, Fault::None);
        assert_valid(workload, Fault::Timeouts);
    }
}

#[test]
fn stale_reads_violate_only_the_strong_guarantees() {
    for name in ["register", "set", "counter"] {
        let strong = format!("{name}: {{}}");
        assert_violates(&strong, Fault::StaleReads, "linearizable", "no-order");
        let fresh = format!("{name}: {{ consistency: read-after-write }}");
        assert_violates(&fresh, Fault::StaleReads, "read-after-write", "stale-read");
        let weak = format!("{name}: {{ consistency: eventual, settle: 40s }}");
        assert_valid(&weak, Fault::StaleReads);
    }
    assert_violates("list-append: {}", Fault::StaleReads, "isolation", "G");
    let weak = "list-append: { isolation: serializable, settle: 40s }";
    assert_valid(weak, Fault::StaleReads);
}

#[test]
fn lost_writes_are_found_under_every_guarantee() {
    for workload in [
        "register: { consistency: eventual }",
        "set: { consistency: eventual }",
        "counter: { consistency: eventual }",
        "queue: { delivery: at-least-once }",
        "list-append: { isolation: read-committed }",
        "bank: { isolation: snapshot-isolation }",
    ] {
        assert_violates(workload, Fault::DataLoss, "durable", "lost-write");
    }
}

#[test]
fn replicas_must_agree_once_they_have_had_time_to_settle() {
    for name in ["register", "set", "counter"] {
        let workload = format!("{name}: {{ keys: 3, consistency: eventual }}");
        assert_violates(&workload, Fault::EmptyReplica, "convergence", "diverged");
        let verdicts = run(&workload, Fault::EmptyReplica).verdicts;
        assert!(
            verdicts.contains(&("durable", Verdict::Valid)),
            "{verdicts:#?}"
        );
        assert_valid(&workload, Fault::SlowReplica);
        assert_valid(&workload, Fault::SilentReplica);
        assert_valid(&workload, Fault::SlowAndHangingReplicas);
        let impatient = format!("{name}: {{ consistency: eventual, settle: 2s }}");
        assert_violates(&impatient, Fault::SlowReplica, "convergence", "diverged");
    }
}

/// Returns a script in which these clients write to one register, one after the other.
fn writes_by(clients: [u32; 2], guarantee: &str) -> String {
    let op = |(step, client): (usize, &u32)| {
        format!(
            "{{ client: {client}, at: {step}00ms, op: {{ workload: register, op: write, key: k, \
             value: 7{step}, guarantee: {guarantee} }} }}"
        )
    };
    let ops: Vec<String> = (1..).zip(&clients).map(op).collect();
    format!("script: {{ clients: 2, ops: [{}] }}", ops.join(", "))
}

#[test]
fn under_eventual_consistency_only_writes_to_one_node_are_ordered() {
    let verdict = |clients, guarantee| {
        let verdicts = run(&writes_by(clients, guarantee), Fault::FirstWriteWins).verdicts;
        verdicts
            .into_iter()
            .find(|(name, _)| *name == "durable")
            .unwrap()
            .1
    };
    assert_eq!(verdict([1, 2], "eventual"), Verdict::Valid);
    assert!(matches!(verdict([1, 1], "eventual"), Verdict::Invalid(_)));
    assert!(matches!(
        verdict([1, 2], "linearizable"),
        Verdict::Invalid(_)
    ));
}

/// Checkers do not see faults, so any failure before the faults have ended may be due to one.
#[test]
fn only_a_write_that_fails_after_the_faults_shows_a_misconfiguration() {
    let increment = "{ at: 10ms, op: { workload: counter, op: increment, key: n } }";
    let script = format!("script: {{ ops: [{}] }}", [increment; 4].join(", "));
    let fault = Fault::Rejects("increment");
    // The register's writes show recovery, so no further increment is attempted.
    let verdicts = run(&format!("register: {{}} }}, {{ {script}"), fault).verdicts;
    assert_eq!(verdicts[0], ("client-setup", Verdict::Valid));
    assert_misconfigured(&script, fault, "no `increment`");
}

#[test]
fn a_replica_that_differs_and_then_fails_does_not_pass() {
    let results = run(
        "set: { consistency: eventual }",
        Fault::EmptyThenSilentReplica,
    );
    assert_eq!(
        results.verdict(),
        VerdictKind::Unknown,
        "{:#?}",
        results.verdicts
    );
}

#[test]
fn an_unacknowledged_element_may_disappear_from_a_set() {
    assert_valid("set: { consistency: eventual }", Fault::RolledBackAdds);
    assert_valid(
        "set: { consistency: read-after-write }",
        Fault::RolledBackAdds,
    );
    assert_violates("set: {}", Fault::RolledBackAdds, "linearizable", "no-order");
}

#[test]
fn duplicates_are_allowed_only_with_at_least_once_delivery() {
    for workload in ["set: {}", "counter: {}", "queue: { delivery: unordered }"] {
        assert_violates(workload, Fault::Duplicates, "known-values", "duplicate");
    }
    assert_valid("queue: { delivery: at-least-once }", Fault::Duplicates);
}

#[test]
fn a_failed_write_must_not_be_read() {
    let workload = "register: { consistency: eventual }";
    assert_violates(
        workload,
        Fault::WrongFailures,
        "known-values",
        "failed-write",
    );
}

#[test]
fn only_a_fifo_queue_must_keep_its_order() {
    assert_violates("queue: {}", Fault::Lifo, "linearizable", "no-order");
    assert_valid("queue: { delivery: unordered }", Fault::Lifo);
}

#[test]
fn unknown_dequeues_do_not_explain_a_full_queue_that_appears_empty() {
    let workload = "queue: { delivery: unordered, mix: { enqueue: 2, dequeue: 1 } }";
    assert_violates(workload, Fault::HiddenValues, "linearizable", "no-order");
}

#[test]
fn a_lock_has_one_holder_and_increasing_tokens() {
    assert_violates("lock: {}", Fault::Expiry, "mutual-exclusion", "two-holders");
    assert_violates(
        "lock: {}",
        Fault::TokenReset,
        "mutual-exclusion",
        "token-order",
    );
    assert_valid("lock: {}", Fault::SessionEnd);
}

#[test]
fn transactions_are_checked_at_their_isolation_level() {
    let workload = "list-append: { max_steps: 4, isolation: snapshot-isolation }";
    assert_violates(workload, Fault::OldSnapshots, "isolation", "");
}

#[test]
fn each_kind_of_anomaly_has_a_common_name_and_whole_transactions() {
    let verdicts = run("list-append: { max_steps: 4 }", Fault::OldSnapshots).verdicts;
    let Some((_, Verdict::Invalid(witness))) = verdicts.iter().find(|it| it.0 == "isolation")
    else {
        panic!("{verdicts:#?}");
    };
    let details = witness.details.join("\n");
    assert!(witness.summary.contains("Also found: "), "{witness:#?}");
    for part in ["read skew (G-single):", "committed): ", "; append", " -> ["] {
        assert!(details.contains(part), "no {part:?} in {details}");
    }
}

#[test]
fn a_bank_keeps_its_total_and_has_no_overdrafts() {
    let strict = "bank: { isolation: strict-serializable }";
    let weak = "bank: { settle: 40s }";
    assert_violates(weak, Fault::HalfTransfers, "balances", "wrong-total");
    assert_violates(weak, Fault::Overdrafts, "balances", "negative-balance");
    assert_violates(strict, Fault::StaleReads, "linearizable", "no-order");
    assert_valid(weak, Fault::StaleReads);
    assert_misconfigured(weak, Fault::BlindReads, "no read ever returned");
    assert_misconfigured(weak, Fault::WrappedReads, "instead of account numbers");
}

#[test]
fn balances_can_be_an_object_or_rows() {
    let read = serde_json::from_str(r#"{"workload":"bank","op":"read"}"#).unwrap();
    let shown = |text: &str| {
        let response = Response::from_json(&read, Some(&text.parse().unwrap()));
        response.ok().map(|response| response.to_string())
    };
    for text in [r#"{"1":90,"2":"110"}"#, "[[2,110],[1,90.0]]"] {
        assert_eq!(shown(text).unwrap(), "{1: 90, 2: 110}");
    }
    assert_eq!(shown("null").unwrap(), "{}");
    for text in ["7", r#"{"1":null}"#, "[[1,90],[1,110]]", "[[1,0.5]]"] {
        assert_eq!(shown(text), None, "{text}");
    }
}

#[test]
fn a_misconfigured_client_gets_an_explanation_instead_of_a_verdict() {
    let rejected = "405 Method Not Allowed";
    for fault in [
        Fault::Unreachable,
        Fault::Rejects("write"),
        Fault::Rejects("read"),
    ] {
        assert_misconfigured("register: {}", fault, rejected);
    }
    assert_misconfigured(ALL_REGISTER_OPS, Fault::Rejects("cas"), "no `cas`");
    assert_misconfigured("lock: {}", Fault::Rejects("release"), "no `release`");
    for workload in ["register: {}", "set: {}", "counter: {}", "list-append: {}"] {
        assert_misconfigured(workload, Fault::BlindReads, "no read ever returned");
    }
    assert_misconfigured("lock: {}", Fault::StuckLocks, "a second time");
    let mixed = "set: {} }, { set: { consistency: eventual }";
    assert_misconfigured(mixed, Fault::None, "different guarantees");
    assert_misconfigured("register: {}", Fault::WrappedReads, "extract the value");
    assert_misconfigured("register: {}", Fault::MissingAsText, "a missing value");
}

#[test]
fn deletions_explain_reads_that_find_nothing() {
    let steps = ["write, value: 1", "delete", "read"].iter().cycle();
    let op = |(i, op)| {
        format!(
            "{{ at: {}ms, op: {{ workload: register, key: k, op: {op} }} }}",
            i * 50
        )
    };
    let ops = Vec::from_iter((1..=18).zip(steps).map(op)).join(", ");
    assert_valid(&format!("script: {{ ops: [{ops}] }}"), Fault::None);
    assert_misconfigured(ALL_REGISTER_OPS, Fault::BlindReads, "no read ever returned");
}

#[test]
fn scripts_run_and_are_validated() {
    let script = |op: &str| format!("script: {{ ops: [{{ at: 0s, op: {{ {op} }} }}] }}");
    let add = script("workload: set, op: add, key: s, value: 7");
    assert_valid(&add, Fault::None);
    let transfer = "workload: bank, op: transfer, key: b, from: 1, to: 2, amount: 5";
    assert_valid(&script(transfer), Fault::None);
    for (op, expected) in [
        ("workload: bank, op: transfer, key: b", "needs `from`"),
        ("workload: set, op: read, key: s, to: 1", "takes no `to`"),
        ("workload: bank, op: transfer, amont: 1", "mean `amount`"),
        ("workload: bnk, op: read", "mean `bank`"),
        ("workload: set, op: cas, key: s", "`set` has no `cas`"),
        ("workload: set, op: add, key: s", "`add` needs `value`"),
        (
            "workload: set, op: read, key: s, owner: a",
            "takes no `owner`",
        ),
        (
            "workload: lock, op: acquire, key: s, owner: a, guarantee: eventual",
            "does not apply",
        ),
    ] {
        let error = parse(&script(op)).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn contradictory_options_are_rejected() {
    for (workload, expected) in [
        (
            "register: { write_once: true, rotate_after: 5 }",
            "no effect with `write_once`",
        ),
        ("set: { settle: 5s }", "`settle` has no effect"),
        ("set: { consistency: eventual, settle: 11m }", "at most 10m"),
        (
            "register: { consistency: eventual, mix: { cas: 1 } }",
            "`cas` can be checked only",
        ),
    ] {
        let error = parse(workload).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn later_writes_cannot_hide_the_loss_of_a_write_once_key() {
    let workload = |option| format!("register: {{ think: 50ms, mix: {{ write: 1 }}, {option} }}");
    assert_valid(&workload("keys: 2"), Fault::EarlyDataLoss);
    assert_violates(
        &workload("write_once: true"),
        Fault::EarlyDataLoss,
        "durable",
        "lost-write",
    );
    let with_reads = "register: { think: 50ms, write_once: true, keys: 1 }";
    assert_violates(with_reads, Fault::OldSnapshots, "linearizable", "no-order");
}

#[test]
fn padding_is_verified() {
    for name in ["register", "set", "queue"] {
        let workload = format!("{name}: {{ think: 30ms, value_size: 100B }}");
        assert_violates(
            &workload,
            Fault::Truncation,
            "known-values",
            "unknown-value",
        );
    }
}

#[test]
fn damage_within_a_long_value_is_located() {
    let verdicts = run("queue: { think: 30ms, value_size: 100B }", Fault::ZeroedEnd).verdicts;
    let is_located = verdicts.iter().any(|(_, verdict)| {
        matches!(verdict, Verdict::Invalid(it) if it.summary.ends_with(r#"at byte 99, where it has "\0""#))
    });
    assert!(is_located, "{verdicts:#?}");
}

#[test]
fn a_long_drain_is_not_cut_short() {
    assert_valid("queue: { mix: { enqueue: 1 } }", Fault::SlowDequeues);
}

#[test]
fn swaps_succeed_under_contention() {
    let workload =
        "register: { clients: 16, keys: 1, think: 0s, mix: { read: 2, write: 1, cas: 1 } }";
    let mut saved = Vec::new();
    squall_history::write_jsonl(&simulate(workload, Fault::None).history, &mut saved).unwrap();
    let saved = String::from_utf8(saved).unwrap();
    let count = |result| saved.matches(&format!("\"applied\":{result}")).count();
    assert!(
        count(true) * 12 > count(false),
        "{} {}",
        count(true),
        count(false)
    );
}

#[test]
fn isolation_is_untested_without_a_transaction_of_two_steps() {
    for (workload, is_untested) in [
        ("list-append: {}", true),
        ("list-append: { max_steps: 2 }", false),
        ("register: {}", false),
    ] {
        let events = run(workload, Fault::None).facts.events;
        let has_event = events.keys().any(|it| it.name() == "isolation-untested");
        assert_eq!(has_event, is_untested, "{workload}");
    }
}

#[test]
fn late_balances_get_the_overtime_unless_settle_is_stated() {
    for (bank, fault, expected) in [
        ("bank: {}", Fault::LateReads, VerdictKind::Valid),
        (
            "bank: { settle: 10s }",
            Fault::LateReads,
            VerdictKind::Invalid,
        ),
        ("bank: {}", Fault::DataLoss, VerdictKind::Invalid),
    ] {
        let history = simulate_scenario(&parse_with_overtime(bank, "1m").unwrap(), fault).history;
        let results = check_history(&history, &["durable".to_string()], Generic.checkers());
        assert_eq!(
            results.verdict(),
            expected,
            "{bank} {fault:?}: {results:#?}"
        );
    }
}

#[test]
fn replicas_are_compared_even_without_time_to_settle() {
    let workload = "set: { consistency: eventual, settle: 0s }";
    assert_valid(workload, Fault::None);
    assert_violates(workload, Fault::EmptyReplica, "convergence", "diverged");
}
