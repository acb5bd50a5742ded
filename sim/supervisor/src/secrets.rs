//! Keeps the values of some of a program's variables out of logs and reports.

use crate::program::{ProcessEvent, ProcessObserver, Program};
use std::{borrow::Cow, cmp::Reverse};

/// The length in bytes of the shortest text that is hidden. Shorter ones occur in any output.
const LEN_MIN: usize = 4;

/// The texts to hide, longest first, each with its replacement.
#[derive(Clone, Default)]
pub struct Secrets(Vec<(String, String)>);

impl Secrets {
    /// Gives `program` a variable whose value must not be recorded.
    pub fn add_to(program: &mut Program, name: &str, value: String) {
        program.env.push((name.to_string(), value));
        program.secret_names.push(name.to_string());
    }

    /// Returns the secrets of `program`: each line of such a value, its escaped form, and the password
    /// if it is a URL.
    pub fn of(program: &Program) -> Secrets {
        let mut all = Vec::new();
        for (name, value) in program
            .env
            .iter()
            .filter(|it| program.secret_names.contains(&it.0))
        {
            let parts = value.lines().map(str::trim).chain(password(value));
            for part in parts.filter(|it| it.len() >= LEN_MIN) {
                let forms = [part.to_string(), part.escape_debug().to_string()];
                all.extend(forms.map(|it| (it, format!("${{{name}}}"))));
            }
        }
        all.dedup();
        all.sort_by_key(|it| Reverse(it.0.len()));
        Secrets(all)
    }

    /// Replaces each secret in `text` with `${NAME}`.
    pub fn hide<'t>(&self, text: &'t str) -> Cow<'t, str> {
        self.0.iter().fold(text.into(), |text, (secret, name)| {
            match text.contains(secret) {
                true => text.replace(secret, name).into(),
                false => text,
            }
        })
    }

    /// Overwrites each secret in an excerpt of memory, even if the excerpt ends within it.
    pub(crate) fn mask(&self, bytes: &mut [u8]) {
        for (secret, _) in &self.0 {
            for start in 0..bytes.len().saturating_sub(LEN_MIN - 1) {
                let end = bytes.len().min(start + secret.len());
                if secret.as_bytes().starts_with(&bytes[start..end]) {
                    bytes[start..end].fill(b'*');
                }
            }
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
