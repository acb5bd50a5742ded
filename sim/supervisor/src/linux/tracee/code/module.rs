//! An executable or a library whose code appears in a stack.

use super::{
    debug_files::ElfFile,
    frame_rules::{Callee, Registers, exception_table},
    go_table::GoTable,
    landing_pads::catches,
    symbols::Function,
};
use crate::linux::sys::pages::PAGE;
use elf::abi;
use std::{
    cell::RefCell,
    collections::BTreeMap,
    fs::File,
    os::unix::fs::MetadataExt,
    panic::{AssertUnwindSafe, catch_unwind},
    path::PathBuf,
    sync::{Arc, OnceLock, Weak},
};

thread_local! {
    /// The modules in use, by device and inode. The nodes of a run share them.
    static OPEN: RefCell<BTreeMap<[u64; 2], Weak<Module>>> = const { RefCell::new(BTreeMap::new()) };
}

/// Runs a parser of debug information, which must not fail a run even if that is malformed.
pub(super) fn guarded<T>(parse: impl FnOnce() -> Option<T>) -> Option<T> {
    catch_unwind(AssertUnwindSafe(parse)).ok()?
}

/// The part of a file that was written in Go.
pub(super) struct GoCode {
    /// The addresses of the [`GoTable`] and of its further data.
    pub(super) table: u64,
    pub(super) data: Option<u64>,
    pub(super) functions: Vec<Function>,
}

pub(crate) struct Module {
    pub(super) file: ElfFile,
    pub(super) go: Option<GoCode>,
    /// The results of [`ElfFile::find_separate`] and [`ElfFile::find_shared`].
    pub(super) separate: OnceLock<Option<ElfFile>>,
    pub(super) shared: OnceLock<Option<ElfFile>>,
}

impl GoCode {
    fn read(file: &ElfFile) -> Option<GoCode> {
        let file = file.code()?;
        let (table, functions) = file.go_functions()?;
        let data = GoTable::at(&file, table)?.find_data(&file, table);
        Some(GoCode {
            table,
            data,
            functions,
        })
    }

    /// Returns the index of the function that contains `address`, and the offset in it.
    pub(super) fn find(&self, address: u64) -> Option<(usize, u64)> {
        let index = self
            .functions
            .partition_point(|it| it.addresses.end <= address);
        Some((
            index,
            address.checked_sub(self.functions.get(index)?.addresses.start)?,
        ))
    }
}

impl Module {
    /// Opens `file`. Separate debug files are found relative to its `path` on the host.
    pub(crate) fn open(file: &File, path: PathBuf) -> Option<Arc<Module>> {
        let id = file.metadata().map(|it| [it.dev(), it.ino()]).ok()?;
        if let Some(known) = OPEN.with_borrow(|open| open.get(&id)?.upgrade()) {
            return Some(known);
        }
        let file = ElfFile::new(file, path)?;
        let module = Arc::new(Module {
            go: guarded(|| GoCode::read(&file)),
            file,
            separate: OnceLock::new(),
            shared: OnceLock::new(),
        });
        OPEN.with_borrow_mut(|open| open.insert(id, Arc::downgrade(&module)));
        Some(module)
    }

    /// Returns the address of the page of code at `offset` in the file.
    pub(crate) fn address_of(&self, offset: u64) -> Option<u64> {
        let file = self.file.code()?;
        let (segment, _) = file.loaded().find(|(it, _)| {
            let pages = it.p_offset / PAGE * PAGE..it.p_offset + it.p_filesz;
            it.p_flags & abi::PF_X != 0 && pages.contains(&offset)
        })?;
        Some(
            offset
                .wrapping_add(segment.p_vaddr)
                .wrapping_sub(segment.p_offset),
        )
    }

    pub(crate) fn go_function_at(&self, address: u64) -> Option<&str> {
        let go = self.go.as_ref()?;
        Some(&go.functions[go.find(address)?.0].symbol)
    }

    /// Returns the mangled name that the file itself has for the function at `address`.
    pub(crate) fn symbol_at(&self, address: u64) -> Option<&str> {
        guarded(|| self.file.symbol_at(address))
    }

    /// Returns the address of a function or a variable that the file exports.
    pub(crate) fn export(&self, name: &str) -> Option<u64> {
        let (symbols, names) = self.file.code()?.elf.dynamic_symbol_table().ok()??;
        let mut defined = symbols.into_iter().filter(|it| !it.is_undefined());
        let found = defined.find(|it| names.get(it.st_name as usize).is_ok_and(|it| it == name));
        Some(found?.st_value)
    }

    /// Returns whether the call at `address` catches exceptions and panics.
    pub(crate) fn catches_at(&self, address: u64) -> bool {
        let found = guarded(|| {
            let (start, table) = exception_table(&self.file, address)?;
            catches(self.file.code()?.bytes_from(table)?, address - start)
        });
        found == Some(true)
    }

    /// Returns the address and the code of a Go function.
    pub(crate) fn go_code(&self, name: &str) -> Option<(u64, &[u8])> {
        let function = self
            .go
            .as_ref()?
            .functions
            .iter()
            .find(|it| it.symbol == name)?;
        Some((
            function.addresses.start,
            self.file.code()?.code_of(function)?,
        ))
    }

    /// Returns the registers of a frame's caller, if the file describes the frame.
    pub(crate) fn caller(&self, callee: &Callee<'_>) -> Option<Registers> {
        guarded(|| {
            self.go_caller(callee)
                .or_else(|| callee.by_eh_frame(&self.file))
                .or_else(|| callee.by_debug_frame(&self.file))
        })
    }

    fn go_caller(&self, callee: &Callee<'_>) -> Option<Registers> {
        let go = self.go.as_ref()?;
        let (index, offset) = go.find(callee.address)?;
        match go.functions[index].symbol.trim_start_matches("runtime.") {
            "goexit" | "mstart" | "rt0_go" | "mcall" | "morestack" => Some(Registers::default()),
            // These switch to another stack.
            "systemstack" | "asmcgocall" | "nanotime1" | "time.now" => Some(
                callee
                    .registers
                    .follow_frame_pointer(callee.read)
                    .unwrap_or_default(),
            ),
            _ => {
                let size = GoTable::at(&self.file.code()?, go.table)?.frame_size(index, offset)?;
                callee.registers.pop(size, callee.read)
            }
        }
    }
}
