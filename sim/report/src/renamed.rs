//! A serde adapter for fingerprints. A renamed kind of violation has its former name in JSON, which
//! scripts compare, and its current name in memory.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use squall_judge::{current_fingerprint, former_fingerprint};
use std::{borrow::Cow, collections::BTreeMap};

type Rename = fn(&str) -> Cow<'_, str>;

/// A value that holds fingerprints.
pub(crate) trait Fingerprints {
    fn renamed(&self, rename: Rename) -> Self;
}

impl Fingerprints for String {
    fn renamed(&self, rename: Rename) -> Self {
        rename(self).into_owned()
    }
}

impl Fingerprints for Option<String> {
    fn renamed(&self, rename: Rename) -> Self {
        Some(self.as_ref()?.renamed(rename))
    }
}

impl<V: Clone> Fingerprints for BTreeMap<String, V> {
    fn renamed(&self, rename: Rename) -> Self {
        let entry = |(key, value): (&String, &V)| (key.renamed(rename), value.clone());
        self.iter().map(entry).collect()
    }
}

pub(crate) fn serialize<S: Serializer>(
    value: &(impl Fingerprints + Serialize),
    output: S,
) -> Result<S::Ok, S::Error> {
    value.renamed(former_fingerprint).serialize(output)
}

pub(crate) fn deserialize<'de, D: Deserializer<'de>, T: Fingerprints + Deserialize<'de>>(
    input: D,
) -> Result<T, D::Error> {
    Ok(T::deserialize(input)?.renamed(current_fingerprint))
}
