//! Allocates the values of one history, so that equal values share memory and values written in
//! different notations stay unequal.
//!
//! [`Value`] has one variant for all text, so the keyword `:a`, the symbol `a` and the string `"a"`
//! would compare equal. That is convenient as long as a history uses only one of them. If it uses
//! several, all but one get a name that shows their notation.

use crate::raw::Value;
use hashbrown::{HashMap, HashSet};
use rustc_hash::FxBuildHasher;
use std::{hash::BuildHasher, sync::Arc};

/// Keywords that models match by name. They are never renamed, even if the history also has a
/// string with the same text.
const RESERVED: &[&str] = &[
    "r", "w", "read", "write", "append", "from", "to", "amount", "empty", "key", "value",
];

/// The maximum length, in bytes, of a string whose allocation is shared between equal values.
const SHARED_STRING_MAX: usize = 16;

pub(super) struct Pool {
    /// Maps each atom, as spelled in the file (`:a`), to the text of its [`Value::Text`] (`a`). An
    /// atom is any text other than a plain string: a keyword, symbol, character, tagged string or
    /// number. If a spelling contains a string, that string is stored unescaped and without its
    /// closing quote.
    names: HashMap<Box<str>, Arc<str>, FxBuildHasher>,
    /// Maps the text of each atom's value (`a`) back to its spelling in the file (`:a`). This is
    /// the inverse of `names`.
    spellings: HashMap<Arc<str>, Box<str>, FxBuildHasher>,
    /// The hashes of the strings that have been read so far.
    strings: Vec<u64>,
    /// The hashes of all strings in the history. Empty unless [`Pool::separate_strings`] found a
    /// string with the same text as an atom, such as a keyword or symbol.
    all_strings: HashSet<u64, FxBuildHasher>,
    /// A cache of recently read strings, indexed by hash, so that equal strings share an
    /// allocation. `recent_lists` does the same for lists.
    recent_strings: Vec<Option<Arc<str>>>,
    recent_lists: Vec<Option<(u64, Arc<[Value]>)>>,
    /// The text before the opening bracket of each set (`#`) and tagged collection (the tag), keyed
    /// by the collection's address. It is recorded only when converting to EDN. Each entry also
    /// holds the collection, so that its address is not reused.
    prefixes: Option<HashMap<usize, (Value, String), FxBuildHasher>>,
    /// The items of the collections that are being read, innermost last.
    pub(super) items: Vec<Value>,
    /// The number of keywords, symbols, strings and other text values that were renamed to keep
    /// them distinct from another value with the same text.
    pub(super) renamed: u64,
    /// Whether any number is not a 64-bit integer.
    pub(super) has_decimals: bool,
}

fn fingerprint(text: &str) -> u64 {
    FxBuildHasher.hash_one((text.len(), &text.as_bytes()[..text.len().min(64)]))
}

fn address(value: &Value) -> Option<usize> {
    match value {
        Value::List(items) => Some(Arc::as_ptr(items).addr()),
        Value::Map(entries) => Some(Arc::as_ptr(entries).addr()),
        Value::Nil | Value::Bool(_) | Value::Int(_) | Value::Text(_) => None,
    }
}

impl Pool {
    /// Creates a pool for a text of `length` bytes. With `for_export`, it remembers which
    /// collections are sets or tagged.
    pub(super) fn new(length: usize, for_export: bool) -> Pool {
        let slots = (length / 64).clamp(1, 1 << 13).next_power_of_two();
        Pool {
            names: HashMap::default(),
            spellings: HashMap::default(),
            strings: Vec::new(),
            all_strings: HashSet::default(),
            recent_strings: vec![None; slots.min(1 << 10)],
            recent_lists: vec![None; slots],
            prefixes: for_export.then(HashMap::default),
            items: Vec::new(),
            renamed: 0,
            has_decimals: false,
        }
    }

    /// Returns the value for the atom (such as a keyword or symbol) with this source spelling. The
    /// value's text is `name`, unless a different atom or string already uses that text.
    pub(super) fn atom(&mut self, spelling: &str, name: &str) -> Value {
        if let Some(name) = self.names.get(spelling) {
            return Value::Text(name.clone());
        }
        let is_string = |name: &str| self.all_strings.contains(&fingerprint(name));
        let mut name = name.to_string();
        if self.spellings.contains_key(name.as_str())
            || (spelling != name && !RESERVED.contains(&name.as_str()) && is_string(&name))
        {
            name = if spelling.contains('"') {
                format!("{spelling}\"")
            } else {
                spelling.to_string()
            };
            while self.spellings.contains_key(name.as_str()) || is_string(&name) {
                name.push('\'');
            }
            self.renamed += 1;
        }
        let name: Arc<str> = name.into();
        self.names.insert(spelling.into(), name.clone());
        self.spellings.insert(name.clone(), spelling.into());
        Value::Text(name)
    }

    pub(super) fn string(&mut self, text: &str) -> Value {
        if !self.all_strings.is_empty() && self.spellings.contains_key(text) {
            return self.atom(&format!("\"{text}"), text);
        }
        let hash = fingerprint(text);
        let mask = self.recent_strings.len() - 1;
        let slot = &mut self.recent_strings[hash as usize & mask];
        if let Some(shared) = slot.as_ref().filter(|shared| ***shared == *text) {
            return Value::Text(shared.clone());
        }
        self.strings.push(hash);
        let new: Arc<str> = text.into();
        if text.len() <= SHARED_STRING_MAX {
            *slot = Some(new.clone());
        }
        Value::Text(new)
    }

    /// Removes the elements of [`Pool::items`] from index `from` on, and returns them as a list.
    pub(super) fn list(&mut self, from: usize) -> Value {
        if self.prefixes.is_some() {
            return Value::List(self.items.drain(from..).collect());
        }
        let hash = FxBuildHasher.hash_one(&self.items[from..]);
        let mask = self.recent_lists.len() - 1;
        let slot = &mut self.recent_lists[hash as usize & mask];
        if let Some((_, shared)) = slot
            .as_ref()
            .filter(|(other, shared)| *other == hash && **shared == self.items[from..])
        {
            self.items.truncate(from);
            return Value::List(shared.clone());
        }
        let new: Arc<[Value]> = self.items.drain(from..).collect();
        *slot = Some((hash, new.clone()));
        Value::List(new)
    }

    /// Records what is written before a collection's opening brace or bracket: `#` for a set, or a
    /// tag and a space.
    pub(super) fn add_prefix(&mut self, collection: &Value, prefix: impl FnOnce() -> String) {
        if let (Some(prefixes), Some(address)) = (&mut self.prefixes, address(collection)) {
            prefixes
                .entry(address)
                .or_insert_with(|| (collection.clone(), String::new()))
                .1
                .insert_str(0, &prefix());
        }
    }

    pub(super) fn prefix(&self, collection: &Value) -> &str {
        self.prefixes
            .as_ref()
            .and_then(|prefixes| prefixes.get(&address(collection)?))
            .map_or("", |(_, prefix)| prefix)
    }

    /// Returns the source spelling (such as `:a`) of the value whose text is `name`, or `None` if
    /// that value is a plain string.
    pub(super) fn spelling(&self, name: &str) -> Option<&str> {
        self.spellings.get(name).map(|spelling| &**spelling)
    }

    /// Renames the atoms (keywords, symbols and other non-string text) that have the same text as a
    /// string in the history. Returns `true` if there is such a clash. The caller must then parse
    /// the text again.
    pub(super) fn separate_strings(&mut self) -> bool {
        let names: HashSet<u64, FxBuildHasher> = self
            .spellings
            .keys()
            .map(|name| fingerprint(name))
            .collect();
        if !self.strings.iter().any(|string| names.contains(string)) {
            return false;
        }
        self.all_strings = self.strings.drain(..).collect();
        let mut atoms: Vec<(Arc<str>, Box<str>)> = self.spellings.drain().collect();
        atoms.sort();
        self.names.clear();
        for (name, spelling) in atoms {
            self.atom(&spelling, &name);
        }
        true
    }
}
