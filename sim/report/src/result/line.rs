//! Writes and reads a [`RunResult`] as a record, which is one line of JSON.

use super::{RunResult, stored};
use crate::TestResult;
use serde::Serialize;
use std::collections::BTreeMap;

/// A result with the keys that are derived from it, which save scripts from deriving them.
#[derive(Serialize)]
struct Line<'r> {
    #[serde(flatten)]
    result: &'r RunResult,
    /// True if the run counts as passed.
    met: bool,
    reasons: BTreeMap<&'r str, String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    standard_fingerprint: Option<&'r str>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    violations: BTreeMap<String, f64>,
}

impl RunResult {
    /// Parses one line of a sweep's records, which any release may have written.
    ///
    /// # Errors
    /// Fails if the line is not a record.
    pub fn from_line(line: &[u8]) -> Result<RunResult, serde_json::Error> {
        let mut result = serde_json::from_slice(line).or_else(|_| stored::read_old_record(line))?;
        stored::upgrade(&mut result);
        Ok(result)
    }

    /// Serializes the result as one line of JSON, without a trailing newline.
    pub fn to_line(&self) -> String {
        serde_json::to_string(&self.line()).expect("records serialize to JSON")
    }

    /// Returns the object that [`RunResult::to_line`] prints.
    pub(crate) fn to_json(&self) -> serde_json::Value {
        serde_json::json!(self.line())
    }

    fn line(&self) -> Line<'_> {
        Line {
            result: self,
            met: self.test_result() != TestResult::Failed,
            reasons: self.reasons(),
            standard_fingerprint: self.fingerprint.as_deref(),
            violations: self.violation_times(),
        }
    }
}
