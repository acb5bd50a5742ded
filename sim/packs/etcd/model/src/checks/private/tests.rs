//! Tests of the model of private rounds, with histories that violate each rule.

use super::check;
use crate::{
    checks::script::{Script, rejected},
    ops::{
        ClientId, EntryKind, LeaseId, NodeId, Observation, View, WaitQueueKind,
        call::{
            Body, Call, Family, LeaderKey, PrivateCall, PrivateRequest as R, Rejection,
            SessionMark, StoredKey, queue_key,
        },
    },
};

const A: LeaseId = LeaseId(10);
const B: LeaseId = LeaseId(11);
const VALID: &str = "valid";
const WRONG: &str = "wrong-response";

impl Script {
    fn send_in(
        self,
        session: Option<SessionMark>,
        request: R,
        response: impl Into<Option<Body>>,
    ) -> Script {
        let prefix = "private/lease/c1-1/".to_string();
        self.call(
            Call::Private(PrivateCall {
                prefix,
                hop: 0,
                session,
                request,
            }),
            response,
        )
    }

    fn send(self, request: R, response: impl Into<Option<Body>>) -> Script {
        self.send_in(None, request, response)
    }

    fn grant(self, lease: LeaseId, ttl: i64) -> Script {
        self.send(R::Grant { lease, ttl }, granted(lease, ttl))
    }

    fn read(self, found: &[StoredKey]) -> Script {
        self.send(R::Read, keys(found))
    }

    fn query(self, lease: LeaseId, (ttl, granted_ttl): (i64, i64), keys: &[&str]) -> Script {
        let keys = keys.iter().map(ToString::to_string).collect();
        self.send(
            R::TimeToLive { lease, keys: true },
            Body::TimeToLive {
                lease,
                ttl,
                granted_ttl,
                keys,
            },
        )
    }
}

#[track_caller]
fn expect(script: Script, kind: &str) {
    let found = check(&View::new(&script.entries), Family::Lease);
    assert_eq!(
        found.as_ref().map_or(VALID, |it| it.kind),
        kind,
        "{found:?}"
    );
}

fn granted(lease: LeaseId, ttl: i64) -> Body {
    Body::Granted {
        lease,
        ttl,
        error: String::new(),
    }
}

fn keys(keys: &[StoredKey]) -> Body {
    Body::Keys {
        keys: keys.to_vec(),
    }
}

fn put(lease: Option<LeaseId>) -> R {
    R::Put {
        key: "k".into(),
        value: Some("v".into()),
        lease,
    }
}

/// Returns the key `k` after `version` puts at consecutive revisions from 5.
fn key(lease: LeaseId, version: u64) -> StoredKey {
    let (key, value) = ("k".to_string(), "v".to_string());
    StoredKey {
        key,
        value,
        lease,
        created: 5,
        modified: 4 + version,
        version,
    }
}

/// Returns a round with `k` on lease A, which lasts 2 s, and with a lasting lease B.
fn attached() -> Script {
    let script = Script::new()
        .grant(A, 2)
        .grant(B, 900)
        .send(put(Some(A)), keys(&[]));
    script.with(|header| header.revision = 6)
}

#[test]
fn grants_honour_ids_and_ttls() {
    let grant = |lease, ttl, response| attached().send(R::Grant { lease, ttl }, response);
    let new = LeaseId(12);
    expect(grant(B, 5, rejected(Rejection::LeaseExists)), VALID);
    expect(grant(B, 5, granted(B, 5)), WRONG);
    expect(grant(new, 5, granted(LeaseId(13), 5)), WRONG);
    expect(grant(LeaseId(0), 5, granted(new, 5)), VALID);
    expect(grant(LeaseId(0), 5, granted(B, 5)), WRONG);
    expect(grant(new, 0, granted(new, 2)), VALID);
    expect(grant(new, 0, granted(new, 0)), WRONG);
    expect(grant(new, 100, granted(new, 101)), WRONG);
    expect(
        grant(new, 9_000_000_000, rejected(Rejection::TtlTooLarge)),
        WRONG,
    );
    expect(
        grant(new, 9_000_000_001, rejected(Rejection::TtlTooLarge)),
        VALID,
    );
}

#[test]
fn a_lease_owns_only_its_current_keys() {
    let revoke = |script: Script| script.send(R::Revoke { lease: A }, Body::Done);
    let moved = || attached().send(put(Some(B)), keys(&[key(A, 1)]));
    expect(revoke(moved()).read(&[key(B, 2)]), VALID);
    expect(revoke(moved()).read(&[]), WRONG);
    expect(moved().query(A, (1, 2), &["k"]), WRONG);
    expect(moved().query(B, (899, 900), &["k"]), VALID);
    expect(
        attached()
            .send(put(None), keys(&[key(A, 1)]))
            .read(&[key(LeaseId(0), 2)]),
        WRONG,
    );
    expect(revoke(attached()).read(&[key(A, 1)]), WRONG);
    expect(revoke(revoke(attached())), WRONG);
    expect(revoke(attached()).send(put(Some(A)), keys(&[])), WRONG);
    let list = |leases: &[LeaseId]| {
        revoke(attached()).send(
            R::Leases,
            Body::Leases {
                leases: leases.to_vec(),
            },
        )
    };
    expect(list(&[B, LeaseId(99)]), VALID);
    expect(list(&[A, B]), WRONG);
    expect(list(&[]), WRONG);
}

#[test]
fn a_lease_expires_neither_early_nor_never() {
    expect(attached().wait(1_900).read(&[]), WRONG);
    expect(attached().wait(2_000).read(&[]), VALID);
    expect(
        attached().wait(2_000).read(&[]).query(A, (0, 2), &[]),
        WRONG,
    );
    let leap = Observation::ClockBound {
        off_ppm: 0,
        leapt: 500_000_000,
    };
    expect(attached().node(leap).wait(1_500).read(&[]), VALID);
    expect(attached().query(B, (800, 900), &[]), WRONG);
    let renew = |leases: [(LeaseId, i64); 2]| {
        let response = Body::Renewed {
            leases: leases.to_vec(),
        };
        attached()
            .wait(1_000)
            .send(R::KeepAlive { leases: vec![B, A] }, response)
    };
    expect(
        renew([(B, 900), (A, 2)]).wait(1_500).read(&[key(A, 1)]),
        VALID,
    );
    expect(renew([(B, 900), (A, 2)]).wait(1_500).read(&[]), WRONG);
    expect(renew([(B, 900), (B, 900)]), WRONG);
    expect(renew([(B, 900), (A, 900)]), WRONG);
    expect(
        attached().healed().wait(5_000).query(A, (0, 2), &["k"]),
        VALID,
    );
    expect(
        attached().healed().wait(7_000).query(A, (0, 2), &["k"]),
        "never-expires",
    );
}

#[test]
fn an_unknown_write_takes_effect_at_most_once_at_any_time() {
    let unknown = || attached().send(put(Some(B)), None).read(&[key(A, 1)]);
    expect(unknown().read(&[key(B, 2)]), VALID);
    expect(unknown().read(&[key(B, 3)]), WRONG);
    expect(unknown().read(&[key(B, 2)]).read(&[key(A, 1)]), WRONG);
}

#[test]
fn a_session_repeats_responses_until_they_are_acknowledged() {
    let mark = |sequence, acknowledged| {
        Some(SessionMark {
            session: 3,
            sequence,
            acknowledged,
        })
    };
    let opened = || attached().send(R::OpenSession, Body::Session { session: 3 });
    let first = || opened().send_in(mark(1, 1), put(Some(B)), keys(&[key(A, 1)]));
    let resend = |script: Script, response| script.send_in(mark(1, 1), put(Some(B)), response);
    expect(
        resend(first(), keys(&[key(A, 1)])).read(&[key(B, 2)]),
        VALID,
    );
    expect(resend(first(), keys(&[key(B, 2)])), WRONG);
    expect(
        resend(first().with(|it| it.revision = 7), keys(&[key(A, 1)])),
        "retry-response-differs",
    );
    expect(resend(first(), rejected(Rejection::Acknowledged)), WRONG);
    let acknowledged = || first().send_in(mark(2, 2), R::Revoke { lease: A }, Body::Done);
    expect(
        resend(acknowledged(), rejected(Rejection::Acknowledged)),
        VALID,
    );
    expect(resend(acknowledged(), keys(&[key(A, 1)])), WRONG);
    let evicted = || resend(opened(), rejected(Rejection::SessionNotFound));
    expect(evicted().read(&[key(A, 1)]), VALID);
    expect(resend(evicted(), keys(&[key(A, 1)])), WRONG);
    expect(
        opened().send(R::OpenSession, Body::Session { session: 3 }),
        WRONG,
    );
}

fn leader(lease: LeaseId, revision: u64) -> LeaderKey {
    LeaderKey {
        name: "q".into(),
        key: queue_key("q", lease),
        revision,
        lease,
    }
}

fn entry(lease: LeaseId, created: u64) -> StoredKey {
    StoredKey {
        key: queue_key("q", lease),
        created,
        modified: created,
        ..key(lease, 1)
    }
}

fn campaign(lease: LeaseId) -> R {
    R::Acquire {
        kind: WaitQueueKind::Election,
        name: "q".into(),
        lease,
        value: "v".into(),
    }
}

fn elected(lease: LeaseId, revision: u64) -> Body {
    Body::Acquired {
        key: queue_key("q", lease),
        leader: Some(leader(lease, revision)),
    }
}

fn waiting(keys: &[StoredKey], reads_at_head: u32) -> Body {
    Body::Waiting {
        keys: keys.to_vec(),
        reads_at_head,
    }
}

fn leading() -> Script {
    Script::new()
        .grant(A, 900)
        .grant(B, 900)
        .send(campaign(A), elected(A, 5))
}

#[test]
fn a_queue_is_served_in_order_and_ignores_stale_entries() {
    let resign = |revision| R::Resign {
        leader: Some(leader(A, revision)),
    };
    let poll = || R::Await {
        name: "q".into(),
        lease: B,
        cancel: false,
    };
    let queued = || leading().send(campaign(B), waiting(&[entry(A, 5), entry(B, 6)], 0));
    expect(leading().send(campaign(B), elected(B, 6)), WRONG);
    expect(queued().send(poll(), elected(B, 6)), WRONG);
    expect(
        queued()
            .send(resign(5), Body::Done)
            .send(poll(), elected(B, 6)),
        VALID,
    );
    expect(
        queued()
            .send(resign(5), Body::Done)
            .send(poll(), elected(B, 7)),
        WRONG,
    );
    expect(
        queued().send(poll(), rejected(Rejection::EntryDeleted)),
        WRONG,
    );
    let revoked = || queued().send(R::Revoke { lease: B }, Body::Done);
    expect(
        revoked().send(poll(), rejected(Rejection::EntryDeleted)),
        VALID,
    );
    expect(
        revoked()
            .send(resign(5), Body::Done)
            .send(poll(), elected(B, 6)),
        WRONG,
    );
    expect(leading().send(campaign(A), elected(A, 5)), VALID);
    expect(leading().send(campaign(A), elected(A, 6)), WRONG);
    let again = || {
        leading()
            .send(resign(5), Body::Done)
            .send(campaign(A), elected(A, 7))
    };
    expect(
        again().send(resign(5), Body::Done).read(&[entry(A, 7)]),
        VALID,
    );
    expect(again().send(resign(5), Body::Done).read(&[]), WRONG);
    let proclaim = || R::Proclaim {
        leader: Some(leader(A, 5)),
        value: "w".into(),
    };
    expect(
        again().send(proclaim(), rejected(Rejection::NotElected)),
        VALID,
    );
    expect(again().send(proclaim(), Body::Done), WRONG);
    let query = |name: &str| R::Leader {
        name: name.into(),
        observe: false,
    };
    expect(queued().send(query("q"), keys(&[entry(B, 6)])), WRONG);
    expect(
        queued().send(query("q0"), rejected(Rejection::NoCandidate)),
        VALID,
    );
    expect(
        queued().send(query("q"), rejected(Rejection::NoCandidate)),
        WRONG,
    );
}

#[test]
fn a_cancelled_call_leaves_the_queue_unless_its_node_stops() {
    let both = [entry(A, 5), entry(B, 6)];
    let cancelled = |script: Script| {
        let cancel = R::Await {
            name: "q".into(),
            lease: B,
            cancel: true,
        };
        script
            .send(campaign(B), waiting(&both, 0))
            .send(cancel, waiting(&both, 0))
    };
    let late = |script: Script, keys: &[StoredKey]| script.healed().wait(13_000).read(keys);
    expect(late(cancelled(leading()), &both[..1]), VALID);
    expect(late(cancelled(leading()), &both), "leaked-queue-entry");
    expect(
        late(cancelled(leading()).node(Observation::Stopped), &both),
        VALID,
    );
    expect(
        late(cancelled(leading().with(|it| it.member = 2)), &both),
        VALID,
    );
    expect(cancelled(leading()).healed().wait(1_000).read(&both), VALID);
}

#[test]
fn an_abandoned_call_on_the_leader_leaves_the_queue() {
    let both = [entry(A, 5), entry(B, 6)];
    let abandoned = |node| {
        let (client, node) = (ClientId(1), NodeId(node));
        let script = leading().add(EntryKind::Asks { client, node });
        script
            .send(campaign(B), None)
            .read(&both)
            .healed()
            .wait(13_000)
    };
    expect(abandoned(1).read(&both[..1]), VALID);
    expect(abandoned(1).read(&both), "leaked-queue-entry");
    expect(abandoned(2).read(&both), VALID);
}

#[test]
fn calls_at_the_head_of_the_queue_return() {
    let stuck = |script: Script| script.send(campaign(A), waiting(&[entry(A, 5)], 6));
    expect(stuck(stuck(leading().healed())), VALID);
    expect(stuck(stuck(stuck(leading().healed()))), "never-granted");
    // During faults, these calls may find the first one's key while a slow disk delays their writes.
    expect(stuck(stuck(stuck(leading()))), VALID);
}
