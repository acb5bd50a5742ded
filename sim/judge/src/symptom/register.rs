//! The symptoms of a register. Values need not be unique.
//!
//! The *sources* of a read are the writes that can explain its result. A read *missed* a write if
//! the register is known to have held something else after all sources had taken effect, and before
//! the read began.

use super::{
    SymptomKind,
    object::{Initial, Object, Proof, Step, UNDECIDED},
};
use squall_collections::{Collect, DynSort};
use squall_history::Access;
use std::collections::BTreeMap;

/// The number of further reads of an outdated value that are examined for a better proof.
const REPEATS_MAX: usize = 16;

/// The writes of one value that did not fail.
struct Writes<'s, V> {
    all: Vec<&'s Step<V>>,
    /// The read of the value that ended first.
    first_read: Option<&'s Step<V>>,
}

struct Register<'s, V> {
    object: &'s Object<'s, V>,
    /// The value of a set or a list whose presence the register holds, if any.
    member: Option<&'s V>,
    writes: BTreeMap<&'s Option<V>, Writes<'s, V>>,
}

/// The proof that a read missed a write.
struct Miss<'s, V> {
    read: &'s Step<V>,
    /// The last source, and the read that shows when it took effect if its outcome is unknown.
    source: Vec<&'s Step<V>>,
    /// The writes that it missed, and the reads that had observed one. The best to cite is last.
    newer: Vec<&'s Step<V>>,
}

/// Returns the value that the register is known to have held at `step`.
fn state<V>(step: &Step<V>) -> Option<&Option<V>> {
    match &step.access {
        Access::Write(value) | Access::Read(value) if step.op.is_ok() => Some(value),
        _ => None,
    }
}

fn is_read<V>(step: &Step<V>) -> bool {
    matches!(step.access, Access::Read(_))
}

/// Returns whether `read` can result from a register that holds `value`.
fn allows<V: Eq>(read: &Step<V>, value: &Option<V>) -> bool {
    match &read.access {
        Access::Read(found) => found == value,
        Access::Differs(other) => other != value,
        _ => true,
    }
}

/// Returns what is wrong with `read`. The register may represent one `member` of a collection.
pub(super) fn diagnose<V: Clone + Ord>(
    object: &Object<'_, V>,
    read: &Step<V>,
    member: Option<&V>,
) -> Option<Proof> {
    let register = Register::new(object, member);
    if register.sources(read).next().is_none() && !register.may_be_initial(read) {
        return register.without_source(read);
    }
    let Some(miss) = register.miss(read) else {
        return register.lost_update(read);
    };
    let proof = register.stale(&miss).or_else(|| register.lost(&miss));
    let proof = proof.or_else(|| {
        register.repeats(read).take(REPEATS_MAX).find_map(|repeat| {
            let miss = register.miss(repeat)?;
            register.stale(&miss)
        })
    });
    proof.or_else(|| {
        let newer = miss.newer.last()?;
        let text = format!("{}; {UNDECIDED}", register.describe(&miss, newer));
        Some(miss.proof(SymptomKind::StaleOrLost, text, &[newer]))
    })
}

impl<V> Miss<'_, V> {
    fn proof(&self, kind: SymptomKind, text: String, others: &[&Step<V>]) -> Proof {
        let steps = self.source.iter().chain(others).copied();
        Proof::new(kind, text, steps.chain([self.read]))
    }
}

impl<'s, V: Clone + Ord> Register<'s, V> {
    fn new(object: &'s Object<'s, V>, member: Option<&'s V>) -> Self {
        let mut writes = BTreeMap::new();
        for step in object.steps.iter().filter(|it| !it.op.has_failed()) {
            if let Access::Write(value) = &step.access {
                let (all, first_read) = (Vec::new(), None);
                let known = writes.entry(value).or_insert(Writes { all, first_read });
                known.all.push(step);
            }
        }
        for step in &object.steps {
            if let Access::Read(value) = &step.access
                && let Some(Writes { first_read, .. }) = writes.get_mut(value)
                && first_read.is_none_or(|first| step.op.returned < first.op.returned)
            {
                *first_read = Some(step);
            }
        }
        Register {
            object,
            member,
            writes,
        }
    }

    fn may_be_initial(&self, read: &Step<V>) -> bool {
        match &self.object.initial {
            Initial::Empty => allows(read, &None),
            Initial::Value(value) => allows(read, &Some(value.clone())),
            Initial::Count(_) | Initial::Unknown => true,
        }
    }

    fn sources(&self, read: &'s Step<V>) -> impl Iterator<Item = &'s Step<V>> + use<'s, V> {
        self.object.steps.iter().filter(move |step| {
            matches!(&step.access, Access::Write(value) if allows(read, value))
                && !step.op.has_failed()
                && step.may_precede(read)
        })
    }

    /// Returns the only write that can have given `read` its value.
    fn only_source(&self, read: &Step<V>) -> Option<&'s Step<V>> {
        match self.writes.get(state(read)?)?.all[..] {
            [write] if write.may_precede(read) && !self.may_be_initial(read) => Some(write),
            _ => None,
        }
    }

    /// Returns the step by whose end `write` has taken effect, if it ever does.
    fn completion(&self, write: &'s Step<V>) -> &'s Step<V> {
        let first_read = match &write.access {
            Access::Write(value) if !write.op.is_ok() => self.writes[value].first_read,
            _ => None,
        };
        let proof = first_read.filter(|read| self.only_source(read).is_some());
        proof.unwrap_or(write)
    }

    fn without_source(&self, read: &'s Step<V>) -> Option<Proof> {
        let Access::Read(found) = &read.access else {
            return None;
        };
        let failed = self.object.steps.iter().rfind(|step| match &step.access {
            Access::Write(value) => value == found && step.may_precede(read),
            // A transaction may find the value of the branch that it did not take.
            Access::Rejected(value) => value == found && !read.op.precedes(&step.op),
            _ => false,
        });
        let result = self.result(read);
        Some(match failed {
            Some(write) => {
                let write_name = self.object.name(write);
                let text = format!("{result}, although {write_name} had reported no effect");
                Proof::new(SymptomKind::FailedWrite, text, [write, read])
            }
            None => {
                let text = format!("{result}, which no operation had written there");
                Proof::new(SymptomKind::UnwrittenValue, text, [read])
            }
        })
    }

    fn miss(&self, read: &'s Step<V>) -> Option<Miss<'s, V>> {
        let sources = Vec::from_iter(self.sources(read));
        let end = |write: &'s Step<V>| self.completion(write).op.returned;
        let last = sources.iter().copied().max_by_key(|write| end(write));
        let follows_sources = |step: &Step<V>| last.is_none_or(|it| end(it) < step.op.invoked);
        // An operation that read the only source follows it, even if the two overlap.
        let mut successors = Vec::new();
        if sources.len() == 1 && !self.may_be_initial(read) {
            let same = |it: &&Step<V>| is_read(it) && it.access == read.access;
            let readers = self.object.steps.iter().filter(same);
            let readers = readers.filter(|it| self.only_source(it).is_some());
            successors.extend(readers.map(|it| (it.op.id, it.index)));
        }
        let is_newer = |step: &&Step<V>| {
            if is_read(step) {
                // A read of an even older value is wrong itself, and proves nothing.
                self.only_source(step).is_some_and(|write| {
                    follows_sources(write)
                        || (follows_sources(step) && sources.iter().all(|it| it.may_precede(write)))
                })
            } else {
                let is_successor = |it: &(u64, usize)| it.0 == step.op.id && it.1 < step.index;
                let is_source = || sources.iter().any(|it| it.op.id == step.op.id);
                follows_sources(step) || (successors.iter().any(is_successor) && !is_source())
            }
        };
        let differs = |step: &&Step<V>| state(step).is_some_and(|value| !allows(read, value));
        let earlier = self
            .object
            .steps
            .iter()
            .filter(|it| it.op.precedes(&read.op));
        let mut newer = Vec::from_iter(earlier.filter(differs).filter(is_newer));
        newer.dyn_sort_by_key(|it| (!is_read(it), self.object.is_preferred(it), it.op.invoked));
        let source = last.into_iter().flat_map(|it| [it, self.completion(it)]);
        let source = source.collect();
        (!newer.is_empty()).then_some(Miss {
            read,
            source,
            newer,
        })
    }

    /// Returns the later reads that have the same result as `read`.
    fn repeats(&self, read: &'s Step<V>) -> impl Iterator<Item = &'s Step<V>> + use<'s, V> {
        let steps = self.object.steps.iter();
        steps.filter(move |it| it.op.invoked > read.op.invoked && it.access == read.access)
    }

    /// A later read returned a missed value, which was not written again in between.
    fn stale(&self, miss: &Miss<'s, V>) -> Option<Proof> {
        let newer = miss.newer.iter().map(|it| (state(it), *it)).collect_map();
        let is_later = |it: &&Step<V>| is_read(it) && self.object.is_later(it, miss.read);
        let mut later = self.object.steps.iter().filter(is_later);
        let (survivor, missed) = later.find_map(|later| {
            let missed = newer.get(&state(later))?;
            let writes = self.writes.get(state(later)?)?.all.iter();
            let mut sources = writes.filter(|it| it.may_precede(later));
            let is_old = |it: &&'s Step<V>| self.completion(it).op.precedes(&miss.read.op);
            (sources.all(is_old) && !self.may_be_initial(later)).then_some((later, *missed))
        })?;
        let text = format!(
            "{}, and {} afterwards",
            self.describe(miss, missed),
            self.result(survivor)
        );
        Some(miss.proof(SymptomKind::StaleRead, text, &[missed, survivor]))
    }

    /// The outdated value is the final one, or a conditional write has built on it.
    fn lost(&self, miss: &Miss<'s, V>) -> Option<Proof> {
        let (object, read) = (self.object, miss.read);
        let last = object.steps.iter().rfind(|it| is_read(it))?;
        // One read shows only what one replica had.
        let confirms = |it: &Step<V>| it.access == read.access && object.is_later(it, read);
        let is_confirmed = !object.is_replicated || object.steps.iter().any(confirms);
        let is_final = |step: &Step<V>| {
            step.op.id == last.op.id && object.is_final(last, read) && is_confirmed
        };
        let overwrites = |step: &Step<V>| {
            let first = object
                .steps
                .partition_point(|it| it.op.invoked < step.op.invoked);
            let own = object.steps[first..].iter();
            let mut own = own.take_while(|it| it.op.invoked == step.op.invoked);
            own.any(|it| it.op.id == step.op.id && matches!(it.access, Access::Write(_)))
        };
        let same = [read].into_iter().chain(self.repeats(read));
        let decisive = same.filter(|it| is_read(it) && (is_final(it) || overwrites(it)));
        decisive.take(REPEATS_MAX).find_map(|step| {
            // A new source may explain the later result.
            self.miss(step).filter(|it| self.stale(it).is_none())?;
            let missed = miss.newer.last()?;
            let end = match (step.op.id == read.op.id, is_final(step)) {
                (true, true) => "this was the final read".to_string(),
                (true, false) => "it then overwrote the key".to_string(),
                (false, true) => format!("the final read, {}, missed it too", object.name(step)),
                (false, false) => format!("{} missed it too and overwrote it", object.name(step)),
            };
            let text = format!("{}; {end}", self.describe(miss, missed));
            Some(match self.unacknowledged(miss) {
                Some(write) => {
                    let text = format!("{text}. {} had not been acknowledged", object.name(write));
                    miss.proof(SymptomKind::UndoneWrite, text, &[write, missed, step])
                }
                None => miss.proof(SymptomKind::LostWrite, text, &[missed, step]),
            })
        })
    }

    /// Returns the write that `miss` cites, if only reads show that any missed write took effect.
    fn unacknowledged(&self, miss: &Miss<'s, V>) -> Option<&'s Step<V>> {
        let source = |step: &&Step<V>| {
            let write = self.only_source(step).filter(|_| is_read(step));
            write.filter(|it| !it.op.is_ok())
        };
        Option::<Vec<_>>::from_iter(miss.newer.iter().map(source))?.pop()
    }

    /// Two conditional writes replaced a value that the register held only once. Whichever came
    /// second overwrote the other without seeing it.
    fn lost_update(&self, read: &'s Step<V>) -> Option<Proof> {
        let (steps, found) = (&self.object.steps, state(read).filter(|_| is_read(read))?);
        let source = self.only_source(read);
        let is_only_initial =
            !self.writes.contains_key(found) && !matches!(self.object.initial, Initial::Unknown);
        let is_update = |pair: &&[Step<V>]| {
            pair[0].access == read.access
                && pair[0].op.id == pair[1].op.id
                && matches!(&pair[1].access, Access::Write(_))
                && source.is_none_or(|it| it.op.id != pair[0].op.id)
        };
        let updates = steps.windows(2).filter(is_update).map(|pair| &pair[0]);
        let (own, others): (Vec<_>, Vec<_>) = updates.partition(|it| it.op.id == read.op.id);
        let other = others.into_iter().find(|it| it.may_precede(read))?;
        (!own.is_empty() && (source.is_some() || is_only_initial)).then(|| {
            let (first, second) = (self.result(other), self.result(read));
            let text = format!("{first} and {second}, so one overwrote the other unseen");
            let cited = source.into_iter().chain([other, read]);
            Proof::new(SymptomKind::LostWrite, text, cited)
        })
    }

    fn describe(&self, miss: &Miss<'s, V>, newer: &Step<V>) -> String {
        let result = self.result(miss.read);
        if is_read(newer) {
            format!("{result}, although {} earlier", self.result(newer))
        } else {
            let write = self.object.name(newer);
            format!("{result}, although {write} had been acknowledged")
        }
    }

    /// Describes a read and its result.
    fn result(&self, read: &Step<V>) -> String {
        let show = self.object.show;
        let result = match (&read.access, self.member) {
            (Access::Read(None), Some(member)) => format!("did not find {}", show(member)),
            (Access::Read(Some(value)), _) => format!("found {}", show(value)),
            (Access::Differs(Some(value)), _) => format!("did not find {}", show(value)),
            (Access::Differs(None), _) => "found a value".to_string(),
            _ => "found no value".to_string(),
        };
        format!(
            "{} {result}{}",
            self.object.name(read),
            self.object.for_key()
        )
    }
}
