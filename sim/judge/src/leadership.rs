//! The part of the `liveness` checker that requires leadership to settle after the heal.
//!
//! A group that changes its leader forever may still serve every client, so only the nodes' reports
//! show it. If elections continue after the clients have stopped and the recovery deadline has
//! passed, the run records [`LEADERSHIP_DUE`]. Neither a fault nor a request explains the elections
//! that follow.

use crate::{Verdict, Witness, slack::time_until, thresholds::LATE_ELECTIONS};
use squall_history::{Event, EventKind, NodeId, Observation, Role, SimTime, View};
use std::collections::BTreeMap;

/// The event recorded if a replica group is still changing its leader when it should have settled.
pub const LEADERSHIP_DUE: Event = Event::custom(&EventKind {
    name: "leadership-due",
    subject: None,
    about: "the time for leadership to settle has passed, but leaders still change",
});

/// The elections of each replica group, collected from the nodes' observations.
#[derive(Debug, Default)]
pub struct Elections {
    /// The time and the winner of each election, by group.
    won: BTreeMap<u64, Vec<(SimTime, NodeId)>>,
    /// The term of each node that believes that it leads a group.
    leading: BTreeMap<(u64, NodeId), u64>,
}

impl Elections {
    /// Processes the next observation. A leader that repeats its report is not elected again.
    pub fn observe(&mut self, at: SimTime, node: NodeId, observation: &Observation) {
        let (group, observation) = match observation {
            Observation::Group { group, saw } => (*group, &**saw),
            other => (0, other),
        };
        if let Observation::Role { term, role, .. } = observation {
            if *role != Role::Leader {
                self.leading.remove(&(group, node));
            } else if self.leading.insert((group, node), *term) != Some(*term) {
                self.won.entry(group).or_default().push((at, node));
            }
        } else if matches!(observation, Observation::Stopped) {
            self.leading.retain(|(_, leader), _| *leader != node);
        }
    }

    /// Returns the times of the last two leader changes of each group that has had two. A group's
    /// first election is not a change.
    pub fn last_changes(&self) -> impl Iterator<Item = [SimTime; 2]> {
        self.won.values().filter_map(|won| match won[..] {
            [_, .., (previous, _), (last, _)] => Some([previous, last]),
            _ => None,
        })
    }

    /// Returns a group that has held too many elections after `due`, if there is one.
    pub fn unsettled_group(&self, due: SimTime) -> Option<u64> {
        let mut groups = self.won.keys().copied();
        groups.find(|group| self.after(*group, due).len() >= LATE_ELECTIONS)
    }

    fn after(&self, group: u64, time: SimTime) -> &[(SimTime, NodeId)] {
        let won = &self.won[&group];
        &won[won.partition_point(|(at, _)| *at <= time)..]
    }
}

/// Returns a violation if a group keeps electing leaders. The faults ended at `healed`.
pub(crate) fn check_leadership(view: &View<'_>, healed: SimTime) -> Option<Verdict> {
    let due = SimTime(0) + time_until(LEADERSHIP_DUE, view.entries())?;
    let mut elections = Elections::default();
    for (at, node, observation) in view.observations() {
        elections.observe(at, node, observation);
    }
    let group = elections.unsettled_group(due)?;
    let late = &elections.after(group, due)[..LATE_ELECTIONS];
    let winners: Vec<String> = late
        .iter()
        .map(|(at, node)| format!("{node} at {at}"))
        .collect();
    let subject = match elections.won.len() {
        1 => "the cluster".to_string(),
        _ => format!("group {group}"),
    };
    let text = format!(
        "leadership did not settle: {subject} elected {} leaders after the faults ended at \
         {healed}, including {}",
        elections.after(group, healed).len(),
        winners.join(", ")
    );
    let (at, _) = late[LATE_ELECTIONS - 1];
    Some(
        Witness::new("unstable-leader", at, vec![], text)
            .with_nodes(late.iter().map(|(_, node)| *node))
            .into(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::with_listed_nodes;
    use squall_history::{Entry, EntryKind};

    /// Checks leader reports, given as (group, term). The first `early` precede the deadline.
    fn is_violation(reports: &[(u64, u64)], early: usize) -> bool {
        let report = |&(group, term): &(u64, u64)| {
            let (node, role, leader) = (NodeId(1), Role::Leader, None);
            let saw = Box::new(Observation::Role { term, role, leader });
            let saw = Observation::Group { group, saw };
            EntryKind::Node { node, saw }
        };
        let mut kinds: Vec<EntryKind> = reports.iter().map(report).collect();
        let (event, node) = (LEADERSHIP_DUE, None);
        kinds.insert(early, EntryKind::Event { event, node });
        let timed = (1..).map(SimTime).zip(kinds);
        let history: Vec<Entry> = timed.map(|(t, what)| Entry { t, what }).collect();
        check_leadership(&View::new(&history), SimTime(0))
            .map(with_listed_nodes)
            .is_some()
    }

    #[test]
    fn only_repeated_late_elections_of_one_group_are_a_violation() {
        assert!(is_violation(&[(2, 1), (1, 1), (2, 2), (2, 3)], 0));
        assert!(!is_violation(&[(2, 1), (1, 1), (2, 2), (2, 3)], 1));
        assert!(!is_violation(&[(1, 1), (2, 2), (3, 3), (4, 4)], 0));
        assert!(!is_violation(&[(2, 1); 5], 0));
    }
}
