//! Splits the text of `command` or `entrypoint` into words, and quotes words for a shell.

/// Returns `word` as a shell must read it.
pub(crate) fn quote(word: &str) -> String {
    let quoter = shlex::Quoter::new().allow_nul(true);
    let quoted = quoter.quote(word).expect("only a NUL can be rejected");
    quoted.into_owned()
}

/// Splits `text` as Compose does. No shell is involved, and an unquoted operator ends the command.
pub(crate) fn split(text: &str) -> Result<Vec<String>, &'static str> {
    const UNCLOSED: &str =
        "has an unclosed quotation mark or a final backslash: write it as a list";
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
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
            (None, '"' | '\'') => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            (None, '`' | '(')
                if c == '`' || word.as_ref().is_some_and(|word| word.ends_with('$')) =>
            {
                quote = Some(if c == '(' { ')' } else { c });
                word.get_or_insert_default().push(c);
            }
            (None, '(' | ')') => return Err("has an unquoted parenthesis: write it as a list"),
            (None, ';' | '&' | '|' | '<' | '>') => {
                // The number in `2>` belongs to the operator.
                word.take_if(|word| c == '>' && word.parse::<u32>().is_ok());
                break;
            }
            (None, ' ' | '\t' | '\r' | '\n') => words.extend(word.take()),
            _ => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    quote.map_or(Ok(words), |_| Err(UNCLOSED))
}
