//! Valid and invalid example histories for each built-in model, and randomized tests of the
//! searches.

mod differential;

use squall_history::stream;
use squall_linear::{
    HistoryVerdict, InitialState, MODELS, NamedModel, Options, Value, formats, fuzz,
};

fn model(name: &str) -> &'static NamedModel {
    MODELS.iter().find(|m| m.name == name).unwrap()
}

/// Converts rows of the form `PROCESS KIND [INPUT] [-> OUTPUT] | INVOKED RETURNED` to a JSON
/// history. A return of `..` means that the outcome is unknown.
///
/// Examples: `1 write 3 | 0 1`, `1 cas [1 2] -> false | 5 6`, `2 write 4 | 7 ..`
fn table(rows: &[&str]) -> String {
    let mut events: Vec<(usize, String)> = Vec::new();
    for row in rows {
        let (call, span) = row.split_once(" | ").unwrap_or_else(|| panic!("{row}"));
        let (request, output) = call
            .split_once(" -> ")
            .map_or((call, None), |(a, o)| (a, Some(o)));
        let mut words = request.splitn(3, ' ');
        let (process, kind, input) = (
            words.next().unwrap(),
            words.next().unwrap(),
            words.next().unwrap_or("null"),
        );
        let (from, to) = span.split_once(' ').unwrap();
        let output = output.or((kind == "txn").then_some(input));
        let output = output.map_or(String::new(), |o| {
            format!(",\"output\":{}", o.replace(' ', ","))
        });
        let input = input.replace(' ', ",");
        events.push((
            from.parse().unwrap(),
            format!(
                "{{\"process\":{process},\"type\":\"invoke\",\
                 \"kind\":\"{kind}\",\"input\":{input}}}"
            ),
        ));
        if to != ".." {
            events.push((
                to.parse().unwrap(),
                format!("{{\"process\":{process},\"type\":\"ok\"{output}}}"),
            ));
        }
    }
    events.sort();
    events.into_iter().map(|(_, line)| line + "\n").collect()
}

fn check(name: &str, cases: &[(&str, bool, &[&str])]) {
    for (case, legal, rows) in cases {
        let (_, history) = formats::read(&table(rows), Default::default())
            .unwrap_or_else(|e| panic!("{name}, {case}: {e}"));
        let initial = if name == "semaphore" {
            InitialState::Value(Value::Int(2))
        } else {
            InitialState::Default
        };
        let mut options = Options {
            order: true,
            initial,
            ..Options::default()
        };
        let result = (model(name).judge)(&history, &mut options)
            .unwrap_or_else(|e| panic!("{name}, {case}: {e}"));
        match result.verdict {
            HistoryVerdict::Linearizable(_) => {
                assert!(*legal, "{name}, {case}: an invalid history was accepted")
            }
            HistoryVerdict::Not(why) => {
                assert!(!*legal, "{name}, {case}: {why:#?}");
                assert!(
                    !why.minimal.is_empty() && !why.why.is_empty(),
                    "{name}, {case}: {why:#?}"
                );
            }
            HistoryVerdict::Anomalies(all) => assert!(!legal, "{name}, {case}: {all:?}"),
            HistoryVerdict::Unknown(why) => panic!("{name}, {case}: {why}"),
        }
    }
    assert!(
        cases.iter().filter(|c| c.1).count() >= 3 && cases.iter().filter(|c| !c.1).count() >= 3,
        "{name}: expected at least 3 valid and 3 invalid cases"
    );
}

#[test]
fn register() {
    for name in ["register", "cas-register"] {
        check(
            name,
            &[
                ("initially nil", true, &["1 read -> null | 0 1"]),
                (
                    "a read of an unwritten value",
                    false,
                    &["1 read -> 7 | 0 1"],
                ),
                (
                    "a write is read",
                    true,
                    &["1 write 1 | 0 1", "2 read -> 1 | 2 3"],
                ),
                (
                    "a stale read",
                    false,
                    &["1 write 1 | 0 1", "1 write 2 | 2 3", "2 read -> 1 | 4 5"],
                ),
                (
                    "old value during a write",
                    true,
                    &["1 write 1 | 0 1", "1 write 2 | 2 5", "2 read -> 1 | 3 4"],
                ),
                (
                    "a visible write disappears",
                    false,
                    &[
                        "1 write 1 | 0 9",
                        "2 read -> 1 | 1 2",
                        "2 read -> null | 3 4",
                    ],
                ),
                (
                    "an indeterminate write takes effect late",
                    true,
                    &[
                        "1 write 1 | 0 ..",
                        "2 read -> null | 1 2",
                        "2 read -> 1 | 3 4",
                    ],
                ),
                (
                    "an indeterminate write takes effect twice",
                    false,
                    &[
                        "1 write 1 | 0 ..",
                        "2 write 2 | 1 2",
                        "3 read -> 1 | 3 4",
                        "2 write 2 | 5 6",
                        "3 read -> 1 | 7 8",
                    ],
                ),
                (
                    "two swaps from the same value succeed",
                    false,
                    &[
                        "1 write 1 | 0 1",
                        "2 cas [1 2] -> true | 2 5",
                        "3 cas [1 3] -> true | 3 6",
                    ],
                ),
                (
                    "a swap fails on a mismatch",
                    true,
                    &["1 write 1 | 0 1", "2 cas [2 3] -> false | 2 3"],
                ),
                (
                    "a swap fails despite a match",
                    false,
                    &["1 write 1 | 0 1", "2 cas [1 3] -> false | 2 3"],
                ),
                (
                    "concurrent writes are overwritten unobserved",
                    true,
                    &[
                        "1 write 1 | 0 9",
                        "2 write 2 | 1 10",
                        "3 write 3 | 2 11",
                        "4 read -> 3 | 12 13",
                    ],
                ),
                (
                    "concurrent writes are read in both orders",
                    false,
                    &[
                        "1 write 1 | 0 9",
                        "2 write 2 | 1 10",
                        "3 read -> 1 | 2 3",
                        "3 read -> 2 | 4 5",
                        "3 read -> 1 | 6 7",
                    ],
                ),
            ],
        );
    }
}

#[test]
fn multi_register() {
    check(
        "multi-register",
        &[
            (
                "both writes are visible",
                true,
                &[
                    "1 txn [[\"w\" \"x\" 1] [\"w\" \"y\" 1]] | 0 5",
                    "2 txn [[\"r\" \"x\" 1] [\"r\" \"y\" 1]] | 1 2",
                ],
            ),
            (
                "only one of two writes is visible",
                false,
                &[
                    "1 txn [[\"w\" \"x\" 1] [\"w\" \"y\" 1]] | 0 5",
                    "2 txn [[\"r\" \"x\" 1] [\"r\" \"y\" null]] | 1 2",
                ],
            ),
            (
                "a transaction reads its own write",
                true,
                &["1 txn [[\"w\" \"x\" 1] [\"r\" \"x\" 1]] | 0 5"],
            ),
            (
                "a transaction misses its own write",
                false,
                &["1 txn [[\"w\" \"x\" 1] [\"r\" \"x\" 2]] | 0 5"],
            ),
            (
                "two readers agree",
                true,
                &[
                    "1 txn [[\"w\" \"x\" 1]] | 0 9",
                    "2 txn [[\"r\" \"x\" null]] | 1 2",
                    "3 txn [[\"r\" \"x\" 1]] | 3 4",
                ],
            ),
            (
                "two readers disagree",
                false,
                &[
                    "1 txn [[\"w\" \"x\" 1]] | 0 9",
                    "2 txn [[\"r\" \"x\" 1]] | 1 2",
                    "3 txn [[\"r\" \"x\" null]] | 3 4",
                ],
            ),
        ],
    );
}

#[test]
fn append_kv() {
    check(
        "append-kv",
        &[
            ("initially empty", true, &["1 get -> \"\" | 0 1"]),
            (
                "in order",
                true,
                &[
                    "1 append \"a\" | 0 1",
                    "1 append \"b\" | 2 3",
                    "2 get -> \"ab\" | 4 5",
                ],
            ),
            (
                "in the other order",
                false,
                &[
                    "1 append \"a\" | 0 1",
                    "1 append \"b\" | 2 3",
                    "2 get -> \"ba\" | 4 5",
                ],
            ),
            (
                "concurrent appends in either order",
                true,
                &[
                    "1 append \"a\" | 0 3",
                    "3 append \"b\" | 1 2",
                    "2 get -> \"ba\" | 4 5",
                ],
            ),
            (
                "an update is lost",
                false,
                &[
                    "1 append \"a\" | 0 1",
                    "1 append \"b\" | 2 3",
                    "2 get -> \"b\" | 4 5",
                ],
            ),
            (
                "a put replaces the value",
                true,
                &[
                    "1 append \"a\" | 0 1",
                    "1 put \"c\" | 2 3",
                    "2 get -> \"c\" | 4 5",
                ],
            ),
            (
                "an append is applied twice",
                false,
                &["1 append \"a\" | 0 1", "2 get -> \"aa\" | 4 5"],
            ),
            (
                "an indeterminate update takes effect late",
                true,
                &[
                    "1 append \"a\" | 0 ..",
                    "2 get -> \"\" | 1 2",
                    "2 get -> \"a\" | 3 4",
                ],
            ),
        ],
    );
}

#[test]
fn set() {
    check(
        "set",
        &[
            ("initially empty", true, &["1 read -> [] | 0 1"]),
            (
                "any order",
                true,
                &["1 add 2 | 0 1", "1 add 1 | 2 3", "2 read -> [1 2] | 4 5"],
            ),
            (
                "an update is lost",
                false,
                &["1 add 2 | 0 1", "1 add 1 | 2 3", "2 read -> [1] | 4 5"],
            ),
            (
                "removed",
                true,
                &[
                    "1 add 2 | 0 1",
                    "1 remove 2 | 2 3",
                    "2 contains 2 -> false | 4 5",
                ],
            ),
            (
                "present after its removal",
                false,
                &[
                    "1 add 2 | 0 1",
                    "1 remove 2 | 2 3",
                    "2 contains 2 -> true | 4 5",
                ],
            ),
            (
                "a member disappears",
                false,
                &[
                    "1 add 2 | 0 9",
                    "2 contains 2 -> true | 1 2",
                    "2 contains 2 -> false | 3 4",
                ],
            ),
        ],
    );
}

#[test]
fn queue() {
    check(
        "queue",
        &[
            (
                "first in, first out",
                true,
                &[
                    "1 enqueue 1 | 0 1",
                    "1 enqueue 2 | 2 3",
                    "2 dequeue -> 1 | 4 5",
                    "2 dequeue -> 2 | 6 7",
                ],
            ),
            (
                "last in, first out",
                false,
                &[
                    "1 enqueue 1 | 0 1",
                    "1 enqueue 2 | 2 3",
                    "2 dequeue -> 2 | 4 5",
                ],
            ),
            (
                "concurrent insertions in either order",
                true,
                &[
                    "1 enqueue 1 | 0 3",
                    "3 enqueue 2 | 1 2",
                    "2 dequeue -> 2 | 4 5",
                ],
            ),
            (
                "a value is returned twice",
                false,
                &[
                    "1 enqueue 1 | 0 1",
                    "2 dequeue -> 1 | 2 3",
                    "3 dequeue -> 1 | 2 3",
                ],
            ),
            (
                "wrongly reported as empty",
                false,
                &["1 enqueue 1 | 0 1", "2 dequeue -> null | 2 3"],
            ),
            (
                "empty during an enqueue",
                true,
                &["1 enqueue 1 | 0 4", "2 dequeue -> null | 2 3"],
            ),
            (
                "an indeterminate dequeue takes the value",
                true,
                &[
                    "1 enqueue 1 | 0 1",
                    "2 dequeue | 2 ..",
                    "3 dequeue -> null | 4 5",
                ],
            ),
        ],
    );
}

#[test]
fn mutex() {
    check(
        "mutex",
        &[
            (
                "acquired and released",
                true,
                &["1 acquire | 0 1", "1 release | 2 3", "2 acquire | 4 5"],
            ),
            (
                "two holders",
                false,
                &["1 acquire | 0 1", "2 acquire | 2 3"],
            ),
            (
                "acquired during a release",
                true,
                &["1 acquire | 0 1", "1 release | 2 5", "2 acquire | 3 4"],
            ),
            (
                "released by another process",
                false,
                &["1 acquire | 0 1", "2 release | 2 3"],
            ),
            (
                "an indeterminate release",
                true,
                &["1 acquire | 0 1", "1 release | 2 ..", "2 acquire | 4 5"],
            ),
            ("released while free", false, &["1 release | 0 1"]),
        ],
    );
}

#[test]
fn unordered_queue_priority_queue_and_stack() {
    check(
        "unordered-queue",
        &[
            (
                "any order",
                true,
                &[
                    "1 enqueue 1 | 0 1",
                    "1 enqueue 2 | 2 3",
                    "2 dequeue -> 2 | 4 5",
                    "2 dequeue -> 1 | 6 7",
                ],
            ),
            (
                "a value that was never enqueued",
                false,
                &["1 enqueue 1 | 0 1", "2 dequeue -> 2 | 4 5"],
            ),
            (
                "a value is returned twice",
                false,
                &[
                    "1 enqueue 1 | 0 1",
                    "2 dequeue -> 1 | 2 3",
                    "3 dequeue -> 1 | 2 3",
                ],
            ),
            (
                "dequeued before its enqueue",
                false,
                &["2 dequeue -> 1 | 0 1", "1 enqueue 1 | 2 3"],
            ),
            (
                "empty during an enqueue",
                true,
                &["1 enqueue 1 | 0 4", "2 dequeue -> null | 2 3"],
            ),
            (
                "an indeterminate enqueue takes effect",
                true,
                &["1 enqueue 1 | 0 ..", "2 dequeue -> 1 | 2 3"],
            ),
            (
                "drained",
                true,
                &[
                    "1 enqueue 1 | 0 1",
                    "3 enqueue 2 | 0 1",
                    "2 drain -> [2 1] | 2 3",
                    "1 dequeue -> null | 4 5",
                ],
            ),
            (
                "a drain misses a value",
                false,
                &[
                    "1 enqueue 1 | 0 1",
                    "3 enqueue 2 | 0 1",
                    "2 drain -> [2] | 2 3",
                    "1 dequeue -> null | 4 5",
                ],
            ),
            (
                "an indeterminate drain takes the value",
                true,
                &[
                    "1 enqueue 1 | 0 1",
                    "2 drain | 2 ..",
                    "1 dequeue -> null | 4 5",
                ],
            ),
        ],
    );
    check(
        "priority-queue",
        &[
            (
                "the smallest first",
                true,
                &[
                    "1 enqueue 2 | 0 1",
                    "1 enqueue 1 | 2 3",
                    "2 dequeue -> 1 | 4 5",
                    "2 dequeue -> 2 | 6 7",
                ],
            ),
            (
                "not the smallest",
                false,
                &[
                    "1 enqueue 2 | 0 1",
                    "1 enqueue 1 | 2 3",
                    "2 dequeue -> 2 | 4 5",
                ],
            ),
            (
                "the smallest is enqueued concurrently",
                true,
                &[
                    "1 enqueue 2 | 0 1",
                    "1 enqueue 1 | 2 5",
                    "2 dequeue -> 2 | 3 4",
                ],
            ),
            (
                "a value is returned twice",
                false,
                &[
                    "1 enqueue 1 | 0 1",
                    "2 dequeue -> 1 | 2 3",
                    "3 dequeue -> 1 | 2 3",
                ],
            ),
            (
                "an indeterminate dequeue takes the value",
                true,
                &[
                    "1 enqueue 1 | 0 1",
                    "2 dequeue | 2 ..",
                    "3 dequeue -> null | 4 5",
                ],
            ),
            (
                "wrongly reported as empty",
                false,
                &["1 enqueue 1 | 0 1", "2 dequeue -> null | 2 3"],
            ),
        ],
    );
    check(
        "stack",
        &[
            (
                "last in, first out",
                true,
                &[
                    "1 push 1 | 0 1",
                    "1 push 2 | 2 3",
                    "2 pop -> 2 | 4 5",
                    "2 pop -> 1 | 6 7",
                ],
            ),
            (
                "first in, first out",
                false,
                &["1 push 1 | 0 1", "1 push 2 | 2 3", "2 pop -> 1 | 4 5"],
            ),
            (
                "concurrent insertions in either order",
                true,
                &["1 push 1 | 0 3", "3 push 2 | 1 2", "2 pop -> 1 | 4 5"],
            ),
            (
                "a value is returned twice",
                false,
                &["1 push 1 | 0 1", "2 pop -> 1 | 2 3", "3 pop -> 1 | 2 3"],
            ),
            (
                "an indeterminate pop takes the value",
                true,
                &[
                    "1 push 1 | 0 1",
                    "1 push 2 | 2 3",
                    "2 pop | 4 ..",
                    "3 pop -> 1 | 6 7",
                ],
            ),
            (
                "an indeterminate push takes effect",
                true,
                &[
                    "1 push 1 | 0 1",
                    "3 push 2 | 2 ..",
                    "2 pop -> 2 | 4 5",
                    "2 pop -> 1 | 6 7",
                ],
            ),
            (
                "wrongly reported as empty",
                false,
                &["1 push 1 | 0 1", "2 pop -> null | 2 3"],
            ),
        ],
    );
}

#[test]
fn counter_and_bank() {
    check(
        "counter",
        &[
            ("initially 0", true, &["1 read -> 0 | 0 1"]),
            (
                "a sum",
                true,
                &["1 add 2 | 0 1", "1 add 3 | 2 3", "2 read -> 5 | 4 5"],
            ),
            (
                "an update is lost",
                false,
                &["1 add 2 | 0 1", "1 add 3 | 2 3", "2 read -> 3 | 4 5"],
            ),
            (
                "above the sum",
                false,
                &["1 add 2 | 0 1", "2 read -> 3 | 4 5"],
            ),
            (
                "within bounds, but not a possible sum",
                false,
                &["1 add 2 | 0 9", "3 add 2 | 0 9", "2 read -> 3 | 4 5"],
            ),
            (
                "wrapped around",
                false,
                &[
                    "1 add 9223372036854775807 | 0 1",
                    "1 add 1 | 2 3",
                    "2 read -> -9223372036854775808 | 4 5",
                ],
            ),
            (
                "beyond 64 bits and back",
                true,
                &[
                    "1 add 9223372036854775807 | 0 1",
                    "1 add 1 | 2 3",
                    "1 add -2 | 4 5",
                    "2 read -> 9223372036854775806 | 6 7",
                ],
            ),
            (
                "an indeterminate update takes effect late",
                true,
                &["1 add 2 | 0 ..", "2 read -> 0 | 1 2", "2 read -> 2 | 3 4"],
            ),
        ],
    );
    let transfer = "1 transfer {\"from\":1,\"to\":2,\"amount\":3}";
    let moved = |span: &str| format!("{transfer} | {span}");
    check(
        "bank",
        &[
            (
                "the first read gives the initial balances",
                true,
                &["2 read -> {\"1\":5,\"2\":5} | 0 1"],
            ),
            (
                "a transfer is visible",
                true,
                &[
                    "2 read -> {\"1\":5,\"2\":5} | 0 1",
                    &moved("2 3"),
                    "2 read -> {\"1\":2,\"2\":8} | 4 5",
                ],
            ),
            (
                "a transfer is lost",
                false,
                &[
                    "2 read -> {\"1\":5,\"2\":5} | 0 1",
                    &moved("2 3"),
                    "2 read -> {\"1\":5,\"2\":5} | 4 5",
                ],
            ),
            (
                "money is lost",
                false,
                &[
                    "2 read -> {\"1\":5,\"2\":5} | 0 1",
                    &moved("2 3"),
                    "2 read -> {\"1\":2,\"2\":7} | 4 5",
                ],
            ),
            (
                "overdrawn",
                false,
                &[
                    "2 read -> {\"1\":2,\"2\":5} | 0 1",
                    &moved("2 3"),
                    "2 read -> {\"1\":-1,\"2\":8} | 4 5",
                ],
            ),
            (
                "a nil balance",
                false,
                &["2 read -> {\"1\":null,\"2\":5} | 0 1"],
            ),
            (
                "a transfer is applied twice",
                false,
                &[
                    "2 read -> {\"1\":5,\"2\":5} | 0 1",
                    &moved("2 .."),
                    "2 read -> {\"1\":-1,\"2\":11} | 4 5",
                ],
            ),
            (
                "an indeterminate update has no effect",
                true,
                &[
                    "2 read -> {\"1\":5,\"2\":5} | 0 1",
                    &moved("2 .."),
                    "2 read -> {\"1\":5,\"2\":5} | 4 5",
                ],
            ),
        ],
    );
}

#[test]
fn other_locks_and_semaphore() {
    check(
        "mutex-without-owners",
        &[
            (
                "acquired and released",
                true,
                &["1 acquire | 0 1", "1 release | 2 3", "2 acquire | 4 5"],
            ),
            (
                "released by another process",
                true,
                &["1 acquire | 0 1", "2 release | 2 3", "3 acquire | 4 5"],
            ),
            (
                "two holders",
                false,
                &["1 acquire | 0 1", "2 acquire | 2 3"],
            ),
            ("released while free", false, &["1 release | 0 1"]),
            (
                "an indeterminate release",
                true,
                &["1 acquire | 0 1", "1 release | 2 ..", "2 acquire | 4 5"],
            ),
            (
                "released twice",
                false,
                &["1 acquire | 0 1", "1 release | 2 3", "1 release | 4 5"],
            ),
        ],
    );
    check(
        "reentrant-mutex",
        &[
            (
                "reacquired by its holder",
                true,
                &[
                    "1 acquire | 0 1",
                    "1 acquire | 2 3",
                    "1 release | 4 5",
                    "1 release | 6 7",
                    "2 acquire | 8 9",
                ],
            ),
            (
                "acquired twice but released once",
                false,
                &[
                    "1 acquire | 0 1",
                    "1 acquire | 2 3",
                    "1 release | 4 5",
                    "2 acquire | 8 9",
                ],
            ),
            (
                "released by another process",
                false,
                &["1 acquire | 0 1", "2 release | 2 3"],
            ),
            (
                "two holders",
                false,
                &["1 acquire | 0 1", "2 acquire | 2 3"],
            ),
            (
                "an indeterminate release",
                true,
                &["1 acquire | 0 1", "1 release | 2 ..", "2 acquire | 4 5"],
            ),
            (
                "acquired during a release",
                true,
                &["1 acquire | 0 1", "1 release | 2 5", "2 acquire | 3 4"],
            ),
        ],
    );
    check(
        "fenced-mutex",
        &[
            (
                "tokens go up",
                true,
                &[
                    "1 acquire -> 3 | 0 1",
                    "1 release | 2 3",
                    "2 acquire -> 5 | 4 5",
                ],
            ),
            (
                "a token is reused",
                false,
                &[
                    "1 acquire -> 3 | 0 1",
                    "1 release | 2 3",
                    "2 acquire -> 3 | 4 5",
                ],
            ),
            (
                "tokens go down",
                false,
                &[
                    "1 acquire -> 3 | 0 1",
                    "1 release | 2 3",
                    "2 acquire -> 2 | 4 5",
                ],
            ),
            (
                "without a token",
                true,
                &[
                    "1 acquire -> 3 | 0 1",
                    "1 release | 2 3",
                    "2 acquire | 4 5",
                    "2 release | 6 7",
                    "1 acquire -> 4 | 8 9",
                ],
            ),
            (
                "two holders",
                false,
                &["1 acquire -> 3 | 0 1", "2 acquire -> 4 | 2 3"],
            ),
            (
                "an indeterminate release",
                true,
                &[
                    "1 acquire -> 1 | 0 1",
                    "1 release | 2 ..",
                    "2 acquire -> 2 | 4 5",
                ],
            ),
        ],
    );
    check(
        "semaphore",
        &[
            (
                "both permits are taken",
                true,
                &["1 acquire | 0 1", "2 acquire | 2 3", "3 acquire | 4 .."],
            ),
            (
                "three holders of two permits",
                false,
                &["1 acquire | 0 1", "2 acquire | 2 3", "3 acquire | 4 5"],
            ),
            (
                "released by another process",
                true,
                &[
                    "1 acquire | 0 1",
                    "2 acquire | 2 3",
                    "3 release | 4 5",
                    "3 acquire | 6 7",
                ],
            ),
            ("released while all are free", false, &["1 release | 0 1"]),
            (
                "an indeterminate release",
                true,
                &[
                    "1 acquire | 0 1",
                    "2 acquire | 2 3",
                    "1 release | 4 ..",
                    "3 acquire | 6 7",
                ],
            ),
            (
                "released twice",
                false,
                &["1 acquire | 0 1", "1 release | 2 3", "1 release | 4 5"],
            ),
        ],
    );
}

#[test]
fn set_full() {
    check(
        "set-full",
        &[
            (
                "an element is read",
                true,
                &["1 add 1 | 0 1", "2 read -> [1] | 2 3"],
            ),
            (
                "an element appears late",
                true,
                &["1 add 1 | 0 1", "2 read -> [] | 2 3", "2 read -> [1] | 4 5"],
            ),
            (
                "an element never appears",
                false,
                &["1 add 1 | 0 1", "2 read -> [] | 2 3", "2 read -> [] | 4 5"],
            ),
            (
                "an element disappears",
                false,
                &["1 add 1 | 0 1", "2 read -> [1] | 2 3", "2 read -> [] | 4 5"],
            ),
            (
                "an indeterminate add is read and then lost",
                false,
                &[
                    "1 add 1 | 0 ..",
                    "2 read -> [1] | 2 3",
                    "2 read -> [] | 4 5",
                ],
            ),
            (
                "an indeterminate update has no effect",
                true,
                &["1 add 1 | 0 ..", "3 add 2 | 0 1", "2 read -> [2] | 2 3"],
            ),
            (
                "the last read to be invoked lacks it",
                false,
                &["1 add 1 | 0 1", "2 read -> [1] | 2 5", "3 read -> [] | 3 4"],
            ),
            (
                "the last read to be invoked has it",
                true,
                &["1 add 1 | 0 1", "2 read -> [] | 2 5", "3 read -> [1] | 3 4"],
            ),
            (
                "read while it is added",
                true,
                &["1 add 1 | 0 3", "2 read -> [1] | 1 2"],
            ),
            (
                "listed twice",
                false,
                &["1 add 1 | 0 1", "2 read -> [1 1] | 2 3"],
            ),
        ],
    );
}

#[test]
fn set_full_is_unknown_without_a_confirming_read() {
    for rows in [
        &["1 add 1 | 0 1"][..],
        &["1 add 1 | 0 ..", "2 read -> [] | 2 3"],
        &["1 add 1 | 0 3", "2 read -> [] | 1 2"],
    ] {
        let (_, history) = formats::read(&table(rows), Default::default()).unwrap();
        let result = (model("set-full").judge)(&history, &mut Options::default()).unwrap();
        assert!(
            matches!(&result.verdict, HistoryVerdict::Unknown(why)
                if why.contains("no final read")),
            "{rows:?}: {result:?}"
        );
    }
}

#[test]
fn no_model_passes_without_an_observation() {
    for model in MODELS {
        let rows: &[&str] = match model.name {
            "register" | "cas-register" => &["1 write 1 | 0 1", "2 cas [1 2] | 2 .."],
            "multi-register" | "rw-register" => &[r#"1 txn [["w" "x" 1]] | 0 1"#],
            "list-append" => &[r#"1 txn [["append" "x" 1]] | 0 1"#],
            "append-kv" => &[r#"1 append "a" | 0 1"#, "2 get | 2 .."],
            "set" | "set-full" | "counter" => &["1 add 1 | 0 1", "2 read | 2 .."],
            "queue" | "unordered-queue" | "priority-queue" => {
                &["1 enqueue 1 | 0 1", "2 dequeue | 2 .."]
            }
            "stack" => &["1 push 1 | 0 1", "2 pop | 2 .."],
            "bank" => &[r#"1 transfer {"from":1,"to":2,"amount":3} | 0 1"#],
            "semaphore" => &["1 acquire | 0 1", "2 acquire | 2 3"],
            _ => &["1 acquire | 0 1", "1 release | 2 3", "1 acquire | 4 5"],
        };
        let (_, history) = formats::read(&table(rows), Default::default()).unwrap();
        let mut options = Options::default();
        if model.name == "semaphore" {
            options.initial = InitialState::Value(Value::Int(2));
        }
        let verdict = (model.judge)(&history, &mut options).unwrap().verdict;
        assert!(
            matches!(&verdict, HistoryVerdict::Unknown(why) if why.contains(". Record ")),
            "{}: {verdict:?}",
            model.name
        );
    }
}

#[test]
fn decides_many_equivalent_concurrent_writes() {
    use squall_linear::{
        Call, CallId, Decision, Register, RegisterOp, RegisterResponse, decide, replay, unlimited,
    };
    let history = |writes: usize, reads: &[u64]| {
        let write = |n: usize| {
            (
                RegisterOp::Write(n as u64 % 2 + 1),
                RegisterResponse::Written,
                n,
                1_000,
            )
        };
        let read = |(n, seen): (usize, &u64)| {
            (
                RegisterOp::Read,
                RegisterResponse::Holds(*seen),
                100 + 2 * n,
                101 + 2 * n,
            )
        };
        let all = (0..writes)
            .map(write)
            .chain(reads.iter().enumerate().map(read))
            .enumerate();
        all.map(|(n, (input, output, invoked, returned))| Call {
            id: CallId(n as u64),
            input,
            output: Some(output),
            invoked,
            returned,
        })
        .collect::<Vec<_>>()
    };
    for (writes, reads, legal) in [
        (70, &[1, 2, 1, 2][..], true),
        (70, &[1, 2, 3], false),
        (12, &[1, 2, 1, 2, 1, 2, 1, 2, 1, 2, 1, 2], true),
        (12, &[1, 2, 1, 2, 1, 2, 1, 2, 1, 2, 1, 2, 1], false),
    ] {
        let calls = history(writes, reads);
        match decide(&Register(0), &calls, true, &mut unlimited) {
            Decision::Linearizable(order) => {
                assert!(
                    legal && replay(&Register(0), &calls, &order).is_ok(),
                    "{writes}, {reads:?}: {order:?}"
                )
            }
            found => assert!(
                !legal && matches!(found, Decision::Stuck(_)),
                "{writes}, {reads:?}: {found:?}"
            ),
        }
    }
}

/// Checks that the search does not restart merely because the history is long, which would take
/// superlinear time.
#[test]
fn a_long_easy_history_is_searched_once() {
    let calls = (0..34_000).map(|n| squall_linear::RawCall {
        id: squall_linear::CallId(n as u64 + 1),
        process: Value::Int(0),
        kind: "cas".into(),
        key: None,
        input: Value::list([Value::Int(n % 2), Value::Int(1 - n % 2)]),
        end: squall_linear::RawOutcome::Ok(None),
        invoked: 2 * n as usize,
        returned: 2 * n as usize + 1,
        times: (0, 0),
    });
    let history = squall_linear::RawHistory {
        calls: calls.collect(),
        remarks: vec![],
    };
    let mut events = vec![];
    let watchdog = |progress: squall_linear::Progress| {
        events.push(progress.events);
        true
    };
    let mut options = Options {
        initial: InitialState::Value(Value::Int(0)),
        ..Options::with_callbacks(watchdog, |_| true, |_| {})
    };
    let verdict = (model("register").judge)(&history, &mut options)
        .unwrap()
        .verdict;
    drop(options);
    assert!(
        matches!(verdict, HistoryVerdict::Linearizable(_)),
        "{verdict:?}"
    );
    assert!(
        events.is_sorted() && events.last() > Some(&66_000),
        "{events:?}"
    );
}

/// The slow CI stage `cluster` runs many more rounds, in the benchmark `checker`.
#[test]
fn all_searches_agree_on_random_histories() {
    let histories: u32 = 250;
    let round = |seed: u64| {
        let mut rng = stream(seed, "linear");
        fuzz::round(&mut |n| rng.below(n)).unwrap_or_else(|why| panic!("seed {seed}: {why}"))
    };
    let (mut legal, mut illegal, mut smaller) = (0, 0, 0);
    for round in on_all_cores(histories.into(), round) {
        legal += u32::from(round.legal);
        illegal += u32::from(!round.legal);
        smaller += u32::from(!round.legal && round.minimal < round.calls);
    }
    assert!(
        legal > histories / 4 && illegal > histories * 3 / 20 && smaller > histories * 3 / 40,
        "legal {legal}, illegal {illegal}, smaller {smaller}: too one-sided"
    );
}

/// Calls `round` with each seed below `seeds`, on all cores.
fn on_all_cores<T: Send>(seeds: u64, round: impl Fn(u64) -> T + Copy + Send) -> Vec<T> {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        let share = |core: usize| {
            scope.spawn(move || {
                (core as u64..seeds)
                    .step_by(cores)
                    .map(round)
                    .collect::<Vec<T>>()
            })
        };
        let workers: Vec<_> = (0..cores).map(share).collect();
        workers
            .into_iter()
            .flat_map(|worker| worker.join().unwrap())
            .collect()
    })
}

/// The steps of a transaction, as `(is_write, key, value)`.
type Steps = Vec<(bool, usize, u64)>;

/// Generates an EDN history of ten clients that use five registers and five values. Transactions
/// have up to three steps, and about 1 % have an unknown outcome. With `corrupt`, one read late in
/// the history returns a different value.
fn few_values_history(seed: u64, transactions: usize, corrupt: bool) -> String {
    let mut rng = stream(seed, "few-values");
    let mut registers = [0; 5];
    let (mut events, mut reads) = (vec![], vec![]);
    // Each client's open transaction, and whether it has taken effect.
    let mut open: Vec<Option<(Steps, bool)>> = vec![None; 10];
    let mut process: Vec<usize> = (0..10).collect();
    let (mut begun, mut last) = (0, 10);
    while begun < transactions || open.iter().any(Option::is_some) {
        let client = rng.below(10) as usize;
        let text = |steps: &[(bool, usize, u64)], completed: bool| {
            let value = |writes: bool, value: u64| {
                if writes || completed {
                    value.to_string()
                } else {
                    "nil".into()
                }
            };
            steps
                .iter()
                .map(|&(writes, key, v)| {
                    format!(
                        "[:{} {key} {}] ",
                        if writes { 'w' } else { 'r' },
                        value(writes, v)
                    )
                })
                .collect::<String>()
        };
        let event = |kind: &str, steps: String| {
            format!(
                "{{:process {}, :type :{kind}, :f :txn, :value [{steps}]}}\n",
                process[client]
            )
        };
        match open[client].take() {
            None if begun < transactions => {
                begun += 1;
                let steps: Steps = (0..=rng.below(3))
                    .map(|_| (rng.below(2) == 0, rng.below(5) as usize, 1 + rng.below(5)))
                    .collect();
                events.push(event("invoke", text(&steps, false)));
                open[client] = Some((steps, false));
            }
            None => {}
            Some((steps, true)) => {
                reads.extend(steps.iter().any(|step| !step.0).then_some(events.len()));
                events.push(event("ok", text(&steps, true)));
            }
            Some((mut steps, false)) => {
                let is_indeterminate = rng.below(100) == 0;
                if !is_indeterminate || rng.below(2) == 0 {
                    for (writes, key, value) in &mut steps {
                        if *writes {
                            registers[*key] = *value
                        } else {
                            *value = registers[*key]
                        }
                    }
                }
                if is_indeterminate {
                    events.push(event("info", text(&steps, false)));
                    (process[client], last) = (last, last + 1);
                } else {
                    open[client] = Some((steps, true));
                }
            }
        }
    }
    if corrupt {
        let at: usize = reads[reads.len() * 4 / 5];
        let (before, after) = events[at]
            .split_once("[:r ")
            .expect("the transaction has a read");
        let (seen, rest) = after
            .split_once(']')
            .expect("the read has a closing bracket");
        let (key, value) = seen.split_once(' ').expect("a key and a value");
        let another = value.parse::<u64>().expect("a number") % 5 + 1;
        events[at] = format!("{before}[:r {key} {another}]{rest}");
    }
    events.concat()
}

#[test]
fn indeterminate_writes_of_few_values_are_decided_within_budget() {
    check_few_values(4, 200);
}

#[test]
#[ignore = "tries many cases; the slow stage `exhaustive` runs it"]
fn full_indeterminate_writes_of_few_values_are_decided_within_budget() {
    check_few_values(12, 1_000);
}

fn check_few_values(seeds: u64, transactions: usize) {
    let is_valid = on_all_cores(seeds, |seed| {
        let corrupt = seed % 2 == 1;
        let (_, history) = formats::read(
            &few_values_history(seed, transactions, corrupt),
            Default::default(),
        )
        .unwrap();
        let mut polls = 0;
        let watchdog = |_| {
            polls += 1;
            polls < 4_000
        };
        let initial = InitialState::Value(Value::Int(0));
        let result = (model("multi-register").judge)(
            &history,
            &mut Options {
                initial,
                ..Options::with_callbacks(watchdog, |_| true, |_| {})
            },
        )
        .unwrap();
        match result.verdict {
            HistoryVerdict::Linearizable(_) => true,
            HistoryVerdict::Not(why) => {
                assert!(corrupt, "seed {seed} is linearizable: {why:#?}");
                assert!(why.minimal.len() < 100, "seed {seed}: {why:#?}");
                false
            }
            other => panic!("seed {seed}: {other:?}"),
        }
    });
    let valid = is_valid.into_iter().map(u64::from).sum::<u64>();
    let invalid = seeds - valid;
    assert!(
        valid * 2 >= seeds && invalid * 4 >= seeds,
        "valid {valid}, invalid {invalid}: too one-sided"
    );
}
