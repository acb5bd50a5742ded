//! One plan, run and judged once.

use crate::{Systems, failure::Failure};
use squall_history::{Entry, EntryKind, Event, History, ReadError, SimTime, View, read_jsonl};
use squall_judge::{Checker, Verdict, Witness, check_all, judge, unexplained, violations_so_far};
use squall_report::{Judging, RunReport};
use squall_run::{ContinueFn, Otherwise, Pack, Run, service};
use squall_scenario::{Expect, Plan, Scenario, Vocabulary};
use std::{
    collections::BTreeSet,
    fs,
    io::BufReader,
    path::Path,
    sync::{Arc, mpsc},
    time::Duration,
};

impl Systems {
    /// The system of this name.
    pub fn get(&self, name: &str) -> Result<Arc<dyn Pack>, Failure> {
        self.0
            .iter()
            .find(|s| s.name() == name)
            .cloned()
            .ok_or_else(|| {
                let names: Vec<&str> = self.0.iter().map(|s| s.name()).collect();
                Failure::Usage(format!(
                    "there is no system `{name}`; the systems are: {}",
                    names.join(", ")
                ))
            })
    }

    /// The names that a scenario may use.
    pub fn vocabulary(&self) -> Vocabulary {
        Vocabulary {
            services: self
                .0
                .iter()
                .map(|pack| Arc::new(service(&**pack)))
                .collect(),
        }
    }

    /// Reads a history of any of them, and says of which it is: of the first that knows its operations.
    pub fn read(&self, path: &Path) -> Result<(History, Arc<dyn Pack>), Failure> {
        let mut furthest: Option<ReadError> = None;
        for pack in &self.0 {
            match Systems::read_as(path, &**pack)? {
                Ok(history) => return Ok((history, pack.clone())),
                // What came furthest knew most of it.
                Err(e)
                    if furthest
                        .as_ref()
                        .is_none_or(|other| other.line() < e.line()) =>
                {
                    furthest = Some(e)
                }
                Err(_) => {}
            }
        }
        let why = furthest.map_or(
            "there is no system that could have written it".to_string(),
            |e| e.to_string(),
        );
        Err(Failure::Usage(format!("{}: {why}", path.display())))
    }

    /// The same of this system.
    pub fn read_as(path: &Path, pack: &dyn Pack) -> Result<Result<History, ReadError>, Failure> {
        let file = fs::File::open(path).map_err(Failure::io(path))?;
        Ok(read_jsonl(BufReader::new(file), pack.dialect()))
    }

    /// Every checker, and what it promises, each once.
    pub fn checkers(&self) -> Vec<(&'static str, &'static str)> {
        let own = self.0.iter().flat_map(|pack| pack.checkers());
        let mut all: Vec<(&str, &str)> = Vec::new();
        for checker in own.chain(squall_judge::GENERAL) {
            if !all.iter().any(|(name, _)| *name == checker.name) {
                all.push((checker.name, checker.about));
            }
        }
        all
    }

    pub fn all(&self) -> &[Arc<dyn Pack>] {
        &self.0
    }
}

/// A scenario or a plan, with the text that it was read from.
pub struct Loaded {
    pub scenario: Scenario,
    pub source: String,
}

/// Reads a scenario or a plan, and switches these bugs on in it.
pub fn load(path: &Path, bugs: &[String], systems: &Systems) -> Result<Loaded, Failure> {
    let source = crate::input::read(path)?;
    let parsed =
        squall_scenario::parse(&path.display().to_string(), &source, &systems.vocabulary());
    let mut scenario = parsed.map_err(|d| Failure::Scenario(Box::new(d)))?;
    for bug in bugs {
        if !scenario.service.bugs.iter().any(|known| known.name == bug) {
            let known = scenario
                .service
                .bugs
                .iter()
                .map(|known| known.name)
                .collect();
            return Err(Failure::Run(squall_run::RunError::NoSuchBug {
                name: bug.clone(),
                known,
            }));
        }
        if !scenario.bugs.contains(bug) {
            scenario.bugs.push(bug.clone());
        }
    }
    Ok(Loaded { scenario, source })
}

/// A run and what is thought of it.
pub struct Judged {
    pub run: Run,
    pub report: RunReport,
    pub pack: Arc<dyn Pack>,
}

/// The violation at which a run is stopped.
pub struct StopAt {
    /// Of one of these checkers; empty: of any.
    checkers: Vec<String>,
    /// Of this kind, if one is named: before it comes, the same checker may find another one.
    kind: Option<String>,
}

impl StopAt {
    pub fn violation(checker: &str, kind: &str) -> StopAt {
        StopAt {
            checkers: vec![checker.to_string()],
            kind: Some(kind.to_string()),
        }
    }
}

/// Those that a plan's verdict hangs on.
pub fn decisive(plan: &Plan) -> StopAt {
    let checkers = match &plan.expect {
        Expect::Violation { checker, .. } => vec![checker.clone()],
        Expect::Valid => plan.checkers.clone(),
    };
    StopAt {
        checkers,
        kind: None,
    }
}

/// Judges a history while it is made, in a thread of its own: what it does must not be seen in the simulation.
struct Monitor {
    thread: std::thread::JoinHandle<Duration>,
}

impl Monitor {
    /// It, and what the world asks whether to go on. It ends when that is dropped.
    fn start(stop_at: StopAt, own: &'static [Checker]) -> (Monitor, ContinueFn) {
        let (tell, told) = mpsc::channel::<Vec<Entry>>();
        let (say, said) = mpsc::channel::<bool>();
        let thread = std::thread::spawn(move || {
            let cpu = squall_run::cpu_clock();
            let (mut history, mut finals) = (Vec::new(), false);
            while let Ok(more) = told.recv() {
                finals |= more.iter().any(|entry| entry.what == EntryKind::FinalReads);
                history.extend(more);
                let is_it = |witness: &Witness| {
                    stop_at
                        .kind
                        .as_ref()
                        .is_none_or(|kind| witness.kind == kind)
                };
                let so_far = || {
                    unexplained(|| violations_so_far(&View::new(&history), &stop_at.checkers, own))
                };
                if say
                    .send(finals || !so_far().iter().any(|(_, witness)| is_it(witness)))
                    .is_err()
                {
                    break;
                }
            }
            cpu.elapsed()
        });
        // Should it panic, the run goes on to its end, and is judged there.
        let go_on: ContinueFn = Box::new(move |more: &[Entry]| {
            tell.send(more.to_vec()).is_err() || said.recv().unwrap_or(true)
        });
        (Monitor { thread }, go_on)
    }

    /// The CPU time that it took.
    fn end(self) -> Duration {
        self.thread.join().unwrap_or_default()
    }
}

/// Runs a plan and judges it.
pub fn run_once(plan: &Plan, systems: &Systems) -> Result<Judged, Failure> {
    run_until(plan, None, systems)
}

/// The same, but no longer than needed. What is stopped is the same run, up to there.
pub fn run_until(
    plan: &Plan,
    stop_at: Option<StopAt>,
    systems: &Systems,
) -> Result<Judged, Failure> {
    run_otherwise(plan, Otherwise::default(), stop_at, systems)
}

/// The same, but for this.
pub fn run_otherwise(
    plan: &Plan,
    otherwise: Otherwise,
    stop_at: Option<StopAt>,
    systems: &Systems,
) -> Result<Judged, Failure> {
    let judging = std::panic::AssertUnwindSafe(|| run_and_judge(plan, otherwise, stop_at, systems));
    std::panic::catch_unwind(judging).unwrap_or_else(|_| {
        Err(Failure::Run(squall_run::RunError::Harness(
            "a checker or a report panicked".to_string(),
        )))
    })
}

fn run_and_judge(
    plan: &Plan,
    otherwise: Otherwise,
    stop_at: Option<StopAt>,
    systems: &Systems,
) -> Result<Judged, Failure> {
    let pack = systems.get(&plan.system)?;
    let own = pack.checkers();
    let (monitor, go_on) = stop_at.map(|stop_at| Monitor::start(stop_at, own)).unzip();
    let run = squall_run::run_otherwise(plan, pack.clone(), otherwise, go_on)?;
    Ok(judged(
        plan,
        run,
        monitor.map_or(Duration::ZERO, Monitor::end),
        pack,
    ))
}

/// Whether a plan's run breaks this checker's promise with this kind of witness, and the CPU-seconds that it took to know: nothing else is
/// judged, and once that is certain the run ends.
pub fn breaks(
    plan: &Plan,
    (checker, kind): (&str, &str),
    systems: &Systems,
) -> Result<(bool, f64), Failure> {
    let pack = systems.get(&plan.system)?;
    let (own, only) = (pack.checkers(), [checker.to_string()]);
    let (monitor, mut go_on) = Monitor::start(StopAt::violation(checker, kind), own);
    let until_then = move |more: &[Entry]| {
        // Where it is asked as the final reads begin, they are no part of it yet.
        let [
            before @ ..,
            Entry {
                what: EntryKind::FinalReads,
                ..
            },
        ] = more
        else {
            return go_on(more);
        };
        go_on(before)
    };
    let run = squall_run::run_by_phases(plan, pack.clone(), Box::new(until_then))?;
    let judging = squall_run::cpu_clock();
    let judged = || unexplained(|| check_all(&View::new(&run.history), &only, own));
    let verdicts =
        std::panic::catch_unwind(std::panic::AssertUnwindSafe(judged)).map_err(|_| {
            Failure::Run(squall_run::RunError::Harness(format!(
                "the checker `{checker}` panicked"
            )))
        })?;
    let is_broken = verdicts
        .iter()
        .any(|(_, verdict)| matches!(verdict, Verdict::Invalid(witness) if witness.kind == kind));
    Ok((
        is_broken,
        (run.cpu + judging.elapsed() + monitor.end()).as_secs_f64(),
    ))
}

/// A run of a plan, and what was said and logged between two moments of it.
pub fn run_traced(
    plan: &Plan,
    (from, to): (SimTime, SimTime),
    systems: &Systems,
) -> Result<Judged, Failure> {
    let pack = systems.get(&plan.system)?;
    let (run, told) = squall_run::run_traced(plan, pack.clone(), from, to)?;
    let mut judged = judged(plan, run, Duration::ZERO, pack);
    judged.report.told = told;
    Ok(judged)
}

/// What is thought of a run; somebody has thought about it for so long already.
fn judged(plan: &Plan, run: Run, looked_on: Duration, pack: Arc<dyn Pack>) -> Judged {
    let judging = squall_run::cpu_clock();
    let seed = plan.seed.clone().unwrap_or_default();
    let judged_by = Judging {
        scenario: &plan.name,
        seed: &seed,
        nodes: plan.nodes(),
        sometimes: &plan.sometimes,
        canary: plan.expect.checker(),
    };
    let mut judged = judge(&run.history, &plan.checkers, pack.checkers());
    if run.overflowed {
        judged.is_cut_off();
    }
    if run.stopped {
        judged.is_stopped();
    }
    // The history records this event only once, however many writes there were.
    if let Some(count) = judged.facts.events.get_mut(&Event::WriteAcknowledged) {
        *count = acknowledged_writes(&run.history);
    }
    let mut report = RunReport::of(&judged_by, judged, &run.digest);
    (report.owners, report.calls) = (pack.owners(), pack.calls());
    let checking = judging.elapsed() + looked_on;
    report.checking_s = checking.as_secs_f64();
    report.cpu_s = (run.cpu + checking).as_secs_f64();
    report.rss_mb = peak_rss_mb();
    Judged { run, report, pack }
}

/// Counts the writes that succeeded.
fn acknowledged_writes(history: &[Entry]) -> u64 {
    let (mut pending, mut count) = (BTreeSet::new(), 0);
    for entry in history {
        if let EntryKind::Invoke { op, ask, .. } = &entry.what
            && ask.may_write()
        {
            pending.insert(*op);
        } else if let EntryKind::Ok { op, .. } = &entry.what {
            count += u64::from(pending.remove(op));
        }
    }
    count
}

/// The process' peak resident memory in MiB; 0 where the system does not say.
pub fn peak_rss_mb() -> f64 {
    status_kb("VmHWM:") / 1024.0
}

/// The process' resident memory now, in MiB.
pub fn rss_mb() -> f64 {
    status_kb("VmRSS:") / 1024.0
}

fn status_kb(field: &str) -> f64 {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find(|line| line.starts_with(field));
    line.and_then(|line| line.split_whitespace().nth(1)?.parse().ok())
        .unwrap_or(0.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// It finds one thing first, and from the second entry on another.
    static FICKLE: [Checker; 1] = [Checker {
        name: "fickle",
        about: "",
        client_side: true,
        prefix: true,
        applies: &|_| true,
        check: &|view| {
            let kind = if view.entries().count() > 1 {
                "second"
            } else {
                "first"
            };
            Verdict::Invalid(Box::new(Witness {
                kind,
                summary: String::new(),
                details: vec![],
                at: SimTime(1),
                ops: vec![],
                surviving: vec![],
            }))
        },
    }];

    #[test]
    fn a_run_is_stopped_by_the_violation_that_is_wanted() {
        let entry = [Entry {
            t: SimTime(1),
            what: EntryKind::End,
        }];
        let asked_twice = |stop_at| {
            let (monitor, mut go_on) = Monitor::start(stop_at, &FICKLE);
            let answers = [go_on(&entry), go_on(&entry)];
            drop(go_on);
            monitor.end();
            answers
        };
        assert_eq!(
            asked_twice(StopAt {
                checkers: vec![],
                kind: None
            }),
            [false, false]
        );
        assert_eq!(
            asked_twice(StopAt::violation("fickle", "second")),
            [true, false]
        );
        assert_eq!(
            asked_twice(StopAt::violation("another", "second")),
            [true, true]
        );
    }
}
