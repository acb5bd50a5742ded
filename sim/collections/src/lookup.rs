//! Hash tables that cannot be iterated, so that their order cannot affect a verdict or a report.
//!
//! Use them for data that is only looked up by key. A `BTreeMap` has slower lookups, and each
//! instantiation of it takes several times as long to compile.

use hashbrown::{HashMap, hash_map::Entry};
use rustc_hash::FxBuildHasher;
use std::{borrow::Borrow, hash::Hash, ops::Index};

/// A hash map that cannot be iterated.
#[derive(Clone)]
pub struct Lookup<K, V>(HashMap<K, V, FxBuildHasher>);

impl<K, V> Default for Lookup<K, V> {
    fn default() -> Self {
        Lookup(HashMap::default())
    }
}

impl<K: Hash + Eq, V> Lookup<K, V> {
    /// Inserts a key-value pair, and returns the key's previous value, if any.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        self.0.insert(key, value)
    }

    /// Returns the entry for `key`, occupied or vacant, for in-place manipulation.
    pub fn entry(&mut self, key: K) -> Entry<'_, K, V, FxBuildHasher> {
        self.0.entry(key)
    }

    /// Returns a reference to the value for `key`, if any.
    pub fn get<Q: Hash + Eq + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.0.get(key)
    }

    /// Returns a mutable reference to the value for `key`, if any.
    pub fn get_mut<Q: Hash + Eq + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        self.0.get_mut(key)
    }

    /// Returns whether the map contains a value for `key`.
    pub fn contains_key<Q: Hash + Eq + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.get(key).is_some()
    }

    /// Removes `key` from the map, and returns its value, if any.
    pub fn remove<Q: Hash + Eq + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        self.0.remove(key)
    }
}

impl<K: Hash + Eq + Borrow<Q>, V, Q: Hash + Eq + ?Sized> Index<&Q> for Lookup<K, V> {
    type Output = V;

    fn index(&self, key: &Q) -> &V {
        self.get(key)
            .expect("an indexed key must be present in the map")
    }
}

/// If a key occurs more than once, its last value is kept.
impl<K: Hash + Eq, V> FromIterator<(K, V)> for Lookup<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(pairs: I) -> Self {
        let mut all = Lookup::default();
        all.extend(pairs);
        all
    }
}

impl<K: Hash + Eq, V> Extend<(K, V)> for Lookup<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, pairs: I) {
        for (key, value) in pairs {
            self.insert(key, value);
        }
    }
}

/// A hash set that cannot be iterated.
#[derive(Clone)]
pub struct LookupSet<T>(Lookup<T, ()>);

impl<T> Default for LookupSet<T> {
    fn default() -> Self {
        LookupSet(Lookup::default())
    }
}

impl<T: Hash + Eq> LookupSet<T> {
    /// Adds `member` to the set, and returns whether it was newly inserted.
    pub fn insert(&mut self, member: T) -> bool {
        self.0.insert(member, ()).is_none()
    }

    /// Returns whether the set contains `member`.
    pub fn contains<Q: Hash + Eq + ?Sized>(&self, member: &Q) -> bool
    where
        T: Borrow<Q>,
    {
        self.0.contains_key(member)
    }

    /// Removes `member` from the set, and returns whether it was present.
    pub fn remove<Q: Hash + Eq + ?Sized>(&mut self, member: &Q) -> bool
    where
        T: Borrow<Q>,
    {
        self.0.remove(member).is_some()
    }
}

impl<T: Hash + Eq> Extend<T> for LookupSet<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, members: I) {
        self.0
            .extend(members.into_iter().map(|member| (member, ())));
    }
}

impl<T: Hash + Eq> FromIterator<T> for LookupSet<T> {
    fn from_iter<I: IntoIterator<Item = T>>(members: I) -> Self {
        LookupSet(members.into_iter().map(|member| (member, ())).collect())
    }
}
