//! Tests of the `metadata` checker, with histories that violate each rule.

use super::check;
use crate::checks::testing::with_listed_nodes;
use crate::{
    checks::{
        Verdict,
        script::{Script, rejected},
    },
    ops::{
        ClientId, EntryKind, MemberId, NodeId, Observation, View,
        call::{AdminRequest as R, Body, Call, NodeStatus, PrivateCall, PrivateRequest, Rejection},
    },
};

#[track_caller]
fn expect(script: Script, kind: &str) {
    match with_listed_nodes(check(&View::new(&script.entries))) {
        Verdict::Invalid(witness) => assert_eq!(witness.kind, kind, "{witness:?}"),
        other => assert_eq!(other.as_str(), kind),
    }
}

fn send(script: Script, request: R, response: Body) -> Script {
    script.call(Call::Admin { hop: 0, request }, response)
}

#[test]
fn headers_are_consistent() {
    let send = |script: Script, response| {
        let (prefix, request) = ("private/".to_string(), PrivateRequest::Read);
        script.call(
            Call::Private(PrivateCall {
                prefix,
                hop: 0,
                session: None,
                request,
            }),
            response,
        )
    };
    let read = |script| send(script, Body::Done);
    let target = |node| EntryKind::Asks {
        client: ClientId(1),
        node: NodeId(node),
    };
    let first = || read(Script::new().add(target(1)));
    expect(
        read(
            first()
                .add(target(2))
                .with(|it| (it.member, it.revision) = (2, 6)),
        ),
        "valid",
    );
    expect(read(first().add(target(2))), "wrong-header");
    expect(read(first().with(|it| it.cluster = 8)), "wrong-header");
    expect(read(first().with(|it| it.member = 0)), "wrong-header");
    expect(read(first().with(|it| it.revision = 4)), "wrong-header");
    expect(read(first().with(|it| it.term = 0)), "wrong-header");
    expect(read(first().with(|it| it.term = 2)), "wrong-header");
    expect(send(first(), rejected(Rejection::LeaseNotFound)), "valid");
    let (reason, code) = (Rejection::LeaseNotFound, "internal".to_string());
    expect(
        send(first(), Body::Rejected { reason, code }),
        "wrong-header",
    );
}

#[test]
fn statuses_match_the_nodes() {
    let status = |script, change: fn(&mut NodeStatus)| {
        let mut status = NodeStatus {
            version: "3.5.0".into(),
            db_size: 9,
            db_size_in_use: 9,
            leader: 1,
            term: 1,
            index: 8,
            applied: 8,
            ..Default::default()
        };
        change(&mut status);
        send(script, R::Status, Body::Status(status))
    };
    let first = || status(Script::new(), |_| {});
    expect(
        status(first(), |it| (it.index, it.applied) = (9, 9)),
        "valid",
    );
    expect(
        status(first().node(Observation::Stopped), |it| it.applied = 7),
        "valid",
    );
    expect(
        status(first().with(|it| it.revision = 6), |_| {}),
        "wrong-status",
    );
    let changes: [fn(&mut NodeStatus); 6] = [
        |it| it.leader = 2,
        |it| it.leader = 0,
        |it| it.learner = true,
        |it| it.applied = 7,
        |it| it.index = 0,
        |it| it.db_size = 1,
    ];
    for change in changes {
        expect(status(first(), change), "wrong-status");
    }
    let transfer = |id| {
        send(
            first(),
            R::MoveLeader {
                target: MemberId(id),
            },
            Body::Done,
        )
    };
    expect(transfer(1), "valid");
    expect(transfer(9), "wrong-status");
    let alarms = vec![(MemberId(1), 1)];
    expect(
        send(first(), R::Alarm { clear: None }, Body::Alarms { alarms }),
        "wrong-status",
    );
}

#[test]
fn hashes_depend_on_the_revision_only() {
    let hash = |script, revision, hash| {
        send(
            script,
            R::HashKv { revision },
            Body::Hash { hash, compacted: 0 },
        )
    };
    let first = || hash(Script::new(), 0, 50).with(|it| (it.member, it.revision) = (2, 6));
    expect(hash(hash(first(), 5, 50), 6, 60), "valid");
    expect(hash(first(), 5, 51), "wrong-hash");
    expect(hash(first(), 4, 50), "wrong-hash");
    expect(hash(first(), 7, 70), "wrong-hash");
    expect(
        send(
            first(),
            R::HashKv { revision: 3 },
            rejected(Rejection::Compacted),
        ),
        "wrong-hash",
    );
}

#[test]
fn snapshots_are_complete() {
    let snapshot = |chunks: &[(u64, u64)], checksum_matches| {
        let chunks = chunks.to_vec();
        send(
            Script::new(),
            R::Snapshot,
            Body::Snapshot {
                chunks,
                checksum_matches,
            },
        )
    };
    expect(snapshot(&[(90, 10), (10, 0), (32, 0)], true), "valid");
    expect(
        snapshot(&[(90, 10), (10, 0), (32, 0)], false),
        "wrong-snapshot",
    );
    expect(
        snapshot(&[(90, 11), (10, 0), (32, 0)], true),
        "wrong-snapshot",
    );
    expect(snapshot(&[(90, 10), (32, 0)], true), "wrong-snapshot");
}

#[test]
fn a_request_within_a_period_without_a_leader_must_be_rejected() {
    let report = |script: Script, continues| {
        script
            .wait(1)
            .node(super::leaderless_report(continues))
            .wait(1)
    };
    let served = send(report(Script::new(), false), R::Defragment, Body::Done);
    expect(report(served.clone(), true), "served-without-leader");
    // The node may have had a leader after its last report.
    expect(report(served.clone(), false), "valid");
    expect(served, "valid");
}
