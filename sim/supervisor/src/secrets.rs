//! Keeps a program's secrets out of logs and reports.

use crate::program::{ProcessEvent, ProcessObserver, Program};
use squall_input::secrets::Secrets;

/// Gives `program` a variable whose value must not be recorded.
pub fn add_secret_variable(program: &mut Program, name: &str, value: String) {
    program.secrets.add_with_parts(name, &value);
    program.env.push((name.to_string(), value));
}

/// Hides `secrets` in the output of `program`.
///
/// # Panics
/// If the program has secrets already. Call this before [`add_secret_variable`].
pub fn add_secret_texts(program: &mut Program, secrets: &Secrets) {
    assert!(program.secrets.is_empty(), "{:?}", program.secrets);
    program.secrets = secrets.clone();
}

/// Returns the secrets of `program`.
pub fn secrets_of(program: &Program) -> Secrets {
    program.secrets.clone()
}

/// Returns an observer that passes events to `observer` without the secrets.
pub(crate) fn hide_from(secrets: Secrets, mut observer: ProcessObserver) -> ProcessObserver {
    if secrets.is_empty() {
        return observer;
    }
    Box::new(move |pid, event| {
        let hidden: String;
        let mut event = event;
        match &mut event {
            ProcessEvent::ErrorLine(text)
            | ProcessEvent::ThreadDied { report: text, .. }
            | ProcessEvent::ThreadPanicked { report: text, .. } => {
                hidden = secrets.hide(text).into_owned();
                *text = &hidden;
            }
            ProcessEvent::SdkMessage(bytes) => {
                hidden = hide_in_strings(&secrets, &String::from_utf8_lossy(bytes));
                *bytes = hidden.as_bytes();
            }
            _ => {}
        }
        observer(pid, event);
    })
}

/// Hides the secrets in the values of a JSON message. A secret such as `12345678` or `condition` could
/// also be a part of its syntax.
fn hide_in_strings(secrets: &Secrets, json: &str) -> String {
    let (mut hidden, mut rest) = (String::new(), json);
    while let Some((syntax, after)) = rest.split_once('"') {
        let mut is_escaped = false;
        let is_end = |it: char| {
            let was_escaped = is_escaped;
            is_escaped = it == '\\' && !was_escaped;
            it == '"' && !was_escaped
        };
        let Some((string, after)) = after.split_once(is_end) else {
            break;
        };
        hidden += &if after.trim_start().starts_with(':') {
            format!("{syntax}\"{string}\"")
        } else {
            format!("{syntax}\"{}\"", secrets.hide(string))
        };
        rest = after;
    }
    hidden + &secrets.hide(rest)
}
