//! The command and the schedule of a node's health check.
//!
//! Starting a program is expensive, and Docker does nothing about a container that becomes unhealthy.
//! A check therefore runs only from a boot until it passes.

use crate::{
    file::{Command, Health, HealthKeys},
    template::Template,
};
use squall_image::{Health as ImageHealth, Image};
use squall_scenario::{language::default_arguments, values::List};
use std::time::Duration;

/// Docker's defaults.
const INTERVAL: Duration = Duration::from_secs(30);
const TIMEOUT: Duration = Duration::from_secs(30);
const START_INTERVAL: Duration = Duration::from_secs(5);
const RETRIES: u32 = 3;

/// The bounds of the pause before a check after a restart.
const RECHECK_MIN: Duration = Duration::from_millis(250);
const RECHECK_MAX: Duration = Duration::from_secs(2);

/// The longest time that an image can specify, and that the setup allows for a check to pass.
const TIME_MAX: Duration = Duration::from_secs(3600);

#[derive(Clone)]
pub(crate) struct HealthCheck {
    pub(crate) command: Command,
    interval: Duration,
    pub(crate) retries: u32,
    pub(crate) start_period: Duration,
    start_interval: Duration,
}

impl HealthCheck {
    /// Combines the key `health` with the image's check. Fails if the key has no command to apply to.
    pub(crate) fn of(key: Option<&Health>, image: Option<&Image>) -> Result<Option<Self>, String> {
        let keys: HealthKeys = match key {
            Some(Health(None)) => return Ok(None),
            Some(Health(Some(keys))) => keys.clone(),
            None => default_arguments(),
        };
        let base = image.and_then(|it| it.config().health.as_ref());
        let Some(run) = keys.run.or_else(|| words_of(base?)) else {
            let message = "the image has no health check, so `health` needs the key `run`";
            return key.map_or(Ok(None), |_| Err(message.to_string()));
        };
        let time = |own: Option<Duration>, inherited: Option<Duration>, default| {
            own.or(inherited.filter(|it| !it.is_zero()))
                .unwrap_or(default)
                .min(TIME_MAX)
        };
        let retries = base.and_then(|it| it.retries).filter(|it| *it > 0);
        Ok(Some(HealthCheck {
            command: Command {
                run: Some(run),
                until: None,
                timeout: time(keys.timeout, base.and_then(|it| it.timeout), TIMEOUT),
            },
            interval: time(keys.interval, base.and_then(|it| it.interval), INTERVAL),
            retries: keys
                .retries
                .map(|it| it.to_u32())
                .or(retries)
                .unwrap_or(RETRIES),
            start_period: time(
                keys.start_period,
                base.and_then(|it| it.start_period),
                Duration::ZERO,
            ),
            start_interval: time(
                keys.start_interval,
                base.and_then(|it| it.start_interval),
                START_INTERVAL,
            ),
        }))
    }

    /// Returns the pause before the next check of a program that has run for `elapsed`.
    ///
    /// The first start follows Docker's schedule, because an earlier check might pass on an entry
    /// point's temporary server. Later, that schedule would make a recovery look slow.
    pub(crate) fn pause(&self, elapsed: Duration, is_first_start: bool) -> Duration {
        if !is_first_start {
            elapsed.clamp(RECHECK_MIN, RECHECK_MAX)
        } else if elapsed < self.start_period {
            self.start_interval
        } else {
            self.interval
        }
    }

    /// Returns the time after which a node whose checks fail at once is unhealthy.
    pub(crate) fn allowance(&self) -> Duration {
        (self.start_period + self.interval * self.retries).min(TIME_MAX)
    }
}

/// Converts the `Test` of an image's check to a program and its arguments.
fn words_of(check: &ImageHealth) -> Option<List<Template>> {
    let (form, rest) = check.test.split_first().filter(|it| !it.1.is_empty())?;
    let shell = match (form.as_str(), &check.shell) {
        ("CMD", _) => vec![],
        ("CMD-SHELL", Some(shell)) => shell.iter().map(String::as_str).collect(),
        ("CMD-SHELL", None) => vec!["/bin/sh", "-c"],
        _ => return None,
    };
    let words = shell.into_iter().chain(rest.iter().map(String::as_str));
    Some(List(words.map(Template::literal).collect()))
}
