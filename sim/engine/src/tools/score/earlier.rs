//! Reads the rates from the output of `score --rates --json`, which another build may have printed.
//! A benchmark that attributes failures to bugs by itself writes the same keys.

use super::{Score, ScoreOptions, ScoreReport, rates::Rate, report::StoredBug};
use crate::{Error, input};
use serde::Deserialize;
use serde_json::Value;
use squall_input::escape;
use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};

/// Returns the bugs of a score, if `paths` is one such file.
pub(super) fn read(
    paths: &[PathBuf],
    options: &ScoreOptions,
) -> Result<Option<Vec<StoredBug>>, Error> {
    let [path] = paths else {
        return Ok(None);
    };
    if path.extension().is_none_or(|extension| extension != "json") {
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
        return Err(Error::Usage("an earlier score needs --rates".into()));
    } else if report["rates"].is_null() {
        return Err(invalid("this score was not measured with --rates"));
    }
    let bugs = Vec::<StoredBug>::deserialize(&report["score"]["bugs"]);
    let mut bugs = bugs.map_err(|error| invalid(&format!("score.bugs: {error}")))?;
    let mut names = BTreeSet::new();
    for bug in &mut bugs {
        if !names.insert(bug.name.clone()) {
            return Err(invalid(&format!(
                "score.bugs has `{}` twice",
                escape(&bug.name)
            )));
        }
        bug.rate = Rate::new(bug.rate.detections, bug.rate.work);
    }
    Ok(Some(bugs))
}

/// Returns the rates of the score in [`ScoreOptions::against`], which must have one of the `selected` bugs.
pub(super) fn rates_of(
    stored: Vec<StoredBug>,
    selected: &[String],
    options: &ScoreOptions,
) -> Result<BTreeMap<String, Rate>, Error> {
    if !stored
        .iter()
        .any(|bug| bug.rate.work > 0 && selected.contains(&bug.name))
    {
        let reason = "this score has none of the selected bugs: measure both with the same ones";
        return Err(Error::invalid_file(&options.against[0], reason));
    }
    Ok(stored.into_iter().map(|bug| (bug.name, bug.rate)).collect())
}

/// Returns the report on the score in [`ScoreOptions::paths`].
pub(super) fn report(
    mut bugs: Vec<StoredBug>,
    against: Option<Vec<StoredBug>>,
    options: &ScoreOptions,
) -> Result<ScoreReport, Error> {
    let path = &options.paths[0];
    if against.is_none() && !options.against.is_empty() {
        let reason = "an earlier score can be compared only with another: swap the two arguments";
        return Err(Error::Usage(reason.into()));
    }
    if let Some(name) = options
        .bugs
        .iter()
        .find(|name| bugs.iter().all(|bug| bug.name != **name))
    {
        return Err(Error::invalid_file(
            path,
            format!("this score has no bug `{}`", escape(name)),
        ));
    }
    bugs.retain(|bug| {
        bug.rate.work > 0 && (options.bugs.is_empty() || options.bugs.contains(&bug.name))
    });
    if bugs.is_empty() {
        return Err(Error::invalid_file(
            path,
            "this score has measured no selected bug",
        ));
    }
    let names = Vec::from_iter(bugs.iter().map(|bug| bug.name.clone()));
    let against = against
        .map(|path| rates_of(path, &names, options))
        .transpose()?;
    let score = Score::of_stored(path, bugs);
    Ok(ScoreReport::new(
        score,
        None,
        against,
        vec![],
        options,
        true,
    ))
}
