//! Builds histories of [`Call`]s for tests.

use crate::ops::{
    ClientId, Entry, EntryKind, NodeId, Observation, OpId, Output, Role, SimTime,
    call::{Body, Call, Header, Rejection, Reply},
};

/// A history of the built-in cluster, in which each operation takes 10 ms.
#[derive(Clone)]
pub(super) struct Script {
    pub(super) entries: Vec<Entry>,
    /// The header of the next responses.
    pub(super) header: Header,
    millis: u64,
}

pub(super) fn rejected(reason: Rejection) -> Body {
    let code = reason.code().unwrap_or_default().to_string();
    Body::Rejected { reason, code }
}

impl Script {
    /// Returns a history in which node 1 leads term 1 and responds.
    pub(super) fn new() -> Script {
        let header = Header {
            cluster: 7,
            member: 1,
            revision: 5,
            term: 1,
        };
        let script = Script {
            entries: vec![],
            header,
            millis: 0,
        };
        let leads = Observation::Role {
            term: 1,
            role: Role::Leader,
            leader: None,
        };
        script
            .node(Observation::Forgot { before: 0 })
            .node(leads)
            .wait(10)
    }

    pub(super) fn add(mut self, what: EntryKind) -> Script {
        let t = SimTime(self.millis * 1_000_000);
        self.entries.push(Entry { t, what });
        self
    }

    /// Adds an observation of node 1.
    pub(super) fn node(self, saw: Observation) -> Script {
        self.add(EntryKind::Node {
            node: NodeId(1),
            saw,
        })
    }

    pub(super) fn healed(self) -> Script {
        self.add(EntryKind::Healed {
            within: 1,
            nodes: vec![],
        })
    }

    pub(super) fn wait(mut self, millis: u64) -> Script {
        self.millis += millis;
        self
    }

    /// Changes the header of the next responses.
    pub(super) fn with(mut self, change: impl FnOnce(&mut Header)) -> Script {
        change(&mut self.header);
        self
    }

    /// Adds an operation. Without a response, its outcome is unknown.
    pub(super) fn call(self, call: Call, response: impl Into<Option<Body>>) -> Script {
        let (client, op) = (ClientId(1), OpId(self.entries.len() as u64));
        let header = Some(self.header);
        let script = self
            .add(EntryKind::Invoke {
                client,
                op,
                ask: call.into(),
            })
            .wait(10);
        let Some(body) = response.into() else {
            let why = String::new();
            return script.add(EntryKind::Info { op, why });
        };
        let output = Output::from(Reply { header, body });
        script.add(EntryKind::Ok {
            op,
            output,
            position: None,
        })
    }
}
