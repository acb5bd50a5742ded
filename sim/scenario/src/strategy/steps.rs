//! The strategy of `steps`: each seed unrolls the groups, and draws new values in each round.

use super::Strategy;
use crate::{
    model::{Item, Scenario, ScheduledFault, Step},
    strategy::Draft,
    values::Span,
};
use squall_history::FaultRef;
use std::collections::{BTreeMap, BTreeSet};

pub(super) struct Steps;

impl Strategy for Steps {
    fn applies(&self, scenario: &Scenario) -> bool {
        !scenario.steps.is_empty()
    }

    fn draw_faults(&self, draft: &mut Draft<'_>) {
        let scenario = draft.scenario;
        let mut unrolled = Unrolled::default();
        for fault in scenario.faults.iter().filter(|fault| fault.when.is_step()) {
            if let Some(id) = &fault.id {
                unrolled.faults.entry(id).or_insert(fault);
            }
        }
        draft.fault_ids().for_each(|id| unrolled.note_planned(id));
        unrolled.add(draft, &scenario.steps);
        draft.plan.steps = unrolled.steps;
    }
}

#[derive(Default)]
struct Unrolled<'s> {
    /// The fault of each step, by its id.
    faults: BTreeMap<&'s str, &'s ScheduledFault>,
    /// The ids of the planned faults, by each name with which `end` can refer to them.
    planned: BTreeMap<String, Vec<String>>,
    steps: Vec<Item<Step>>,
    /// The occurrences of each step so far, by its id.
    counts: BTreeMap<String, Occurrences>,
    choices: u32,
}

#[derive(Default)]
struct Occurrences {
    count: u32,
    /// The number of them that a later step ends.
    ended: u32,
}

impl Unrolled<'_> {
    fn add(&mut self, draft: &mut Draft<'_>, items: &[Item<Step>]) {
        for item in items {
            match item {
                Item::Single(step) => self.add_step(draft, step),
                Item::Group(rounds, all) => (0..*rounds).for_each(|_| self.add(draft, all)),
                Item::Choice(all) => {
                    self.choices += 1;
                    let chosen = draft.stream(&format!("choice {}", self.choices)).pick(all);
                    self.add(draft, std::slice::from_ref(chosen));
                }
            }
        }
    }

    fn add_step(&mut self, draft: &mut Draft<'_>, step: &Step) {
        let scenario = draft.scenario;
        let ends = Vec::from_iter(step.ends.iter().flat_map(|id| self.take_ended(id)));
        let Occurrences { count, .. } = self.counts.entry(step.id.clone()).or_default();
        *count += 1;
        let id = format!("{}-{count}", step.id);
        let origin = scenario.origins.get(&step.id).unwrap_or(&step.id);
        draft.plan.origins.insert(id.clone(), origin.clone());
        if let Some(fault) = self.faults.get(&*step.id) {
            draft.add(fault, &format!("of step {id}"));
            draft.rename_last(&id);
            self.note_planned(&id);
        }
        let after = Span::fixed(step.after.draw(&mut draft.stream(&format!("step {id}"))));
        self.steps.push(Item::Single(Step {
            id,
            after,
            ends,
            ..step.clone()
        }));
    }

    /// Returns the ids of the occurrences of the fault `id` that may still last.
    fn take_ended(&mut self, id: &str) -> Vec<String> {
        if let Some(Occurrences { count, ended }) = self.counts.get_mut(id) {
            let first = std::mem::replace(ended, *count) + 1;
            return Vec::from_iter((first..=*count).map(|number| format!("{id}-{number}")));
        }
        self.planned.get(id).cloned().unwrap_or_default()
    }

    fn note_planned(&mut self, id: &str) {
        let fault = FaultRef::from_planned_id(id);
        for name in BTreeSet::from([id, fault.name()]) {
            let ids = self.planned.entry(name.to_string()).or_default();
            ids.push(id.to_string());
        }
    }
}
