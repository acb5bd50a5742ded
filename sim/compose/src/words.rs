//! Splits the text of `command` or `entrypoint` into words, and quotes words for a shell.

/// Returns `word` as a shell must read it.
pub(crate) fn quote(word: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "_-./:@+".contains(c);
    match !word.is_empty() && word.chars().all(is_plain) {
        true => word.to_string(),
        false => format!("'{}'", word.replace('\'', r"'\''")),
    }
}

/// Splits `text` as Compose does. No shell is involved, and an unquoted operator ends the command.
pub(crate) fn split(text: &str) -> Result<Vec<String>, &'static str> {
    const UNCLOSED: &str =
        "has an unclosed quotation mark or a final backslash: write it as a list";
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        match (quote, c) {
            (Some('`' | ')'), _) if quote == Some(c) => {
                quote = None;
                word.get_or_insert_default().push(c);
            }
            _ if quote == Some(c) => quote = None,
            (_, '\\') if quote != Some('\'') => {
                word.get_or_insert_default()
                    .push(match chars.next().ok_or(UNCLOSED)? {
                        'n' => '\n',
                        't' => '\t',
                        other => other,
                    })
            }
            (None, '"' | '\'') => (quote, word) = (Some(c), Some(word.unwrap_or_default())),
            (None, '`' | '(') if c == '`' || word.as_ref().is_some_and(|it| it.ends_with('$')) => {
                quote = Some(if c == '(' { ')' } else { c });
                word.get_or_insert_default().push(c);
            }
            (None, '(' | ')') => return Err("has an unquoted parenthesis: write it as a list"),
            (None, ';' | '&' | '|' | '<' | '>') => {
                // The number in `2>` belongs to the operator.
                word.take_if(|it| c == '>' && it.parse::<u32>().is_ok());
                break;
            }
            (None, ' ' | '\t' | '\r' | '\n') => words.extend(word.take()),
            _ => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    quote.map_or(Ok(words), |_| Err(UNCLOSED))
}
