//! Deserializes stored fingerprints, and gives renamed kinds of violation their current names.

use serde::{Deserialize, Deserializer};
use squall_judge::current_fingerprint;
use std::collections::BTreeMap;

pub(crate) fn current(stored: String) -> String {
    current_fingerprint(&stored).into_owned()
}

pub(crate) fn fingerprint<'de, D: Deserializer<'de>>(input: D) -> Result<String, D::Error> {
    String::deserialize(input).map(current)
}

pub(crate) fn optional<'de, D: Deserializer<'de>>(input: D) -> Result<Option<String>, D::Error> {
    Ok(Option::deserialize(input)?.map(current))
}

pub(crate) fn keys<'de, D: Deserializer<'de>, V: Deserialize<'de>>(
    input: D,
) -> Result<BTreeMap<String, V>, D::Error> {
    let stored = BTreeMap::<String, V>::deserialize(input)?.into_iter();
    Ok(stored.map(|(key, value)| (current(key), value)).collect())
}
