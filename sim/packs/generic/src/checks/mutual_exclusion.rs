//! The `mutual-exclusion` checker: a lock has one holder at a time, and fencing tokens increase.
//!
//! A client counts as the holder for the shortest time in which it may rely on the lock: until it
//! first invokes the release, whatever the outcome. Operations with an unknown outcome therefore
//! never enter the search.

use super::{
    calls::{Call, any_request, calls},
    raw::{check_model, from_calls, raw_call},
};
use crate::{
    response::{ClientEvent, Response, show},
    spec::{Action, Returns},
};
use squall_collections::{Collect, DynSort};
use squall_history::{ClientId, OpId, Ownership, View};
use squall_judge::{Checker, Sink, Verdict};
use squall_linear::{CallId, RawCall, RawOutcome, Value};
use std::collections::{BTreeMap, BTreeSet};

pub(crate) const CHECKER: Checker = Checker {
    name: "mutual-exclusion",
    about: "no two clients hold a lock at the same time, and fencing tokens increase",
    client_side: true,
    prefix: false,
    applies: &|view| any_request(view, |op| op.operation().is_locking()),
    check: &check,
};

pub(crate) fn rule(kind: &str) -> Option<&'static str> {
    match kind {
        "two-holders" => Some("A lock must have at most one holder at a time."),
        "token-order" => {
            Some("Each holder of a lock must get a higher fencing token than all earlier holders.")
        }
        _ => None,
    }
}

/// A period in which a client held a lock.
struct Tenure<'v> {
    acquire: Call<'v>,
    /// The first attempt to release the lock. It is `None` if there was none, or if the client's
    /// program was restarted before it, which may have ended the tenure at any time.
    release: Option<Call<'v>>,
}

fn tenures<'v>(view: &'v View<'_>) -> Vec<Tenure<'v>> {
    let events = view.stream_events();
    let starts = events.filter(|(.., event)| event.get() == Some(&ClientEvent::ProgramStarted));
    let starts: BTreeSet<OpId> = starts.map(|(_, _, op, _)| op).collect_set();
    let mut tenures: Vec<Tenure<'v>> = Vec::new();
    // The indexes in `tenures` of the locks that each client holds.
    let mut held: BTreeMap<ClientId, Vec<usize>> = BTreeMap::new();
    for call in calls(view) {
        let (request, held) = (call.request, held.entry(call.op.client).or_default());
        if starts.contains(&call.op.id) {
            held.clear();
        }
        let op = request.operation();
        if op.returns == Returns::Grant && call.response.is_some_and(Response::is_granted) {
            held.push(tenures.len());
            tenures.push(Tenure {
                acquire: call,
                release: None,
            });
        } else if op.action == Action::Free {
            held.retain(|index| {
                let tenure = &mut tenures[*index];
                let acquire = tenure.acquire.request;
                if (&acquire.key, &acquire.owner) == (&request.key, &request.owner) {
                    tenure.release = Some(call);
                }
                tenure.release.is_none()
            });
        }
    }
    tenures
}

/// Returns the acquire and an instantaneous release. Positions are spread out so that it fits.
fn raw_calls(tenure: &Tenure<'_>) -> [RawCall; 2] {
    let mut acquire = raw_call(
        tenure.acquire,
        Value::text(&tenure.acquire.op.id.to_string()),
    );
    (acquire.invoked, acquire.returned) = (acquire.invoked * 3, acquire.returned * 3);
    let released = tenure
        .release
        .map_or(acquire.returned, |r| r.op.invoked_at * 3);
    let release = RawCall {
        id: CallId(u64::MAX / 2 + acquire.id.0),
        kind: "release".into(),
        end: RawOutcome::Ok(None),
        invoked: released + 1,
        returned: released + 2,
        ..acquire.clone()
    };
    [acquire, release]
}

fn check(view: &View<'_>) -> Verdict {
    let mut tenures = tenures(view);
    loop {
        let verdict = check_tenures(view, &tenures);
        let Verdict::Invalid(witness) = &verdict else {
            return verdict;
        };
        match tenures
            .iter()
            .rposition(|tenure| witness.ops.contains(&tenure.acquire.op.id))
        {
            Some(last) if Sink::of(view).push_witness(witness) => tenures.remove(last),
            _ => return verdict,
        };
    }
}

fn check_tenures(view: &View<'_>, tenures: &[Tenure<'_>]) -> Verdict {
    let mut raw: Vec<RawCall> = tenures.iter().flat_map(raw_calls).collect();
    raw.dyn_sort_by_key(|call| call.invoked);
    let history = from_calls(raw);
    let (kind, mut witness) = match check_model(view, "mutex", &history) {
        Verdict::Invalid(witness) => ("two-holders", witness),
        _ => match check_model(view, "fenced-mutex", &history) {
            Verdict::Invalid(witness) => ("token-order", witness),
            other => return other,
        },
    };
    // The model's own explanation refers to the synthetic releases, so describe the tenures instead.
    let involved = tenures
        .iter()
        .filter(|tenure| witness.ops.contains(&tenure.acquire.op.id));
    let involved: Vec<&Tenure<'_>> = involved.collect();
    let descriptions: Vec<String> = involved.iter().map(|tenure| describe(tenure)).collect();
    let problem = match kind {
        "two-holders" => "two clients held a lock at once",
        _ => "a fencing token did not increase",
    };
    witness.summary = if descriptions.is_empty() {
        problem.to_string()
    } else {
        format!("{problem}: {}", descriptions.join("; "))
    };
    let ops = involved
        .iter()
        .flat_map(|tenure| [Some(tenure.acquire), tenure.release]);
    let ops: Vec<Call<'_>> = ops.flatten().collect();
    witness.at = ops.iter().map(Call::ended).max().unwrap_or(witness.at);
    witness.ops = ops.iter().map(|call| call.op.id).collect();
    (witness.kind, witness.details, witness.surviving) = (kind, vec![], vec![]);
    Verdict::Invalid(witness)
}

fn describe(Tenure { acquire, release }: &Tenure<'_>) -> String {
    let (client, key) = (acquire.op.client, show(&acquire.request.key));
    let mut text = format!("{client} acquired {key} at {}", acquire.ended());
    if let Some(Response::Token(token)) = acquire.response {
        text += &format!(" with token {token}");
    }
    if let Some(release) = release {
        text += &format!(" and began to release it at {}", release.op.invoked);
    }
    text
}

/// Returns the periods in which clients held locks.
pub(crate) fn lock_owners(view: &View<'_>) -> Vec<Ownership> {
    let period = |Tenure { acquire, release }| Ownership {
        what: acquire.request.key.clone(),
        owner: acquire.op.client.to_string(),
        from: acquire.ended(),
        to: release.map_or(acquire.ended(), |release| release.op.invoked),
    };
    tenures(view).into_iter().map(period).collect()
}
