//! Reads values in EDN or JSON syntax.
//!
//! One reader handles both, because JSON differs only in its atoms and in the colon after a key. It
//! makes a single pass and builds no syntax tree. Commas are whitespace in both syntaxes.
//!
//! Histories can have millions of events, and parsing would otherwise take longer than checking. A
//! general EDN crate builds a tree of the whole file. `serde_json` converts large integers and
//! decimals to floating point, so that different values can become equal, and keeps only the last
//! of two equal keys. Valid EDN that no tool writes into a history may be rejected.

use super::{escapes::unescape, number, pool::Pool};
use crate::raw::Value;
use squall_input::{excerpt, needs_escape};
use std::borrow::Cow;

/// The maximum nesting depth of collections, tags and discarded forms (`#_`). It bounds the
/// reader's recursion.
const DEPTH_MAX: usize = 64;

/// A byte offset in the text, and an error message.
pub(super) type Error = (usize, String);

pub(super) struct Reader<'t, 'p> {
    pub(super) text: &'t str,
    pub(super) at: usize,
    pub(super) json: bool,
    /// Whether the text was decoded lossily, so that each U+FFFD in it stands for bytes that were
    /// not UTF-8.
    lossy: bool,
    depth: usize,
    pub(super) pool: &'p mut Pool,
}

/// The lexical class of a byte that is not inside a string.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Class {
    Blank,
    /// A bracket, a quote or a semicolon, which ends a token.
    Delimiter,
    /// A visible ASCII character that is not a delimiter or whitespace.
    Visible,
    /// A control character, or a byte of a multi-byte character.
    Other,
}

static CLASSES: [Class; 256] = {
    let (mut classes, mut byte) = ([Class::Other; 256], 0);
    while byte < 128 {
        classes[byte as usize] = match byte {
            // The last two are the DOS end-of-file mark and the record separator of `jq --seq`.
            b' ' | b',' | b'\t'..=b'\r' | 0x1a | 0x1e => Class::Blank,
            b'(' | b')' | b'[' | b']' | b'{' | b'}' | b'"' | b';' => Class::Delimiter,
            _ if u8::is_ascii_graphic(&byte) => Class::Visible,
            _ => Class::Other,
        };
        byte += 1;
    }
    classes
};

impl<'t, 'p> Reader<'t, 'p> {
    pub(super) fn new(
        text: &'t str,
        at: usize,
        json: bool,
        lossy: bool,
        pool: &'p mut Pool,
    ) -> Self {
        Reader {
            text,
            at,
            json,
            lossy,
            depth: 0,
            pool,
        }
    }

    #[inline]
    pub(super) fn rest(&self) -> &'t [u8] {
        &self.text.as_bytes()[self.at..]
    }

    fn error<T>(&self, message: impl Into<String>) -> Result<T, Error> {
        Err((self.at, message.into()))
    }

    /// Returns an error that names what was expected and quotes the rest of the line.
    #[cold]
    pub(super) fn expected<T>(&self, what: &str) -> Result<T, Error> {
        let found = self.text[self.at..].lines().next().unwrap_or("");
        self.error(format!("expected {what}, found `{}`", excerpt(found)))
    }

    /// Skips the bytes of one class, and returns the byte after them.
    #[inline]
    fn skip_class(&mut self, class: Class) -> Option<u8> {
        let (bytes, mut at) = (self.text.as_bytes(), self.at);
        while at < bytes.len() && CLASSES[usize::from(bytes[at])] == class {
            at += 1;
        }
        self.at = at;
        bytes.get(at).copied()
    }

    /// Skips whitespace, comments, discarded forms, and the byte order marks of concatenated files.
    pub(super) fn skip_blanks(&mut self) -> Result<(), Error> {
        loop {
            self.skip_class(Class::Blank);
            match self.rest() {
                [b'#', b'_', ..] if !self.json => {
                    self.at += 2;
                    self.nested(Reader::skip_value)?;
                }
                rest @ ([b';', ..] | [b'#', b' ', ..] | [b'/', b'/', ..]) => {
                    self.at += memchr::memchr(b'\n', rest).unwrap_or(rest.len());
                }
                [0xEF, 0xBB, 0xBF, ..] => self.at += 3,
                _ => return Ok(()),
            }
        }
    }

    /// Skips blanks and returns the next byte without consuming it.
    #[inline]
    pub(super) fn peek(&mut self) -> Result<u8, Error> {
        match self.skip_class(Class::Blank) {
            None | Some(b'#' | b';' | b'/' | 0xEF) => self.peek_past_comments(),
            Some(byte) => Ok(byte),
        }
    }

    #[cold]
    fn peek_past_comments(&mut self) -> Result<u8, Error> {
        self.skip_blanks()?;
        match self.rest().first() {
            Some(byte) => Ok(*byte),
            None => Err((
                self.text.trim_end().len(),
                "unexpected end of input: a value or a closing bracket is missing".into(),
            )),
        }
    }

    pub(super) fn token(&mut self) -> &'t str {
        let start = self.at;
        while self.skip_visible() {
            self.at += 1;
        }
        &self.text[start..self.at]
    }

    /// Advances past the visible ASCII characters of a token. Returns whether the token continues
    /// with a control character or a non-ASCII byte.
    #[inline]
    fn skip_visible(&mut self) -> bool {
        self.skip_class(Class::Visible)
            .is_some_and(|byte| CLASSES[usize::from(byte)] == Class::Other)
    }

    /// Runs `inner` one nesting level deeper.
    pub(super) fn nested<T>(
        &mut self,
        inner: impl FnOnce(&mut Self) -> Result<T, Error>,
    ) -> Result<T, Error> {
        if self.depth == DEPTH_MAX {
            return self.error(format!(
                "the input is nested more than {DEPTH_MAX} levels deep"
            ));
        }
        self.depth += 1;
        let result = inner(self);
        self.depth -= 1;
        result
    }

    /// Consumes the opening bracket, calls `each` for every item, and consumes the closing bracket.
    pub(super) fn each_item(
        &mut self,
        mut each: impl FnMut(&mut Self) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let close = match self.rest()[0] {
            b'[' => b']',
            b'(' => b')',
            _ => b'}',
        };
        self.at += 1;
        self.nested(|reader| {
            while reader.peek()? != close {
                each(reader)?;
            }
            reader.at += 1;
            Ok(())
        })
    }

    /// Reads a JSON object's key and the colon after it.
    pub(super) fn json_key(&mut self) -> Result<Cow<'t, str>, Error> {
        if self.peek()? != b'"' {
            return self.expected("a field name in double quotes");
        }
        let key = self.string()?;
        if self.peek()? != b':' {
            return self.expected("`:` after the field name");
        }
        self.at += 1;
        Ok(key)
    }

    /// Reads a keyword, symbol or string as its text, without a leading colon. Returns `None` for
    /// nil.
    #[inline]
    pub(super) fn name(&mut self) -> Result<Option<Cow<'t, str>>, Error> {
        if self.peek()? == b'"' {
            return Ok(Some(match self.string()? {
                Cow::Borrowed(text) => Cow::Borrowed(without_colon(text)),
                owned @ Cow::Owned(_) => owned,
            }));
        }
        match self.checked_token("a name")? {
            "nil" | "null" => Ok(None),
            token => Ok(Some(Cow::Borrowed(without_colon(token)))),
        }
    }

    pub(super) fn value(&mut self) -> Result<Value, Error> {
        let (first, start, from) = (self.peek()?, self.at, self.pool.items.len());
        match first {
            b'"' => {
                let text = self.string()?;
                Ok(self.pool.string(&text))
            }
            b'[' | b'(' => {
                self.each_item(Reader::push_value)?;
                Ok(self.pool.list(from))
            }
            b'{' => {
                self.each_item(if self.json {
                    Reader::push_json_entry
                } else {
                    Reader::push_value
                })?;
                self.map(from).map_err(|message| (start, message))
            }
            _ if self.json => self.json_atom(),
            b'#' if self.rest().starts_with(b"#{") => {
                self.at += 1;
                self.each_item(Reader::push_value)?;
                let mut members = self.pool.items.split_off(from);
                members.sort();
                members.dedup();
                let set = Value::list(members);
                self.pool.add_prefix(&set, || "#".into());
                Ok(set)
            }
            b'#' if !self.rest().starts_with(b"##") => self.tagged(),
            b'\\' if self.rest().len() == 1 => self.expected("a character after the backslash"),
            b'\\' => {
                self.skip_character();
                let spelling = self.check_token(start)?;
                Ok(self.pool.atom(spelling, &spelling[1..]))
            }
            _ => self.edn_atom(),
        }
    }

    fn push_value(&mut self) -> Result<(), Error> {
        let value = self.value()?;
        self.pool.items.push(value);
        Ok(())
    }

    /// Reads one entry of a JSON object. JSON keys are always strings, so a key that is an integer
    /// in canonical form, such as `"12"`, is converted to that integer.
    fn push_json_entry(&mut self) -> Result<(), Error> {
        let key = self.json_key()?;
        let key = key
            .parse::<i64>()
            .ok()
            .filter(|n| n.to_string() == *key)
            .map_or_else(|| self.pool.string(&key), Value::Int);
        self.pool.items.push(key);
        self.push_value()
    }

    fn map(&mut self, from: usize) -> Result<Value, String> {
        if (self.pool.items.len() - from) % 2 == 1 {
            return Err("a map has a key without a value".into());
        }
        let mut items = self.pool.items.drain(from..);
        let mut entries: Vec<(Value, Value)> =
            std::iter::from_fn(|| items.next().zip(items.next())).collect();
        entries.sort_by(|a, b| a.0.cmp(&b.0));
        match entries.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            Some(pair) => Err(format!(
                "a map has the key `{}` twice",
                excerpt(&pair[0].0.to_string())
            )),
            None => Ok(Value::Map(entries.into())),
        }
    }

    fn tagged(&mut self) -> Result<Value, Error> {
        let tag = self.checked_token("a tag")?;
        if self.peek()? == b'"' {
            let text = self.string()?;
            return Ok(self.pool.atom(
                &format!("{tag}{}\"{text}", if tag == "#" { "" } else { " " }),
                &text,
            ));
        }
        if tag == "#" {
            return self.expected("a tag or `{` after `#`");
        }
        let value = self.nested(Reader::value)?;
        self.pool.add_prefix(&value, || format!("{tag} "));
        Ok(value)
    }

    fn edn_atom(&mut self) -> Result<Value, Error> {
        let (start, token) = (self.at, self.checked_token("a value")?);
        Ok(match token {
            "nil" => Value::Nil,
            "true" => Value::Bool(true),
            "false" => Value::Bool(false),
            "..." => {
                return Err((
                    start,
                    "the value was abbreviated with `...` when it was printed; use the Jepsen \
                     run's history.edn, which has the full value"
                        .into(),
                ));
            }
            // Ratios and the like are compared as they are written.
            _ if number::starts_like_number(token) => {
                self.number(token).unwrap_or_else(|| self.decimal(token))
            }
            _ => self.pool.atom(token, without_colon(token)),
        })
    }

    fn json_atom(&mut self) -> Result<Value, Error> {
        let (start, token) = (self.at, self.token());
        let value = match token {
            "null" => Some(Value::Nil),
            "true" => Some(Value::Bool(true)),
            "false" => Some(Value::Bool(false)),
            // Python prints these.
            "NaN" => Some(self.decimal("##NaN")),
            "Infinity" => Some(self.decimal("##Inf")),
            "-Infinity" => Some(self.decimal("##-Inf")),
            // A leading zero is invalid, which also catches thousands separators.
            _ if matches!(token.as_bytes(), [b'0', b'0'..=b'9', ..]) => None,
            _ => self.number(token),
        };
        let Some(value) = value else {
            self.at = start;
            return self.expected("a JSON value");
        };
        Ok(value)
    }

    fn number(&mut self, token: &str) -> Option<Value> {
        if let Ok(n) = token.parse() {
            return Some(Value::Int(n));
        }
        let canonical = number::canonical(token, self.json)?;
        Some(
            canonical
                .parse()
                .map_or_else(|_| self.decimal(&canonical), Value::Int),
        )
    }

    fn decimal(&mut self, spelling: &str) -> Value {
        self.pool.has_decimals = true;
        self.pool.atom(spelling, spelling)
    }

    #[inline]
    fn checked_token(&mut self, what: &str) -> Result<&'t str, Error> {
        let start = self.at;
        if self.skip_visible() {
            self.token();
            return self.check_token(start);
        }
        if self.at == start {
            self.expected(what)
        } else {
            Ok(&self.text[start..self.at])
        }
    }

    /// Returns the token from byte offset `start` to the current position. Fails if the token has
    /// an invisible character, which would make it differ from a token that looks the same, or
    /// bytes that were not UTF-8.
    fn check_token(&self, start: usize) -> Result<&'t str, Error> {
        let token = &self.text[start..self.at];
        match token
            .chars()
            .find(|&c| c.is_whitespace() || needs_escape(c))
        {
            Some(c) => Err((
                start,
                format!(
                    "`{}` contains the invisible character U+{:04X}; remove it",
                    excerpt(token),
                    u32::from(c)
                ),
            )),
            None => self.check_encoding(token, start).map(|()| token),
        }
    }

    fn check_encoding(&self, text: &str, at: usize) -> Result<(), Error> {
        if self.lossy && text.contains(char::REPLACEMENT_CHARACTER) {
            let fix = "convert the file, for example with `iconv -f latin1 -t utf8`";
            return Err((
                at,
                format!(
                    "`{}` contains bytes that are not UTF-8; {fix}",
                    excerpt(text)
                ),
            ));
        }
        Ok(())
    }

    fn skip_character(&mut self) {
        self.at += 1;
        self.at += self.text[self.at..]
            .chars()
            .next()
            .map_or(0, char::len_utf8);
        self.token();
    }

    /// Consumes a string and returns the text between its quotes, with the escapes still in it.
    fn raw_string(&mut self) -> Result<&'t str, Error> {
        let (bytes, start) = (self.text.as_bytes(), self.at + 1);
        let mut at = start;
        loop {
            match bytes
                .get(at..)
                .and_then(|rest| memchr::memchr2(b'"', b'\\', rest))
            {
                None => return self.error("a string has no closing quote"),
                Some(n) if bytes[at + n] == b'\\' => at += n + 2,
                Some(n) => {
                    self.at = at + n + 1;
                    return Ok(&self.text[start..at + n]);
                }
            }
        }
    }

    fn string(&mut self) -> Result<Cow<'t, str>, Error> {
        let (start, raw) = (self.at, self.raw_string()?);
        self.check_encoding(raw, start)?;
        if raw.contains('\\') {
            unescape(raw)
                .map(Cow::Owned)
                .map_err(|message| (start, message))
        } else {
            Ok(Cow::Borrowed(raw))
        }
    }

    /// Skips one value without decoding the tokens and strings inside it.
    pub(super) fn skip_value(&mut self) -> Result<(), Error> {
        match self.peek()? {
            b'"' => _ = self.raw_string()?,
            b'[' | b'(' | b'{' => self.each_item(Reader::skip_value)?,
            b')' | b']' | b'}' => return self.expected("a value"),
            b':' if self.json => self.at += 1,
            b'\\' => self.skip_character(),
            b'#' if !self.rest().starts_with(b"##") && !self.rest().starts_with(b"#'") => {
                self.token();
                self.nested(Reader::skip_value)?;
            }
            _ => _ = self.token(),
        }
        Ok(())
    }
}

fn without_colon(name: &str) -> &str {
    if name.as_bytes().first() == Some(&b':') {
        &name[1..]
    } else {
        name
    }
}
