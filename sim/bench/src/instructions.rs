//! Counts the instructions of a run with valgrind. Unlike CPU time, the count does not depend on
//! the machine's load.

use serde::{Deserialize, Serialize};
use squall_engine::Error;
use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
    process::Command,
};

/// The name under which a baseline file stores the instruction count of the built-in benchmark
/// scenario.
const DEFAULT_SCENARIO_KEY: &str = "bench world";

/// The binary or baseline file that provides the instruction counts to compare against.
#[derive(Clone, Copy, Debug, Default)]
pub struct Reference<'a> {
    /// Another Squall binary, which is measured too. It takes precedence over `baseline`.
    pub binary: Option<&'a Path>,
    /// A baseline file written by [`write_baseline`].
    pub baseline: Option<&'a Path>,
}

/// The number of CPU instructions executed by one run of a scenario, including process startup and
/// parsing.
#[derive(Clone, Debug)]
pub struct Count {
    /// The scenario's path, or `bench world` for the default scenario.
    pub scenario: String,
    /// The number of instructions that this Squall binary executed for the run, in millions.
    pub millions: u64,
    /// The instruction count of the reference binary or baseline, in millions, if it has one for
    /// this scenario.
    pub reference: Option<u64>,
}

impl Count {
    /// Returns this instruction count divided by the reference count, if there is a reference
    /// count.
    pub fn ratio(&self) -> Option<f64> {
        Some(self.millions as f64 / self.reference? as f64)
    }

    /// Returns true if this instruction count exceeds the reference count by more than `percent`.
    pub fn has_grown_by(&self, percent: f64) -> bool {
        let limit = 1.0 + percent / 100.0;
        self.ratio().is_some_and(|ratio| ratio > limit)
    }
}

/// The contents of a baseline file.
#[derive(Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Baseline {
    /// Millions of instructions, by scenario.
    #[serde(rename = "million instructions")]
    scenarios: BTreeMap<String, u64>,
}

/// Counts the instructions that this binary executes for one run of each scenario, and pairs each
/// count with its reference count. Uses the built-in scenario if none is given. This binary must
/// have Squall's `bench` command.
pub fn compare(
    scenarios: &[PathBuf],
    seed: u64,
    reference: Reference<'_>,
) -> Result<Vec<Count>, Error> {
    let program = std::env::current_exe().map_err(Error::io(Path::new("this program")))?;
    let baseline = match reference.baseline {
        Some(path) => {
            let text = fs::read_to_string(path).map_err(Error::io(path))?;
            serde_json::from_str(&text).map_err(|error| Error::invalid_file(path, error))?
        }
        None => Baseline::default(),
    };
    let measure = |scenario: Option<&PathBuf>| {
        let key = scenario.map_or(DEFAULT_SCENARIO_KEY.into(), |p| p.display().to_string());
        Ok(Count {
            millions: count(&program, scenario, seed)?,
            reference: match reference.binary {
                Some(other) => Some(count(other, scenario, seed)?),
                None => baseline.scenarios.get(&key).copied(),
            },
            scenario: key,
        })
    };
    if scenarios.is_empty() {
        return Ok(vec![measure(None)?]);
    }
    scenarios.iter().map(Some).map(measure).collect()
}

/// Writes the counts to a baseline file.
pub fn write_baseline(counts: &[Count], path: &Path) -> Result<(), Error> {
    let entries = counts.iter().map(|c| (c.scenario.clone(), c.millions));
    let baseline = Baseline {
        scenarios: entries.collect(),
    };
    let text = serde_json::to_string_pretty(&baseline).expect("a baseline is valid JSON");
    squall_input::atomic::write(path, text + "\n").map_err(Error::io(path))
}

/// Returns the millions of instructions that `binary` executes for one run of the scenario.
fn count(binary: &Path, scenario: Option<&PathBuf>, seed: u64) -> Result<u64, Error> {
    let output = Command::new("valgrind")
        .args(["--tool=cachegrind", "--cache-sim=no"])
        .arg("--cachegrind-out-file=/dev/null")
        .arg(binary)
        .args(["bench", "simulator"])
        .args(scenario)
        .args(["--runs", "1", "--seed", &seed.to_string()])
        .output()
        .map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => {
                Error::Usage("--instructions needs valgrind: install it".to_string())
            }
            _ => Error::io(Path::new("valgrind"))(error),
        })?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    // The count is in a line such as `==123== I refs:        1,234,567`.
    let line = stderr.lines().find_map(|line| line.split_once("refs:"));
    match line.and_then(|(_, number)| number.trim().replace(',', "").parse::<u64>().ok()) {
        Some(instructions) if output.status.success() => Ok(instructions / 1_000_000),
        _ => Err(Error::Tool {
            command: format!("valgrind {}", binary.display()),
            stderr: stderr.trim().to_string(),
        }),
    }
}
