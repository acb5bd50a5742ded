//! Tests that what a run leaves out keeps its sweep from passing, until the user accepts it.

use super::{LOAD, PAUSE, SWEEP, correct_project, names_in_state, report};
use crate::empty_runs::Project;

/// Tries the features that its argument names, ignores their errors, and then serves or exits.
const TRIES_FEATURES: &str = r#"
#define main serve
#include "store.c"
#undef main
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#define IS(mode) !strcmp(argv[1], mode)
int main(int argc, char **argv) {
  int file = open("a", O_RDWR | O_CREAT, 0644);
  close(creat("b", 0644));
  if (IS("O_TMPFILE")) open(".", O_TMPFILE | O_WRONLY, 0644);
  if (IS("RENAME_EXCHANGE")) renameat2(AT_FDCWD, "a", AT_FDCWD, "b", RENAME_EXCHANGE);
  if (IS("FALLOC_FL_KEEP_SIZE")) fallocate(file, FALLOC_FL_KEEP_SIZE, 0, 1);
  if (IS("setxattr")) fsetxattr(file, "user.hash", "1", 1, 0);
  if (IS("scratch")) tmpfile();
  if (IS("probes")) {
    open("/tmp", O_TMPFILE | O_RDWR, 0644), open(".", O_TMPFILE | O_EXCL | O_RDWR, 0644);
    fallocate(memfd_create("heap", 0), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, 1);
    fsetxattr(file, "system.posix_acl_access", "1", 1, 0), fgetxattr(file, "user.hash", NULL, 0);
    syscall(SYS_io_uring_setup, 1, NULL);
  }
  return argc > 3 ? serve(3, argv + 1) : argc > 2;
}
"#;

fn feature_project() -> Project {
    let store = include_str!("store.c");
    Project::with_program(&TRIES_FEATURES.replace("#include \"store.c\"", store))
}

#[test]
fn a_refused_call_for_storing_data_is_open_until_it_is_accepted() {
    let project = feature_project();
    project.scenario(1, &[LOAD]);
    for feature in [
        "O_TMPFILE",
        "RENAME_EXCHANGE",
        "FALLOC_FL_KEEP_SIZE",
        "setxattr",
    ] {
        project.system(&format!("args: [{feature}, none, x]"));
        let advice = format!("`allow_untested: [refused/{feature}]` to the system file");
        // No further seed could help.
        project.expect(&format!("{SWEEP} --count 1"), 4, &["in 1 run:", &advice]);
    }
    project.expect("run s.yaml --system system.yaml", 4, &["refused/setxattr"]);
    project.system("args: [setxattr, none, x]\nallow_untested: [refused/setxattr]");
    project.expect(&format!("{SWEEP} --count 1"), 0, &["s: refused/setxattr"]);
}

#[test]
fn a_failure_names_the_refused_call() {
    let project = feature_project();
    project.system("args: [O_TMPFILE, stale, x]");
    project.scenario(1, &[LOAD]);
    let named = ["Squall does not provide O_TMPFILE"];
    project.expect("run s.yaml --system system.yaml --fail-fast", 1, &named);
    project.expect(&format!("{SWEEP} --count 1 --cause-share 0%"), 1, &named);
}

#[test]
fn harmless_probes_are_recorded_but_quiet() {
    let project = feature_project();
    project.system("args: [probes, none, x]");
    project.scenario(1, &[LOAD]);
    let out = project.expect(&format!("{SWEEP} --count 1"), 0, &["PASS"]);
    assert!(!out.contains("provide"), "{out}");
    let records =
        std::fs::read_to_string(project.path().join("reports/latest/records.jsonl")).unwrap();
    for call in ["O_TMPFILE", "fallocate", "fsetxattr", "io_uring_setup"] {
        assert!(records.contains(call), "{call}: {records}");
    }
}

#[test]
#[ignore = "tries crash points; CI runs it"]
fn a_test_does_not_pass_on_a_fallback() {
    let project = feature_project();
    for options in ["", " --check true"] {
        let test = format!("test --jobs 1 --count 1 --cause-share 0%{options}");
        let row = ["refused/O_TMPFILE", "does not provide O_TMPFILE"];
        project.expect(&format!("{test} -- ./register O_TMPFILE"), 4, &row);
    }
    let test = "test --jobs 1 --count 1 --cause-share 0% --check true";
    let accepted = format!("{test} --allow-untested refused/O_TMPFILE -- ./register O_TMPFILE");
    project.expect(&accepted, 0, &["PASS"]);
    // The scratch file of a library excuses no failure.
    let broken = "test --jobs 1 --count 1 --cause-share 0% -- ./register scratch fails";
    assert!(!project.expect(broken, 1, &["FAIL"]).contains("O_TMPFILE"));
    let failing = format!("{test} -- ./register RENAME_EXCHANGE fails");
    project.expect(&failing, 1, &["refused/RENAME_EXCHANGE"]);
}

#[test]
fn an_action_that_never_succeeds_is_open() {
    let project = correct_project();
    project.system(
        "args: [none, stored]\nactions: { good: { run: ['true'] }, bad: { run: ['false'] } }",
    );
    project.scenario(5, &[LOAD, "swarm: { kinds: [action] }"]);
    let report = report(&project, "--seeds 0..4", 4);
    assert_eq!(names_in_state(&report, "open"), ["action/bad"]);
    assert!(names_in_state(&report, "tested").contains(&"action/good".to_string()));
}

#[test]
#[ignore = "runs a shell many times; CI runs it"]
fn a_test_that_skips_itself_is_open() {
    let project = correct_project();
    let suite = r#"exec 3<>/dev/tcp/n1/80; printf 'GET /k HTTP/1.1\r\n\r\n' >&3; read -r <&3; printf '1..2\nok 1 - reads\nok 2 - heavy # SKIP\n'"#;
    project.write("suite.sh", suite);
    let system = "format: 1\nname: r\nbinary: ./register\nargs: [none, stored]\nports: { client: 80 }\n\
        commands: { test: { run: [bash, '{system_dir}/suite.sh'] } }\n";
    project.write("system.yaml", system);
    let load = "cluster: { nodes: 1 }\nworkloads: [commands: { clients: 1, think: 300ms }]\n";
    project.scenario(1, &[load, &format!("faults: [{PAUSE}]")]);
    let open = names_in_state(&report(&project, "--seeds 0..2", 4), "open");
    assert_eq!(open, ["skipped/test 2"]);
    for name in ["skipped", "skipped/test 2"] {
        project.write("system.yaml", &format!("{system}allow_untested: [{name}]"));
        let accepted = names_in_state(&report(&project, "--seeds 0..1", 0), "accepted");
        assert_eq!(accepted, ["skipped/test 2"]);
    }
}

#[test]
#[ignore = "keeps a regression; CI runs it"]
fn the_regressions_of_a_renamed_copy_of_the_system_file_are_open() {
    let project = correct_project();
    project.system("args: [stale, stored]");
    project.scenario(1, &[LOAD]);
    project.expect("run s.yaml --system system.yaml", 1, &[]);
    project.expect("keep --exact --system system.yaml --name stale", 0, &[]);
    let old = std::fs::read_to_string(project.path().join("system.yaml")).unwrap();
    project.write("old.yaml", &old);
    let renamed = old
        .replace("name: r", "name: renamed")
        .replace("stale", "none");
    project.write("system.yaml", &renamed);
    let sweep = format!("{SWEEP} --count 1");
    project.expect(&sweep, 4, &["`regressions/r` was not tested in 1 run"]);
    project.expect("merge reports/latest", 4, &["regressions/r"]);
    project.write(
        "system.yaml",
        &format!("{renamed}allow_untested: [regressions/r]"),
    );
    project.expect(&sweep, 0, &[]);

    // The regressions of another program belong to another sweep.
    project.write("system.yaml", &renamed);
    project.write("old.yaml", &old.replace("./register", "./other"));
    project.expect(&sweep, 0, &[]);
    let [old, renamed] = [old, renamed].map(|source| {
        let source = source.replace("binary: ./register", "binary: env");
        source.replace("args: [", "args: ['{system_dir}/register', ")
    });
    project.write("old.yaml", &old);
    project.write("system.yaml", &renamed);
    project.expect(&sweep, 0, &[]);
}

#[test]
#[ignore = "damages a node; CI runs it"]
fn a_check_that_every_run_omits_is_open_unless_the_scenario_leaves_nodes_down() {
    let project = correct_project();
    project.system("args: [none, stored]\nnodes: { a: { count: 1 }, b: { count: 1, clients: false, tolerates: 1 } }");
    let load = "workloads: [register: { clients: 1, keys: 1, think: 100ms }]\n";
    project.scenario(1, &[load, "faults: [{ at: 500ms, wipe: { target: n2 } }]"]);
    let open = names_in_state(&report(&project, "--seeds 0..2", 4), "open");
    assert_eq!(open, ["error-level-skipped"]);
    let down = "faults: [{ at: 500ms, kill: { target: n2 } }]\nliveness: { heal: quorum }";
    project.scenario(1, &[load, down]);
    report(&project, "--seeds 0..2", 0);
}

#[test]
fn a_system_file_accepts_only_its_own_gaps() {
    let project = correct_project();
    project.system("args: [none, stored]\nallow_untested: [faults]");
    project.scenario(1, &[LOAD]);
    project.expect("lint s.yaml --system system.yaml", 65, &[]);
}
