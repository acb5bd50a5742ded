//! Scripts: the `#!` line, and the interpreter with which a program starts.

use crate::{host, layout::Layout, program::Program};
use std::{fs::File, os::unix::fs::FileExt};

/// The number of bytes at the start of a file that decide how it is executed.
const HEADER_LEN: usize = 256;

/// The longest chain of scripts in which each is the interpreter of the one before.
const SCRIPTS_MAX: usize = 5;

/// The default `PATH` of a script. It can start the programs that are installed next to it.
pub(crate) const SCRIPT_PATH: &str = "/opt/service/bin:/usr/local/bin:/usr/bin:/bin";

/// The first line of a script.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Shebang {
    pub(crate) interpreter: String,
    /// The rest of the line, which is a single argument even if it contains spaces.
    pub(crate) argument: Option<String>,
}

impl Shebang {
    /// Parses the start of a file. Returns `None` unless it names an interpreter.
    pub(crate) fn parse(header: &[u8]) -> Option<Shebang> {
        const BLANKS: [char; 2] = [' ', '\t'];
        let mut lines = header
            .strip_prefix(b"#!")?
            .split(|byte| matches!(byte, b'\n' | 0));
        let line = String::from_utf8_lossy(lines.next()?);
        let line = line.trim_matches(BLANKS);
        let (interpreter, argument) = match line.split_once(BLANKS) {
            Some((interpreter, rest)) => (interpreter, Some(rest.trim_start_matches(BLANKS))),
            None => (line, None),
        };
        (!interpreter.is_empty()).then(|| Shebang {
            interpreter: interpreter.to_string(),
            argument: argument.map(String::from),
        })
    }

    fn of_file(file: &File) -> Option<Shebang> {
        let mut header = [0; HEADER_LEN];
        file.read_at(&mut header, 0).ok()?;
        Shebang::parse(&header)
    }
}

/// The executable with which a program starts: its own, or the interpreter of its script.
pub(crate) struct Entry {
    pub(crate) file: File,
    /// The canonical path at which the program sees that file.
    pub(crate) path: String,
    /// The command line up to the program's own arguments.
    pub(crate) args: Vec<String>,
}

impl Entry {
    /// Describes a file that is executed under the name `command`.
    pub(crate) fn new(file: File, path: &str, command: &str) -> Entry {
        Entry {
            file,
            path: path.to_string(),
            args: vec![command.to_string()],
        }
    }

    /// Follows the `#!` lines from this file, to which the path `given` has led. `open` opens an
    /// interpreter. Returns `None` if there are too many.
    pub(crate) fn follow<E>(
        mut self,
        given: String,
        mut open: impl FnMut(&str) -> Result<Entry, E>,
    ) -> Result<Option<Entry>, E> {
        let mut args = vec![given];
        for _ in 0..=SCRIPTS_MAX {
            let Some(shebang) = Shebang::of_file(&self.file) else {
                return Ok(Some(self));
            };
            self = open(&shebang.interpreter)?;
            self.args.extend(shebang.argument.into_iter().chain(args));
            args = self.args.clone();
        }
        Ok(None)
    }

    pub(crate) fn too_many_scripts() -> String {
        format!("its `#!` lines lead through more than {SCRIPTS_MAX} scripts")
    }

    /// Predicts the entry of one of the host's programs, without a simulation.
    pub(crate) fn find(program: &Program, layout: &Layout) -> std::io::Result<Entry> {
        let first = Entry::new(
            host::open(&program.executable)?,
            &layout.executable,
            &layout.command,
        );
        let found = first.follow(layout.command.clone(), |name| {
            let path = layout.interpreter(name);
            let file = layout.host_path(&path).filter(|file| host::is_file(file));
            host::open(&file.unwrap_or_default())
                .map(|it| Entry::new(it, &layout.canonical(&path), &path))
        });
        found?.ok_or_else(|| std::io::Error::other(Entry::too_many_scripts()))
    }

    pub(crate) fn is_interpreter(&self) -> bool {
        self.args.len() > 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_the_first_line_as_linux_does() {
        let parse = |text: &str| {
            Shebang::parse(text.as_bytes()).map(|line| (line.interpreter, line.argument))
        };
        assert_eq!(parse("#!/bin/sh\nexit"), Some(("/bin/sh".into(), None)));
        assert_eq!(
            parse("#! /usr/bin/env \t-S a b \n"),
            Some(("/usr/bin/env".into(), Some("-S a b".into())))
        );
        assert_eq!(parse("#! \n/bin/sh"), None);
        assert_eq!(parse("exit"), None);
    }
}
