//! Compares the results of two runs of one script, without the values that differ between correct runs.
//!
//! The statuses of a pair count, and so does the state that later requests show. The bodies of the pair
//! itself mostly do not, because each may show a moment between the two writes.

#[cfg(test)]
mod tests;

use super::{Reference, repeats};
use squall_collections::DynSort;
use squall_history::{Answer, ResendRecord, Status};
use squall_scenario::requests::{Resend, Step, field_of, is_at_or_below, leaves, pattern_of};
use std::collections::{BTreeMap, BTreeSet};

/// The statuses with which a service reports that a login has ended.
const LOGGED_OUT: [u16; 2] = [401, Status::GRPC + 16];

/// The statuses with which it reports that data is gone, or the right to see it.
const GONE: [u16; 5] = [403, 404, 410, Status::GRPC + 5, Status::GRPC + 7];

/// The sorted values of a body, by the pattern of their paths. The order of a list does not count.
type Fields = BTreeMap<String, Vec<String>>;

/// A way in which a run differs from a reference.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Difference {
    /// The pair has other statuses, or the reference has not got that far.
    Statuses,
    /// Both requests have succeeded, which their method allows, but have made this change too often.
    Stored { kind: String, counts: [usize; 2] },
    /// Both copies got the number that only the first gets in turn.
    Repeated {
        pattern: String,
        values: [String; 2],
    },
    /// A later response has another status, or a field with other values.
    Later {
        index: usize,
        field: Option<DifferentField>,
    },
}

/// A field of a response that has other values in the run than in the reference.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct DifferentField {
    pub(super) pattern: String,
    /// The run's come first.
    pub(super) values: [Vec<String>; 2],
}

/// The parts of responses that a later start has changed. The pair has the indexes 0 and 1, and the
/// later requests follow. The empty pattern represents a whole response.
#[derive(Default)]
pub(super) struct Noise(BTreeMap<usize, BTreeSet<String>>);

fn fields(answer: &Answer) -> Fields {
    let mut all = Fields::new();
    for leaf in leaves(&answer.body) {
        all.entry(pattern_of(&leaf.path))
            .or_default()
            .push(leaf.value);
    }
    all.values_mut().for_each(|values| values.dyn_sort());
    all
}

fn status(answer: &Option<Answer>) -> Option<Status> {
    answer.as_ref().map(|answer| answer.status)
}

impl Noise {
    /// Adds the differences between two correct runs.
    pub(super) fn learn(&mut self, one: &ResendRecord, other: &ResendRecord) {
        let [one, other] = [one, other].map(|record| record.answers.iter().chain(&record.after));
        for (index, (one, other)) in one.zip(other).enumerate() {
            let patterns = self.0.entry(index).or_default();
            patterns.extend((status(one) != status(other)).then(String::new));
            let [one, other] =
                [one, other].map(|answer| answer.as_ref().map(fields).unwrap_or_default());
            for pattern in one.keys().chain(other.keys()) {
                match (one.get(pattern), other.get(pattern)) {
                    (Some(a), Some(b)) => patterns.extend((a != b).then(|| pattern.clone())),
                    // A key may be random, so the next run could have yet another.
                    _ => {
                        let parent = pattern
                            .rsplit_once('/')
                            .map(|(parent, _)| parent)
                            .filter(|parent| !parent.is_empty());
                        patterns.insert(parent.unwrap_or(pattern).to_string());
                    }
                }
            }
        }
    }

    fn covers(&self, index: usize, pattern: &str) -> bool {
        let mut patterns = self.0.get(&index).into_iter().flatten();
        patterns.any(|ancestor| ancestor.is_empty() || is_at_or_below(pattern, ancestor))
    }
}

fn is_generated(resend: &Resend, step: &Step, pattern: &str) -> bool {
    let mut names = resend.varying.0.iter().chain(&step.varying.0);
    field_of(pattern).is_some_and(|field| names.any(|name| name.0 == field))
}

/// Returns the first difference between a run and a reference, if there is one.
pub(super) fn difference(
    resend: &Resend,
    run: &ResendRecord,
    reference: &ResendRecord,
    noise: &Noise,
) -> Option<Difference> {
    if reference.unreached.is_some()
        || (resend.with.is_some() && !has_same_statuses(resend, run, reference))
    {
        return Some(Difference::Statuses);
    }
    let mut answers = run
        .after
        .iter()
        .zip(&reference.after)
        .zip(&resend.after.0)
        .enumerate();
    let later = answers.find_map(|(index, ((own, other), step))| {
        if noise.covers(index + 2, "") {
            return None;
        }
        if status(own) != status(other) {
            return Some(Difference::Later { index, field: None });
        }
        let [own, other] = [
            own.as_ref().filter(|answer| answer.status.is_success())?,
            other.as_ref()?,
        ]
        .map(fields);
        // Lengths come first, because an additional item changes all fields of a list.
        let mut patterns = Vec::from_iter(own.keys().chain(other.keys()));
        let is_shared = |pattern: &String| own.contains_key(pattern) && other.contains_key(pattern);
        patterns.dyn_sort_by_key(|pattern| (!is_shared(pattern), field_of(pattern).is_some()));
        let field = patterns.into_iter().find_map(|pattern| {
            let mut values =
                [&own, &other].map(|fields| fields.get(pattern).cloned().unwrap_or_default());
            // Of a generated value, only its absence means something.
            if is_generated(resend, step, pattern) {
                values
                    .iter_mut()
                    .for_each(|all| all.retain(|value| value == "null"));
            }
            (values[0] != values[1] && !noise.covers(index + 2, pattern)).then(|| DifferentField {
                pattern: pattern.clone(),
                values,
            })
        });
        Some(Difference::Later {
            index,
            field: Some(field?),
        })
    });
    later
        .or_else(|| repeated_number(resend, run, reference, noise))
        .or_else(|| {
            let repeated = repeats::certain(resend, run, reference)?;
            Some(Difference::Stored {
                kind: repeated.kind.clone(),
                counts: repeated.counts.map(|count| count.certain),
            })
        })
}

/// True if a reference has refused a request because its data or its login is gone. A service that has its
/// own response for that also gives it to a later read, which cannot have a conflict.
fn is_gone(resend: &Resend, reference: &ResendRecord, refusal: &Answer) -> bool {
    let later = resend.after.0.iter().zip(&reference.after);
    let mut reads =
        later.filter_map(|(step, answer)| answer.as_ref().filter(|_| step.method() == "GET"));
    let is_refusal = !refusal.status.is_success() && !refusal.body.is_empty();
    GONE.contains(&refusal.status.0)
        || LOGGED_OUT.contains(&refusal.status.0)
        || (is_refusal
            && reads.any(|read| (read.status, &read.body) == (refusal.status, &refusal.body)))
}

/// True if two copies have only taken something away, so that neither has gained from the other's delay.
/// `refusal` is the response that one of them gets in turn. A logout may also mark its session as ended.
fn have_only_removed(resend: &Resend, run: &ResendRecord, refusal: Status) -> bool {
    let Some(step) = &resend.request else {
        return false;
    };
    let [Some(one), Some(other)] = &run.answers else {
        return false;
    };
    let earlier = Vec::from_iter(resend.before.0.iter().map(|step| &step.body.0));
    let stored = BTreeSet::from_iter(
        earlier
            .iter()
            .flat_map(|body| leaves(body))
            .map(|leaf| leaf.value),
    );
    // A short value, such as `ok`, is a part of many texts.
    let is_stored = |value: &String| {
        stored.contains(value)
            || (value.len() > 3 && earlier.iter().any(|body| body.contains(value)))
    };
    let hands_out = run.sets_cookie
        || leaves(&one.body).iter().any(|leaf| {
            is_generated(resend, step, &pattern_of(&leaf.path))
                || (is_stored(&leaf.value)
                    && !["", "null", "true", "false"].contains(&&*leaf.value))
        });
    let is_logout = step.body.0.is_empty() && LOGGED_OUT.contains(&refusal.0);
    resend.request == resend.with
        && (one.status, &one.body) == (other.status, &other.body)
        && !hands_out
        && (run.has_removal || is_logout)
        && run.fewest_changes <= usize::from(is_logout)
}

fn has_same_statuses(resend: &Resend, run: &ResendRecord, reference: &ResendRecord) -> bool {
    let Some(steps) = resend.pair() else {
        return true;
    };
    let fits = |index: usize, other: usize| {
        let (Some(own), Some(answer)) = (status(&run.answers[index]), &reference.answers[other])
        else {
            return true;
        };
        let other = answer.status;
        let method = steps[index].method();
        let removes = (method == "DELETE" || have_only_removed(resend, run, other))
            && is_gone(resend, reference, answer);
        let is_repeatable = own.is_success()
            && (removes || (["PUT", "DELETE"].contains(&method) && other.is_success()));
        // A server error leaves the outcome open.
        own == other
            || is_repeatable
            || (own != Status::UNANSWERED && (own.is_unknown() || resend.is_read(index)))
    };
    let are_copies = resend.request == resend.with && reference.answers.iter().all(Option::is_some);
    (fits(0, 0) && fits(1, 1)) || (are_copies && fits(0, 1) && fits(1, 0))
}

/// Finds a number that two copies have both computed from the same old state.
fn repeated_number(
    resend: &Resend,
    run: &ResendRecord,
    reference: &ResendRecord,
    noise: &Noise,
) -> Option<Difference> {
    let step = resend
        .with
        .as_ref()
        .filter(|_| resend.request == resend.with)?;
    if !["POST", "PATCH"].contains(&step.method()) {
        return None;
    }
    let accepted = |answer: &Option<Answer>| {
        answer
            .as_ref()
            .filter(|answer| answer.status.is_success())
            .map(fields)
    };
    let [[a, b], [first, second]] =
        [run, reference].map(|record| record.answers.each_ref().map(accepted));
    let [a, b, first, second] = [a?, b?, first?, second?];
    a.iter().find_map(|(pattern, own)| {
        let values = [first.get(pattern)?, second.get(pattern)?];
        let ([one], [other]) = (&values[0][..], &values[1][..]) else {
            return None;
        };
        let number = |text: &str| {
            String::from_iter(text.matches(|character: char| character.is_ascii_digit()))
                .parse::<u64>()
                .ok()
        };
        let is_stale = own == values[1 - reference.last];
        let is_number = number(one).is_some() && number(other).is_some() && one != other;
        let is_noise = noise.covers(0, pattern) || noise.covers(1, pattern);
        (is_number && is_stale && b.get(pattern) == Some(own) && !is_noise).then(|| {
            Difference::Repeated {
                pattern: pattern.clone(),
                values: [one.clone(), other.clone()],
            }
        })
    })
}

/// Returns the reason why a difference from `reference` may be harmless: the values that differ are
/// the ids that the writes have returned. A recording from one state cannot show all fields with those.
pub(super) fn renumbering(
    resend: &Resend,
    run: &ResendRecord,
    reference: &Reference,
) -> Option<String> {
    let step = resend.request.as_ref()?;
    let Some(Difference::Later { field, .. }) = &reference.difference else {
        return None;
    };
    let different = field.as_ref().filter(|_| resend.takeover().is_some())?;
    let [own, other] = &different.values;
    let name = field_of(&different.pattern)?;
    let ids = |record: &ResendRecord| {
        let all = record
            .answers
            .iter()
            .flatten()
            .flat_map(|answer| leaves(&answer.body));
        let all = all.filter(|leaf| is_generated(resend, step, &pattern_of(&leaf.path)));
        BTreeSet::from_iter(all.map(|leaf| leaf.value))
    };
    let [own_ids, other_ids] = [run, &reference.record].map(ids);
    let rest = |values: &[String], ids: &BTreeSet<String>| {
        Vec::from_iter(values.iter().filter(|value| !ids.contains(*value)).cloned())
    };
    let [new, old] = [&own_ids - &other_ids, &other_ids - &own_ids];
    (own.len() == other.len() && rest(own, &new) == rest(other, &old)).then(|| {
        format!(
            "`{name}` differs just as the id from {} does, so it may refer to that record",
            step.name()
        )
    })
}

/// Returns the reason why the references cannot show a bug, if the first is enough to see that.
pub(super) fn why_blind(resend: &Resend, references: &[Reference]) -> Option<String> {
    let record = &references.first()?.record;
    let steps = resend.pair()?;
    if let Some(reason) = &record.unreached {
        return Some(format!("in an undisturbed run, {reason}"));
    }
    let is_accepted = |answer: &Option<Answer>| status(answer).is_some_and(Status::is_success);
    let mut writes = (0..2).filter(|index| !resend.is_read(*index));
    if !writes
        .clone()
        .any(|index| is_accepted(&record.answers[index]))
    {
        let status = writes.find_map(|index| status(&record.answers[index]))?;
        return Some(format!(
            "{} got {status} even when it was undisturbed",
            steps[0].name()
        ));
    }
    // After a deletion, a refusal is what a read should show. A pair can also differ in its statuses.
    let is_refused =
        |answer: &Option<Answer>| status(answer).is_some_and(|status| !status.is_success());
    let is_decided = steps.iter().any(|step| step.method() == "DELETE")
        || (resend.with.is_some()
            && (resend.after.0.is_empty() || record.answers.iter().any(is_refused)))
        || references
            .iter()
            .any(|reference| reference.record.after.iter().any(is_accepted))
        || references
            .iter()
            .all(|reference| reference.difference.is_some());
    (!is_decided).then(|| {
        format!(
            "no request after {} succeeded, so its effect is unknown",
            steps[0].name()
        )
    })
}
