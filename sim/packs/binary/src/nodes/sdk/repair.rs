//! Replaces the values that other JSON libraries write but `serde_json` rejects, so that unusual
//! details do not hide a failed assertion.

/// The depth from which arrays and objects are left out.
const DEPTH_MAX: usize = 64;

/// Replaces lone surrogates, numbers that are not finite, and deeply nested values.
pub(super) fn repair(mut rest: &str) -> String {
    let (mut out, mut depth) = (String::new(), 0_usize);
    while !rest.is_empty() {
        let token;
        (token, rest) = rest.split_at(token_length(rest));
        let is_visible = depth <= DEPTH_MAX;
        match token {
            "[" | "{" => depth += 1,
            "]" | "}" => depth = depth.saturating_sub(1),
            _ => {}
        }
        match token {
            _ if !is_visible => {}
            _ if depth > DEPTH_MAX => out += "\"...\"",
            _ if token.parse::<f64>().is_ok_and(|it| !it.is_finite()) => {
                out += &format!("\"{token}\"")
            }
            _ => out += token,
        }
    }
    escape_lone_surrogates(&out)
}

/// Returns the length of the string, word or other character at the start of `text`.
fn token_length(text: &str) -> usize {
    if let Some(content) = text.strip_prefix('"') {
        let mut is_escaped = false;
        let end = content.find(|c| {
            let is_end = c == '"' && !is_escaped;
            is_escaped = c == '\\' && !is_escaped;
            is_end
        });
        return end.map_or(text.len(), |end| end + 2);
    }
    text.find(['"', '[', ']', '{', '}', ',', ':', ' '])
        .map_or(text.len(), |end| end.max(1))
}

/// Turns the escape of each lone surrogate into literal text.
fn escape_lone_surrogates(text: &str) -> String {
    let is_in = |text: &str, range: std::ops::Range<u16>| {
        let digits = text.strip_prefix("\\u").and_then(|it| it.get(..4));
        digits.is_some_and(|it| u16::from_str_radix(it, 16).is_ok_and(|it| range.contains(&it)))
    };
    let (mut out, mut rest) = (String::new(), text);
    while let Some(start) = rest.find('\\') {
        let escape = &rest[start..];
        let is_pair = is_in(escape, 0xd800..0xdc00) && is_in(&escape[6..], 0xdc00..0xe000);
        let end = start
            + if is_pair {
                12
            } else {
                1 + usize::from(escape.starts_with("\\\\"))
            };
        out += &rest[..end];
        out.extend((!is_pair && is_in(escape, 0xd800..0xe000)).then_some('\\'));
        rest = &rest[end..];
    }
    out + rest
}
