//! `html`: a run on one page that explains itself, or a sweep. A page needs nothing but itself: no network, no other file.
//!
//! What the run was is in it as JSON; `page/page.js` draws that, and `page/style.css` says how it looks. Without scripts there is the
//! picture that [`super::svg`] draws. A browser is told the hashes of both files, and to run nothing else.

mod nights;
mod orders;
mod sweep;

pub use nights::nights;

use super::{Format, Kept, Runs, svg};
use crate::{
    RunReport,
    chart::{broken, chart},
    moment::node_table,
    plain::{one_line, printable},
};
use base64::{Engine, prelude::BASE64_STANDARD};
use maud::{DOCTYPE, Markup, PreEscaped, html};
use sha2::{Digest, Sha256};
use squall_collections::CollectTree;
use squall_history::{CompletedOp, Entry, OpEnd, View, asked_nodes};
use squall_judge::Witness;
use std::collections::BTreeSet;

pub(super) const FORMAT: Format = Format {
    run: Some(write),
    runs: Some(Runs::Together(sweep::write)),
    sweep: Some(sweep::write),
    kept: Kept::As("report.html", "the run on a page, for a browser"),
    shows_messages: true,
    ..Format::new("html", "a page for a browser: who was asked what, who answered, who led, what was broken")
};

/// A violation of long values is no easier to read with all of them.
const DETAIL_MAX: usize = 600;

const STYLE: &str = include_str!("page/style.css");
const SCRIPT: &str = include_str!("page/page.js");

/// How a script or style of the page is named to the browser.
fn hash(text: &str) -> String {
    format!("'sha256-{}'", BASE64_STANDARD.encode(Sha256::digest(text)))
}

/// The operations that show a violation, in whole.
fn shown(history: &[Entry], witness: &Witness) -> Markup {
    let (wanted, asked) = (witness.ops.iter().collect_tree::<BTreeSet<_>>(), asked_nodes(history));
    let view = View::new(history);
    let ops: Vec<&CompletedOp> = view.ops().iter().filter(|op| wanted.contains(&op.id)).collect();
    html! {
        (orders::orders(view.ops(), witness))
        table {
            thead { tr { th { "asked at" } th { "client" } th { "operation" } th { "node" } th { "answer" } th { "at" } } }
            tbody {
                @for op in &ops {
                    tr {
                        td class="when" { (op.invoked) }
                        td { (op.client) }
                        td { code { (printable(&op.ask.to_string())) } }
                        td { @if let Some(node) = asked.get(&op.id) { (node) } @else { "?" } }
                        @match &op.end {
                            OpEnd::Ok(at, output) => { td { code { (printable(&output.to_string())) } } td class="when" { (at) } }
                            OpEnd::Fail(at) => { td { "refused" } td class="when" { (at) } }
                            OpEnd::Open => { td { "nobody knows whether it happened" } td {} }
                        }
                    }
                }
            }
        }
    }
}

fn write(report: &RunReport, history: &[Entry]) -> String {
    let json = serde_json::to_string(&chart(report, history)).expect("it has a JSON form");
    // Nothing in it can end the element that it stands in.
    let json = json.replace('<', "\\u003c").replace('\u{2028}', "\\u2028").replace('\u{2029}', "\\u2029");
    let title = format!("{}{}", printable(&report.scenario), printable(&report.comma_seed()));
    let word = report.verdict().word();
    let body = html! {
                header {
                    h1 { span class=(word) { (word) } " " (title) }
                    @if let Some(replay) = &report.replay {
                        p { "Run it again: " code id="replay" { (printable(replay)) } " " button type="button" id="copy" hidden { "Copy" } }
                    }
                }
                main {
                    @for (at, (checker, witness)) in broken(report).into_iter().enumerate() {
                        section {
                            h2 { (checker) ", at " (witness.at) @if at > 0 { small { " later: it may follow from the first" } } }
                            p { strong { (printable(&witness.summary)) } }
                            @for line in &witness.details { p class="detail" { (one_line(line, DETAIL_MAX)) } }
                            @if witness.ops.is_empty() {
                                pre tabindex="0" role="region" aria-label=(format!("The nodes, when {checker} was broken")) { (node_table(history, witness.at)) }
                            } @else {
                                div class="wide" tabindex="0" role="region" aria-label=(format!("The operations that break {checker}")) { (shown(history, witness)) }
                            }
                            button type="button" class="jump" data-at=(at) hidden { "Show it in the run" }
                        }
                    }
                    section {
                        h2 { "The run" }
                        noscript { (svg::picture(report, history)) }
                        div id="interactive" hidden {
                            p id="key" {}
                            div class="controls" {
                                button type="button" data-do="in" { "Zoom in" }
                                button type="button" data-do="out" { "Zoom out" }
                                button type="button" data-do="back" { "Earlier" }
                                button type="button" data-do="on" { "Later" }
                                button type="button" data-do="all" { "The whole run" }
                                label { "Only what has " input id="filter" type="search" placeholder="a key, n2, c7, refused"; }
                            }
                            @if !report.told.is_empty() {
                                p { "Arrows are messages; a cross is where one got lost. Zoom in to see them. Choose an operation, and what led to its answer stands out." }
                            }
                            canvas id="chart" role="img" aria-label="Nodes, clients and faults over time; the same is in the tables below" {}
                            label class="time" { "State at " output id="clock" {} input id="slider" type="range" min="0" max="1000" value="0"; }
                            p id="states" {}
                            p class="detail" { "Behind an answer, @7 says that it is of change 7." }
                            p id="chosen" aria-live="polite" {}
                            ol id="led" hidden {}
                            h2 { "What nodes did, and what was done to them " small { "around that moment" } }
                        div class="wide" tabindex="0" role="region" aria-label="What nodes did" {
                            table {
                                thead { tr { th { "at" } th { "who" } th { "what" } } }
                                tbody id="told" {}
                            }
                        }
                        h2 { "Operations " small id="count" {} }
                            div class="wide" tabindex="0" role="region" aria-label="Operations" {
                                table {
                                    thead { tr { th { "asked at" } th { "took" } th { "client" } th { "operation" } th { "node" } th { "answer" } } }
                                    tbody id="ops" {}
                                }
                            }
                        }
                    }
                }
                script type="application/json" id="data" { (PreEscaped(json)) }
                script { (PreEscaped(SCRIPT)) }
    };
    page(&format!("{word}: {title}"), &hash(SCRIPT), &body)
}

/// When something was, in milliseconds since 1970.
fn day(at: u64) -> String {
    let told = i64::try_from(at).ok().and_then(chrono::DateTime::from_timestamp_millis);
    told.map_or("an unknown day".to_string(), |at| at.format("%Y-%m-%d %H:%M UTC").to_string())
}

/// A whole page, which may run the scripts that are named.
fn page(title: &str, scripts: &str, body: &Markup) -> String {
    let policy = format!("default-src 'none'; base-uri 'none'; form-action 'none'; style-src {}; script-src {scripts}", hash(STYLE));
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta http-equiv="Content-Security-Policy" content=(policy);
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) }
                style { (PreEscaped(STYLE)) }
            }
            body { (body) }
        }
    };
    page.into_string() + "\n"
}
