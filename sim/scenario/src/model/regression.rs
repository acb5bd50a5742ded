//! The `regression` section, with which a saved plan is run under several timing seeds.

use super::{
    call_filter::PathPattern,
    names::{Name, Prose},
};
use crate::{
    Decoder, Vocabulary,
    language::{Check, Value, arguments, as_written},
    values::{List, Number, UniqueList},
    workloads::Workload,
    yaml::Node,
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_history::calls::FileCall;

/// The largest number of timing seeds that one regression can be run with.
pub const ATTEMPTS_MAX: u64 = 10_000;

arguments! {
    /// The `regression` section as it is written.
    pub(crate) struct RegressionSection, "`regression`" {
        /// the number of timing seeds to run the plan with, starting with its own
        attempts: Number<1, ATTEMPTS_MAX>,
        /// the violation that the plan had, as `CHECKER/KIND`
        violation: Option<Prose>,
        /// for a crash, the last part of its fingerprint
        cause: Option<Prose>,
        /// the place of the bug, as in a known failure. For a failure elsewhere, `verify` reports FAILS DIFFERENTLY
        place: Option<UniqueList<Prose>>,
        /// the condition that a test program reported as failed. For another one, `verify` reports FAILS DIFFERENTLY
        assertion: Option<Prose>,
        /// whether the plan passed without its faults. For a failure that needs none, `verify` then reports FAILS DIFFERENTLY
        needs_fault: Option<bool>,
        /// texts that mark a violation of that kind as a different, known bug
        except: Option<UniqueList<Prose>>,
        /// the number of `timings` that had the violation
        failed: Option<Number<0, ATTEMPTS_MAX>>,
        /// the number of other timing seeds that were tried while the bug was present
        timings: Option<Number<1, ATTEMPTS_MAX>>,
        /// the ids of the faults that must each take effect in at least one attempt
        faults: Option<UniqueList<Name>>,
        /// whether an attempt counts only if a fault fires after the service has begun to work
        after_startup: Option<bool>,
        /// the rare calls that the service must still make under the plan's load
        calls: Option<List<NeededCall>>,
        /// the values, the assertion or the test that an attempt must examine, such as `n2 after a restart`
        evidence: Option<UniqueList<Prose>>,
        /// the workloads from before the plan was reduced. If one fails, `verify` reports FAILS DIFFERENTLY
        workloads: Option<OriginalWorkloads>,
        /// the number of variations of the plan that a sweep runs. If omitted, 12 with `violation`, or at least 48 with `resend`
        variations: Option<Number<0, ATTEMPTS_MAX>>,
    }
    check check_regression
}

arguments! {
    /// An item of `regression.calls` as it is written.
    pub(crate) struct NeededCall, "a call" {
        /// the kind of system call
        call: FileCall,
        /// the pattern of the files, as in a trigger
        path: PathPattern,
        /// the number of such calls on one node, after the first acknowledged write
        count: Number<1, 1_000_000_000> = Number(1),
    }
}

/// The value of `regression.workloads`. Only `keep` writes it, so its schema does not repeat that of workloads.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct OriginalWorkloads(Vec<Box<dyn Workload>>);

impl Value for OriginalWorkloads {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        List::read(decoder, node).map(|list| OriginalWorkloads(list.0))
    }

    fn write(&self) -> Yaml {
        self.0.iter().map(Value::write).collect()
    }

    fn form() -> String {
        "a list of workloads".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({ "type": "array", "items": { "type": "object" } })
    }
}

fn check_regression(args: &RegressionSection, check: &mut Check<'_>) {
    match (args.failed, args.timings) {
        (Some(Number(failed)), Some(Number(timings))) if failed > timings => {
            let text = format!("`failed` must be at most `timings` ({timings}), found {failed}");
            check.error("failed", text);
        }
        (Some(_), None) => _ = check.error("failed", "`failed` needs the key `timings`"),
        (None, Some(_)) => _ = check.error("timings", "`timings` needs the key `failed`"),
        _ => {}
    }
    if args.violation.is_none() && args.variations.is_some_and(|variations| variations.0 > 0) {
        check.error("variations", "`variations` needs the key `violation`");
    }
    if let Some(Prose(violation)) = args.violation.as_ref().filter(|v| !v.0.contains('/')) {
        let text = format!("`violation` must have the form `CHECKER/KIND`, found `{violation}`");
        check.error("violation", text);
    }
}

impl RegressionSection {
    /// Checks the section against the rest of its file.
    pub(super) fn check_against(
        &self,
        has_timing_seed: bool,
        faults: &[&str],
        check: &mut Check<'_>,
    ) {
        if !has_timing_seed {
            check
                .error("regression", "only a plan can have a `regression` section")
                .help = Some("remove it, or save a failing run with `squall keep`".to_string());
        }
        for Name(id) in self.faults.iter().flat_map(|ids| &ids.0) {
            if !faults.contains(&&**id) {
                let text = format!("`regression.faults` lists `{id}`, but no fault has that id");
                check.error("regression", text).help = Some("remove it from the list".to_string());
            }
        }
    }
}

/// How often a plan had its violation under other timing seeds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Reproduction {
    /// The number of timing seeds that had the violation.
    pub failed: u64,
    /// The number of timing seeds that were tried.
    pub timings: u64,
}

/// A call that the service must still make under a regression's load.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RareCall {
    /// The kind of system call.
    pub call: FileCall,
    /// The pattern of the files.
    pub path: String,
    /// The number of such calls on one node, after the first acknowledged write.
    pub count: u64,
}

/// How a plan is run as a regression test, and how often it failed while the bug was present.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Regression {
    /// The number of timing seeds to run the plan with, starting with its own.
    pub attempts: u64,
    /// The violation that the plan had, as `CHECKER/KIND`.
    pub violation: Option<String>,
    /// For a crash, the last part of its fingerprint.
    pub cause: Option<String>,
    /// The parts of the place that identifies the bug. It is empty if none is known.
    pub place: Vec<String>,
    /// The condition that a test program reported as failed.
    pub assertion: Option<String>,
    /// True if the plan passed without its faults. A `place` can imply that too.
    pub needs_fault: bool,
    /// Texts that mark a violation of that kind as a different, known bug.
    pub except: Vec<String>,
    /// The number of other timing seeds that had the violation, and the number that were tried.
    pub rate: Option<Reproduction>,
    /// The ids of the faults that must each take effect in some attempt. With `None`, any one of
    /// the plan's faults is enough.
    pub faults: Option<Vec<String>>,
    /// If true, an attempt counts only if a fault fires after the service has begun to work.
    pub after_startup: bool,
    /// The calls that the service must still make under the plan's load.
    pub calls: Vec<RareCall>,
    /// The values, the assertion or the test that an attempt must examine. With `None`, they are not known.
    pub evidence: Option<Vec<String>>,
    /// The workloads from before the plan was reduced, if it has others.
    pub workloads: Vec<Box<dyn Workload>>,
    /// The number of variations of the plan that follow the attempts, if it is not the default.
    pub variations: Option<u64>,
}

impl Regression {
    /// Describes a regression whose failure rate has not been measured.
    pub fn new(attempts: u64) -> Regression {
        Regression {
            attempts,
            violation: None,
            cause: None,
            place: vec![],
            assertion: None,
            needs_fault: false,
            except: vec![],
            rate: None,
            faults: None,
            after_startup: false,
            calls: vec![],
            evidence: None,
            workloads: vec![],
            variations: None,
        }
    }
}

impl From<RegressionSection> for Regression {
    fn from(section: RegressionSection) -> Regression {
        let ids = |list: UniqueList<Name>| list.0.into_iter().map(|id| id.0).collect();
        let texts = |list: UniqueList<Prose>| list.0.into_iter().map(|text| text.0).collect();
        let calls = section.calls.into_iter().flat_map(|list| list.0);
        let rate = section.failed.zip(section.timings);
        Regression {
            attempts: section.attempts.0,
            violation: section.violation.map(|text| text.0),
            cause: section.cause.map(|text| text.0),
            assertion: section.assertion.map(|assertion| assertion.0),
            needs_fault: section.needs_fault == Some(true),
            place: section.place.map(texts).unwrap_or_default(),
            except: section.except.map(texts).unwrap_or_default(),
            rate: rate.map(|(failed, timings)| Reproduction {
                failed: failed.0,
                timings: timings.0,
            }),
            faults: section.faults.map(ids),
            after_startup: section.after_startup == Some(true),
            calls: Vec::from_iter(calls.map(|site| RareCall {
                call: site.call,
                path: site.path.0,
                count: site.count.0,
            })),
            evidence: section.evidence.map(texts),
            workloads: section.workloads.map(|list| list.0).unwrap_or_default(),
            variations: section.variations.map(|variations| variations.0),
        }
    }
}

impl From<Regression> for RegressionSection {
    fn from(regression: Regression) -> RegressionSection {
        let list = |ids: Vec<String>| UniqueList(ids.into_iter().map(Name).collect());
        let texts = |texts: Vec<String>| UniqueList(texts.into_iter().map(Prose).collect());
        let place = Vec::from_iter(regression.place.into_iter().map(Prose));
        let except: Vec<Prose> = regression.except.into_iter().map(Prose).collect();
        let call = |RareCall { call, path, count }| NeededCall {
            call,
            path: PathPattern(path),
            count: Number(count),
        };
        let calls = Vec::from_iter(regression.calls.into_iter().map(call));
        RegressionSection {
            attempts: Number(regression.attempts),
            violation: regression.violation.map(Prose),
            cause: regression.cause.map(Prose),
            assertion: regression.assertion.map(Prose),
            needs_fault: regression.needs_fault.then_some(true),
            place: (!place.is_empty()).then_some(UniqueList(place)),
            except: (!except.is_empty()).then_some(UniqueList(except)),
            failed: regression.rate.map(|rate| Number(rate.failed)),
            timings: regression.rate.map(|rate| Number(rate.timings)),
            faults: regression.faults.map(list),
            after_startup: regression.after_startup.then_some(true),
            calls: (!calls.is_empty()).then_some(List(calls)),
            evidence: regression.evidence.map(texts),
            workloads: (!regression.workloads.is_empty())
                .then_some(OriginalWorkloads(regression.workloads)),
            variations: regression.variations.map(Number),
        }
    }
}
