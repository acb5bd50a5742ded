//! Extracts code blocks, links and anchors from a Markdown page.

use pulldown_cmark::{BrokenLink, CodeBlockKind, Event, LinkType, Options, Parser, Tag, TagEnd};
use std::collections::BTreeSet;

/// A fenced or indented code block.
pub struct Block {
    /// The line of the opening fence, counted from 1.
    pub line: usize,
    /// The block's language: the first word after the opening fence, or empty if there is none.
    pub language: String,
    /// The value of `title="..."` after the opening fence.
    pub title: Option<String>,
    /// The script named by a `<!-- run by: SCRIPT -->` line before the block.
    pub run_by: Option<String>,
    pub text: String,
}

/// The destination of a link or an image.
#[derive(Clone)]
pub struct Link {
    pub line: usize,
    pub target: String,
}

/// A parsed Markdown file.
#[derive(Default)]
pub struct Page {
    /// The path from the repository root.
    pub path: String,
    pub blocks: Vec<Block>,
    pub links: Vec<Link>,
    /// The first link in each row of a table.
    pub row_links: Vec<Link>,
    /// Reference-style links whose label has no definition.
    pub undefined: Vec<Link>,
    pub anchors: BTreeSet<String>,
}

impl Page {
    pub fn parse(path: &str, source: &str) -> Page {
        let line_at = |offset: usize| source[..offset].matches('\n').count() + 1;
        let mut page = Page {
            path: path.to_string(),
            ..Page::default()
        };
        let mut undefined = Vec::new();
        let on_undefined = |link: BrokenLink<'_>| {
            // A lone `[word]` is ordinary text.
            if link.link_type != LinkType::Shortcut {
                undefined.push(Link {
                    line: line_at(link.span.start),
                    target: link.reference.to_string(),
                });
            }
            None
        };
        // The text of the heading or code block that is being read.
        let mut text = String::new();
        // The number of links before the table row that is being read.
        let mut links_before_row = 0;
        let options = Options::ENABLE_TABLES | Options::ENABLE_FOOTNOTES;
        for (event, range) in
            Parser::new_with_broken_link_callback(source, options, Some(on_undefined))
                .into_offset_iter()
        {
            match event {
                Event::Start(Tag::Heading { .. }) => text.clear(),
                Event::End(TagEnd::Heading(_)) => page.add_heading(&text),
                Event::Start(Tag::CodeBlock(kind)) => {
                    text.clear();
                    let info = if let CodeBlockKind::Fenced(info) = &kind {
                        &**info
                    } else {
                        ""
                    };
                    page.blocks.push(Block {
                        line: line_at(range.start),
                        language: info
                            .split([' ', ','])
                            .next()
                            .unwrap_or_default()
                            .to_string(),
                        title: attribute(info, "title").into_iter().next(),
                        run_by: run_by(&source[..range.start]),
                        text: String::new(),
                    });
                }
                Event::End(TagEnd::CodeBlock) => {
                    page.blocks.last_mut().unwrap().text = text.clone()
                }
                Event::Start(Tag::TableRow) => links_before_row = page.links.len(),
                Event::End(TagEnd::TableRow) => page
                    .row_links
                    .extend(page.links.get(links_before_row).cloned()),
                Event::Text(part) | Event::Code(part) => text.push_str(&part),
                Event::Start(Tag::Link {
                    link_type: LinkType::Email,
                    ..
                }) => {}
                Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                    page.links.push(Link {
                        line: line_at(range.start),
                        target: dest_url.to_string(),
                    });
                }
                Event::Html(html) | Event::InlineHtml(html) => {
                    let targets = ["href", "src", "srcset"]
                        .into_iter()
                        .flat_map(|name| attribute(&html, name));
                    page.links.extend(targets.map(|target| Link {
                        line: line_at(range.start),
                        target,
                    }));
                    page.anchors.extend(
                        ["id", "name"]
                            .into_iter()
                            .flat_map(|name| attribute(&html, name)),
                    );
                }
                _ => {}
            }
        }
        page.undefined = undefined;
        page
    }

    /// Adds the link anchor that GitHub generates for `heading`. Repeats of a heading get the
    /// suffixes `-1`, `-2` and so on.
    fn add_heading(&mut self, heading: &str) {
        let allowed = |c: &char| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_');
        let slug = heading
            .to_lowercase()
            .chars()
            .filter(allowed)
            .collect::<String>()
            .replace(' ', "-");
        let (mut anchor, mut repeats) = (slug.clone(), 0);
        while !self.anchors.insert(anchor) {
            repeats += 1;
            anchor = format!("{slug}-{repeats}");
        }
    }
}

/// Returns the value of every HTML attribute called `name` in `text`.
fn attribute(text: &str, name: &str) -> Vec<String> {
    text.split(&format!(" {name}=\""))
        .skip(1)
        .filter_map(|rest| Some(rest.split_once('"')?.0.to_string()))
        .collect()
}

/// Returns `SCRIPT` if the last non-blank line of `before` is `<!-- run by: SCRIPT -->`.
fn run_by(before: &str) -> Option<String> {
    let line = before.trim_end().lines().next_back()?.trim();
    Some(
        line.strip_prefix("<!-- run by:")?
            .strip_suffix("-->")?
            .trim()
            .to_string(),
    )
}
