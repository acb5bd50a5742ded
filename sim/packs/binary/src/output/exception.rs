//! Recognises the uncaught exceptions with which Python, Java and Node programs end.

/// The number of lines that may follow an exception that ends a program. A server that prints more
/// has logged the exception and continued.
const LINES_AFTER_MAX: u32 = 3;

/// The last exception in the output of a process.
#[derive(Default)]
pub(crate) struct Exceptions {
    /// True between the first line of a Python traceback and its message.
    is_in_traceback: bool,
    /// The last line that looked like the message of a JavaScript error.
    javascript_error: Option<String>,
    /// The message, and the number of unindented lines since.
    last: Option<(String, u32)>,
}

impl Exceptions {
    pub(crate) fn push(&mut self, line: &str) {
        // These lines are parts of stack traces.
        if line.starts_with([' ', '\t']) || line.starts_with("Caused by: ") {
            return;
        }
        let kind = line.split([':', ' ']).next().unwrap_or_default();
        if kind.ends_with("Error") || kind.ends_with("Exception") {
            self.javascript_error = Some(line.to_string());
        }
        let message = if std::mem::take(&mut self.is_in_traceback) {
            Some(line.to_string())
        } else if let Some(rest) = line.strip_prefix("Exception in thread \"") {
            rest.split_once("\" ").map(|(_, text)| text.to_string())
        } else if line.starts_with("Node.js v") {
            // Node prints its version after an uncaught exception.
            let error = self.javascript_error.take();
            Some(error.unwrap_or_else(|| "an uncaught exception".to_string()))
        } else {
            None
        };
        self.is_in_traceback = line.ends_with("Traceback (most recent call last):");
        match (message, &mut self.last) {
            (Some(message), last) => *last = Some((message, 0)),
            (None, Some((_, lines))) => *lines = lines.saturating_add(1),
            (None, None) => {}
        }
    }

    /// Returns the message of the exception that the output ends with.
    pub(crate) fn uncaught(&self) -> Option<&str> {
        let (message, lines) = self.last.as_ref()?;
        (*lines <= LINES_AFTER_MAX).then_some(message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_only_the_exception_at_the_end() {
        let python = "Traceback (most recent call last):\n  File \"a.py\", line 1\nKeyError: 'k'";
        let java = "Exception in thread \"main\" java.io.IOException: a\n\tat A.main(A.java:1)\n\
                    Caused by: java.lang.Error\n\t... 1 more";
        let node = "/a.js:1\nthrow e\n^\nTypeError: f is not a function\n    at a.js:1 {\n}\n\
                    Node.js v20.1.0";
        for (output, expected) in [
            (python, Some("KeyError: 'k'")),
            (java, Some("java.io.IOException: a")),
            (node, Some("TypeError: f is not a function")),
            (&format!("{python}\nGET /\nGET /\nGET /\nbye"), None),
            ("Error: cannot connect", None),
        ] {
            let mut exceptions = Exceptions::default();
            output.lines().for_each(|line| exceptions.push(line));
            assert_eq!(exceptions.uncaught(), expected, "{output}");
        }
    }
}
