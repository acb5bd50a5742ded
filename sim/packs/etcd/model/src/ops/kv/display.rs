//! `Display` implementations for KV requests and responses.

use super::{
    CompareOperator, CompareTarget, Comparison, KeyRange, KvRequest, KvResponse, KvResult,
    PutRequest, RangeRequest, SortOrder, SortTarget, StoredKey,
};
use crate::ops::abbreviate;
use std::fmt::{self, Display, Formatter};

/// Formats the first eight items, and counts the rest.
fn list<T: Display>(items: &[T], separator: &str) -> String {
    let mut shown: Vec<String> = items.iter().take(8).map(T::to_string).collect();
    if items.len() > 8 {
        shown.push(format!("{} more", items.len() - 8));
    }
    shown.join(separator)
}

/// Formats a key or value so that it is visible even if it is empty or has control characters.
fn visible(text: &str) -> String {
    match text {
        "" => "\"\"".to_string(),
        text => abbreviate(text).escape_debug().to_string(),
    }
}

/// Writes the options that are set, in parentheses.
fn write_options(
    f: &mut Formatter<'_>,
    numbers: &[(&str, i64)],
    flags: &[(&str, bool)],
) -> fmt::Result {
    let numbers = numbers
        .iter()
        .filter(|(_, n)| *n != 0)
        .map(|(name, n)| format!("{name} {n}"));
    let flags = flags
        .iter()
        .filter(|(_, set)| *set)
        .map(|(name, _)| name.to_string());
    let all: Vec<String> = numbers.chain(flags).collect();
    if all.is_empty() {
        return Ok(());
    }
    write!(f, " ({})", all.join(", "))
}

impl Display for KeyRange {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&visible(&self.key))?;
        match self.end.as_str() {
            "" => Ok(()),
            KeyRange::UNBOUNDED => f.write_str(".."),
            end => write!(f, "..{}", visible(end)),
        }
    }
}

impl Display for RangeRequest {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let sort = format!("sort {:?} by {:?}", self.sort_order, self.sort_target).to_lowercase();
        let is_sorted = (self.sort_order, self.sort_target) != (SortOrder::None, SortTarget::Key);
        write!(f, "range {}", self.keys)?;
        write_options(
            f,
            &[
                ("revision", self.revision),
                ("limit", self.limit),
                ("min_mod_revision", self.min_mod_revision),
                ("max_mod_revision", self.max_mod_revision),
                ("min_create_revision", self.min_create_revision),
                ("max_create_revision", self.max_create_revision),
            ],
            &[
                (&sort, is_sorted),
                ("serializable", self.serializable),
                ("keys_only", self.keys_only),
                ("count_only", self.count_only),
            ],
        )
    }
}

impl Display for PutRequest {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "put {} = {}", visible(&self.key), visible(&self.value))?;
        write_options(
            f,
            &[],
            &[
                (&format!("lease {:x}", self.lease), self.lease != 0),
                ("prev_kv", self.prev_kv),
                ("ignore_value", self.ignore_value),
                ("ignore_lease", self.ignore_lease),
            ],
        )
    }
}

impl Display for Comparison {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let (field, operand) = match &self.target {
            CompareTarget::Version(n) => ("version", n.to_string()),
            CompareTarget::Create(n) => ("create", n.to_string()),
            CompareTarget::Mod(n) => ("mod", n.to_string()),
            CompareTarget::Value(value) => ("value", visible(value)),
            CompareTarget::Lease(id) => ("lease", format!("{id:x}")),
        };
        let operator = match self.operator {
            CompareOperator::Equal => "=",
            CompareOperator::Greater => ">",
            CompareOperator::Less => "<",
            CompareOperator::NotEqual => "!=",
        };
        write!(f, "{field}({}) {operator} {operand}", self.keys)
    }
}

impl Display for KvRequest {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            KvRequest::Range(range) => range.fmt(f),
            KvRequest::Put(put) => put.fmt(f),
            KvRequest::Delete(delete) => {
                write!(f, "delete {}", delete.keys)?;
                write_options(f, &[], &[("prev_kv", delete.prev_kv)])
            }
            KvRequest::Txn(txn) => {
                f.write_str("txn ")?;
                if !txn.compare.is_empty() {
                    write!(f, "if {} ", list(&txn.compare, " and "))?;
                }
                write!(
                    f,
                    "then [{}] else [{}]",
                    list(&txn.success, ", "),
                    list(&txn.failure, ", ")
                )
            }
            KvRequest::Compact { revision, physical } => {
                write!(f, "compact up to revision {revision}")?;
                write_options(f, &[], &[("physical", *physical)])
            }
        }
    }
}

impl Display for StoredKey {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} = {}", visible(&self.key), visible(&self.value))?;
        write_options(
            f,
            &[
                ("create", self.create_revision),
                ("mod", self.mod_revision),
                ("version", self.version),
            ],
            &[(&format!("lease {:x}", self.lease), self.lease != 0)],
        )
    }
}

impl Display for KvResponse {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match &self.result {
            KvResult::Range { kvs, more, count } => {
                let more = if *more { ", more" } else { "" };
                write!(f, "{{{}}} (count {count}{more})", list(kvs, ", "))
            }
            KvResult::Put { prev_kv: None } => f.write_str("ok"),
            KvResult::Put {
                prev_kv: Some(previous),
            } => write!(f, "replaced {previous}"),
            KvResult::Delete { deleted, prev_kvs } if prev_kvs.is_empty() => {
                write!(f, "{deleted} deleted")
            }
            KvResult::Delete { deleted, prev_kvs } => {
                write!(f, "{deleted} deleted: {{{}}}", list(prev_kvs, ", "))
            }
            KvResult::Txn {
                succeeded,
                responses,
            } => {
                let branch = if *succeeded { "then" } else { "else" };
                write!(f, "{branch} [{}]", list(responses, ", "))
            }
            KvResult::Compact => f.write_str("compacted"),
            KvResult::Empty => f.write_str("(empty response)"),
        }
    }
}
