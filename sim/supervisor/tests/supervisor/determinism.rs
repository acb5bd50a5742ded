//! A run depends on its seed, and on nothing else.

use crate::{
    programs::program,
    simulation::{assert_same_calls, run, run_twice},
};
use squall_supervisor::{CpuModel, check_requirements};
use std::collections::BTreeSet;

#[test]
fn seed_decides_how_threads_interleave() {
    let race = program("isolation", "race");
    let outputs: BTreeSet<_> = (0..6).map(|seed| run_twice(seed, &race).lines).collect();
    assert!(outputs.len() >= 4, "{outputs:?}");
}

#[test]
fn seed_decides_every_source_of_randomness() {
    let program = program("isolation", "randomness");
    let [first, second] = [1, 2].map(|seed| run_twice(seed, &program).lines);
    assert_eq!(first.len(), 6);
    for (first, second) in first.iter().zip(&second) {
        assert_ne!(first, second);
    }
}

#[test]
fn addresses_and_ids_are_fixed() {
    let mut program = program("isolation", "identity");
    program.cpus = 3;
    program.env = vec![("TZ".to_string(), "CET".to_string())];
    let lines = run_twice(1, &program).lines;
    assert_eq!(lines, run(2, &program).0.lines);
    let expected = [
        "getpid() = 100",
        "getuid() = 1000",
        "gettid() = 101",
        "sysconf(_SC_NPROCESSORS_ONLN) = 3",
    ];
    assert_eq!(lines[1..5], expected);
    assert_eq!(lines[6], "/opt/service/bin/isolation");
    assert_eq!(
        lines[8..],
        [
            "n1",
            "HOME=/data",
            "PATH=/usr/bin:/bin",
            "TMPDIR=/data",
            "TZ=CET"
        ]
    );
}

#[test]
fn copy_in_another_directory_makes_the_same_calls() {
    let original = program("isolation", "identity");
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let mut copy = original.clone();
    copy.executable = dir.path().join("isolation");
    crate::programs::copy(&original.executable, &copy.executable);
    assert_same_calls(&run(1, &original).1, &run(1, &copy).1);
}

#[test]
fn call_log_shows_escaped_paths() {
    let (_, calls) = run(1, &program("isolation", "look_up two\nlines\"é"));
    let expected = r#" = ENOENT "two\nlines\"\xc3\xa9""#;
    assert!(
        calls
            .iter()
            .any(|call| call.contains("thread 100 access(") && call.ends_with(expected)),
        "{calls:#?}"
    );
}

#[test]
fn cpuid_describes_the_chosen_cpu() {
    let mut program = program("isolation", "cpu");
    let portable = run_twice(1, &program).lines.concat();
    program.cpu = CpuModel::Host;
    let host = run_twice(1, &program).lines.concat();
    let requirements = check_requirements();
    let interception = requirements
        .iter()
        .find(|it| it.name == "cpuid interception");
    if interception.unwrap().problem.is_some() {
        return assert_eq!(portable, host);
    }
    assert_eq!(portable, "Squall portable CPU, SSE 4.2 1, RDRAND 0");
    assert!(host != portable && host.ends_with("RDRAND 0"), "{host}");
}
