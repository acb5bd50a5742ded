//! Text with placeholders, such as `--name={name}`.

use squall_scenario::yaml::SourceLocation;
use std::collections::BTreeMap;

/// The value of each placeholder, or the reason why it has none.
pub type Values = BTreeMap<String, Result<String, String>>;

#[derive(Clone, Debug)]
enum Piece {
    Text(String),
    Placeholder(String),
}

/// Text in which each `{placeholder}` is replaced by a value.
#[derive(Clone, Debug)]
pub struct Template {
    source: String,
    pieces: Vec<Piece>,
    /// The location in the system file, if the template was read from one.
    pub place: Option<SourceLocation>,
}

impl PartialEq for Template {
    fn eq(&self, other: &Template) -> bool {
        self.source == other.source
    }
}

/// If `text` starts with a name and a closing brace, returns the name and the text after the brace.
fn split_name(text: &str) -> Option<(&str, &str)> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "_-.".contains(c);
    let (name, rest) = text.split_at(text.find(|c| !is_allowed(c))?);
    let is_name = name.starts_with(|c: char| c.is_ascii_alphabetic());
    is_name.then_some((name, rest.strip_prefix('}')?))
}

impl Template {
    fn empty(source: &str) -> Template {
        Template {
            source: source.to_string(),
            pieces: Vec::new(),
            place: None,
        }
    }

    /// Returns text in which braces have no meaning.
    pub fn literal(text: &str) -> Template {
        let mut template = Template::empty(text);
        template.push(text);
        template
    }

    /// Replaces the [source](Self::source), which messages and hashes use, but not the expansion.
    pub fn shown_as(mut self, source: &str) -> Template {
        self.source = source.to_string();
        self
    }

    fn push(&mut self, text: &str) {
        match self.pieces.last_mut() {
            Some(Piece::Text(last)) => last.push_str(text),
            _ => self.pieces.push(Piece::Text(text.to_string())),
        }
    }

    /// Parses an argument or the value of a variable, in which `{{` and `}}` are literal braces.
    /// Text with other balanced braces, such as JSON or `${HOME}`, is parsed like a
    /// [file](Self::parse_file). An error consists of the message and the fix.
    pub fn parse(source: &str) -> Result<Template, (String, String)> {
        let (mut template, mut rest) = (Template::empty(source), source);
        while let Some(at) = rest.find(['{', '}']) {
            let (before, brace, after) = (&rest[..at], &rest[at..=at], &rest[at + 1..]);
            template.push(before);
            let is_variable =
                |name: &str| before.ends_with('$') && !name.contains(char::is_lowercase);
            if let Some(after) = after.strip_prefix(brace) {
                template.push(brace);
                rest = after;
            } else if let Some((name, after)) =
                split_name(after).filter(|(name, _)| brace == "{" && !is_variable(name))
            {
                template.pieces.push(Piece::Placeholder(name.to_string()));
                rest = after;
            } else if source.matches('{').count() == source.matches('}').count() {
                return Ok(Template::parse_file(source));
            } else {
                let help = format!("write `{brace}{brace}` for a literal brace");
                return Err((format!("unmatched `{brace}`"), help));
            }
        }
        template.push(rest);
        Ok(template)
    }

    /// Parses the contents of a file. Only a name in braces is a placeholder, unless it follows a
    /// `$`. `{{name}}` is the literal text `{name}`, and all other braces are literal.
    pub fn parse_file(source: &str) -> Template {
        let (mut template, mut rest) = (Template::empty(source), source);
        while let Some((before, after)) = rest.split_once('{') {
            template.push(before);
            let escaped = after.strip_prefix('{').and_then(split_name);
            if let Some((name, after)) = escaped.filter(|(_, after)| after.starts_with('}')) {
                template.push(&format!("{{{name}}}"));
                rest = &after[1..];
            } else if let Some((name, after)) = split_name(after).filter(|_| !before.ends_with('$'))
            {
                template.pieces.push(Piece::Placeholder(name.to_string()));
                rest = after;
            } else {
                template.push("{");
                rest = after;
            }
        }
        template.push(rest);
        template
    }

    /// Returns the template as it was written.
    pub fn source(&self) -> &str {
        &self.source
    }

    /// Returns the names of the template's placeholders.
    pub fn placeholders(&self) -> impl Iterator<Item = &str> {
        self.pieces.iter().filter_map(|piece| match piece {
            Piece::Placeholder(name) => Some(name.as_str()),
            Piece::Text(_) => None,
        })
    }

    /// Returns whether the template has a placeholder with this name.
    pub fn uses(&self, placeholder: &str) -> bool {
        self.placeholders().any(|name| name == placeholder)
    }

    /// Replaces the placeholders, or returns the name of one that has no value.
    pub fn try_expand(&self, values: &Values) -> Result<String, &str> {
        let mut text = String::new();
        for piece in &self.pieces {
            match piece {
                Piece::Text(literal) => text.push_str(literal),
                Piece::Placeholder(name) => match values.get(name) {
                    Some(Ok(value)) => text.push_str(value),
                    _ => return Err(name),
                },
            }
        }
        Ok(text)
    }

    /// Replaces the placeholders of a template that has been checked.
    pub fn expand(&self, values: &Values) -> String {
        self.try_expand(values)
            .expect("placeholders are checked when the system file is parsed")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values() -> Values {
        Values::from([
            ("id".into(), Ok("2".into())),
            ("a.ip".into(), Ok("x".into())),
        ])
    }

    #[test]
    fn expands_arguments() {
        for (source, expected) in [
            ("--id={id},{a.ip}", "--id=2,x"),
            ("{{\"é\":{id}}}", "{\"é\":2}"),
            ("{{{id}}}", "{2}"),
            ("${id}", "$2"),
            (r#"{"a":{"id":{id}}}"#, r#"{"a":{"id":2}}"#),
            ("echo ${HOME} ${1} {id}", "echo ${HOME} ${1} 2"),
        ] {
            assert_eq!(Template::parse(source).unwrap().expand(&values()), expected);
        }
        for (source, message) in [("a{id", "unmatched `{`"), ("a}b}", "unmatched `}`")] {
            assert_eq!(Template::parse(source).unwrap_err().0, message);
        }
    }

    #[test]
    fn braces_in_files_are_literal_unless_they_enclose_a_name() {
        for (source, expected) in [
            ("cluster { id: {id} } {}", "cluster { id: 2 } {}"),
            (r#"{"a":{"id":{id}}}"#, r#"{"a":{"id":2}}"#),
            ("${id} {{id}} {{ id }} a{2} {", "${id} {id} {{ id }} a{2} {"),
            ("{{id}: 1}", "{2: 1}"),
        ] {
            assert_eq!(Template::parse_file(source).expand(&values()), expected);
        }
        assert_eq!(
            Template::parse_file("{di}").try_expand(&values()),
            Err("di")
        );
    }
}
