//! Finds the watches that waited in vain for a change, for the `quorum-progress` checker.

use super::{Watches, is_watch, silence::CATCH_UP};
use crate::checks::writes;
use crate::ops::{OpEnd, SimTime, StreamEvent, View};
use squall_collections::{DynSort, Lookup};
use squall_judge::{Demand, Sink};
use std::{collections::BTreeMap, time::Duration};

/// Returns each time at which a watch delivered a later revision than any before, with that revision.
fn advances(view: &View<'_>) -> Vec<(SimTime, u64)> {
    let mut all: Vec<(SimTime, u64)> = vec![];
    for (_, at, _, event) in view.stream_events() {
        if let StreamEvent::Events { events, .. } = event
            && let Some(last) = events.last()
            && all.last().is_none_or(|(_, newest)| last.revision > *newest)
        {
            all.push((at, last.revision));
        }
    }
    all
}

/// Returns the watches of one shard that stayed empty although a change for them had been
/// acknowledged, and no watch had delivered it. Changes count for the time `memory`.
pub(in crate::checks) fn demand(view: &View<'_>, memory: Duration) -> Demand {
    let ops = view.ops();
    let streams: Lookup<_, _> = (ops.iter().filter(|op| is_watch(&op.ask)))
        .map(|op| (op.id, op))
        .collect();
    // The `watch` checker reports a history that is not even well-formed.
    let watches = view
        .requests()
        .any(is_watch)
        .then(|| Watches::check_streams(view, Sink::default()));
    let Some(Ok(watches)) = watches else {
        return Demand::default();
    };
    let mut changes = Vec::from_iter(ops.iter().filter_map(|op| match op.end {
        OpEnd::Ok(at, _) => Some((at, op.position?, writes::acknowledged(op))),
        _ => None,
    }));
    changes.dyn_sort_by_key(|(at, ..)| *at);
    let advances = advances(view);
    let mut requests = BTreeMap::new();
    for ((id, _), watch) in &watches.by_op {
        let (Some(op), Some(from)) = (streams.get(id), watch.from) else {
            continue;
        };
        let (OpEnd::Ok(end, _) | OpEnd::Fail(end)) = op.end else {
            continue;
        };
        let opened = watch.created.map_or(op.invoked, |created| created.at);
        if watch.is_canceled || watch.delivered > 0 || end.since(opened) < CATCH_UP {
            continue;
        }
        let earlier = &advances[..advances.partition_point(|(at, _)| *at <= end)];
        let first = from.max(earlier.last().map_or(0, |(_, newest)| newest + 1));
        let recent = &changes[changes.partition_point(|(at, ..)| *at + memory < end)..];
        let mut due = recent.iter().take_while(|(at, ..)| *at + CATCH_UP <= end);
        let missed = due.find(|(_, revision, writes)| {
            *revision >= first
                && (writes.iter()).any(|(key, value)| watch.matches(key, value.as_deref()))
        });
        requests.extend(missed.map(|(at, ..)| (*id, opened.max(*at))));
    }
    Demand {
        requests: requests.into_iter().collect(),
        served: advances.into_iter().map(|(at, _)| at).collect(),
        all_fail: true,
        must_be_steady: true,
        ..Demand::default()
    }
}
