//! Replaces the memory of a process that has executed the stub with that of a program.

use super::{
    elf_file::{ElfFile, pages_of},
    stack::{Arguments, Stack},
};
use crate::linux::{
    end::End,
    sys::{
        faulting::ARCH_SET_CPUID,
        pages::{CODE_ADDRESS, DATA_ADDRESS, PAGE},
        spawn::{EXECUTABLE_FD, INTERPRETER_FD, PAGES_FD},
    },
    tracee::{
        address_space::{Backing, USABLE},
        inject::try_call,
        process::Tracee,
        thread::TracedThread,
    },
};
use elf::segment::ProgramHeader;
use libc::{MAP_ANONYMOUS, MAP_PRIVATE, MAP_SHARED, PROT_EXEC, PROT_READ, PROT_WRITE};
use nix::errno::Errno;
use std::ops::Range;
use syscalls::Sysno;

/// The address of a position-independent executable that has a dynamic loader.
const EXECUTABLE_ADDRESS: u64 = 0x5555_5555_4000;

/// The sizes in pages of the mappings for Linux's own vDSO. Inaccessible mappings take their place,
/// so that all later addresses are those of a native run.
const KERNEL_MAPPINGS: [u64; 3] = [4, 2, 2];

fn invalid() -> End {
    End::Unsupported("it is not a valid program".to_string())
}

fn relocate(range: Range<u64>, bias: u64) -> Range<u64> {
    range.start.wrapping_add(bias)..range.end.wrapping_add(bias)
}

fn protection(segment: &ProgramHeader) -> i32 {
    let bit = |flag: u32, bit| i32::from(segment.p_flags & flag != 0) * bit;
    bit(libc::PF_R, PROT_READ) | bit(libc::PF_W, PROT_WRITE) | bit(libc::PF_X, PROT_EXEC)
}

pub(crate) struct Loader<'a> {
    pub(crate) tracee: &'a Tracee,
    /// The main thread, which is stopped at the stub's entry point.
    pub(crate) main: &'a mut TracedThread,
    /// False if none of the program's code will run, so that it needs no traps.
    pub(crate) will_run: bool,
}

impl Loader<'_> {
    /// Loads a program, and leaves the main thread at its first instruction.
    pub(crate) fn load(
        mut self,
        executable: &ElfFile,
        interpreter: Option<&ElfFile>,
        arguments: &Arguments,
    ) -> Result<(), End> {
        self.replace_stub()?;
        let address = interpreter.map(|_| EXECUTABLE_ADDRESS);
        let bias = self.map_file(executable, EXECUTABLE_FD, address, executable.alignment())?;
        let interpreter_bias = interpreter.map(|it| self.map_file(it, INTERPRETER_FD, None, PAGE));
        let interpreter_bias = interpreter_bias.transpose()?;
        self.reserve_kernel_mappings()?;
        let stack = Stack::new(arguments, executable, [bias, interpreter_bias.unwrap_or(0)]);
        self.map_stack(&stack, executable.has_executable_stack())?;
        let code = relocate(executable.span(), bias);
        // A static position-independent executable is among the mappings, where a heap cannot grow.
        let heap = if executable.is_relocatable() && interpreter.is_none() {
            EXECUTABLE_ADDRESS + PAGE
        } else {
            code.end
        };
        self.register_layout(code, heap, &stack)?;
        let main = self.main;
        main.execute(libc::SYS_close_range, [0, u32::MAX.into(), 0, 0, 0, 0])?;
        // This makes `cpuid` fault where the CPU allows it.
        try_call(main.tid, Sysno::arch_prctl, &[ARCH_SET_CPUID, 0])?;
        let (first, bias) = interpreter
            .zip(interpreter_bias)
            .unwrap_or((executable, bias));
        (main.regs.rip, main.regs.rsp) = (first.header.e_entry.wrapping_add(bias), stack.pointer);
        main.finish_call(0)
    }

    /// Maps `pages`, unless there are none. `source` is a descriptor and an offset.
    fn map(
        &mut self,
        pages: Range<u64>,
        access: i32,
        flags: i32,
        source: Option<(i32, u64)>,
    ) -> Result<(), End> {
        if pages.is_empty() {
            return Ok(());
        }
        let flags = flags | libc::MAP_FIXED | source.map_or(MAP_ANONYMOUS, |_| 0);
        let ((fd, offset), len) = (source.unwrap_or_default(), pages.end - pages.start);
        let args = [
            pages.start,
            len,
            access as u64,
            flags as u64,
            fd as u64,
            offset,
        ];
        let errno = match self.tracee.map_fixed(self.main, args)? {
            0.. => return Ok(()),
            result => Errno::from_raw(-result as i32),
        };
        let advice = match errno {
            Errno::ENOMEM => "check the free memory",
            Errno::EACCES | Errno::EPERM if fd == PAGES_FD => {
                "allow executable mappings of memfd files in the SELinux or AppArmor policy"
            }
            Errno::EACCES | Errno::EPERM => "check that its file system is not mounted `noexec`",
            _ => return Err(invalid()),
        };
        Err(End::Unsupported(format!(
            "cannot map its memory ({}): {advice}",
            errno.desc()
        )))
    }

    /// Removes everything that the kernel has mapped, and maps the shared pages.
    fn replace_stub(&mut self) -> Result<(), End> {
        for (start, end) in [(0, CODE_ADDRESS), (DATA_ADDRESS, USABLE.end)] {
            if self.tracee.unmap(self.main, start, end - start)? != 0 {
                let reason = "cannot unmap the kernel's vDSO: use a kernel without CONFIG_MSEAL_SYSTEM_MAPPINGS";
                return Err(End::Unsupported(reason.to_string()));
            }
        }
        for (start, access) in [(CODE_ADDRESS, PROT_EXEC), (DATA_ADDRESS, PROT_WRITE)] {
            let source = Some((PAGES_FD, start - CODE_ADDRESS));
            self.map(start..start + PAGE, PROT_READ | access, MAP_SHARED, source)?;
        }
        Ok(())
    }

    fn find(&self, len: u64, backing: Backing) -> Result<u64, End> {
        self.tracee
            .with_space(|it| it.find(len, backing))?
            .ok_or_else(invalid)
    }

    /// Maps the segments of a file, and returns the distance by which they were relocated. A
    /// relocatable file goes to `address`, or else among the other mappings.
    fn map_file(
        &mut self,
        elf: &ElfFile,
        fd: i32,
        address: Option<u64>,
        alignment: u64,
    ) -> Result<u64, End> {
        let span = elf.span();
        let start = match address {
            _ if !elf.is_relocatable() => span.start,
            Some(address) => address & !(alignment - 1),
            None => self.find(span.end - span.start, Backing::HostFile(0))? & !(alignment - 1),
        };
        let bias = start.wrapping_sub(span.start);
        if !self
            .tracee
            .with_space(|it| it.is_free(&relocate(span, bias)))?
        {
            return Err(invalid());
        }
        for segment in elf.loads() {
            self.map_segment(elf, fd, segment, bias)?;
        }
        Ok(bias)
    }

    fn map_segment(
        &mut self,
        elf: &ElfFile,
        fd: i32,
        segment: &ProgramHeader,
        bias: u64,
    ) -> Result<(), End> {
        let (access, offset) = (protection(segment), segment.p_offset & !(PAGE - 1));
        let [stored, all] =
            [segment.p_filesz, segment.p_memsz].map(|len| relocate(pages_of(segment, len), bias));
        self.map(stored.clone(), access, MAP_PRIVATE, Some((fd, offset)))?;
        if self.will_run && access & PROT_EXEC != 0 {
            let (start, len) = (stored.start, stored.end - stored.start);
            self.main.trap_random(&elf.file, offset, start, len)?;
            self.main.trap_panics(&elf.file, offset, start, len)?;
            let (file, mut probes) = ((&*elf.file, fd == EXECUTABLE_FD), self.tracee.line_probes());
            probes.add(self.main, file, offset, stored.clone(), &|_| false)?;
        }
        if segment.p_memsz > segment.p_filesz && access & PROT_WRITE != 0 {
            let end = (segment.p_vaddr + segment.p_filesz).wrapping_add(bias);
            let zeros = vec![0; stored.end.saturating_sub(end) as usize];
            self.tracee
                .memory
                .write(end, &zeros)
                .map_err(|_| invalid())?;
        }
        self.map(
            stored.end..all.end,
            access | PROT_READ | PROT_WRITE,
            MAP_PRIVATE,
            None,
        )
    }

    fn reserve_kernel_mappings(&mut self) -> Result<(), End> {
        let sizes = KERNEL_MAPPINGS.map(|pages| pages * PAGE);
        let mut start = self.find(sizes.iter().sum(), Backing::Shared)?;
        for size in sizes {
            // Anonymous memory would merge with its neighbours.
            self.map(
                start..start + size,
                libc::PROT_NONE,
                MAP_SHARED,
                Some((PAGES_FD, 0)),
            )?;
            start += size;
        }
        Ok(())
    }

    fn map_stack(&mut self, stack: &Stack, is_executable: bool) -> Result<(), End> {
        let access = PROT_READ | PROT_WRITE | if is_executable { PROT_EXEC } else { 0 };
        self.map(
            stack.lowest_page()..USABLE.end,
            access,
            MAP_PRIVATE | libc::MAP_GROWSDOWN,
            None,
        )?;
        let written = self.tracee.memory.write(stack.pointer, &stack.bytes());
        written.map_err(End::failed("write a program's arguments"))
    }

    /// Passes the addresses to the kernel, which needs them for `brk` and the files in `/proc/PID`.
    fn register_layout(&self, code: Range<u64>, heap: u64, stack: &Stack) -> Result<(), End> {
        // Changing `/proc/PID/exe` as well would require a capability.
        const SAME_EXECUTABLE: u64 = (u32::MAX as u64) << 32;
        let (vector, vector_size) = stack.auxiliary_vector;
        // The fields of `prctl_mm_map`. The data segment and the heap are empty.
        let fields = [code.start, code.end, heap, heap, heap, heap, stack.pointer].into_iter();
        let fields = fields
            .chain(stack.strings)
            .chain([vector, vector_size | SAME_EXECUTABLE]);
        let bytes = Vec::from_iter(fields.flat_map(u64::to_le_bytes));
        let result = self.tracee.pages.lend(&bytes, |map| {
            let args = [
                libc::PR_SET_MM as u64,
                libc::PR_SET_MM_MAP as u64,
                map,
                bytes.len() as u64,
            ];
            try_call(self.main.tid, Sysno::prctl, &args)
        });
        match result.map_err(End::failed("pass addresses to the kernel"))?? {
            0 => Ok(()),
            result => Err(End::Unsupported(format!(
                "cannot set the address of its heap ({}): use a kernel with \
                 CONFIG_CHECKPOINT_RESTORE, and allow `prctl(PR_SET_MM)`",
                Errno::from_raw(-result as i32).desc()
            ))),
        }
    }
}
