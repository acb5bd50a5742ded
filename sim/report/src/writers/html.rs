//! The `html` format: a run or a sweep as one self-contained page.
//!
//! A page embeds its style and script. Its content security policy lists their hashes and allows
//! nothing else.

mod binaries;
mod failure;
mod lines;
mod logs;
mod nightly;
mod orders;
mod run;
mod sweep;

pub use run::run_page;
pub(super) use run::run_page_detailed;

use super::{Format, RunsWriter, SavedFiles, svg};
use crate::FailureSummary;
use base64::{Engine, prelude::BASE64_STANDARD};
use maud::{DOCTYPE, Html, html};
use sha2::{Digest, Sha256};

pub(super) const FORMAT: Format = Format {
    run: Some(|report, history| {
        run_page(
            report,
            history,
            &FailureSummary::of(report, history, &|_, _| None),
        )
    }),
    runs: Some(RunsWriter::Together(sweep::write)),
    sweep: Some(sweep::write),
    saved_files: SavedFiles::As(
        "report.html",
        "a web page about the run, which opens at the violation",
    ),
    shows_messages: true,
    ..Format::new(
        "html",
        "a page for a browser: the violation, and a timeline of nodes, clients and faults",
    )
};

const STYLE: &str = include_str!("page/style.css");
const SCRIPT: &str = include_str!("page/page.js");

/// Returns the `'sha256-…'` source expression that allows a script or style in a content security
/// policy.
fn hash(text: &str) -> String {
    format!("'sha256-{}'", BASE64_STANDARD.encode(Sha256::digest(text)))
}

/// Formats a time given in milliseconds since 1970.
fn format_date(at: u64) -> String {
    let time = i64::try_from(at)
        .ok()
        .and_then(chrono::DateTime::from_timestamp_millis);
    time.map_or("an unknown date".to_string(), |at| {
        at.format("%Y-%m-%d %H:%M UTC").to_string()
    })
}

/// Wraps `body` in an HTML document whose content security policy has `scripts` as its
/// `script-src`.
fn page(title: &str, scripts: &str, body: &Html) -> String {
    let policy = format!(
        "default-src 'none'; base-uri 'none'; form-action 'none'; style-src {}; script-src \
         {scripts}",
        hash(STYLE)
    );
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta http-equiv="Content-Security-Policy" content=(policy);
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) }
                style { (Html::from_already_escaped_const(STYLE)) }
            }
            body { (body) }
        }
    };
    crate::plain::reveal(&page.into_string()) + "\n"
}

/// Renders a statement about what a pass rests on.
fn remark(heading: &str, details: &[String]) -> Html {
    html! {
        p { (heading) }
        @if !details.is_empty() { ul { @for line in details { li { (line) } } } }
    }
}
