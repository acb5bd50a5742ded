//! Tests the rules that a wrong field in a fault-free run does not exercise. The API coverage tests
//! corrupt each field of real responses.

use super::check;
use crate::checks::Verdict;
use crate::checks::testing::with_listed_nodes;
use crate::ops::{
    ClientId, Entry, EntryKind, LeaseId, LeaseOp, LeaseOutput, NodeId, Observation, Op, OpId,
    Output, SimTime, View,
    kv::{
        CompareOperator, CompareTarget, Comparison, DeleteRequest, Header, KeyRange, KvRequest,
        KvResponse, KvResult, PutRequest, RangeRequest, Rejection, SortOrder, SortTarget,
        StoredKey, TxnRequest,
    },
};

/// A history in which each operation ends before the next begins.
#[derive(Clone, Default)]
struct History(Vec<Entry>);

impl History {
    fn push(mut self, what: EntryKind) -> History {
        self.0.push(Entry {
            t: SimTime(self.0.len() as u64),
            what,
        });
        self
    }

    fn call(self, request: impl Into<Op>, end: impl FnOnce(OpId) -> EntryKind) -> History {
        let op = OpId(self.0.len() as u64);
        self.push(EntryKind::Invoke {
            client: ClientId(1),
            op,
            ask: request.into(),
        })
        .push(end(op))
    }

    fn ok(self, request: KvRequest, revision: i64, result: KvResult) -> History {
        let header = Header {
            cluster_id: 1,
            member_id: 1,
            revision,
            raft_term: 0,
        };
        let output = Output::Kv {
            response: Box::new(KvResponse { header, result }),
        };
        self.call(request, |op| EntryKind::Ok {
            op,
            output,
            position: Some(revision as u64),
        })
    }

    fn unknown(self, request: KvRequest) -> History {
        self.call(request, |op| EntryKind::Info {
            op,
            why: String::new(),
        })
    }

    fn rejected(self, request: KvRequest, reason: Rejection) -> History {
        self.call(request, |op| EntryKind::Fail {
            op,
            code: "invalid-argument".into(),
            why: reason.status().into(),
        })
    }

    fn lease(self, request: LeaseOp, output: LeaseOutput) -> History {
        self.call(Op::Lease(request), |op| EntryKind::Ok {
            op,
            output: Output::Lease(output),
            position: None,
        })
    }

    fn wrote(self, put: PutRequest, revision: i64) -> History {
        self.ok(
            KvRequest::Put(put),
            revision,
            KvResult::Put { prev_kv: None },
        )
    }

    /// Adds a read of all keys that returns `kvs`.
    fn read(self, revision: i64, kvs: &[StoredKey]) -> History {
        self.ok(
            KvRequest::Range(all()),
            revision,
            listing(kvs, false, kvs.len()),
        )
    }

    #[track_caller]
    fn expect(self, expected: &str) {
        match with_listed_nodes(check(&View::new(&self.0))) {
            Verdict::Invalid(witness) => assert_eq!(witness.kind, expected, "{}", witness.summary),
            other => assert_eq!(other.as_str(), expected),
        }
    }
}

fn all() -> RangeRequest {
    RangeRequest::of(KeyRange {
        key: "a".into(),
        end: "z".into(),
    })
}

fn listing(kvs: &[StoredKey], more: bool, count: usize) -> KvResult {
    KvResult::Range {
        kvs: kvs.to_vec(),
        more,
        count: count as i64,
    }
}

fn put(key: &str, value: &str) -> PutRequest {
    PutRequest {
        key: key.into(),
        value: value.into(),
        ..PutRequest::default()
    }
}

fn kv(key: &str, value: &str, [create_revision, mod_revision, version]: [i64; 3]) -> StoredKey {
    StoredKey {
        key: key.into(),
        value: value.into(),
        create_revision,
        mod_revision,
        version,
        lease: 0,
    }
}

/// Returns a history in which revision 2 wrote `a = 1`.
fn start() -> History {
    History::default().wrote(put("a", "1"), 2)
}

#[test]
fn a_write_with_an_unknown_outcome_happens_at_most_once_and_as_a_whole() {
    let pending = || start().unknown(KvRequest::Put(put("a", "2")));
    pending()
        .read(2, &[kv("a", "1", [2, 2, 1])])
        .expect("valid");
    pending()
        .read(9, &[kv("a", "1", [2, 2, 1])])
        .expect("valid");
    pending()
        .read(9, &[kv("a", "2", [2, 7, 2])])
        .expect("valid");
    pending()
        .read(9, &[kv("a", "3", [2, 7, 2])])
        .expect("wrong-field");
    pending()
        .read(3, &[kv("a", "2", [2, 3, 3])])
        .expect("wrong-field");
    pending()
        .read(3, &[kv("a", "2", [2, 3, 2])])
        .read(4, &[kv("a", "2", [2, 4, 3])])
        .expect("wrong-field");
    // Another write hides whether it happened, except through the version.
    pending()
        .wrote(put("a", "3"), 4)
        .read(4, &[kv("a", "3", [2, 4, 3])])
        .expect("valid");
    pending()
        .wrote(put("a", "3"), 3)
        .read(3, &[kv("a", "3", [2, 3, 3])])
        .expect("wrong-field");

    let success = vec![KvRequest::Put(put("a", "2")), KvRequest::Put(put("b", "2"))];
    let both = || {
        start().unknown(KvRequest::Txn(TxnRequest {
            success: success.clone(),
            ..TxnRequest::default()
        }))
    };
    both()
        .read(3, &[kv("a", "2", [2, 3, 2]), kv("b", "2", [3, 3, 1])])
        .expect("valid");
    both()
        .read(4, &[kv("a", "2", [2, 3, 2]), kv("b", "2", [4, 4, 1])])
        .expect("wrong-field");
    both()
        .read(3, &[kv("a", "1", [2, 2, 1]), kv("b", "2", [3, 3, 1])])
        .expect("wrong-field");
    both()
        .read(3, &[kv("a", "2", [2, 3, 2])])
        .expect("wrong-field");
}

#[test]
fn a_key_vanishes_only_through_a_deletion_or_its_lease() {
    start().read(5, &[]).expect("wrong-field");
    let delete = KvRequest::Delete(DeleteRequest {
        keys: all().keys,
        prev_kv: false,
    });
    start().unknown(delete.clone()).read(3, &[]).expect("valid");
    start().unknown(delete).read(2, &[]).expect("wrong-field");

    let lease = LeaseId(7);
    let granted = || {
        History::default().lease(
            LeaseOp::Grant {
                ttl: 2,
                keep: false,
            },
            LeaseOutput::Granted { lease, ttl: 2 },
        )
    };
    let attach = || PutRequest {
        lease: 7,
        ..put("a", "1")
    };
    let attached = || granted().wrote(attach(), 2);
    let revoked = || attached().lease(LeaseOp::Revoke { lease }, LeaseOutput::Revoked);
    let with_lease = [StoredKey {
        lease: 7,
        ..kv("a", "1", [2, 2, 1])
    }];
    attached().read(3, &[]).expect("valid");
    attached().read(3, &with_lease).expect("valid");
    attached()
        .wrote(put("a", "2"), 3)
        .read(4, &[])
        .expect("wrong-field");
    revoked().read(3, &[]).expect("valid");
    revoked().read(3, &with_lease).expect("outlived-lease");
    revoked().wrote(attach(), 4).expect("not-rejected");
    History::default().wrote(attach(), 2).expect("not-rejected");
    granted()
        .rejected(KvRequest::Put(attach()), Rejection::LeaseNotFound)
        .read(1, &[])
        .expect("wrongly-rejected");
    revoked()
        .rejected(KvRequest::Put(attach()), Rejection::LeaseNotFound)
        .read(3, &[])
        .expect("valid");
}

#[test]
fn rejections_must_match_the_request_and_the_store() {
    let end = |history: History| history.read(2, &[kv("a", "1", [2, 2, 1])]);
    let touch = |key| PutRequest {
        ignore_value: true,
        ..put(key, "")
    };
    let at = |revision| KvRequest::Range(RangeRequest { revision, ..all() });
    let guarded = |version| {
        let compare = vec![Comparison {
            keys: KeyRange::single("a"),
            operator: CompareOperator::Equal,
            target: CompareTarget::Version(version),
        }];
        KvRequest::Txn(TxnRequest {
            compare,
            success: vec![at(9)],
            failure: vec![],
        })
    };
    let twice = KvRequest::Txn(TxnRequest {
        failure: vec![KvRequest::Put(put("b", "1")); 2],
        ..TxnRequest::default()
    });
    for (request, reason, expected) in [
        (KvRequest::Put(touch("b")), Rejection::KeyNotFound, "valid"),
        (
            KvRequest::Put(touch("a")),
            Rejection::KeyNotFound,
            "wrongly-rejected",
        ),
        (at(3), Rejection::FutureRevision, "valid"),
        (at(2), Rejection::FutureRevision, "wrongly-rejected"),
        (guarded(1), Rejection::FutureRevision, "valid"),
        (guarded(2), Rejection::FutureRevision, "wrongly-rejected"),
        (twice.clone(), Rejection::DuplicateKey, "valid"),
        (twice.clone(), Rejection::EmptyKey, "wrongly-rejected"),
        (
            KvRequest::Put(put("a", "2")),
            Rejection::TooLarge,
            "wrongly-rejected",
        ),
    ] {
        end(start().rejected(request, reason)).expect(expected);
    }
    start().wrote(touch("b"), 3).expect("not-rejected");
    start()
        .ok(
            twice,
            2,
            KvResult::Txn {
                succeeded: true,
                responses: vec![],
            },
        )
        .expect("not-rejected");
    start()
        .ok(at(3), 2, listing(&[], false, 0))
        .expect("not-rejected");

    let compact = |revision| KvRequest::Compact {
        revision,
        physical: false,
    };
    let report = EntryKind::Node {
        node: NodeId(1),
        saw: Observation::Forgot { before: 2 },
    };
    let compacted = || {
        start()
            .push(report.clone())
            .ok(compact(2), 2, KvResult::Compact)
    };
    end(compacted().rejected(at(1), Rejection::Compacted)).expect("valid");
    end(compacted().rejected(compact(2), Rejection::Compacted)).expect("valid");
    end(compacted().rejected(at(2), Rejection::Compacted)).expect("wrongly-rejected");
    compacted()
        .ok(at(1), 2, listing(&[], false, 0))
        .expect("not-rejected");
    compacted()
        .ok(compact(2), 2, KvResult::Compact)
        .expect("not-rejected");
}

#[test]
fn revisions_follow_real_time() {
    start().read(1, &[]).expect("stale-revision");
    start().wrote(put("b", "1"), 2).expect("stale-revision");
    start()
        .ok(
            KvRequest::Range(RangeRequest {
                serializable: true,
                ..all()
            }),
            1,
            listing(&[], false, 0),
        )
        .expect("valid");
}

#[test]
fn keys_that_sort_equally_may_come_in_any_order() {
    let history = start().wrote(put("b", "1"), 3).wrote(put("c", "0"), 4);
    let [a, b, c] = [
        &kv("a", "1", [2, 2, 1]),
        &kv("b", "1", [3, 3, 1]),
        &kv("c", "0", [4, 4, 1]),
    ];
    for (sort_order, limit, kvs, expected) in [
        (SortOrder::Ascend, 2, vec![c, a], "valid"),
        (SortOrder::Ascend, 2, vec![c, b], "valid"),
        (SortOrder::Ascend, 2, vec![a, b], "wrong-field"),
        (SortOrder::Descend, 2, vec![b, a], "valid"),
        (SortOrder::Descend, 2, vec![a, a], "wrong-field"),
        (SortOrder::Ascend, 1, vec![a], "wrong-field"),
        // etcd sorts only the first two keys here.
        (SortOrder::None, 1, vec![a], "valid"),
        (SortOrder::None, 1, vec![c], "valid"),
    ] {
        let request = RangeRequest {
            sort_order,
            sort_target: SortTarget::Value,
            limit,
            ..all()
        };
        let kvs: Vec<StoredKey> = kvs.into_iter().cloned().collect();
        history
            .clone()
            .ok(KvRequest::Range(request), 4, listing(&kvs, true, 3))
            .expect(expected);
    }
}

#[test]
fn other_writes_of_the_same_keys_make_the_verdict_unknown() {
    let other = Op::Put {
        key: "a".into(),
        value: "2".into(),
    };
    start()
        .call(other, |op| EntryKind::Ok {
            op,
            output: Output::Done,
            position: Some(3),
        })
        .expect("unknown");
}
