//! Places and stacks in Python, and clones of pytest.

use crate::support::{expect_exit, squall};
use std::fs;
use tempfile::{TempDir, tempdir};

const PYTHON: &str = "/usr/bin/python3";

const SUITE: &str = "import atexit, cases
atexit.register(print, 'handler ran')
def test_plain(): print('plain ran')
def test_tickets(): cases.tickets()
";

fn project() -> TempDir {
    let dir = tempdir().unwrap();
    fs::create_dir(dir.path().join("site")).unwrap();
    for (name, text) in [
        ("cases.py", include_str!("python/cases.py")),
        ("site/sitecustomize.py", "OWNER = 'user'"),
        ("test_suite.py", SUITE),
    ] {
        fs::write(dir.path().join(name), text).unwrap();
    }
    dir
}

#[track_caller]
fn expect(dir: &TempDir, command: &str, code: i32, texts: &[&str]) -> String {
    let args = Vec::from_iter(command.split_whitespace());
    let output = squall(dir.path(), &args);
    let all = expect_exit(&output, code) + &String::from_utf8_lossy(&output.stderr);
    for text in texts {
        assert!(all.contains(text), "no {text:?} in:\n{all}");
    }
    all
}

#[test]
#[ignore = "needs Python; CI runs it"]
fn a_deadlock_within_a_line_shows_python_frames() {
    let command = format!("test --jobs=1 --count=60 -- {PYTHON} cases.py transfer");
    expect(
        &project(),
        &command,
        1,
        &["move (data/cases.py:33)", "(data/cases.py:"],
    );
}

#[test]
#[ignore = "needs Python; CI runs it"]
fn correct_programs_do_not_notice_the_hook() {
    for (case, count) in [("unnoticed", 20), ("busy", 5)] {
        let command = format!(
            "test --jobs=1 --count={count} --env=PYTHONPATH=site -- {PYTHON} cases.py {case}"
        );
        expect(&project(), &command, 0, &["PASS"]);
    }
}

#[test]
#[ignore = "needs pytest; the slow stage `exhaustive` runs it"]
fn full_a_race_that_a_clone_of_pytest_finds_replays_from_scratch() {
    let (dir, command) = (
        project(),
        format!("test --jobs=1 --count=60 -- {PYTHON} -m pytest -s"),
    );
    let report = expect(&dir, &command, 1, &["test_tickets", "cases.py:23"]);
    assert!(
        !report.contains("plain ran") && !report.contains("clone"),
        "{report}"
    );
    let (_, rest) = report.split_once(" replay ").unwrap();
    let replay = format!("replay {}", rest.lines().next().unwrap());
    expect(&dir, &replay, 1, &["test_tickets", "handler ran"]);
}

#[test]
#[ignore = "needs Python; CI runs it"]
fn a_test_without_places_gets_no_advice_to_run_more_schedules() {
    let dir = project();
    let script = "import threading; t = threading.Thread(target=print); t.start(); t.join()";
    fs::write(dir.path().join("idle.py"), script).unwrap();
    let command = format!("test --jobs=1 --count=2 -- {PYTHON} idle.py");
    let report = expect(&dir, &command, 4, &["has no place"]);
    assert!(!report.contains("Raise"), "{report}");
}

#[test]
#[ignore = "needs pytest; the slow stage `exhaustive` runs it"]
fn full_clones_of_pytest_draw_other_numbers_unless_the_suite_has_seeded_them() {
    let (dir, command) = (
        project(),
        format!("test --jobs=1 --cause-share=0% -- {PYTHON} -m pytest"),
    );
    let test = "def test_draw(): assert random.random() < 0.7\n";
    for (start, code, text) in [("", 1, "test_draw"), ("random.seed(1)", 4, "20 schedules")] {
        let suite = format!("import random\n{start}\n{test}");
        fs::write(dir.path().join("test_suite.py"), suite).unwrap();
        expect(&dir, &command, code, &[text]);
    }
}

#[test]
#[ignore = "needs Debian's Python 3.11 or newer; CI runs it"]
fn a_service_in_a_virtual_environment_has_its_packages_and_not_those_of_the_system() {
    let dir = tempdir().unwrap();
    let mut venv = std::process::Command::new(PYTHON);
    venv.args(["-m", "venv", "--without-pip", "venv"]);
    expect_exit(&venv.current_dir(&dir).output().unwrap(), 0);
    let mut versions = fs::read_dir(dir.path().join("venv/lib")).unwrap();
    let packages = versions
        .next()
        .unwrap()
        .unwrap()
        .path()
        .join("site-packages");
    fs::write(packages.join("a.pth"), "import sys; sys.hooked = True\n").unwrap();
    for (name, text) in [
        (
            "app.py",
            "import sys, time\nassert sys.hooked and 'dist-packages' not in str(sys.path)\n\
             print('ready')\ntime.sleep(1000)\n",
        ),
        (
            "system.yaml",
            "format: 1\nname: app\nbinary: venv/bin/python\nargs: ['{system_dir}/app.py']\n\
             ready: ready\nchecks: { alive: { run: ['true'] } }\n",
        ),
        (
            "x.yaml",
            "format: 1\nname: x\ncluster: { nodes: 1 }\nworkloads: []\nduration: 1s\n",
        ),
    ] {
        fs::write(dir.path().join(name), text).unwrap();
    }
    let args = ["run", "x.yaml", "--system", "system.yaml"];
    expect_exit(&squall(dir.path(), &args), 0);
}
