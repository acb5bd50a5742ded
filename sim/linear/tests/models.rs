//! Tables of legal and illegal histories, each decided in every way.

mod differential;

use squall_history::stream;
use squall_linear::{Found, Initial, MODELS, Named, Options, Value, formats, fuzz};

fn model(name: &str) -> &'static Named {
    MODELS.iter().find(|m| m.name == name).unwrap()
}

/// A call in a table: who, what with which input and answer, and from where to where; `..` never returned.
///
/// `1 write 3 | 0 1`, `2 read nil -> 3 | 2 4`, `1 cas [1 2] -> false | 5 6`, `2 write 4 | 7 ..`
fn table(rows: &[&str]) -> String {
    let mut events: Vec<(usize, String)> = Vec::new();
    for row in rows {
        let (call, span) = row.split_once(" | ").unwrap_or_else(|| panic!("{row}"));
        let (asked, output) = call
            .split_once(" -> ")
            .map_or((call, None), |(a, o)| (a, Some(o)));
        let mut words = asked.splitn(3, ' ');
        let (process, kind, input) = (
            words.next().unwrap(),
            words.next().unwrap(),
            words.next().unwrap_or("null"),
        );
        let (from, to) = span.split_once(' ').unwrap();
        let output = output.map_or(String::new(), |o| {
            format!(",\"output\":{}", o.replace(' ', ","))
        });
        let input = input.replace(' ', ",");
        events
            .push((from.parse().unwrap(), format!("{{\"process\":{process},\"type\":\"invoke\",\"kind\":\"{kind}\",\"input\":{input}}}")));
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
            Initial::Value(Value::Int(2))
        } else {
            Initial::Default
        };
        let mut options = Options {
            order: true,
            initial,
            ..Options::default()
        };
        let judged = (model(name).judge)(&history, &mut options)
            .unwrap_or_else(|e| panic!("{name}, {case}: {e}"));
        match judged.verdict {
            Found::Linearizable(_) => assert!(*legal, "{name}, {case}: is taken for legal"),
            Found::Not(why) => {
                assert!(!*legal, "{name}, {case}: {why:#?}");
                assert!(
                    !why.minimal.is_empty() && !why.why.is_empty(),
                    "{name}, {case}: {why:#?}"
                );
            }
            Found::Anomalies(all) => assert!(!legal, "{name}, {case}: {all:?}"),
            Found::Unknown(why) => panic!("{name}, {case}: {why}"),
        }
    }
    assert!(
        cases.iter().filter(|c| c.1).count() >= 3 && cases.iter().filter(|c| !c.1).count() >= 3,
        "{name}: more cases"
    );
}

#[test]
fn register() {
    for name in ["register", "cas-register"] {
        check(
            name,
            &[
                ("nothing is there at first", true, &["1 read -> null | 0 1"]),
                ("a read of what nobody wrote", false, &["1 read -> 7 | 0 1"]),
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
                    "beside the write either may be read",
                    true,
                    &["1 write 1 | 0 1", "1 write 2 | 2 5", "2 read -> 1 | 3 4"],
                ),
                (
                    "no write comes and goes",
                    false,
                    &[
                        "1 write 1 | 0 9",
                        "2 read -> 1 | 1 2",
                        "2 read -> null | 3 4",
                    ],
                ),
                (
                    "an unanswered write may be late",
                    true,
                    &[
                        "1 write 1 | 0 ..",
                        "2 read -> null | 1 2",
                        "2 read -> 1 | 3 4",
                    ],
                ),
                (
                    "but not twice",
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
                    "of two swaps from one value",
                    false,
                    &[
                        "1 write 1 | 0 1",
                        "2 cas [1 2] -> true | 2 5",
                        "3 cas [1 3] -> true | 3 6",
                    ],
                ),
                (
                    "a refused swap saw another value",
                    true,
                    &["1 write 1 | 0 1", "2 cas [2 3] -> false | 2 3"],
                ),
                (
                    "a refused swap saw the very value",
                    false,
                    &["1 write 1 | 0 1", "2 cas [1 3] -> false | 2 3"],
                ),
                (
                    "many writes at once, overwritten unseen",
                    true,
                    &[
                        "1 write 1 | 0 9",
                        "2 write 2 | 1 10",
                        "3 write 3 | 2 11",
                        "4 read -> 3 | 12 13",
                    ],
                ),
                (
                    "and read in two orders",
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
                "both at once",
                true,
                &[
                    "1 txn [[\"w\" \"x\" 1] [\"w\" \"y\" 1]] | 0 5",
                    "2 txn [[\"r\" \"x\" 1] [\"r\" \"y\" 1]] | 1 2",
                ],
            ),
            (
                "half of it",
                false,
                &[
                    "1 txn [[\"w\" \"x\" 1] [\"w\" \"y\" 1]] | 0 5",
                    "2 txn [[\"r\" \"x\" 1] [\"r\" \"y\" null]] | 1 2",
                ],
            ),
            (
                "its own write is read",
                true,
                &["1 txn [[\"w\" \"x\" 1] [\"r\" \"x\" 1]] | 0 5"],
            ),
            (
                "another than its own",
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
                "two readers do not",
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
            ("empty at first", true, &["1 get -> \"\" | 0 1"]),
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
                "at once, in either",
                true,
                &[
                    "1 append \"a\" | 0 3",
                    "3 append \"b\" | 1 2",
                    "2 get -> \"ba\" | 4 5",
                ],
            ),
            (
                "one is lost",
                false,
                &[
                    "1 append \"a\" | 0 1",
                    "1 append \"b\" | 2 3",
                    "2 get -> \"b\" | 4 5",
                ],
            ),
            (
                "put begins anew",
                true,
                &[
                    "1 append \"a\" | 0 1",
                    "1 put \"c\" | 2 3",
                    "2 get -> \"c\" | 4 5",
                ],
            ),
            (
                "twice",
                false,
                &["1 append \"a\" | 0 1", "2 get -> \"aa\" | 4 5"],
            ),
            (
                "an unanswered one, late",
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
            ("empty at first", true, &["1 read -> [] | 0 1"]),
            (
                "any order",
                true,
                &["1 add 2 | 0 1", "1 add 1 | 2 3", "2 read -> [1 2] | 4 5"],
            ),
            (
                "one is lost",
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
                "removed, and there",
                false,
                &[
                    "1 add 2 | 0 1",
                    "1 remove 2 | 2 3",
                    "2 contains 2 -> true | 4 5",
                ],
            ),
            (
                "there, and not any more",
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
                "put in at once",
                true,
                &[
                    "1 enqueue 1 | 0 3",
                    "3 enqueue 2 | 1 2",
                    "2 dequeue -> 2 | 4 5",
                ],
            ),
            (
                "handed out twice",
                false,
                &[
                    "1 enqueue 1 | 0 1",
                    "2 dequeue -> 1 | 2 3",
                    "3 dequeue -> 1 | 2 3",
                ],
            ),
            (
                "empty, and it is not",
                false,
                &["1 enqueue 1 | 0 1", "2 dequeue -> null | 2 3"],
            ),
            (
                "empty, beside it",
                true,
                &["1 enqueue 1 | 0 4", "2 dequeue -> null | 2 3"],
            ),
            (
                "an unanswered dequeue took it",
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
                "taken and given",
                true,
                &["1 acquire | 0 1", "1 release | 2 3", "2 acquire | 4 5"],
            ),
            (
                "taken twice",
                false,
                &["1 acquire | 0 1", "2 acquire | 2 3"],
            ),
            (
                "taken while it is given",
                true,
                &["1 acquire | 0 1", "1 release | 2 5", "2 acquire | 3 4"],
            ),
            (
                "given by another",
                false,
                &["1 acquire | 0 1", "2 release | 2 3"],
            ),
            (
                "an unanswered release",
                true,
                &["1 acquire | 0 1", "1 release | 2 ..", "2 acquire | 4 5"],
            ),
            ("given without being taken", false, &["1 release | 0 1"]),
        ],
    );
}

#[test]
fn queues_that_hand_out_in_another_order() {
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
                "what never came",
                false,
                &["1 enqueue 1 | 0 1", "2 dequeue -> 2 | 4 5"],
            ),
            (
                "twice",
                false,
                &[
                    "1 enqueue 1 | 0 1",
                    "2 dequeue -> 1 | 2 3",
                    "3 dequeue -> 1 | 2 3",
                ],
            ),
            (
                "before it came",
                false,
                &["2 dequeue -> 1 | 0 1", "1 enqueue 1 | 2 3"],
            ),
            (
                "empty, beside it",
                true,
                &["1 enqueue 1 | 0 4", "2 dequeue -> null | 2 3"],
            ),
            (
                "an unanswered one came",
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
                "and one is left",
                false,
                &[
                    "1 enqueue 1 | 0 1",
                    "3 enqueue 2 | 0 1",
                    "2 drain -> [2] | 2 3",
                    "1 dequeue -> null | 4 5",
                ],
            ),
            (
                "an unanswered drain took it",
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
                "the smallest came later",
                true,
                &[
                    "1 enqueue 2 | 0 1",
                    "1 enqueue 1 | 2 5",
                    "2 dequeue -> 2 | 3 4",
                ],
            ),
            (
                "twice",
                false,
                &[
                    "1 enqueue 1 | 0 1",
                    "2 dequeue -> 1 | 2 3",
                    "3 dequeue -> 1 | 2 3",
                ],
            ),
            (
                "an unanswered dequeue took it",
                true,
                &[
                    "1 enqueue 1 | 0 1",
                    "2 dequeue | 2 ..",
                    "3 dequeue -> null | 4 5",
                ],
            ),
            (
                "empty, and it is not",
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
                "put in at once",
                true,
                &["1 push 1 | 0 3", "3 push 2 | 1 2", "2 pop -> 1 | 4 5"],
            ),
            (
                "handed out twice",
                false,
                &["1 push 1 | 0 1", "2 pop -> 1 | 2 3", "3 pop -> 1 | 2 3"],
            ),
            (
                "an unanswered pop took it",
                true,
                &[
                    "1 push 1 | 0 1",
                    "1 push 2 | 2 3",
                    "2 pop | 4 ..",
                    "3 pop -> 1 | 6 7",
                ],
            ),
            (
                "an unanswered push came",
                true,
                &[
                    "1 push 1 | 0 1",
                    "3 push 2 | 2 ..",
                    "2 pop -> 2 | 4 5",
                    "2 pop -> 1 | 6 7",
                ],
            ),
            (
                "empty, and it is not",
                false,
                &["1 push 1 | 0 1", "2 pop -> null | 2 3"],
            ),
        ],
    );
}

#[test]
fn numbers() {
    check(
        "counter",
        &[
            ("0 at first", true, &["1 read -> 0 | 0 1"]),
            (
                "a sum",
                true,
                &["1 add 2 | 0 1", "1 add 3 | 2 3", "2 read -> 5 | 4 5"],
            ),
            (
                "one is lost",
                false,
                &["1 add 2 | 0 1", "1 add 3 | 2 3", "2 read -> 3 | 4 5"],
            ),
            ("too much", false, &["1 add 2 | 0 1", "2 read -> 3 | 4 5"]),
            (
                "within bounds, and no sum",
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
                "an unanswered one, late",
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
                "what the first read shows was there",
                true,
                &["2 read -> {\"1\":5,\"2\":5} | 0 1"],
            ),
            (
                "moved",
                true,
                &[
                    "2 read -> {\"1\":5,\"2\":5} | 0 1",
                    &moved("2 3"),
                    "2 read -> {\"1\":2,\"2\":8} | 4 5",
                ],
            ),
            (
                "not moved",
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
                "moved twice",
                false,
                &[
                    "2 read -> {\"1\":5,\"2\":5} | 0 1",
                    &moved("2 .."),
                    "2 read -> {\"1\":-1,\"2\":11} | 4 5",
                ],
            ),
            (
                "an unanswered one",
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
fn more_locks() {
    check(
        "mutex-without-owners",
        &[
            (
                "taken and given",
                true,
                &["1 acquire | 0 1", "1 release | 2 3", "2 acquire | 4 5"],
            ),
            (
                "given by another",
                true,
                &["1 acquire | 0 1", "2 release | 2 3", "3 acquire | 4 5"],
            ),
            (
                "taken twice",
                false,
                &["1 acquire | 0 1", "2 acquire | 2 3"],
            ),
            ("given without being taken", false, &["1 release | 0 1"]),
            (
                "an unanswered release",
                true,
                &["1 acquire | 0 1", "1 release | 2 ..", "2 acquire | 4 5"],
            ),
            (
                "given twice",
                false,
                &["1 acquire | 0 1", "1 release | 2 3", "1 release | 4 5"],
            ),
        ],
    );
    check(
        "reentrant-mutex",
        &[
            (
                "taken again by its holder",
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
                "given once of twice",
                false,
                &[
                    "1 acquire | 0 1",
                    "1 acquire | 2 3",
                    "1 release | 4 5",
                    "2 acquire | 8 9",
                ],
            ),
            (
                "given by another",
                false,
                &["1 acquire | 0 1", "2 release | 2 3"],
            ),
            (
                "taken by another",
                false,
                &["1 acquire | 0 1", "2 acquire | 2 3"],
            ),
            (
                "an unanswered release",
                true,
                &["1 acquire | 0 1", "1 release | 2 ..", "2 acquire | 4 5"],
            ),
            (
                "taken while it is given",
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
                "a token twice",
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
                "taken twice",
                false,
                &["1 acquire -> 3 | 0 1", "2 acquire -> 4 | 2 3"],
            ),
            (
                "an unanswered release",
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
            ("two of two", true, &["1 acquire | 0 1", "2 acquire | 2 3"]),
            (
                "three of two",
                false,
                &["1 acquire | 0 1", "2 acquire | 2 3", "3 acquire | 4 5"],
            ),
            (
                "given back by anybody",
                true,
                &[
                    "1 acquire | 0 1",
                    "2 acquire | 2 3",
                    "3 release | 4 5",
                    "3 acquire | 6 7",
                ],
            ),
            ("more than there are", false, &["1 release | 0 1"]),
            (
                "an unanswered release",
                true,
                &[
                    "1 acquire | 0 1",
                    "2 acquire | 2 3",
                    "1 release | 4 ..",
                    "3 acquire | 6 7",
                ],
            ),
            (
                "given back twice",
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
                "it comes to stay",
                true,
                &["1 add 1 | 0 1", "2 read -> [1] | 2 3"],
            ),
            (
                "late",
                true,
                &["1 add 1 | 0 1", "2 read -> [] | 2 3", "2 read -> [1] | 4 5"],
            ),
            (
                "not at all",
                false,
                &["1 add 1 | 0 1", "2 read -> [] | 2 3", "2 read -> [] | 4 5"],
            ),
            (
                "it goes again",
                false,
                &["1 add 1 | 0 1", "2 read -> [1] | 2 3", "2 read -> [] | 4 5"],
            ),
            (
                "an unanswered one that was shown goes",
                false,
                &[
                    "1 add 1 | 0 ..",
                    "2 read -> [1] | 2 3",
                    "2 read -> [] | 4 5",
                ],
            ),
            (
                "an unanswered one",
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
fn what_no_read_could_show_is_not_called_valid() {
    for rows in [
        &["1 add 1 | 0 1"][..],
        &["1 add 1 | 0 ..", "2 read -> [] | 2 3"],
        &["1 add 1 | 0 3", "2 read -> [] | 1 2"],
    ] {
        let (_, history) = formats::read(&table(rows), Default::default()).unwrap();
        let judged = (model("set-full").judge)(&history, &mut Options::default()).unwrap();
        assert!(
            matches!(&judged.verdict, Found::Unknown(why) if why.contains("no final read")),
            "{rows:?}: {judged:?}"
        );
    }
}

#[test]
fn calls_that_do_the_same_have_an_order_however_many_are_open_and_wherever_they_return() {
    use squall_linear::{
        Call, CallId, Decision, Register, RegisterAnswer as A, RegisterAsk as Q, decide, replay,
        unlimited,
    };
    let history = |writes: usize, reads: &[u64]| {
        let write = |n: usize| (Q::Write(n as u64 % 2 + 1), A::Written, n, 1_000);
        let read = |(n, seen): (usize, &u64)| (Q::Read, A::Holds(*seen), 100 + 2 * n, 101 + 2 * n);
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

/// Restarting the search because a history is long made its cost grow faster than its length.
#[test]
fn a_long_easy_history_is_searched_once() {
    let calls = (0..34_000).map(|n| squall_linear::RawCall {
        id: squall_linear::CallId(n as u64 + 1),
        process: Value::Int(0),
        kind: "cas".into(),
        key: None,
        input: Value::list([Value::Int(n % 2), Value::Int(1 - n % 2)]),
        end: squall_linear::RawEnd::Ok(None),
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
        initial: Initial::Value(Value::Int(0)),
        ..Options::with(watchdog, |_| true, |_| {})
    };
    let verdict = (model("register").judge)(&history, &mut options)
        .unwrap()
        .verdict;
    drop(options);
    assert!(matches!(verdict, Found::Linearizable(_)), "{verdict:?}");
    assert!(
        events.is_sorted() && events.last() > Some(&66_000),
        "{events:?}"
    );
}

#[test]
fn every_way_agrees_on_random_histories() {
    compare_engines(250);
}

#[test]
#[ignore = "exhaustive; CI runs it"]
fn full_every_way_agrees_on_random_histories() {
    compare_engines(20_000);
}

fn compare_engines(histories: u32) {
    let round = |seed: u64| {
        let mut draws = stream(seed, "linear");
        fuzz::round(&mut |n| draws.below(n)).unwrap_or_else(|why| panic!("seed {seed}: {why}"))
    };
    let (mut legal, mut illegal, mut smaller) = (0, 0, 0);
    for round in on_all_cores(histories.into(), round) {
        legal += u32::from(round.legal);
        illegal += u32::from(!round.legal);
        smaller += u32::from(!round.legal && round.minimal < round.calls);
    }
    assert!(
        legal > histories / 4 && illegal > histories * 3 / 20 && smaller > histories * 3 / 40,
        "legal {legal}, illegal {illegal}, smaller {smaller}: this proves little"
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

/// Of each step: whether it writes, where, and which value.
type Steps = Vec<(bool, usize, u64)>;

/// What ten clients saw of five registers that hold five values: transactions of up to three steps, of some of which nobody knows
/// whether they happened. With `wrong`, the value that one read saw late in the history is another.
fn of_few_values(seed: u64, many: usize, wrong: bool) -> String {
    let mut draws = stream(seed, "few-values");
    let mut registers = [0; 5];
    let (mut events, mut reads) = (vec![], vec![]);
    // By client: its steps, and whether they happened.
    let mut open: Vec<Option<(Steps, bool)>> = vec![None; 10];
    let mut process: Vec<usize> = (0..10).collect();
    let (mut begun, mut last) = (0, 10);
    while begun < many || open.iter().any(Option::is_some) {
        let client = draws.below(10) as usize;
        let text = |steps: &[(bool, usize, u64)], answered: bool| {
            let value = |writes: bool, value: u64| {
                if writes || answered {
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
            None if begun < many => {
                begun += 1;
                let steps: Steps = (0..=draws.below(3))
                    .map(|_| {
                        (
                            draws.below(2) == 0,
                            draws.below(5) as usize,
                            1 + draws.below(5),
                        )
                    })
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
                let is_lost = draws.below(100) == 0;
                if !is_lost || draws.below(2) == 0 {
                    for (writes, key, value) in &mut steps {
                        if *writes {
                            registers[*key] = *value
                        } else {
                            *value = registers[*key]
                        }
                    }
                }
                if is_lost {
                    events.push(event("info", text(&steps, false)));
                    (process[client], last) = (last, last + 1);
                } else {
                    open[client] = Some((steps, true));
                }
            }
        }
    }
    if wrong {
        let at: usize = reads[reads.len() * 4 / 5];
        let (before, after) = events[at].split_once("[:r ").expect("it reads");
        let (seen, rest) = after.split_once(']').expect("what it saw");
        let (key, value) = seen.split_once(' ').expect("a key and a value");
        let another = value.parse::<u64>().expect("a number") % 5 + 1;
        events[at] = format!("{before}[:r {key} {another}]{rest}");
    }
    events.concat()
}

#[test]
fn writes_of_unknown_outcome_that_left_few_values_are_judged_in_time() {
    check_few_values(4, 200);
}

#[test]
#[ignore = "exhaustive; CI runs it"]
fn full_writes_of_unknown_outcome_that_left_few_values_are_judged_in_time() {
    check_few_values(12, 1_000);
}

fn check_few_values(seeds: u64, transactions: usize) {
    let is_valid = on_all_cores(seeds, |seed| {
        let wrong = seed % 2 == 1;
        let (_, history) = formats::read(
            &of_few_values(seed, transactions, wrong),
            Default::default(),
        )
        .unwrap();
        let mut asked = 0;
        let may = |_| {
            asked += 1;
            asked < 4_000
        };
        let initial = Initial::Value(Value::Int(0));
        let judged = (model("multi-register").judge)(
            &history,
            &mut Options {
                initial,
                ..Options::with(may, |_| true, |_| {})
            },
        )
        .unwrap();
        match judged.verdict {
            Found::Linearizable(_) => true,
            Found::Not(why) => {
                assert!(wrong, "seed {seed} has an order: {why:#?}");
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
        "valid {valid}, invalid {invalid}: this proves little"
    );
}
