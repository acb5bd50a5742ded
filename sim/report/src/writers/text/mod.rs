//! The `text` format: reports for a terminal.

mod assertions;
mod brief;
mod check;
mod invariants;
mod sweep;

pub(super) use sweep::sweep;

use super::{CheckWriter, Format, RunsWriter, SavedFiles};
use crate::{
    BinaryDetails, RunReport,
    binaries::executable_lines,
    chart::{by_time, sorted_violations},
    coverage::failing_operations,
    picture::{named_logs_picture, picture},
    plain::{count, flat, printable},
    remarks::Basis,
    result::RunResult,
    stacks::{StackLimits, format_named_stacks},
    stalls::suspect_stalls,
    symptoms::{symptoms_of, with_symptoms},
};
use squall_history::{
    EffectChange, EffectResult, Entry, EntryKind, Event, IncidentKind, Observation, Party,
    incidents,
};
use squall_judge::{NEVER_READY, Verdict, VerdictKind, failing_writes, rows};
use std::collections::BTreeSet;
use std::fmt::Write as _;
use tabled::{Table, builder::Builder, settings::Style};

pub(super) const FORMAT: Format = Format {
    for_people: true,
    run: Some(run),
    runs: Some(RunsWriter::Together(sweep::runs)),
    sweep: Some(|of| sweep(of, false)),
    check: Some(CheckWriter {
        head: Some(check::head),
        rest: check::rest,
        shows_calls: true,
    }),
    saved_files: SavedFiles::As(
        "report.txt",
        "the verdicts, and a timeline of the operations and faults in each violation",
    ),
    ..Format::new("text", "readable text for a terminal")
};

fn run(r: &RunReport, history: &[Entry]) -> String {
    run_detailed(r, history, &BinaryDetails::default(), None)
}

/// Returns a line for each of the first `missed` faults that was rejected or matched no process.
fn reasons_for_no_effect(history: &[Entry], missed: &[&str]) -> String {
    let reason = |id: &str, entry: &Entry| match &entry.what {
        EntryKind::Effect(effect) if effect.fault.id == id => match (&effect.change, effect.result)
        {
            (EffectChange::Said { text }, EffectResult::NoTarget)
            | (
                EffectChange::Admin {
                    said: Some(text), ..
                },
                EffectResult::Refused,
            ) => Some(format!("            {}: {}\n", flat(id), flat(text))),
            (_, EffectResult::TimedOut) => Some(format!("            {}: timed out\n", flat(id))),
            _ => None,
        },
        _ => None,
    };
    let first = |id: &&str| history.iter().find_map(|entry| reason(id, entry));
    missed.iter().filter_map(first).take(3).collect()
}

/// Returns a line for each of the stalls that most likely exposed the first violation.
fn stall_lines(report: &RunReport, history: &[Entry]) -> String {
    let first = sorted_violations(report).into_iter().take(1);
    let stalls = first.flat_map(|(_, witness)| suspect_stalls(history, witness));
    let lines = stalls.enumerate().map(|(rank, (at, node, stall))| {
        let label = if rank == 0 { "stalls" } else { "" };
        format!("{label:12}at {at}: {node} {}\n", flat(&stall.to_string()))
    });
    lines.collect()
}

/// Names the parts of the exam that ran, and each one that has exposed a violation.
fn exam_lines(report: &RunReport, history: &[Entry]) -> String {
    let Some(parts) = crate::basis::describe_exam(history) else {
        return String::new();
    };
    let mut out = format!("exam        {parts}\n");
    for (checker, verdict) in &report.verdicts {
        if let Verdict::Invalid(witness) = verdict
            && let Some(part) = squall_history::exam_part_at(history, witness.at)
        {
            out += &format!(
                "{:12}`{}` exposed {checker}/{}\n",
                "",
                part.name(),
                witness.kind
            );
        }
    }
    out
}

/// Returns the lines that state what the result rests on.
fn remark_lines(report: &RunReport, history: &[Entry]) -> String {
    let mut out = String::new();
    for it in Basis::remarks_on(&RunResult::of(report, history)) {
        out += &format!("{:12}{}\n", it.label, it.text);
        out.extend(it.details.iter().map(|line| format!("{:12}{line}\n", "")));
    }
    out
}

/// Returns a line for each of the first distinct failures of programs that are not violations.
fn accepted_failures(history: &[Entry]) -> String {
    const LINES_MAX: usize = 5;
    let mut seen = BTreeSet::new();
    let accepted = incidents(history)
        .filter(|(.., it)| it.is_expected && it.kind != IncidentKind::RestartLoop);
    let mut lines = accepted.filter_map(|(at, host, incident)| {
        let text = incident.to_string();
        let line = format!("accepted    at {at}: {host} {}\n", flat(&text));
        seen.insert(text).then_some(line)
    });
    let shown: String = lines.by_ref().take(LINES_MAX).collect();
    match lines.count() {
        0 => shown,
        more => format!("{shown}            and {more} more\n"),
    }
}

/// Returns a line for each node that exited with an error, unless the run is invalid.
/// A checker reports the exits that no fault justifies, and a program's are among its incidents.
fn justified_exits(report: &RunReport, history: &[Entry]) -> String {
    if report.verdict() == VerdictKind::Invalid {
        return String::new();
    }
    let mut reported = BTreeSet::from_iter(incidents(history).map(|(_, host, _)| host));
    let line = |entry: &Entry| match &entry.what {
        EntryKind::Node {
            node,
            saw: Observation::Refused { why },
        } if reported.insert(Party::Node(*node)) => Some(format!(
            "accepted    at {}: {node} exited with an error: {}\n",
            entry.t,
            flat(why)
        )),
        _ => None,
    };
    history.iter().filter_map(line).collect()
}

/// Returns a line with the first leaders that were inferred, if any.
fn inferred_leaders(history: &[Entry]) -> String {
    const LISTED_MAX: usize = 5;
    let mut leaders = history.iter().filter_map(|entry| match entry.what {
        EntryKind::Event {
            event: Event::LeaderInferred,
            node,
        } => Some(format!("{} at {}", node?, entry.t)),
        _ => None,
    });
    let listed = Vec::from_iter(leaders.by_ref().take(LISTED_MAX)).join(", ");
    match leaders.count() {
        _ if listed.is_empty() => listed,
        0 => format!("leader      inferred: {listed}\n"),
        more => format!("leader      inferred: {listed}, and {more} more\n"),
    }
}

/// Returns the lines on the events, the cost and the digest of a run.
fn statistics(r: &RunReport) -> String {
    let (mut out, infallible) = (String::new(), "writing to a String cannot fail");
    let events: Vec<String> = r
        .facts
        .events
        .iter()
        .map(|(event, n)| format!("{} {n}", event.name()))
        .collect();
    writeln!(
        out,
        "events      {}",
        if events.is_empty() {
            "none".to_string()
        } else {
            events.join(", ")
        }
    )
    .expect(infallible);
    let silent: Vec<&str> = r
        .sometimes
        .iter()
        .filter(|event| !r.facts.events.contains_key(event))
        .map(|event| event.name())
        .collect();
    if !silent.is_empty() {
        writeln!(
            out,
            "sometimes   expected events that did not occur in this run (a sweep must see each one): {}",
            silent.join(", ")
        )
        .expect(infallible);
    }
    writeln!(
        out,
        "cost        {:.2} CPU-seconds ({:.0}x real time), {:.0} MB",
        r.cpu_s,
        r.facts.sim_s / r.cpu_s.max(1e-9),
        r.rss_mb
    )
    .expect(infallible);
    writeln!(out, "digest      {}", r.digest).expect(infallible);
    out
}

pub(super) fn run_detailed(
    r: &RunReport,
    history: &[Entry],
    details: &BinaryDetails,
    cause: Option<String>,
) -> String {
    let mut out = String::new();
    let infallible = "writing to a String cannot fail";
    let names = details.names();
    let word = r.verdict().as_str().to_uppercase();
    let seed = if r.seed.is_empty() {
        String::new()
    } else {
        format!("seed {}, ", flat(&r.seed))
    };
    writeln!(
        out,
        "{word}  {} ({seed}{}, {:.1} simulated seconds){}",
        flat(&r.scenario),
        count(r.nodes.into(), "node"),
        r.facts.sim_s,
        details.on_system()
    )
    .expect(infallible);
    writeln!(out).expect(infallible);

    let mut table = Builder::default();
    table.push_record(["checker", "verdict", "why"]);
    let verdicts = with_symptoms(&r.verdicts, &symptoms_of(&r.verdicts, history));
    let rows = rows(&verdicts, history);
    for (name, verdict) in &rows {
        let why = match verdict {
            Verdict::Valid => "",
            Verdict::Unknown(why) => &flat(why),
            Verdict::Invalid(witness) => witness.kind,
        };
        table.push_record([*name, verdict.as_str(), why]);
    }
    let mut table: Table = table.build();
    writeln!(out, "{}", table.with(Style::blank())).expect(infallible);
    writeln!(out).expect(infallible);

    for (name, witness) in by_time(&rows) {
        writeln!(out, "{name}: at {}: {}", witness.at, flat(&witness.summary)).expect(infallible);
        for line in &witness.details {
            writeln!(out, "  {}", flat(line)).expect(infallible);
        }
    }
    let mut pictures: Vec<String> = by_time(&verdicts)
        .into_iter()
        .filter_map(|(_, witness)| picture(history, witness, r.columns, &names))
        .collect();
    // Several checkers often report the same operations.
    let mut printed = BTreeSet::new();
    pictures.retain(|picture| printed.insert(picture.clone()));
    if let Some(logs) = named_logs_picture(r, history, &names) {
        write!(out, "\n{logs}").expect(infallible);
    }
    for picture in pictures {
        writeln!(out, "\n{picture}").expect(infallible);
    }
    if let Some(cause) = cause {
        let gap = if out.ends_with("\n\n") { "" } else { "\n" };
        writeln!(out, "{gap}{}", names.apply(&cause)).expect(infallible);
    }
    if let Some(lines) = &details.hints.new_lines {
        let gap = if out.ends_with("\n\n") { "" } else { "\n" };
        writeln!(out, "{gap}{}", lines.to_text(&names)).expect(infallible);
    }
    // A history shows that a service did not recover, but usually only its output shows why.
    let stall = sorted_violations(r)
        .into_iter()
        .find(|(name, _)| *name == "liveness");
    let never_ready = history
        .last()
        .filter(|_| r.facts.events.contains_key(&NEVER_READY));
    let stall = stall
        .map(|(_, witness)| witness.at)
        .or(never_ready.map(|end| end.t));
    if let Some(output) = stall.and_then(|at| details.last_output(at)) {
        writeln!(out, "{output}").expect(infallible);
    }
    if !details.stacks.is_empty() {
        let limits = if details.is_brief {
            StackLimits::BRIEF
        } else {
            StackLimits::RUN
        };
        let stacks = format_named_stacks(&details.stacks, limits, &names);
        writeln!(out, "{stacks}").expect(infallible);
    }
    if !r.not_applicable.is_empty() && !details.is_brief {
        writeln!(
            out,
            "not applicable to this run: {}\n",
            r.not_applicable.join(", ")
        )
        .expect(infallible);
    }
    let total = r.facts.ops.ok + r.facts.ops.fail + r.facts.ops.info;
    writeln!(
        out,
        "operations  {total}: {} ok, {} failed, {} unknown",
        r.facts.ops.ok, r.facts.ops.fail, r.facts.ops.info
    )
    .expect(infallible);
    if !r.facts.answered_by.is_empty() && !details.is_brief {
        let all: Vec<String> = r
            .facts
            .answered_by
            .iter()
            .map(|(node, n)| format!("{} {n}", names.name(node)))
            .collect();
        writeln!(out, "served by   {}", all.join(", ")).expect(infallible);
    }
    for (verb, attempts) in failing_operations(&r.facts.kinds) {
        writeln!(
            out,
            "            none of {attempts} `{verb}` operations succeeded, so `{verb}` was not \
             tested"
        )
        .expect(infallible);
    }
    if r.verdict() == VerdictKind::Valid
        && let Some(note) = failing_writes(&squall_history::without_exam(history))
    {
        writeln!(out, "            only {}", flat(&note)).expect(infallible);
    }
    let missed: Vec<&str> = r
        .facts
        .missed
        .iter()
        .map(|fault| fault.id.as_str())
        .collect();
    let idle = if missed.is_empty() {
        String::new()
    } else {
        format!("; without effect: {}", flat(&missed.join(", ")))
    };
    writeln!(out, "faults      {} fired{idle}", r.facts.faults.len()).expect(infallible);
    out += &reasons_for_no_effect(history, &missed);
    out += &exam_lines(r, history);
    out += &assertions::assertion_lines(r, history);
    out += &invariants::invariant_lines(history);
    out += &remark_lines(r, history);
    out += &accepted_failures(history);
    out += &justified_exits(r, history);
    out += &stall_lines(r, history);
    if !details.is_brief {
        out += &statistics(r);
    }
    if let Some(roles) = details.role_list() {
        writeln!(out, "roles       {roles}").expect(infallible);
    }
    if !details.hints.varied.is_empty() {
        writeln!(
            out,
            "varied      {}",
            flat(&details.hints.varied.join(", "))
        )
        .expect(infallible);
    }
    out += &inferred_leaders(history);
    if !details.is_brief {
        out += &executable_lines(&details.environment);
    }
    if let Some(replay) = &r.replay {
        out += &super::replay_field::line(replay);
    }
    printable(&out)
}
