//! `squall record`: runs a scenario's workloads against a real cluster, and checks the history.

use crate::{
    groups::{Junit, KnownArgs},
    system_file::SystemOptions,
};
use squall_engine::{
    Error, Exit, Systems, history,
    record::{RecordingReport, first_error, is_known, known_failures, record},
    scenario,
};
use squall_judge::Verdict;
use squall_report::{CheckReport, CheckedBy, Format};
use std::{
    net::{Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
    time::Duration,
};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The scenario. Its workloads, client settings and duration are used; its faults are ignored
    scenario: PathBuf,
    /// The nodes' client addresses, separated by commas. The nodes must hold no data [default
    /// without a system file: 127.0.0.1:2379]
    #[arg(long, value_delimiter = ',')]
    endpoints: Vec<SocketAddr>,
    /// The seed that determines the scenario's random choices
    #[arg(long, default_value_t = 0)]
    seed: u64,
    /// Write the history as JSON lines to this file
    #[arg(long)]
    history: Option<PathBuf>,
    /// Print the result as one JSON object
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    junit: Junit,
    #[command(flatten)]
    known: KnownArgs,
}

impl Args {
    fn endpoints(&self, system: &SystemOptions) -> Result<Vec<SocketAddr>, Error> {
        let mut options = system.as_arguments().into_iter().map(|(name, _)| name);
        if let Some(name) = options.find(|name| name.ends_with("-binary")) {
            let problem = format!("`{name}` has no effect here, because `record` starts no node");
            return Err(Error::Usage(problem));
        }
        match (&self.endpoints[..], system.as_arguments().is_empty()) {
            ([], true) => Ok(vec![(Ipv4Addr::LOCALHOST, 2379).into()]),
            ([], false) => Err(Error::Usage(
                "pass the addresses of your running nodes, as in `--endpoints 127.0.0.1:8080`"
                    .into(),
            )),
            (given, _) => Ok(given.to_vec()),
        }
    }

    fn write_junit(&self, report: &CheckReport<'_>) -> Result<(), Error> {
        let xml = || Ok(Format::JUNIT.check_head(report)? + &Format::JUNIT.check_rest(report)?);
        self.junit.write(xml)
    }
}

/// Returns `verdicts` in the form that the formats render. `stopped` is why there are no others.
fn as_check<'a>(
    scenario: &Path,
    verdicts: &'a [(&'static str, Verdict)],
    stopped: Option<&'a str>,
) -> CheckReport<'a> {
    let cpu = Duration::from_secs_f64(squall_engine::process_cpu_s());
    CheckReport {
        file: scenario.display().to_string(),
        by: CheckedBy::Checkers {
            verdicts,
            stopped,
            cpu,
        },
    }
}

pub(crate) fn run(args: &Args, system: &SystemOptions, systems: &Systems) -> Result<Exit, Error> {
    // An earlier report must not remain if this command fails.
    let unfinished = Some("the recording did not finish");
    args.write_junit(&as_check(&args.scenario, &[], unfinished))?;
    let (endpoints, known) = (
        args.endpoints(system)?,
        known_failures(&args.known.sources())?,
    );
    let plan = scenario::load_unmeasured(&args.scenario, &[], systems)?.plan(args.seed);
    if !plan.faults.is_empty() {
        eprintln!("warning: `record` injects no faults, so the scenario's faults are ignored");
    }
    let recording = record(&plan, &endpoints, systems)?;
    if let Some(path) = &args.history {
        history::write(&recording.history, path)?;
    }
    let (report, name) = (
        recording.check(),
        plan.system_file().unwrap_or(&plan.system),
    );
    let RecordingReport {
        verdicts,
        operations,
        succeeded,
    } = &report;
    let endpoints = Vec::from_iter(endpoints.iter().map(ToString::to_string));
    let addresses = endpoints.join(", ");
    let stopped = (*succeeded == 0).then(|| {
        let first = first_error(&recording).map(|it| format!(" The first error was: {it}"));
        format!(
            "none of {operations} operations succeeded, so there is nothing to check: is {name} \
             running at {addresses}?{}",
            first.unwrap_or_default()
        )
    });
    let is_known = is_known(&plan, &report, &known);
    let check = as_check(&args.scenario, verdicts, stopped.as_deref());
    if args.json {
        let mut object = super::check::to_json(&check, name)?;
        object["scenario"] = plan.name.as_str().into();
        (object["endpoints"], object["known"]) = (endpoints.into(), is_known.into());
        (object["operations"], object["succeeded"]) = ((*operations).into(), (*succeeded).into());
        println!("{object}");
    } else if let Some(reason) = &stopped {
        eprintln!("{}", squall_report::escape_line(reason));
    } else {
        let verdict = if is_known {
            "known"
        } else {
            check.verdict().as_str()
        };
        let (verdict, scenario, seed) = (verdict.to_uppercase(), &plan.name, args.seed);
        println!("{verdict}  {scenario} (seed {seed}) on {name} at {addresses}\n{report}");
    }
    let mut counted = verdicts.clone();
    counted.retain(|(_, verdict)| !is_known || matches!(verdict, Verdict::Valid));
    let mut suite = as_check(&args.scenario, &counted, stopped.as_deref());
    suite.file += &format!(" on {name}");
    args.write_junit(&suite)?;
    Ok(if is_known { Exit::Ok } else { report.exit() })
}
