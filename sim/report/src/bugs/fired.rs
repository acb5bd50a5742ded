//! Describes the faults of a failed run, for the experiments that find out which ones it needs.

use crate::{
    impact::{impacts, links_of},
    plain::one_line,
    stalls::suspect_stalls,
};
use serde::{Deserialize, Serialize};
use squall_history::{EffectChange, Entry, OpId, Party, SimTime};
use squall_judge::Witness;

/// The most characters in the description of a fault.
const TEXT_MAX: usize = 200;

/// A fault that took effect.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FiredFault {
    /// The fault's id in the plan.
    pub id: String,
    /// The time of its first effect, in nanoseconds.
    pub at_ns: u64,
    /// Its effects and targets, and the call at which it fired.
    pub text: String,
    /// The end of its first effect, unless that lasts to the end of the history.
    pub until_ns: Option<u64>,
    /// The links that it disrupted at that time.
    pub links: Vec<(Party, Party)>,
    /// The hosts that it paused at that time.
    pub paused: Vec<Party>,
}

/// Returns the faults that took effect in `history`, in order.
pub fn fired_faults(history: &[Entry]) -> Vec<FiredFault> {
    let mut all = Vec::<FiredFault>::new();
    for impact in impacts(history) {
        let (id, text) = (&impact.fault().id, impact.text());
        match all.iter_mut().find(|it| it.id == *id) {
            Some(fault) if fault.text.contains(&text) => {}
            Some(fault) => fault.text = one_line(&format!("{}; {text}", fault.text), TEXT_MAX),
            None => all.push(FiredFault {
                id: id.clone(),
                at_ns: impact.from.0,
                text: one_line(&text, TEXT_MAX),
                until_ns: impact.to.map(|it| it.0),
                links: vec![],
                paused: vec![],
            }),
        }
        if let Some(fault) = all
            .iter_mut()
            .find(|it| it.id == *id && it.at_ns == impact.from.0)
        {
            let change = &impact.effect.change;
            fault.links.extend(links_of(change).unwrap_or_default());
            fault.paused.extend(
                impact
                    .targets
                    .iter()
                    .filter(|_| *change == EffectChange::Pause),
            );
        }
    }
    all
}

/// Returns the few functions whose stalls are most worth testing, for a violation at the time `at`
/// that `ops` prove.
pub fn stalled_functions(history: &[Entry], at: SimTime, ops: Vec<OpId>) -> Vec<String> {
    let witness = Witness::new("", at, ops, String::new());
    let stalls = suspect_stalls(history, &witness).into_iter();
    stalls.map(|(.., stall)| stall.function).collect()
}
