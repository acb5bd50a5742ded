//! The description of a command to test.

use crate::{guard::known::KnownSources, search::sweep::Shard};
use squall_history::USUAL_STALL_MAX;
use squall_input::secrets::{Found, Secrets, from_shell};
use squall_scenario::CrashStates;
use std::{collections::BTreeMap, ops::Range, path::PathBuf, time::Duration};

/// The number of seeds of each test, unless the user chooses a number or a budget.
pub(super) const DEFAULT_SCHEDULES: u64 = 200;

/// The most seeds of a suite's test that has no place, unless the user chooses a budget.
pub(super) const SEEDS_WITHOUT_PLACES: u64 = 20;

/// The factor by which a build with `-race` gets fewer seeds and less time.
pub(super) const RACE_DIVISOR: u64 = 4;

/// The simulated time within which a command must exit, unless the user chooses it.
pub(crate) const DEFAULT_TIMEOUT: Duration = Duration::from_secs(120);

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
    /// The values that have replaced variables in the three commands, and that no file may store.
    pub(crate) secrets: Secrets,
    /// The seeds of the thread schedules.
    pub seeds: Range<u64>,
    /// The simulated time within which each command must exit.
    pub timeout: Duration,
    /// The longest stall of a thread.
    pub max_stall: Duration,
    /// The names of the tests, regressions and checks that may remain without a result.
    pub allow_untested: Vec<String>,
}

impl TestCommand {
    /// Describes a command with the default settings.
    pub fn new(words: Vec<String>, check: Option<String>) -> TestCommand {
        TestCommand {
            seeds: 0..if check.is_some() {
                20
            } else {
                DEFAULT_SCHEDULES
            },
            words,
            check,
            prepare: None,
            env: BTreeMap::new(),
            mounts: vec![],
            is_like_ext4: false,
            cpu_model: None,
            states: 6,
            chosen_states: None,
            secrets: Secrets::default(),
            timeout: DEFAULT_TIMEOUT,
            max_stall: USUAL_STALL_MAX,
            allow_untested: vec![],
        }
    }

    /// Returns this command with the value of each variable such as `${env.SQUALL_SECRET_A}`.
    ///
    /// # Errors
    /// Names a variable that is not set.
    pub(super) fn with_secrets(&self) -> Result<TestCommand, String> {
        let (mut command, mut found) = (self.clone(), Found::new());
        let others = command.check.iter_mut().chain(&mut command.prepare);
        for text in command.words.iter_mut().chain(others) {
            let values = from_shell(text)?;
            *text = Secrets::of_values(&values).fill_variables(text);
            found.extend(values);
        }
        command.secrets = Secrets::of_values(&found);
        Ok(command)
    }

    /// Returns the time by which a schedule can make a thread late. It does not count as a hang.
    pub(super) fn lateness(&self) -> Duration {
        if self.max_stall > USUAL_STALL_MAX {
            self.max_stall
        } else {
            Duration::ZERO
        }
    }
}

/// The further options of `squall test`.
#[derive(Default)]
pub struct TestRun {
    /// The failures that do not fail the test.
    pub known: KnownSources,
    /// The part of the schedules and crashes to run. Every shard has the undisturbed runs.
    pub shard: Option<Shard>,
    /// True if only the budget limits the number of seeds.
    pub fills_budget: bool,
    /// True if the user has not chosen the budget, which a loaded machine then extends.
    pub has_default_budget: bool,
    /// The percentage of the budget for finding the causes of failures, if it is not the default.
    pub cause_percent: Option<u64>,
}

/// Chooses the disk states at each crash point, by their names or their number.
pub fn set_crash_states(command: &mut TestCommand, states: CrashStates) {
    command.states = states.count();
    command.chosen_states = Some(states);
}
