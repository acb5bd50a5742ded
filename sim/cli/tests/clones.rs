//! Tests that runs share their setup phase, and are the same as runs from scratch.

use crate::{
    empty_runs::Project,
    support::{binary, expect_exit, text},
};
use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
use squall_report::RunResult;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    mem::MaybeUninit,
    path::Path,
};

const LOAD: &str =
    "cluster: { nodes: 1 }\nworkloads: [register: { clients: 2, keys: 1, think: 100ms }]\n";
const HARMLESS: &str =
    "faults: [{ between: 400ms..700ms, pause: { target: n1, for: 50ms..200ms } }]\n";
const LOSSY: &str = "faults:\n- { at: 400ms, pause: { target: n1, for: 50ms } }\n\
    - { at: 990ms, kill: { target: n1, restart_after: 5ms } }\n";

/// Returns a project whose server needs 3 s to start, and whose setup reads the file `counted`.
fn project(faults: &str) -> Project {
    project_with_setup(faults, "")
}

/// A step of the setup that makes it dearer than a run.
const COSTLY: &str = ", { run: [dd, if=/dev/zero, of=/dev/null, bs=1, count=1100] }";

fn project_with_setup(faults: &str, step: &str) -> Project {
    let project = Project::new();
    fs::create_dir(project.path().join("shared")).unwrap();
    project.write("shared/counted", "");
    project.write("shared/data", "x");
    let dir = project.path().join("shared").display().to_string();
    project.system(&format!(
        "args: [slow]\nmounts: {{ /shared: '{dir}' }}\nsetup: [{{ run: [cp, /shared/counted, /shared/data, .] }}{step}]\n\
         checks: {{ synced: {{ run: [test, -s, data] }} }}"
    ));
    project.scenario(1, &[LOAD, faults]);
    project
}

#[track_caller]
fn opens(project: &Project, line: &str, clones: &str, code: i32) -> usize {
    opens_and_output(project.path(), line, clones, code).0
}

/// Runs a command, and returns how often it opened the file `shared/counted`, and its output.
/// The file must be empty, because Squall itself opens any other input to hash it.
#[track_caller]
pub(crate) fn opens_and_output(dir: &Path, line: &str, clones: &str, code: i32) -> (usize, String) {
    let watcher = inotify::init(CreateFlags::NONBLOCK | CreateFlags::CLOEXEC).unwrap();
    let file = dir.join("shared/counted");
    inotify::add_watch(&watcher, file, WatchFlags::OPEN | WatchFlags::CLOSE).unwrap();
    let mut command = crate::support::command(binary());
    let without_causes = line.strip_prefix("SQUALL_CAUSES=0 ");
    command.envs(without_causes.map(|_| ("SQUALL_CAUSES", "0")));
    command
        .args(without_causes.unwrap_or(line).split(' '))
        .arg("--system=system.yaml");
    let output = command
        .env("SQUALL_CLONES", clones)
        .current_dir(dir)
        .output()
        .unwrap();
    expect_exit(&output, code);
    assert!(!text(&output.stderr).contains("cloning"), "{output:?}");
    let mut buffer = [MaybeUninit::uninit(); 1024];
    let mut events = inotify::Reader::new(watcher, &mut buffer);
    let flags = std::iter::from_fn(|| events.next().ok().map(|event| event.events()));
    let opens = flags.filter(|flags| flags.contains(ReadFlags::OPEN));
    (opens.count(), text(&output.stdout))
}

fn records(project: &Project, reports: &str) -> BTreeMap<String, RunResult> {
    let files = crate::support::files_below(&project.path().join(reports));
    let file = files
        .iter()
        .find(|file| file.ends_with("records.jsonl"))
        .unwrap();
    let lines = fs::read_to_string(file).unwrap();
    let records = lines.lines().flat_map(serde_json::from_str::<RunResult>);
    records
        .map(|record| (record.seed.clone(), record))
        .collect()
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_sweep_sets_up_once_and_has_the_digests_of_runs_from_scratch() {
    let project = project(HARMLESS);
    let sweep = |name: &str, jobs: u32, clones: &str| {
        let line = format!("sweep s.yaml --count 6 --recheck 0% --jobs {jobs} --reports {name}");
        let opens = opens(&project, &line, clones, 0);
        (
            opens,
            Vec::from_iter(records(&project, name).into_values().map(|it| it.digest)),
        )
    };
    let ((all, expected), (few, digests)) = (sweep("scratch", 1, "0"), sweep("cloned", 1, "1"));
    assert_eq!((all, few), (6, 1));
    assert_eq!(BTreeSet::from_iter(&expected).len(), 6);
    assert_eq!(digests, expected);
    assert_eq!(sweep("parallel", 2, "1").1, expected);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_failure_is_saved_from_a_clone_as_it_would_be_from_scratch() {
    let faults =
        "faults: [{ at: 500ms, kill: { target: n1, power_loss: true, restart_after: 5ms } }]\n";
    let project = project_with_setup(faults, COSTLY);
    let [(boots, cloned), (_, scratch)] = [("a", "1"), ("b", "0")].map(|(reports, clones)| {
        let sweep = "SQUALL_CAUSES=0 sweep s.yaml --count 4 --recheck 0% --jobs 1 --reports";
        let boots = opens(&project, &format!("{sweep} {reports}"), clones, 1);
        let saved = records(&project, reports)
            .into_values()
            .find_map(|it| it.kept);
        (boots, project.path().join(saved.unwrap()))
    });
    assert_eq!(boots, 1);
    let names = |dir: &Path| {
        let files = crate::support::files_below(dir).into_iter();
        BTreeSet::from_iter(files.map(|it| it.strip_prefix(dir).unwrap().to_path_buf()))
    };
    assert_eq!(names(&cloned), names(&scratch));
    let read = |name: &str| [&cloned, &scratch].map(|dir| fs::read(dir.join(name)).unwrap());
    for name in ["calls.log.gz", "history.jsonl", "failure.json", "story.txt"] {
        let [first, second] = read(name);
        assert!(first == second, "{name} differs");
    }
    let [inputs, expected] = read("run.json")
        .map(|it| serde_json::from_slice::<serde_json::Value>(&it).unwrap()["inputs"].to_string());
    assert!(
        inputs == expected && inputs.contains("/shared/data"),
        "{inputs}"
    );
    let [messages, expected] = read("report.html").map(|it| text(&it).matches("PUT /").count());
    assert!(
        messages == expected && messages > 0,
        "{messages} and {expected}"
    );
    opens(&project, &format!("replay {}", cloned.display()), "1", 1);
}

#[test]
#[ignore = "slow; CI runs it"]
fn only_a_few_rechecks_repeat_a_costly_setup() {
    let sweep = "sweep s.yaml --count 8 --recheck 100% --jobs 1";
    let [cheap, costly] = ["", COSTLY].map(|step| {
        let (boots, output) =
            opens_and_output(project_with_setup(HARMLESS, step).path(), sweep, "1", 0);
        assert!(output.contains("8 rerun"), "{output}");
        boots
    });
    assert!(
        cheap == 9 && (2..5).contains(&costly),
        "{cheap} and {costly}"
    );
}

#[test]
fn a_regression_is_repeated_unless_it_has_passed_with_the_same_inputs() {
    let project = project("");
    let plan = project
        .expect("plan s.yaml --system system.yaml", 0, &[])
        .replace("name: s", "name: old");
    fs::create_dir_all(project.path().join("scenarios/regressions")).unwrap();
    let keep = |more: &str| {
        let text = format!("{plan}regression: {{ attempts: 1 }}\n{more}");
        project.write("scenarios/regressions/old.yaml", &text);
    };
    let is_repeated = |paths: &str, code| {
        let line =
            format!("sweep {paths} --count 1 --recheck 0% --cause-share 0% --system system.yaml");
        let output = crate::support::squall(project.path(), &Vec::from_iter(line.split(' ')));
        expect_exit(&output, code);
        let records = fs::read_to_string(project.path().join("reports/latest/records.jsonl"));
        let is_noted = text(&output.stderr).contains("1 regression was not repeated");
        assert_eq!(records.unwrap().contains("not repeated"), is_noted);
        !is_noted
    };
    keep("");
    assert!(is_repeated("s.yaml", 0));
    let start_ms = || {
        let times = records(&project, "reports/latest/").into_values();
        times.map(|it| it.made.unwrap().at).min()
    };
    let first_ms = start_ms();
    assert!(!is_repeated("s.yaml", 0));
    assert!(start_ms() > first_ms);
    assert!(is_repeated("scenarios/regressions", 0));
    // The check fails with an empty file, and a failure is never stored.
    project.write("shared/data", "");
    assert!(is_repeated("s.yaml", 1) && is_repeated("s.yaml", 1));
    project.write("shared/data", "x");
    keep("never: [write-acknowledged]\n");
    assert!(is_repeated("s.yaml", 1));
}

#[test]
fn the_files_of_the_setup_phase_survive_an_immediate_power_loss() {
    let project = project(
        "allow_early_faults: true\nfaults: [{ at: 0s, kill: { target: n1, power_loss: true, restart_after: 5ms } }]",
    );
    assert_eq!(opens(&project, "run s.yaml --seeds 0..8", "1", 0), 1);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_failure_is_confirmed_from_scratch_and_shrinks_in_clones() {
    let project = project(LOSSY);
    let sweep = "sweep s.yaml --count 20 --recheck 0% --jobs 1 --max-fail 1 --reports r";
    assert!(opens(&project, sweep, "1", 1) >= 2);
    let saved = records(&project, "r")
        .into_values()
        .find_map(|record| record.kept)
        .unwrap();
    assert!(project.path().join(&saved).join("calls.log.gz").exists());
    opens(&project, &format!("replay {saved}"), "1", 1);
    assert_eq!(
        opens(
            &project,
            &format!("shrink {saved} --jobs 1 --budget 20k-units"),
            "1",
            0
        ),
        2
    );
    // The search for the cause makes further setups, and `explain` has no flag that turns it off.
    let setups = opens(
        &project,
        &format!("SQUALL_CAUSES=0 explain {saved} --jobs 1 --budget 10k-units"),
        "1",
        0,
    );
    assert!(setups <= 3, "{setups}");
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_experiments_on_later_timings_share_the_start_of_their_run() {
    let project = project(&format!(
        "{LOSSY}- {{ at: 10ms, action: {{ name: look, target: n1 }} }}\n"
    ));
    let dir = project.path().join("shared").display().to_string();
    project.system(&format!(
        "mounts: {{ /shared: '{dir}' }}\nactions: {{ look: {{ run: [sh, -c, 'cat /shared/counted; dd if=/dev/zero of=/dev/null bs=1 count=1100'] }} }}"
    ));
    opens(&project, "run s.yaml", "0", 1);
    let line = "SQUALL_CAUSES=0 explain reports/latest/s/0 --jobs 1";
    let [(whole, expected), (shared, found)] = ["0", "1"].map(|clones| {
        _ = fs::remove_file(project.path().join("reports/latest/s/0/plan.samples.json"));
        let (opens, output) = opens_and_output(project.path(), line, clones, 0);
        (
            opens,
            Vec::from_iter(
                output
                    .lines()
                    .filter(|it| !it.contains("CPU-s"))
                    .map(String::from),
            ),
        )
    });
    assert_eq!(found, expected);
    assert!(shared < whole, "{shared} of {whole}: {found:#?}");
}
