//! Which part of a sweep this process is to run: `1/4`, or as the scheduler says that started it.

/// One of n equal parts, from 1 on.
pub(super) type Part = (u64, u64);

/// Where schedulers say which of how many tasks a process is.
struct Scheduler {
    name: &'static str,
    /// The variable with the task's number, and the number of the first one.
    index: (&'static str, u64),
    /// How many there are.
    count: &'static str,
}

const SCHEDULERS: [Scheduler; 4] = [
    Scheduler {
        name: "SQUALL_SHARD_INDEX",
        index: ("SQUALL_SHARD_INDEX", 0),
        count: "SQUALL_SHARDS",
    },
    Scheduler {
        name: "Slurm",
        index: ("SLURM_ARRAY_TASK_ID", 0),
        count: "SLURM_ARRAY_TASK_COUNT",
    },
    Scheduler {
        name: "Kubernetes",
        index: ("JOB_COMPLETION_INDEX", 0),
        count: "SQUALL_SHARDS",
    },
    Scheduler {
        name: "GitLab",
        index: ("CI_NODE_INDEX", 1),
        count: "CI_NODE_TOTAL",
    },
];

/// Reads `1/4`, `slice:1/4` or `auto`.
pub(super) fn part(text: &str) -> Result<Part, String> {
    match text {
        "auto" => scheduled(|name| std::env::var(name).ok()),
        _ => {
            let parse = || {
                let (i, n) = text
                    .strip_prefix("slice:")
                    .unwrap_or(text)
                    .split_once('/')?;
                in_range(i.parse().ok()?, n.parse().ok()?)
            };
            parse().ok_or_else(|| format!("`{text}` is not a shard such as 1/4, or `auto`"))
        }
    }
}

fn in_range(i: u64, n: u64) -> Option<Part> {
    (1 <= i && i <= n).then_some((i, n))
}

/// The part of the first scheduler that says one.
fn scheduled(says: impl Fn(&str) -> Option<String>) -> Result<Part, String> {
    let Some(Scheduler {
        name,
        index: (index, first),
        count,
    }) = SCHEDULERS.iter().find(|s| says(s.index.0).is_some())
    else {
        let known: Vec<&str> = SCHEDULERS.iter().map(|s| s.index.0).collect();
        return Err(format!(
            "cannot detect the shard: none of {} is set",
            known.join(", ")
        ));
    };
    let number = |variable: &str| {
        let value = says(variable).ok_or_else(|| {
            format!("{index} is set, but {variable} is not: set it to the number of tasks")
        })?;
        value
            .trim()
            .parse::<u64>()
            .map_err(|_| format!("{variable} is `{value}`, which is not a number"))
    };
    let (mut at, n) = (number(index)?, number(count)?);
    let mut first = *first;
    if *name == "Slurm" {
        // Arrays begin anywhere, and may leave numbers out: --array=1-10:4 has 1, 5 and 9.
        first = number("SLURM_ARRAY_TASK_MIN")?;
        let step = says("SLURM_ARRAY_TASK_STEP")
            .and_then(|step| step.trim().parse().ok())
            .unwrap_or(1)
            .max(1);
        if at < first || !(at - first).is_multiple_of(step) {
            return Err(format!(
                "task {at} is not in a range from {first} with step {step}: give the array as a range, such as --array=1-8"
            ));
        }
        (at, first) = ((at - first) / step, 0);
    }
    at.checked_sub(first)
        .and_then(|at| in_range(at + 1, n))
        .ok_or_else(|| {
            format!("{name} reports task {at} of {n}, which is out of range (the first is {first})")
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_scheduler_counts_in_its_own_way() {
        let told = |set: &str| {
            let set: Vec<(String, String)> = set
                .split_whitespace()
                .filter_map(|pair| pair.split_once('='))
                .map(|(k, v)| (k.to_string(), v.to_string()))
                .collect();
            scheduled(|name| {
                set.iter()
                    .find(|(known, _)| known == name)
                    .map(|(_, value)| value.clone())
            })
        };
        for (set, expect) in [
            (
                "SLURM_ARRAY_TASK_ID=9 SLURM_ARRAY_TASK_MIN=1 SLURM_ARRAY_TASK_STEP=4 SLURM_ARRAY_TASK_COUNT=3",
                (3, 3),
            ),
            (
                "SLURM_ARRAY_TASK_ID=0 SLURM_ARRAY_TASK_MIN=0 SLURM_ARRAY_TASK_COUNT=8",
                (1, 8),
            ),
            ("JOB_COMPLETION_INDEX=0 SQUALL_SHARDS=5", (1, 5)),
            ("CI_NODE_INDEX=1 CI_NODE_TOTAL=2", (1, 2)),
            (
                "SQUALL_SHARD_INDEX=3 SQUALL_SHARDS=4 CI_NODE_INDEX=9 CI_NODE_TOTAL=9",
                (4, 4),
            ),
        ] {
            assert_eq!(told(set), Ok(expect), "{set}");
        }
        for (set, expect) in [
            ("", "none of SQUALL_SHARD_INDEX, SLURM_ARRAY_TASK_ID"),
            ("JOB_COMPLETION_INDEX=0", "SQUALL_SHARDS is not"),
            ("CI_NODE_INDEX=0 CI_NODE_TOTAL=2", "task 0 of 2"),
            ("CI_NODE_INDEX=x CI_NODE_TOTAL=2", "CI_NODE_INDEX is `x`"),
            (
                "SLURM_ARRAY_TASK_ID=7 SLURM_ARRAY_TASK_MIN=1 SLURM_ARRAY_TASK_STEP=4 SLURM_ARRAY_TASK_COUNT=3",
                "not in a range",
            ),
        ] {
            let said = told(set).unwrap_err();
            assert!(said.contains(expect), "{set}: {said}");
        }
        assert_eq!((part("slice:2/3"), part("1/1")), (Ok((2, 3)), Ok((1, 1))));
        assert!(part("3/2").is_err() && part("0/2").is_err() && part("x").is_err());
    }
}
