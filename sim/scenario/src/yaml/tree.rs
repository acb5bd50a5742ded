//! Parses YAML into a tree. Aliases and merge keys are expanded here, and depth and size are
//! bounded.
//!
//! An expanded value is positioned at its alias and its parts at the anchor, and an error that
//! several aliases share is reported once.

use super::{
    Diagnostic, SourceLocation, hints,
    node::{Kind, NULLS, Node},
    spaces::{Position, with_spaces},
};
use saphyr_parser::{Event, Marker, Parser, ScalarStyle, ScanError, Span};
use squall_collections::Collect;
use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

/// The maximum nesting depth of lists and mappings.
const DEPTH_MAX: usize = 32;

/// The maximum size of a scenario file, in bytes.
pub const SOURCE_MAX: usize = 16 << 20;

/// The maximum total number of values that the aliases in a file may expand to.
const EXPANDED_NODES_MAX: usize = 100_000;

/// The maximum total number of bytes of text that the aliases in a file may expand to.
const EXPANDED_BYTES_MAX: usize = 16 << 20;

/// The maximum number of YAML values in a scenario.
const NODES_MAX: usize = 4_000_000;

/// A parser event and its position.
struct Token {
    event: Event<'static>,
    span: Span,
}

fn place(span: &Span) -> SourceLocation {
    let length = if span.end.line() == span.start.line() {
        span.end.col().saturating_sub(span.start.col())
    } else {
        1
    };
    SourceLocation {
        line: span.start.line(),
        column: span.start.col() + 1,
        length: length.max(1),
    }
}

/// Parses the one document of a file. Empty documents, such as the one that a trailing `---`
/// starts, are ignored.
pub(crate) fn parse_tree(source: &str) -> Result<Node, Diagnostic> {
    let document = documents(source, None)?.pop();
    document.ok_or_else(|| Diagnostic::new(SourceLocation::START, "the file is empty"))
}

/// A function that may replace the text of a scalar which has neither quotes nor a tag.
pub type Resolver = fn(&str) -> Option<String>;

/// Parses a file of another tool, which may have several documents, and tags for [`split_tag`].
pub fn parse_documents(source: &str, resolver: Resolver) -> Result<Vec<Node>, Diagnostic> {
    documents(source, Some(resolver))
        .or_else(|error| documents(&reindented(source).ok_or(error)?, Some(resolver)))
}

/// Indents the lines that continue brackets or quotes too far to the left, which libyaml allows.
/// Returns `None` if the text has another syntax error.
fn reindented(source: &str) -> Option<String> {
    const ATTEMPTS_MAX: usize = 256;
    let mut lines = Vec::from_iter(source.split_inclusive('\n').map(String::from));
    for _ in 0..ATTEMPTS_MAX.min(SOURCE_MAX / source.len().max(1)) {
        let text = lines.concat();
        let Err(error) = scan(&text) else {
            return Some(text);
        };
        let index = error.marker().line().checked_sub(1)?;
        let column = error.marker().col();
        let words = Vec::from_iter(error.info().split(' '));
        let range = match words[..] {
            ["invalid", "indentation"] | [_, "indentation", _, "flow", _] => index..=index,
            [_, "indentation", _, "quoted", _] => {
                let rest = lines
                    .get(index..)?
                    .iter()
                    .flat_map(|line| line.chars())
                    .skip(column);
                index + 1..=index + breaks_in_quotes(rest)?
            }
            _ => return None,
        };
        for line in lines.get_mut(range)? {
            line.insert_str(0, &" ".repeat(DEPTH_MAX));
        }
    }
    None
}

/// Counts the line breaks in the quoted scalar with which `chars` starts.
fn breaks_in_quotes(chars: impl Iterator<Item = char>) -> Option<usize> {
    let mut chars = chars.peekable();
    let quote = chars.next()?;
    let mut count = 0;
    loop {
        match (quote, chars.next()?) {
            (_, '\n') => count += 1,
            ('"', '\\') => _ = chars.next_if(|escaped| *escaped != '\n'),
            ('\'', '\'') if chars.next_if_eq(&quote).is_some() => {}
            (_, c) if c == quote => return Some(count),
            _ => {}
        }
    }
}

/// The position of a tag. A tagged value is stored as a list of its tag and itself.
const TAG_PLACE: SourceLocation = SourceLocation {
    length: 0,
    ..SourceLocation::START
};

/// Returns the tag, without its `!`, and the value of a node from [`parse_documents`].
pub fn split_tag(node: &Node) -> (Option<&str>, &Node) {
    match &node.kind {
        Kind::List(pair) if pair.len() == 2 && pair[0].place == TAG_PLACE => {
            (pair[0].as_text(), &pair[1])
        }
        Kind::Scalar(_) | Kind::List(_) | Kind::Map(_) => (None, node),
    }
}

fn documents(source: &str, resolver: Option<Resolver>) -> Result<Vec<Node>, Diagnostic> {
    if source.len() > SOURCE_MAX {
        let text = format!(
            "a scenario can have at most {SOURCE_MAX} bytes, but this file has {}",
            source.len()
        );
        return Err(Diagnostic::new(SourceLocation::START, text));
    }
    let tokens = events(source)?;
    let mut builder = Builder {
        tokens: &tokens,
        resolver,
        anchors: BTreeMap::new(),
        alias: None,
        nodes: 0,
        expanded_nodes: 0,
        expanded_bytes: 0,
    };
    let mut at = 0;
    let mut all = Vec::new();
    while let Some(Token { event, span }) = tokens.get(at) {
        at += 1;
        if !matches!(event, Event::DocumentStart(_)) {
            continue;
        }
        let node = builder.node(&mut at, 0)?;
        if !node.is_empty() {
            all.push(node);
        }
        if all.len() > 1 && resolver.is_none() {
            let error = Diagnostic::new(
                place(span),
                "a second YAML document starts here, but a file can hold only one scenario",
            );
            return Err(
                error.help("remove the `---`, or move the second document to a file of its own")
            );
        }
    }
    Ok(all)
}

/// Parses a file into YAML parser events.
///
/// A tab after a colon, a non-breaking space and similar characters count as spaces between tokens,
/// but are preserved inside scalars. To tell the two cases apart, the file is parsed twice: first
/// with all such characters replaced by spaces, and then with those inside scalars restored.
/// Positions do not change.
fn events(source: &str) -> Result<Vec<Token>, Diagnostic> {
    let all_replaced = with_spaces(source, |_| true);
    if all_replaced == source {
        return scan(source).map_err(|error| explain(&error, source));
    }
    let tokens = match scan(&all_replaced) {
        Ok(tokens) => tokens,
        // The replacement can itself be the cause, as in `about: Note:<no-break space>text`.
        Err(error) => return scan(source).map_err(|_| explain(&error, source)),
    };
    let lines: Vec<&str> = all_replaced.split('\n').collect();
    let scalars: Vec<Range<Position>> = tokens
        .iter()
        .filter_map(|token| extent(token, &lines))
        .collect();
    let is_between_tokens = |at: Position| {
        scalars
            .get(scalars.partition_point(|scalar| scalar.end <= at))
            .is_none_or(|scalar| at < scalar.start)
    };
    Ok(scan(&with_spaces(source, is_between_tokens)).unwrap_or(tokens))
}

/// Returns the start and end of a scalar.
fn extent(Token { event, span }: &Token, lines: &[&str]) -> Option<Range<Position>> {
    let Event::Scalar(text, style, ..) = event else {
        return None;
    };
    let position = |marker: Marker| Position {
        line: marker.line(),
        column: marker.col(),
    };
    let start = position(span.start);
    let Position { line, mut column } = position(span.end);
    if *style == ScalarStyle::Plain && text.is_empty() {
        return None;
    }
    // The span of a quoted scalar may include the spaces after it.
    if matches!(style, ScalarStyle::SingleQuoted | ScalarStyle::DoubleQuoted)
        && lines.get(line - 1).is_some_and(|text| text.len() < 4096)
    {
        column = lines[line - 1]
            .chars()
            .take(column)
            .collect::<String>()
            .trim_end()
            .chars()
            .count();
    }
    Some(start..Position { line, column })
}

/// Runs the YAML parser on the text. Stops early, without an error, if the text has more values
/// than a scenario may have.
fn scan(source: &str) -> Result<Vec<Token>, ScanError> {
    let mut tokens = Vec::new();
    let mut nodes = 0;
    for parsed in Parser::new_from_str(source) {
        if nodes > NODES_MAX {
            break;
        }
        let (event, span) = parsed?;
        nodes += usize::from(matches!(
            event,
            Event::Scalar(..)
                | Event::SequenceStart(..)
                | Event::MappingStart(..)
                | Event::Alias(_)
        ));
        let owned =
            |tag: Option<Cow<'_, saphyr_parser::Tag>>| tag.map(|tag| Cow::Owned(tag.into_owned()));
        let event = match event {
            Event::Scalar(text, style, anchor, tag) => {
                Event::Scalar(Cow::Owned(text.into_owned()), style, anchor, owned(tag))
            }
            Event::SequenceStart(anchor, tag) => Event::SequenceStart(anchor, owned(tag)),
            Event::MappingStart(anchor, tag) => Event::MappingStart(anchor, owned(tag)),
            Event::SequenceEnd => Event::SequenceEnd,
            Event::MappingEnd => Event::MappingEnd,
            Event::Alias(anchor) => Event::Alias(anchor),
            Event::DocumentStart(explicit) => Event::DocumentStart(explicit),
            Event::Nothing | Event::StreamStart | Event::StreamEnd | Event::DocumentEnd => continue,
        };
        tokens.push(Token { event, span });
    }
    Ok(tokens)
}

/// Converts a syntax error into a diagnostic with its likely cause.
fn explain(error: &ScanError, source: &str) -> Diagnostic {
    let at = error.marker();
    let place = SourceLocation {
        line: at.line(),
        column: at.col() + 1,
        length: 1,
    };
    let help = hints::syntax(source, place);
    Diagnostic::new(place, format!("invalid YAML: {}", error.info())).help(help)
}

/// A builder that turns YAML parser events into nodes. It expands an alias by replaying the events
/// of the anchored value.
struct Builder<'t> {
    tokens: &'t [Token],
    /// `None` for Squall's own files, which have no tags.
    resolver: Option<Resolver>,
    /// A map from the id of each fully parsed YAML anchor to the index of the parser event that
    /// starts its value.
    anchors: BTreeMap<usize, usize>,
    /// The outermost alias that is being expanded.
    alias: Option<SourceLocation>,
    nodes: usize,
    expanded_nodes: usize,
    expanded_bytes: usize,
}

impl Builder<'_> {
    /// Builds the value whose first event is at `at`, and moves `at` past its last event.
    fn node(&mut self, at: &mut usize, depth: usize) -> Result<Node, Diagnostic> {
        let first = *at;
        let tokens = self.tokens;
        let Token { event, span } = &tokens[first];
        let mut here = place(span);
        *at += 1;
        self.count(event, here, depth)?;
        let (mut kind, anchor, tag) = match event {
            Event::Scalar(.., Some(_))
            | Event::SequenceStart(_, Some(_))
            | Event::MappingStart(_, Some(_))
                if self.resolver.is_none() =>
            {
                let error = Diagnostic::new(here, "YAML tags (`!...`) are not supported");
                return Err(error.help("remove the tag, or quote text that starts with `!`"));
            }
            Event::Scalar(text, style, anchor, tag) => {
                if NULLS.contains(&text.as_ref()) {
                    // `Node::is_null` relies on these lengths.
                    here.length = if *style == ScalarStyle::Plain {
                        text.len().max(1)
                    } else {
                        text.len() + 2
                    };
                }
                let resolver = self
                    .resolver
                    .filter(|_| *style == ScalarStyle::Plain && tag.is_none());
                let text = resolver
                    .and_then(|resolve| resolve(text))
                    .unwrap_or_else(|| text.to_string());
                (Kind::Scalar(text), *anchor, tag)
            }
            Event::SequenceStart(anchor, tag) => {
                let mut items = Vec::new();
                while !matches!(tokens[*at].event, Event::SequenceEnd) {
                    items.push(self.node(at, depth + 1)?);
                }
                *at += 1;
                (Kind::List(items), *anchor, tag)
            }
            Event::MappingStart(anchor, tag) => {
                // A block mapping has no bracket to point at: point at its first key.
                if !matches!(tokens[*at].event, Event::MappingEnd) {
                    here = place(&tokens[*at].span);
                }
                (Kind::Map(self.entries(at, depth)?), *anchor, tag)
            }
            Event::Alias(anchor) => return self.expand(*anchor, here, depth),
            Event::Nothing
            | Event::StreamStart
            | Event::StreamEnd
            | Event::DocumentStart(_)
            | Event::DocumentEnd
            | Event::SequenceEnd
            | Event::MappingEnd => return Err(Diagnostic::new(here, "a value is missing here")),
        };
        if anchor != 0 {
            self.anchors.insert(anchor, first);
        }
        if let Some(tag) = tag {
            let tag = Node {
                place: TAG_PLACE,
                kind: Kind::Scalar(tag.suffix.clone()),
            };
            kind = Kind::List(vec![tag, Node { place: here, kind }]);
        }
        Ok(Node { place: here, kind })
    }

    /// Counts one more value, and returns an error if a limit on depth, size or alias expansion is
    /// exceeded.
    fn count(
        &mut self,
        event: &Event<'_>,
        here: SourceLocation,
        depth: usize,
    ) -> Result<(), Diagnostic> {
        self.nodes += 1;
        if depth > DEPTH_MAX || self.nodes > NODES_MAX {
            let text = format!(
                "a scenario can have at most {DEPTH_MAX} levels of nesting and {NODES_MAX} values"
            );
            return Err(Diagnostic::new(self.alias.unwrap_or(here), text));
        }
        let Some(alias) = self.alias else {
            return Ok(());
        };
        self.expanded_nodes += 1;
        self.expanded_bytes += if let Event::Scalar(text, ..) = event {
            text.len()
        } else {
            0
        };
        if self.expanded_nodes > EXPANDED_NODES_MAX || self.expanded_bytes > EXPANDED_BYTES_MAX {
            let mebibytes = EXPANDED_BYTES_MAX >> 20;
            let text = format!(
                "aliases can expand to at most {EXPANDED_NODES_MAX} values and {mebibytes} \
                 MiB of text in total"
            );
            return Err(Diagnostic::new(alias, text)
                .help("use fewer aliases inside anchored values; to repeat a fault, use `every`"));
        }
        Ok(())
    }

    /// Expands an alias into a copy of the anchored value. The copy gets the alias's source
    /// position, while its nested values keep their positions at the anchor, where the user can
    /// edit them.
    fn expand(
        &mut self,
        anchor: usize,
        here: SourceLocation,
        depth: usize,
    ) -> Result<Node, Diagnostic> {
        let Some(mut first) = self.anchors.get(&anchor).copied() else {
            return Err(Diagnostic::new(
                here,
                "this YAML alias is circular: it appears inside the value that it refers to",
            ));
        };
        let outer = self.alias;
        self.alias = outer.or(Some(here));
        let node = self.node(&mut first, depth)?;
        self.alias = outer;
        let may_be_null = node.as_text().is_some_and(|text| NULLS.contains(&text));
        Ok(Node {
            place: SourceLocation {
                length: if may_be_null {
                    node.place.length
                } else {
                    here.length
                },
                ..here
            },
            ..node
        })
    }

    /// Builds the entries of a mapping. The mapping's own keys override those that `<<` merges in,
    /// and an earlier merged mapping overrides a later one.
    fn entries(&mut self, at: &mut usize, depth: usize) -> Result<Vec<(Node, Node)>, Diagnostic> {
        let mut entries = Vec::new();
        let mut merges = Vec::new();
        while !matches!(self.tokens[*at].event, Event::MappingEnd) {
            let is_merge = matches!(
                &self.tokens[*at].event,
                Event::Scalar(text, ScalarStyle::Plain, ..) if text == "<<"
            );
            let key = self.node(at, depth + 1)?;
            let mut value = self.node(at, depth + 1)?;
            if value.is_empty() {
                // The parser positions an empty value at the next token, which may be on another
                // line.
                value.place = SourceLocation {
                    length: 1,
                    ..key.place
                };
            }
            if !is_merge {
                entries.push((key, value));
            } else if let Kind::List(items) = value.kind {
                merges.extend(items);
            } else {
                merges.push(value);
            }
        }
        *at += 1;
        if merges.is_empty() {
            return Ok(entries);
        }
        let names = |entries: &[(Node, Node)]| {
            entries
                .iter()
                .filter_map(|(key, _)| key.as_text().map(str::to_string))
                .collect::<Vec<_>>()
        };
        let mut taken: BTreeSet<String> = names(&entries).into_iter().collect_set();
        for merge in merges {
            let Kind::Map(mut more) = merge.kind else {
                let error =
                    Diagnostic::new(merge.place, "`<<` must be a mapping or a list of mappings");
                return Err(error.help("write `<<: *name`, where `&name` marks a mapping"));
            };
            more.retain(|(key, _)| key.as_text().is_none_or(|name| !taken.contains(name)));
            taken.extend(names(&more));
            entries.extend(more);
        }
        Ok(entries)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn flow(node: &Node) -> String {
        match &node.kind {
            Kind::Scalar(_) if node.is_null() => "NULL".to_string(),
            Kind::Scalar(text) => text.clone(),
            Kind::List(all) => format!("[{}]", all.iter().map(flow).collect::<Vec<_>>().join(",")),
            Kind::Map(all) => format!(
                "{{{}}}",
                all.iter()
                    .map(|(k, v)| format!("{}={}", flow(k), flow(v)))
                    .collect::<Vec<_>>()
                    .join(",")
            ),
        }
    }

    fn read(source: &str) -> String {
        flow(&parse_tree(source).unwrap_or_else(|error| panic!("{source:?}: {error:?}")))
    }

    #[test]
    fn tabs_and_wide_spaces_separate_tokens_but_are_kept_in_text() {
        for (source, expected) in [
            (
                "a:\tx\nb:\t{ c:\t\t3 }\nd:\t\"e:\tf\"\n",
                "{a=x,b={c=3},d=e:\tf}",
            ),
            (
                "a:\u{a0}x\u{a0}\nb:\n\u{a0}\u{a0}-\u{a0}c:\u{a0}1\n\
                 \u{a0}\u{a0}\u{a0}\u{a0}d:\u{2003}2\n",
                "{a=x,b=[{c=1,d=2}]}",
            ),
            (
                "a:\u{a0}x\u{a0}y\u{a0}# z\nb: '\u{a0}é\u{a0}'\u{a0}\n",
                "{a=x\u{a0}y,b=\u{a0}é\u{a0}}",
            ),
            ("a: Note:\u{a0}text\n", "{a=Note:\u{a0}text}"),
            ("a: |-\n  x:\ty\u{a0}\n  z\n", "{a=x:\ty\u{a0}\nz}"),
        ] {
            assert_eq!(read(source), expected, "{source:?}");
        }
        let many = |space: &str| {
            (0..300)
                .map(|i| format!("k{i}:{space}v\n"))
                .collect::<String>()
        };
        assert_eq!(parse_tree(&many("\t")), parse_tree(&many(" ")));
    }

    #[test]
    fn only_unquoted_nulls_are_null() {
        assert_eq!(
            read("a:\nb: ~\nc: NULL\nd: ''\ne: &x 'null'\nf: *x\ng: &long-name\nh: *long-name"),
            "{a=NULL,b=NULL,c=NULL,d=,e=null,f=null,g=NULL,h=NULL}"
        );
    }

    #[test]
    fn empty_documents_are_ignored() {
        for source in [
            "a: 1\n---\n",
            "---\n# c\n---\na: 1\n...\n",
            "%YAML 1.2\n---\na: 1\n---\n# c\n---",
        ] {
            assert_eq!(read(source), "{a=1}", "{source:?}");
        }
        assert_eq!(
            parse_tree("a: 1\n---\n---\nb: 2\n").unwrap_err().position(),
            (3, 1)
        );
    }

    #[test]
    fn own_keys_override_merged_ones_and_earlier_merges_override_later_ones() {
        let source = "- &a { x: 1, y: 1 }\n- &b { <<: *a, y: 2, z: 2 }\n\
             - { x: 3, <<: [*b, *a], '<<': q }\n- &a 4\n- *a\n";
        assert_eq!(
            read(source),
            "[{x=1,y=1},{y=2,z=2,x=1},{x=3,<<=q,y=2,z=2},4,4]"
        );
    }

    #[test]
    fn expansion_is_bounded_and_the_error_points_at_the_alias() {
        let level = |i: usize| {
            format!(
                "a{i}: &a{i} [{}]\n",
                vec![format!("*a{}", i - 1); 10].join(", ")
            )
        };
        let bomb = "a0: &a0 x\n".to_string() + &(1..30).map(level).collect::<String>();
        let wide = format!(
            "a: &a {}\nb: [{}]\n",
            "x".repeat(1 << 15),
            ["*a"; 600].join(", ")
        );
        for (source, line) in [(bomb, 6), (wide, 2)] {
            let error = parse_tree(&source).unwrap_err();
            assert!(
                error.message.contains("aliases can expand to at most")
                    && error.position().0 == line,
                "{error:?}"
            );
        }
        assert_eq!(parse_tree("a: &a [1, *a]").unwrap_err().position(), (1, 11));
    }
}
