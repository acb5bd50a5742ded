//! The state machine. A command is `SESSION SEQUENCE OPERATION KEY ARGUMENT...`, or empty.

use crate::{
    bug::Bug,
    message::{Reply, numbers},
};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub struct Store {
    values: BTreeMap<String, String>,
    /// The sequence number and status of each session's latest command. Sessions never expire.
    sessions: BTreeMap<u64, (u64, u16)>,
    /// For the audit: the keys and values of known writes. Workloads never write a value twice.
    written: BTreeSet<(String, String)>,
}

fn audits_writes() -> bool {
    Bug::RetryGetsNewSequence.on() || Bug::SnapshotOmitsSessions.on()
}

impl Store {
    pub fn get(&self, key: &str) -> Reply {
        self.values
            .get(key)
            .map_or((404, String::new()), |value| (200, value.clone()))
    }

    /// Returns a session's latest sequence number, or 0.
    pub fn latest(&self, session: u64) -> u64 {
        self.sessions.get(&session).map_or(0, |(latest, _)| *latest)
    }

    /// Returns a command's status if it is the latest of its session.
    pub fn status(&self, [session, sequence]: [u64; 2]) -> Option<u16> {
        let (latest, status) = *self.sessions.get(&session)?;
        (latest == sequence).then_some(status)
    }

    /// For the audit: records a command's write, and returns whether it was already known.
    pub fn repeats(&mut self, command: &str) -> bool {
        let mut words = command.split(' ').skip(3);
        audits_writes()
            && match (words.next(), words.last()) {
                (Some(key), Some(value)) => !self.written.insert((key.into(), value.into())),
                _ => false,
            }
    }

    /// Applies a command unless it is a duplicate, and returns its status.
    pub fn apply(&mut self, command: &str) -> u16 {
        let Some(([session, sequence], operation)) = numbers(command) else {
            return 200;
        };
        match self.sessions.get(&session) {
            // A session waits only for its latest command, so an older one's status is unused.
            Some(&(latest, status)) if sequence <= latest => status,
            _ => {
                let repeated = self.repeats(command);
                Bug::RetryGetsNewSequence.triggered_if(repeated);
                Bug::SnapshotOmitsSessions.triggered_if(repeated);
                let status = self.execute(operation);
                self.sessions.insert(session, (sequence, status));
                status
            }
        }
    }

    fn execute(&mut self, operation: &str) -> u16 {
        match operation.split(' ').collect::<Vec<_>>()[..] {
            ["put", key, value] => _ = self.values.insert(key.into(), value.into()),
            ["cas", key, expected, value] => match self.values.get_mut(key) {
                Some(current) if current == expected => *current = value.into(),
                _ => return 409,
            },
            ["add", key, value] => self
                .values
                .entry(key.into())
                .or_default()
                .extend([value, " "]),
            _ => return 400,
        }
        200
    }

    pub fn encode(&self) -> String {
        let values = self
            .values
            .iter()
            .map(|(key, value)| format!("{key} {value}\t"));
        if Bug::SnapshotOmitsSessions.on() {
            return values.collect();
        }
        let sessions = self
            .sessions
            .iter()
            .map(|(id, (sequence, status))| format!("{id} {sequence} {status}\t"));
        values.chain(sessions).collect()
    }

    pub fn decode(image: &str) -> Self {
        let mut store = Self::default();
        for item in image.split_terminator('\t') {
            // Keys start with a slash, so they are never numbers.
            if let Some(([id, sequence, status], _)) = numbers(item) {
                store.sessions.insert(id, (sequence, status as u16));
            } else {
                let (key, value) = item.split_once(' ').expect("a key and a value");
                store.values.insert(key.into(), value.into());
                if audits_writes() {
                    let writes = value.split(' ').map(|value| (key.into(), value.into()));
                    store.written.extend(writes);
                }
            }
        }
        store
    }
}
