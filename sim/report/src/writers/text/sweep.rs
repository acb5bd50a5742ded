//! A sweep, for people: a table, what failed, and what happened.

use crate::{
    Broken, Ending, Meaning, Sweep,
    plain::{one_line, printable},
    recovery::distributions,
    sweep::SEEDS_FOR_SOMETIMES,
    tally::Tally,
};
use squall_collections::TinySort;
use squall_history::Event;
use std::collections::BTreeMap;
use tabled::{builder::Builder, settings::Style};

/// No table is wider; a terminal may have less room.
const COLUMNS: usize = 100;

fn columns(sweep: &Sweep) -> usize {
    sweep.columns.unwrap_or(COLUMNS).clamp(60, COLUMNS)
}

/// For people.
pub(in super::super) fn sweep(sweep: &Sweep, wide: bool) -> String {
    let mut out = table(sweep, wide);
    out.push('\n');
    out.push_str(&recovery(sweep));
    for group in sweep.groups() {
        let r = group.cheapest;
        let runs = if group.count == 1 { "1 run".to_string() } else { format!("{} runs", group.count) };
        let why = r.main_reason();
        out.push_str(&format!("\n{}: {runs}, the cheapest is {} seed {} ({:.2} CPU-s)\n", group.fingerprint, r.scenario, r.seed, r.cpu_s));
        out.push_str(&format!("  {}\n", one_line(why, columns(sweep) - 2)));
        if let Some(kept) = &r.kept {
            out.push_str(&format!("  {} replay {kept}\n", crate::program()));
        }
        if let Some(anywhere) = sweep.anywhere(r) {
            let commit = r.made.as_ref().map_or(String::new(), |made| format!("   # at commit {}", made.commit));
            out.push_str(&format!("  {}{commit}\n", crate::command(&anywhere)));
        }
    }
    let broken = sweep.broken();
    for Broken { kind, runs, after } in broken.iter().filter(|_| broken.len() > 1) {
        let before = after.map_or(String::new(), |(other, n)| format!(", in {n} of them after {other}"));
        out.push_str(&format!("\n{kind} was broken in {runs} runs{before}\n"));
    }
    for s in sweep.selected.iter().filter(|s| s.canary.is_some()) {
        let caught = sweep.tally(&s.scenario).runs().enumerate().find(|(_, (_, run))| run.meaning == Meaning::Caught);
        let Some((n, (seed, run))) = caught else { continue };
        let checker = s.canary.as_deref().unwrap_or_default();
        out.push_str(&format!("\n{}: failed by `{checker}`, as it must, at seed {seed} (run {})\n", s.scenario, n + 1));
        if let Some(kept) = &run.kept {
            out.push_str(&format!("  {} replay {kept}\n", crate::program()));
        }
    }
    for s in sweep.mute_canaries() {
        let checker = s.canary.as_deref().unwrap_or_default();
        out.push_str(&format!("\n{}: a canary that did not fail by `{checker}` in {} seeds\n", s.scenario, sweep.runs_of(&s.scenario)));
    }
    for s in sweep.undecided_canaries() {
        let runs = sweep.runs_of(&s.scenario);
        out.push_str(&format!("\n{}: a canary that was given {runs} of its {} seeds: undecided\n", s.scenario, s.seeds));
    }
    for (scenario, fault) in sweep.idle_faults() {
        out.push_str(&format!(
            "\n{scenario}: the fault {fault} never did anything: it matched no target, or only who was down, or what it waits for never happened\n"
        ));
    }
    for (scenario, fault) in sweep.unfired_faults() {
        out.push_str(&format!("\n{scenario}: the fault {fault} never fired\n"));
    }
    for (scenario, verb, asked) in sweep.unanswered() {
        out.push_str(&format!("\n{scenario}: none of {asked} `{verb}` operations was answered, so nothing of them was tested\n"));
    }
    for (scenario, checker, runs) in sweep.unjudged() {
        out.push_str(&format!("\n{scenario}: `{checker}` had nothing to judge in any of {runs} runs, although the scenario names it\n"));
    }
    for (scenario, event) in sweep.vacuous() {
        out.push_str(&format!("\n{scenario}: `{event}` never happened, although the scenario says sometimes\n"));
    }
    for (scenario, event) in sweep.not_yet() {
        let runs = sweep.runs_of(scenario);
        out.push_str(&format!("\n{scenario}: `{event}` did not happen in {runs} runs (judged over {SEEDS_FOR_SOMETIMES} or more)\n"));
    }
    for (what, all) in sweep.coverage() {
        if !all.is_empty() {
            let all: Vec<String> = all.iter().map(|(name, runs)| format!("{name} {runs}")).collect();
            out.push_str(&format!("\n{what}, and in how many runs:\n"));
            out.push_str(&wrapped(&all, columns(sweep) - 2));
        }
    }
    let canaries = sweep.selected.iter().filter(|s| s.canary.is_some()).count();
    if canaries > 0 {
        out.push_str(&format!("\n{} of {canaries} canaries caught\n", canaries - sweep.silent_canaries().count()));
    }
    out.push_str(&format!("\n{}\n", sweep.summary()));
    printable(&out)
}

/// Many runs of one scenario, in a sentence; what of them failed is told before.
pub(super) fn runs(sweep: &Sweep) -> String {
    let sum = |of: &dyn Fn(&Tally) -> f64| sweep.tallies().map(of).sum::<f64>() + 0.0;
    let mut happened: BTreeMap<&str, u64> = BTreeMap::new();
    for (event, seen) in sweep.tallies().flat_map(|tally| &tally.events) {
        *happened.entry(event).or_default() += seen.total;
    }
    // Those that any system may have come first, in their order.
    let general = |event: &&str| Event::ALL.iter().position(|known| known.name() == *event).unwrap_or(usize::MAX);
    let mut coverage: Vec<(&str, u64)> = happened.into_iter().filter(|(_, n)| *n > 0).collect();
    coverage.tiny_sort_by_key(|(event, _)| general(event));
    let coverage: Vec<String> = coverage.into_iter().map(|(event, n)| format!("{event} {n}")).collect();
    let names: Vec<&str> = sweep.selected.iter().map(|s| s.scenario.as_str()).collect();
    format!(
        "{}: {} runs, {:.0} operations, {:.0} simulated seconds in {:.1} CPU-seconds; {}\n",
        names.join(", "),
        sweep.runs(),
        sum(&|tally| tally.ok as f64),
        sum(&|tally| tally.sim_ms as f64 / 1e3),
        sum(&Tally::cpu_s),
        coverage.join(", ")
    )
}

fn table(sweep: &Sweep, wide: bool) -> String {
    let mut table = Builder::default();
    let narrow = ["scenario", "seeds", "valid", "invalid", "unknown", "no verdict", "ops", "CPU-s"];
    let more = ["sim s", "faults", "p50 ms", "p99 ms", "no leader s"];
    table.push_record(narrow.iter().chain(if wide { &more[..] } else { &[] }).copied());
    for s in &sweep.selected {
        let tally = sweep.tally(&s.scenario);
        let mean = |sum: u64, unit: f64| if tally.len() == 0 { 0.0 } else { sum as f64 / unit / tally.len() as f64 };
        let judged = [Ending::Valid, Ending::Invalid, Ending::Unknown].map(|ending| tally.count(ending));
        let name = if s.canary.is_some() { format!("{} (canary)", s.scenario) } else { s.scenario.clone() };
        let mut row = vec![
            // What the other columns leave.
            one_line(&name, if wide { 34 } else { (columns(sweep) - 66).max(12) }),
            format!("{}/{}", tally.len(), s.seeds),
            judged[0].to_string(),
            judged[1].to_string(),
            judged[2].to_string(),
            (tally.len() - judged.iter().sum::<usize>()).to_string(),
            tally.ok.to_string(),
            format!("{:.1}", tally.cpu_s()),
        ];
        if wide {
            row.push(format!("{:.0}", tally.sim_ms as f64 / 1e3));
            row.push(tally.faults.values().map(|seen| seen.total).sum::<u64>().to_string());
            row.push(format!("{:.1}", mean(tally.p50_us, 1e3)));
            row.push(format!("{:.1}", mean(tally.p99_us, 1e3)));
            row.push(format!("{:.2}", mean(tally.leaderless_ms, 1e3)));
        }
        table.push_record(row);
    }
    table.build().with(Style::blank()).to_string()
}

/// Words with commas, in indented lines of at most `width` characters.
fn wrapped(words: &[String], columns: usize) -> String {
    let (mut out, mut line) = (String::new(), String::new());
    for (i, word) in words.iter().enumerate() {
        let word = if i + 1 == words.len() { word.clone() } else { format!("{word}, ") };
        if line.len() + word.trim_end().len() > columns {
            out.push_str(&format!("  {}\n", line.trim_end()));
            line.clear();
        }
        line.push_str(&word);
    }
    out + &format!("  {line}\n")
}

/// How long recovery took, over all runs; empty where there was nothing to recover from.
fn recovery(sweep: &Sweep) -> String {
    let told = distributions(sweep.tallies().map(|tally| &tally.times));
    if told.is_empty() {
        return String::new();
    }
    let lines = told
        .into_iter()
        .map(|(name, [n, p50, p90, max])| format!("  {name:<34} p50 {p50:.2} s, p90 {p90:.2} s, longest {max:.2} s ({n:.0} times)\n"));
    format!("\nrecovery:\n{}", lines.collect::<String>())
}
