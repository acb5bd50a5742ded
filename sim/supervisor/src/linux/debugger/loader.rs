//! Reads what the kernel and the dynamic loader have recorded in a process's memory.

use crate::linux::{abi::Ptr, tracee::Inspector};
use elf::{
    abi::{DT_DEBUG, PT_DYNAMIC, PT_PHDR, PT_TLS},
    endian::LittleEndian,
    file::Class,
    segment::{ProgramHeader, SegmentTable},
};

/// The most entries that are read from a list, which a faulty program may have damaged.
const ENTRIES_MAX: usize = 4096;

fn word(thread: Inspector, address: u64) -> Option<u64> {
    thread.memory().get(Ptr::new(address)).ok()
}

/// Returns the keys and values at `address`, up to the key 0.
fn pairs(thread: Inspector, address: u64) -> impl Iterator<Item = [u64; 2]> {
    let all = (0..ENTRIES_MAX).map(move |index| Ptr::<[u64; 2]>::new(address).element(index));
    all.map_while(move |at| thread.memory().get(at).ok().filter(|pair| pair[0] != 0))
}

fn segment(thread: Inspector, headers: u64, count: u16, kind: u32) -> Option<ProgramHeader> {
    let len = usize::from(count) * size_of::<libc::Elf64_Phdr>();
    let bytes = thread.memory().read(headers, len).ok()?;
    SegmentTable::new(LittleEndian, Class::ELF64, &bytes)
        .iter()
        .find(|it| it.p_type == kind)
}

/// The address and the XML element of each library that gdb knows.
pub(super) type Libraries = Vec<(u64, String)>;

/// An entry of the loader's list of files.
struct LinkMap {
    address: u64,
    bias: u64,
    dynamic: u64,
    next: u64,
}

impl LinkMap {
    fn read(thread: Inspector, address: u64) -> Option<LinkMap> {
        let field = |index: u64| word(thread, address.wrapping_add(8 * index));
        Some(LinkMap {
            address,
            bias: field(0)?,
            dynamic: field(2)?,
            next: field(3)?,
        })
    }

    /// Returns the segment of a library's thread-local variables. Its ELF header is at `bias`.
    fn tls_segment(&self, thread: Inspector) -> Option<ProgramHeader> {
        let field = |offset: usize| word(thread, self.bias.wrapping_add(offset as u64));
        let headers = field(std::mem::offset_of!(libc::Elf64_Ehdr, e_phoff))?;
        let count = field(std::mem::offset_of!(libc::Elf64_Ehdr, e_phnum))?;
        segment(
            thread,
            self.bias.wrapping_add(headers),
            count as u16,
            PT_TLS,
        )
    }
}

#[derive(Clone, Default)]
pub(super) struct AuxiliaryVector(Vec<[u64; 2]>);

impl AuxiliaryVector {
    /// Reads the vector from the stack of a thread that is at its program's first instruction.
    pub(super) fn read(thread: Inspector) -> Option<AuxiliaryVector> {
        let stack = thread.registers().ok()?.rsp;
        let mut variable = stack + 8 * (word(thread, stack)? + 2);
        while word(thread, variable)? != 0 {
            variable += 8;
        }
        // gdb would look for the vDSO in the host's `/proc`.
        let entries = pairs(thread, variable + 8).filter(|it| it[0] != libc::AT_SYSINFO_EHDR);
        Some(AuxiliaryVector(
            entries.chain([[libc::AT_NULL, 0]]).collect(),
        ))
    }

    pub(super) fn bytes(&self) -> Vec<u8> {
        self.0
            .iter()
            .flatten()
            .flat_map(|word| word.to_le_bytes())
            .collect()
    }

    fn get(&self, key: u64) -> Option<u64> {
        self.0
            .iter()
            .find(|pair| pair[0] == key)
            .map(|pair| pair[1])
    }

    /// Returns the address of the dynamic loader, unless the executable is static.
    pub(super) fn loader(&self) -> Option<u64> {
        self.get(libc::AT_BASE).filter(|base| *base != 0)
    }

    fn segment(&self, thread: Inspector, kind: u32) -> Option<ProgramHeader> {
        segment(
            thread,
            self.get(libc::AT_PHDR)?,
            self.get(libc::AT_PHNUM)? as u16,
            kind,
        )
    }

    /// Returns the address of the loader's `r_debug`, which is 0 at first.
    fn rendezvous(&self, thread: Inspector) -> Option<u64> {
        let bias = self
            .get(libc::AT_PHDR)?
            .wrapping_sub(self.segment(thread, PT_PHDR)?.p_vaddr);
        let dynamic = bias.wrapping_add(self.segment(thread, PT_DYNAMIC)?.p_vaddr);
        pairs(thread, dynamic)
            .find(|it| it[0] == DT_DEBUG as u64)
            .map(|it| it[1])
    }

    /// Returns whether the loader has yet to publish its list. Until then, gdb would assume that the
    /// program uses the host's loader.
    pub(super) fn is_loader_starting(&self, thread: Inspector) -> bool {
        self.loader().is_some() && self.rendezvous(thread) == Some(0)
    }

    /// Returns the loaded files, starting with the executable.
    fn files(&self, thread: Inspector) -> Vec<LinkMap> {
        let head = self
            .rendezvous(thread)
            .and_then(|it| word(thread, it.wrapping_add(8)));
        let first = head.and_then(|address| LinkMap::read(thread, address));
        std::iter::successors(first, |it| LinkMap::read(thread, it.next))
            .take(ENTRIES_MAX)
            .collect()
    }

    /// Lists the shared libraries in gdb's XML format, with their paths on the host.
    /// They are added to `listed`, whose earlier entries are listed too.
    pub(super) fn library_list(&self, thread: Inspector, listed: &mut Libraries) -> String {
        let files = self.files(thread);
        let main = files.first().map_or(String::new(), |it| {
            format!(r#" main-lm="{:#x}""#, it.address)
        });
        let describe = |LinkMap {
                            address,
                            bias,
                            dynamic,
                            ..
                        }: &LinkMap| {
            let name = thread.file_at(*dynamic)?.to_str()?.replace('&', "&amp;");
            let name = name.replace('<', "&lt;").replace('"', "&quot;");
            let addresses = format!(r#"lm="{address:#x}" l_addr="{bias:#x}" l_ld="{dynamic:#x}""#);
            Some((
                *bias,
                format!(r#"<library name="{name}" {addresses} lmid="0x0"/>"#),
            ))
        };
        let loaded = Vec::from_iter(files.iter().skip(1).filter_map(describe));
        listed.retain(|old| loaded.iter().all(|new| new.0 != old.0));
        listed.splice(..0, loaded);
        let libraries = String::from_iter(listed.iter().map(|it| it.1.as_str()));
        format!(r#"<library-list-svr4 version="1.0"{main}>{libraries}</library-list-svr4>"#)
    }

    /// Returns the address of the thread's own variables of the file whose entry is at `link_map`.
    pub(super) fn thread_storage(&self, thread: Inspector, link_map: u64) -> Option<u64> {
        let (files, pointer) = (self.files(thread), thread.registers().ok()?.fs_base);
        let own = self.segment(thread, PT_TLS);
        let index = files.iter().position(|it| it.address == link_map);
        if link_map == 0 || index == Some(0) {
            // The ABI puts the executable's block just below the thread pointer.
            let own = own?;
            let end = (own.p_vaddr + own.p_memsz).next_multiple_of(own.p_align.max(1));
            return pointer.checked_sub(end - own.p_vaddr);
        }
        // The loader numbers the files that have such variables from 1.
        let libraries = files[1..=index?]
            .iter()
            .filter_map(|it| it.tls_segment(thread));
        let module = own
            .into_iter()
            .chain(libraries)
            .filter(|it| it.p_memsz > 0)
            .count() as u64;
        let loader = squall_image::path_in_node(&thread.file_at(self.loader()?)?);
        let entry_size = if loader.to_str()?.contains("musl") {
            8
        } else {
            16
        };
        let table = word(thread, pointer.wrapping_add(8))?;
        word(thread, table.wrapping_add(entry_size * module))
            .filter(|it| ![0, u64::MAX].contains(it))
    }
}
