//! Reads a command line that the user has given as one argument.

/// A command line, as a shell reads it.
pub(super) struct Line {
    pub(super) env: Vec<(String, String)>,
    pub(super) program: String,
    pub(super) args: Vec<String>,
}

impl Line {
    /// An error describes the problem.
    pub(super) fn parse(line: &str) -> Result<Line, String> {
        let words = split(line)?;
        let env = words.iter().map_while(|it| assignment(it));
        let env = Vec::from_iter(env.map(|(name, value)| (name.to_string(), value.to_string())));
        let (program, args) = words[env.len()..]
            .split_first()
            .ok_or("it names no program")?;
        let (program, args) = (program.clone(), args.to_vec());
        Ok(Line { env, program, args })
    }
}

fn assignment(word: &str) -> Option<(&str, &str)> {
    let is_name = |name: &str| {
        !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    word.split_once('=').filter(|(name, _)| is_name(name))
}

/// Splits a command line into words as a shell does. Fails if a shell would do more than that.
fn split(line: &str) -> Result<Vec<String>, &'static str> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
    let mut chars = line.chars().peekable();
    while let Some(c) = chars.next() {
        match (quote, c) {
            (None, '"' | '\'') => (quote, word) = (Some(c), Some(word.unwrap_or_default())),
            _ if quote == Some(c) => quote = None,
            (None | Some('"'), '\\') => {
                let escaped = chars.next_if(|it| quote.is_none() || "\"\\$`".contains(*it));
                word.get_or_insert_default().push(escaped.unwrap_or(c));
            }
            (None, '|' | '&' | ';' | '<' | '>' | '*' | '\n') | (None | Some('"'), '$' | '`') => {
                return Err("it needs a shell, so put it in a script");
            }
            (None, _) if c.is_whitespace() => words.extend(word.take()),
            _ => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    quote.map_or(Ok(words), |_| Err("a quotation mark is not closed"))
}
