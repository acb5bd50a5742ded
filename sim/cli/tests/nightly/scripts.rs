//! Starts the generated scripts as cron does, with a stand-in for Slurm.

use super::site::{MINIMAL_PATH, Outcome, Site};
use std::{collections::BTreeSet, fs, path::PathBuf};

/// A fake `sbatch` script that runs each job as soon as it is submitted. Like Slurm's `sbatch`, it
/// returns the job's exit code only with `--wait`.
const SBATCH: &str = r#"#!/bin/bash
set -eu
tasks=0 wait=
while [[ $1 == --* ]]; do
  case $1 in
    --array=1-*) tasks=$(seq "${1#*-array=1-}") ;;
    --output=*) output=${1#*=} ;;
    --wait) wait=yes ;;
    --parsable | --dependency=afterany:7) ;;
    *) echo "unexpected option $1" >&2; exit 99 ;;
  esac
  shift
done
status=0
for task in $tasks; do
  SLURM_ARRAY_TASK_ID=$task "$(realpath "$1")" "${@:2}" >"${output//%a/$task}" 2>&1 || status=$?
done
echo "7;cluster"
[ -z "$wait" ] || exit "$status"
"#;

pub fn cron(site: &Site) -> Outcome {
    let exit = site.execute(
        "cron",
        site.command("bash", &site.path("home"))
            .arg(site.project.join("squall-night.sh")),
    );
    Outcome {
        exit,
        junit: site.project.join("reports/junit.xml"),
        history: site.project.clone(),
    }
}

pub fn slurm(site: &Site) -> Outcome {
    site.install("slurm/sbatch", SBATCH);
    let runs = || -> BTreeSet<PathBuf> {
        fs::read_dir(site.project.join("squall-night"))
            .into_iter()
            .flatten()
            .map(|entry| entry.unwrap().path())
            .collect()
    };
    let before = runs();
    let mut command = site.command("bash", &site.path("home"));
    command.arg(site.project.join("squall-night-slurm.sh")).env(
        "PATH",
        format!("{}:{MINIMAL_PATH}", site.path("slurm").display()),
    );
    let exit = site.execute("slurm", &mut command);
    let run = runs()
        .difference(&before)
        .next()
        .cloned()
        .unwrap_or_default();
    Outcome {
        exit,
        junit: run.join("junit.xml"),
        history: site.project.clone(),
    }
}
