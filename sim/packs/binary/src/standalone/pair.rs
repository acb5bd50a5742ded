//! Describes a pair of requests, and the results that show its race.

use serde_json::{Value as Json, json};
use squall_history::{Entry, resent};
use squall_scenario::requests::{Resend, Step};
use std::collections::BTreeMap;

/// Returns `None` if the runtime cannot prepare or send the requests, or if no response shows the race.
pub(super) fn describe(resend: &Resend, history: &[Entry]) -> Option<Json> {
    resend.takeover().is_none().then_some(())?;
    let comparison = resent(history)?.1?;
    let describe = |step: &Step| {
        let (to, headers) = (
            step.to.or(resend.to)?,
            resend.headers.0.iter().chain(&step.headers.0),
        );
        let headers = BTreeMap::from_iter(headers.map(|it| (&it.0[..], &it.1)));
        let is_grpc = headers
            .get("content-type")
            .is_some_and(|it| it.starts_with("application/grpc"));
        (!is_grpc).then(|| {
            json!({
                "node": to.0.to_string(),
                "port": to.1,
                "send": step.send.0,
                "headers": headers,
                "body": step.body.0,
                "binary": step.binary,
                "is_safe": step.is_safe(),
                "keep": BTreeMap::from_iter(step.keep.0.iter().map(|it| (&it.0, &it.1))),
                "wait": step.wait.as_secs_f64(),
            })
        })
    };
    Some(json!({
        "before": resend.before.0.iter().map(describe).collect::<Option<Json>>()?,
        "requests": resend.pair()?.into_iter().map(describe).collect::<Option<Json>>()?,
        "after": resend.after.0.iter().map(describe).collect::<Option<Json>>()?,
        "variables": Vec::from_iter(resend.variables().into_keys()),
        "hold": resend.hold.as_secs_f64(),
        "age": comparison.age.as_secs_f64(),
        "signs": Some(comparison.signs).filter(|it| !it.is_empty())?,
    }))
}
