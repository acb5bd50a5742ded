//! Measures one checker on one history, in this process.

use cpu_time::ProcessTime;
use serde_json::{Value, json};
use squall_bench::Spread;
use squall_engine::{
    Error, Systems,
    check::{CheckOptions, RecordsChecker},
    process::peak_rss_mb,
};
use squall_etcd_model::robustness;
use squall_linear::{Effort, HistoryVerdict, MODELS, Options, RawHistory, formats};
use squall_report::Format;
use std::{
    fs,
    path::Path,
    sync::{Arc, atomic::AtomicBool},
    time::Duration,
};

/// The limit on the CPU time spent on one history: once it has passed, no further repetition of the
/// check starts. It is also the timeout given to porcupine-rs.
pub const TIME_LIMIT: Duration = Duration::from_secs(20);

/// The benchmark's name for Squall's checker when it only computes the verdict.
pub(super) const SQUALL: &str = "squall";

/// The benchmark's name for Squall's checker when it computes the verdict and also minimizes the
/// counterexample.
pub(super) const SQUALL_EXPLAIN: &str = "squall-explain";

fn elapsed_ms(since: ProcessTime) -> f64 {
    since.elapsed().as_secs_f64() * 1e3
}

/// Checks the history in `file` up to `times` times with the named checker. Returns the verdict,
/// the median time and the peak memory as a JSON object.
pub fn measure_one(file: &Path, checker: &str, times: u64) -> Result<Value, Error> {
    let text = fs::read_to_string(file).map_err(Error::io(file))?;
    let started = ProcessTime::now();
    let (format, history) = formats::read(&text, formats::ReadOptions::default())
        .map_err(|error| Error::invalid_file(file, error))?;
    let read_ms = elapsed_ms(started);
    let model = match format {
        formats::Format::JepsenLog => "cas-register",
        _ => "append-kv",
    };
    let (mut samples_ms, mut verdict) = (Vec::new(), "");
    let first_started = ProcessTime::now();
    for _ in 0..times {
        let started = ProcessTime::now();
        verdict = check(file, &history, model, checker)?;
        samples_ms.push(elapsed_ms(started));
        if first_started.elapsed() > TIME_LIMIT {
            break;
        }
    }
    Ok(json!({
        "verdict": verdict,
        "read_ms": read_ms,
        "check_ms": Spread::of(samples_ms.iter().copied()).map(|spread| spread.median),
        "peak_mb": peak_rss_mb(),
        "times": samples_ms.len(),
    }))
}

/// Checks `file` as `squall check --model kv --json` does, and returns that command's output.
pub fn check_generated(file: &Path) -> Result<String, Error> {
    let options = CheckOptions {
        model: Some("kv".to_string()),
        omit_call_details: !Format::JSON.shows_calls(),
        count_startup_time: true,
        records_checker: Some(RecordsChecker {
            input: "a report of etcd's robustness tests",
            model: "kv",
            check: robustness::check,
            describe: robustness::describe_calls,
        }),
        ..CheckOptions::default()
    };
    let systems = Systems::new(vec![Arc::new(squall_etcd::Etcd)]);
    let cancel = AtomicBool::new(false);
    let outcome = squall_engine::check::check(file, &options, &systems, &cancel, &|_| {})?;
    let report = outcome.report();
    Ok(Format::JSON.check_head(&report)? + &Format::JSON.check_rest(&report)?)
}

/// Returns the named checker's verdict: `valid`, `invalid` or `unknown`.
fn check(
    file: &Path,
    history: &RawHistory,
    model: &str,
    checker: &str,
) -> Result<&'static str, Error> {
    let explain = match checker {
        SQUALL => Effort::Nothing,
        SQUALL_EXPLAIN => Effort::Bounded,
        #[cfg(feature = "compare")]
        super::third_party::PORCUPINE => {
            return Ok(super::third_party::porcupine(history, TIME_LIMIT));
        }
        #[cfg(feature = "compare")]
        super::third_party::TODC => return Ok(super::third_party::todc(history)),
        _ => {
            return Err(Error::Usage(format!(
                "this build has no checker `{checker}`; third-party checkers need \
                 --features compare"
            )));
        }
    };
    let model = MODELS.iter().find(|known| known.name == model);
    let check = model
        .expect("cas-register and append-kv must be built-in models")
        .judge;
    let mut options = Options {
        explain,
        ..Options::default()
    };
    let result = check(history, &mut options).map_err(|error| Error::invalid_file(file, error))?;
    Ok(match result.verdict {
        HistoryVerdict::Linearizable(_) => "valid",
        HistoryVerdict::Not(_) | HistoryVerdict::Anomalies(_) => "invalid",
        HistoryVerdict::Unknown(_) => "unknown",
    })
}
