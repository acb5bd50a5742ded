//! Reads the rates from the output of `score --rates --json`, which another build may have printed.

use super::{ScoreOptions, rates::Rate};
use crate::{Error, input};
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;

#[derive(Deserialize)]
struct Bug {
    name: String,
    rate: Rate,
}

/// Returns the rate of each bug, if [`ScoreOptions::against`] is such a file.
pub(super) fn read(options: &ScoreOptions) -> Result<Option<BTreeMap<String, Rate>>, Error> {
    let [path] = &options.against[..] else {
        return Ok(None);
    };
    if path.extension().is_none_or(|it| it != "json") {
        return Ok(None);
    }
    let invalid = |reason: &str| {
        let fix = "save the output of `squall score --rates --json`";
        Error::invalid_file(path, format!("{reason}: {fix}"))
    };
    // A scenario may be JSON too.
    let report =
        match serde_json::from_str::<Value>(input::read(path)?.trim_start_matches('\u{feff}')) {
            Ok(report) if report.get("score").is_some() => report,
            Err(error) if options.rates.is_some() => return Err(invalid(&error.to_string())),
            _ => return Ok(None),
        };
    if options.rates.is_none() {
        return Err(Error::Usage(
            "a comparison with an earlier score needs --rates".into(),
        ));
    } else if report["rates"].is_null() {
        return Err(invalid("this score was not measured with --rates"));
    }
    let bugs = Vec::<Bug>::deserialize(&report["score"]["bugs"]);
    let bugs = bugs.map_err(|error| invalid(&format!("score.bugs: {error}")))?;
    let rate = |Bug { name, rate }| (name, Rate::new(rate.detections, rate.work));
    Ok(Some(bugs.into_iter().map(rate).collect()))
}
