//! Finds out whether a request that succeeds twice does so only while its data is new.
//!
//! A signed token or a version often has the time in whole seconds or minutes. Within one tick, its
//! replacement is the same value, so even a correct service accepts it again. Two copies then cannot
//! show a race.
//!
//! One further reference, with the oldest data, settles that for most requests. If the data has
//! expired by then, the age is halved. All seeds of a script share these runs.

use super::Rerun;
use crate::Error;
use squall_history::{Comparison, ResendRecord, Status};
use squall_run::{Control, Order};
use squall_scenario::{format_duration, requests::Resend};
use std::time::Duration;

/// The least age, which changes a time in whole seconds.
const YOUNGEST: Duration = Duration::from_millis(1_100);

/// The greatest age unless `within` is longer, which changes a time in whole minutes.
const OLDEST: Duration = Duration::from_secs(65);

/// The result of sending two copies in turn.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Uses {
    /// The service accepts the first, and rejects the second because of that.
    Once,
    Twice,
    /// The run shows neither, usually because the data has expired.
    Unknown,
}

fn statuses(record: &ResendRecord) -> [Option<Status>; 2] {
    let answers = record.answers.each_ref();
    answers.map(|answer| answer.as_ref().map(|answer| answer.status))
}

fn in_turn(sends: [bool; 2], age: Duration) -> Control {
    let order = Order {
        sends,
        ..Order::default()
    };
    Control {
        order: Some(order),
        age,
        ..Control::default()
    }
}

fn uses(run_again: &mut Rerun<'_>, resend: &Resend, age: Duration) -> Result<Uses, Error> {
    let [Some(first), Some(second)] = statuses(&*run_again(in_turn([true, true], age))?) else {
        return Ok(Uses::Unknown);
    };
    if !first.is_success() || second.is_unknown() {
        return Ok(Uses::Unknown);
    } else if second.is_success() {
        return Ok(Uses::Twice);
    } else if age.is_zero() {
        return Ok(Uses::Once);
    }
    // The data may have expired between the two. A hold is longer than the first takes.
    let [_, alone] = statuses(&*run_again(in_turn([false, true], age + resend.hold))?);
    Ok(if alone.is_some_and(Status::is_success) {
        Uses::Once
    } else {
        Uses::Unknown
    })
}

/// Returns an age of the prepared data at which only one of two copies succeeds in turn, if both
/// succeed with new data.
pub(super) fn age(run_again: &mut Rerun<'_>, resend: &Resend) -> Result<Option<Duration>, Error> {
    let is_prepared = !resend.before.0.is_empty() || resend.takeover().is_some();
    let are_copies = resend.request == resend.with;
    if !is_prepared || !are_copies || uses(run_again, resend, Duration::ZERO)? != Uses::Twice {
        return Ok(None);
    }
    let mut age = resend.within.max(OLDEST);
    loop {
        match uses(run_again, resend, age)? {
            Uses::Twice => return Ok(None),
            // An export must really wait for so long.
            Uses::Once if uses(run_again, resend, YOUNGEST)? == Uses::Once => {
                return Ok(Some(YOUNGEST));
            }
            Uses::Once => return Ok(Some(age)),
            Uses::Unknown if age == YOUNGEST => return Ok(None),
            Uses::Unknown => age = Duration::from_secs(age.as_secs() / 2).max(YOUNGEST),
        }
    }
}

/// Adds to the conclusion about a rerun that its data had this `age`.
pub(super) fn note_age(comparison: &mut Comparison, age: Duration) {
    comparison.age = age;
    let age = format_duration(age);
    comparison.summary += &format!(" (sent {age} after the data was prepared)");
    if !comparison.cause.is_empty() {
        comparison.cause += &format!(", with data that is {age} old");
    }
}

#[cfg(test)]
mod tests {
    use super::{super::conclude, *};
    use squall_history::{Agreement, Answer};
    use squall_scenario::parse_value;
    use std::sync::Arc;

    /// A service with a token that changes after `tick` ms and expires after `life` ms.
    struct Service {
        tick: u128,
        life: u128,
        has_race: bool,
    }

    impl Service {
        /// In turn, the second request comes 5 ms after the first.
        fn run(&self, control: Control) -> ResendRecord {
            let age = control.age.as_millis();
            let sends = control.order.map_or([true; 2], |order| order.sends);
            let is_serial = control.order.is_some() || !self.has_race;
            let is_spent = is_serial && sends[0] && age >= self.tick;
            let second_age = age + if control.order.is_some() { 5 } else { 0 };
            let accepts = [age < self.life, second_age < self.life && !is_spent];
            let answer = |index: usize| {
                sends[index].then(|| Answer {
                    request: String::new(),
                    sent: String::new(),
                    status: Status(if accepts[index] { 200 } else { 401 }),
                    body: String::new(),
                })
            };
            ResendRecord {
                answers: [0, 1].map(answer),
                ..ResendRecord::default()
            }
        }

        /// Returns the conclusion, and the number of reruns with older data.
        fn conclude(&self) -> (Comparison, usize) {
            let script = "{ to: 'n1:80', before: [{ send: POST /login }], \
                request: { send: POST /refresh, body: a }, with: { send: POST /refresh, body: a } }";
            let resend = parse_value("script", script).unwrap();
            let mut aged = 0;
            let mut run_again = |control: Control| {
                aged += usize::from(!control.age.is_zero());
                Ok(Arc::new(self.run(control)))
            };
            let comparison = conclude(&mut run_again, &resend, &self.run(Control::default()));
            (comparison.unwrap(), aged)
        }
    }

    const NEVER: u128 = u128::MAX;

    #[test]
    fn a_race_is_found_at_an_age_at_which_the_token_has_changed_but_not_expired() {
        for (tick, life, age) in [
            (0, 500, 0),
            (1_000, NEVER, 1_100),
            (1_000, 2_000, 1_100),
            (60_000, NEVER, 65_000),
            (30_000, 60_000, 32_000),
        ] {
            for (has_race, expected) in [(true, Agreement::Race), (false, Agreement::Same)] {
                let (comparison, _) = Service {
                    tick,
                    life,
                    has_race,
                }
                .conclude();
                assert_eq!(comparison.agreement, expected, "{tick} {life}");
                assert_eq!(comparison.age.as_millis(), if has_race { age } else { 0 });
            }
        }
    }

    #[test]
    fn a_reusable_token_passes_although_it_expires_between_two_requests() {
        for life in [500, 1_102, 32_002, 65_002] {
            let (tick, has_race) = (NEVER, true);
            let (comparison, _) = Service {
                tick,
                life,
                has_race,
            }
            .conclude();
            assert_eq!(comparison.agreement, Agreement::Same, "{life}");
        }
    }

    #[test]
    fn a_repeatable_request_costs_one_rerun_and_a_single_use_none() {
        for (tick, reruns) in [(NEVER, 1), (0, 0)] {
            let (life, has_race) = (NEVER, false);
            assert_eq!(
                Service {
                    tick,
                    life,
                    has_race
                }
                .conclude()
                .1,
                reruns
            );
        }
    }
}
