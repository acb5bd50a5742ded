//! The symptoms of a counter that only grows.
//!
//! A count is compared with a *base*: an earlier read, or the initial count.

use super::{
    SymptomKind,
    object::{Initial, Object, Operation, Outcome, Proof, Step, UNDECIDED},
};
use squall_history::Access;

/// The number of earlier reads that are tried as a base, and of later ones as a sign of recovery.
const READS_MAX: usize = 64;

/// The number of increments that a proof cites.
const CITED_MAX: usize = 3;

/// A read or an increment, with its number.
type Numbered<'s, V> = (&'s Step<V>, i128);

struct Counter<'s, V> {
    object: &'s Object<'s, V>,
    initial: i128,
    reads: Vec<Numbered<'s, V>>,
    increments: Vec<Numbered<'s, V>>,
}

fn sum<V>(increments: &[Numbered<'_, V>]) -> i128 {
    increments.iter().map(|it| it.1).sum()
}

/// Returns what is wrong with `read`.
pub(super) fn diagnose<V>(object: &Object<'_, V>, read: &Step<V>) -> Option<Proof> {
    let (mut reads, mut increments) = (Vec::new(), Vec::new());
    for step in &object.steps {
        match step.access {
            Access::Count(count) => reads.push((step, i128::from(count))),
            // A lost decrement looks like a repeated increment.
            Access::Increment(..0) => return None,
            Access::Increment(by) => increments.push((step, i128::from(by))),
            _ => {}
        }
    }
    let initial = match object.initial {
        Initial::Count(count) => count.into(),
        Initial::Empty | Initial::Value(_) | Initial::Unknown => 0,
    };
    let read = *reads.iter().find(|it| it.0.op.id == read.op.id)?;
    let counter = Counter {
        object,
        initial,
        reads,
        increments,
    };
    let earlier = counter
        .reads
        .iter()
        .filter(|it| it.0.op.precedes(&read.0.op));
    let bases = earlier.rev().take(READS_MAX).copied().map(Some);
    counter.impossible(read).or_else(|| {
        let mut bases = bases.chain([None]);
        bases
            .find_map(|base| (counter.too_low(base, read)).or_else(|| counter.too_high(base, read)))
    })
}

impl<'s, V> Counter<'s, V> {
    fn select(&self, is_wanted: impl Fn(&Operation) -> bool) -> Vec<Numbered<'s, V>> {
        let all = self.increments.iter().copied();
        all.filter(|it| is_wanted(&it.0.op)).collect()
    }

    /// Returns the increments that must have taken effect between `base` and `read`.
    fn certain(&self, base: Option<Numbered<'s, V>>, read: &Step<V>) -> Vec<Numbered<'s, V>> {
        self.select(|op| {
            op.is_ok() && op.precedes(&read.op) && base.is_none_or(|it| it.0.op.precedes(op))
        })
    }

    /// Returns the increments that were under way at some time from `base` to `read`.
    fn attempted(&self, base: Option<Numbered<'s, V>>, read: &Step<V>) -> Vec<Numbered<'s, V>> {
        self.select(|op| !read.op.precedes(op) && base.is_none_or(|it| !op.precedes(&it.0.op)))
    }

    fn result(&self, (read, count): Numbered<'s, V>) -> String {
        format!("{} found {count}", self.object.name(read))
    }

    /// Returns the count at `base`, and the words that introduce it.
    fn start(&self, base: Option<Numbered<'s, V>>) -> (i128, String) {
        match base {
            Some(base) => (base.1, format!("{} earlier", self.result(base))),
            None => (self.initial, format!("it started at {}", self.initial)),
        }
    }

    /// The count is below the initial one, or so high that repeating every increment cannot reach it.
    fn impossible(&self, read: Numbered<'s, V>) -> Option<Proof> {
        let sent = sum(&self.attempted(None, read.0));
        (!(0..=2 * sent).contains(&(read.1 - self.initial))).then(|| {
            let (result, start) = (self.result(read), self.start(None).1);
            let text = format!("{result}, although {start} and all increments add up to {sent}");
            Proof::new(SymptomKind::UnwrittenValue, text, [read.0])
        })
    }

    fn too_high(&self, base: Option<Numbered<'s, V>>, read: Numbered<'s, V>) -> Option<Proof> {
        let ((from, start), attempted) = (self.start(base), self.attempted(base, read.0));
        let most = sum(&attempted);
        // A smaller excess may also come from an increment that reported a failure.
        (read.1 - from > most).then(|| {
            let text = format!(
                "{}, although {start} and the increments since add up to at most {most}",
                self.result(read)
            );
            let cited = attempted.iter().rev().take(CITED_MAX).chain(&base);
            let steps = cited.map(|it| it.0).chain([read.0]);
            Proof::new(SymptomKind::AppliedTwice, text, steps)
        })
    }

    fn too_low(&self, base: Option<Numbered<'s, V>>, read: Numbered<'s, V>) -> Option<Proof> {
        let ((from, start), certain) = (self.start(base), self.certain(base, read.0));
        if read.1 >= from + sum(&certain) {
            return None;
        }
        let cited = if read.1 < from { &[] } else { &certain[..] };
        let mut text = format!("{}, although {start}", self.result(read));
        match cited {
            [] => {}
            [only] => text += &format!(" and {} was then acknowledged", self.object.name(only.0)),
            all => text += &format!(" and increments of {} were then acknowledged", sum(all)),
        }
        // A count that grew by more than the new increments has regained an old one.
        let has_recovered = |later: &&Numbered<'s, V>| {
            let mut new = self.attempted(Some(read), later.0);
            new.retain(|it| it.0.op.outcome != Outcome::Failed);
            later.1 > read.1 + sum(&new) && later.1 >= from + sum(&certain)
        };
        let later = self
            .reads
            .iter()
            .filter(|it| self.object.is_later(it.0, read.0));
        let is_lacking = |last: &&Numbered<'s, V>| {
            self.object.is_final(last.0, read.0) && last.1 < from + sum(&self.certain(base, last.0))
        };
        let recovered = later.take(READS_MAX).find(has_recovered);
        let last = self.reads.last().filter(is_lacking);
        let (kind, end) = match (recovered, last) {
            (Some(later), _) => {
                let end = format!(", and {} afterwards", self.result(*later));
                (SymptomKind::StaleRead, end)
            }
            (None, Some(last)) if last.0.op.id == read.0.op.id => {
                let end = "; this was the final read".to_string();
                (SymptomKind::LostWrite, end)
            }
            (None, Some(last)) => {
                let end = format!(
                    "; the final read, {}, is too low too",
                    self.object.name(last.0)
                );
                (SymptomKind::LostWrite, end)
            }
            (None, None) => (SymptomKind::StaleOrLost, format!("; {UNDECIDED}")),
        };
        let cited = cited.iter().rev().take(CITED_MAX).chain(&base);
        let steps = cited.chain(recovered.or(last)).map(|it| it.0);
        Some(Proof::new(kind, text + &end, steps.chain([read.0])))
    }
}
