//! The holds and time slices of `squall test`.

use crate::support::{binary, expect_exit, root};
use std::{fs, process::Command};
use tempfile::TempDir;

struct Cases(TempDir);

impl Cases {
    fn new() -> Cases {
        Cases::of("cases.c")
    }

    fn of(file: &str) -> Cases {
        let cases = Cases(tempfile::tempdir().unwrap());
        let source = root().join("sim/cli/tests/holds").join(file);
        fs::copy(source, cases.0.path().join("cases.c")).unwrap();
        cases.compile("-O2");
        cases
    }

    fn compile(&self, flag: &str) {
        let mut cc = Command::new("cc");
        cc.args(["-O2", "-g", "-pthread", "cases.c", "-ocases", flag]);
        expect_exit(&cc.current_dir(&self.0).output().unwrap(), 0);
    }

    #[track_caller]
    fn squall<'a>(&self, args: impl IntoIterator<Item = &'a str>, code: i32) -> String {
        let mut squall = crate::support::command(binary());
        squall.args(args).current_dir(&self.0);
        expect_exit(&squall.output().unwrap(), code)
    }

    #[track_caller]
    fn test(&self, options: &str, case: &str, code: i32) -> String {
        let line = format!("test --jobs=1 {options} -- ./cases {case}");
        self.squall(line.split_whitespace(), code)
    }

    /// Runs the command that `report` suggests, with `verb` in place of `replay`.
    #[track_caller]
    fn follow(&self, report: &str, verb: &str, more: &[&str], code: i32) -> String {
        let replay = report.lines().find(|it| it.contains(" replay ")).unwrap();
        let args = [verb].into_iter().chain(replay.split_whitespace().skip(2));
        self.squall(args.chain(more.iter().copied()), code)
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn each_kind_of_race_fails_and_its_locked_form_passes() {
    let (cases, all) = (Cases::new(), ["late", "crowd", "loads", "update", "exit"]);
    for case in all {
        let report = cases.test("--count=60 --cause-share=0%", case, 1);
        assert!(report.contains("Assertion"), "{report}");
    }
    cases.compile("-DLOCKED");
    for case in &all[..4] {
        cases.test("--count=20", case, 0);
    }
}

#[test]
fn a_schedule_shrinks_to_its_source_lines() {
    let report = Cases::new().test("--count=60", "update", 1);
    let holds = Vec::from_iter(report.lines().filter(|it| it.contains(" waited ")));
    let [only] = holds[..] else {
        panic!("{report}");
    };
    assert!(
        only.contains("between its load and its store at cases.c:48 while"),
        "{report}"
    );
    assert!(
        only.ends_with(" ran cases.c:48") && !report.contains("unsure"),
        "{report}"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_regression_follows_its_place_through_an_edit() {
    let cases = Cases::new();
    let report = cases.test("--count=60", "ticket", 1);
    cases.follow(&report, "keep", &[], 0);
    for (flag, code, text) in [
        ("-DEDITED", 1, "regression failed"),
        ("-DLOCKED", 0, "regression passed"),
    ] {
        cases.compile(flag);
        let report = cases.test("--count=10 --cause-share=0%", "ticket", code);
        assert!(report.contains(text), "{report}");
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_late_thread_fails_the_command_only_on_request() {
    let cases = Cases::new();
    let report = cases.test("--count=40", "deadline", 0);
    assert!(report.contains("depends on time: "), "{report}");
    assert!(report.contains(" ms late; otherwise "), "{report}");
    cases.follow(&report, "replay", &[], 1);
    let report = cases.test("--count=40", "nap", 0);
    assert!(!report.contains(" late"), "{report}");
    cases.test(
        "--count=80 --max-stall=100ms --cause-share=0%",
        "deadline",
        1,
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_late_thread_is_reported_with_the_margin_of_the_sleep() {
    let cases = Cases::new();
    cases.test("--count=30 --max-stall=20ms", "nap", 0);
    let report = cases.test("--count=30 --max-stall=30ms", "nap", 1);
    assert!(
        report.contains("cause   fails if cases.c:57 is 25 ms late"),
        "{report}"
    );
    let json = cases.test("--count=30 --max-stall=1s --json", "nap", 1);
    assert!(json.contains(r#""late_s":0.025"#), "{json}");
    // A long hold must not be reported as a hang.
    cases.compile("-DLOCKED");
    let options = "--count=10 --max-stall=2s --simulated-timeout=1s";
    cases.test(options, "update", 0);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_busy_threads_take_turns_and_are_not_charged_as_polling() {
    let cases = Cases::new();
    for (options, case) in [
        ("--count=10", "busy"),
        ("--count=10", "carry"),
        ("--count=1", "turns"),
    ] {
        cases.test(options, case, 0);
    }
    let report = cases.test("--simulated-timeout=1s --cause-share=0%", "spin", 1);
    assert!(report.contains("spin (cases.c:"), "{report}");
}

#[test]
#[ignore = "needs gdb; CI runs it"]
fn slices_repeat_exactly_even_while_gdb_steps_through_a_counter() {
    let cases = Cases::new();
    let report = cases.test("--cause-share=0%", "counts", 1);
    assert!(report.contains("| counted "), "{report}");
    let script = "--at=0s|--|-batch|-ex=break work|-ex=continue|-ex=delete|-ex=stepi 12|-ex=info symbol $pc|-ex=continue";
    let session = cases.follow(&report, "debug", &Vec::from_iter(script.split('|')), 0);
    assert!(
        session.contains("work + ") && !session.contains("??"),
        "{session}"
    );
    assert!(session.contains("the same as the saved run"), "{session}");
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_one_thread_gets_other_seeds_timers_and_replies() {
    let cases = Cases::of("alone.c");
    cases.test("--count=60 --cause-share=0%", "random", 1);
    let report = cases.test("--count=20", "timer", 0);
    assert!(report.contains("fails if timer is 8 ms late"), "{report}");
    let report = cases.test("--count=30", "order", 1);
    assert!(report.contains("got the reply from port "), "{report}");
    let report = cases.test("--count=30", "any-order", 0);
    assert!(report.contains("with late replies"), "{report}");
    cases.test("--count=30", "at-once", 0);
}

#[test]
#[ignore = "slow; CI runs it"]
fn different_programs_race_in_a_mapped_file() {
    let cases = Cases::of("alone.c");
    let dir = cases.0.path();
    fs::copy(dir.join("cases"), dir.join("twin")).unwrap();
    let report = cases.test("--count=100 --cause-share=0%", "mapped", 1);
    assert!(report.contains("*counter == 2"), "{report}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_profile_has_the_places_of_a_thread_that_has_not_started() {
    let json = Cases::of("alone.c").test("--count=20 --json", "unstarted", 0);
    let (_, places) = json.split_once(r#""places":"#).unwrap();
    let places: usize = places.split([',', '}']).next().unwrap().parse().unwrap();
    assert!(places >= 6, "{json}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_shards_of_a_test_that_depends_on_time_merge() {
    let cases = Cases::new();
    for shard in 1..=2 {
        cases.test(&format!("--count=40 --shard={shard}/2"), "deadline", 0);
    }
    cases.squall(["merge", "reports/runs", "--reports=merged"], 0);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_late_row_does_not_hide_a_memory_error_that_needs_another_late_thread() {
    let cases = Cases::new();
    cases.compile("-fsanitize=address");
    for seeds in ["40..120", "80..160"] {
        let report = cases.test(
            &format!("--seeds={seeds} --budget=1h --cause-share=0%"),
            "freed",
            1,
        );
        assert!(report.contains("heap-use-after-free"), "{report}");
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_late_thread_does_not_excuse_a_segmentation_fault() {
    let cases = Cases::new();
    let report = cases.test("--count=40 --cause-share=0% --junit=j.xml", "null", 1);
    assert!(report.contains("SIGSEGV"), "{report}");
    let junit = fs::read_to_string(cases.0.path().join("j.xml")).unwrap();
    assert!(junit.contains("<failure"), "{junit}");
}
