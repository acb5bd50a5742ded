//! Runs the probes of `calibration: auto`, `crash_points` and `requests`.
//!
//! Loading a scenario does this by itself. The public functions here are for a caller
//! that starts its own worker processes, as a test binary must.

use super::cache::Cache;
use crate::{
    Error, Systems,
    lab::{
        budget::process_cpu_s,
        executor::{Executor, Isolation, Limits, Task, job_cpu_s, spawn::require_workers},
        simulate,
    },
    scenario::LoadedScenario,
};
use serde::{Deserialize, Serialize};
use squall_scenario::probe::{Observed, Stop};
use std::{sync::atomic::AtomicBool, time::Duration};

/// The cost of the probes above which each one reports its end.
const QUIET_CPU_S: f64 = 8.0;

/// The cost of a swarm's first probe above which it reports the expected cost of the search.
const FORECAST_CPU_S: f64 = 2.0;

/// The usual cost of all probes of a calibration, and of one seed, as multiples of that. Most of each
/// goes to starting the nodes.
const FORECAST_FACTORS: [f64; 2] = [6.0, 1.5];

/// The limits on a probe whose simulation hangs. No option changes them, so that no option changes
/// a plan.
pub(super) const LIMITS: Limits = Limits {
    wall_time: Some(Duration::from_secs(300)),
    ignores_load: true,
    memory: Some(16 << 30),
};

/// The output of [`serve_probe`], or the reason why its process gave none.
pub type Response = Result<String, String>;

/// Takes the measurements that the scenario lacks, and passes their description to the function
/// registered with [`Systems::on_measured`]. Returns their cost in CPU-seconds.
///
/// `run` must pass its argument to [`serve_probe`] in a fresh process.
pub fn measure_with(
    loaded: &mut LoadedScenario,
    systems: &Systems,
    run: &mut dyn FnMut(&str) -> Result<Response, Error>,
) -> Result<f64, Error> {
    measure_from(loaded, systems, &mut |request| {
        Ok(Probed {
            response: run(request)?,
            is_cached: false,
        })
    })
}

/// The response to a probe, and whether it is from the cache.
struct Probed {
    response: Response,
    is_cached: bool,
}

/// A function that runs a probe, and also returns whether the response is from the cache.
type CachedRunner<'r> = dyn FnMut(&str) -> Result<Probed, Error> + 'r;

/// Like [`measure_with`]. The cost includes the original cost of the cached responses.
fn measure_from(
    loaded: &mut LoadedScenario,
    systems: &Systems,
    run: &mut CachedRunner<'_>,
) -> Result<f64, Error> {
    let mut error = None;
    let mut probes = 0;
    let mut cached = 0;
    let mut cpu_s = 0.0;
    let was_stated = loaded.scenario.calibration().is_some();
    let name = loaded.scenario.name.clone();
    let is_search = loaded.scenario.swarm.is_some();
    let squall_scenario::probe::Description { mut lines, notes } =
        squall_scenario::probe::measure(&mut loaded.scenario, &mut |plan, stop| {
            if error.is_some() {
                return Err(String::new());
            }
            probes += 1;
            let request = serde_json::json!([plan.to_yaml_text(), stop]).to_string();
            let Probed {
                response,
                is_cached,
            } = run(&request).map_err(|failure| error.insert(failure).to_string())?;
            cached += u32::from(is_cached);
            let (result, cost): (Result<Observed, String>, f64) =
                serde_json::from_str(&response?).map_err(|error| error.to_string())?;
            cpu_s += cost;
            if probes == 1 && is_search && cost > FORECAST_CPU_S && !is_cached {
                systems.report_measured(&format!("{name}: {}", forecast(cost)));
            } else if cpu_s > QUIET_CPU_S && !is_cached {
                systems.report_measured(&format!(
                    "{name}: probe run {probes} is done ({cpu_s:.0} CPU-s so far)"
                ));
            }
            result
        });
    error.map_or(Ok(()), Err)?;
    if !was_stated {
        loaded.note_calibration();
    }
    let notes = notes
        .iter()
        .map(|note| format!("note: {}", note.replace(char::is_control, " ")));
    if let Some(report) = systems.on_probe_note {
        notes.clone().for_each(|note| report(&note));
    }
    lines.extend(notes);
    if !lines.is_empty() {
        let mut text = format!("{name}:");
        text.extend((probes > 0).then(|| {
            let runs = if probes == 1 { "run" } else { "runs" };
            format!(" measured in {probes} probe {runs} ({cpu_s:.1} CPU-s)")
        }));
        text.extend(
            (cached > 0)
                .then(|| format!(", {cached} of them cached (SQUALL_CACHE=0 repeats them)")),
        );
        text.extend(
            lines
                .iter()
                .map(|line| format!("\n  {}", line.replace(char::is_control, " "))),
        );
        systems.report_measured(&text);
    }
    Ok(cpu_s)
}

/// Describes the cost of a search whose first probe took `first_s` CPU-seconds.
fn forecast(first_s: f64) -> String {
    let [probes_s, seed_s] = FORECAST_FACTORS.map(|factor| factor * first_s);
    format!(
        "probe run 1 took {first_s:.0} CPU-s. Expect roughly {probes_s:.0} for all probes if it \
         needs more, and {seed_s:.0} for each seed ({:.0} CPU-minutes for 20)",
        (20.0 * seed_s / 60.0).ceil()
    )
}

/// Like [`measure_with`], with the engine's own workers and the cache.
pub(crate) fn measure(
    loaded: &mut LoadedScenario,
    systems: &Systems,
    cancel: &AtomicBool,
) -> Result<f64, Error> {
    let pack = systems.get(&loaded.scenario.system)?;
    let may_share = pack.may_share_process();
    let mut cache = None;
    let executor = Executor::new(systems, 1, cancel).contained(LIMITS);
    // In one worker, the probes share their setup phase.
    let isolation =
        if may_share && loaded.scenario.has_setup_phase() && !loaded.scenario.runs_test() {
            Isolation::Pooled { may_share }
        } else {
            Isolation::Fresh { may_share }
        };
    measure_from(loaded, systems, &mut |request| {
        if may_share && require_workers().is_err() {
            return Ok(Probed {
                response: Ok(respond(request, process_cpu_s(), systems).response),
                is_cached: false,
            });
        }
        // Opening the cache hashes the programs, and most scenarios have no probes.
        let cache = cache.get_or_insert_with(|| Cache::of_probes(&pack));
        if let Some((response, _)) = cache.as_ref().and_then(|cache| cache.get(request)) {
            return Ok(Probed {
                response: Ok(response),
                is_cached: true,
            });
        }
        let task = ProbeTask(request.into());
        let response = match executor.call(task, isolation) {
            Ok(ProbeReply {
                response,
                is_complete,
            }) => {
                if let Some(cache) = cache.as_ref().filter(|_| is_complete) {
                    cache.put(request, &response, &executor.observed(|_| true));
                }
                Ok(response)
            }
            Err(Error::Unfinished { reason, .. }) => {
                Err(reason.lines().next().unwrap_or_default().into())
            }
            Err(error) => return Err(error),
        };
        Ok(Probed {
            response,
            is_cached: false,
        })
    })
}

/// A request of [`measure_with`].
#[derive(Serialize, Deserialize)]
pub(crate) struct ProbeTask(String);

#[derive(Serialize, Deserialize)]
pub(crate) struct ProbeReply {
    response: String,
    /// False if the run was aborted, which may depend on the state of this computer. Only a
    /// complete response is cached.
    is_complete: bool,
}

impl Task for ProbeTask {
    const NAME: &'static str = "probe";
    type Output = ProbeReply;

    fn execute(self, systems: &Systems) -> Result<Self::Output, Error> {
        Ok(respond(&self.0, process_cpu_s() - job_cpu_s(0.0), systems))
    }
}

/// Runs a probe that [`measure_with`] requested in this process, and returns the response.
pub fn serve_probe(request: &str, systems: &Systems) -> String {
    respond(request, 0.0, systems).response
}

fn respond(request: &str, start_s: f64, systems: &Systems) -> ProbeReply {
    let first_line = |error: Error| {
        error
            .to_string()
            .lines()
            .next()
            .unwrap_or_default()
            .to_string()
    };
    let result = run_probe(request, systems);
    let is_complete = result.is_ok();
    let result = match result {
        Err(Error::Aborted(aborted)) if aborted.is_stuck => Ok(Observed::spinning()),
        result => result.map_err(first_line),
    };
    let response = serde_json::to_string(&(result, process_cpu_s() - start_s));
    ProbeReply {
        response: response.expect("a probe serializes to JSON"),
        is_complete,
    }
}

fn run_probe(request: &str, systems: &Systems) -> Result<Observed, Error> {
    let (text, stop): (String, Stop) =
        serde_json::from_str(request).map_err(|error| Error::harness(error.to_string()))?;
    simulate::probe(&systems.parse_plan(&text)?, stop, systems)
}
