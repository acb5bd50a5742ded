//! The values of the options of `squall check`.

use squall_input::units::{self, UnitError};
use squall_linear::{Effort, Initial, formats, txn::Level};
use std::time::Duration;

pub(super) fn duration(text: &str) -> Result<Duration, UnitError> {
    units::time_limit(text)
}

/// How long may be explained.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Explain {
    pub(super) effort: Effort,
    pub(super) time: Duration,
}

/// What is explained unless somebody says otherwise: the same for the same history, as far as this time is enough.
pub(super) const EXPLAIN: Explain = Explain {
    effort: Effort::Bounded,
    time: Duration::from_secs(2),
};

/// What explaining has where finding the violation took that long, or longer.
const LEAST: Duration = Duration::from_millis(500);

/// How much CPU time the process has used when explaining ends, of a violation that was found after `since`. By default verdict and
/// explanation take 2 s together.
pub(super) fn explained_by(asked: Option<Explain>, since: Duration) -> Duration {
    match asked {
        Some(explain) => since.saturating_add(explain.time),
        None => EXPLAIN.time.max(since + LEAST),
    }
}

pub(super) fn explaining(text: &str) -> Result<Explain, String> {
    if text.eq_ignore_ascii_case("full") {
        return Ok(Explain {
            effort: Effort::Full,
            time: Duration::MAX,
        });
    }
    match duration(text).map_err(|e| format!("{e}, or use `full` for no limit"))? {
        Duration::ZERO => Ok(Explain {
            effort: Effort::Nothing,
            time: Duration::ZERO,
        }),
        time if time == EXPLAIN.time => Ok(EXPLAIN),
        time => Ok(Explain {
            effort: Effort::Full,
            time,
        }),
    }
}

pub(super) fn initial(text: &str) -> Result<Initial, String> {
    formats::initial(text).map_err(|e| {
        format!("{e}: expected a value such as `0`, values by key such as `x=0,y=0`, or `unknown`")
    })
}

pub(super) fn isolation(text: &str) -> Result<Level, String> {
    let names: Vec<&str> = Level::ALL.iter().map(|(_, name)| *name).collect();
    Level::from_name(text).ok_or_else(|| {
        format!(
            "unknown isolation level `{text}`; expected one of {}",
            names.join(", ")
        )
    })
}

pub(super) fn size(text: &str) -> Result<u64, UnitError> {
    units::size(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_explanation_ends_after_two_seconds_in_all_or_as_somebody_says() {
        let by = |asked: Option<&str>, found_ms| {
            let asked = asked.map(|asked| explaining(asked).unwrap());
            explained_by(asked, Duration::from_millis(found_ms)).as_millis()
        };
        assert_eq!(by(None, 10), 2000);
        assert_eq!(by(None, 1700), 2200, "a little, however late it was found");
        assert_eq!(by(None, 60_000), 60_500);
        assert_eq!(by(Some("10s"), 1700), 11_700);
        assert_eq!(by(Some("0"), 1700), 1700);
        assert_eq!(
            explained_by(Some(explaining("full").unwrap()), Duration::from_secs(1)),
            Duration::MAX
        );
    }
}
