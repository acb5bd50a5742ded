//! Tests that the saved runs of 0c36d01e are read whole and replay with their results. Between them
//! they have steps, a pair, a cut, and the faults `promote`, `send`, `message`, `preempt` and `action`.

use super::{
    SEVENTH, documents, json, read, stdout, stored,
    whole::{assert_history_is_read_whole, yaml},
};
use serde_json::Value;

struct SavedRun {
    dir: &'static str,
    /// The system file, unless the run is of the built-in cluster.
    system: Option<&'static str>,
    exit_code: i32,
    /// The number of notices in its history.
    notices: usize,
    /// The number of faults of each kind that took effect, as YAML.
    faults: &'static str,
}

const RUNS: [SavedRun; 5] = [
    SavedRun {
        dir: "kept-run-steps",
        system: None,
        exit_code: 0,
        notices: 4,
        faults: "{ grow: 1, promote: 1, send: 2, message-delay: 1 }",
    },
    SavedRun {
        dir: "kept-run-threads",
        system: Some("till.yaml"),
        exit_code: 1,
        notices: 7,
        faults: "{ preempt: 1, action: 1, send: 1, message-delay: 1 }",
    },
    SavedRun {
        dir: "kept-run-exit",
        system: Some("till.yaml"),
        exit_code: 1,
        notices: 1,
        faults: "{}",
    },
    SavedRun {
        dir: "kept-run-till-pair",
        system: Some("tiers.yaml"),
        exit_code: 1,
        notices: 2,
        faults: "{}",
    },
    SavedRun {
        dir: "kept-run-till-cut",
        system: Some("tiers.yaml"),
        exit_code: 0,
        notices: 2,
        faults: "{}",
    },
];

impl SavedRun {
    fn system_option(&self) -> String {
        self.system
            .map(|file| format!("--system {file}"))
            .unwrap_or_default()
    }
}

/// The parts that a plan with steps leaves implied, or writes more briefly.
const SHORTER: [(&str, &str); 4] = [
    ("duration: 31s\n", ""),
    ("ends_with_steps: true\n", ""),
    ("for: 3600s, ", ""),
    ("end: [late-1]", "end: late-1"),
];

#[test]
fn plans_and_histories_are_read_whole() {
    let dir = stored(SEVENTH);
    for run in &RUNS {
        let plan = format!("{}/plan.yaml", run.dir);
        let written = stdout(&dir, &format!("plan {plan} {}", run.system_option()), 0);
        let mut saved = read(&dir, &plan);
        if saved.contains("\nsteps:") {
            for (long, short) in SHORTER {
                saved = saved.replace(long, short);
            }
        }
        assert_eq!(yaml(&written), yaml(&saved), "{plan}");

        let pack = if run.system.is_some() {
            "generic"
        } else {
            "etcd"
        };
        assert_history_is_read_whole(&dir, run.dir, pack, run.notices);
    }
}

#[test]
#[ignore = "replays five runs"]
fn saved_runs_replay_with_their_results() {
    let dir = stored(SEVENTH);
    for run in &RUNS {
        let file = |name: &str| -> Value {
            documents(&read(&dir, &format!("{}/{name}", run.dir))).remove(0)
        };
        let replay = format!("replay {} {}", run.dir, run.system_option());
        let replayed = json(
            &dir,
            &format!("{replay} --history new.jsonl"),
            run.exit_code,
        );
        assert_eq!(replayed["faults"], yaml(run.faults), "{replay}");
        assert_eq!(
            replayed["fingerprint"],
            file("verdict.json")["fingerprint"],
            "{replay}"
        );
        assert!(replayed["digest"].is_string(), "{replay}");
        let resent = |history: &str| {
            let mut entries = documents(&read(&dir, history)).into_iter();
            let notice = |entry: Value| entry["what"]["notice"].get("resent").cloned();
            entries.find_map(notice)
        };
        let saved = resent(&format!("{}/history.jsonl", run.dir));
        assert_eq!(resent("new.jsonl"), saved, "{replay}");
        // A digest is promised only for one build.
        let again = json(&dir, &replay, run.exit_code);
        assert_eq!(again["digest"], replayed["digest"], "{replay}");
    }
}
