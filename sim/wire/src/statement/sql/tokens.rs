//! Divides SQL into statements, and those into tokens.

/// One statement.
#[derive(Clone, Default)]
pub(super) struct Sql {
    /// Its text without comments.
    pub(super) whole: String,
    /// Its text in lower case, without comments, and with `''` for each string.
    pub(super) code: String,
}

/// A word, a name with its quotes, or one other character.
#[derive(Clone, Copy)]
pub(super) struct Token<'c> {
    pub(super) text: &'c str,
    /// The code from its start on.
    pub(super) rest: &'c str,
    /// The number of parentheses around it.
    pub(super) depth: usize,
}

pub(super) fn is_in_word(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

/// Returns the length of the string at the start of `text`, if there is one. `before` precedes it.
fn string_len(text: &str, before: &str) -> Option<usize> {
    if let Some(rest) = text.strip_prefix('\'') {
        let prefix = before.strip_suffix(['e', 'E']);
        let has_escapes = prefix.is_some_and(|earlier| !earlier.ends_with(is_in_word));
        let mut bytes = rest.bytes().enumerate().peekable();
        while let Some((at, byte)) = bytes.next() {
            if byte == b'\\' && has_escapes {
                bytes.next();
            } else if byte == b'\'' && bytes.next_if(|(_, next)| *next == b'\'').is_none() {
                return Some(at + 2);
            }
        }
        return Some(text.len());
    }
    let rest = text.strip_prefix('$')?;
    if before.ends_with(is_in_word) || rest.starts_with(|c: char| c.is_ascii_digit()) {
        return None;
    }
    let tag_len = rest.find(|c| !is_in_word(c))?;
    let quote = rest[tag_len..]
        .starts_with('$')
        .then(|| &text[..tag_len + 2])?;
    let end = text[quote.len()..].find(quote);
    Some(end.map_or(text.len(), |end| end + 2 * quote.len()))
}

/// Returns the length of the comment or the space at the start of `text`, if there is one.
fn space_len(text: &str) -> Option<usize> {
    if text.starts_with("--") {
        return Some(text.find('\n').unwrap_or(text.len()));
    }
    if !text.starts_with("/*") {
        let first = text.chars().next()?;
        return first.is_whitespace().then(|| first.len_utf8());
    }
    let (mut at, mut depth) = (2, 1_usize);
    while depth > 0 && at < text.len() {
        match &text.as_bytes()[at..] {
            [b'/', b'*', ..] => (at, depth) = (at + 2, depth + 1),
            [b'*', b'/', ..] => (at, depth) = (at + 2, depth - 1),
            _ => at += 1,
        }
    }
    Some(at)
}

/// Returns the length of the quoted name or the character at the start of `text`.
fn symbol_len(text: &str) -> usize {
    match text.chars().next() {
        Some(quote @ ('"' | '`')) => text[1..].find(quote).map_or(text.len(), |end| end + 2),
        first => first.map_or(0, char::len_utf8),
    }
}

/// Returns the statements in `text`, except for empty ones.
pub(super) fn split(mut text: &str) -> Vec<Sql> {
    let (mut all, mut sql) = (Vec::new(), Sql::default());
    loop {
        let len = if let Some(len) = space_len(text) {
            if !sql.code.is_empty() && !sql.code.ends_with(' ') {
                sql.whole.push(' ');
                sql.code.push(' ');
            }
            len
        } else if let Some(len) = string_len(text, &sql.whole) {
            sql.whole += &text[..len];
            sql.code += "''";
            len
        } else if !text.is_empty() && !text.starts_with(';') {
            let symbol = &text[..symbol_len(text)];
            sql.whole += symbol;
            sql.code
                .extend(symbol.chars().map(|c| c.to_ascii_lowercase()));
            symbol.len()
        } else {
            sql.whole.truncate(sql.whole.trim_end().len());
            all.extend((!sql.code.is_empty()).then(|| std::mem::take(&mut sql)));
            if text.is_empty() {
                return all;
            }
            1
        };
        text = &text[len..];
    }
}

/// Returns the tokens of a statement's code.
pub(super) fn tokens(code: &str) -> Vec<Token<'_>> {
    let (mut all, mut rest, mut depth) = (Vec::new(), code.trim_start(), 0_usize);
    while !rest.is_empty() {
        let word_len = rest.find(|c| !is_in_word(c)).unwrap_or(rest.len());
        let text = &rest[..word_len.max(symbol_len(rest))];
        depth = depth.saturating_sub(usize::from(text == ")"));
        all.push(Token { text, rest, depth });
        depth += usize::from(text == "(");
        rest = rest[text.len()..].trim_start();
    }
    all
}
