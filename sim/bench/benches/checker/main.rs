//! Measures the CPU time and memory of the linearizability checker.
//!
//! Run it with `cargo bench -p squall-bench --bench checker -- FLAGS`.

mod differential;
mod single;
mod suite;
#[cfg(feature = "compare")]
mod third_party;

use clap::{Parser, value_parser};
use differential::{Agreement, Disagreement};
use single::TIME_LIMIT;
// Peak memory is measured with the allocator of `squall`.
use squall_allocator as _;
use squall_engine::{Error, Exit};
use squall_etcd_model::{checks::generate::HistorySpec, robustness::ReportSpec};
use std::{
    path::{Path, PathBuf},
    process::ExitCode,
};
use suite::Row;
use tabled::{builder::Builder, settings::Style};

/// Measure the linearizability checker on recorded and generated histories. Cargo starts this
/// program in sim/bench, so relative paths start there
#[derive(Parser)]
struct Args {
    /// A directory of recorded histories: `etcd/*.log`, with expected verdicts in `etcd/VERDICTS`,
    /// and `kv/*.txt`, with the expected verdict in each file name
    #[arg(long, value_name = "DIR")]
    histories: Option<PathBuf>,
    /// Number of times to repeat each measurement
    #[arg(long, default_value_t = 9, value_parser = value_parser!(u64).range(1..=99))]
    times: u64,
    /// Write a generated history to this file instead of measuring
    #[arg(long, value_name = "FILE", conflicts_with = "histories")]
    generate: Option<PathBuf>,
    /// Instead of measuring, test that all algorithms agree on the random histories of N seeds
    #[arg(long, value_name = "N", conflicts_with_all = ["generate", "histories"])]
    differential: Option<u64>,
    /// Measure or generate only reports of etcd's robustness tests
    #[arg(long, conflicts_with_all = ["histories", "differential", "ranges_per_mille"])]
    robustness: bool,
    /// Number of operations in the generated history
    #[arg(long, requires = "generate", default_value_t = 100_000)]
    ops: u64,
    /// Number of clients in the generated history
    #[arg(long, requires = "generate", default_value_t = 10)]
    #[arg(value_parser = value_parser!(u64).range(1..=100_000))]
    clients: u64,
    /// Number of keys in the generated history
    #[arg(long, requires = "generate", default_value_t = 16)]
    #[arg(value_parser = value_parser!(u64).range(1..=1_000_000))]
    keys: u64,
    /// Number of generated operations per thousand that have an unknown outcome
    #[arg(long, requires = "generate", default_value_t = 0)]
    #[arg(value_parser = value_parser!(u64).range(0..=1000))]
    unknown_per_mille: u64,
    /// Number of generated operations per thousand that read every key
    #[arg(long, requires = "generate", default_value_t = 0)]
    #[arg(value_parser = value_parser!(u64).range(0..=1000))]
    ranges_per_mille: u64,
    /// The seed for generated and random histories
    #[arg(long, default_value_t = 0)]
    seed: u64,
    /// Print each measurement as a JSON object
    #[arg(long)]
    json: bool,
    /// Measure only this history, in this process
    #[arg(long, hide = true)]
    measure: Option<PathBuf>,
    /// The checker to run on the history given by --measure
    #[arg(long, hide = true, default_value = "squall")]
    engine: String,
    /// Check only this generated history, in this process
    #[arg(long, hide = true)]
    check: Option<PathBuf>,
    /// `cargo bench` passes this flag to every benchmark
    #[arg(long = "bench", hide = true)]
    _bench: bool,
}

fn main() -> ExitCode {
    let exit = run(&Args::parse()).unwrap_or_else(|error| {
        eprintln!("error: {error}");
        error.exit()
    });
    ExitCode::from(exit as u8)
}

fn run(args: &Args) -> Result<Exit, Error> {
    if let Some(count) = args.differential {
        return Ok(run_differential(args.seed, count));
    }
    if let Some(file) = &args.measure {
        println!("{}", single::measure_one(file, &args.engine, args.times)?);
        return Ok(Exit::Ok);
    }
    if let Some(file) = &args.check {
        println!("{}", single::check_generated(file)?.trim_end());
        return Ok(Exit::Ok);
    }
    if let Some(file) = &args.generate {
        return generate(args, file).map(|()| Exit::Ok);
    }
    let on_row = |row: &Row| {
        if args.json {
            println!("{}", row.to_json());
        }
    };
    let rows = if args.robustness {
        suite::measure_reports(args.seed, args.times, &on_row)?
    } else {
        suite::measure_all(args.histories.as_deref(), args.seed, args.times, &on_row)?
    };
    if !args.json {
        print_table(&rows);
    }
    if rows.iter().any(Row::is_failure) {
        return Ok(Exit::Violation);
    }
    Ok(Exit::Ok)
}

fn generate(args: &Args, file: &Path) -> Result<(), Error> {
    if args.robustness {
        let mut spec = ReportSpec::default();
        spec.records = args.ops as usize;
        spec.timeouts = (args.ops.saturating_mul(args.unknown_per_mille) / 1000) as usize;
        spec.clients = args.clients as usize;
        spec.keys = args.keys;
        spec.seed = args.seed;
        return suite::write_report(file, spec);
    }
    let spec = HistorySpec {
        ops: args.ops,
        clients: args.clients,
        keys: args.keys,
        unknown_per_mille: args.unknown_per_mille,
        ranges_per_mille: args.ranges_per_mille,
        seed: args.seed,
    };
    suite::write_generated(file, spec)
}

fn run_differential(first_seed: u64, count: u64) -> Exit {
    match differential::run(first_seed, count) {
        Ok(Agreement { valid, invalid }) => {
            println!(
                "{} histories, {valid} valid and {invalid} invalid: all algorithms agree, and all \
                 witnesses are correct",
                valid + invalid
            );
            Exit::Ok
        }
        Err(Disagreement { seed, details }) => {
            println!("seed {seed}: {details}");
            Exit::Violation
        }
    }
}

fn print_table(rows: &[Row]) {
    let mut table = Builder::new();
    table.push_record([
        "history", "checker", "verdict", "read ms", "check ms", "peak MB",
    ]);
    for row in rows {
        let number = |key: &str, decimals: usize| match row.number(key) {
            Some(value) => format!("{value:.decimals$}"),
            None => "-".to_string(),
        };
        table.push_record([
            row.history.as_str(),
            row.checker,
            row.verdict().unwrap_or("-"),
            &number("read_ms", 3),
            &number("check_ms", 3),
            &number("peak_mb", 0),
        ]);
    }
    println!("{}", table.build().with(Style::markdown()));
    println!(
        "Times are medians of CPU time. A dash means no result within {} CPU-seconds.",
        TIME_LIMIT.as_secs()
    );
}
