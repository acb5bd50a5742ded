//! Lists the functions of an ELF file, and those that it calls through its offset table.

use super::{
    functions::CodeFile,
    go_table::{GoTable, number},
};
use elf::abi;
use memchr::memmem;
use squall_collections::{Collect, DynSort};
use std::{collections::BTreeMap, ops::Range};

pub(crate) struct Function {
    pub(crate) addresses: Range<u64>,
    /// The mangled name, which is empty if the file has been stripped of it.
    pub(super) symbol: String,
    pub(crate) is_go: bool,
}

/// The function to which an entry of the global offset table points.
pub(super) enum Slot<'a> {
    Local(u64),
    Imported(&'a str),
}

fn list_go_functions(table: &GoTable<'_>) -> Option<Vec<Function>> {
    let function = |index: usize| {
        Some(Function {
            addresses: table.addresses(index)?,
            symbol: table.name(index)?,
            is_go: true,
        })
    };
    (0..table.len).map(function).collect()
}

impl<'a> CodeFile<'a> {
    pub(super) fn code_of(&self, function: &Function) -> Option<&'a [u8]> {
        let Range { start, end } = function.addresses;
        self.bytes_at(start, end.checked_sub(start)?)
    }

    /// Returns the functions that have unwind information, in ascending order. Other code may
    /// contain data, or be copied elsewhere by the program.
    pub(super) fn functions(&self) -> Vec<Function> {
        let (mut all, names) = (self.go_functions().unwrap_or_default().1, self.names());
        all.extend(self.frames().into_iter().map(|addresses| Function {
            symbol: names.get(&addresses.start).unwrap_or(&"").to_string(),
            addresses,
            is_go: false,
        }));
        all.dyn_sort_by_key(|it| it.addresses.start);
        all.dedup_by(|next, kept| next.addresses.start < kept.addresses.end);
        all
    }

    /// Returns the address of Go's table of functions, and its entries.
    pub(super) fn go_functions(&self) -> Option<(u64, Vec<Function>)> {
        const HEADER_TAIL: [u8; 7] = [0xff, 0xff, 0xff, 0, 0, 1, 8];
        self.section(".go.buildinfo")?;
        let sections = [".gopclntab", ".data.rel.ro.gopclntab", ".data.rel.ro"];
        let (start, bytes) = sections.iter().find_map(|name| self.section(name))?;
        let mut tables = memmem::find_iter(bytes, &HEADER_TAIL).filter_map(|at| {
            let address = start.checked_add(at.checked_sub(1)? as u64)?;
            Some((address, list_go_functions(&GoTable::at(self, address)?)?))
        });
        // Go pads its functions with `int3`, which confirms that the addresses are right.
        let is_padded =
            |it: &&Function| matches!(self.code_of(it), Some([..=0xcb | 0xcd.., .., 0xcc]));
        tables.find(|(_, all)| 4 * all.iter().filter(is_padded).count() > 3 * all.len())
    }

    /// Returns the address ranges in `.eh_frame`.
    fn frames(&self) -> Vec<Range<u64>> {
        let (base, bytes) = self.section(".eh_frame").unwrap_or_default();
        let range = |at: usize| {
            let distance = number(bytes, at + 4, 4).filter(|it| *it != 0)?;
            let augmentation = bytes.get((at + 4).checked_sub(distance)? + 9..)?;
            let start = base
                .checked_add_signed(at as i64 + 8 + i64::from(number(bytes, at + 8, 4)? as i32))?;
            let end = start.checked_add(number(bytes, at + 12, 4)? as u64)?;
            // The range of a signal's return starts in the middle of an instruction.
            (augmentation.starts_with(b"z") && !augmentation.starts_with(b"zRS"))
                .then_some(start..end)
        };
        let next = |at: &usize| Some(at + 4 + number(bytes, *at, 4).filter(|len| *len != 0)?);
        std::iter::successors(Some(0), next)
            .filter_map(range)
            .collect()
    }

    fn names(&self) -> BTreeMap<u64, &'a str> {
        let tables = [self.elf.symbol_table(), self.elf.dynamic_symbol_table()];
        let tables = tables.into_iter().flatten().flatten();
        let named = tables.flat_map(|(symbols, names)| {
            let functions = symbols
                .into_iter()
                .filter(|it| it.st_symtype() == abi::STT_FUNC);
            functions
                .filter_map(move |it| Some((it.st_value, names.get(it.st_name as usize).ok()?)))
        });
        named.collect_map()
    }

    /// Returns the symbol of the function that contains `address`, or the shortest of its aliases.
    pub(super) fn symbol_at(&self, address: u64) -> Option<&'a str> {
        let tables = [self.elf.symbol_table(), self.elf.dynamic_symbol_table()];
        tables
            .into_iter()
            .flatten()
            .flatten()
            .find_map(|(symbols, names)| {
                let found = symbols.into_iter().filter(|it| {
                    it.st_symtype() == abi::STT_FUNC
                        && address.wrapping_sub(it.st_value) < it.st_size
                });
                found
                    .filter_map(|it| names.get(it.st_name as usize).ok())
                    .min_by_key(|it| it.len())
            })
    }

    /// Returns the entries of the global offset table by address.
    pub(super) fn slots(&self) -> BTreeMap<u64, Slot<'a>> {
        let symbols = self.elf.dynamic_symbol_table().ok().flatten();
        let (table, entries) = self.section(".got").unwrap_or_default();
        let sections = self.elf.section_headers().into_iter().flatten();
        let relocations = sections.filter_map(|it| self.elf.section_data_as_relas(&it).ok());
        let slots = relocations.flatten().filter_map(|it| {
            let slot = match it.r_type {
                abi::R_X86_64_RELATIVE
                    if it.r_offset.wrapping_sub(table) < entries.len() as u64 =>
                {
                    Slot::Local(it.r_addend as u64)
                }
                abi::R_X86_64_GLOB_DAT | abi::R_X86_64_JUMP_SLOT => {
                    let (symbols, names) = symbols.as_ref()?;
                    let name = symbols.get(it.r_sym as usize).ok()?.st_name;
                    Slot::Imported(names.get(name as usize).ok()?)
                }
                _ => return None,
            };
            Some((it.r_offset, slot))
        });
        slots.collect_map()
    }
}
