//! The pack of the generic workloads.

use crate::{
    checks, final_reads, lock_events,
    request::Request,
    response::{ClientEvent, Response},
    script,
};
use squall_history::{Codec, Failure, Op, Outcome, Ownership, View};
use squall_linear::RawHistory;
use squall_run::{
    BoxFuture, Capabilities, Checker, Client, ClientContext, EventInfo, FinalReads, HolderTarget,
    NodeContext, Pack, ServiceEvents,
};
use squall_scenario::workloads::WorkloadKind;
use std::sync::LazyLock;

static KINDS: LazyLock<Vec<WorkloadKind>> = LazyLock::new(|| {
    let script = WorkloadKind::script(&script::SYNTAX);
    let generated = crate::WORKLOADS.iter().map(|workload| workload.kind);
    generated.chain([script]).collect()
});

const NO_SYSTEM_FILE: &str = "the system `generic` needs a system file: pass `--system FILE`";

/// The system `generic`. It parses scenarios and checks histories, but only a pack that supplies
/// nodes and a client can run it.
pub struct Generic;

impl Pack for Generic {
    fn name(&self) -> &'static str {
        "generic"
    }

    fn about(&self) -> &'static str {
        "any service whose system file has a client program or HTTP templates; needs --system"
    }

    fn gives(&self) -> Capabilities {
        Capabilities {
            durable: true,
            retries: true,
            ..Capabilities::NOTHING
        }
    }

    fn needs_system_file(&self) -> bool {
        true
    }

    fn may_share_process(&self) -> bool {
        true
    }

    fn workloads(&self) -> &'static [WorkloadKind] {
        &KINDS
    }

    fn checkers(&self) -> &'static [Checker] {
        &checks::ALL
    }

    fn dialect(&self) -> Codec {
        Codec::of::<Request, Response, ClientEvent>(&[])
    }

    fn events(&self) -> &'static [EventInfo] {
        lock_events::EVENTS
    }

    fn holder(&self) -> Option<&'static HolderTarget> {
        Some(&lock_events::HOLDER)
    }

    fn service_events(&self) -> Box<dyn ServiceEvents> {
        Box::new(lock_events::Detector::default())
    }

    fn leftovers(&self) -> Box<dyn FinalReads> {
        Box::new(final_reads::Tracker::default())
    }

    fn calls(&self) -> fn(&View<'_>) -> Option<RawHistory> {
        checks::raw_history
    }

    fn owners(&self) -> fn(&View<'_>) -> Vec<Ownership> {
        checks::lock_owners
    }

    fn rule(&self, checker: &str, kind: &str) -> Option<&'static str> {
        checks::rule(checker, kind)
    }

    fn boot(&self, _node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        Box::pin(async { Err(NO_SYSTEM_FILE.to_string()) })
    }

    fn client(&self, _client: ClientContext) -> Box<dyn Client> {
        Box::new(NoClient)
    }
}

/// A client whose operations all fail, because there is no service.
struct NoClient;

impl Client for NoClient {
    fn call<'a>(&'a mut self, _op: &'a Op) -> BoxFuture<'a, Outcome> {
        Box::pin(async {
            Outcome::Fail(Failure {
                code: "unimplemented",
                why: NO_SYSTEM_FILE.to_string(),
            })
        })
    }
}
