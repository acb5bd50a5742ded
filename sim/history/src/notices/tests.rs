//! Tests how notices are stored, in the current format and in format 6.

use crate::*;

/// The failure of a client's command, a crash and a stall, in format 6.
const FORMAT_6: &str = r#"{"squall_history":6}
{"t":1,"what":{"node":{"node":1,"saw":{"state":{"state":{"squall_incident":{"kind":"failed-command","message":"a/b.sh exited with code 1","output":[],"client":2,"is_expected":false}}}}}}}
{"t":2,"what":{"node":{"node":3,"saw":{"state":{"state":{"squall_incident":{"kind":"child-crash","message":"SIGABRT; underlying error: gap; failing function: f","output":[],"client":null,"is_expected":false}}}}}}}
{"t":3,"what":{"node":{"node":3,"saw":{"state":{"state":{"squall_stall":{"thread":7,"nanos":9,"function":"f","position":"at f+0x1"}}}}}}}
"#;

/// Returns the history that a run now records in place of [`FORMAT_6`].
fn current() -> History {
    let (node, command) = (NodeId(3), Subject::Command("a/b.sh".into()));
    let message = "a/b.sh exited with code 1".to_string();
    let crash = Identity::error("SIGABRT".into(), Some("gap".into()), Some("f".into()));
    let notices = [
        Notice::Incident {
            host: Party::Client(ClientId(2)),
            incident: named_incident(IncidentKind::FailedCommand, command, message, vec![]),
        },
        Notice::Incident {
            host: Party::Node(node),
            incident: error_incident(IncidentKind::ChildCrash, crash.clone(), vec![]),
        },
        Notice::Stall {
            node,
            stall: Stall::new(7, 9, "f".into(), "at f+0x1".into()),
        },
        Notice::Exit {
            node,
            details: ExitDetails::new(crash, vec!["a note".into()]),
        },
    ];
    let entry = |(t, notice): (u64, Notice)| Entry {
        t: SimTime(t),
        what: notice.into(),
    };
    (1..).zip(notices).map(entry).collect()
}

fn read(text: &[u8]) -> History {
    read_jsonl(text, Codec::UNTYPED).unwrap()
}

#[test]
fn notices_are_stored_under_their_own_host() {
    let mut history = current();
    let summary = Notice::Assertions(Default::default()).into();
    // This state of a service resembles a stall, but has more in it.
    let state =
        serde_json::json!({ "squall_stall": Stall::new(1, 1, "f".into(), "".into()), "x": 1 });
    let (node, saw) = (NodeId(1), Observation::State { state });
    let last = [summary, EntryKind::Node { node, saw }];
    history.extend(last.map(|what| Entry {
        t: SimTime(5),
        what,
    }));
    assert_eq!(
        to_line(&history[0]),
        r#"{"t":1,"what":{"notice":{"incident":{"host":{"client":2},"kind":"failed-command","message":"a/b.sh exited with code 1","output":[],"client":2,"is_expected":false,"identity":{"command":"a/b.sh"}}}}}"#
    );
    let mut text = Vec::new();
    write_jsonl(&history, &mut text).unwrap();
    assert_eq!(read(&text), history);
    assert_eq!(
        String::from_utf8(text)
            .unwrap()
            .matches("\"notice\"")
            .count(),
        5
    );
}

#[test]
fn format_6_has_the_same_identities_and_digest() {
    let (old, new) = (read(FORMAT_6.as_bytes()), current());
    let identities = |history: &History| {
        Vec::from_iter(incidents(history).map(|(_, host, it)| (host, identity_of(&it))))
    };
    assert_eq!(identities(&old).len(), 2);
    assert_eq!(identities(&old), identities(&new));
    assert!(stalls(&old).eq(stalls(&new)));
    assert_eq!(digest_of(&old), digest_of(&new));
    assert_ne!(digest_of(&new), digest_of(&new[1..]));
}

#[test]
fn a_malformed_notice_is_reported_with_its_line() {
    let text = "{\"squall_history\":7}\n{\"t\":1,\"what\":{\"notice\":{\"stall\":{}}}}\n";
    let error = read_jsonl(text.as_bytes(), Codec::UNTYPED).unwrap_err();
    assert_eq!(error.line(), Some(2));
    assert!(
        error.to_string().contains("missing field `node`"),
        "{error}"
    );
}
