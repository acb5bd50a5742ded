//! Learns which fields of responses the service generates, such as ids, times and tokens.

use super::{
    leaves::{field_of, leaves, pattern_of},
    recording::Recorded,
    variables::Values,
};
use std::collections::{BTreeMap, BTreeSet};

/// The ends of the names of numbers that a service hands out, and may skip.
const COUNTERS: [&str; 11] = [
    "id", "ids", "index", "key", "no", "number", "pk", "rev", "revision", "seq", "version",
];

/// The number from which a value may be a time.
const TIME_MIN: f64 = 1e9;

/// The fields that had new values in the second execution of a suite.
#[derive(Default)]
pub(super) struct Varying {
    /// Those that had them wherever they appeared.
    pub(super) everywhere: BTreeSet<String>,
    by_endpoint: BTreeMap<String, BTreeSet<String>>,
}

/// Returns the fields of a response with their values, apart from those that the tests have chosen.
fn fields(request: &Recorded, values: &Values) -> Vec<(String, String)> {
    let all = leaves(&request.response).into_iter();
    let own = all.filter(|it| it.value != "null" && !values.has_name(&it.value));
    Vec::from_iter(own.filter_map(|it| Some((field_of(&pattern_of(&it.path))?.into(), it.value))))
}

/// Returns whether a field can be an amount that the executions have added up, such as a stock.
fn is_amount((field, value): &(String, String)) -> bool {
    let name = field.to_lowercase();
    value.parse::<f64>().is_ok_and(|it| it.abs() < TIME_MIN)
        && !name.starts_with('/')
        && !COUNTERS.iter().any(|end| name.ends_with(end))
}

impl Varying {
    /// Compares the two executions of each request, which is given with its endpoint.
    pub(super) fn learn(requests: &[(&str, [&Recorded; 2])], values: &Values) -> Varying {
        let (mut known, mut shown) = (BTreeSet::new(), BTreeSet::new());
        for (endpoint, [first, _]) in requests {
            for (field, value) in fields(first, values) {
                shown.insert((*endpoint, field.clone()));
                known.insert((field, value));
            }
        }
        let mut varying = Varying::default();
        for (endpoint, [first, second]) in requests {
            // The ids of one table can be those that another had in the first execution, but a
            // field that occurs once then differs from its twin.
            let [own, twin] = [first, second].map(|it| fields(it, values));
            let is_aligned = own.iter().map(|it| &it.0).eq(twin.iter().map(|it| &it.0));
            let own = BTreeSet::from_iter(own);
            let seen = if is_aligned { &own } else { &known };
            let new = twin.into_iter().filter(|it| !seen.contains(it));
            let new = new.filter(|it| first.line != second.line || !is_aligned || !is_amount(it));
            let fields = varying.by_endpoint.entry(endpoint.to_string()).or_default();
            fields.extend(new.map(|it| it.0));
        }
        varying.everywhere = varying.by_endpoint.values().flatten().cloned().collect();
        // The numbered fields of gRPC mean something else in each method.
        varying.everywhere.retain(|it| !it.starts_with('/'));
        for (endpoint, field) in shown {
            if !varying.by_endpoint[endpoint].contains(&field) {
                varying.everywhere.remove(&field);
            }
        }
        varying
    }

    /// Returns the fields that vary in the responses of `endpoint`, but not everywhere.
    pub(super) fn only_at(&self, endpoint: &str) -> impl Iterator<Item = &String> {
        let all = self.by_endpoint.get(endpoint).into_iter().flatten();
        all.filter(|it| !self.everywhere.contains(*it))
    }
}
