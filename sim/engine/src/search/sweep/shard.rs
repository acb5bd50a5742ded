//! Parses a shard such as `1/4`, or detects it from a scheduler's environment variables.

use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr};

/// One of several equal parts of a sweep.
///
/// A shard is displayed as `1/4`, and can be parsed from `1/4` or `slice:1/4`. Parsing `auto`
/// detects the shard with [`Shard::from_env`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Shard(u64, u64);

/// An error in parsing or detecting a [`Shard`].
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ShardError {
    /// The given text is neither a valid shard, such as `1/4`, nor `auto`.
    #[error("`{0}` is not a shard such as 1/4. Pass INDEX/COUNT, or `auto` to detect the shard")]
    Syntax(String),
    /// No environment variable of a supported job scheduler, such as Slurm, is set.
    #[error("cannot detect the shard: none of {} is set", SCHEDULERS.map(|s| s.index).join(", "))]
    NoScheduler,
    /// Only some of the job scheduler's environment variables are set.
    #[error("{set} is set, but {missing} is not: set {missing} to the number of tasks")]
    MissingVariable {
        /// The variable that is set.
        set: &'static str,
        /// The variable that is missing.
        missing: &'static str,
    },
    /// A variable's value is not a number.
    #[error("{variable} is `{value}`, which is not a number")]
    NotANumber {
        /// The variable's name.
        variable: &'static str,
        /// The variable's value.
        value: String,
    },
    /// The task indexes of a Slurm job array do not form an evenly spaced range.
    #[error(
        "Slurm task {task} is not in the range that starts at {first} with step {step}: specify \
         the job array as a range, such as --array=1-8"
    )]
    NotARange {
        /// This task's index.
        task: u64,
        /// The index of the first task.
        first: u64,
        /// The difference between consecutive task indexes.
        step: u64,
    },
    /// The task's index is out of range for the number of tasks.
    #[error(
        "{scheduler} reports task {task} of {count}, which is out of range (tasks are numbered \
         from {first})"
    )]
    OutOfRange {
        /// The scheduler's name.
        scheduler: &'static str,
        /// This task's index.
        task: u64,
        /// The number of tasks.
        count: u64,
        /// The index of the first task.
        first: u64,
    },
}

/// The environment variables through which a scheduler identifies a task.
#[derive(Clone, Copy)]
struct Scheduler {
    name: &'static str,
    /// The variable that holds the task's index.
    index: &'static str,
    /// The index of the first task.
    first: u64,
    /// The variable that holds the number of tasks.
    count: &'static str,
}

/// The known schedulers, in order of precedence.
const SCHEDULERS: [Scheduler; 4] = [
    Scheduler {
        name: "SQUALL_SHARD_INDEX",
        index: "SQUALL_SHARD_INDEX",
        first: 0,
        count: "SQUALL_SHARDS",
    },
    Scheduler {
        name: "Slurm",
        index: "SLURM_ARRAY_TASK_ID",
        first: 0,
        count: "SLURM_ARRAY_TASK_COUNT",
    },
    Scheduler {
        name: "Kubernetes",
        index: "JOB_COMPLETION_INDEX",
        first: 0,
        count: "SQUALL_SHARDS",
    },
    Scheduler {
        name: "GitLab",
        index: "CI_NODE_INDEX",
        first: 1,
        count: "CI_NODE_TOTAL",
    },
];

impl Shard {
    /// Creates shard `index` of `count`. Returns `None` unless `index` is in `1..=count`.
    pub fn new(index: u64, count: u64) -> Option<Shard> {
        (1..=count).contains(&index).then_some(Shard(index, count))
    }

    /// Returns the shard's index, counted from 1.
    pub fn index(self) -> u64 {
        self.0
    }

    /// Returns the number of shards.
    pub fn count(self) -> u64 {
        self.1
    }

    /// Detects the shard from `SQUALL_SHARD_INDEX` and `SQUALL_SHARDS`, or from the variables of
    /// Slurm, Kubernetes or GitLab.
    pub fn from_env() -> Result<Shard, ShardError> {
        detect(|name| std::env::var(name).ok())
    }
}

impl FromStr for Shard {
    type Err = ShardError;

    fn from_str(text: &str) -> Result<Shard, ShardError> {
        if text == "auto" {
            return Shard::from_env();
        }
        let fraction = text.strip_prefix("slice:").unwrap_or(text).split_once('/');
        fraction
            .and_then(|(index, count)| Shard::new(index.parse().ok()?, count.parse().ok()?))
            .ok_or_else(|| ShardError::Syntax(text.to_string()))
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.index(), self.count())
    }
}

/// Detects the shard from the variables of the first scheduler whose index variable is set. `env`
/// looks up an environment variable.
fn detect(env: impl Fn(&str) -> Option<String>) -> Result<Shard, ShardError> {
    let scheduler = SCHEDULERS.into_iter().find(|s| env(s.index).is_some());
    let scheduler = scheduler.ok_or(ShardError::NoScheduler)?;
    let number = |variable: &'static str| -> Result<u64, ShardError> {
        let value = env(variable).ok_or(ShardError::MissingVariable {
            set: scheduler.index,
            missing: variable,
        })?;
        let parsed = value.trim().parse();
        parsed.map_err(|_| ShardError::NotANumber { variable, value })
    };
    let mut task = number(scheduler.index)?;
    let count = number(scheduler.count)?;
    if scheduler.name == "Slurm" {
        // An array can start at any index and have a step: --array=1-10:4 has 1, 5 and 9.
        let first = number("SLURM_ARRAY_TASK_MIN")?;
        let step = number("SLURM_ARRAY_TASK_STEP").unwrap_or(1).max(1);
        if task < first || !(task - first).is_multiple_of(step) {
            return Err(ShardError::NotARange { task, first, step });
        }
        task = (task - first) / step;
    }
    task.checked_sub(scheduler.first)
        .and_then(|offset| Shard::new(offset.checked_add(1)?, count))
        .ok_or(ShardError::OutOfRange {
            scheduler: scheduler.name,
            task,
            count,
            first: scheduler.first,
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Detects the shard in an environment that is given as `NAME=value` pairs.
    fn detect_in(env: &str) -> Result<Shard, ShardError> {
        detect(|name| {
            let mut pairs = env.split_whitespace().filter_map(|p| p.split_once('='));
            let (_, value) = pairs.find(|(key, _)| *key == name)?;
            Some(value.to_string())
        })
    }

    #[test]
    fn detects_the_shard_of_each_scheduler() {
        for (env, expected) in [
            (
                "SLURM_ARRAY_TASK_ID=9 SLURM_ARRAY_TASK_MIN=1 SLURM_ARRAY_TASK_STEP=4 \
                 SLURM_ARRAY_TASK_COUNT=3",
                Shard(3, 3),
            ),
            (
                "SLURM_ARRAY_TASK_ID=0 SLURM_ARRAY_TASK_MIN=0 SLURM_ARRAY_TASK_COUNT=8",
                Shard(1, 8),
            ),
            ("JOB_COMPLETION_INDEX=0 SQUALL_SHARDS=5", Shard(1, 5)),
            ("CI_NODE_INDEX=1 CI_NODE_TOTAL=2", Shard(1, 2)),
            (
                "SQUALL_SHARD_INDEX=3 SQUALL_SHARDS=4 CI_NODE_INDEX=9 CI_NODE_TOTAL=9",
                Shard(4, 4),
            ),
        ] {
            assert_eq!(detect_in(env), Ok(expected), "{env}");
        }
    }

    #[test]
    fn rejects_an_incomplete_or_inconsistent_environment() {
        for (env, expected) in [
            ("", "none of SQUALL_SHARD_INDEX, SLURM_ARRAY_TASK_ID"),
            ("JOB_COMPLETION_INDEX=0", "SQUALL_SHARDS is not"),
            ("CI_NODE_INDEX=0 CI_NODE_TOTAL=2", "task 0 of 2"),
            ("CI_NODE_INDEX=x CI_NODE_TOTAL=2", "CI_NODE_INDEX is `x`"),
            (
                "SLURM_ARRAY_TASK_ID=7 SLURM_ARRAY_TASK_MIN=1 SLURM_ARRAY_TASK_STEP=4 \
                 SLURM_ARRAY_TASK_COUNT=3",
                "not in the range",
            ),
        ] {
            let message = detect_in(env).unwrap_err().to_string();
            assert!(message.contains(expected), "{env}: {message}");
        }
    }

    #[test]
    fn parses_only_shards_in_range() {
        assert_eq!("slice:2/3".parse(), Ok(Shard(2, 3)));
        assert_eq!("1/1".parse(), Ok(Shard(1, 1)));
        for text in ["3/2", "0/2", "x"] {
            assert!(text.parse::<Shard>().is_err(), "{text}");
        }
    }
}
