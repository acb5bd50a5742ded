//! Reads the stacks that a program prints itself: Python's tracebacks, and the accesses in the report of
//! a race detector. They are only shown, and identify nothing.

use super::CodePlace;
use crate::stacks::short_path;

/// The most frames of one stack.
const FRAMES_MAX: usize = 12;

fn frame(function: &str, file: &str, line: &str) -> Option<String> {
    let line: u32 = line.parse().ok()?;
    Some(format!("{function} ({}:{line})", short_path(file)))
}

/// Parses a frame as Python or pytest prints it, unless it is one of the standard library.
fn python_frame(text: &str) -> Option<String> {
    let (file, line, function) = match text.strip_prefix("File \"") {
        Some(rest) => {
            let (file, rest) = rest.split_once("\", line ")?;
            let (line, function) = rest.split_once(", in ")?;
            (file, line, function)
        }
        None => {
            let (position, rest) = text
                .split_once(": ")
                .or(text.strip_suffix(':').zip(Some("")))?;
            let (file, line) = position.rsplit_once(':')?;
            (file, line, rest.strip_prefix("in ").unwrap_or("a function"))
        }
    };
    let is_standard = file.contains("/lib/python3") && !file.contains("-packages/");
    (file.ends_with(".py") && !file.contains(' ') && !is_standard).then_some(())?;
    frame(function, file, line)
}

fn last_traceback(lines: &[&str]) -> Option<CodePlace> {
    let is_start =
        |it: &&str| it.starts_with("Traceback (most recent") || it.contains("= FAILURES =");
    let frames = lines[lines.iter().rposition(is_start)?..].iter().rev();
    let frames = Vec::from_iter(frames.filter_map(|it| python_frame(it)).take(FRAMES_MAX));
    let about = "Python raised the exception".to_string();
    (!frames.is_empty()).then_some(CodePlace {
        about,
        frames,
        is_blame: false,
    })
}

/// Parses a frame of Go's race detector, which has two lines, or of ThreadSanitizer.
fn race_frame(previous: &str, text: &str) -> Option<String> {
    let mut words = text.split(' ');
    let (function, position) = if text.starts_with('#') {
        (
            words.nth(1)?,
            words.find(|it| it.contains('/') || it.contains('.'))?,
        )
    } else {
        (previous.strip_suffix("()")?, words.next()?)
    };
    let mut parts = position.split(':');
    frame(
        function,
        parts.next().filter(|it| !it.starts_with('<'))?,
        parts.next()?,
    )
}

fn racing_accesses(lines: &[&str]) -> Vec<CodePlace> {
    let access = |text: &str| {
        let (kind, rest) = text.split_once(" at ")?;
        let kind = kind.split(" of size").next()?.to_lowercase();
        let is_access =
            (kind.ends_with("read") || kind.ends_with("write")) && rest.contains(" by ");
        is_access.then_some(kind)
    };
    let ends_stack = |text: &str| text.is_empty() || text.ends_with(':');
    let accesses = lines.iter().enumerate().filter_map(|(index, text)| {
        let about = format!("the {} in the data race", access(text)?);
        let pairs = lines[index..]
            .windows(2)
            .take_while(|it| !ends_stack(it[1]));
        let frames = pairs
            .filter_map(|it| race_frame(it[0], it[1]))
            .take(FRAMES_MAX);
        Some(CodePlace {
            about,
            frames: frames.collect(),
            is_blame: false,
        })
    });
    accesses
        .filter(|it| !it.frames.is_empty())
        .take(2)
        .collect()
}

impl CodePlace {
    /// Describes the stacks in the last `lines` of a program that has failed.
    pub(crate) fn of_output<'t>(lines: impl Iterator<Item = &'t str>) -> Vec<CodePlace> {
        let lines = Vec::from_iter(lines.map(str::trim));
        let accesses = racing_accesses(&lines);
        if accesses.is_empty() {
            Vec::from_iter(last_traceback(&lines))
        } else {
            accesses
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frames(output: &str) -> Vec<String> {
        let places = CodePlace::of_output(output.lines());
        Vec::from_iter(places.iter().map(|it| it.frames.join(" < ")))
    }

    #[test]
    fn the_last_traceback_is_read_without_the_standard_library() {
        let output = r#"Traceback (most recent call last):
              File "old.py", line 1, in earlier
            Traceback (most recent call last):
              File "/opt/system/db/table.py", line 7, in load
                return json.load(file)
              File "store.py", line 9, in read
              File "/usr/lib/python3.11/json/decoder.py", line 353, in raw_decode
            ValueError: at 1: 2"#;
        assert_eq!(frames(output), ["read (store.py:9) < load (db/table.py:7)"]);
        let pytest = "=== FAILURES ===\nt.py:9: \nlib.py:4: in get\nlib.py:8: KeyError";
        assert_eq!(
            frames(pytest),
            ["a function (lib.py:8) < get (lib.py:4) < a function (t.py:9)"]
        );
        assert_eq!(
            frames("File \"a.py\", line 1, in f\nread at 5 by chance"),
            [""; 0]
        );
    }

    #[test]
    fn both_accesses_of_a_race_are_read() {
        let go = "Read at 0x1 by goroutine 9:\n c.Get()\n  c.go:57 +0x1\n\nPrevious write at 0x1 by main goroutine:\n \
                  c.Set()\n  c.go:9 +0x2\nGoroutine 9 (running) created at:\n c.New()\n  c.go:1 +0x3";
        assert_eq!(frames(go), ["c.Get (c.go:57)", "c.Set (c.go:9)"]);
        let c = "Write of size 4 at 0x1 by thread T1:\n #0 put db.c:5:3 (db+0x1)\n #1 run db.c:8 (db+0x2)";
        assert_eq!(frames(c), ["put (db.c:5) < run (db.c:8)"]);
    }
}
