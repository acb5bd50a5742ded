//! Keeps the values of some of a program's variables out of logs and reports.

use crate::program::{ProcessEvent, ProcessObserver, Program};
use std::{
    borrow::Cow,
    collections::BTreeMap,
    ops::{Bound, Range},
};

/// The length in bytes of the shortest text that is hidden. Shorter ones occur in any output.
const LEN_MIN: usize = 4;

/// The length of the shortest part of a longer secret that is hidden. Test runners abbreviate values.
const PART_LEN: usize = 8;

/// The pieces of text to hide, each with the name of its variable.
#[derive(Clone, Default)]
pub struct Secrets {
    pieces: BTreeMap<Vec<u8>, String>,
    /// The lines that are hidden only as a whole, because their parts are often ordinary words.
    lines: BTreeMap<Vec<u8>, String>,
}

impl Secrets {
    /// Gives `program` a variable whose value must not be recorded.
    pub fn add_to(program: &mut Program, name: &str, value: String) {
        program.env.push((name.to_string(), value));
        program.secret_names.push(name.to_string());
    }

    /// Hides these texts, each of which follows its name, in the output of `program`.
    pub fn add_texts_to(program: &mut Program, texts: impl Iterator<Item = (String, String)>) {
        program.secret_texts.extend(texts);
    }

    /// Returns the secrets that consist of these texts, each of which follows its name.
    pub fn of_texts<'t>(texts: impl Iterator<Item = &'t (String, String)>) -> Secrets {
        let mut secrets = Secrets::default();
        for (name, text) in texts {
            for line in text.lines().map(str::trim).filter(|it| it.len() >= LEN_MIN) {
                let forms = [line.to_string(), line.escape_debug().to_string()];
                secrets
                    .lines
                    .extend(forms.map(|it| (it.into_bytes(), name.clone())));
            }
        }
        secrets
    }

    /// Returns the secrets of `program`: each line of such a value, its escaped form, and the password
    /// if it is a URL.
    pub fn of(program: &Program) -> Secrets {
        let mut all = BTreeMap::new();
        for (name, value) in program
            .env
            .iter()
            .filter(|it| program.secret_names.contains(&it.0))
        {
            let parts = value.lines().map(str::trim).chain(password(value));
            for part in parts.filter(|it| it.len() >= LEN_MIN) {
                let forms = [part.to_string(), part.escape_debug().to_string()];
                let pieces = forms
                    .iter()
                    .flat_map(|it| it.as_bytes().windows(it.len().min(PART_LEN)));
                let pieces = pieces.filter(|it| it.iter().any(|byte| !b" -=_".contains(byte)));
                all.extend(pieces.map(|it| (it.to_vec(), name.clone())));
            }
        }
        Secrets {
            pieces: all,
            ..Secrets::of_texts(program.secret_texts.iter())
        }
    }

    fn is_empty(&self) -> bool {
        self.pieces.is_empty() && self.lines.is_empty()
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
        for start in (0..bytes.len()).take_while(|_| !self.is_empty()) {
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

    /// Overwrites each secret in an excerpt of memory.
    pub(crate) fn mask(&self, bytes: &mut [u8]) {
        for (range, _) in self.find(bytes) {
            bytes[range].fill(b'*');
        }
    }

    /// Returns an observer that passes events to `observer` without the secrets.
    pub(crate) fn hide_from(self, mut observer: ProcessObserver) -> ProcessObserver {
        if self.is_empty() {
            return observer;
        }
        Box::new(move |pid, event| {
            let hidden: String;
            let mut event = event;
            match &mut event {
                ProcessEvent::ErrorLine(text)
                | ProcessEvent::ThreadDied { report: text, .. }
                | ProcessEvent::ThreadPanicked { report: text, .. } => {
                    hidden = self.hide(text).into_owned();
                    *text = &hidden;
                }
                // A line such as `12345678` could be part of the syntax of an assertion.
                ProcessEvent::SdkMessage(bytes) if !self.pieces.is_empty() => {
                    hidden = self.hide(&String::from_utf8_lossy(bytes)).into_owned();
                    *bytes = hidden.as_bytes();
                }
                _ => {}
            }
            observer(pid, event);
        })
    }
}

fn password(url: &str) -> Option<&str> {
    let (user, _) = url.split_once("://")?.1.rsplit_once('@')?;
    Some(user.split_once(':')?.1)
}
