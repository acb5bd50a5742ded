//! What led to what.
//!
//! Between two things that reach it, a host of a simulation does nothing. So whatever it says was caused by the last thing that had reached it:
//! a message, a finished sync, a timer.

use crate::{To, Told};
use squall_history::{Party, SimTime};
use std::{collections::BTreeMap, time::Duration};

/// What a host does later than that after something reached it has another cause: it was started, or went on after a pause.
const AT_ONCE: Duration = Duration::from_millis(1);

impl Told {
    /// The host that it reached once it arrived.
    fn reaches(&self) -> Option<Party> {
        match self.to {
            To::Host(party) => Some(party),
            To::Disk | To::Clock => Some(self.from),
            To::Log => None,
        }
    }
}

/// All of it in order, each with what led to it. Timers that led to nothing else are left out.
pub fn linked(mut all: Vec<Told>) -> Vec<Told> {
    all.sort_by_key(|told| told.at);
    let mut reached: BTreeMap<Party, Vec<(SimTime, usize)>> = BTreeMap::new();
    for (i, told) in all.iter().enumerate() {
        if let (Some(party), Some(at)) = (told.reaches(), told.arrived) {
            reached.entry(party).or_default().push((at, i));
        }
    }
    reached.values_mut().for_each(|list| list.sort());
    let cause = |(i, told): (usize, &Told)| {
        let list = reached.get(&told.from)?;
        let before = &list[..list.partition_point(|(at, _)| *at <= told.at)];
        let mut earlier = before
            .iter()
            .rev()
            .filter(|(_, other)| *other < i)
            .peekable();
        let (at, last) = **earlier.peek()?;
        if told.at.since(at) > AT_ONCE {
            return None;
        }
        // Of several that came together, the one that it answers.
        let is_asked = |other: &&(SimTime, usize)| {
            all[other.1].about == told.about && told.to == To::Host(all[other.1].from)
        };
        Some(
            earlier
                .take_while(|(other, _)| *other == at)
                .find(is_asked)
                .map_or(last, |(_, i)| *i),
        )
    };
    // A timer is a beginning.
    let causes: Vec<Option<usize>> = all
        .iter()
        .enumerate()
        .map(|(i, told)| (told.to != To::Clock).then(|| cause((i, told)))?)
        .collect();
    let mut kept: Vec<bool> = all.iter().map(|told| told.to != To::Clock).collect();
    causes
        .iter()
        .flatten()
        .for_each(|cause| kept[*cause] = true);
    let places: Vec<usize> = kept
        .iter()
        .scan(0, |next, kept| {
            Some(std::mem::replace(next, *next + usize::from(*kept)))
        })
        .collect();
    let told = all
        .into_iter()
        .zip(causes)
        .zip(kept)
        .filter(|(_, kept)| *kept);
    told.map(|((told, cause), _)| Told {
        because: cause.map(|cause| places[cause]),
        ..told
    })
    .collect()
}

/// The places of what led to the last thing that reached a host by this moment, the first cause first. `all` comes from [`linked`].
pub fn led_to(all: &[Told], host: Party, by: SimTime) -> Vec<usize> {
    let arrived = |told: &Told| {
        told.arrived
            .filter(|at| *at <= by && told.to == To::Host(host))
    };
    // The first of those that came together: what ends an answer says less than the answer.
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

    fn told(from: Party, to: To, at: u64, arrived: Option<u64>, about: &str) -> Told {
        let [at, arrived] = [Some(at), arrived].map(|ms| ms.map(|ms| SimTime(ms * 1_000_000)));
        Told {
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
    fn an_answer_is_followed_back_to_what_was_asked() {
        let (client, leader, follower) = (
            Party::Client(ClientId(1)),
            Party::Node(NodeId(1)),
            Party::Node(NodeId(2)),
        );
        let all = linked(vec![
            told(client, To::Host(leader), 10, Some(12), "Put"),
            // Rings every 5 ms, and leads to a heartbeat once.
            told(leader, To::Clock, 10, Some(10), "timer"),
            told(leader, To::Clock, 15, Some(15), "timer"),
            told(leader, To::Host(follower), 15, Some(17), "Beat"),
            told(leader, To::Disk, 12, Some(14), "sync"),
            told(leader, To::Host(follower), 12, Some(16), "Append"),
            told(follower, To::Disk, 16, Some(20), "sync"),
            told(follower, To::Log, 19, None, "INFO"),
            told(follower, To::Host(leader), 20, Some(22), "Append"),
            told(leader, To::Host(client), 22, Some(25), "Put"),
            told(leader, To::Host(client), 22, Some(25), "ends"),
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
        assert_eq!(about(led_to(&all, client, SimTime(30_000_000))), expected);
        assert_eq!(
            about(led_to(&all, follower, SimTime(17_500_000))),
            [(leader, "timer"), (leader, "Beat")]
        );
        assert!(
            led_to(&all, client, SimTime(24_000_000)).is_empty(),
            "nothing had reached it by then"
        );
        assert_eq!(
            all.iter().filter(|told| told.to == To::Clock).count(),
            1,
            "the others led to nothing"
        );
        let log = all.iter().find(|told| told.to == To::Log).unwrap();
        assert_eq!(
            log.because, None,
            "it was long after the last thing that had reached it"
        );
    }
}
