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
    AsSystem, BoxFuture, Capabilities, Checker, Client, ClientContext, EventInfo, FinalReads,
    HolderTarget, NodeContext, Nodes, Profile, ServiceEvents, Suite, System, Transport,
};
use squall_scenario::workloads::{COMMANDS, WorkloadKind};
use std::sync::{Arc, LazyLock};

static KINDS: LazyLock<Vec<WorkloadKind>> = LazyLock::new(|| {
    let script = WorkloadKind::script(&script::SYNTAX);
    let generated = crate::workloads::WORKLOADS
        .iter()
        .map(|workload| workload.kind);
    generated.chain([COMMANDS, script]).collect()
});

const NO_SYSTEM_FILE: &str = "the system `generic` needs a system file: pass `--system FILE`";

/// The system `generic`. It parses scenarios and checks histories, but only a pack that supplies
/// nodes and a client can run it.
pub struct Generic;

impl AsSystem for Generic {
    fn as_system(&self) -> &System {
        static SYSTEM: LazyLock<System> = LazyLock::new(|| {
            let about = "any service whose system file has a client program or HTTP templates; \
                         needs --system";
            let (missing, suite) = (Arc::new(Missing), Arc::new(GenericSuite));
            System::new("generic", about, missing.clone(), suite, missing)
        });
        &SYSTEM
    }
}

/// The generic workloads and their checkers, for any nodes and any transport of [`Request`]s.
pub struct GenericSuite;

impl Suite for GenericSuite {
    fn workloads(&self) -> &'static [WorkloadKind] {
        &KINDS
    }

    fn checkers(&self) -> &'static [Checker] {
        &checks::ALL
    }

    fn codec(&self) -> Codec {
        // Unlike a constant, a static is not compiled again in the crates that inline this method.
        static CODEC: Codec = Codec::of::<Request, Response, ClientEvent>(&[]);
        CODEC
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

    fn final_reads(&self) -> Box<dyn FinalReads> {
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
}

/// A placeholder for the nodes and the client, which both fail.
struct Missing;

impl Nodes for Missing {
    fn profile(&self) -> Profile {
        let capabilities = Capabilities {
            durable: true,
            retries: true,
            ..Capabilities::NOTHING
        };
        Profile::new(capabilities, None)
    }

    fn needs_system_file(&self) -> bool {
        true
    }

    fn may_share_process(&self) -> bool {
        true
    }

    fn boot(&self, _node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        Box::pin(async { Err(NO_SYSTEM_FILE.to_string()) })
    }
}

impl Transport for Missing {
    fn client(&self, _client: ClientContext) -> Box<dyn Client> {
        Box::new(Missing)
    }
}

impl Client for Missing {
    fn call<'a>(&'a mut self, _op: &'a Op) -> BoxFuture<'a, Outcome> {
        Box::pin(async {
            Outcome::Fail(Failure {
                code: "unimplemented",
                why: NO_SYSTEM_FILE.to_string(),
            })
        })
    }
}
