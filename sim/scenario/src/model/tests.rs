//! Tests of alternative spellings, of the hints for invalid values, and of nodes that join during a
//! run.

mod profile;

use crate::{Diagnostic, Plan, plan, shrink::with_faults, testing::parse};

const BASE: &str = "\
format: 1
name: base
cluster: { nodes: 3..5, pre_vote: false, snapshot_every: 1000, \
  network: { latency: 1ms..5ms, loss: 1/200 } }
workloads:
  - notes: { rate: 10/s }
duration: 120s
faults:
  - { at: 0s, loss: { target: one-follower, rate: 50%, for: 8s } }
  - { at: 90s, bandwidth: { target: n1, limit: 1536KiB/s, for: 8s } }
  - { at: 2s, disk: { truncate: { target: n2, bytes: 4KiB } } }
  - { at: 3s, clock: { drift: { target: one, rate: -5000ppm..1%, for: 1s } } }
  - { at: 4s, clock: { jump: { target: one, by: -1s..2s } } }
  - { at: 5s, kill: { target: one } }
";

fn planned(source: &str, seed: u64) -> Plan {
    plan(
        &parse("x", source).unwrap_or_else(|errors| panic!("{errors}")),
        seed,
    )
}

fn edited(from: &str, to: &str) -> String {
    assert!(BASE.contains(from), "{from}");
    BASE.replacen(from, to, 1)
}

fn only_error(source: &str) -> Diagnostic {
    let errors = parse("x", source)
        .err()
        .unwrap_or_else(|| panic!("accepted:\n{source}"));
    assert_eq!(errors.all.len(), 1, "{errors}");
    errors.all[0].clone()
}

#[test]
fn equivalent_spellings_give_the_same_plan() {
    let expected = planned(BASE, 7).to_yaml_text();
    for (from, spellings) in [
        (
            "1/200",
            &[
                "0.5%",
                "0.5 %",
                "0.005",
                ".005",
                "5e-3",
                "0.005000000000000001",
                "'1 / 200'",
            ][..],
        ),
        ("50%", &["0.5", "50.0%", "\"50 %\""]),
        ("at: 0s", &["at: 0", "at: 0.0", "at: '0'"]),
        (
            "120s",
            &["2min", "2 minutes", "1m 60s", "120\u{a0}S", "120_000ms"],
        ),
        (
            "1ms..5ms",
            &["1ms .. 5ms", "1..5ms", "1ms-5ms", "1 ms to 5 ms"],
        ),
        ("3..5", &["3 .. 5", "3-5", "['3', 4, 5.0]"]),
        ("false", &["False", "FALSE", "no", "Off", "'false'"]),
        ("1000", &["1_000", "'1000'", "1e3", "1000.0"]),
        (
            "10/s",
            &["10 / s", "600/min", "10 ops/sec", "10/s, think: ~"],
        ),
        ("1536KiB/s", &["1.5 MB/s", "1.5MiB/sec"]),
        ("4KiB", &["4096", "4 kB", "4k"]),
        (
            "-5000ppm..1%",
            &["-0.5% .. +1 %", "\u{2212}5_000 PPM..10000ppm"],
        ),
        ("-1s..2s", &["-1 s .. +2 s"]),
        ("one-follower", &["One-Follower", "one_follower"]),
        ("n1", &["N1"]),
        (
            "kill: { target: one }",
            &[
                "id: ~, kill: { target: one, restart_after: null }",
                "kill: { <<: { target: all }, target: one }",
            ],
        ),
        (
            "name: base\n",
            &[
                "name:\tbase\nbugs:\nsometimes: ~\nclients:\nliveness: ~\nswarm: ~\nsystem: ~\n",
                "name:\u{a0}base\r\nx-unused: &a [1]\r",
            ],
        ),
        ("format: 1\n", &["\u{feff}---\nformat: '1'\n"]),
        (
            "duration: 120s\n",
            &["x-all: &all { duration: 2m }\n<<: *all\n"],
        ),
    ] {
        for to in spellings {
            assert_eq!(
                planned(&edited(from, to), 7).to_yaml_text(),
                expected,
                "{from} -> {to}"
            );
        }
    }
    let head = &BASE[..BASE.find("faults:").unwrap()];
    assert_eq!(
        planned(&format!("{head}faults:\n---\n"), 7).to_yaml_text(),
        planned(head, 7).to_yaml_text()
    );
    assert_eq!(
        planned(&edited("1/200", "0"), 7).to_yaml_text(),
        planned(&edited("1/200", "0%"), 7).to_yaml_text()
    );
}

#[test]
fn ambiguous_text_is_rejected_with_its_cause() {
    for (from, to, cause) in [
        ("50%", "50", "write `50%`"),
        ("50%", "'0,5'", "decimal point"),
        ("120s", "120", "`120s` or `120ms`"),
        ("120s", "2M", "minutes or months"),
        ("120s", "\u{201c}2m\u{201d}", "typographic quote"),
        ("120s", "2m\u{200b}", "U+200B"),
        ("1ms..5ms", "1ms...5ms", "two dots"),
        ("-1s..2s", "-1s...2s", "two dots"),
        ("1ms..5ms", "[1ms, 5ms]", "MIN..MAX"),
        ("1000", "1.000", "a thousands separator"),
        ("1000", "1,000", "a comma ends the value"),
        (
            "1000",
            "",
            "`snapshot_every` must be a whole number from 1 to 1000000, found no value",
        ),
        ("1536KiB/s", "12Mb/s", "bits or bytes"),
        ("10/s", "10", "`10/s`"),
        ("10/s", "1/min", "use `think`"),
        ("duration:", "Duration:", "case-sensitive"),
        ("pre_vote: false", "pre_vote:false", "a colon and a space"),
        ("duration: 120s", "duration:120s", "space after the colon"),
        ("  - notes", "\t- notes", "not tabs"),
        (
            "notes: { rate: 10/s }",
            "notes:\n    keys: 3",
            "indent it further",
        ),
        ("name: base", "name: base\ndefaults: &d {}", "`x-defaults`"),
        ("name: base", "name: *other", "define the anchor"),
        ("name: base", "name: base\nabout: Note: text", "quote text"),
        ("name: base", "name: caf\u{e9}", "ASCII letters"),
        ("50%", "1e-12", "the smallest probability"),
        (
            "kill: { target: one }",
            "kill: leader",
            "write `{ target: leader }`",
        ),
        ("one-follower", "'n1, n2'", "`[n1, n2]`"),
        ("one-follower", "follower", "did you mean `one-follower`?"),
        ("one-follower", "a-folower", "did you mean `one-follower`?"),
        ("one-follower", "folowers", "did you mean `followers`?"),
        ("one-follower", "client", "did you mean `c1`"),
        ("one-follower", "node2", "did you mean `n2`?"),
        ("one-follower", "2", "`{ nodes: 2 }`"),
    ] {
        let error = only_error(&edited(from, to));
        assert!(
            format!("{} {:?}", error.message, error.help).contains(cause),
            "{to}: {error:?}"
        );
    }
}

#[test]
fn errors_point_at_the_anchor_once_or_at_the_alias_that_causes_them() {
    let with =
        |rest: &str| format!("format: 1\nname: x\nworkloads: [notes: {{}}]\nduration: 5s\n{rest}");
    let faults = "faults:\n- { at: 1s, kill: *k }\n- { at: 2s, kill: { <<: *k } }\n";
    assert_eq!(
        only_error(&with(&format!("x-k: &k {{ target: leder }}\n{faults}"))).position(),
        (5, 19)
    );
    let error = only_error(&with(
        "x-t: &t 1s\ncluster: { heartbeat: 50ms, snapshot_every: *t }\n",
    ));
    assert_eq!(
        (
            error.position(),
            error.message.starts_with("`snapshot_every` must be")
        ),
        ((6, 45), true),
        "{error:?}"
    );
}

const STANDARD_KEYS: &str = "\
format: 1
name: x
cluster: { eager_elections: true }
workloads: [notes: {}]
duration: 10s
faults:
  - { at: 1s, disk: { full: { target: { nodes: 2 }, free_space: 1KiB, for: 1s..2s } } }
  - { at: 2s, disk: { io-error: { target: one, operations: [write], for: 1s } } }
swarm: { families: [network], extra_families: [clock] }
latency_bound: { within: 1s, duration: 3s }
";

fn original_keys() -> String {
    [
        ("eager_elections", "prompt_elections"),
        ("nodes", "fixed"),
        ("free_space", "leaves"),
        ("operations", "fails"),
        ("extra_families", "also"),
        ("latency_bound", "prompt"),
        ("duration: 3s", "lasts: 3s"),
    ]
    .into_iter()
    .fold(STANDARD_KEYS.to_string(), |text, (from, to)| {
        text.replace(from, to)
    })
}

#[test]
fn both_spellings_of_a_key_give_a_plan_with_the_current_one() {
    for seed in 0..4 {
        let text = planned(STANDARD_KEYS, seed).to_yaml_text();
        assert_eq!(text, planned(&original_keys(), seed).to_yaml_text());
        for key in [
            "eager_elections:",
            "free_space:",
            "operations:",
            "latency_bound:",
            "duration: 3s",
        ] {
            assert!(text.contains(key), "{key} is missing from:\n{text}");
        }
    }
}

#[test]
fn labels_keep_the_original_spellings() {
    let scenario = parse("x", STANDARD_KEYS).unwrap();
    assert_eq!(
        scenario.faults[0].fault.label(),
        "{6:target={5:fixed=#2},6:leaves=4:1KiB,3:for=6:1s..2s}"
    );
    assert!(scenario.to_yaml_text().contains("target: { nodes: 2 }"));
}

#[test]
fn rejects_both_spellings_in_one_mapping() {
    let error = only_error(&format!("{STANDARD_KEYS}prompt: {{ within: 1s }}\n"));
    assert_eq!(
        error.message,
        "a scenario cannot have both `latency_bound` and `prompt`"
    );
    assert_eq!(error.position(), (11, 1));
    let error = only_error(&STANDARD_KEYS.replace("nodes: 2", "fixed: 2, nodes: 2"));
    assert_eq!(
        error.message,
        "a target cannot have both `nodes` and `fixed`"
    );
}

#[test]
fn suggests_the_standard_spelling() {
    for typo in ["latency_bond", "promt"] {
        let error = only_error(&STANDARD_KEYS.replace("latency_bound", typo));
        assert_eq!(error.help.as_deref(), Some("did you mean `latency_bound`?"));
    }
    let help = only_error(&format!("{STANDARD_KEYS}zzz: 1\n"))
        .help
        .unwrap();
    assert!(
        help.contains("`sensitivity`") && !help.contains("bites"),
        "{help}"
    );
}

#[test]
fn sensitivity_overrides_a_key_in_either_spelling() {
    let checker = planned(STANDARD_KEYS, 0).service.checkers[0];
    for base in [STANDARD_KEYS.to_string(), original_keys()] {
        for change in [
            "sensitivity: { with: { cluster: { eager_elections: no }, prompt: { duration: 4s } }",
            "bites: { with: { cluster: { prompt_elections: no }, latency_bound: { lasts: 4s } }",
        ] {
            let source = format!("{base}{change}, violation: {checker} }}\n");
            let changed = parse("x", &source)
                .unwrap()
                .file
                .sensitivity_canary
                .unwrap();
            assert!(!changed.cluster.eager_elections);
            assert_eq!(changed.spec.latency_bound.unwrap().duration.as_secs(), 4);
        }
    }
}

#[test]
fn schema_deprecates_the_original_spelling_and_reference_lists_the_standard_one() {
    let schema = crate::schema(&crate::Vocabulary::default());
    assert_eq!(schema["properties"]["bites"]["deprecated"], true);
    assert_eq!(schema["properties"]["sensitivity"].get("deprecated"), None);
    assert_eq!(
        schema["dependencies"]["bites"]["not"]["required"][0],
        "sensitivity"
    );
    let (_, top_level) = &crate::parts()[0];
    let argument = top_level.iter().find(|key| key.name == "sensitivity");
    assert!(argument.unwrap().about.ends_with("formerly `bites`"));
}

fn growing(cluster: &str, faults: &[&str]) -> String {
    let faults: Vec<String> = faults
        .iter()
        .map(|fault| format!("{{ {fault} }}"))
        .collect();
    format!(
        "format: 1\nname: x\ncluster: {{ {cluster} }}\nworkloads: [notes: {{}}]\n\
         duration: 10s\nfaults: [{}]\n",
        faults.join(", ")
    )
}

const GROW: &str = "at: 1s, grow: { nodes: 2 }";
const ZONE: &str = "nodes: 3, network: { zones: { groups: [[n1], [n5]], between: 9ms } }";

#[test]
fn plans_that_refer_to_joining_nodes_can_be_read_back() {
    let phases = "phases: [{ duration: 2s, faults: [{ at: 1s, grow: {} }] }, \
         { duration: 2s, faults: [{ at: 0, kill: { target: n2 } }] }]";
    for source in [
        growing(
            "nodes: 1",
            &[
                GROW,
                "at: 4s, shrink: { target: n1 }",
                "at: 5s, partition: { groups: [[n2], [n3]], for: 1s }",
            ],
        ),
        growing(
            "nodes: [1, 2]",
            &[
                GROW,
                "at: 4s, kill: { target: minority }",
                "at: 5s, partition: { shape: bridge, for: 1s }",
            ],
        ),
        growing(
            "nodes: 3",
            &[
                "between: 1s..8s, replace: { target: one }",
                "between: 1s..8s, kill: { target: n4 }",
            ],
        ),
        growing(
            "nodes: 3",
            &[
                "every: 1s..4s, grow: {}",
                "at: 9s, rolling-restart: { order: [n5, n1] }",
            ],
        ),
        growing(
            "nodes: 3",
            &[
                "when: { event: leader-changed }, grow: {}",
                "at: 2s, kill: { target: n4 }",
            ],
        ),
        growing("nodes: 1", &[]).replace("duration: 10s", phases),
        growing(ZONE, &[GROW]),
        growing(ZONE, &[]) + "swarm: { pick: 1, kinds: [grow, pause] }\n",
    ] {
        for seed in 0..6 {
            let text = planned(&source, seed).to_yaml_text();
            assert_eq!(planned(&text, 0).to_yaml_text(), text);
        }
    }
}

#[test]
fn nodes_that_never_join_in_time_are_rejected() {
    for (source, message) in [
        (
            growing("nodes: 3", &[GROW, "at: 4s, kill: { target: n6 }"]),
            "the nodes may only go up to n5",
        ),
        (
            growing("nodes: 3", &[GROW, "at: 1200ms, kill: { target: n5 }"]),
            "n5 does not join before 1.5s",
        ),
        (
            growing("nodes: 1", &[GROW, "at: 500ms, shrink: { target: n1 }"]),
            "may have only 1 when it starts",
        ),
        (
            growing(
                "nodes: 2",
                &[
                    "at: 1s, replace: { target: n1 }",
                    "at: 4s, kill: { target: minority }",
                ],
            ),
            "needs 3 nodes",
        ),
        (
            growing(
                "nodes: 3",
                &["every: 1s..6s, grow: {}", "at: 9s, kill: { target: n5 }"],
            ),
            "the nodes may only go up to n4",
        ),
        (
            growing(ZONE, &["at: 1s, grow: {}"]),
            "n5 is in a zone, but the last node is n4",
        ),
    ] {
        let error = only_error(&source);
        assert!(error.message.contains(message), "{source}{error:?}");
    }
}

#[test]
fn random_targets_include_joining_nodes_only_if_the_initial_ones_are_too_few() {
    let named = |count: u32| {
        let source = growing(
            "nodes: 2",
            &[
                GROW,
                &format!("at: 4s, kill: {{ target: {{ fixed: {count} }} }}"),
            ],
        );
        planned(&source, 1).planned_faults()[1]
            .fault
            .named()
            .iter()
            .map(ToString::to_string)
            .collect::<Vec<_>>()
            .join(" ")
    };
    assert_eq!(
        (named(2), named(4)),
        ("n1 n2".to_string(), "n1 n2 n3 n4".to_string())
    );
}

#[test]
fn a_grow_can_be_removed_with_its_zone_but_not_from_under_a_fault() {
    let whole = planned(&growing(ZONE, &[GROW, "at: 4s, kill: { target: n5 }"]), 0);
    assert!(with_faults(&whole, |i| i == 1).is_none());
    let empty = with_faults(&whole, |_| false).unwrap().to_yaml_text();
    assert!(
        empty.contains("groups: [[n1]]") && parse("x", &empty).is_ok(),
        "{empty}"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn more_faults_than_a_plan_can_have_are_rejected() {
    let head = "format: 1\nname: x\ncluster: { nodes: 3 }\nworkloads: [notes: {}]\nduration: 2s";
    let faults = "  - { at: 1s, kill: { target: n1 } }\n".repeat(super::FAULTS_MAX + 1);
    let error = only_error(&format!("{head}\nfaults:\n{faults}"));
    assert!(error.message.contains("at most 10000"), "{error:?}");
}
