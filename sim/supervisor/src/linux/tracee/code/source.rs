//! Translates the addresses of a module into functions and source lines.

use super::{
    debug_files::{Bytes, ElfFile},
    go_table::GoTable,
    module::{Module, guarded},
    symbols::Function,
};
use addr2line::{
    Context,
    gimli::{DW_LANG_Go, SectionId},
};
use std::{borrow::Cow, cell::OnceCell, ops::Range};

/// A position in the source code, as far as it is known.
#[derive(Clone, Default)]
pub(crate) struct SourceLine {
    pub(crate) function: Option<String>,
    pub(crate) file: Option<String>,
    pub(crate) line: Option<u32>,
    /// True if the function is part of a language's runtime, or of a common library.
    pub(crate) is_runtime: bool,
}

impl SourceLine {
    fn set_symbol(&mut self, symbol: Option<String>, is_go: bool) {
        let (addresses, symbol) = (0..0, symbol.unwrap_or_default());
        let function = Function {
            addresses,
            symbol,
            is_go,
        };
        (self.function, self.is_runtime) = (function.source_name(), function.is_runtime());
    }
}

/// The files from which names and lines are read.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Sources {
    /// Only the module itself, which gives the same result on every computer.
    Embedded,
    /// Also the debug files that are installed.
    Installed,
}

pub(crate) struct SourceMap<'a> {
    module: &'a Module,
    separate: Option<&'a ElfFile>,
    shared: Option<&'a ElfFile>,
    dwarf: OnceCell<Option<Context<Bytes<'a>>>>,
}

impl<'a> SourceMap<'a> {
    pub(crate) fn new(module: &'a Module, sources: Sources) -> SourceMap<'a> {
        let (mut separate, mut shared) = (None, None);
        if sources == Sources::Installed {
            separate = module
                .separate
                .get_or_init(|| module.file.find_separate())
                .as_ref();
            let file = separate.unwrap_or(&module.file);
            shared = module.shared.get_or_init(|| file.find_shared()).as_ref();
        }
        SourceMap {
            module,
            separate,
            shared,
            dwarf: OnceCell::new(),
        }
    }

    /// Returns the inlined calls at `address`, innermost first, and then the function with the code.
    pub(crate) fn lines(&self, address: u64) -> Vec<SourceLine> {
        let (go, dwarf) = (
            || guarded(|| self.go_lines(address)),
            || guarded(|| self.dwarf_lines(address)),
        );
        // Go's own table is far cheaper to read, but needs its further data for inlined calls.
        let found = if self.module.go.as_ref().is_some_and(|it| it.data.is_some()) {
            go().or_else(dwarf)
        } else {
            dwarf().or_else(go)
        };
        let mut lines = found.unwrap_or_else(|| vec![SourceLine::default()]);
        if let Some(last) = lines.last_mut().filter(|it| it.function.is_none()) {
            let mut files = self.separate.into_iter().chain([&self.module.file]);
            let symbol = guarded(|| files.find_map(|it| it.symbol_at(address)));
            last.set_symbol(symbol.map(str::to_string), false);
        }
        lines
    }

    pub(super) fn has_lines(&self) -> bool {
        let file = self.separate.unwrap_or(&self.module.file);
        self.module.go.is_some() || file.debug_section(SectionId::DebugLine).is_some()
    }

    /// Like [`SourceMap::lines`], but returns only files and lines, which is faster.
    pub(super) fn places(&self, address: u64) -> Vec<(Cow<'_, str>, u32)> {
        let mut places = Vec::new();
        if let Some(calls) = self.go_lines(address) {
            let known = calls.into_iter().filter_map(|it| it.file.zip(it.line));
            places.extend(known.map(|(file, line)| (Cow::Owned(file), line)));
        } else if let Some(context) = self.context()
            && let Ok(mut frames) = context.find_frames(address).skip_all_loads()
        {
            while let Ok(Some(frame)) = frames.next() {
                let known = frame.location.and_then(|it| it.file.zip(it.line));
                places.extend(known.map(|(file, line)| (Cow::Borrowed(file), line)));
            }
        }
        places.retain(|(_, line)| *line > 0);
        places
    }

    /// Returns the offsets in the function at `addresses` at which a line starts, or `None` if none
    /// of its code is from a file that `is_wanted`.
    pub(super) fn line_starts(
        &self,
        addresses: &Range<u64>,
        is_wanted: &mut dyn FnMut(&str) -> bool,
    ) -> Option<Vec<u64>> {
        let &Range { start, end } = addresses;
        if let Some(go) = &self.module.go
            && let Some((index, _)) = go.find(start)
        {
            let table = GoTable::at(&self.module.file.code()?, go.table)?;
            let has_wanted = table.files_of(index).any(|it| is_wanted(&it));
            return has_wanted.then(|| table.line_starts(index));
        }
        let rows = Vec::from_iter(self.context()?.find_location_range(start, end).ok()?);
        let mut files = rows.chunk_by(|a, b| a.2.file == b.2.file);
        let has_wanted = files.any(|it| it[0].2.file.is_some_and(&mut *is_wanted));
        has_wanted.then(|| rows.iter().map(|it| it.0.saturating_sub(start)).collect())
    }

    fn go_lines(&self, address: u64) -> Option<Vec<SourceLine>> {
        let (go, file) = (self.module.go.as_ref()?, self.module.file.code()?);
        let (index, offset) = go.find(address)?;
        let data = go
            .data
            .and_then(|it| file.bytes_from(it))
            .unwrap_or_default();
        let calls = GoTable::at(&file, go.table)?.calls(index, offset, data);
        let lines = calls.into_iter().map(|(symbol, file, line)| {
            let mut source = SourceLine {
                file,
                line,
                ..SourceLine::default()
            };
            source.set_symbol(symbol, true);
            source
        });
        Some(lines.collect())
    }

    fn read_dwarf(&self) -> Option<Context<Bytes<'a>>> {
        let mut dwarf = self.separate.unwrap_or(&self.module.file).dwarf()?;
        dwarf.sup = self.shared.and_then(ElfFile::dwarf).map(Into::into);
        Context::from_dwarf(dwarf).ok()
    }

    fn context(&self) -> Option<&Context<Bytes<'a>>> {
        let context = self.dwarf.get_or_init(|| guarded(|| self.read_dwarf()));
        context.as_ref()
    }

    fn dwarf_lines(&self, address: u64) -> Option<Vec<SourceLine>> {
        let mut frames = self.context()?.find_frames(address).skip_all_loads().ok()?;
        let mut lines = Vec::new();
        while let Some(frame) = frames.next().ok()? {
            let mut source = SourceLine::default();
            if let Some(location) = frame.location {
                (source.file, source.line) = (location.file.map(str::to_string), location.line);
            }
            // The table of functions is not read for Go 1.15 and older.
            let language = frame.function.as_ref().and_then(|it| it.language);
            let is_go =
                language == Some(DW_LANG_Go) || self.module.go_function_at(address).is_some();
            let symbol = frame
                .function
                .map(|it| it.name.to_string_lossy().into_owned());
            source.set_symbol(symbol, is_go);
            lines.push(source);
        }
        Some(lines).filter(|it| !it.is_empty())
    }
}
