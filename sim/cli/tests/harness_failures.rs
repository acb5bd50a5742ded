//! Errors in the harness are reported as harness failures, never as verdicts on the system.

mod executor;

use crate::support::parse;
use squall_history::{Codec, Op, Outcome};
use squall_run::{BoxFuture, Checker, Client, ClientContext, NodeContext, Pack, RunError, run};
use squall_scenario::{plan, workloads::WorkloadKind};
use std::{path::Path, sync::Arc};

/// A system under test whose nodes do nothing and whose clients panic.
struct PanickingPack;

struct PanickingClient;

impl Pack for PanickingPack {
    fn name(&self) -> &'static str {
        "panicky"
    }

    fn about(&self) -> &'static str {
        "its clients panic"
    }

    fn workloads(&self) -> &'static [WorkloadKind] {
        &[]
    }

    fn checkers(&self) -> &'static [Checker] {
        &[]
    }

    fn dialect(&self) -> Codec {
        Codec::UNTYPED
    }

    fn boot(&self, _node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        Box::pin(std::future::pending())
    }

    fn client(&self, _client: ClientContext) -> Box<dyn Client> {
        Box::new(PanickingClient)
    }
}

impl Client for PanickingClient {
    fn call<'a>(&'a mut self, _op: &'a Op) -> BoxFuture<'a, Outcome> {
        Box::pin(async { panic!("a reply without a value") })
    }
}

#[test]
fn a_client_panic_is_a_harness_failure() {
    let scenario = parse(
        "x",
        "format: 1\nname: x\ncluster: { nodes: 1 }\nworkloads: [ register: {} ]\nduration: 1s\n\
         liveness: { within: 2s }\n",
    );
    let error = run(&plan(&scenario.unwrap(), 1), Arc::new(PanickingPack)).unwrap_err();
    let RunError::Harness(message) = error else {
        panic!("{error:?}")
    };
    assert!(
        message.contains("panicked: a reply without a value"),
        "{message}"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_canary_runs_at_most_within_seeds() {
    let dir = tempfile::tempdir().unwrap();
    let canary =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios/canary/forget-vote.yaml");
    let healthy = std::fs::read_to_string(canary)
        .unwrap()
        .replace("bugs: [forget-vote]\n", "")
        .replace("within_seeds: 100", "within_seeds: 2");
    std::fs::write(dir.path().join("healthy.yaml"), healthy).unwrap();
    let out = crate::support::command(crate::support::binary())
        .args(["run", "healthy.yaml", "--seeds", "0..50"])
        .current_dir(dir.path())
        .output()
        .unwrap();
    assert_eq!(out.status.code(), Some(1));
    assert!(
        String::from_utf8_lossy(&out.stdout).contains(": 2 runs"),
        "{out:?}"
    );
    assert!(
        String::from_utf8_lossy(&out.stderr).contains("the canary did not fail within 2 seeds"),
        "{out:?}"
    );
}
