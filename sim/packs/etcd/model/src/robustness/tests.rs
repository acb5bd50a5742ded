//! Tests that parse JSON records in the format of etcd's robustness tests and check the verdict.

use serde_json::{Value as Json, json};
use squall_linear::{HistoryVerdict, Options, formats};

type Exchange = (Json, Json);

fn put_operation(key: &str, value: &str, lease: i64) -> Json {
    json!({
        "Type": "put-operation",
        "Range": {"Start": "", "Limit": 0},
        "Put": {"Key": key, "Value": {"Value": value}, "LeaseID": lease}
    })
}

fn txn(conditions: Json, operation: Json, response: Json, revision: i64) -> Exchange {
    let input = json!({
        "Type": "txn",
        "Range": null,
        "Txn": {"Conditions": conditions, "OperationsOnSuccess": [operation]}
    });
    (
        input,
        json!({"Txn": response, "Revision": revision, "Error": ""}),
    )
}

fn put(key: &str, value: &str, revision: i64) -> Exchange {
    txn(
        Json::Null,
        put_operation(key, value, 0),
        json!({"Results": [{}]}),
        revision,
    )
}

fn range(options: Json, entries: &[(&str, &str, i64)], count: usize, revision: i64) -> Exchange {
    let entry = |(key, value, revision): &(&str, &str, i64)| {
        let value = json!({"Value": value});
        json!({"Key": key, "Value": value, "ModRevision": revision})
    };
    let response = json!({"KVs": entries.iter().map(entry).collect::<Vec<_>>(), "Count": count});
    (
        json!({"Type": "range", "Range": options}),
        json!({"Range": response, "Revision": revision}),
    )
}

fn get(entries: &[(&str, &str, i64)], revision: i64) -> Exchange {
    range(json!({"Start": "a"}), entries, entries.len(), revision)
}

/// Returns whether `exchanges` is linearizable if the calls run one after another. The calls are
/// first written as pretty-printed JSON, in reverse order, and then parsed.
fn is_valid(exchanges: &[Exchange]) -> Result<bool, String> {
    let record = |(n, (input, output)): (usize, &Exchange)| {
        format!(
            "{:#}\n",
            json!({
                "ClientId": n % 2,
                "Input": input,
                "Call": 10 * n + 1,
                "Output": output,
                "Return": 10 * n + 5
            })
        )
    };
    let (_, history) = formats::read(
        &exchanges
            .iter()
            .enumerate()
            .rev()
            .map(record)
            .collect::<String>(),
        Default::default(),
    )
    .unwrap();
    match super::check(&history, &mut Options::default())
        .map_err(|error| error.to_string())?
        .verdict
    {
        HistoryVerdict::Linearizable(_) => Ok(true),
        HistoryVerdict::Not(_) => Ok(false),
        other => panic!("{other:?}"),
    }
}

#[test]
fn values_revisions_and_ranges_are_checked() {
    let after_puts = |last: Exchange| {
        is_valid(&[put("a", "1", 2), put("a", "2", 3), put("b", "3", 4), last]).unwrap()
    };
    assert!(after_puts(get(&[("a", "2", 3)], 4)));
    assert!(!after_puts(get(&[("a", "1", 2)], 4)), "stale value");
    assert!(!after_puts(get(&[("a", "2", 3)], 3)), "stale revision");
    assert!(!after_puts(get(&[], 4)), "lost key");
    assert!(!after_puts(put("a", "4", 4)), "revision used twice");
    assert!(after_puts(range(
        json!({"Start": "a", "End": "c", "Limit": 1}),
        &[("a", "2", 3)],
        2,
        4
    )));
    assert!(
        !after_puts(range(
            json!({"Start": "a", "End": "c"}),
            &[("a", "2", 3)],
            1,
            4
        )),
        "missing key"
    );
    assert!(
        after_puts(range(
            json!({"Start": "a", "Revision": 2}),
            &[("a", "1", 2)],
            1,
            4
        )),
        "a read of the past"
    );
    let delete = |deleted: i64| {
        txn(
            Json::Null,
            json!({"Type": "delete-operation", "Delete": {"Key": "a"}}),
            json!({"Results": [{"Deleted": deleted}]}),
            5,
        )
    };
    assert!(after_puts(delete(1)) && !after_puts(delete(0)));
    for (condition, holds) in [("ExpectedRevision", 3), ("ExpectedVersion", 2)] {
        let swap = |expected: i64, response: Json, revision| {
            after_puts(txn(
                json!([{"Key": "a", condition: expected}]),
                put_operation("a", "5", 0),
                response,
                revision,
            ))
        };
        assert!(swap(holds, json!({"Results": [{}]}), 5) && swap(1, json!({"Failure": true}), 4));
        assert!(!swap(1, json!({"Results": [{}]}), 5) && !swap(holds, json!({"Failure": true}), 4));
    }
}

#[test]
fn write_that_ended_with_an_error_may_take_effect_later() {
    let lost = (
        put("a", "1", 0).0,
        json!({"Error": "context deadline exceeded"}),
    );
    assert_eq!(
        is_valid(&[lost.clone(), get(&[], 1), get(&[("a", "1", 2)], 2)]),
        Ok(true)
    );
    assert_eq!(
        is_valid(&[lost, get(&[("a", "1", 2)], 2), get(&[], 1)]),
        Ok(false)
    );
}

#[test]
fn revoking_a_lease_deletes_its_keys() {
    let grant = (
        json!({"Type": "leaseGrant", "LeaseGrant": {"LeaseID": 7}}),
        json!({"LeaseGrant": {}, "Revision": 1}),
    );
    let attach = txn(
        Json::Null,
        put_operation("a", "1", 7),
        json!({"Results": [{}]}),
        2,
    );
    let revoke = (
        json!({"Type": "leaseRevoke", "LeaseRevoke": {"LeaseID": 7}}),
        json!({"LeaseRevoke": {}, "Revision": 3}),
    );
    assert_eq!(
        is_valid(&[grant.clone(), attach.clone(), revoke.clone(), get(&[], 3)]),
        Ok(true)
    );
    assert_eq!(
        is_valid(&[grant, attach.clone(), revoke, get(&[("a", "1", 2)], 3)]),
        Ok(false)
    );
    assert_eq!(
        is_valid(&[attach]),
        Ok(false),
        "the lease was never granted"
    );
}

fn get_at(at: i64, entries: &[(&str, &str, i64)], revision: i64) -> Exchange {
    range(
        json!({"Start": "a", "Revision": at}),
        entries,
        entries.len(),
        revision,
    )
}

fn timed_out((request, _): Exchange) -> Exchange {
    (request, json!({"Error": "context deadline exceeded"}))
}

#[test]
fn reads_at_a_revision_return_what_the_store_held_then() {
    for (read, expected) in [
        (get_at(1, &[], 3), true),
        (get_at(2, &[("a", "1", 2)], 3), true),
        (get_at(-1, &[("a", "2", 3)], 3), true),
        (get_at(-1, &[("a", "1", 2)], 3), false),
        (get_at(2, &[("a", "never written", 2)], 3), false),
        (get_at(2, &[("a", "2", 3)], 3), false),
        (get_at(3, &[("a", "1", 2)], 3), false),
        (get_at(2, &[], 3), false),
        (get_at(4, &[("a", "2", 3)], 3), false),
        (get_at(2, &[("a", "1", 2)], 2), false),
        // Without the store's revision, the general search decides.
        (get_at(2, &[("a", "1", 2)], 0), true),
        (get_at(2, &[("a", "2", 2)], 0), false),
    ] {
        for first in [put("a", "1", 2), timed_out(put("a", "1", 2))] {
            let found = is_valid(&[first, put("a", "2", 3), read.clone()]);
            assert_eq!(found, Ok(expected), "{read:?}");
        }
    }
}

#[test]
fn compactions_and_rejected_revisions_are_checked() {
    let compact = |revision: i64| {
        let request = json!({"Type": "compact", "Compact": {"Revision": revision}});
        (request, json!({"Compact": {}, "Revision": -1}))
    };
    let rejected = |(request, _): Exchange, why: &str| {
        (
            request,
            json!({"ClientError": format!("mvcc: required revision {why}")}),
        )
    };
    let gone = |exchange| rejected(exchange, "has been compacted");
    let future = |exchange| rejected(exchange, "is a future revision");
    let read = || get_at(2, &[("a", "1", 2)], 3);
    for (rest, expected) in [
        (vec![compact(2), read(), gone(compact(2))], true),
        (vec![compact(3), gone(read()), future(compact(4))], true),
        (vec![timed_out(compact(3)), read(), gone(read())], true),
        (vec![timed_out(compact(3)), gone(read()), read()], false),
        (vec![compact(3), read()], false),
        (vec![compact(2), gone(read())], false),
        (vec![compact(2), compact(2)], false),
        (vec![compact(i64::MAX)], false),
        (vec![future(read())], false),
    ] {
        let all = [&[put("a", "1", 2), put("a", "2", 3)], &rest[..]].concat();
        assert_eq!(is_valid(&all), Ok(expected), "{rest:?}");
    }
}

#[test]
fn each_timed_out_write_explains_at_most_one_revision() {
    let keys: Vec<String> = (100..160).map(|n| format!("k{n}")).collect();
    let after_timeouts = |last: Exchange| {
        let writes = keys.iter().map(|key| timed_out(put(key, key, 0)));
        is_valid(&writes.chain([last]).collect::<Vec<_>>()).unwrap()
    };
    assert!(after_timeouts(get(&[], 61)) && !after_timeouts(get(&[], 62)));
    let mut entries: Vec<_> = keys
        .iter()
        .zip(0..)
        .map(|(key, n)| (&**key, &**key, 2 + n * 7 % 60))
        .collect();
    let all = || json!({"Start": "k", "End": "l"});
    assert!(after_timeouts(range(all(), &entries, 60, 61)));
    entries[0].2 = entries[1].2;
    assert!(!after_timeouts(range(all(), &entries, 60, 61)));
}

#[test]
fn unsupported_records_are_rejected() {
    let error = |exchange: Exchange| is_valid(&[exchange]).unwrap_err();
    assert!(error((json!({"op": "put"}), json!({}))).contains("`Input.Type` is ``"));
    assert!(
        error(range(json!({"Start": "a", "SortOrder": 2}), &[], 0, 1))
            .contains("`SortOrder` is not supported")
    );
    assert!(
        error((get(&[], 1).0, json!({"Revision": 1}))).contains("neither `Range` nor an `Error`")
    );
}
