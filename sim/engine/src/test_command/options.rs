//! The description of a command to test.

use squall_scenario::internal::CrashStates;
use std::{collections::BTreeMap, ops::Range, path::PathBuf, time::Duration};

/// A command to test in the current directory.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct TestCommand {
    /// The program and its arguments.
    pub words: Vec<String>,
    /// The shell command that must succeed after each run and each crash.
    pub check: Option<String>,
    /// The shell command that runs first. Its files are durable.
    pub prepare: Option<String>,
    /// The environment variables of all three commands.
    pub env: BTreeMap<String, String>,
    /// Further paths of the host that the commands can read.
    pub mounts: Vec<PathBuf>,
    /// Whether the disk has the guarantees of ext4, instead of only those of POSIX.
    pub is_like_ext4: bool,
    /// The `cpu_model` of the system file, unless it is the default.
    pub cpu_model: Option<String>,
    /// The number of disk states at each crash point, from 1 to 8.
    pub states: u64,
    /// The states that the command line chose, which replace that number.
    pub(crate) chosen_states: Option<CrashStates>,
    /// The seeds of the thread schedules.
    pub seeds: Range<u64>,
    /// The simulated time within which each command must exit.
    pub timeout: Duration,
    /// The longest stall of a thread.
    pub max_stall: Duration,
}

impl TestCommand {
    /// Describes a command with the default settings.
    pub fn new(words: Vec<String>, check: Option<String>) -> TestCommand {
        TestCommand {
            seeds: 0..if check.is_some() { 20 } else { 200 },
            words,
            check,
            prepare: None,
            env: BTreeMap::new(),
            mounts: vec![],
            is_like_ext4: false,
            cpu_model: None,
            states: 6,
            chosen_states: None,
            timeout: Duration::from_secs(120),
            max_stall: Duration::from_millis(8),
        }
    }
}

/// Chooses the disk states at each crash point, by their names or their number.
pub fn set_crash_states(command: &mut TestCommand, states: CrashStates) {
    (command.states, command.chosen_states) = (states.count(), Some(states));
}
