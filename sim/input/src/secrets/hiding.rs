//! Replaces secrets in text and in bytes, in each encoding that they usually have.

use super::{
    encodings::split_suffix,
    search::Found,
    table::{Hit, Table},
};
use std::{borrow::Cow, cmp::Reverse, fmt, ops::Range, slice, sync::Arc};

/// The start of a variable that replaces a secret.
const VARIABLE: &str = "${env.";

/// The escaped form of those characters, for text that already contains them.
pub const ESCAPED_VARIABLE: &str = "${env.}";

/// The start of the name of a secret whose value comes from Squall's own environment.
pub const SHELL_PREFIX: &str = "SQUALL_SECRET_";

/// The values to hide, each with its name. Clones share their data, so build this only once.
#[derive(Clone, Default)]
pub struct Secrets {
    whole: Arc<Table>,
    /// The values whose parts are hidden too. Only some programs have any, and they are few.
    parts: Arc<Table>,
}

impl fmt::Debug for Secrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = self.into_iter().map(|(name, _)| name);
        f.debug_list().entries(names).finish()
    }
}

impl PartialEq for Secrets {
    fn eq(&self, other: &Secrets) -> bool {
        self.whole.values == other.whole.values && self.parts.values == other.parts.values
    }
}

impl Eq for Secrets {}

/// Yields the name and the value of each secret from which these were built.
impl<'s> IntoIterator for &'s Secrets {
    type Item = &'s (String, String);
    type IntoIter = slice::Iter<'s, (String, String)>;

    fn into_iter(self) -> Self::IntoIter {
        self.whole.values.iter()
    }
}

/// Replaces each `{opening}...}` in `text` for which `replacement` has a text, given the dots.
fn replace_braced(
    text: &str,
    opening: &str,
    replacement: &mut dyn FnMut(&str) -> Option<String>,
) -> String {
    let mut parts = text.split(opening);
    let mut all = parts.next().unwrap_or_default().to_string();
    for part in parts {
        let inner = part.split_once('}');
        match inner.and_then(|(inner, rest)| Some((replacement(inner)?, rest))) {
            Some((replaced, rest)) => all.extend([&*replaced, rest]),
            None => all.extend([opening, part]),
        }
    }
    all
}

/// Returns the name and the present value of each variable such as `${env.SQUALL_SECRET_A}` in `text`.
///
/// # Errors
/// Returns a message that names a variable which is not set.
pub fn from_shell(text: &str) -> Result<Found, String> {
    let variables = text.split(VARIABLE).skip(1);
    let names = variables.filter_map(|part| Some(split_suffix(part.split_once('}')?.0).0));
    let read = |name: &str| match std::env::var(name) {
        Ok(value) => Ok((name.to_string(), value)),
        Err(_) => Err(format!(
            "this shell lacks ${}. Squall does not store the secrets of a command: export the same \
             value under that name",
            crate::escape(name)
        )),
    };
    let own = names.filter(|name| name.starts_with(SHELL_PREFIX));
    own.map(read).collect()
}

impl Secrets {
    /// Returns the secrets that consist of these values, each of which follows its name.
    pub fn of_values<'v>(values: impl IntoIterator<Item = &'v (String, String)>) -> Secrets {
        let (mut whole, parts) = (Table::default(), Table::default());
        for (name, value) in values {
            whole.add(name, value, &parts);
        }
        Secrets {
            whole: whole.into(),
            parts: parts.into(),
        }
    }

    /// Adds a value whose longer parts are hidden too, and so is its password if it is a URL. No
    /// variable stands for it.
    pub fn add_with_parts(&mut self, name: &str, value: &str) {
        Arc::make_mut(&mut self.parts).add_with_parts(name, value, &self.whole);
    }

    /// Returns whether there is nothing to hide.
    pub fn is_empty(&self) -> bool {
        self.whole.is_empty() && self.parts.is_empty()
    }

    /// Replaces each whole secret in `text` with the result of `marker`, which receives its name and
    /// the suffix of its encoding, such as `:url`.
    pub fn replace_values(&self, text: &str, marker: &dyn Fn(&str, &str) -> String) -> String {
        if self.whole.is_empty() {
            return text.to_string();
        }
        let (mut all, mut done) = (String::new(), 0);
        for (range, name, suffix) in self.whole.whole_values(text) {
            all.extend([&text[done..range.start], &marker(name, suffix)]);
            done = range.end;
        }
        all + &text[done..]
    }

    /// Like [`Secrets::to_variables`], for a text that may have such variables already.
    pub fn add_variables(&self, text: &str) -> String {
        self.replace_values(text, &|name, suffix| format!("{VARIABLE}{name}{suffix}}}"))
    }

    /// Replaces each whole secret in `text` with a variable such as `${env.NAME}` or `${env.NAME:url}`.
    pub fn to_variables(&self, text: &str) -> String {
        self.add_variables(&text.replace(VARIABLE, ESCAPED_VARIABLE))
    }

    fn encoded_value(&self, variable: &str) -> Option<String> {
        let (name, encode) = split_suffix(variable);
        self.whole.value_of(name).map(encode)
    }

    /// The inverse of [`Secrets::add_variables`]. It leaves the variables of other secrets alone.
    pub fn fill_variables(&self, text: &str) -> String {
        replace_braced(text, VARIABLE, &mut |variable| self.encoded_value(variable))
    }

    /// The inverse of [`Secrets::to_variables`].
    ///
    /// # Errors
    /// Returns the name of a variable that is not among these secrets.
    pub fn from_variables(&self, text: &str) -> Result<String, String> {
        let mut missing = None;
        let all = replace_braced(text, VARIABLE, &mut |variable| {
            if variable.is_empty() {
                return Some(VARIABLE.to_string());
            }
            let value = self.encoded_value(variable);
            if value.is_none() {
                missing.get_or_insert_with(|| split_suffix(variable).0.to_string());
            }
            value
        });
        missing.map_or(Ok(all), Err)
    }

    fn hits(&self, bytes: &[u8]) -> impl Iterator<Item = Hit<'_>> {
        self.whole.hits(bytes).chain(self.parts.hits(bytes))
    }

    /// Returns the ranges of `bytes` that overlapping secrets cover, each with the name of the last.
    fn find(&self, bytes: &[u8]) -> Vec<(Range<usize>, &str)> {
        let hits = self.hits(bytes);
        let mut hits = Vec::from_iter(hits.map(|hit| (hit.range.start, hit.range.end, hit.name)));
        hits.sort_unstable();
        let mut found: Vec<(Range<usize>, &str)> = Vec::new();
        for (start, end, name) in hits {
            match found.last_mut() {
                Some(last) if start < last.0.end => {
                    *last = (last.0.start..end.max(last.0.end), name);
                }
                _ => found.push((start..end, name)),
            }
        }
        found
    }

    /// Returns each line of each secret in each of its encodings, with the secret's name.
    pub fn forms(&self) -> impl Iterator<Item = (&[u8], &str)> {
        let lines = self.whole.lines.iter().chain(&self.parts.lines);
        lines.map(|(form, name)| (&**form, &**name))
    }

    /// Returns the range and the name of each of the [forms](Self::forms) in `bytes`. None overlap.
    pub fn occurrences(&self, bytes: &[u8]) -> Vec<(Range<usize>, &str)> {
        let mut lines = Vec::from_iter(self.hits(bytes).filter(|hit| hit.is_line));
        lines.sort_unstable_by_key(|hit| (hit.range.start, Reverse(hit.range.end)));
        lines.dedup_by(|next, last| next.range.start < last.range.end);
        lines.into_iter().map(|hit| (hit.range, hit.name)).collect()
    }

    /// Undoes [`Secrets::hide`], for matching a pattern. The result has each value in its plain form.
    pub fn reveal<'t>(&self, shown: &'t str) -> Cow<'t, str> {
        if self.is_empty() || !shown.contains("${") {
            return shown.into();
        }
        let value = &mut |name: &str| self.whole.shown_as(name).map(String::from);
        replace_braced(shown, "${", value).into()
    }

    /// Returns whether `bytes` contain a secret.
    pub fn are_in(&self, bytes: &[u8]) -> bool {
        self.hits(bytes).next().is_some()
    }

    /// Replaces each secret in `text` with `${NAME}`.
    pub fn hide<'t>(&self, text: &'t str) -> Cow<'t, str> {
        let found = self.find(text.as_bytes());
        if found.is_empty() {
            return text.into();
        }
        let (mut bytes, mut done) = (Vec::with_capacity(text.len()), 0);
        for (range, name) in found {
            let before = &text.as_bytes()[done..range.start];
            for part in [before, b"${", name.as_bytes(), b"}"] {
                bytes.extend_from_slice(part);
            }
            done = range.end;
        }
        bytes.extend_from_slice(&text.as_bytes()[done..]);
        // A piece may have ended within a character.
        String::from_utf8_lossy(&bytes).into_owned().into()
    }

    /// Overwrites each secret in `bytes`, which keeps their length and so their framing.
    pub fn mask(&self, bytes: &mut [u8]) {
        for (range, _) in self.find(bytes) {
            bytes[range].fill(b'*');
        }
    }

    /// Like [`Secrets::mask`], but copies `bytes` if they have a secret.
    pub fn masked<'b>(&self, bytes: &'b [u8]) -> Cow<'b, [u8]> {
        let mut masked = Cow::from(bytes);
        for (range, _) in self.find(bytes) {
            masked.to_mut()[range].fill(b'*');
        }
        masked
    }
}
