//! `squall check`: checks a history recorded by Squall or by another tool.

mod deprecated;
mod limits;
mod options;
mod render;
mod source;
mod values;

use crate::format::{EXPORTS, FormatOf};
use limits::{Guard, Limits, cpu};
use render::{head, tell};
use source::{Source, calls_of, check_records, for_display, is_ours, read};
use squall_engine::{
    Error, Exit, Systems, interrupt,
    process::{peak_rss_mb, rss_mb},
};
use squall_history::{History, View};
use squall_judge::{Verdict, check_each};
use squall_linear::{
    Bank, Found, Initial, Judged, MODELS, Options, Progress, RawHistory, Reads, Remark,
    txn::{self, Level, Workload},
};
use squall_report::{ByModel, CheckReport, Format, JudgedBy, Kind};
use squall_run::{AtOnce, OwnModel, Pack, StreamingVerdict};
use std::{
    cell::Cell,
    fs::File,
    io::{BufRead, BufReader},
    path::PathBuf,
    sync::{Arc, Mutex, MutexGuard, PoisonError, atomic::Ordering},
    time::Duration,
};
use values::{EXPLAIN, Explain, duration, explained_by, explaining, initial, isolation, size};

#[derive(Clone, clap::Args)]
pub(crate) struct Args {
    /// The history, or `-` for standard input: Squall's history.jsonl, EDN, JSON, or a Jepsen or Porcupine log; may be gzipped
    file: PathBuf,
    /// The system that recorded a Squall history [default: the first one that can parse its operations]
    #[arg(long, value_name = "NAME")]
    system: Option<String>,
    /// The model to check against (`squall list models`); without it, every checker runs on a Squall history
    #[arg(long, value_name = "NAME")]
    model: Option<String>,
    /// The output format (`squall list formats`)
    #[arg(long, value_name = "NAME", default_value = "text", value_parser = FormatOf(Kind::Check))]
    format: &'static Format,
    /// Short for --format json
    #[arg(long, conflicts_with = "format")]
    json: bool,
    /// For a valid history, print an order of the calls that explains every response
    #[arg(long, requires = "model")]
    witness: bool,
    /// Stop after this much CPU time, including parsing and explanation: `10s`, `500ms`
    #[arg(long, value_name = "TIME", value_parser = duration)]
    time_limit: Option<Duration>,
    /// Stop when the process uses this much memory: `256MB`, `2GB`
    #[arg(long, value_name = "SIZE", value_parser = size)]
    memory_limit: Option<u64>,
    /// Read values as `[key value]` pairs, as in jepsen.independent, and check each key separately
    #[arg(long)]
    independent: bool,
    /// Treat a read of nil as a read of an empty value; by default in EDN it means an unknown value, as in Knossos
    #[arg(long)]
    nil_is_seen: bool,
    /// The initial state: a value (`0`), values by key (`x=0,y=0`), or `unknown` for an excerpt of a history
    #[arg(long, value_name = "VALUE", requires = "model", value_parser = initial)]
    initial: Option<Initial>,
    /// The isolation level for list-append and rw-register: `read-uncommitted`, `read-committed`, `repeatable-read`,
    /// `snapshot-isolation`, `strong-session-snapshot-isolation`, `serializable`, `strong-session-serializable` or
    /// `strict-serializable` (the default)
    #[arg(long, value_name = "LEVEL", requires = "model", value_parser = isolation)]
    isolation: Option<Level>,
    /// Let the model bank accept negative balances, like Jepsen's `:negative-balances? true`
    #[arg(long, requires = "model")]
    allow_negative_balances: bool,
    /// CPU time for minimizing the counterexample after the verdict: `0`, `10s`, or `full` for no limit
    /// [default: until 2s have been used in total, and at least 500ms]
    #[arg(long, value_name = "TIME", requires = "model", value_parser = explaining)]
    explain: Option<Explain>,
    /// Print the history for other tools instead of checking it
    #[arg(long, value_name = "FORMAT", value_parser = EXPORTS)]
    #[arg(conflicts_with_all = ["model", "format", "json", "nil_is_seen", "time_limit", "memory_limit"])]
    export: Option<String>,
}

impl Args {
    fn format(&self) -> &'static Format {
        if self.json { Format::JSON } else { self.format }
    }

    /// What `model` has found.
    fn found<'h>(&self, found: ByModel<'h>) -> CheckReport<'h> {
        CheckReport {
            file: self.file.display().to_string(),
            by: JudgedBy::Model(found),
        }
    }

    /// What checkers have found, and why others have not.
    fn checked<'h>(
        &self,
        verdicts: &'h [(&'static str, Verdict)],
        stopped: Option<&'h str>,
    ) -> CheckReport<'h> {
        CheckReport {
            file: self.file.display().to_string(),
            by: JudgedBy::Checkers {
                verdicts,
                stopped,
                cpu: cpu(),
            },
        }
    }
}

/// What a model has found, of a history that is told of by number.
fn by_number<'h>(
    args: &'h Args,
    format: &'h str,
    judged: &'h Judged,
    (read, whole): (Duration, bool),
) -> ByModel<'h> {
    let model = args.model.as_deref().unwrap_or("kv");
    let took = (read, cpu().saturating_sub(read));
    ByModel {
        model,
        format,
        judged,
        history: None,
        witness: args.witness,
        whole,
        took,
        peak_mb: peak_rss_mb(),
    }
}

/// What is decided by now: for the last words, where a limit ends it before anybody asked.
enum SoFar {
    Reading,
    /// Nothing is found yet, or this is, and is being explained.
    Judging {
        format: &'static str,
        read: Duration,
        /// Whether events are positions in the system's own order.
        positions: bool,
        events: usize,
        found: Option<Judged>,
        /// Whether the history comes to its end.
        whole: bool,
    },
    Checkers(Vec<(&'static str, Verdict)>),
}

/// How far it is, in a line.
impl std::fmt::Display for SoFar {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            SoFar::Reading => f.write_str("reading the history")?,
            SoFar::Judging { found: Some(_), .. } => {
                f.write_str("minimizing the counterexample")?
            }
            SoFar::Judging { events, .. } => {
                write!(f, "checking: {events} events of the current key done")?
            }
            SoFar::Checkers(verdicts) => write!(f, "{} checkers finished", verdicts.len())?,
        }
        write!(
            f,
            ", {:.0} CPU-seconds, {:.0} MB (Ctrl-C prints the results so far)",
            cpu().as_secs_f64(),
            rss_mb()
        )
    }
}

type Shared = Arc<Mutex<SoFar>>;

fn lock(so_far: &Shared) -> MutexGuard<'_, SoFar> {
    so_far.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    let args = &deprecated::upgraded(args)?;
    options::validate(args, systems)?;
    // A model that only the histories of one system have.
    let own = systems
        .all()
        .iter()
        .filter_map(|pack| pack.model())
        .find(|own| Some(own.name) == args.model.as_deref());
    let so_far: Shared = Arc::new(Mutex::new(SoFar::Reading));
    let (last, of) = (Arc::clone(&so_far), args.clone());
    let limits = Limits {
        time: args.time_limit,
        memory: args.memory_limit,
    };
    let now = Arc::clone(&so_far);
    let guard = Guard::start(
        limits,
        move || lock(&now).to_string(),
        move || report_limit(&of, &lock(&last)).unwrap_or_else(|failure| failure.exit()),
    );
    // Long histories need not be kept whole, if they are as they should be.
    if let Some(at_once) = own.and_then(|own| own.at_once)
        && !args.witness
        && args.export.is_none()
        && is_ours(&args.file)?
        && has_success(args)?
        && let Some(exit) = in_one_go(args, at_once, &guard, &so_far)?
    {
        return Ok(exit);
    }
    let source = read(args, systems)?;
    let took = cpu();
    let exit = match (&source, &args.model, &args.export) {
        (Source::Exported(edn), ..) => {
            guard.claim_output();
            print!("{edn}");
            Exit::Ok
        }
        (Source::Ours(history, pack), None, _) => {
            every_checker(args, history, &**pack, &guard, &so_far)?
        }
        (Source::Other(loaded), None, _) => {
            guard.claim_output();
            return Err(Error::Usage(format!(
                "{}: checking this {} history requires --model; see `squall list models`",
                args.file.display(),
                loaded.format.name()
            )));
        }
        (Source::Ours(history, pack), Some(model), _) => {
            let view = View::new(history);
            let whole = view.ended();
            let own =
                own.filter(|own| pack.model().is_some_and(|of_pack| of_pack.name == own.name));
            let positions = own.is_some()
                && view
                    .ops()
                    .iter()
                    .all(|op| op.output().is_none() || op.position.is_some());
            *lock(&so_far) = SoFar::Judging {
                format: "squall",
                read: took,
                positions,
                events: 0,
                found: None,
                whole,
            };
            let (judged, calls) = if let Some(OwnModel { judge: decide, .. }) = own {
                let mut judged =
                    judge(args, (Reads::NilIsSeen, &[]), &guard, &so_far, |options| {
                        Ok(decide(&view, options))
                    })?;
                if matches!(judged.verdict, Found::Linearizable(_))
                    && view.ops().iter().all(|op| op.output().is_none())
                {
                    judged.verdict = Found::nothing_succeeded();
                }
                // What its calls are is wanted only where some are told of.
                let tells = match &judged.verdict {
                    Found::Not(_) | Found::Anomalies(_) => true,
                    Found::Linearizable(orders) => {
                        args.format().shows_calls() && !orders.is_empty()
                    }
                    Found::Unknown(_) => false,
                };
                (judged, if tells { pack.calls()(&view) } else { None })
            } else {
                let calls = calls_of(args, &**pack, &view)?;
                (
                    judge(args, (Reads::NilIsSeen, &[]), &guard, &so_far, |options| {
                        by_model(args, model, &calls, options)
                    })?,
                    Some(calls),
                )
            };
            guard.claim_output();
            tell(
                args,
                &args.found(ByModel {
                    history: calls.as_ref(),
                    ..by_number(args, "squall", &judged, (took, whole))
                }),
            )?
        }
        (Source::Other(loaded), Some(model), _) => {
            let (format, calls) = (loaded.format, &loaded.history);
            *lock(&so_far) = SoFar::Judging {
                format: format.name(),
                read: took,
                positions: false,
                events: 0,
                found: None,
                whole: true,
            };
            let judged = judge(
                args,
                (loaded.reads, &calls.remarks),
                &guard,
                &so_far,
                |options| {
                    if loaded.has_records {
                        check_records(args, calls, options)
                    } else {
                        by_model(args, model, calls, options)
                    }
                },
            )?;
            guard.claim_output();
            tell(
                args,
                &args.found(ByModel {
                    history: Some(&for_display(loaded)),
                    ..by_number(args, format.name(), &judged, (took, true))
                }),
            )?
        }
    };
    // The process is about to end: giving back what a long history took, call by call, takes as long as judging it.
    std::mem::forget(source);
    Ok(exit)
}

/// Whether a Squall history has a successful operation. Reads only as far as the first one.
fn has_success(args: &Args) -> Result<bool, Error> {
    let file = File::open(&args.file).map_err(Error::io(&args.file))?;
    Ok(BufReader::new(file)
        .lines()
        .map_while(Result::ok)
        .any(|line| line.contains("{\"ok\":")))
}

/// Checks a Squall history while reading it. Returns `None` if it needs the general checker.
fn in_one_go(
    args: &Args,
    at_once: AtOnce,
    guard: &Guard,
    so_far: &Shared,
) -> Result<Option<Exit>, Error> {
    let file = File::open(&args.file).map_err(Error::io(&args.file))?;
    let mut read = Duration::ZERO;
    let mut is_read = || {
        read = cpu();
        *lock(so_far) = SoFar::Judging {
            format: "squall",
            read,
            positions: true,
            events: 0,
            found: None,
            whole: true,
        };
    };
    let decided = at_once(file, &mut is_read, &mut |progress| {
        asked(guard, so_far, progress)
    })
    .map_err(Error::io(&args.file))?;
    let Some(decided) = decided else {
        return Ok(None);
    };
    let (calls, verdict, ended) = match decided {
        StreamingVerdict::Valid { ops, ended } => (ops, Found::Linearizable(vec![]), ended),
        StreamingVerdict::Stopped { ops, at } => (
            ops,
            Found::Unknown(format!(
                "stopped at position {at}; the history is linearizable up to there"
            )),
            true,
        ),
        StreamingVerdict::Undecided => {
            *lock(so_far) = SoFar::Reading;
            return Ok(None);
        }
    };
    guard.claim_output();
    let judged = Judged {
        calls,
        keys: 1,
        verdict,
        remarks: vec![],
    };
    let exit = tell(
        args,
        &args.found(by_number(args, "squall", &judged, (read, ended))),
    )?;
    Ok(Some(exit))
}

/// Whether the search may go on; and how far it came.
fn asked(guard: &Guard, so_far: &Shared, progress: Progress) -> bool {
    if let SoFar::Judging { events, .. } = &mut *lock(so_far) {
        *events = progress.events;
    }
    guard.may_go_on()
}

/// Judges within the limits.
fn judge(
    args: &Args,
    (reads, remarks): (Reads, &[Remark]),
    guard: &Guard,
    so_far: &Shared,
    by: impl FnOnce(&mut Options<'_>) -> Result<Judged, Error>,
) -> Result<Judged, Error> {
    let (since, explain) = (Cell::new(None), args.explain.unwrap_or(EXPLAIN));
    let watchdog = |progress: Progress| asked(guard, so_far, progress);
    let may_explain = |_| {
        guard.may_go_on()
            && since
                .get()
                .is_none_or(|since| cpu() < explained_by(args.explain, since))
    };
    let known = |judged: &Judged| {
        if let SoFar::Judging { found, .. } = &mut *lock(so_far) {
            *found = Some(judged.clone());
        }
        // Explaining holds back no verdict.
        if since.replace(Some(cpu())).is_none() && matches!(judged.verdict, Found::Not(_)) {
            // What cannot be told now is told in the end, or that it cannot.
            _ = head(
                args,
                &args.found(by_number(args, "", judged, (Duration::ZERO, true))),
            );
        }
    };
    let mut options = Options {
        reads,
        initial: args.initial.clone().unwrap_or_default(),
        order: args.witness,
        explain: explain.effort,
        ..Options::with(watchdog, may_explain, known)
    };
    let mut judged = by(&mut options)?;
    judged.remarks.splice(0..0, remarks.iter().cloned());
    Ok(judged)
}

fn by_model(
    args: &Args,
    model: &str,
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<Judged, Error> {
    let named = MODELS.iter().find(|m| m.name == model).ok_or_else(|| {
        Error::Usage(format!(
            "{}: the model {model} applies only to histories of its own system; try register or append-kv",
            args.file.display()
        ))
    })?;
    let judged = match Workload::from_name(model) {
        Some(workload) => txn::check(
            history,
            workload,
            args.isolation.unwrap_or_default(),
            options,
        ),
        None if args.allow_negative_balances => {
            Bank::check_allowing_negative_balances(history, options)
        }
        None => (named.judge)(history, options),
    };
    judged.map_err(|e| Error::Usage(format!("{}: model {model}: {e}", args.file.display())))
}

/// Reports the results so far when a limit or an interrupt stops the check.
fn report_limit(args: &Args, so_far: &SoFar) -> Result<Exit, Error> {
    let limits = [
        args.time_limit
            .map(|limit| format!("--time-limit {}ms", limit.as_millis())),
        args.memory_limit
            .map(|limit| format!("--memory-limit {}MB", limit >> 20)),
    ];
    let stopped = match interrupt::flag().load(Ordering::Relaxed) {
        true => "interrupted".to_string(),
        false => format!(
            "stopped by {}",
            limits
                .into_iter()
                .flatten()
                .collect::<Vec<_>>()
                .join(" or ")
        ),
    };
    let unknown = |why: String| Judged {
        calls: 0,
        keys: 0,
        verdict: Found::Unknown(why),
        remarks: vec![],
    };
    match so_far {
        SoFar::Checkers(verdicts) => tell(
            args,
            &args.checked(
                verdicts,
                Some(&format!("{stopped} before the remaining checkers finished")),
            ),
        ),
        SoFar::Reading => {
            let why = format!("{stopped} while reading the history; nothing was checked");
            match args.model {
                None => tell(args, &args.checked(&[], Some(&why))),
                Some(_) => tell(
                    args,
                    &args.found(by_number(args, "", &unknown(why), (cpu(), true))),
                ),
            }
        }
        SoFar::Judging {
            format,
            read,
            positions,
            events,
            found,
            whole,
        } => {
            let judged = found.clone().unwrap_or_else(|| {
                unknown(match events {
                    0 => format!("{stopped} before any result was known"),
                    _ if *positions => format!(
                        "{stopped} at position {events}; the history is linearizable up to there"
                    ),
                    _ => format!("{stopped} after checking {events} events of the current key"),
                })
            });
            tell(
                args,
                &args.found(by_number(args, format, &judged, (*read, *whole))),
            )
        }
    }
}

/// Runs every applicable checker on a Squall history.
fn every_checker(
    args: &Args,
    history: &History,
    pack: &dyn Pack,
    guard: &Guard,
    so_far: &Shared,
) -> Result<Exit, Error> {
    *lock(so_far) = SoFar::Checkers(vec![]);
    for (name, judge) in check_each(&View::new(history), &[], pack.checkers()) {
        if !guard.may_go_on() {
            guard.claim_output();
            return report_limit(args, &lock(so_far));
        }
        let verdict = judge();
        if let SoFar::Checkers(verdicts) = &mut *lock(so_far) {
            verdicts.push((name, verdict));
        }
    }
    guard.claim_output();
    let SoFar::Checkers(verdicts) = &*lock(so_far) else {
        unreachable!("it was put there")
    };
    tell(args, &args.checked(verdicts, None))
}
