//! The values of `health`, `stop` and `depends_on`.

use super::template::Template;
use super::{commands::TIMEOUT_MAX, values::List};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_scenario::{
    Decoder, Number, Vocabulary,
    language::{Check, Value, arguments, as_written, schema, words},
    yaml::{Kind, Node, SourceLocation},
};
use std::{fmt, time::Duration};

arguments! {
    /// A health check. An omitted key has the image's value, or else Docker's default.
    pub struct HealthKeys, "`health`" {
        /// the program, in the same form as `binary`, and its arguments. It must exit with 0
        run: Option<List<Template>>,
        /// the time before each check
        interval: Option<Duration>,
        /// the time after which a check has failed
        timeout: Option<Duration>,
        /// the number of failures after which the roles that wait for this one cannot start
        retries: Option<Number<1, 1_000_000>>,
        /// the time after a start in which failures do not count
        start_period: Option<Duration>,
        /// the time before each check in `start_period`
        start_interval: Option<Duration>,
    }
    check check_health
}

fn check_health(health: &HealthKeys, check: &mut Check<'_>) {
    let shortest = Duration::from_millis(1);
    check_time("interval", health.interval, shortest, check);
    check_time("timeout", health.timeout, shortest, check);
    check_time("start_interval", health.start_interval, shortest, check);
    check_time("start_period", health.start_period, Duration::ZERO, check);
    let is_program = |it: &Template| {
        !it.source().is_empty()
            && !it
                .source()
                .trim_start_matches("{system_dir}/")
                .contains('{')
    };
    if health
        .run
        .iter()
        .any(|it| !it.0.first().is_some_and(is_program))
    {
        check
            .error(
                "run",
                "`run` must start with a program, without placeholders",
            )
            .help = Some("for example `run: [sh, -c, COMMAND]`".to_string());
    }
}

fn check_time(key: &str, time: Option<Duration>, min: Duration, check: &mut Check<'_>) {
    if time.is_some_and(|it| !(min..=TIMEOUT_MAX).contains(&it)) {
        let message = format!("`{key}` must be from {}ms to 1h", min.as_millis());
        check.error(key, message).help = Some("write a time such as `10s`".to_string());
    }
}

/// The value of `health`, which is empty for `none`.
#[derive(Clone, Debug, PartialEq)]
pub struct Health(pub Option<HealthKeys>);

impl Health {
    /// Returns the program and the arguments, if they are given.
    pub fn words(&self) -> &[Template] {
        let run = self.0.as_ref().and_then(|it| it.run.as_ref());
        run.map_or(&[], |it| &it.0)
    }
}

impl Value for Health {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        match node.kind {
            Kind::Map(_) => Some(Health(Some(HealthKeys::read(decoder, node)?))),
            _ => decoder.scalar(node, &Self::form(), |text| {
                text.eq_ignore_ascii_case("none").then_some(Health(None))
            }),
        }
    }

    fn write(&self) -> Yaml {
        self.0.as_ref().map_or("none".into(), Value::write)
    }

    fn form() -> String {
        format!("`none` or {}", HealthKeys::form())
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [schema::words(["none"]), HealthKeys::schema(vocabulary)] })
    }
}

arguments! {
    /// The way in which a node is stopped gracefully.
    pub struct Stop, "`stop`" {
        /// the signal that replaces SIGTERM. If omitted, the image's
        signal: Option<StopSignal>,
        /// the time after which the node is killed. If omitted, 10s with an image, and otherwise
        /// the fault's `grace`
        grace: Option<Duration>,
    }
    check |stop, check| check_time("grace", stop.grace, Duration::ZERO, check)
}

/// The names of the signals from 1 on.
const SIGNALS: &str = "HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM \
    STKFLT CHLD CONT STOP TSTP TTIN TTOU URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS";

/// The first real-time signal that programs can use, and the last one.
const REALTIME_MIN: i32 = 34;
const REALTIME_MAX: i32 = 64;

/// The number of a Linux signal.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct StopSignal(pub i32);

impl StopSignal {
    /// Parses a signal such as `SIGINT`, `int`, `2` or `SIGRTMIN+3`.
    pub fn parse(text: &str) -> Option<StopSignal> {
        let text = text.to_ascii_uppercase();
        let name = text.strip_prefix("SIG").unwrap_or(&text);
        let offset = |text: &str| match text {
            "" => Some(0),
            _ => text.parse::<i8>().ok().map(i32::from),
        };
        let number = match name.split_at_checked(5) {
            Some(("RTMIN", rest)) => REALTIME_MIN + offset(rest)?,
            Some(("RTMAX", rest)) => REALTIME_MAX + offset(rest)?,
            _ => match SIGNALS.split(' ').position(|it| it == name) {
                Some(index) => index as i32 + 1,
                None => name.parse().ok()?,
            },
        };
        (1..=REALTIME_MAX)
            .contains(&number)
            .then_some(StopSignal(number))
    }
}

impl fmt::Display for StopSignal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match SIGNALS.split(' ').nth(self.0 as usize - 1) {
            Some(name) => write!(f, "SIG{name}"),
            None => write!(f, "SIGRTMIN{:+}", self.0 - REALTIME_MIN),
        }
    }
}

impl Value for StopSignal {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder.scalar(node, &Self::form(), StopSignal::parse)
    }

    fn write(&self) -> Yaml {
        self.to_string().into()
    }

    fn form() -> String {
        "a signal such as SIGINT, or its number".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({ "type": ["string", "integer"] })
    }
}

words! {
    /// The state of a role for which another waits before its first start.
    pub enum Condition, "a condition" {
        /// The programs of all its nodes have started.
        Started = "started",
        /// All its nodes have been ready.
        Healthy = "healthy",
        /// It is a job, and has succeeded on all its nodes.
        Completed = "completed",
    }
}

/// A value of `depends_on`, and its location.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Awaited(pub Condition, pub(super) SourceLocation);

impl Value for Awaited {
    as_written!();
    squall_scenario::syntax_of!(Condition);

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        Some(Awaited(Condition::read(decoder, node)?, node.place))
    }
}
