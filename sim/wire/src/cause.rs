//! Links trace events to their causes.
//!
//! A simulated host is idle between inputs. Each of its outputs is therefore attributed to its
//! latest input: a message, a completed sync or a timer.

use crate::{Destination, TraceEvent};
use squall_collections::DynSort;
use squall_history::{Party, SimTime};
use std::{collections::BTreeMap, time::Duration};

/// The maximum delay between a host's input and an output that is attributed to that input. A later
/// output is assumed to have another cause, such as a boot or the end of a pause.
const CAUSE_DELAY_MAX: Duration = Duration::from_millis(1);

impl TraceEvent {
    /// Returns the host that receives this event as an input, if any.
    fn receiver(&self) -> Option<Party> {
        match self.to {
            Destination::Host(party) => Some(party),
            Destination::Disk | Destination::Clock => Some(self.from),
            Destination::Log => None,
        }
    }
}

/// Sorts trace events by time and links each to its cause. Timers that caused nothing are removed.
pub fn link_causes(mut all: Vec<TraceEvent>) -> Vec<TraceEvent> {
    all.dyn_sort_by_key(|event| event.at);
    let mut reached: BTreeMap<Party, Vec<(SimTime, usize)>> = BTreeMap::new();
    for (i, event) in all.iter().enumerate() {
        if let (Some(party), Some(at)) = (event.receiver(), event.arrived) {
            reached.entry(party).or_default().push((at, i));
        }
    }
    reached.values_mut().for_each(|list| list.dyn_sort());
    let cause = |(i, event): (usize, &TraceEvent)| {
        let list = reached.get(&event.from)?;
        let before = &list[..list.partition_point(|(at, _)| *at <= event.at)];
        let mut earlier = before
            .iter()
            .rev()
            .filter(|(_, other)| *other < i)
            .peekable();
        let (at, last) = **earlier.peek()?;
        if event.at.since(at) > CAUSE_DELAY_MAX {
            return None;
        }
        // If several inputs arrived together, prefer the request that this event responds to.
        let is_request = |other: &&(SimTime, usize)| {
            all[other.1].about == event.about && event.to == Destination::Host(all[other.1].from)
        };
        Some(
            earlier
                .take_while(|(other, _)| *other == at)
                .find(is_request)
                .map_or(last, |(_, i)| *i),
        )
    };
    // A timer starts a chain, and has no cause.
    let causes: Vec<Option<usize>> = all
        .iter()
        .enumerate()
        .map(|(i, event)| (event.to != Destination::Clock).then(|| cause((i, event)))?)
        .collect();
    let mut kept: Vec<bool> = all
        .iter()
        .map(|event| event.to != Destination::Clock)
        .collect();
    causes
        .iter()
        .flatten()
        .for_each(|cause| kept[*cause] = true);
    let new_indexes: Vec<usize> = kept
        .iter()
        .scan(0, |next, kept| {
            Some(std::mem::replace(next, *next + usize::from(*kept)))
        })
        .collect();
    let event = all
        .into_iter()
        .zip(causes)
        .zip(kept)
        .filter(|(_, kept)| *kept);
    event
        .map(|((event, cause), _)| TraceEvent {
            because: cause.map(|cause| new_indexes[cause]),
            ..event
        })
        .collect()
}

/// Returns the chain of events that led to the last message that reached `host` at or before the
/// time `by`. The events are given as indexes into `all`, with the root cause first.
///
/// `all` must be the result of [`link_causes`].
pub fn causal_chain(all: &[TraceEvent], host: Party, by: SimTime) -> Vec<usize> {
    let arrived = |event: &TraceEvent| {
        event
            .arrived
            .filter(|at| *at <= by && event.to == Destination::Host(host))
    };
    // If several arrived together, take the first, because a response is more informative than the
    // status that follows it.
    let last = (0..all.len())
        .rev()
        .filter_map(|i| Some((arrived(&all[i])?, i)))
        .max_by_key(|(at, _)| *at);
    let mut chain: Vec<usize> =
        std::iter::successors(last.map(|(_, i)| i), |i| all[*i].because).collect();
    chain.reverse();
    chain
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{ClientId, NodeId};

    fn trace_event(
        from: Party,
        to: Destination,
        at: u64,
        arrived: Option<u64>,
        about: &str,
    ) -> TraceEvent {
        let [at, arrived] = [Some(at), arrived].map(|ms| ms.map(|ms| SimTime(ms * 1_000_000)));
        TraceEvent {
            at: at.unwrap(),
            from,
            to,
            arrived,
            held_up: false,
            about: about.to_string(),
            text: String::new(),
            because: None,
        }
    }

    #[test]
    fn traces_response_back_to_its_request() {
        let (client, leader, follower) = (
            Party::Client(ClientId(1)),
            Party::Node(NodeId(1)),
            Party::Node(NodeId(2)),
        );
        let all = link_causes(vec![
            trace_event(client, Destination::Host(leader), 10, Some(12), "Put"),
            // This timer fires twice, but causes a heartbeat only once.
            trace_event(leader, Destination::Clock, 10, Some(10), "timer"),
            trace_event(leader, Destination::Clock, 15, Some(15), "timer"),
            trace_event(leader, Destination::Host(follower), 15, Some(17), "Beat"),
            trace_event(leader, Destination::Disk, 12, Some(14), "sync"),
            trace_event(leader, Destination::Host(follower), 12, Some(16), "Append"),
            trace_event(follower, Destination::Disk, 16, Some(20), "sync"),
            trace_event(follower, Destination::Log, 19, None, "INFO"),
            trace_event(follower, Destination::Host(leader), 20, Some(22), "Append"),
            trace_event(leader, Destination::Host(client), 22, Some(25), "Put"),
            trace_event(leader, Destination::Host(client), 22, Some(25), "ends"),
        ]);
        let about = |chain: Vec<usize>| {
            chain
                .into_iter()
                .map(|i| (all[i].from, all[i].about.as_str()))
                .collect::<Vec<_>>()
        };
        let expected = [
            (client, "Put"),
            (leader, "Append"),
            (follower, "sync"),
            (follower, "Append"),
            (leader, "Put"),
        ];
        assert_eq!(
            about(causal_chain(&all, client, SimTime(30_000_000))),
            expected
        );
        assert_eq!(
            about(causal_chain(&all, follower, SimTime(17_500_000))),
            [(leader, "timer"), (leader, "Beat")]
        );
        assert!(
            causal_chain(&all, client, SimTime(24_000_000)).is_empty(),
            "the client had received nothing yet"
        );
        assert_eq!(
            all.iter()
                .filter(|event| event.to == Destination::Clock)
                .count(),
            1,
            "timers that caused nothing are removed"
        );
        let log = all
            .iter()
            .find(|event| event.to == Destination::Log)
            .unwrap();
        assert_eq!(
            log.because, None,
            "the log line came too long after the last input"
        );
    }
}
