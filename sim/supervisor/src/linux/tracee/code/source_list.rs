//! Lists the source files that a compiler has recorded in a program.

use super::{
    debug_files::{Bytes, ElfFile},
    go_table::GoTable,
    module::guarded,
};
use crate::program::SourceList;
use addr2line::gimli::{Dwarf, Unit};
use std::{
    ffi::OsStr,
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
};

/// Returns the sources that the line tables of the executable or library at `path` name. It is
/// empty if the file has no debug information, and was not written in Go.
pub fn recorded_sources(path: &Path) -> SourceList {
    let Some(file) = ElfFile::open(path.to_path_buf()) else {
        return SourceList::new();
    };
    let mut sources = SourceList::new();
    // Go's own table survives stripping, and is far cheaper to read than its DWARF.
    let found = guarded(|| add_go_sources(&file, &mut sources));
    if found.is_none() {
        guarded(|| add_dwarf_sources(&file.find_separate().unwrap_or(file), &mut sources));
    }
    // A relative path, as after `-trimpath`, does not identify a file.
    sources.retain(|source, _| source.is_absolute());
    sources
}

fn add_go_sources(file: &ElfFile, sources: &mut SourceList) -> Option<()> {
    let code = file.code()?;
    let (address, _) = code.go_functions()?;
    let names = GoTable::at(&code, address)?.file_names();
    sources.extend(names.map(|name| (PathBuf::from(OsStr::from_bytes(name)), None)));
    Some(())
}

fn add_dwarf_sources(file: &ElfFile, sources: &mut SourceList) -> Option<()> {
    let dwarf = file.dwarf()?;
    let mut headers = dwarf.units();
    while let Some(header) = headers.next().ok()? {
        if let Ok(unit) = dwarf.unit(header) {
            add_unit_sources(&dwarf, &unit, sources);
        }
    }
    Some(())
}

fn add_unit_sources<'a>(
    dwarf: &Dwarf<Bytes<'a>>,
    unit: &Unit<Bytes<'a>>,
    sources: &mut SourceList,
) -> Option<()> {
    let as_path = |bytes: Bytes<'a>| Path::new(OsStr::from_bytes(bytes.slice()));
    let header = unit.line_program.as_ref()?.header();
    for entry in header.file_names() {
        let mut path = PathBuf::from_iter(unit.comp_dir.map(as_path));
        // Directory 0 is that of the compilation.
        if entry.directory_index() != 0 {
            let dir = dwarf.attr_string(unit, entry.directory(header)?).ok()?;
            path.push(as_path(dir));
        }
        path.push(as_path(dwarf.attr_string(unit, entry.path_name()).ok()?));
        let md5 = Some(*entry.md5()).filter(|md5| *md5 != [0; 16]);
        let known = sources.entry(path).or_default();
        *known = known.or(md5);
    }
    Some(())
}
