//! Checks that a node without a leader honours etcd's `hasleader` metadata.
//!
//! Nodes report that they have no leader only if all requests carry the metadata. A response is a
//! violation only if both it and its request fall within such a period, so delays cannot cause one.

use crate::{
    checks::Witness,
    ops::{
        ClientId, Entry, EntryKind, NodeId, Observation, Op, OpId, Output, SimTime, StreamEvent,
        View,
        call::{Call, WatchMessage, WatchRequest},
    },
};
use squall_collections::Lookup;
use std::collections::{BTreeMap, VecDeque};

const PERIOD_STARTS: &str = "no-leader";
const PERIOD_CONTINUES: &str = "still-no-leader";

/// The election timeouts after which streams must have ended: etcd's three, and one more because
/// the timers are not aligned.
const STREAM_TIMEOUTS: usize = 4;

/// Returns what a node reports once per election timeout while it has no leader, if its clients
/// require one. `continues` is true if it has had none since its previous report.
pub fn leaderless_report(continues: bool) -> Observation {
    let place = if continues {
        PERIOD_CONTINUES
    } else {
        PERIOD_STARTS
    };
    Observation::Reached {
        place: place.into(),
    }
}

/// Returns each member's periods without a leader, as the times of its reports.
fn periods(view: &View<'_>) -> BTreeMap<u64, Vec<Vec<SimTime>>> {
    let mut all = BTreeMap::<u64, Vec<Vec<SimTime>>>::new();
    for (at, node, observation) in view.observations() {
        if let Observation::Reached { place } = observation
            && [PERIOD_STARTS, PERIOD_CONTINUES].contains(&place.as_str())
        {
            let periods = all.entry(node.0.into()).or_default();
            match periods.last_mut() {
                Some(period) if place == PERIOD_CONTINUES => period.push(at),
                _ => periods.push(vec![at]),
            }
        }
    }
    all
}

/// A request that a member has served.
struct Served {
    op: OpId,
    member: u64,
    sent: SimTime,
    is_on_open_stream: bool,
}

/// Matches responses to their requests.
#[derive(Default)]
struct Requests<'h> {
    invoked: Lookup<OpId, (ClientId, SimTime, &'h Op)>,
    targets: Lookup<ClientId, NodeId>,
    /// The times of each client's unconfirmed requests to create a watch.
    creating: BTreeMap<ClientId, VecDeque<SimTime>>,
    /// The times at which each client's watch stream was requested and opened.
    opening: Lookup<ClientId, (SimTime, SimTime)>,
}

impl<'h> Requests<'h> {
    fn observe(&mut self, entry: &'h Entry) -> Option<Served> {
        match &entry.what {
            EntryKind::Asks { client, node } => _ = self.targets.insert(*client, *node),
            EntryKind::Invoke { client, op, ask } => {
                _ = self.invoked.insert(*op, (*client, entry.t, ask.sent()))
            }
            EntryKind::Ok {
                op,
                output,
                position,
            } => return self.on_response(*op, output, position.is_some()),
            EntryKind::Heard {
                op,
                heard: StreamEvent::Watching(message),
            } => return self.on_watch(*op, entry.t, message),
            _ => {}
        }
        None
    }

    /// Covers the requests that a node could serve from its own state.
    fn on_response(&self, op: OpId, output: &Output, has_revision: bool) -> Option<Served> {
        let (client, sent, request) = *self.invoked.get(&op)?;
        let member = match (request, request.call()) {
            (Op::Kv(_) | Op::Reads { .. }, _) if has_revision => {
                self.targets.get(&client)?.0.into()
            }
            (_, Some(Call::Admin { request, .. })) if !request.may_write() => {
                output.reply()?.header?.member
            }
            _ => return None,
        };
        Some(Served {
            op,
            member,
            sent,
            is_on_open_stream: false,
        })
    }

    fn on_watch(&mut self, op: OpId, at: SimTime, message: &WatchMessage) -> Option<Served> {
        let (client, invoked, _) = *self.invoked.get(&op)?;
        let creating = self.creating.entry(client).or_default();
        match message {
            WatchMessage::Opened => {
                creating.clear();
                self.opening.insert(client, (invoked, at));
            }
            WatchMessage::Sent(WatchRequest::Create(_)) => creating.push_back(at),
            WatchMessage::Received(envelope) if envelope.created => {
                let (sent, (requested, opened)) =
                    (creating.pop_front()?, *self.opening.get(&client)?);
                // A stream's first request is recorded only once the stream has opened.
                let is_on_open_stream = sent > opened;
                let sent = if is_on_open_stream { sent } else { requested };
                return Some(Served {
                    op,
                    member: envelope.header?.member,
                    sent,
                    is_on_open_stream,
                });
            }
            _ => {}
        }
        None
    }
}

pub(super) fn applies(view: &View<'_>) -> bool {
    !periods(view).is_empty()
}

pub(super) fn check(view: &View<'_>) -> Option<Witness> {
    let periods = Some(periods(view)).filter(|all| !all.is_empty())?;
    let mut requests = Requests::default();
    view.entries().find_map(|(_, entry)| {
        let Served {
            op,
            member,
            sent,
            is_on_open_stream,
        } = requests.observe(entry)?;
        let (timeouts, duty) = if is_on_open_stream {
            (STREAM_TIMEOUTS, "ended the stream")
        } else {
            (0, "rejected it")
        };
        let period = periods.get(&member)?.iter().find(|reports| {
            reports.get(timeouts).is_some_and(|from| *from < sent)
                && reports.last() > Some(&entry.t)
        })?;
        let summary = format!(
            "{op} requires a leader, but n{member} served its request of {sent}. The node had had \
             no leader since {}, and should have {duty}",
            period[0]
        );
        let witness = Witness::new("served-without-leader", entry.t, vec![op], summary);
        Some(witness.with_nodes(u32::try_from(member).ok().map(NodeId)))
    })
}
