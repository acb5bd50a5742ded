//! Renders the job templates.
//!
//! `@NAME@` is replaced by a value. The lines between `%if NAME` and `%end` are kept only if that
//! value is not empty. `%else` is supported.

/// The values of a template's placeholders.
pub(super) type Values = Vec<(&'static str, String)>;

/// Converts a Boolean to a template value for `%if`: non-empty if true, and empty if false.
pub(super) fn flag(is_set: bool) -> String {
    if is_set { "yes" } else { "" }.to_string()
}

/// Renders `template`. The continuation lines of a multi-line value are indented like its
/// placeholder. A line that holds only a placeholder with an empty value is dropped.
///
/// # Panics
///
/// Panics if the template names an unknown value.
pub(super) fn render(template: &str, values: &Values) -> String {
    let value = |name: &str| {
        &values
            .iter()
            .find(|(known, _)| *known == name)
            .unwrap_or_else(|| panic!("no value for {name}"))
            .1
    };
    let mut out = String::new();
    let mut conditions = Vec::new();
    for line in template.lines() {
        if let Some(name) = line.strip_prefix("%if ") {
            conditions.push(!value(name).is_empty());
        } else if line == "%else" {
            let condition = conditions.last_mut().expect("%else follows %if");
            *condition = !*condition;
        } else if line == "%end" {
            conditions.pop();
        } else if conditions.iter().all(|is_true| *is_true) {
            let newline = format!("\n{}", &line[..line.len() - line.trim_start().len()]);
            let mut filled = String::new();
            let mut rest = line;
            // Values are not searched for placeholders.
            while let Some((before, after)) = rest.split_once('@') {
                filled.push_str(before);
                match after.split_once('@').filter(|(name, _)| {
                    !name.is_empty() && name.bytes().all(|b| b.is_ascii_uppercase() || b == b'_')
                }) {
                    Some((name, tail)) => {
                        filled.push_str(&value(name).replace('\n', &newline));
                        rest = tail;
                    }
                    None => {
                        filled.push('@');
                        rest = after;
                    }
                }
            }
            filled.push_str(rest);
            if line.is_empty() || !filled.trim().is_empty() {
                out.push_str(&filled);
                out.push('\n');
            }
        }
    }
    out
}

#[cfg(test)]
mod tests {
    #[test]
    fn values_are_indented_and_never_expanded() {
        let values = vec![("A", "@B@\nsecond".to_string()), ("B", String::new())];
        let template = "x@1 @A@\n  @A@\n  @B@\n\n%if B\nno\n%else\n%if A\nyes\n%end\n%end\n";
        assert_eq!(
            super::render(template, &values),
            "x@1 @B@\nsecond\n  @B@\n  second\n\nyes\n"
        );
    }
}
