//! Tests how the output of programs is read, what reports quote from it, and how crashes are named.

use crate::support::{binary, expect_exit, root, squall, text};
use serde_json::Value;
use std::{collections::BTreeSet, fs, process::Command};
use tempfile::TempDir;

const NEVER: &str = "never: [forbidden]";
const EVENTS: &str = "events: { forbidden: ^FORBIDDEN on a pipe$ }";

/// A directory with the scenario `s.yaml` and the system file `system.yaml`.
struct Project(TempDir);

impl Project {
    fn new(scenario: &str) -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        let start = "format: 1\nname: s\ncluster: { nodes: 1 }\nworkloads: []\nduration: 3s";
        project.write("s.yaml", &format!("{start}\n{scenario}\n"));
        project
    }

    /// Builds `node` with this compiler and its flags.
    fn compiled(compiler: &str, scenario: &str) -> Project {
        let project = Project::new(scenario);
        let source = root().join("sim/cli/tests/program_output/node.c");
        let script = format!("{compiler} -pthread -o node \"$0\"");
        let mut shell = Command::new("sh");
        shell.args(["-c", &script]).arg(source);
        expect_exit(&shell.current_dir(&project.0).output().unwrap(), 0);
        project
    }

    fn write(&self, file: &str, contents: &str) {
        fs::write(self.0.path().join(file), contents).unwrap();
    }

    fn set_system(&self, keys: &str) -> &Project {
        let start = "format: 1\nname: node\nchecks: { alive: { run: ['true'] } }";
        self.write("system.yaml", &format!("{start}\n{keys}\n"));
        self
    }

    fn in_mode(&self, mode: &str) -> &Project {
        self.set_system(&format!(
            "binary: ./node\nargs: [{mode}]\nready: ready\n{EVENTS}"
        ))
    }

    fn with_script(&self, script: &str, keys: &str) -> &Project {
        self.write("node.sh", &format!("{script}\nexec sleep 9999\n"));
        self.set_system(&format!(
            "binary: sh\nargs: ['{{system_dir}}/node.sh']\n{keys}"
        ))
    }

    /// Asserts that a command exits with `code`, and prints all `parts`. Returns what it has printed.
    #[track_caller]
    fn expect(&self, line: &str, code: i32, parts: &[&str]) -> String {
        let args = Vec::from_iter(line.split(' ').chain(["--system", "system.yaml"]));
        let output = squall(self.0.path(), &args);
        let all = expect_exit(&output, code) + &text(&output.stderr);
        for part in parts {
            assert!(all.contains(part), "`{line}` lacks `{part}`:\n{all}");
        }
        all
    }
}

#[test]
fn patterns_match_a_line_as_a_terminal_shows_it() {
    let project = Project::new(NEVER);
    let keys = format!("ready: ^db ready$\n{EVENTS}");
    let ready = r"printf '\033[2mdb\033[0m ready\r\n'";
    for line in [
        r"\033[31mFORBIDDEN\033[0m on a \033[1mpipe\033[0m\n",
        r"10 %%\rFORBIDDEN on a pipe\r\033[K20 %%\n",
        r"\033[31mFORBIDDEN\033[0m on a pipe",
    ] {
        let project = project.with_script(&format!("{ready}; printf '{line}'"), &keys);
        project.expect("run s.yaml", 1, &["`forbidden` occurred on n1"]);
    }
}

#[test]
fn a_colour_is_not_the_value_of_an_invariant() {
    let project = Project::new("");
    let scenario = fs::read_to_string(project.0.path().join("s.yaml")).unwrap();
    project.write("s.yaml", &scenario.replace("nodes: 1", "nodes: 2"));
    let keys = r"invariants: { leader: { matches: 'leads.*?(?<term>\d+)', unique: term } }";
    for (term, code) in [("$(hostname | tr -dc 0-9)", 0), ("5", 1)] {
        let script = format!(r"printf 'leads in \033[3mterm\033[0m %s\n' {term}");
        let project = project.with_script(&script, keys);
        project.expect("run s.yaml", code, &[]);
    }
}

#[test]
fn a_line_in_the_buffer_of_glibc_counts_although_there_is_no_terminal() {
    for compiler in ["cc", "cc -static -s"] {
        let project = Project::compiled(compiler, NEVER);
        let project = project.in_mode("buffered");
        project.expect("run s.yaml", 1, &["`forbidden` occurred on n1"]);
    }
}

#[test]
#[ignore = "needs musl, Perl, Python and Ruby"]
fn so_does_a_line_in_the_buffer_of_musl_or_an_interpreter() {
    let project = Project::compiled("musl-gcc -static -s", NEVER);
    let occurred = ["`forbidden` occurred on n1"];
    project
        .in_mode("buffered")
        .expect("run s.yaml", 1, &occurred);
    for script in [
        r#"perl -e 'print "FORBIDDEN on a ", -t STDOUT ? "tty" : "pipe", "\n"; sleep 999'"#,
        r#"ruby --disable-gems -e 'puts "FORBIDDEN on a #{$stdout.tty? ? :tty : :pipe}"; sleep 999'"#,
        r#"/usr/bin/python3 -Sc 'import os, time; print("FORBIDDEN on a", "tty" if os.isatty(1) else "pipe"); time.sleep(999)'"#,
    ] {
        let project = project.with_script(script, EVENTS);
        project.expect("run s.yaml", 1, &occurred);
    }
}

#[test]
#[ignore = "prints 100 MB; CI runs it"]
fn memory_does_not_grow_with_the_output() {
    let project = Project::new("");
    let peak_mb = |megabytes: u32| {
        let line = "INFO ".repeat(40);
        let script = format!("sleep 1; yes '{line}' | head -c {megabytes}000000; exit 1");
        project.with_script(&script, "");
        let mut time = crate::support::command("/usr/bin/time");
        time.args(["-f", "%M", "-o", "peak"]).arg(binary());
        time.args(["run", "s.yaml", "--system", "system.yaml"]);
        expect_exit(&time.current_dir(&project.0).output().unwrap(), 1);
        let report = fs::read_to_string(project.0.path().join("peak")).unwrap();
        report.lines().last().unwrap().parse::<u64>().unwrap() >> 10
    };
    let (small, large) = (peak_mb(10), peak_mb(90));
    assert!(large < small + 30, "{small} MiB, and then {large} MiB");
}

#[test]
fn a_crash_is_named_after_where_it_began() {
    for compiler in ["cc -g", "cc -O2"] {
        let project = Project::compiled(compiler, "");
        let mut fingerprints = BTreeSet::new();
        for (mode, function, error) in [
            ("member", "add_member", "FAILED db_assert(count == 3)"),
            ("entry", "apply_entry", "FAILED db_assert(index > 7)"),
            ("members", "read_members", "cannot parse the members"),
            ("log", "read_log", "cannot parse the log"),
            ("checkpoint", "read_checkpoint", "there is no checkpoint"),
            ("serve", "handle", "SIGSEGV"),
            ("count", "count_for_ever", "SIGSEGV"),
        ] {
            let output = project.in_mode(mode).expect("run s.yaml --json", 1, &[]);
            let record: Value = serde_json::from_str(output.lines().next().unwrap()).unwrap();
            let reason = record["findings"][0]["symptom"]["summary"].to_string();
            let start = format!("\"n1 crashed in {function}: ");
            assert!(
                reason.starts_with(&start) && reason.contains(error),
                "{compiler}: {reason}"
            );
            assert!(fingerprints.insert(record["fingerprint"].to_string()));
        }
    }
}

#[test]
fn a_report_shows_one_frame_and_leaves_the_stack_in_its_file() {
    let project = Project::compiled("cc -g", "");
    let report = project
        .in_mode("member")
        .expect("run s.yaml", 1, &["add_member at "]);
    assert!(!report.contains("give_up"), "{report}");
    let stacks = project.0.path().join("reports/latest/s/0/stacks.txt");
    assert!(fs::read_to_string(stacks).unwrap().contains("give_up"));
}

#[test]
fn a_node_that_never_serves_shows_its_error_and_the_thread_that_is_blocked() {
    let project = Project::compiled("cc -g", "");
    let parts = ["ERROR the list of peers is empty", "await_peer at "];
    let report = project.in_mode("stuck").expect("run s.yaml", 6, &parts);
    assert!(!report.contains("tidy_up"), "{report}");
}

#[test]
fn a_node_that_does_not_rejoin_quotes_the_error_that_healthy_starts_lack() {
    let project = Project::new("faults: [{ at: 1s, kill: { target: n1, restart_after: 1s } }]");
    let script = "echo 'ERROR cannot lock memory'\n\
                  if [ -f seen ]; then echo 'ERROR a stale lock file'; else touch seen; echo ready; fi";
    let project = project.with_script(script, "ready: ready");
    project.expect("run s.yaml", 1, &["n1 printed: ERROR a stale lock file"]);
}

#[test]
fn a_failed_setup_quotes_the_node() {
    let project = Project::new("");
    let keys = "setup: [{ run: [sh, -c, 'echo status 503; exit 22'] }]";
    let project = project.with_script("echo 'ERROR: no data directory' >&2", keys);
    let parts = ["status 503", "n1 printed: ERROR: no data directory"];
    project.expect("run s.yaml", 6, &parts);
}

#[test]
fn a_suite_that_cannot_start_ends_a_sweep_of_pairs_with_its_error() {
    let project = Project::new("");
    let suite = "echo '    Error: no module left-pad'; echo 'Suites: 1 failed'; echo Done.; exit 1";
    project.write("suite.sh", suite);
    project.write(
        "s.yaml",
        "format: 1\nname: s\ncluster: { nodes: 1 }\nworkloads: [commands: { clients: 1 }]\n\
         duration: 10m\nrequests: { except: [] }\n",
    );
    let keys = "commands: { test: { run: [sh, '{system_dir}/suite.sh'], phase: serial } }";
    let project = project.with_script("", keys);
    let report = project.expect("sweep s.yaml", 4, &["Error: no module left-pad"]);
    assert!(!report.contains("seed 0"), "{report}");
}

/// Entries as release 0c36d01e wrote them for the modes `member`, `members` and `colour`.
const FORMER_CONDITIONS: [(&str, &str); 6] = [
    (
        "member",
        "cause: { manifestation: no-panic/panic/the-program-was-terminated-by-1f85/in-give_up, place: error }",
    ),
    (
        "member",
        "fingerprint: no-panic/panic, witness: 'printing: event 29'",
    ),
    (
        "members",
        "cause: { manifestation: no-panic/panic/sigsegv-8997/in-dump_counters, place: error }",
    ),
    (
        "members",
        "fingerprint: no-panic/panic/the-program-was-terminated-by-d517/in-dump_counters",
    ),
    (
        "colour",
        "cause: { manifestation: no-panic/refusal/the-program-exited-with-code-8dd9, place: error }",
    ),
    (
        "colour",
        "fingerprint: no-panic/refusal/the-program-exited-with-code-8dd9",
    ),
];

#[test]
#[ignore = "runs twelve sweeps"]
fn known_failures_with_former_names_cover_their_bug_and_no_other() {
    let project = Project::compiled("cc -g", "");
    let sweep = "sweep s.yaml --count 1 --jobs 1 --known-failures known.yaml";
    for (mode, condition) in FORMER_CONDITIONS {
        let entry = format!("{{ link: 'https://example.com', until: 2099-01-31, {condition} }}");
        project.write(
            "known.yaml",
            &format!("format: 1\nknown_failures: [{entry}]\n"),
        );
        project.in_mode(mode).expect(sweep, 0, &["1 known failure"]);
        project.in_mode("serve").expect(sweep, 1, &["in handle"]);
    }
}

#[test]
#[ignore = "runs a regression's attempts"]
fn a_regression_with_a_former_name_is_still_the_same_bug() {
    let project = Project::compiled("cc -g", "");
    project.write(
        "kept.yaml",
        "format: 1\nname: kept\nseed: '0'\nworld_seed: 6015368778505196800\nsystem_file: node\n\
         cluster: { nodes: 1 }\nworkloads: []\nduration: 1.06s\nregression:\n  attempts: 5\n  \
         violation: no-panic/panic\n  cause: the-program-was-terminated-by-1f85/in-give_up\n  failed: 4\n  timings: 4\n",
    );
    let verify = "verify kept.yaml --jobs 1";
    let same = project.in_mode("member").expect(verify, 1, &[]);
    assert!(!same.contains("FAILS DIFFERENTLY"), "{same}");
    project
        .in_mode("serve")
        .expect(verify, 1, &["FAILS DIFFERENTLY"]);
}

#[test]
#[ignore = "runs four sweeps"]
fn a_new_mark_covers_no_failure_that_only_had_its_name_before() {
    let project = Project::new("");
    let sweep = "sweep s.yaml --count 1 --jobs 1";
    let closing = "for step in 1 2 3; do echo closing; done; exit 1";
    let fails = |error: &str| project.with_script(&format!("sleep 2; {error}{closing}"), "");
    fails("").expect(sweep, 1, &["printing: closing"]);
    let mark = "night mark-known no-panic/refusal --link https://example.com --until 2099-01-31";
    expect_exit(
        &squall(project.0.path(), &Vec::from_iter(mark.split(' '))),
        0,
    );
    fails("").expect(sweep, 0, &["1 known failure"]);
    fails("echo ERROR a gap; ").expect(sweep, 1, &["printing: ERROR a gap"]);
}

#[test]
fn a_stored_pattern_with_colours_still_matches() {
    let project = Project::new(NEVER);
    let keys = r"events: { forbidden: '\x1b\[31mERROR(\x1b\[[0-9;]*m)? gap\r$' }";
    let project = project.with_script(r"printf '\033[31mERROR\033[0m gap\r\n'", keys);
    project.expect("run s.yaml", 1, &["`forbidden` occurred on n1"]);
}
