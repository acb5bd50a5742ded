//! The `preempt` fault and busy waits, on a small counter with switchable races.

use crate::support::{expect_exit, root};
use std::{fs, path::Path, process::Command};
use tempfile::TempDir;

struct Counter(TempDir);

impl Counter {
    /// Compiles the server once for each string of arguments.
    fn new(builds: &[&str]) -> Counter {
        let dir = tempfile::tempdir().unwrap();
        for flags in builds {
            let mut cc = Command::new("cc");
            cc.arg(root().join("sim/cli/tests/preemption/counter.c"))
                .args(["-pthread", "-ldl"])
                .args(flags.split(' '));
            assert!(cc.current_dir(&dir).status().unwrap().success());
        }
        Counter(dir)
    }

    /// Runs the server in `mode`, expects the exit code `code`, and returns the report.
    #[track_caller]
    fn run(&self, mode: &str, faults: &str, code: i32) -> String {
        self.run_with_stress(mode, faults, code, Path::new(""))
    }

    /// Like [`Counter::run`], but the supervisor's timer fires at random unless `log` is empty.
    #[track_caller]
    fn run_with_stress(&self, mode: &str, faults: &str, code: i32, log: &Path) -> String {
        let system = format!(
            "format: 1\nname: counter\nbinary: ./server\nargs: ['{{system_dir}}', {mode}]\n\
             ports: {{ client: 80 }}\nnodes: {{ main: {{ count: 1 }} }}\nprotocol: http\n\
             http: {{ counter: {{ read: 'GET /{{key}}', increment: 'POST /{{key}}' }} }}\n"
        );
        let scenario = format!(
            "format: 1\nname: x\nduration: 600ms\nfaults: [{faults}]\n\
             workloads: [counter: {{ clients: 4, keys: 1, think: 5ms..25ms }}]\n"
        );
        fs::write(self.0.path().join("system.yaml"), system).unwrap();
        fs::write(self.0.path().join("x.yaml"), scenario).unwrap();
        let mut squall = crate::support::command(crate::support::binary());
        squall.args([
            "run",
            "x.yaml",
            "--system",
            "system.yaml",
            "--save",
            "--verbose",
        ]);
        squall.current_dir(&self.0).env("SQUALL_WATCHDOG", "1");
        squall.env("SQUALL_TIMER_STRESS", log);
        expect_exit(&squall.output().unwrap(), code)
    }

    fn log(&self) -> String {
        fs::read_to_string(self.0.path().join("reports/latest/x/0/nodes/n1.log")).unwrap()
    }
}

fn preempt(keys: &str) -> String {
    format!("{{ at: 0s, preempt: {{ target: all, for: 1m, stall: 10ms..25ms, {keys} }} }}")
}

#[track_caller]
fn line<'r>(report: &'r str, label: &str) -> &'r str {
    report
        .lines()
        .find(|it| it.starts_with(label))
        .unwrap_or_else(|| panic!("no `{label}` in:\n{report}"))
}

#[test]
#[ignore = "slow; CI runs it"]
fn each_kind_of_place_exposes_its_race_and_names_the_function() {
    let counter = Counter::new(&["-o server", "-shared -fPIC -o late.so"]);
    counter.run("sections", "", 0);
    for (mode, keys, function) in [
        (
            "sections",
            "at: [locks], functions: add_",
            "add_in_two_sections (server+0x",
        ),
        ("library", "at: [locks]", "add_in_two_sections (late.so+0x"),
        ("forks", "at: [atomics]", "add_by_exchange"),
        ("plain", "at: [stores]", "add_without_lock"),
        (
            "loads",
            "at: [loads, atomics], functions: two_loads",
            "add_after_two_loads",
        ),
        ("call", "at: [calls], functions: around", "`getppid`"),
    ] {
        let report = counter.run(mode, &preempt(keys), 1);
        assert!(line(&report, "stalls").contains(function), "{report}");
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn coverage_callbacks_expose_a_lost_update_repeatably() {
    let counter = Counter::new(&["-o server"]);
    for (mode, function) in [
        ("guards", "add_across_edge (server+0x"),
        ("edges", "edge 2 (counter.sym.tsv"),
    ] {
        counter.run(mode, &preempt("at: [locks, atomics, calls]"), 0);
        let [first, second] = [(); 2].map(|()| counter.run(mode, &preempt(""), 1));
        assert!(first.contains(function), "{first}");
        assert_eq!(line(&first, "digest"), line(&second, "digest"));
    }
    let table = "# language = C\nfile\tclass\tfunction\tbegin_line\taddress\n\
                 a.py\t\tprepare\t3\t1\na.py\tCounter\tadd\t7\t2\n";
    fs::write(counter.0.path().join("counter.sym.tsv"), table).unwrap();
    counter.run("edges", &preempt("at: [coverage], functions: prepare"), 0);
    let report = counter.run("edges", &preempt("at: [coverage], functions: Counter"), 1);
    assert!(
        line(&report, "stalls").contains("Counter.add (a.py:7"),
        "{report}"
    );
}

#[test]
fn a_stripped_program_is_stalled_repeatably_after_a_restart() {
    let counter = Counter::new(&["-O2 -s -o server"]);
    let faults = preempt("") + ", { at: 1ms, kill: { target: all, restart_after: 1ms } }";
    let [first, second] = [(); 2].map(|()| counter.run("sections", &faults, 1));
    assert!(line(&first, "stalls").contains(" in server+0x"), "{first}");
    assert_eq!(line(&first, "digest"), line(&second, "digest"));
}

#[test]
fn a_fault_that_stalls_nothing_is_reported() {
    let counter = Counter::new(&["-o server"]);
    for (mode, keys) in [
        ("single", "at: [stores, calls]"),
        ("sections", "functions: absent"),
    ] {
        let report = counter.run(mode, &preempt(keys), 4);
        assert!(
            line(&report, "faults").contains("without effect"),
            "{report}"
        );
        assert!(report.contains("no thread of n1 was stalled"), "{report}");
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn spin_locks_survive_stalls_which_end_with_the_fault() {
    let counter = Counter::new(&["-o server"]);
    for mode in ["spin", "spin-pause", "spin-count"] {
        counter.run(mode, &preempt("at: [atomics]").replace("1m,", "300ms,"), 0);
        let log = counter.log();
        let (during, after) = log.split_once("preemption of n1 ends").unwrap();
        assert!(
            during.contains("stalled for") && !after.contains("stalled for"),
            "{log}"
        );
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn timers_that_fire_at_random_do_not_change_the_digest() {
    let counter = Counter::new(&["-o server"]);
    let log = counter.0.path().join("checks");
    for faults in [String::new(), preempt("at: [atomics, stores, calls]")] {
        let calm = counter.run("flags", &faults, 0);
        assert_eq!(counter.log().contains("stalled for"), !faults.is_empty());
        fs::write(&log, "").unwrap();
        // The faster the machine, the fewer checks fall into one run.
        let has_enough_checks = (0..200).any(|_| {
            let stressed = counter.run_with_stress("flags", &faults, 0, &log);
            assert_eq!(line(&calm, "digest"), line(&stressed, "digest"));
            let checks = fs::read_to_string(&log).unwrap();
            checks.lines().filter(|it| !it.ends_with(" 0")).count() >= 5
        });
        assert!(has_enough_checks, "{:?}", fs::read_to_string(&log));
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_busy_wait_that_counts_is_passed_repeatably() {
    let counter = Counter::new(&["-o server"]);
    let [first, second] = [(); 2].map(|()| counter.run("busy", "", 0));
    assert_eq!(line(&first, "digest"), line(&second, "digest"));
    assert_eq!(counter.log().matches("starts to wait").count(), 1);
}
