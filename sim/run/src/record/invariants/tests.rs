//! Tests of the rules of invariants.

use super::{InvariantRule::*, *};

/// A node, its boot, the text of `per`, and the parts of the value with spaces between them.
type Row<'a> = (u32, u32, &'a str, &'a str);

fn declared() -> Invariants {
    let mut all = Invariants::default();
    all.declare("rule", "no line matched".to_string());
    all
}

fn group<'a>(name: &'a str, text: &'a str) -> CapturedGroup<'a> {
    let shown = text.into();
    CapturedGroup { name, text, shown }
}

fn add(all: &mut Invariants, rule: InvariantRule, row: Row<'_>) -> Option<Incident> {
    let (node, boot, key, line) = (NodeId(row.0), row.1, row.2, row.3);
    let value = Vec::from_iter(line.split(' ').map(|it| group("term", it)));
    let values = CapturedValues {
        invariant: "rule",
        rule,
        value: &value,
        per: &[group("shard", key)],
        log: &value,
        line,
        has_lost_process: false,
    };
    let at = SimTime(1_000_000_000);
    all.note_boot("rule", node, boot);
    all.add(Source { at, node, boot }, values)
}

fn state(rule: InvariantRule, rows: &[Row<'_>]) -> InvariantState {
    let mut all = declared();
    rows.iter().for_each(|row| _ = add(&mut all, rule, *row));
    all.states()["rule"].clone()
}

fn is_untested(state: InvariantState, part: &str) -> bool {
    matches!(state, InvariantState::Untested(reason) if reason.contains(part))
}

#[test]
fn the_first_violation_is_that_of_a_comparison_of_all_pairs() {
    let contradicts = |rule, a: &Row<'_>, b: &Row<'_>| {
        let is_violation = match rule {
            Unique => a.0 != b.0 && a.3 == b.3,
            Agree => a.3 != b.3,
            NeverDecreases => (a.0, a.1) == (b.0, b.1) && b.3 < a.3,
            NeverDecreasesAcrossRestarts => a.0 == b.0 && b.3 < a.3,
        };
        a.2 == b.2 && is_violation
    };
    // Each of three reports has one of two nodes, two keys and three values, and may follow a restart.
    for code in 0..24usize.pow(3) {
        let (mut boots, mut rows) = ([1, 1], Vec::new());
        for digit in [code % 24, code / 24 % 24, code / 576] {
            boots[digit % 2] += (digit / 2 % 2) as u32;
            let (key, value) = (["a", "b"][digit / 4 % 2], ["1", "2", "3"][digit / 8]);
            rows.push((1 + digit as u32 % 2, boots[digit % 2], key, value));
        }
        for rule in [Unique, Agree, NeverDecreases, NeverDecreasesAcrossRestarts] {
            let is_first = |i: &usize| rows[..*i].iter().any(|a| contradicts(rule, a, &rows[*i]));
            let mut all = declared();
            let found = (0..3).filter(|i| add(&mut all, rule, rows[*i]).is_some());
            let expected = Vec::from_iter((0..3).find(is_first));
            assert_eq!(Vec::from_iter(found), expected, "{rule:?} {rows:?}");
        }
    }
}

#[test]
fn an_invariant_holds_only_if_its_values_could_have_violated_it() {
    assert!(is_untested(state(Unique, &[]), "no line matched"));
    let alone = state(Unique, &[(1, 1, "a", "1"), (1, 1, "a", "2")]);
    assert!(is_untested(alone, "only one node"));
    let (restarted, apart) = ([(1, 1, "a", "1"), (1, 2, "a", "1")], (2, 1, "b", "1"));
    let agreement = state(Agree, &[restarted[0], restarted[1], apart]);
    assert!(is_untested(agreement, "for the same `shard`"));
    assert!(is_untested(state(NeverDecreases, &restarted), "no process"));
    let held = [
        state(NeverDecreasesAcrossRestarts, &restarted),
        state(Agree, &[(1, 1, "b", "1"), apart]),
    ];
    assert_eq!(held, [InvariantState::Held, InvariantState::Held]);
}

/// Returns the invariant of three nodes after the rows `before` a fault and those `after` it. The node
/// `restarted` starts again at the end.
fn around_fault(
    rule: InvariantRule,
    [before, after]: [&[Row<'_>]; 2],
    restarted: Option<u32>,
) -> Invariants {
    let mut all = declared();
    (1..=3).for_each(|node| all.note_boot("rule", NodeId(node), 1));
    before.iter().for_each(|row| _ = add(&mut all, rule, *row));
    all.note_fault();
    after.iter().for_each(|row| _ = add(&mut all, rule, *row));
    if let Some(node) = restarted {
        all.note_boot("rule", NodeId(node), 9);
    }
    all
}

#[test]
fn only_values_that_follow_a_fault_and_their_nodes_last_restart_are_a_test() {
    let [n1, n2, n3] = [1, 2, 3].map(|node| (node, 1, "", "1"));
    let n2_again = (2, 2, "", "1");
    for (rule, rows) in [
        (Unique, &[n1][..]),
        (NeverDecreases, &[n1, n1]),
        (NeverDecreasesAcrossRestarts, &[n1, n1]),
        (Agree, &[n2, n1]),
    ] {
        let of = |rows, restarted| around_fault(rule, rows, restarted).states()["rule"].clone();
        let (last, earlier) = rows.split_last().unwrap();
        let across = [earlier, std::slice::from_ref(last)];
        assert!(is_untested(of([rows, &[]], None), "after a fault"));
        assert_eq!(of(across, None), InvariantState::Held, "{rule:?}");
        assert!(is_untested(of(across, Some(1)), "restart"), "{rule:?}");
    }
    let of = |rule, rows, restarted| around_fault(rule, rows, restarted).states()["rule"].clone();
    // A former leader rightly prints nothing, but a replica must show what it has recovered.
    let (only_n1, others) = ([n1], [n1, n3]);
    assert_eq!(of(Unique, [&[], &only_n1], Some(2)), InvariantState::Held);
    let only_n2 = [n2];
    assert!(is_untested(
        of(Agree, [&only_n2, &others], Some(2)),
        "restarted node"
    ));
    let [early, late] = [[n1, n2_again], [n2_again, n1]];
    for after in [&early, &late] {
        assert_eq!(of(Agree, [&only_n2, after], None), InvariantState::Held);
    }
}

#[test]
fn the_sources_are_those_of_the_violation_or_else_of_the_compared_values() {
    let sources = |rule, before: &[Row<'_>], after: &[Row<'_>]| {
        let all = around_fault(rule, [before, after], None).sources();
        Vec::from_iter(
            all["rule"]
                .iter()
                .map(|source| (source.node.0, source.stage)),
        )
    };
    let (before, expected) = ([(1, 1, "a", "1")], [(1, Stage::Start), (2, Stage::Restart)]);
    let after = [(3, 1, "b", "1"), (2, 2, "a", "1")];
    assert_eq!(sources(Unique, &before, &after), expected);
    assert_eq!(sources(Agree, &before, &after), expected);
    let within_boot = sources(NeverDecreasesAcrossRestarts, &[], &[after[1], after[1]]);
    assert_eq!(within_boot, [(2, Stage::Fault)]);
}

#[test]
fn values_are_ordered_as_numbers_with_the_first_group_most_significant() {
    for (low, high) in [
        ("9", "10"),
        ("-1", "0"),
        ("0xf", "0x10"),
        ("999999", "1e+06"),
        ("0.5", "1"),
        ("18446744073709551614", "18446744073709551615"),
        ("1 9", "2 0"),
    ] {
        let of = |a, b| state(NeverDecreases, &[(1, 1, "", a), (1, 1, "", b)]);
        assert_eq!(of(low, high), InvariantState::Held, "{low} {high}");
        assert_eq!(of(high, low), InvariantState::Violated, "{high} {low}");
    }
}

#[test]
fn a_value_that_cannot_be_checked_leaves_the_invariant_untested() {
    for text in ["ff", "1e5", "NaN", "-inf", ""] {
        let rows = [(1, 1, "", "1"), (1, 1, "", text), (1, 1, "", "2")];
        assert!(is_untested(state(NeverDecreases, &rows), "needs numbers"));
    }
    let mut all = declared();
    for term in 0..=INVARIANT_KEYS_MAX {
        add(&mut all, Unique, (1, 1, "", &term.to_string()));
    }
    assert!(is_untested(all.states()["rule"].clone(), "more than"));
    assert!(add(&mut all, Unique, (2, 1, "", "0")).is_some());
}

#[test]
fn a_node_that_has_lost_data_is_not_held_to_its_reports() {
    let (mut all, rule) = (declared(), NeverDecreasesAcrossRestarts);
    add(&mut all, rule, (1, 1, "", "5"));
    add(&mut all, rule, (2, 1, "", "5"));
    all.forget(NodeId(1));
    assert!(add(&mut all, rule, (1, 2, "", "0")).is_none());
    assert!(add(&mut all, rule, (2, 2, "", "0")).is_some());
}

#[test]
fn a_violation_quotes_both_lines_without_control_characters() {
    let mut all = declared();
    add(&mut all, Agree, (1, 1, "7", "a\u{1b}"));
    let incident = add(&mut all, Agree, (2, 1, "7", "b\r\nc")).unwrap();
    let at = SimTime(1_000_000_000);
    let message = "`rule`: it reported term b\\r\\nc for shard 7, but n1 reported term a\\u001b";
    assert_eq!(incident.message, format!("{message} at {at}"));
    let quotes = [format!("{at} n1| a\\u001b"), format!("{at} n2| b\\r\\nc")];
    assert_eq!(incident.output, quotes);
}

#[test]
fn after_a_restart_only_a_comparison_across_it_is_a_test() {
    let (mut all, rule) = (declared(), NeverDecreasesAcrossRestarts);
    all.note_boot("rule", NodeId(1), 1);
    all.note_boot("rule", NodeId(2), 1);
    add(&mut all, rule, (1, 1, "", "1"));
    add(&mut all, rule, (1, 1, "", "2"));
    all.forget(NodeId(2));
    all.note_boot("rule", NodeId(2), 2);
    assert_eq!(all.states()["rule"], InvariantState::Held);
    all.note_boot("rule", NodeId(1), 2);
    assert!(is_untested(all.states()["rule"].clone(), "after a restart"));
    add(&mut all, rule, (1, 2, "", "2"));
    assert_eq!(all.states()["rule"], InvariantState::Held);
}

#[test]
fn an_agreed_value_lasts_until_every_node_that_reported_it_has_lost_data() {
    for (wiped, is_violated) in [(&[1][..], true), (&[2], true), (&[1, 2], false)] {
        let mut all = declared();
        add(&mut all, Agree, (1, 1, "7", "good"));
        add(&mut all, Agree, (2, 1, "7", "good"));
        wiped.iter().for_each(|node| all.forget(NodeId(*node)));
        let incident = add(&mut all, Agree, (wiped[0], 2, "7", "bad"));
        assert_eq!(incident.is_some(), is_violated, "{wiped:?}");
    }
}

/// Reports `groups` for a rule that compares the first of them for each of those that `per` names.
fn capture(all: &mut Invariants, at: u64, groups: &[(&str, &str)], per: &[&str]) {
    let groups = Vec::from_iter(groups.iter().map(|(name, text)| group(name, text)));
    let per = Vec::from_iter(groups.iter().filter(|it| per.contains(&it.name)).cloned());
    let values = CapturedValues {
        invariant: "rule",
        rule: NeverDecreases,
        value: &groups[..1],
        per: &per,
        log: &groups,
        line: "",
        has_lost_process: false,
    };
    let (at, node, boot) = (SimTime(at), NodeId(1), 1);
    all.note_boot("rule", node, boot);
    all.add(Source { at, node, boot }, values);
}

#[test]
fn the_names_of_groups_give_a_reading_its_meaning() {
    let read = |groups: &[(&str, &str)], per: &[&str]| {
        let mut all = declared();
        capture(&mut all, 5, groups, per);
        // A repetition adds nothing.
        capture(&mut all, 6, groups, per);
        let text = serde_json::to_string(&all.take_readings()).unwrap();
        text.replace(r#""at_ns":5,"node":1,"#, "").replace('"', "")
    };
    let both = [("term", "3"), ("index", "0x10")];
    assert_eq!(read(&both, &[]), "[{term:3,index:16,is_last:true}]");
    assert_eq!(read(&both, &["index"]), "[{index:16,entry_term:3}]");
    let sharded = [("commit", "1.2e+06"), ("shard", "b")];
    assert_eq!(read(&sharded, &["shard"]), "[{log:shard b,commit:1200000}]");
    for text in ["-1", "0.5", "x", "18446744073709551615"] {
        assert_eq!(read(&[("index", text)], &[]), "[]");
    }
}

#[test]
fn many_readings_are_thinned_out_except_for_the_violation_and_the_latest() {
    let mut all = declared();
    for at in 1..=21_000 {
        let index = if at == 7 { 0 } else { at };
        capture(&mut all, at, &[("index", &index.to_string())], &[]);
    }
    let times = Vec::from_iter(all.take_readings().iter().map(|it| it.at.0));
    assert!(times.len() <= 10_000 && times.is_sorted() && times.contains(&7));
    assert!(times.ends_with(&Vec::from_iter(17_000..=21_000)));
}
