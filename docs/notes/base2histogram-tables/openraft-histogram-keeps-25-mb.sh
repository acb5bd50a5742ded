#!/bin/sh
# openraft 0.10 counts the sizes of its batches in a histogram of the crate base2histogram, whether anybody reads it or not. That histogram
# has a few hundred buckets. The first one of a process makes the tables of all sixteen resolutions, though it uses one, and they stay: 25 MB
# in each process that has Raft in it, more than everything else that an idle node holds. One would expect to pay for the resolution that one
# asks for. (What helps: nothing from outside. Who counts memory against a limit should know of it.)
#
# Needs: cargo, Linux. Fails when the behaviour changes.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
mkdir "$dir/src"
cat >"$dir/Cargo.toml" <<'TOML'
[package]
name = "trial"
version = "0.0.0"
edition = "2024"
[dependencies]
base2histogram = "=0.2.3"
[workspace]
TOML
cat >"$dir/src/main.rs" <<'RS'
use base2histogram::Histogram;

/// What this process has in memory, in kB.
fn resident() -> i64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find(|line| line.starts_with("VmRSS:")).unwrap();
    line.split_whitespace().nth(1).unwrap().parse().unwrap()
}

fn main() {
    let before = resident();
    let mut histogram: Histogram = Histogram::new();
    histogram.record(7);
    println!("a histogram of {} buckets: {} MB", histogram.num_buckets(), (resident() - before) / 1024);
    drop(histogram);
    let kept = (resident() - before) / 1024;
    println!("once it is dropped: {kept} MB");
    std::process::exit(i32::from(!(20..30).contains(&kept)));
}
RS
cd "$dir"
cargo run --quiet --release
