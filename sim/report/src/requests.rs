//! The endpoints that runs have paired and cut.

use crate::{
    basis::EXAMPLE_MAX,
    bugs::{Cause, Extent, Place, Signature},
    plain::{count, one_line},
    remarks::Remark,
    result::RunFinding,
};
use serde::{Deserialize, Serialize};
use squall_history::{
    Entry,
    internal::{Agreement, Comparison, Subject, resent},
};
use std::collections::BTreeSet;

/// The label of the remark.
pub(crate) const ENDPOINTS: &str = "endpoints";

/// The most characters of a list of endpoints.
const LIST_MAX: usize = 4_000;

/// The endpoints that have passed in some runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Endpoints {
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    paired: BTreeSet<String>,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    cut: BTreeSet<String>,
    /// The summaries of the pairs that had a server error without any effect.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    errors: BTreeSet<String>,
}

impl Endpoints {
    pub(crate) fn of(history: &[Entry]) -> Endpoints {
        let mut all = Endpoints::default();
        let Some((_, Some(comparison))) = resent(history) else {
            return all;
        };
        match (comparison.agreement, comparison.endpoints.len()) {
            (Agreement::Untested | Agreement::Race | Agreement::HalfDone, _) => {}
            (_, 1) => all.cut.extend(comparison.endpoints),
            (agreement, _) => {
                all.paired.extend(comparison.endpoints);
                all.errors
                    .extend((agreement == Agreement::SameButError).then_some(comparison.summary));
            }
        }
        all
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.paired.is_empty() && self.cut.is_empty()
    }

    pub(crate) fn add(&mut self, other: &Endpoints) {
        self.paired.extend(other.paired.iter().cloned());
        self.cut.extend(other.cut.iter().cloned());
        self.errors.extend(other.errors.iter().cloned());
    }

    pub(crate) fn remark(&self) -> Option<Remark> {
        let lists = [("paired", &self.paired), ("cut", &self.cut)]
            .into_iter()
            .filter(|it| !it.1.is_empty());
        let lists = lists.map(|(label, all)| {
            let names = Vec::from_iter(all.iter().map(String::as_str));
            one_line(&format!("{label}: {}", names.join(", ")), LIST_MAX)
        });
        let errors = self.errors.iter().map(|it| {
            one_line(
                &format!("a server error, but no damage: {it}"),
                2 * EXAMPLE_MAX,
            )
        });
        (!self.is_empty()).then(|| Remark {
            label: ENDPOINTS,
            text: format!(
                "{} passed a pair, and {} a cut",
                count(self.paired.len() as u64, "endpoint"),
                self.cut.len()
            ),
            details: lists.chain(errors).collect(),
            is_limit: false,
        })
    }
}

impl RunFinding {
    /// Gives the failure of a pair or a cut its cause, which the comparison has already tested.
    pub(crate) fn with_request_cause(mut self, history: &[Entry]) -> RunFinding {
        if let Some(Subject::Endpoint(endpoint)) = &self.subject {
            let place = Signature::at([Place::Request(endpoint.clone())]);
            let mut cause = Cause::new(place, Extent::Complete);
            if let Some((_, Some(comparison))) = resent(history) {
                cause.add_requests(&comparison);
            }
            self.cause = Some(cause.into());
        }
        self
    }
}

impl Cause {
    /// Adds the interruption and the calls of a pair or a cut, if it has failed.
    pub fn add_requests(&mut self, comparison: &Comparison) {
        self.interruption = Some(comparison.cause.clone()).filter(|it| !it.is_empty());
        self.calls.clone_from(&comparison.brief);
    }
}
