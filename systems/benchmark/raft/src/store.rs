//! The state machine. A command is `SESSION SEQUENCE OPERATION KEY ARGUMENT...`, or empty.

use crate::{
    bug::Bug,
    message::{Reply, numbers},
};
use std::collections::BTreeMap;

#[derive(Default)]
pub struct Store {
    values: BTreeMap<String, String>,
    /// The sequence number and status of each session's latest command. Sessions never expire.
    sessions: BTreeMap<u64, (u64, u16)>,
}

impl Store {
    pub fn get(&self, key: &str) -> Reply {
        self.values
            .get(key)
            .map_or((404, String::new()), |value| (200, value.clone()))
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
            }
        }
        store
    }
}
