//! `squall bench world --instructions`: what runs cost, whatever else the machine does meanwhile.

use serde::{Deserialize, Serialize};
use squall_engine::{Error, Exit};
use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
    process::Command,
};
use tabled::{builder::Builder, settings::Style};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Count the instructions of a run instead (by valgrind, in some fifty times the time): of each of these scenarios
    #[arg(long)]
    instructions: bool,
    /// Count them with this binary of Squall, too
    #[arg(long, value_name = "BINARY", requires = "instructions")]
    against: Option<PathBuf>,
    /// Compare with the counts in this file; exit 1 if one of them has grown by more than --at-most
    #[arg(long, value_name = "FILE", requires = "instructions")]
    baseline: Option<PathBuf>,
    /// How much more than its baseline a run may take, in per cent
    #[arg(
        long,
        value_name = "PERCENT",
        default_value_t = 3.0,
        requires = "baseline"
    )]
    at_most: f64,
    /// Write the counts into the --baseline instead
    #[arg(long, requires = "baseline")]
    write: bool,
}

/// What is kept of earlier counts.
#[derive(Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Baseline {
    /// Millions of instructions, by scenario.
    #[serde(rename = "million instructions")]
    scenarios: BTreeMap<String, u64>,
}

/// What this binary executes for one run of a scenario, in millions. Starting and reading the scenario are in it.
fn count(binary: &Path, scenario: Option<&Path>, seed: u64) -> Result<u64, Error> {
    let mut command = Command::new("valgrind");
    command
        .args([
            "--tool=cachegrind",
            "--cache-sim=no",
            "--cachegrind-out-file=/dev/null",
        ])
        .arg(binary)
        .args(["bench", "world"]);
    command
        .args(scenario)
        .args(["--runs", "1", "--seed", &seed.to_string()]);
    let out = command.output().map_err(|e| match e.kind() {
        io::ErrorKind::NotFound => {
            Error::Usage("instructions are counted by valgrind: install it".to_string())
        }
        _ => Error::Usage(format!("valgrind: {e}")),
    })?;
    let said = String::from_utf8_lossy(&out.stderr);
    // ==123== I refs:        1,234,567
    let refs = said
        .lines()
        .filter_map(|line| line.split_once("refs:"))
        .map(|(_, number)| number.trim().replace(',', ""))
        .next();
    match refs.and_then(|number| number.parse::<u64>().ok()) {
        Some(refs) if out.status.success() => Ok(refs / 1_000_000),
        _ => Err(Error::Usage(format!(
            "{} did not end well under valgrind:\n{said}",
            binary.display()
        ))),
    }
}

impl Args {
    pub(crate) fn are_asked(&self) -> bool {
        self.instructions
    }

    /// Counts them, of the usual scenario if none is named.
    pub(crate) fn run(&self, scenarios: &[PathBuf], seed: u64) -> Result<Exit, Error> {
        let mine =
            std::env::current_exe().map_err(|e| Error::Usage(format!("this binary: {e}")))?;
        let kept = match &self.baseline {
            Some(path) if !self.write => {
                let text = fs::read_to_string(path).map_err(Error::io(path))?;
                serde_json::from_str(&text)
                    .map_err(|e| Error::Usage(format!("{}: {e}", path.display())))?
            }
            _ => Baseline::default(),
        };
        let named: Vec<Option<&Path>> = if scenarios.is_empty() {
            vec![None]
        } else {
            scenarios.iter().map(|path| Some(&**path)).collect()
        };
        let (mut table, mut counted, mut grown) = (Builder::default(), Baseline::default(), false);
        table.push_record(["scenario", "million instructions", "before", "ratio"]);
        for scenario in named {
            let name =
                scenario.map_or("bench world".to_string(), |path| path.display().to_string());
            let now = count(&mine, scenario, seed)?;
            let before = match &self.against {
                Some(other) => Some(count(other, scenario, seed)?),
                None => kept.scenarios.get(&name).copied(),
            };
            let ratio = before.map(|before| now as f64 / before as f64);
            grown |= self.baseline.is_some()
                && ratio.is_some_and(|ratio| ratio > 1.0 + self.at_most / 100.0);
            let or_dash = |text: Option<String>| text.unwrap_or_else(|| "-".to_string());
            let (before, ratio) = (
                or_dash(before.map(|n| n.to_string())),
                or_dash(ratio.map(|ratio| format!("{ratio:.3}"))),
            );
            counted.scenarios.insert(name.clone(), now);
            table.push_record([name, now.to_string(), before, ratio]);
        }
        println!("{}", table.build().with(Style::psql()));
        if let Some(path) = self.baseline.as_ref().filter(|_| self.write) {
            let text = serde_json::to_string_pretty(&counted)
                .expect("names and numbers can be written")
                + "\n";
            fs::write(path, text).map_err(Error::io(path))?;
        }
        if grown {
            println!(
                "more than {} % above {}",
                self.at_most,
                self.baseline
                    .as_deref()
                    .unwrap_or(Path::new("the baseline"))
                    .display()
            );
        }
        Ok(if grown { Exit::Violation } else { Exit::Ok })
    }
}
