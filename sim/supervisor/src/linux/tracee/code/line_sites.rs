//! Finds the instructions of a file through which a thread can enter a line of source code.

use super::{
    instructions::{all_instructions, is_indirect_jump},
    module::{Module, guarded},
    sites::checks_itself,
    source::{SourceMap, Sources},
    source_filter::{SourceFilter, go_project, normalize},
};
use iced_x86::{Instruction, Mnemonic, OpKind};
use squall_collections::DynSort;
use std::collections::BTreeMap;

pub(crate) struct LineSite {
    /// The position of the instruction in the file.
    pub(crate) offset: u32,
    pub(crate) first_byte: u8,
    /// The index in [`LineSites::files`], and the line's number.
    pub(crate) line: (usize, u32),
}

#[derive(Default)]
pub(crate) struct LineSites {
    pub(crate) files: Vec<String>,
    /// The sites in ascending order. Inlined code has one for each of its callers too.
    pub(crate) sites: Vec<LineSite>,
}

/// The source files that have been seen so far.
struct Files<'a> {
    filter: SourceFilter<'a>,
    accepted: Vec<String>,
    /// The index in `accepted` for each path in the line tables.
    indexes: BTreeMap<String, Option<usize>>,
}

impl Files<'_> {
    fn index(&mut self, path: &str) -> Option<usize> {
        if let Some(index) = self.indexes.get(path) {
            return *index;
        }
        let name = Some(normalize(path)).filter(|it| self.filter.accepts(it));
        let index = name.map(|name| {
            let known = self.accepted.iter().position(|it| *it == name);
            known.unwrap_or_else(|| {
                self.accepted.push(name);
                self.accepted.len() - 1
            })
        });
        self.indexes.insert(path.to_string(), index);
        index
    }
}

/// Returns the offsets to which the instructions `all` of a function may jump.
fn jump_targets(all: &[Instruction]) -> Vec<u64> {
    use Mnemonic::{Int3, Jmp, Nop, Ret, Ud2};
    let direct = all
        .iter()
        .filter(|it| it.op0_kind() == OpKind::NearBranch64);
    let mut targets = Vec::from_iter(direct.map(Instruction::near_branch64));
    if all.iter().any(is_indirect_jump) {
        // A case of a `switch` may start wherever the preceding code does not continue.
        let mut is_case = false;
        for it in all.iter().filter(|it| !matches!(it.mnemonic(), Nop | Int3)) {
            targets.extend(is_case.then(|| it.ip()));
            is_case = matches!(it.mnemonic(), Jmp | Ret | Ud2);
        }
    }
    targets
}

impl LineSites {
    /// Finds the sites in the source files that `selection` chooses (see [`SourceFilter`]).
    pub(crate) fn of(module: &Module, selection: &str) -> LineSites {
        guarded(|| scan(module, selection)).unwrap_or_default()
    }
}

fn scan(module: &Module, selection: &str) -> Option<LineSites> {
    let source = SourceMap::new(module, Sources::Installed);
    let file = module.file.code();
    let file = file.filter(|it| source.has_lines() && !checks_itself(it))?;
    let file_of = |function| {
        let (path, _) = source.places(module.go_code(function)?.0).pop()?;
        Some(normalize(&path))
    };
    let go_root = file_of("runtime.main")
        .and_then(|path| Some(path.strip_suffix("runtime/proc.go")?.to_string()));
    let go_project = file_of("main.main").and_then(|path| go_project(&path));
    let mut files = Files {
        filter: SourceFilter {
            selection,
            go_root,
            go_project,
        },
        accepted: Vec::new(),
        indexes: BTreeMap::new(),
    };
    let mut sites = Vec::new();
    for function in file.functions().iter().filter(|it| !it.is_off_limits()) {
        let (addresses, start) = (&function.addresses, function.addresses.start);
        let starts = source.line_starts(addresses, &mut |path| files.index(path).is_some());
        let Some((mut starts, code)) = starts.zip(file.code_of(function)) else {
            continue;
        };
        let all = all_instructions(code);
        if all.iter().any(Instruction::is_invalid) {
            continue;
        }
        starts.extend(jump_targets(&all));
        starts.dyn_sort();
        let (segment, _) = file
            .loaded()
            .find(|(it, _)| start.wrapping_sub(it.p_vaddr) < it.p_filesz)?;
        let entries = all
            .iter()
            .filter(|it| it.mnemonic() != Mnemonic::Int3 && starts.binary_search(&it.ip()).is_ok());
        for at in entries.map(Instruction::ip) {
            let offset = u32::try_from(start + at - segment.p_vaddr + segment.p_offset).ok()?;
            for (path, line) in source.places(start + at) {
                sites.extend(files.index(&path).map(|index| LineSite {
                    offset,
                    first_byte: code[at as usize],
                    line: (index, line),
                }));
            }
        }
    }
    sites.dyn_sort_by_key(|it| it.offset);
    Some(LineSites {
        files: files.accepted,
        sites,
    })
}
