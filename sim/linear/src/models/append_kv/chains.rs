//! Finds a violation without a search, from the order of writes that the results of gets reveal.
//!
//! A *chain* is a put or the initial string, the appends that gets show after it, and those gets.
//! Every linearization has the calls of a chain together, in the order of the results. A write that
//! no get shows is a chain by itself. The history is therefore invalid if:
//!
//! * a result does not consist of written values;
//! * the results put one append in two places, or two appends in one;
//! * the order within a chain contradicts real time; or
//! * each of two chains has a call that precedes a call of the other.
//!
//! The last rule is that of Gibbons and Korach for registers ("Testing Shared Memories", 1997). If
//! each result can be divided into writes in only one way, the rules find every violation. Other
//! results are ignored, which cannot make a valid history invalid.

use super::{
    AppendKv, AppendKvOp,
    division::{Divider, Division, Writers},
    end,
};
use crate::{
    call::NEVER,
    model::{CallOf, Refutation},
    raw::Value,
};
use std::{collections::BTreeMap, iter::once};

/// Returns a violation of a few calls, if the results show one.
pub(super) fn refute(calls: &[CallOf<AppendKv>]) -> Option<Refutation> {
    let mut found = Finder::run(calls, &|_| true).err()?;
    // Some of the gets that show the order are usually redundant.
    while let Some(smaller) = found.calls.iter().find_map(|spare| {
        let is_kept = |call: usize| call != *spare && found.calls.contains(&call);
        let other = Finder::run(calls, &is_kept).err()?;
        (other.calls.len() < found.calls.len()).then_some(other)
    }) {
        found = smaller;
    }
    let involved = found.calls.iter().map(|call| &calls[*call]);
    let returned = involved.clone().filter(|call| call.returned != NEVER);
    // Only a get has a response that can be impossible.
    let rank = |call: &&CallOf<AppendKv>| (matches!(call.input, AppendKvOp::Get), call.returned);
    Some(Refutation {
        calls: involved.map(|call| call.id).collect(),
        call: returned.max_by_key(rank)?.id,
        possible: String::new(),
        why: found.why,
        minimal: true,
    })
}

/// Calls that cannot be linearized, as indexes in order of invocation.
struct Conflict {
    calls: Vec<usize>,
    why: String,
}

#[derive(Default)]
struct Chain {
    /// The put or, if no get shows it, the append. `None` stands for the initial string.
    head: Option<usize>,
    appends: Vec<usize>,
    /// The gets, each with the number of appends in its result.
    gets: Vec<(usize, usize)>,
}

impl Chain {
    /// Returns the calls in the order of a linearization. Gets of one result come in the order in
    /// which they were added.
    fn in_order(&self) -> Vec<usize> {
        let appends = (self.appends.iter().zip(1..)).map(|(call, count)| (*call, 2 * count));
        let gets = self.gets.iter().map(|(call, count)| (*call, 2 * count + 1));
        let head = self.head.map(|call| (call, 0));
        let mut all = Vec::from_iter(head.into_iter().chain(appends).chain(gets));
        all.sort_by_key(|(_, rank)| *rank);
        all.into_iter().map(|(call, _)| call).collect()
    }
}

/// The calls of a chain that limit its place in a linearization.
#[derive(Clone, Copy)]
struct Span {
    /// The first call to return, or `None` for the initial string, which precedes every call.
    first: Option<usize>,
    /// The last call to be invoked.
    last: usize,
}

struct Finder<'c> {
    calls: &'c [CallOf<AppendKv>],
    /// Selects the calls whose responses count. The others are treated as indeterminate.
    is_kept: &'c dyn Fn(usize) -> bool,
    /// For each write, a get that shows it.
    shown_by: Vec<Option<usize>>,
}

impl<'c> Finder<'c> {
    fn run(
        calls: &'c [CallOf<AppendKv>],
        is_kept: &'c dyn Fn(usize) -> bool,
    ) -> Result<(), Conflict> {
        let mut finder = Finder {
            calls,
            is_kept,
            shown_by: vec![None; calls.len()],
        };
        let chains = finder.chains()?;
        let mut spans = Vec::new();
        for chain in &chains {
            spans.extend(finder.span_of(chain)?);
        }
        finder.separate(spans)
    }

    fn invoked(&self, call: usize) -> usize {
        self.calls[call].invoked
    }

    fn returned(&self, call: usize) -> usize {
        if (self.is_kept)(call) {
            self.calls[call].returned
        } else {
            NEVER
        }
    }

    fn result(&self, call: usize) -> Option<&'c str> {
        let CallOf::<AppendKv> { input, output, .. } = &self.calls[call];
        let is_read = *input == AppendKvOp::Get && self.returned(call) != NEVER;
        output.as_ref()?.as_deref().filter(|_| is_read)
    }

    fn chains(&mut self) -> Result<Vec<Chain>, Conflict> {
        let all = 0..self.calls.len();
        let mut gets = Vec::from_iter(all.filter_map(|get| Some((self.result(get)?, get))));
        // Gets of one result commute, so the order of their invocations is as good as any.
        gets.sort_by_key(|(result, get)| (*result, self.invoked(*get)));
        let mut divider = Divider::new(self.calls);
        let mut chains: BTreeMap<Option<usize>, Chain> = BTreeMap::new();
        for (result, get) in gets {
            match divider.divide(result) {
                Writers::Unique(division) => {
                    self.add(chains.entry(division.put).or_default(), get, &division)?;
                }
                Writers::Ambiguous => {}
                Writers::Impossible => {
                    let why = format!(
                        "the get returned {}, which is not a concatenation of written values",
                        end(result)
                    );
                    return Err(self.conflict([get], why));
                }
            }
        }
        let is_unseen_write = |call: &usize| match &self.calls[*call].input {
            AppendKvOp::Get => false,
            AppendKvOp::Append(value) if value.is_empty() => false,
            AppendKvOp::Append(_) | AppendKvOp::Put(_) => self.shown_by[*call].is_none(),
        };
        let unseen = (0..self.calls.len()).filter(is_unseen_write);
        let alone = unseen.map(|write| Chain {
            head: Some(write),
            ..Chain::default()
        });
        Ok(chains.into_values().chain(alone).collect())
    }

    /// Adds `get`, and the writes that are new in its result, to their chain.
    fn add(&mut self, chain: &mut Chain, get: usize, division: &Division) -> Result<(), Conflict> {
        chain.head = division.put;
        if let Some(put) = division.put {
            self.shown_by[put].get_or_insert(get);
        }
        for (position, &append) in division.appends.iter().enumerate() {
            match (chain.appends.get(position), self.shown_by[append]) {
                (Some(&known), _) if known == append => {}
                (Some(&known), _) => {
                    let previous = position.checked_sub(1).map(|at| chain.appends[at]);
                    return Err(self.fork(previous.or(chain.head), known, append, get));
                }
                (None, Some(other)) => {
                    let why = if other == get {
                        format!("{} occurs twice in one result", self.value(append))
                    } else {
                        format!(
                            "{} was appended once, but follows different strings in the results \
                             of calls {} and {}",
                            self.value(append),
                            self.calls[other].id,
                            self.calls[get].id
                        )
                    };
                    return Err(self.conflict([other, get], why));
                }
                (None, None) => {
                    chain.appends.push(append);
                    self.shown_by[append] = Some(get);
                }
            }
        }
        chain.gets.push((get, division.appends.len()));
        Ok(())
    }

    /// Describes a `get` that has the append `new` after `previous`, where another one has `known`.
    fn fork(&self, previous: Option<usize>, known: usize, new: usize, get: usize) -> Conflict {
        let other = self.shown_by[known].expect("a get shows each append of a chain");
        let why = format!(
            "{} is followed by {} in the result of call {}, but by {} in that of call {}",
            previous.map_or("the empty string".to_string(), |write| self.value(write)),
            self.value(known),
            self.calls[other].id,
            self.value(new),
            self.calls[get].id
        );
        self.conflict([other, get], why)
    }

    /// Checks that the order within `chain` respects real time. Returns its span, if it has calls.
    fn span_of(&self, chain: &Chain) -> Result<Option<Span>, Conflict> {
        let calls = chain.in_order();
        let mut last: Option<usize> = None;
        for &call in &calls {
            match last {
                Some(earlier) if self.returned(call) < self.invoked(earlier) => {
                    let why = format!(
                        "{}, but the results require the opposite order",
                        self.precedence(call, earlier)
                    );
                    return Err(self.conflict(self.with_evidence([earlier, call]), why));
                }
                Some(earlier) if self.invoked(call) < self.invoked(earlier) => {}
                _ => last = Some(call),
            }
        }
        let first = calls.into_iter().min_by_key(|call| self.returned(*call));
        let first = first.filter(|_| chain.head.is_some());
        Ok(last.map(|last| Span { first, last }))
    }

    /// Checks that no two chains must each precede the other.
    fn separate(&self, mut spans: Vec<Span>) -> Result<(), Conflict> {
        let start = |span: &Span| span.first.map(|call| self.returned(call));
        let end = |span: &Span| Some(self.invoked(span.last));
        spans.sort_by_key(start);
        // For each number of spans, the one among them that ends last.
        let mut longest: Vec<Option<Span>> = vec![None];
        for (index, inner) in spans.iter().enumerate() {
            let preceding = spans[..index].partition_point(|span| start(span) < end(inner));
            if let (Some(outer), Some(first)) = (longest[preceding], inner.first)
                && start(inner) < end(&outer)
            {
                return Err(self.overlap(outer, first, inner.last));
            }
            let candidates = longest[index].into_iter().chain(once(*inner));
            longest.push(candidates.max_by_key(end));
        }
        Ok(())
    }

    /// Describes a chain with the calls `first` and `last` that must lie within the chain `outer`.
    fn overlap(&self, outer: Span, first: usize, last: usize) -> Conflict {
        let after = self.precedence(first, outer.last);
        let why = match outer.first {
            None => format!(
                "{after}, but the results allow no such call between the initial string and call {}",
                self.calls[outer.last].id
            ),
            Some(start) => format!(
                "{}, and {after}, but the results allow no such call between calls {} and {}",
                self.precedence(start, last),
                self.calls[start].id,
                self.calls[outer.last].id
            ),
        };
        let entry = outer.first.into_iter().flat_map(|start| [start, last]);
        self.conflict(self.with_evidence(entry.chain([first, outer.last])), why)
    }

    /// Returns `calls`, and the gets that show the writes among them.
    fn with_evidence(&self, calls: impl IntoIterator<Item = usize>) -> Vec<usize> {
        let with_get = |call: usize| once(call).chain(self.shown_by[call]);
        calls.into_iter().flat_map(with_get).collect()
    }

    fn conflict(&self, calls: impl IntoIterator<Item = usize>, why: String) -> Conflict {
        let mut calls = Vec::from_iter(calls);
        calls.sort_by_key(|call| (self.invoked(*call), *call));
        calls.dedup();
        Conflict { calls, why }
    }

    fn precedence(&self, earlier: usize, later: usize) -> String {
        let name = |call: usize| {
            let kind = match self.calls[call].input {
                AppendKvOp::Get => "get".to_string(),
                AppendKvOp::Put(_) => format!("put {}", self.value(call)),
                AppendKvOp::Append(_) => format!("append {}", self.value(call)),
            };
            format!("call {} (`{kind}`)", self.calls[call].id)
        };
        format!(
            "{} returned before {} was invoked",
            name(earlier),
            name(later)
        )
    }

    fn value(&self, write: usize) -> String {
        match &self.calls[write].input {
            AppendKvOp::Put(value) | AppendKvOp::Append(value) => {
                Value::Text(value.clone()).to_string()
            }
            AppendKvOp::Get => unreachable!("call {write} is a get, which writes no value"),
        }
    }
}

#[cfg(test)]
mod tests;
