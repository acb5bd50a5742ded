//! Replaces `$NAME`, `${NAME}` and their forms with defaults.

const DEPTH_MAX: usize = 32;

/// The longest result, in bytes. Variables that repeat each other would otherwise grow without limit.
const LEN_MAX: usize = 1 << 20;

const INVALID: &str =
    "invalid substitution: write `${NAME}` or `${NAME:-default}`, or `$$` for a dollar sign";

/// The variables of a substitution.
pub(crate) struct Substitution<'a> {
    pub(crate) get: &'a dyn Fn(&str) -> Option<String>,
    /// Receives the name of each variable that has neither a value nor a default.
    pub(crate) on_unset: &'a dyn Fn(&str),
}

impl Substitution<'_> {
    pub(crate) fn apply(&self, text: &str) -> Result<String, String> {
        self.expand(text, 0)
    }

    fn expand(&self, mut text: &str, depth: usize) -> Result<String, String> {
        let mut result = String::new();
        while let Some((before, after)) = text.split_once('$') {
            result += before;
            if let Some(braced) = after.strip_prefix('{') {
                let end = closing_brace(braced).ok_or(INVALID)?;
                result += &self.braced(&braced[..end], depth)?;
                text = &braced[end + 1..];
            } else if let Some((name, rest)) = split_name(after) {
                result += &self.plain(name);
                text = rest;
            } else {
                result.push('$');
                text = after.strip_prefix('$').unwrap_or(after);
            }
            if result.len() > LEN_MAX {
                return Err(format!("a value can expand to at most {LEN_MAX} bytes"));
            }
        }
        Ok(result + text)
    }

    fn plain(&self, name: &str) -> String {
        (self.get)(name).unwrap_or_else(|| {
            (self.on_unset)(name);
            String::new()
        })
    }

    fn braced(&self, text: &str, depth: usize) -> Result<String, String> {
        if depth == DEPTH_MAX {
            return Err(format!(
                "substitutions can be nested at most {DEPTH_MAX} deep"
            ));
        }
        let (name, rest) = split_name(text).ok_or(INVALID)?;
        if rest.is_empty() {
            return Ok(self.plain(name));
        }
        let value = (self.get)(name).filter(|it| !(rest.starts_with(':') && it.is_empty()));
        let rest = rest.strip_prefix(':').unwrap_or(rest);
        let (operator, operand) = rest.split_at_checked(1).ok_or(INVALID)?;
        match (operator, value) {
            ("-" | "?", Some(value)) => Ok(value),
            ("-", None) | ("+", Some(_)) => self.expand(operand, depth + 1),
            ("+", None) => Ok(String::new()),
            ("?", None) => {
                let reason = match operand {
                    "" => String::new(),
                    _ => format!(" ({})", squall_input::excerpt(operand)),
                };
                Err(format!(
                    "the variable {name} needs a value{reason}: export it, or set it in .env"
                ))
            }
            _ => Err(INVALID.into()),
        }
    }
}

fn split_name(text: &str) -> Option<(&str, &str)> {
    let end = text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    let is_name = text.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_');
    is_name.then(|| text.split_at(end.unwrap_or(text.len())))
}

/// Returns the position of the first unmatched `}`, or else of the last one.
fn closing_brace(text: &str) -> Option<usize> {
    let mut open = 1;
    let balanced = text.bytes().position(|byte| {
        open += i32::from(byte == b'{') - i32::from(byte == b'}');
        open == 0
    });
    balanced.or_else(|| text.rfind('}'))
}
