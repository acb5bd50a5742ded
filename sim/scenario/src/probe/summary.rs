//! Describes a calibration in a few lines.

use super::sites::cycle;
use crate::{Calibration, format_duration};

pub(super) fn describe(values: &Calibration) -> Vec<String> {
    let [startup, latency, restart] =
        [values.startup, values.latency, values.restart].map(format_duration);
    let mut times = format!("startup {startup}, write {latency}, restart {restart}");
    times.extend(
        values
            .failover
            .map(|failover| format!(", failover {}", format_duration(failover))),
    );
    times.extend(values.leader.map(|node| format!(", leader {node}")));
    // The runs may use a size that breaks the service, so the largest one is not known to work.
    let mut failed = values.failed_probes.iter();
    let has_bad_size = failed.any(|probe| probe.seed == "probe-value-size");
    let mut storage = match values.max_value_size {
        _ if has_bad_size => "large values fail".to_string(),
        0 => "unpadded values".to_string(),
        size => format!("values of up to {size} bytes"),
    };
    if !values.sites.is_empty() {
        storage += &format!(", {} file sites", values.sites.len());
        storage += &match cycle(&values.sites) {
            Some(writes) => format!(", files rotate within {writes} writes"),
            None => ", no rotation of files observed".to_string(),
        };
    }
    let costs = (values.calls_per_operation > 0).then(|| {
        format!(
            "system calls: {} per operation, {} per idle second, {} per restart",
            values.calls_per_operation, values.idle_calls_per_second, values.calls_per_restart
        )
    });
    let assertions = (!values.assertions.is_empty()).then(|| {
        format!(
            "assertions and events to aim at: {}",
            values.assertions.len()
        )
    });
    let calls = values.dependencies.iter();
    let calls = Vec::from_iter(
        calls.map(|dependency| format!("{} > {}", dependency.caller.0, dependency.callee.0)),
    );
    let stack = (!calls.is_empty()).then(|| format!("calls: {}", calls.join(", ")));
    [times, storage]
        .into_iter()
        .chain(stack)
        .chain(costs)
        .chain(assertions)
        .collect()
}
