//! The part of a sweep's page that lists the lines which no run has reached.

use crate::{
    lines::{Lines, SourceFile, percent},
    plain::{count, flat},
};
use maud::{Html, html};
use std::cmp::Reverse;

/// The most files that are listed.
const FILES_MAX: usize = 1_000;

/// The most lines of source text for one range, and for the whole page.
const RANGE_MAX: usize = 12;
const PAGE_MAX: usize = 10_000;

/// The most characters of one line.
const COLUMNS_MAX: usize = 160;

/// Lists a file's unreached ranges, with their text while the lines in `budget` last.
fn ranges(file: &SourceFile, budget: &mut usize) -> Html {
    let text = Vec::from_iter(file.text.iter().flat_map(|it| it.lines()));
    let (mut excerpts, mut others) = (Vec::new(), Vec::new());
    for range in file.unreached_ranges() {
        let (first, last) = (*range.start() as usize, *range.end() as usize);
        let Some(lines) = text.get(first - 1..last).filter(|_| *budget > 0) else {
            others.push(if first == last {
                first.to_string()
            } else {
                format!("{first}-{last}")
            });
            continue;
        };
        let numbered = (first..).zip(lines).take(RANGE_MAX).map(|(number, line)| {
            let line = String::from_iter(line.chars().take(COLUMNS_MAX));
            format!("{number:5}  {}", flat(&line.replace('\t', "    ")))
        });
        let mut shown = Vec::from_iter(numbered);
        shown.extend((lines.len() > RANGE_MAX).then(|| format!("       and up to line {last}")));
        *budget = budget.saturating_sub(shown.len());
        excerpts.push(shown.join("\n"));
    }
    html! {
        @for excerpt in excerpts { pre tabindex="0" { (excerpt) } }
        @if !others.is_empty() { p { "Lines " (others.join(", ")) } }
    }
}

pub(super) fn section(lines: &Lines) -> Html {
    let (mut files, mut budget) = (Vec::from_iter(&lines.files), PAGE_MAX);
    files.sort_by_cached_key(|(_, file)| Reverse(file.unreached()));
    html! {
        section {
            h2 { "Lines: " (lines.summary()) }
            @for warning in lines.warnings() { p { b { "Warning: " } (warning) } }
            @for (path, file) in files.iter().take(FILES_MAX) {
                @let (total, unreached) = (file.total(), file.unreached());
                @let title = html! {
                    code { (path) } ": " (percent(total - unreached, total)) " of "
                    (count(total as u64, "line"))
                };
                @if unreached == 0 {
                    p { (title) }
                } @else {
                    details {
                        summary { (title) ", " (unreached) " unreached" }
                        (ranges(file, &mut budget))
                    }
                }
            }
            @if files.len() > FILES_MAX {
                p class="note" { "and " (files.len() - FILES_MAX) " more in lcov.info" }
            }
        }
    }
}
