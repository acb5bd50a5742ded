//! The options that limit each run of a command.

use squall_engine::Limits;
use squall_input::units;
use std::time::Duration;

#[derive(clap::Args)]
pub(crate) struct LimitOptions {
    /// Wall-clock limit for one run [default: none, or 5m in `test`]
    #[arg(long, value_name = "TIME", value_parser = units::time_limit, help_heading = "Limits")]
    run_timeout: Option<Duration>,
    /// Memory limit for one run, including its programs [default: none, or 2GiB in `test`]
    #[arg(long, value_name = "SIZE", help_heading = "Limits")]
    #[arg(value_parser = crate::commands::sweep::parse_memory_limit)]
    memory_limit: Option<u64>,
}

impl From<LimitOptions> for Limits {
    fn from(options: LimitOptions) -> Limits {
        Limits {
            wall_time: options.run_timeout,
            ignores_load: false,
            memory: options.memory_limit,
        }
    }
}
