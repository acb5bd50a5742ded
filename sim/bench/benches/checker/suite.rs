//! The histories on which the checker is measured.
//!
//! Each measurement runs in its own process, so that it has its own peak memory. With the feature
//! `compare`, the crates porcupine-rs and todc-utils are measured on the same recorded histories.

#[cfg(feature = "compare")]
use crate::third_party;

use crate::single::{SQUALL, SQUALL_EXPLAIN};
use serde_json::{Value, json};
use squall_bench::Spread;
use squall_engine::Error;
use squall_etcd_model::{
    checks::generate::{HistorySpec, generate},
    robustness::{self, ReportSpec},
};
use squall_history::{Entry, write_jsonl};
use std::{
    fs::{self, File},
    io::{BufWriter, Write},
    path::{Path, PathBuf},
    process::Command,
};

/// The checkers that are measured on recorded histories.
const CHECKERS: &[&str] = &[
    SQUALL,
    #[cfg(feature = "compare")]
    third_party::PORCUPINE,
    #[cfg(feature = "compare")]
    third_party::TODC,
];

/// The histories to generate. Each entry holds a name, the number of operations, the number of
/// clients, and how many operations per thousand have an unknown outcome.
const GENERATED: [(&str, u64, u64, u64); 4] = [
    ("1,000,000 operations, 10 clients", 1_000_000, 10, 0),
    (
        "1,000,000 operations, 10 clients, 1 % unknown",
        1_000_000,
        10,
        10,
    ),
    (
        "100,000 operations, 50 clients, whole store",
        100_000,
        50,
        0,
    ),
    (
        "100,000 operations, 10 clients, 10 % unknown",
        100_000,
        10,
        100,
    ),
];

/// The measurement of one checker on one history, or on a set of histories.
#[derive(Clone, Debug)]
pub struct Row {
    /// The name of the history.
    pub history: String,
    /// The name of the checker.
    pub checker: &'static str,
    /// The verdict that the checker is expected to report for this history.
    pub expected: String,
    /// A JSON object with `verdict`, `read_ms`, `check_ms` and `peak_mb`. It is `None` if the
    /// measuring process gave no result.
    pub measured: Option<Value>,
}

impl Row {
    /// Returns the verdict that the checker reported, or `None` if the measurement gave no result.
    pub fn verdict(&self) -> Option<&str> {
        self.measured.as_ref()?["verdict"].as_str()
    }

    /// Returns the measured number stored under `key`, such as `check_ms`, if there is one.
    pub fn number(&self, key: &str) -> Option<f64> {
        self.measured.as_ref()?[key].as_f64()
    }

    /// Returns true if this row measures Squall's own checker and its verdict is wrong or missing.
    pub fn is_failure(&self) -> bool {
        self.checker == SQUALL && self.verdict() != Some(&self.expected)
    }

    /// Returns the row as `--json` prints it.
    pub fn to_json(&self) -> Value {
        json!({
            "row": self.history,
            "engine": self.checker,
            "expect": self.expected,
            "found": self.measured,
        })
    }
}

/// Writes a generated, linearizable history of the etcd model to `file`.
pub fn write_generated(file: &Path, spec: HistorySpec) -> Result<(), Error> {
    let mut out = BufWriter::new(File::create(file).map_err(Error::io(file))?);
    write_jsonl(generate(spec).map(Entry::untyped), &mut out)
        .and_then(|()| out.flush())
        .map_err(Error::io(file))
}

/// Writes a generated report of etcd's robustness tests to `file`.
pub fn write_report(file: &Path, spec: ReportSpec) -> Result<(), Error> {
    let mut out = BufWriter::new(File::create(file).map_err(Error::io(file))?);
    (robustness::generate(spec).iter())
        .try_for_each(|record| writeln!(out, "{record}"))
        .and_then(|()| out.flush())
        .map_err(Error::io(file))
}

/// Like [`measure_all`], but measures only the generated reports of etcd's robustness tests.
pub fn measure_reports(seed: u64, times: u64, on_row: &dyn Fn(&Row)) -> Result<Vec<Row>, Error> {
    let mut suite = Suite {
        times,
        rows: Vec::new(),
        on_row,
    };
    suite.measure_reports(seed)?;
    Ok(suite.rows)
}

/// Measures the recorded histories in the directory `recorded`, if it is given, and then histories
/// generated from `seed`. Each row holds the medians of `times` measurements.
///
/// Rows are passed to `on_row` as they are completed.
pub fn measure_all(
    recorded: Option<&Path>,
    seed: u64,
    times: u64,
    on_row: &dyn Fn(&Row),
) -> Result<Vec<Row>, Error> {
    let mut suite = Suite {
        times,
        rows: Vec::new(),
        on_row,
    };
    if let Some(dir) = recorded {
        suite.measure_recorded(dir)?;
    }
    suite.measure_generated(seed)?;
    suite.measure_reports(seed)?;
    Ok(suite.rows)
}

/// Runs this program with `args` and `file`, and parses the last line of its output as JSON.
fn run_child(args: &[&str], file: &Path) -> Option<Value> {
    let mut command = Command::new(std::env::current_exe().ok()?);
    let output = command.args(args).arg(file).output().ok()?;
    serde_json::from_str(String::from_utf8_lossy(&output.stdout).lines().last()?).ok()
}

/// A running benchmark of the checkers, with the rows measured so far.
struct Suite<'a> {
    times: u64,
    rows: Vec<Row>,
    on_row: &'a dyn Fn(&Row),
}

impl Suite<'_> {
    fn add(
        &mut self,
        history: &str,
        checker: &'static str,
        expected: &str,
        measured: Option<Value>,
    ) {
        let row = Row {
            history: history.to_string(),
            checker,
            expected: expected.to_string(),
            measured,
        };
        (self.on_row)(&row);
        self.rows.push(row);
    }

    /// Measures `checker` on the history in `file` in a child process, and returns the JSON result
    /// of [`crate::single::measure_one`].
    fn measure(&self, file: &Path, checker: &str) -> Option<Value> {
        let times = self.times.to_string();
        let options = ["--engine", checker, "--times", &times, "--measure"];
        run_child(&options, file)
    }

    fn measure_recorded(&mut self, dir: &Path) -> Result<(), Error> {
        let path = dir.join("etcd/VERDICTS");
        let verdicts = fs::read_to_string(&path).map_err(Error::io(&path))?;
        let logs: Vec<(PathBuf, &str)> = verdicts
            .lines()
            .filter_map(|line| line.split_once(' '))
            .map(|(name, verdict)| (dir.join(format!("etcd/{name}.log")), verdict))
            .collect();
        for checker in CHECKERS {
            self.measure_logs(&logs, checker);
        }

        let kv_file = |name: &str| dir.join(format!("kv/{name}.txt"));
        let invalid_logs = logs
            .into_iter()
            .filter(|(_, verdict)| *verdict == "invalid");
        let invalid = invalid_logs.map(|(file, _)| file);
        self.measure_counterexamples(invalid.chain(["c01-bad", "c10-bad"].map(kv_file)));

        for (name, expected) in [
            ("c10-bad", "invalid"),
            ("c10-ok", "valid"),
            ("c50-ok", "valid"),
            ("c01-bad", "invalid"),
        ] {
            for checker in CHECKERS {
                let measured = self.measure(&kv_file(name), checker);
                self.add(name, checker, expected, measured);
            }
        }
        Ok(())
    }

    /// Measures `checker` on each recorded etcd log. Adds one row for the log `etcd_002`, and one
    /// with the totals over all logs. The totals row has the verdict `valid` if every log got its
    /// expected verdict.
    fn measure_logs(&mut self, logs: &[(PathBuf, &str)], checker: &'static str) {
        let (mut total_ms, mut peak_mb, mut all_correct, mut missing) = (0.0, 0f64, true, 0);
        for (file, expected) in logs {
            let Some(measured) = self.measure(file, checker) else {
                missing += 1;
                continue;
            };
            total_ms += measured["check_ms"].as_f64().unwrap_or(0.0);
            peak_mb = peak_mb.max(measured["peak_mb"].as_f64().unwrap_or(0.0));
            all_correct &= measured["verdict"] == **expected;
            if file.ends_with("etcd_002.log") {
                self.add("etcd_002", checker, expected, Some(measured));
            }
        }
        let verdict = match (all_correct, missing) {
            (true, 0) => "valid".to_string(),
            (true, _) => format!("{missing} without"),
            (false, _) => "WRONG".to_string(),
        };
        let totals = json!({ "verdict": verdict, "check_ms": total_ms, "peak_mb": peak_mb });
        let name = format!("{} etcd logs", logs.len());
        self.add(&name, checker, "valid", Some(totals));
    }

    /// Adds a row for the invalid history whose counterexample takes longest to minimize.
    fn measure_counterexamples(&mut self, files: impl Iterator<Item = PathBuf>) {
        let check_ms = |measured: &Value| measured["check_ms"].as_f64().unwrap_or(0.0);
        let slowest = files
            .filter_map(|file| Some((self.measure(&file, SQUALL_EXPLAIN)?, file)))
            .max_by(|(a, _), (b, _)| check_ms(a).total_cmp(&check_ms(b)));
        if let Some((measured, file)) = slowest {
            let stem = file.file_stem().unwrap_or_default().display();
            let name = format!("{stem}, counterexample (the slowest)");
            self.add(&name, SQUALL, "invalid", Some(measured));
        }
    }

    fn measure_generated(&mut self, seed: u64) -> Result<(), Error> {
        let dir = tempfile::tempdir().map_err(Error::io(&std::env::temp_dir()))?;
        let file = dir.path().join("history.jsonl");
        for (name, ops, clients, unknown_per_mille) in GENERATED {
            let spec = HistorySpec {
                ops,
                clients,
                keys: 100,
                unknown_per_mille,
                // Only the shorter histories have reads of the whole store.
                ranges_per_mille: u64::from(ops == 100_000),
                seed,
            };
            write_generated(&file, spec)?;
            self.measure_check(name, &file, "valid");
        }
        Ok(())
    }

    fn measure_reports(&mut self, seed: u64) -> Result<(), Error> {
        let dir = tempfile::tempdir().map_err(Error::io(&std::env::temp_dir()))?;
        let file = dir.path().join("operations.json");
        for (name, stale_read, expected) in [
            (
                "robustness report, 10,000 records, 800 timeouts",
                false,
                "valid",
            ),
            ("the same with a stale read at a revision", true, "invalid"),
        ] {
            let mut spec = ReportSpec::default();
            (spec.stale_read, spec.seed) = (stale_read, seed);
            write_report(&file, spec)?;
            self.measure_check(name, &file, expected);
        }
        Ok(())
    }

    /// Adds a row for the generated history in `file`.
    fn measure_check(&mut self, name: &str, file: &Path, expected: &str) {
        let reports: Vec<Value> = (0..self.times)
            .filter_map(|_| run_child(&["--check"], file))
            .collect();
        let median = |key: &str| {
            let values = reports.iter().filter_map(|report| report[key].as_f64());
            Spread::of(values).map(|spread| spread.median)
        };
        let measured = json!({
            "verdict": reports.first().map(|report| &report["verdict"]),
            "read_ms": median("read_cpu_ms"),
            "check_ms": median("check_cpu_ms"),
            "peak_mb": median("peak_mb"),
        });
        self.add(name, SQUALL, expected, Some(measured));
    }
}
