//! Concludes the trials in which no write succeeded after the loss of some nodes.
//!
//! A short control run without faults shows whether the cluster ever survives that loss. Only if it
//! does, the plan runs again with a long wait, which distinguishes a slow node from a stuck one.

use crate::{Error, Systems, executor::Job, overrides_def::OverridesDef};
use serde::{Deserialize, Serialize};
use squall_history::{
    Entry, EntryKind,
    internal::{Loss, LossRun, LossStep, Notice, assertions},
};
use squall_run::{Branch, Overrides, Run, RunOptions};
use squall_scenario::Plan;
use std::{sync::OnceLock, time::Duration};

/// The duration of the load in a control run. It is the plan's own if that proves too short.
const CONTROL_LOAD: Duration = Duration::from_secs(1);

/// A function that passes a request to [`serve`] in a new process, and returns the response.
pub type Launcher = Box<dyn Fn(String) -> Result<String, String> + Send + Sync>;

static LAUNCHER: OnceLock<Launcher> = OnceLock::new();

/// Sets the way to start further runs in a program that cannot act as a worker, such as a test.
pub fn launch_with(launcher: Launcher) {
    _ = LAUNCHER.set(launcher);
}

/// Executes the request of a [`Launcher`].
pub fn serve(request: &str, systems: &Systems) -> Result<String, Error> {
    let (job, plan): (LossJob, String) = serde_json::from_str(request).map_err(malformed)?;
    let output = job.execute(&systems.parse_plan(&plan)?, systems)?;
    serde_json::to_string(&output).map_err(malformed)
}

fn malformed(error: serde_json::Error) -> Error {
    Error::harness(error.to_string())
}

/// A further run. It returns the last step of its trial, if that began, and its CPU time.
#[derive(Serialize, Deserialize)]
pub(crate) struct LossJob {
    run: LossRun,
    duration: Duration,
    #[serde(with = "OverridesDef")]
    overrides: Overrides,
}

impl Job for LossJob {
    const NAME: &'static str = "loss";
    type Output = (Option<LossStep>, Duration);

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let plan = plan.for_loss_run(self.run.clone(), self.duration);
        let (pack, mut branch) = (systems.get(&plan.system)?, Branch::new(plan.clone()));
        let mut options = RunOptions::default();
        (branch.overrides, options.overrides) = (self.overrides, self.overrides);
        let run = match systems.clones().run(branch, &pack) {
            Some((run, _)) => run,
            None => squall_run::run_with(&plan, pack, options)?.0,
        };
        let last = steps(&run.history)
            .last()
            .filter(|(loss, _)| match &self.run {
                LossRun::Control(_) => true,
                LossRun::Extended(stalled) => loss == stalled,
            });
        Ok((last.map(|(_, step)| step), run.cpu))
    }
}

impl LossJob {
    fn launch(self, plan: &Plan, systems: &Systems) -> Result<<Self as Job>::Output, Error> {
        if systems.get(&plan.system)?.may_share_process() {
            return self.execute(plan, systems);
        }
        let Some(launcher) = LAUNCHER.get() else {
            return self.run(plan, systems);
        };
        let request = serde_json::to_string(&(self, plan.to_yaml_text())).map_err(malformed)?;
        serde_json::from_str(&launcher(request).map_err(Error::harness)?).map_err(malformed)
    }
}

fn steps(history: &[Entry]) -> impl Iterator<Item = (Loss, LossStep)> {
    history
        .iter()
        .filter_map(|entry| match Notice::of(&entry.what)? {
            Notice::Loss { loss, step } => Some((loss, step)),
            _ => None,
        })
}

/// Adds to `run` the conclusions of its stalled trials, and the CPU time that they took. A trial stays
/// undecided if one of its further runs cannot finish.
pub(crate) fn decide(
    plan: &Plan,
    overrides: Overrides,
    run: &mut Run,
    systems: &Systems,
) -> Result<(), Error> {
    let Some(end) = run
        .history
        .last()
        .filter(|it| it.what == EntryKind::End)
        .map(|it| it.t)
    else {
        return Ok(());
    };
    let (mut notices, mut cpu) = (Vec::new(), Duration::ZERO);
    for (loss, step) in steps(&run.history) {
        if !matches!(step, LossStep::Stalled(_)) {
            continue;
        }
        let further = |run, duration| -> Result<Option<LossStep>, Error> {
            let overrides = match run {
                LossRun::Control(_) => Overrides::default(),
                LossRun::Extended(_) => overrides,
            };
            let job = LossJob {
                run,
                duration,
                overrides,
            };
            let (step, time) = job.launch(plan, systems)?;
            cpu += time;
            Ok(step)
        };
        match conclude(&loss, plan.duration, further) {
            Ok(step) => {
                notices.push(Notice::Loss { loss, step });
                if let LossStep::Stuck(_) = step {
                    break;
                }
            }
            Err(Error::Interrupted) => return Err(Error::Interrupted),
            Err(_) => {}
        }
    }
    // The summary of the assertions must remain next to the end.
    let index = run.history.len() - 1 - usize::from(assertions(&run.history).is_some());
    let entries = notices.into_iter().map(|it| Entry {
        t: end,
        what: it.into_entry(),
    });
    run.history.splice(index..index, entries);
    run.cpu += cpu;
    Ok(())
}

fn conclude(
    loss: &Loss,
    duration: Duration,
    mut further: impl FnMut(LossRun, Duration) -> Result<Option<LossStep>, Error>,
) -> Result<LossStep, Error> {
    let mut control = further(LossRun::Control(loss.clone()), duration.min(CONTROL_LOAD))?;
    if control.is_none() && duration > CONTROL_LOAD {
        control = further(LossRun::Control(loss.clone()), duration)?;
    }
    if !matches!(control, Some(LossStep::Survived(_))) {
        return Ok(LossStep::NotTolerated);
    }
    Ok(match further(LossRun::Extended(loss.clone()), duration)? {
        Some(LossStep::Survived(after)) => LossStep::Late(after),
        Some(LossStep::Stalled(wait)) => LossStep::Stuck(wait),
        _ => LossStep::NotCaused,
    })
}
