//! Keeps the values of some of a program's variables out of logs and reports.

use crate::program::{ProcessEvent, ProcessObserver, Program};
use std::{borrow::Cow, collections::BTreeMap, ops::Range};

/// The length in bytes of the shortest text that is hidden. Shorter ones occur in any output.
const LEN_MIN: usize = 4;

/// The length of the shortest part of a longer secret that is hidden. Test runners abbreviate values.
const PART_LEN: usize = 8;

/// The pieces of text to hide, each with the name of its variable.
#[derive(Clone, Default)]
pub struct Secrets(BTreeMap<Vec<u8>, String>);

impl Secrets {
    /// Gives `program` a variable whose value must not be recorded.
    pub fn add_to(program: &mut Program, name: &str, value: String) {
        program.env.push((name.to_string(), value));
        program.secret_names.push(name.to_string());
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
        Secrets(all)
    }

    /// Returns the ranges of `bytes` that overlapping pieces cover, each with a variable's name.
    fn find(&self, bytes: &[u8]) -> Vec<(Range<usize>, &str)> {
        let mut found: Vec<(Range<usize>, &str)> = Vec::new();
        for start in (0..bytes.len()).take_while(|_| !self.0.is_empty()) {
            let mut ends = (start + LEN_MIN..=bytes.len().min(start + PART_LEN)).rev();
            let piece = ends.find_map(|end| Some((end, self.0.get(&bytes[start..end])?)));
            match (piece, found.last_mut()) {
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
        if self.0.is_empty() {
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
                ProcessEvent::SdkMessage(bytes) => {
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
