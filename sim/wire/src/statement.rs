//! The statements and the results of a dependency's protocol as fields, on which verdicts can rest.

/// A statement that a client sends to a database. Nothing in it is abbreviated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Statement {
    Sql(Sql),
    /// The name and the arguments of a command of Redis.
    Command(Vec<String>),
    /// Data or a request whose effect is unknown, by its kind.
    Other(&'static str),
}

/// One statement in SQL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Sql {
    /// Its text without comments, followed by the values of its parameters.
    pub(crate) whole: String,
    /// Its text in lower case, without comments, and with `''` for each string.
    pub(crate) code: String,
}

/// The end of a call to a dependency.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CallResult {
    /// The tag of a completed statement, such as `UPDATE 1`.
    Tag(String),
    /// The SQLSTATE of a failed statement.
    Error(String),
    /// The status of an HTTP response.
    Status(u16),
}

impl CallResult {
    /// Returns whether this is the result of a statement that has changed no row.
    pub fn is_empty(&self) -> bool {
        ["UPDATE 0", "DELETE 0", "INSERT 0 0"]
            .iter()
            .any(|tag| self.has_tag(tag))
    }

    /// Returns whether this is the result of a statement that has completed with `tag`.
    pub fn has_tag(&self, tag: &str) -> bool {
        matches!(self, CallResult::Tag(own) if own == tag)
    }
}

/// Returns the length of the string at the start of `text`, if there is one. `previous` precedes it.
fn string_len(text: &str, previous: Option<char>) -> Option<usize> {
    if let Some(rest) = text.strip_prefix('\'') {
        let (has_escapes, mut is_escaped) = (matches!(previous, Some('e' | 'E')), false);
        let is_end = |it: char| {
            let was_escaped = is_escaped;
            is_escaped = has_escapes && it == '\\' && !was_escaped;
            it == '\'' && !was_escaped
        };
        return Some(rest.find(is_end).map_or(text.len(), |end| end + 2));
    }
    let rest = text
        .strip_prefix('$')
        .filter(|_| !previous.is_some_and(char::is_alphanumeric))?;
    let tag_len = rest.find(|it: char| !it.is_alphabetic() && it != '_')?;
    let quote = rest[tag_len..]
        .starts_with('$')
        .then(|| &text[..tag_len + 2])?;
    let end = text[quote.len()..].find(quote);
    Some(end.map_or(text.len(), |end| end + 2 * quote.len()))
}

/// Returns the length of the comment or the space at the start of `text`, if there is one.
fn space_len(text: &str) -> Option<usize> {
    let end_of = |mark: &str| {
        text[2..]
            .find(mark)
            .map_or(text.len(), |at| at + 2 + mark.len())
    };
    match text.chars().next()? {
        '-' if text.starts_with("--") => Some(end_of("\n")),
        '/' if text.starts_with("/*") => Some(end_of("*/")),
        first => first.is_whitespace().then(|| first.len_utf8()),
    }
}

/// Returns the statements in `text`. Each has the values of `parameters`.
pub(crate) fn split_sql(mut text: &str, parameters: &str) -> Vec<Statement> {
    let (mut all, mut whole, mut code) = (Vec::new(), String::new(), String::new());
    loop {
        let len = if let Some(len) = space_len(text) {
            for part in [&mut whole, &mut code]
                .into_iter()
                .filter(|it| !it.ends_with(' '))
            {
                part.push(' ');
            }
            len
        } else if let Some(len) = string_len(text, whole.chars().next_back()) {
            (whole, code) = (whole + &text[..len], code + "''");
            len
        } else if let Some(first) = text.chars().next().filter(|it| *it != ';') {
            let name_len = || text[1..].find('"').map_or(text.len(), |end| end + 2);
            let len = if first == '"' {
                name_len()
            } else {
                first.len_utf8()
            };
            whole += &text[..len];
            code.extend(text[..len].chars().map(|it| it.to_ascii_lowercase()));
            len
        } else {
            all.extend((!code.trim().is_empty()).then(|| {
                Statement::Sql(Sql {
                    whole: format!("{}{parameters}", whole.trim()),
                    code: code.trim().to_string(),
                })
            }));
            if text.is_empty() {
                return all;
            }
            (whole, code) = Default::default();
            1
        };
        text = &text[len..];
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_and_comments_neither_end_a_statement_nor_count_as_its_code() {
        let text = "-- name: A; B\nINSERT INTO \"a;b\" VALUES ('x; DELETE', E'\\'; y', $q$;$q$, $1) /* ; */;\n  Commit;";
        let codes = split_sql(text, "").into_iter().map(|it| match it {
            Statement::Sql(sql) => sql.code,
            other => panic!("{other:?}"),
        });
        let expected = ["insert into \"a;b\" values ('', e'', '', $1)", "commit"];
        assert_eq!(Vec::from_iter(codes), expected);
    }
}
