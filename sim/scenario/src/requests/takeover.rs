//! Adapts a script to a suite whose data only the tests themselves can prepare.
//!
//! The tests then run up to the script's first request, and the script *takes over* from them. Its
//! variables get their values from the requests and the responses so far.
//!
//! Every request of the tests is held and released in the same way, so one template can advance
//! from request to request, and the cost stays linear.

use super::{
    awaited::Awaited,
    recording::TEST_LENGTH,
    resend::Resend,
    step::{Header, Keep, Line, Step},
    suite::{Request, Suite},
    variables::Variable,
};
use crate::values::{List, Number};
use squall_collections::DynSort;
use squall_history::OWN_SERVER;
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

/// The length from which a generated value is unlikely to occur by chance.
const VALUE_MIN: usize = 6;

/// Returns whether a script that takes over at `first` can reach the server of `request`. Each test
/// may start its own, but two that are in use at the same time are different services.
pub(super) fn can_send(suite: &Suite, first: usize, request: &Request) -> bool {
    let all = &suite.requests;
    let to = request.step.to;
    let is_own = |request: &Request| request.step.to.is_some_and(|to| to.0 == OWN_SERVER);
    let is_used = |others: &[Request]| others.iter().any(|request| request.step.to == to);
    let nearby = [
        first.saturating_sub(TEST_LENGTH),
        all.len().min(first + TEST_LENGTH),
    ];
    let is_other_service = to != all[first].step.to
        && is_used(&all[nearby[0]..first])
        && is_used(&all[first..nearby[1]]);
    !is_own(request) || (is_own(&all[first]) && !is_other_service)
}

/// A value that the tests have generated, and the variable that takes its place.
struct SentValue<'s> {
    text: &'s str,
    variable: Variable,
}

/// Returns the values that the tests have generated and sent up to the request `first`, the longest
/// first. `slice` has the requests that concern its data.
fn sent_values<'s>(suite: &'s Suite, first: usize, slice: &BTreeSet<usize>) -> Vec<SentValue<'s>> {
    let earlier = slice.range(..first).copied();
    let mut values = BTreeMap::new();
    for producer in earlier.chain(first.saturating_sub(TEST_LENGTH)..=first) {
        for leaf in &suite.requests[producer].generated {
            let path = leaf.path.clone();
            values.insert(leaf.value.as_str(), Variable { producer, path });
        }
    }
    let mut long = Vec::from_iter(
        values
            .into_iter()
            .map(|(text, variable)| SentValue { text, variable }),
    );
    long.retain(|value| value.text.len() >= VALUE_MIN);
    long.dyn_sort_by_key(|value| Reverse(value.text.len()));
    long
}

/// Puts variables in place of the generated values in `step`, and adds them to `used`.
fn bind(step: &mut Step, values: &[SentValue<'_>], used: &mut BTreeSet<Variable>) {
    for text in step.texts() {
        for SentValue {
            text: value,
            variable,
        } in values
        {
            if text.contains(value) {
                *text = text.replace(value, &format!("${{{}}}", variable.name()));
                used.insert(variable.clone());
            }
        }
    }
}

fn awaited(suite: &Suite, index: usize, keep: Vec<Keep>) -> Awaited {
    let request = &suite.requests[index];
    let pattern = request.endpoint.split('#').next().unwrap_or_default();
    let mut awaited = Awaited {
        request: Line(pattern.to_string()),
        number: Number(1),
        keep: List(keep),
    };
    let earlier = suite.sent[..request.turn].iter();
    awaited.number.0 += earlier.filter(|line| awaited.matches(line)).count() as u64;
    awaited
}

/// Makes `script` take over at the request `first`. Its requests need the variables in `needs`.
pub(super) fn adapt(
    mut script: Resend,
    suite: &Suite,
    first: usize,
    slice: &BTreeSet<usize>,
    needs: &BTreeSet<&Variable>,
) -> Resend {
    let values = sent_values(suite, first, slice);
    let earlier = needs.iter().filter(|need| need.producer < first);
    let mut used = BTreeSet::from_iter(earlier.map(|need| (*need).clone()));
    let mut own = suite.requests[first].step.clone();
    bind(&mut own, &values, &mut used);
    for step in script.steps_mut() {
        step.to.take_if(|address| address.0 == OWN_SERVER);
        bind(step, &values, &mut used);
        // A token that only a later fixture creates would only be rejected.
        for header in &mut step.headers.0 {
            let Header(name, value) = &*header;
            if header.is_credential()
                && suite.generated.contains(value)
                && let Some(known) = own.headers.0.iter().find(|Header(other, _)| other == name)
            {
                header.clone_from(known);
            }
        }
    }
    let mut keeps = BTreeMap::from([(first, Vec::new())]);
    for variable in used {
        let keep = Keep(variable.name(), variable.path);
        keeps.entry(variable.producer).or_default().push(keep);
    }
    let all = keeps.into_iter();
    script.tests = List(Vec::from_iter(
        all.map(|(index, keep)| awaited(suite, index, keep)),
    ));
    script
}
