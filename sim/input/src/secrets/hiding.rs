//! Replaces secrets in text and in bytes, in each encoding that they usually have.

use super::search::url_passwords;
use base64::{
    Engine as _,
    engine::general_purpose::{STANDARD, STANDARD_NO_PAD},
};
use std::{
    borrow::Cow,
    collections::BTreeMap,
    fmt,
    ops::{Bound, Range},
};

/// The length in bytes of the shortest text that is hidden. Shorter ones occur in any output.
const LEN_MIN: usize = 4;

/// The length of the shortest part of a longer secret that is hidden. Test runners abbreviate values.
const PART_LEN: usize = 8;

/// The start of a variable that replaces a secret.
const VARIABLE: &str = "${env.";

/// The escaped form of those characters, for text that already contains them.
pub const ESCAPED_VARIABLE: &str = "${env.}";

type Encode = fn(&str) -> String;

/// The suffixes of such a variable, each with its encoding of the value.
const ENCODINGS: [(&str, Encode); 7] = [
    ("", str::to_string),
    (":url", url_encoded),
    (":url-path", |text| url_encoded(text).replace("%2F", "/")),
    (":url-form", |text| url_encoded(text).replace("%20", "+")),
    (":json", json_escaped),
    (":json-ascii", |text| {
        let escape = |unit: u16| match u8::try_from(unit) {
            Ok(byte) if byte.is_ascii() => char::from(byte).to_string(),
            _ => format!("\\u{unit:04x}"),
        };
        json_escaped(text).encode_utf16().map(escape).collect()
    }),
    (":base64", |text| STANDARD.encode(text)),
];

/// The values to hide, each with the name of its variable.
#[derive(Clone, Default)]
pub struct Secrets {
    /// The whole values, the longest first. Their names are distinct.
    values: Vec<(String, String)>,
    /// The further names of those values.
    aliases: Vec<(String, String)>,
    pieces: BTreeMap<Vec<u8>, String>,
    /// The lines that are hidden only as a whole, because their parts are often ordinary words.
    lines: BTreeMap<Vec<u8>, String>,
    /// Whether a piece or a line has each [`head_hash`]. It rules out most positions of a text at once.
    heads: Vec<bool>,
}

impl fmt::Debug for Secrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = self.values.iter().map(|it| &it.0);
        f.debug_list().entries(names).finish()
    }
}

/// The number of bits of a [`head_hash`].
const HEAD_BITS: u32 = 13;

/// Returns a hash of the first [`LEN_MIN`] bytes.
fn head_hash(bytes: &[u8]) -> usize {
    let head = u32::from_le_bytes([bytes[0], bytes[1], bytes[2], bytes[3]]);
    (head.wrapping_mul(0x9e37_79b1) >> (u32::BITS - HEAD_BITS)) as usize
}

/// Returns `text` as it appears in a query or a form.
pub fn url_encoded(text: &str) -> String {
    let encode = |byte: u8| {
        if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            char::from(byte).to_string()
        } else {
            format!("%{byte:02X}")
        }
    };
    text.bytes().map(encode).collect()
}

fn json_escaped(text: &str) -> String {
    text.replace('\\', "\\\\")
        .replace('"', "\\\"")
        .replace('\n', "\\n")
}

/// Returns the characters that `text` has in base64, wherever it starts in the encoded bytes.
fn base64_forms(text: &str) -> impl Iterator<Item = String> {
    (0..3).map(move |offset| {
        let encoded = STANDARD_NO_PAD.encode([&[0; 2][..offset], text.as_bytes()].concat());
        // The characters at both ends also depend on the bytes around it.
        encoded[(offset * 4).div_ceil(3)..(offset + text.len()) * 4 / 3].to_string()
    })
}

impl Secrets {
    /// Returns the secrets that consist of these values, each of which follows its name.
    pub fn of_values<'v>(values: impl IntoIterator<Item = &'v (String, String)>) -> Secrets {
        let mut secrets = Secrets::default();
        values
            .into_iter()
            .for_each(|(name, value)| secrets.add(name, value));
        secrets
    }

    fn add_head(&mut self, bytes: &[u8]) {
        self.heads.resize(1 << HEAD_BITS, false);
        self.heads[head_hash(bytes)] = true;
    }

    /// Returns the positions in `bytes` at which a secret may start.
    fn starts(&self, bytes: &[u8]) -> impl Iterator<Item = usize> {
        let searched = if self.is_empty() { &[] } else { bytes };
        let heads = searched.windows(LEN_MIN).enumerate();
        heads.filter_map(|(start, head)| self.heads[head_hash(head)].then_some(start))
    }

    /// Returns the name under which a whole value is known from now on.
    fn add_value(&mut self, name: &str, value: &str) -> String {
        if let Some((known, _)) = self.values.iter().find(|it| it.1 == value) {
            self.aliases.push((name.to_string(), value.to_string()));
            return known.clone();
        }
        let is_free = |name: &String| self.values.iter().all(|it| it.0 != *name);
        let mut names = [name.to_string()]
            .into_iter()
            .chain((2..).map(|n| format!("{name}_{n}")));
        let name = names.find(is_free).expect("there are endless names");
        let index = self.values.partition_point(|it| it.1.len() >= value.len());
        self.values.insert(index, (name.clone(), value.to_string()));
        name
    }

    fn add(&mut self, name: &str, value: &str) {
        if value.trim().len() < LEN_MIN {
            return;
        }
        let name = self.add_value(name, value.trim());
        for line in value
            .lines()
            .map(str::trim)
            .filter(|it| it.len() >= LEN_MIN)
        {
            let forms = ENCODINGS.map(|(_, encode)| encode(line));
            // The last three are the forms in YAML's single quotes, in Compose files and in templates.
            let forms = forms.into_iter().chain([
                line.escape_debug().to_string(),
                line.replace('\'', "''"),
                line.replace('$', "$$"),
                line.replace('{', "{{").replace('}', "}}"),
            ]);
            let encoded = base64_forms(line).filter(|it| it.len() >= PART_LEN - 1);
            for form in forms.chain(encoded) {
                self.add_head(form.as_bytes());
                self.lines.entry(form.into_bytes()).or_insert(name.clone());
            }
        }
    }

    /// Adds a value whose longer parts are hidden too, and so is its password if it is a URL.
    pub fn add_with_parts(&mut self, name: &str, value: &str) {
        self.add(name, value);
        let passwords = || url_passwords(value).map(|it| it.1);
        passwords().for_each(|password| self.add(name, password));
        let parts = value.lines().map(str::trim).chain(passwords());
        for part in parts.filter(|it| it.len() >= LEN_MIN) {
            let forms = [part.to_string(), part.escape_debug().to_string()];
            let pieces = forms
                .iter()
                .flat_map(|it| it.as_bytes().windows(it.len().min(PART_LEN)));
            let pieces = pieces.filter(|it| it.iter().any(|byte| !b" -=_".contains(byte)));
            for piece in pieces {
                self.add_head(piece);
                self.pieces.insert(piece.to_vec(), name.to_string());
            }
        }
    }

    /// Returns whether there is nothing to hide.
    pub fn is_empty(&self) -> bool {
        self.pieces.is_empty() && self.lines.is_empty()
    }

    /// Returns the name and the value of each secret.
    pub fn values(&self) -> &[(String, String)] {
        &self.values
    }

    /// Replaces each whole secret in `text` with a variable such as `${env.NAME}` or `${env.NAME:url}`.
    pub fn to_variables(&self, text: &str) -> String {
        let mut text = text.replace(VARIABLE, ESCAPED_VARIABLE);
        for (name, value) in &self.values {
            for (suffix, encode) in ENCODINGS {
                text = text.replace(&encode(value), &format!("{VARIABLE}{name}{suffix}}}"));
            }
        }
        text
    }

    /// The inverse of [`Secrets::to_variables`].
    ///
    /// # Errors
    /// Returns the name of a variable that is not among these secrets.
    pub fn from_variables(&self, text: &str) -> Result<String, String> {
        let mut parts = text.split(VARIABLE);
        let mut all = parts.next().unwrap_or_default().to_string();
        for part in parts {
            let (variable, rest) = part.split_once('}').unwrap_or((part, ""));
            if variable.is_empty() {
                all += &format!("{VARIABLE}{rest}");
                continue;
            }
            let mut encodings = ENCODINGS.into_iter().rev();
            let (name, encode) = encodings
                .find_map(|(suffix, encode)| Some((variable.strip_suffix(suffix)?, encode)))
                .expect("the first encoding has no suffix");
            let mut known = self.values.iter().chain(&self.aliases);
            let (_, value) = known.find(|it| it.0 == name).ok_or(name)?;
            all += &(encode(value) + rest);
        }
        Ok(all)
    }

    /// Returns the end and the name of the longest line at `start`. The end of `bytes` may cut it off.
    fn line_at(&self, bytes: &[u8], start: usize) -> Option<(usize, &String)> {
        let rest = &bytes[start..];
        let head = rest.get(..LEN_MIN)?;
        let similar = self
            .lines
            .range::<[u8], _>((Bound::Included(head), Bound::Unbounded));
        similar
            .take_while(|(line, _)| line.starts_with(head))
            .filter(|(line, _)| {
                rest.starts_with(line) || (rest.len() >= PART_LEN && line.starts_with(rest))
            })
            .map(|(line, name)| (start + line.len().min(rest.len()), name))
            .max()
    }

    /// Returns the ranges of `bytes` that overlapping pieces cover, each with a variable's name.
    fn find(&self, bytes: &[u8]) -> Vec<(Range<usize>, &str)> {
        let mut found: Vec<(Range<usize>, &str)> = Vec::new();
        for start in self.starts(bytes) {
            let mut ends = (start + LEN_MIN..=bytes.len().min(start + PART_LEN)).rev();
            let piece = ends.find_map(|end| Some((end, self.pieces.get(&bytes[start..end])?)));
            match (piece.max(self.line_at(bytes, start)), found.last_mut()) {
                (Some((end, name)), Some(last)) if start < last.0.end => {
                    *last = (last.0.start..end.max(last.0.end), name)
                }
                (Some((end, name)), _) => found.push((start..end, name)),
                (None, _) => {}
            }
        }
        found
    }

    /// Returns each line of each secret in each of its encodings, with the secret's name.
    pub fn forms(&self) -> impl Iterator<Item = (&[u8], &str)> {
        self.lines.iter().map(|(form, name)| (&**form, &**name))
    }

    /// Returns the range and the name of each of the [forms](Self::forms) in `bytes`. None overlap.
    pub fn occurrences(&self, bytes: &[u8]) -> Vec<(Range<usize>, &str)> {
        let mut found: Vec<(Range<usize>, &str)> = Vec::new();
        for start in self.starts(bytes) {
            if found.last().is_none_or(|last| last.0.end <= start)
                && let Some((end, name)) = self.line_at(bytes, start)
                && self.lines.contains_key(&bytes[start..end])
            {
                found.push((start..end, name));
            }
        }
        found
    }

    /// Undoes [`Secrets::hide`], for matching a pattern. The result has each value in its plain form.
    pub fn reveal<'t>(&self, shown: &'t str) -> Cow<'t, str> {
        let mut text = Cow::from(shown);
        for (name, value) in self.values.iter().filter(|_| shown.contains("${")) {
            text = text.replace(&format!("${{{name}}}"), value).into();
        }
        text
    }

    /// Returns whether `bytes` contain a secret.
    pub fn are_in(&self, bytes: &[u8]) -> bool {
        !self.find(bytes).is_empty()
    }

    /// Replaces each secret in `text` with `${NAME}`.
    pub fn hide<'t>(&self, text: &'t str) -> Cow<'t, str> {
        let found = self.find(text.as_bytes());
        if found.is_empty() {
            return text.into();
        }
        let mut bytes = text.as_bytes().to_vec();
        for (range, name) in found.into_iter().rev() {
            bytes.splice(range, format!("${{{name}}}").into_bytes());
        }
        String::from_utf8_lossy(&bytes).into_owned().into()
    }

    /// Overwrites each secret in `bytes`, which keeps their length and so their framing.
    pub fn mask(&self, bytes: &mut [u8]) {
        for (range, _) in self.find(bytes) {
            bytes[range].fill(b'*');
        }
    }

    /// Like [`Secrets::mask`], for a copy.
    pub fn masked<'b>(&self, bytes: &'b [u8]) -> Cow<'b, [u8]> {
        let mut bytes = Cow::from(bytes);
        if !self.is_empty() {
            self.mask(bytes.to_mut());
        }
        bytes
    }
}
