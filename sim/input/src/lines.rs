//! Splits and normalizes text whose lines end in LF, CRLF or CR.

use std::borrow::Cow;

/// Splits text into lines, without their terminators. Unlike [`str::lines`], a lone CR also ends a
/// line.
pub fn lines(text: &str) -> impl Iterator<Item = &str> + Clone {
    let mut rest = text;
    std::iter::from_fn(move || {
        if rest.is_empty() {
            return None;
        }
        let (line, tail) =
            rest.split_at(memchr::memchr2(b'\n', b'\r', rest.as_bytes()).unwrap_or(rest.len()));
        rest = tail
            .strip_prefix("\r\n")
            .or_else(|| tail.get(1..))
            .unwrap_or("");
        Some(line)
    })
}

/// Converts a byte offset to a line and a column in characters, both counted from 1. An offset
/// beyond the text is treated as the end of the text.
pub fn position(text: &str, offset: usize) -> (usize, usize) {
    let (bytes, offset) = (text.as_bytes(), offset.min(text.len()));
    let ends = memchr::memchr2_iter(b'\n', b'\r', &bytes[..offset])
        .filter(|&at| bytes[at] == b'\n' || bytes.get(at + 1) != Some(&b'\n'));
    let (line, start) = ends.fold((1, 0), |(line, _), at| (line + 1, at + 1));
    (
        line,
        1 + bytes[start..offset]
            .iter()
            .filter(|&&byte| byte & 0xC0 != 0x80)
            .count(),
    )
}

/// Removes leading byte order marks and converts CRLF and CR to LF. Text without CR is not copied.
pub fn normalize(text: &str) -> Cow<'_, str> {
    let text = text.trim_start_matches('\u{feff}');
    match memchr::memchr(b'\r', text.as_bytes()) {
        None => Cow::Borrowed(text),
        Some(_) => Cow::Owned(normalize_owned(text.to_owned())),
    }
}

/// Removes leading byte order marks and converts CRLF and CR to LF. Unlike [`normalize`], this
/// reuses the buffer of `text`.
pub fn normalize_owned(mut text: String) -> String {
    text.drain(..text.len() - text.trim_start_matches('\u{feff}').len());
    let Some(first) = memchr::memchr(b'\r', text.as_bytes()) else {
        return text;
    };
    let mut bytes = text.into_bytes();
    let (mut read, mut written) = (first, first);
    // At the start of each iteration, `read` is the offset of a CR.
    while read < bytes.len() {
        read += if bytes.get(read + 1) == Some(&b'\n') {
            2
        } else {
            1
        };
        bytes[written] = b'\n';
        let length = memchr::memchr(b'\r', &bytes[read..]).unwrap_or(bytes.len() - read);
        bytes.copy_within(read..read + length, written + 1);
        read += length;
        written += length + 1;
    }
    bytes.truncate(written);
    String::from_utf8(bytes).expect("the text must still be UTF-8, as only ASCII bytes changed")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_line_ends_agree_on_every_short_text() {
        for code in 0..4_usize.pow(5) {
            let text: String = (0..5)
                .map(|digit| ['\r', '\n', 'a', 'é'][code >> (2 * digit) & 3])
                .collect();
            let expected = text.replace("\r\n", "\n").replace('\r', "\n");
            assert_eq!(normalize(&format!("\u{feff}{text}")), expected);
            assert_eq!(
                lines(&text).collect::<Vec<_>>(),
                expected.lines().collect::<Vec<_>>(),
                "{text:?}"
            );
            let last = expected.rsplit('\n').next().unwrap();
            assert_eq!(
                position(&text, text.len()),
                (expected.split('\n').count(), last.chars().count() + 1),
                "{text:?}"
            );
        }
    }
}
