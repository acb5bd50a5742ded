//! Learns which fields of responses the service generates, such as ids, times and tokens.
//!
//! Those have new values in the second execution of a suite. So has an amount that both executions add
//! to, which must still be compared. A number in the response to the same request is therefore an amount,
//! unless the tests send it back, or a write counts it up. If it is a time, a later rerun shows that.

use super::{
    leaves::{field_of, leaves, pattern_of},
    recording::Recorded,
    variables::{Values, Variable},
};
use std::collections::{BTreeMap, BTreeSet};

/// The status of a response that describes a new object.
pub(super) const CREATED: u16 = 201;

/// One request in both executions.
pub(super) struct Exchange<'r> {
    pub(super) endpoint: &'r str,
    pub(super) is_write: bool,
    pub(super) both: [&'r Recorded; 2],
}

/// The fields that had new values in the second execution of a suite.
#[derive(Default)]
pub(super) struct Varying {
    /// Those that had them wherever they appeared.
    pub(super) everywhere: BTreeSet<String>,
    by_endpoint: BTreeMap<String, BTreeSet<String>>,
}

/// A field of a response.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Field {
    name: String,
    value: String,
}

/// Returns the fields of a response, apart from those whose values the tests have chosen.
fn fields(request: &Recorded, values: &Values) -> Vec<Field> {
    let all = leaves(&request.response).into_iter();
    let own = all.filter(|leaf| leaf.value != "null" && !values.has_name(&leaf.value));
    Vec::from_iter(own.filter_map(|leaf| {
        Some(Field {
            name: field_of(&pattern_of(&leaf.path))?.into(),
            value: leaf.value,
        })
    }))
}

/// Returns whether two values can be those of a sequence after this many writes.
fn is_sequence(first: &str, second: &str, writes: usize) -> bool {
    let step = || second.parse::<u64>().ok()?.checked_sub(first.parse().ok()?);
    step().is_some_and(|step| step <= writes as u64)
}

impl Varying {
    /// Compares the two executions of each request. The tests have `sent` some values back. If the
    /// second execution `is_fresh`, it has added to no amount.
    pub(super) fn learn<'v>(
        requests: &[Exchange<'_>],
        sent: impl Iterator<Item = &'v Variable>,
        values: &Values,
        is_fresh: bool,
    ) -> Varying {
        let field_name =
            |variable: &Variable| Some(field_of(&pattern_of(&variable.path))?.to_string());
        let mut identifiers = BTreeSet::from_iter(sent.filter_map(field_name));
        let mut known = BTreeSet::new();
        let mut shown = BTreeSet::new();
        // Several endpoints may draw from one sequence.
        let writes = requests.iter().filter(|request| request.is_write).count();
        for request in requests {
            // A creation that fails may use up a number, so no read of such a number is comparable.
            if request.both[0].status.0 == CREATED {
                let [own, twin] = request.both.map(|execution| fields(execution, values));
                let numbered = own.into_iter().zip(twin).filter(|(old, new)| {
                    old.name == new.name
                        && old.value != new.value
                        && is_sequence(&old.value, &new.value, writes)
                });
                identifiers.extend(numbered.map(|(old, _)| old.name));
            }
            for field in fields(request.both[0], values) {
                shown.insert((request.endpoint, field.name.clone()));
                known.insert(field);
            }
        }
        let mut varying = Varying::default();
        for request in requests {
            // The ids of one table can be those that another had in the first execution, but a
            // field that occurs once then differs from its twin.
            let [first, second] = request.both;
            let [own, twin] = request.both.map(|execution| fields(execution, values));
            let is_aligned = own
                .iter()
                .map(|field| &field.name)
                .eq(twin.iter().map(|field| &field.name));
            let is_same_request = is_aligned
                && !is_fresh
                && first.line == second.line
                && (request.is_write || first.body == second.body);
            let is_amount = |index: usize| {
                let Field { name, value: old } = &own[index];
                let new = &twin[index].value;
                let is_handed_out = request.is_write && is_sequence(old, new, writes);
                new.parse::<f64>().is_ok_and(f64::is_finite)
                    && !identifiers.contains(name)
                    && !is_handed_out
            };
            let earlier = BTreeSet::from_iter(own.iter().cloned());
            let seen = if is_aligned { &earlier } else { &known };
            let new = (0..twin.len()).filter(|index| !seen.contains(&twin[*index]));
            let new = new.filter(|index| !(is_same_request && is_amount(*index)));
            let fields = varying
                .by_endpoint
                .entry(request.endpoint.to_string())
                .or_default();
            fields.extend(new.map(|index| twin[index].name.clone()));
        }
        varying.everywhere = varying.by_endpoint.values().flatten().cloned().collect();
        // The numbered fields of gRPC mean something else in each method.
        varying.everywhere.retain(|field| !field.starts_with('/'));
        for (endpoint, field) in shown {
            if !varying.by_endpoint[endpoint].contains(&field) {
                varying.everywhere.remove(&field);
            }
        }
        varying
    }

    /// Returns the fields that vary anywhere.
    pub(super) fn all(&self) -> impl Iterator<Item = &String> {
        self.by_endpoint.values().flatten()
    }

    /// Returns the fields that vary in the responses of `endpoint`, but not everywhere.
    pub(super) fn only_at(&self, endpoint: &str) -> impl Iterator<Item = &String> {
        let all = self.by_endpoint.get(endpoint).into_iter().flatten();
        all.filter(|field| !self.everywhere.contains(*field))
    }
}
