//! Looks in a node's programs for the words of the lines that a scenario forbids.
//!
//! A correct run never prints such a line, so only the program's text distinguishes a pattern that can
//! match from one with a typo, or from one whose line was reworded. The search covers the executables,
//! the arguments, and the files that the processes open, such as libraries and scripts.

mod phrases;

use crate::{file::NodeKind, template::Values};
use memchr::memmem;
use phrases::Phrases;
use squall_run::Reporter;
use squall_supervisor::{ProcessEvent, Program, RunOptions, host};
use std::{
    borrow::Cow,
    collections::BTreeSet,
    fs::File,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};

/// The number of bytes that are read at once.
const CHUNK_SIZE: usize = 1 << 18;

/// The number of bytes that consecutive chunks share. It exceeds the length of a phrase.
const OVERLAP: usize = 1 << 10;

/// The most bytes of one file that are searched. A larger one holds data.
const FILE_SIZE_MAX: u64 = 1 << 29;

/// A line whose words have not all been found.
struct Line {
    event: String,
    phrases: Phrases,
    ignores_case: bool,
    missing: BTreeSet<String>,
}

impl Line {
    fn new(event: &str, pattern: &str) -> Line {
        let phrases = Phrases::of(pattern);
        Line {
            event: event.to_string(),
            ignores_case: pattern.contains("(?i"),
            missing: phrases.texts().into_iter().map(String::from).collect(),
            phrases,
        }
    }

    /// Looks for the missing words in `bytes`, and returns whether the line now has enough.
    fn search(&mut self, bytes: &[u8]) -> bool {
        let ignores_case = self.ignores_case;
        let text = folded(bytes, ignores_case);
        (self.missing)
            .retain(|words| memmem::find(&text, &folded(words.as_bytes(), ignores_case)).is_none());
        self.phrases.are_met(&|words| !self.missing.contains(words)) == Some(true)
    }
}

fn folded(bytes: &[u8], ignores_case: bool) -> Cow<'_, [u8]> {
    if ignores_case {
        bytes.to_ascii_lowercase().into()
    } else {
        bytes.into()
    }
}

struct Search {
    lines: Vec<Line>,
    reporter: Reporter,
}

impl Search {
    fn in_bytes(&mut self, bytes: &[u8]) {
        for line in self.lines.extract_if(.., |line| line.search(bytes)) {
            self.reporter.report_printable(&line.event);
        }
    }

    /// Reads at offsets, because a process may share the position of `file`.
    fn in_file(&mut self, file: &File) {
        if self.lines.is_empty() {
            return;
        }
        let size = file.metadata().map_or(0, |metadata| metadata.len());
        let mut chunk = vec![0; size.min(CHUNK_SIZE as u64) as usize];
        for offset in (0..size.min(FILE_SIZE_MAX)).step_by(CHUNK_SIZE - OVERLAP) {
            match file.read_at(&mut chunk, offset) {
                Ok(length) if !self.lines.is_empty() => self.in_bytes(&chunk[..length]),
                _ => return,
            }
        }
    }
}

/// Opens the executable with which `program` starts.
fn open_executable(program: &Program) -> Option<File> {
    let Some(image) = &program.container.image else {
        return host::open(&program.executable).ok();
    };
    let open = |path: PathBuf| {
        let mounted = program.mounts.iter().find_map(|(point, source)| {
            let below = path.strip_prefix(point).ok()?;
            Some(PathBuf::from_iter(source.iter().chain(below)))
        });
        match mounted {
            Some(on_host) => host::open(&on_host).ok(),
            None => image.open(&image.resolve(path.to_str()?)?).ok(),
        }
    };
    let variable = program.env.iter().rfind(|(name, _)| name == "PATH");
    let mut dirs = variable
        .map_or("/usr/bin:/bin", |(_, dirs)| dirs)
        .split(':');
    // An absolute path replaces the directory.
    dirs.find_map(|dir| open(Path::new(dir).join(&program.executable)))
}

/// Reports each line of the `events` of `kind` that the run needs evidence for, and whose words `program`
/// has. That continues for the files that it opens while it runs with `options`.
pub(crate) fn search(
    options: &mut RunOptions,
    program: &Program,
    (kind, values): (&NodeKind, &Values),
    reporter: &Reporter,
) {
    let needed = kind.events.iter();
    let needed = needed.filter(|(event, _)| reporter.needs_line(event));
    let lines = Vec::from_iter(needed.map(|(event, pattern)| Line::new(event, pattern.0.as_str())));
    if lines.is_empty() {
        return;
    }
    let reporter = reporter.clone();
    let mut search = Search { lines, reporter };
    search.in_bytes(program.args.join("\n").as_bytes());
    for (_, file) in &kind.files {
        search.in_bytes(&file.expand(values));
    }
    if let Some(executable) = open_executable(program) {
        search.in_file(&executable);
    }
    let mut inner = options.observer.take();
    options.observer = Some(Box::new(move |pid, event| {
        if let ProcessEvent::Opened(file) | ProcessEvent::Executed { file, .. } = event {
            search.in_file(file);
        }
        inner.iter_mut().for_each(|observer| observer(pid, event));
    }));
}
