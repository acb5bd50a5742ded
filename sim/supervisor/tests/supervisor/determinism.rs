//! A run depends on its seed, and on nothing else.

use crate::{
    programs::program,
    simulation::{abort_of, assert_same_calls, run, run_twice},
};
use squall_supervisor::{CpuModel, check_requirements, fingerprint};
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
            "ANTITHESIS_OUTPUT_DIR=/var/log",
            "ANTITHESIS_SDK_LOCAL_OUTPUT=/var/log/sdk.jsonl",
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
    let expected = r#"thread 100 access("two\nlines\"\xc3\xa9", 0) = -1 ENOENT"#;
    assert!(
        calls.iter().any(|call| call.ends_with(expected)),
        "{calls:#?}"
    );
}

#[test]
fn call_log_shows_typed_arguments() {
    let log = run(1, &program("isolation", "logged_calls")).1.join("\n");
    for expected in [
        r#" openat(AT_FDCWD, "file", O_RDWR|O_CREAT|O_CLOEXEC, 0640) = 3"#,
        r#" pwrite64(3, "hello", 5, 4096) = 5"#,
        r#" pread64(3, "ello", 64, 4097) = 4"#,
        " fstat(3, {st_mode=0100640, st_size=4101}) = 0",
        " socket(AF_INET, SOCK_STREAM|SOCK_CLOEXEC, 0) = 4",
        " connect(4, 127.0.0.1:2379, 16) = -1 ECONNREFUSED",
        " nanosleep({tv_sec=1, tv_nsec=5}, NULL) = 0",
        " utimensat(3, NULL, 0xfffffffffffffff8, 0) = -1 EFAULT",
        r#" execve("/proc/self/exe", ["isolation", "look_up"], NULL) = 0"#,
    ] {
        assert!(log.contains(expected), "{expected} is not in\n{log}");
    }
}

#[test]
fn cpuid_describes_the_chosen_cpu() {
    let mut program = program("isolation", "cpu");
    let portable = run_twice(1, &program).lines.concat();
    program.cpu = CpuModel::Host;
    let host = run_twice(1, &program).lines.concat();
    if !intercepts_cpuid() {
        return assert_eq!(portable, host);
    }
    assert_eq!(portable, "Squall portable CPU, SSE 4.2 1, RDRAND 0");
    assert!(host != portable && host.ends_with("RDRAND 0"), "{host}");
}

#[test]
fn level_3_adds_avx2_on_a_host_that_has_it() {
    let mut program = program("runtimes", "cpu_level");
    let level_2 = run(1, &program).0.lines;
    program.cpu_level = 3;
    if !is_x86_feature_detected!("avx2") {
        return assert!(abort_of(program).message.contains("avx2"));
    }
    let level_3 = run_twice(1, &program).lines;
    assert!(
        level_2[1].ends_with("= 0") && level_3[1].ends_with("= 1"),
        "{level_3:?}"
    );
    if intercepts_cpuid() {
        assert_eq!(level_2[0], "AVX2 0, FMA 0, BMI2 0, AVX-512 0");
        assert_eq!(level_3[0], "AVX2 1, FMA 1, BMI2 1, AVX-512 0");
        assert_eq!(fingerprint(&program)["cpu"], "portable x86-64-v3");
    }
}

fn intercepts_cpuid() -> bool {
    let requirements = check_requirements();
    let interception = requirements
        .iter()
        .find(|it| it.name == "cpuid interception");
    interception.unwrap().problem.is_none()
}

#[test]
fn seed_decides_rdrand_and_rdseed_unless_cpuid_hides_them() {
    if intercepts_cpuid() {
        return;
    }
    let program = program("hardware_random", "draw");
    let [first, second] = [1, 2].map(|seed| run_twice(seed, &program).lines);
    let shape = r"^(f{12}\w{4} 1,){2}(0{8}\w{8} 1,){2}(\w{16} 1,){2}(\w{16},?){3}$";
    let shape = regex_lite::Regex::new(shape).unwrap();
    assert!(shape.is_match(&first.join(",")), "{first:#?}");
    for (first, second) in first.iter().zip(&second) {
        assert_ne!(first, second);
    }
}

#[test]
fn bytes_that_look_like_rdrand_are_unchanged() {
    let (output, _) = run(1, &program("hardware_random", "lookalikes"));
    assert_eq!(output.lines, ["f f f0c70f"]);
}
