//! Tests which failed requests count against a graceful restart.

use super::*;
use squall_history::{BootData, ClientId, EffectResult, FaultRef, Untyped};

type Timed = Vec<(u64, EntryKind)>;

fn effect(at: u64, id: &str, node: u32, change: Change, result: EffectResult) -> (u64, EntryKind) {
    let (fault, on) = (
        FaultRef::from_planned_id(id),
        vec![Party::Node(NodeId(node))],
    );
    (
        at,
        EntryKind::Effect(Box::new(Effect {
            fault,
            on,
            change,
            result,
        })),
    )
}

/// Returns a graceful restart that takes 2 s.
fn restart(at: u64, node: u32) -> Timed {
    let (stop, id) = (
        Change::Stop {
            signal: "SIGTERM".into(),
        },
        format!("stop-{node}"),
    );
    let saw = Observation::Booted {
        incarnation: 2,
        data: BootData::Empty,
    };
    vec![
        effect(at, &id, node, stop, EffectResult::Started),
        (
            at + 2_000,
            EntryKind::Node {
                node: NodeId(node),
                saw,
            },
        ),
        effect(at + 2_000, &id, node, Change::Boot, EffectResult::Stopped),
    ]
}

fn pause(from: u64, to: u64) -> Timed {
    let steps = [(from, EffectResult::Started), (to, EffectResult::Stopped)];
    Vec::from_iter(steps.map(|(at, result)| effect(at, "pause-1", 4, Change::Pause, result)))
}

/// Returns an operation at n1. Its outcome is unknown, unless it has a failure code.
fn request(id: u64, from: u64, to: u64, code: Option<&str>) -> Timed {
    let (client, op, why) = (ClientId(id as u32), OpId(id), String::new());
    let end = match code {
        Some(code) => EntryKind::Fail {
            op,
            code: code.into(),
            why,
        },
        None => EntryKind::Info { op, why },
    };
    let ask = Untyped("put".into()).into();
    vec![
        (from, EntryKind::Invoke { client, op, ask }),
        (
            from,
            EntryKind::Asks {
                client,
                node: NodeId(1),
            },
        ),
        (to, end),
    ]
}

/// Returns the number of dropped requests of each restart that counts. n1 is a proxy for n2 and n3,
/// and n4 is their database.
fn dropped(parts: &[Timed]) -> Vec<usize> {
    let nodes = |ids: &[u32]| ids.iter().copied().map(NodeId).collect();
    let terms = Terms {
        own_graces: BTreeMap::new(),
        guaranteed: nodes(&[1, 2, 3]),
        contacts: nodes(&[1]),
        irreplaceable: nodes(&[1, 4]),
        delivery: Some(Duration::from_millis(3)),
        grace: Duration::from_secs(1),
        aftermath: Duration::from_secs(10),
    };
    let output = Untyped("done".into()).into();
    let mut all = parts.concat();
    all.push((
        0,
        EntryKind::Ok {
            op: OpId(99),
            output,
            position: None,
        },
    ));
    all.sort_by_key(|(at, _)| *at);
    let entry = |(at, what)| Entry {
        t: SimTime(0) + Duration::from_millis(at),
        what,
    };
    let count = |notice| match notice {
        Notice::GracefulRestart { dropped, .. } => dropped.len(),
        other => panic!("{other:?}"),
    };
    let history = Vec::from_iter(all.into_iter().map(entry));
    Vec::from_iter(terms.assess(&history).into_iter().map(count))
}

#[test]
fn a_request_counts_only_if_the_restart_alone_explains_its_failure() {
    let (api, lost) = (|| restart(20_000, 2), || request(1, 19_990, 20_010, None));
    let kill = |at| vec![effect(at, "stop-2", 2, Change::Kill, EffectResult::Started)];
    let late = || request(1, 20_000, 21_600, None);
    let cases: &[(&[Timed], &[usize])] = &[
        (&[api()], &[0]),
        (&[api(), lost()], &[1]),
        (
            &[api(), request(1, 22_500, 22_510, Some("unavailable"))],
            &[1],
        ),
        (
            &[api(), request(1, 20_500, 20_510, Some("not-found"))],
            &[0],
        ),
        (&[restart(20_000, 4), lost()], &[]),
        // Other faults, before, during and after the request.
        (&[pause(1_000, 2_000), api(), lost()], &[1]),
        (&[pause(1_000, 15_000), api(), lost()], &[]),
        (&[api(), pause(20_005, 21_000), lost()], &[0]),
        (&[api(), pause(20_020, 21_000), lost()], &[1]),
        (&[api(), restart(20_001, 3), lost()], &[0]),
        (&[restart(17_000, 3), api(), lost()], &[0, 1]),
        (&[api(), kill(20_100), late()], &[0]),
        (&[api(), kill(21_500), late()], &[1]),
        // Requests fail without any fault.
        (&[request(2, 5_000, 5_010, None), api(), lost()], &[]),
        // The clients contact the restarted node.
        (&[restart(20_000, 1), lost()], &[1]),
        (
            &[restart(20_000, 1), request(1, 19_999, 20_010, None)],
            &[0],
        ),
        (
            &[
                restart(20_000, 1),
                request(1, 20_500, 21_500, Some("unavailable")),
            ],
            &[0],
        ),
    ];
    for (index, (parts, expected)) in cases.iter().enumerate() {
        assert_eq!(dropped(parts), *expected, "case {index}");
    }
}
