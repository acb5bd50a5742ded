//! The field of a saved report that holds the command to replay its run.
//!
//! Rendering a whole report again would need the run's pack and a second simulation, so only this
//! field is rendered again when a run moves. Its delimiters are the same in all releases.

use crate::{CommandLine, plain::flat};
use maud::{Html, html};

const LABEL: &str = "replay      ";

/// Renders the field as a line of text.
pub(super) fn line(command: &str) -> String {
    format!("{LABEL}{}\n", flat(command))
}

/// Renders the field as an HTML element.
pub(super) fn element(command: &str) -> Html {
    html! { code id="replay" { (flat(command)) } }
}

/// Returns a saved text or HTML `report` with `command` as its replay command, or `None` if it
/// shows no such command.
pub fn with_replay_command(report: &str, command: &CommandLine) -> Option<String> {
    let command = command.to_string();
    if report.starts_with("<!DOCTYPE") {
        let (head, rest) = report.split_once(r#"<code id="replay">"#)?;
        let (_, tail) = rest.split_once("</code>")?;
        Some(format!("{head}{}{tail}", element(&command).into_string()))
    } else {
        let (head, _) = report.rsplit_once(&format!("\n{LABEL}"))?;
        Some(format!("{head}\n{}", line(&command)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_field_changes() {
        let (old, new) = ("squall replay old", CommandLine::replay("a <b>"));
        let text = |command: &str| format!("n1 read {old}\n{}", line(command));
        let page = |command: &str| {
            html! { (maud::DOCTYPE) (element(command)) code { (old) } }.into_string()
        };
        let expected = new.to_string();
        assert_eq!(with_replay_command(&text(old), &new), Some(text(&expected)));
        assert_eq!(with_replay_command(&page(old), &new), Some(page(&expected)));
        assert_eq!(with_replay_command(old, &new), None);
    }
}
