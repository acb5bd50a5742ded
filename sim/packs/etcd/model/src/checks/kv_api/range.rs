//! The results that a read may return for given keys.

use super::timeline::State;
use crate::ops::kv::{RangeRequest, SortOrder, SortTarget, StoredKey};
use squall_collections::DynSort;
use std::cmp::Ordering;

/// The keys in a range, in order, with their states.
pub(super) type Contents<'t> = [(&'t str, &'t State)];

/// The reason why a result is wrong.
pub(super) struct Problem {
    pub(super) text: String,
    /// The returned key that is wrong, if the other keys do not matter.
    pub(super) key: Option<String>,
}

impl Problem {
    fn of_key(kv: &StoredKey, text: String) -> Problem {
        let key = Some(kv.key.clone());
        Problem { text, key }
    }
}

impl From<String> for Problem {
    fn from(text: String) -> Problem {
        Problem { text, key: None }
    }
}

/// Formats keys for a message.
fn names<'k>(kvs: impl IntoIterator<Item = &'k StoredKey>) -> String {
    let keys: Vec<&str> = kvs.into_iter().map(|kv| kv.key.as_str()).collect();
    format!("[{}]", keys.join(", "))
}

/// Returns the keys that are known to exist.
fn present<'t>(contents: &Contents<'t>) -> Vec<&'t StoredKey> {
    let kv = |(_, state): &(&str, &'t State)| match state {
        State::Present(kv) => Some(kv),
        State::Absent | State::Unknown => None,
    };
    contents.iter().filter_map(kv).collect()
}

/// Checks a field that counts the keys in `contents`.
pub(super) fn check_count(field: &str, count: i64, contents: &Contents<'_>) -> Result<(), String> {
    let least = present(contents).len() as i64;
    let most = contents
        .iter()
        .filter(|(_, state)| **state != State::Absent)
        .count() as i64;
    if (least..=most).contains(&count) {
        Ok(())
    } else if least == most {
        Err(format!("`{field}` is {count}, expected {least}"))
    } else {
        Err(format!("`{field}` is {count}, expected {least} to {most}"))
    }
}

/// Checks that `kv`, which `field` returned, is in `contents`.
pub(super) fn check_key(
    field: &str,
    kv: &StoredKey,
    contents: &Contents<'_>,
    keys_only: bool,
) -> Result<(), Problem> {
    let state = contents
        .iter()
        .find(|(key, _)| *key == kv.key)
        .map(|(_, state)| *state);
    let reason = match state {
        Some(State::Present(stored)) => {
            let mut expected = stored.clone();
            if keys_only {
                expected.value.clear();
            }
            if *kv == expected {
                return Ok(());
            }
            &format!("expected {expected}")
        }
        Some(State::Unknown) if keys_only && kv.value.is_empty() => return Ok(()),
        // The replay has adopted every returned state that a write can explain.
        Some(State::Unknown) => "which no write can have produced",
        Some(State::Absent) => "but that key does not exist",
        None => "but the requested range has no such key",
    };
    Err(Problem::of_key(kv, format!("`{field}` has {kv}, {reason}")))
}

/// Checks that `kvs` are all keys of `contents`, in order.
pub(super) fn check_all_keys(
    field: &str,
    kvs: &[StoredKey],
    contents: &Contents<'_>,
) -> Result<(), Problem> {
    kvs.iter()
        .try_for_each(|kv| check_key(field, kv, contents, false))?;
    let expected = present(contents);
    if kvs.iter().eq(expected.iter().copied()) {
        return Ok(());
    }
    let (found, expected) = (names(kvs), names(expected));
    Err(format!("`{field}` has the keys {found}, expected {expected}").into())
}

fn passes_filters(request: &RangeRequest, kv: &StoredKey) -> bool {
    let between = |n: i64, min: i64, max: i64| n >= min && (max == 0 || n <= max);
    between(
        kv.mod_revision,
        request.min_mod_revision,
        request.max_mod_revision,
    ) && between(
        kv.create_revision,
        request.min_create_revision,
        request.max_create_revision,
    )
}

/// Compares two keys in the requested order. etcd does not specify the order of equal keys.
fn compare(request: &RangeRequest, a: &StoredKey, b: &StoredKey) -> Ordering {
    let ascending = match request.sort_target {
        SortTarget::Key => a.key.cmp(&b.key),
        SortTarget::Version => a.version.cmp(&b.version),
        SortTarget::Create => a.create_revision.cmp(&b.create_revision),
        SortTarget::Mod => a.mod_revision.cmp(&b.mod_revision),
        SortTarget::Value => a.value.cmp(&b.value),
    };
    if request.sort_order == SortOrder::Descend {
        ascending.reverse()
    } else {
        ascending
    }
}

/// Checks the result of a read of `contents`.
pub(super) fn check_result(
    request: &RangeRequest,
    (kvs, more, count): (&[StoredKey], bool, i64),
    contents: &Contents<'_>,
) -> Result<(), Problem> {
    for (i, kv) in kvs.iter().enumerate() {
        check_key("kvs", kv, contents, request.keys_only)?;
        if kvs[..i].iter().any(|earlier| earlier.key == kv.key) {
            return Err(Problem::of_key(kv, format!("`kvs` has {} twice", kv.key)));
        }
        if !passes_filters(request, kv) {
            let text = format!("`kvs` has {kv}, which the revision filters exclude");
            return Err(Problem::of_key(kv, text));
        }
    }
    check_count("count", count, contents)?;
    let mut matching = present(contents);
    // If `count` equals the number of known keys, all unknown keys are absent.
    if count > matching.len() as i64 {
        return Ok(());
    }
    matching.retain(|kv| !request.count_only && passes_filters(request, kv));
    let limit = usize::try_from(request.limit)
        .ok()
        .filter(|limit| *limit > 0)
        .unwrap_or(usize::MAX);
    let expected_more = matching.len() > limit;
    let first = |candidates: &[&StoredKey]| {
        let mut sorted: Vec<StoredKey> = candidates.iter().copied().cloned().collect();
        sorted.dyn_sort_by(|a, b| compare(request, a, b));
        sorted.truncate(limit);
        sorted
    };
    let agrees = |candidates: &[&StoredKey]| {
        let expected = first(candidates);
        let ranks_equal = |(kv, expected): (&StoredKey, &StoredKey)| {
            candidates
                .iter()
                .any(|stored| stored.key == kv.key && compare(request, stored, expected).is_eq())
        };
        kvs.len() == expected.len() && kvs.iter().zip(&expected).all(ranks_equal)
    };
    // Without an explicit order or a filter, etcd 3.5 sorts only the first `limit + 1` keys.
    let sorts_prefix =
        expected_more && request.sort_order == SortOrder::None && !request.has_filters();
    if !(agrees(&matching) || sorts_prefix && agrees(&matching[..=limit])) {
        let (found, expected) = (names(kvs), names(&first(&matching)));
        return Err(format!("`kvs` has the keys {found}, expected {expected}").into());
    }
    if more != expected_more {
        return Err(format!("`more` is {more}, expected {expected_more}").into());
    }
    Ok(())
}
