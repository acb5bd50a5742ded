//! Divides the results of gets into the puts and appends that produced them.

use super::{AppendKv, AppendKvOp};
use crate::model::CallOf;
use rustc_hash::FxHashMap;
use std::collections::BTreeSet;

/// The calls that can have written a text.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Writers<T> {
    Impossible,
    Unique(T),
    Ambiguous,
}

impl<T> Writers<T> {
    fn or(self, other: Writers<T>) -> Writers<T> {
        match (self, other) {
            (Writers::Impossible, only) | (only, Writers::Impossible) => only,
            _ => Writers::Ambiguous,
        }
    }
}

/// The last piece of a prefix of a result.
#[derive(Clone, Copy)]
enum Piece {
    /// The initial, empty string.
    Initial,
    /// The value of the put with this index.
    Put(usize),
    /// The value of the append `call`, which begins at the offset `start`.
    Append { call: usize, start: usize },
}

/// The writes that produced a result, as indexes of calls.
pub(super) struct Division {
    /// The put that the result begins with, or `None` for the initial string.
    pub(super) put: Option<usize>,
    /// The appends, in order.
    pub(super) appends: Vec<usize>,
}

type Values<'c> = FxHashMap<&'c [u8], Writers<usize>>;

/// Divides results by dynamic programming over their prefixes. It reuses the prefix that a result
/// shares with the previous one, so results should come in sorted order.
pub(super) struct Divider<'c> {
    puts: Values<'c>,
    appends: Values<'c>,
    put_lengths: BTreeSet<usize>,
    append_lengths: Vec<usize>,
    previous: &'c [u8],
    /// The last piece of each prefix of `previous`, by its length.
    pieces: Vec<Writers<Piece>>,
}

impl<'c> Divider<'c> {
    pub(super) fn new(calls: &'c [CallOf<AppendKv>]) -> Divider<'c> {
        let (mut puts, mut appends) = (Values::default(), Values::default());
        for (index, call) in calls.iter().enumerate() {
            let (values, value) = match &call.input {
                AppendKvOp::Put(value) => (&mut puts, value),
                AppendKvOp::Append(value) if !value.is_empty() => (&mut appends, value),
                AppendKvOp::Append(_) | AppendKvOp::Get => continue,
            };
            let writers = values.entry(value.as_bytes());
            let writers = writers.or_insert(Writers::Impossible);
            *writers = writers.or(Writers::Unique(index));
        }
        let lengths = BTreeSet::from_iter(appends.keys().map(|value| value.len()));
        let empty = if puts.contains_key(&b""[..]) {
            Writers::Ambiguous
        } else {
            Writers::Unique(Piece::Initial)
        };
        Divider {
            put_lengths: puts.keys().map(|value| value.len()).collect(),
            append_lengths: Vec::from_iter(lengths),
            puts,
            appends,
            previous: b"",
            pieces: vec![empty],
        }
    }

    /// Returns the writes whose values make up `result`. One append may occur several times.
    pub(super) fn divide(&mut self, result: &'c str) -> Writers<Division> {
        let text = result.as_bytes();
        let shared = if text.starts_with(self.previous) {
            self.previous.len()
        } else {
            let pairs = text.iter().zip(self.previous);
            pairs.take_while(|(new, old)| new == old).count()
        };
        self.previous = text;
        self.pieces.truncate(shared + 1);
        for end in shared + 1..=text.len() {
            self.pieces.push(self.last_piece(&text[..end]));
        }
        let (mut appends, mut end) = (Vec::new(), text.len());
        let put = loop {
            match self.pieces[end] {
                Writers::Impossible => return Writers::Impossible,
                Writers::Ambiguous => return Writers::Ambiguous,
                Writers::Unique(Piece::Initial) => break None,
                Writers::Unique(Piece::Put(call)) => break Some(call),
                Writers::Unique(Piece::Append { call, start }) => {
                    appends.push(call);
                    end = start;
                }
            }
        };
        appends.reverse();
        Writers::Unique(Division { put, appends })
    }

    /// Returns the last piece of `prefix`. Those of its own prefixes must be known.
    fn last_piece(&self, prefix: &[u8]) -> Writers<Piece> {
        let find = |values: &Values<'_>, value: &[u8], piece: &dyn Fn(usize) -> Piece| match values
            .get(value)
        {
            None | Some(Writers::Impossible) => Writers::Impossible,
            Some(Writers::Unique(call)) => Writers::Unique(piece(*call)),
            Some(Writers::Ambiguous) => Writers::Ambiguous,
        };
        let mut found = Writers::Impossible;
        if self.put_lengths.contains(&prefix.len()) {
            found = find(&self.puts, prefix, &Piece::Put);
        }
        let lengths = self.append_lengths.iter();
        for start in lengths.map_while(|length| prefix.len().checked_sub(*length)) {
            if !matches!(self.pieces[start], Writers::Impossible) {
                let piece = |call| Piece::Append { call, start };
                found = found.or(find(&self.appends, &prefix[start..], &piece));
            }
        }
        found
    }
}
