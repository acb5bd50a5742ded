//! Removes the data from a line of a call log.
//!
//! A program can pass what it read from a file to a pipe, a socket or a child, so the data of all
//! transfers is removed. This works on text, so that it also applies to the logs of earlier releases.

/// The starts of the names of the calls that transfer data.
const TRANSFERS: [&str; 8] = [
    "read",
    "write",
    "pread",
    "pwrite",
    "recv",
    "send",
    "process_vm_",
    "vmsplice",
];

/// The length in bytes of the shortest transfer that keeps its checksum. That of a few bytes reveals
/// them, and a shell reads one byte at a time.
const CHECKED_MIN: u64 = 16;

const OMITTED: &str = "...";

/// Replaces the data and the program arguments in `line` with `...`. Paths remain.
pub(super) fn redact(line: &mut Vec<u8>) {
    if let Some(redacted) = redacted(&String::from_utf8_lossy(line)) {
        *line = redacted.into_bytes();
    }
}

/// Returns `None` if the call has no data.
fn redacted(line: &str) -> Option<String> {
    let name = line.split_once('(')?.0.rsplit(' ').next()?;
    if name.starts_with("execve") {
        return Some(without_strings(line, 1));
    }
    if name.starts_with("readlink") || !TRANSFERS.iter().any(|it| name.starts_with(it)) {
        return None;
    }
    let mut line = without_strings(line, 0);
    let mut words = line.rsplitn(3, ' ').skip(1);
    if let (Some("data"), Some(call)) = (words.next(), words.next()) {
        let len = call
            .rsplit(' ')
            .next()
            .and_then(|it| it.parse::<u64>().ok());
        // These calls return a number of messages.
        if name.ends_with("mmsg") || len.is_none_or(|len| len < CHECKED_MIN) {
            line = format!("{call}\n");
        }
    }
    Some(line)
}

/// Replaces all but the first `kept` quoted strings.
fn without_strings(mut rest: &str, mut kept: usize) -> String {
    let mut line = String::with_capacity(rest.len());
    while let Some(start) = rest.find('"') {
        let end = start + quoted_len(&rest[start..]);
        if kept > 0 {
            line += &rest[..end];
            (rest, kept) = (&rest[end..], kept - 1);
        } else {
            line.extend([&rest[..start], OMITTED]);
            rest = rest[end..].trim_start_matches('.');
        }
    }
    line + rest
}

/// Returns the length of the quoted string at the start of `text`. The line's end may cut it off.
fn quoted_len(text: &str) -> usize {
    let mut is_escaped = true;
    let end = text.bytes().position(|byte| {
        let is_end = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_end
    });
    end.map_or(text.trim_end().len(), |end| end + 1)
}

#[cfg(test)]
mod tests {
    use super::redact;

    #[test]
    fn data_and_revealing_checksums_are_removed_and_paths_remain() {
        for (call, expected) in [
            (
                r#"read(3, "a\"b\\"..., 99) = 40 data 9a71bb4c"#,
                "read(3, ..., 99) = 40 data 9a71bb4c",
            ),
            (
                r#"read(0, "k", 1) = 1 data 9a71bb4c"#,
                "read(0, ..., 1) = 1",
            ),
            (
                r#"writev(1, "k", 1) = -1 EPIPE data 9a71bb4c"#,
                "writev(1, ..., 1) = -1 EPIPE",
            ),
            (
                r#"execve("/a", ["a", "key"], 0x1) = 0"#,
                r#"execve("/a", [..., ...], 0x1) = 0"#,
            ),
            (r#"execve("/a", ["cut"#, r#"execve("/a", [..."#),
            (
                r#"readlink("/a", 0x1, 9) = 2"#,
                r#"readlink("/a", 0x1, 9) = 2"#,
            ),
            (r#"unlink("read(") = 0"#, r#"unlink("read(") = 0"#),
        ] {
            let line = |call| format!("0.1s n1 thread 100 {call}\n");
            let mut bytes = line(call).into_bytes();
            for _ in 0..2 {
                redact(&mut bytes);
                assert_eq!(String::from_utf8_lossy(&bytes), line(expected));
            }
        }
    }
}
