//! Builds the stack with which a program starts. Nothing on it depends on the host.

use super::elf_file::ElfFile;
use crate::linux::{
    credentials::Credentials,
    sys::pages::{CODE_ADDRESS, PAGE},
    tracee::{address_space::USABLE, cpuid::PORTABLE_FEATURES},
};
use std::ffi::CString;

/// Enough for a signal frame with the largest register state, that of AMX.
const SIGNAL_STACK_MIN: u64 = 12 << 10;

/// The bytes below the strings that are mapped from the start.
const INITIAL_SIZE: u64 = 128 << 10;

const AT_RSEQ_FEATURE_SIZE: u64 = 27;
const AT_RSEQ_ALIGN: u64 = 28;

/// The values that a program receives on its stack.
pub(crate) struct Arguments<'a> {
    /// The path by which the program or its script was executed, as the program sees it.
    pub(crate) path: &'a str,
    pub(crate) args: &'a [CString],
    pub(crate) env: &'a [CString],
    pub(crate) random: [u8; 16],
    pub(crate) credentials: &'a Credentials,
}

pub(super) struct Stack {
    /// The stack pointer.
    pub(super) pointer: u64,
    /// The contents, from the highest part to the lowest.
    parts: Vec<Vec<u8>>,
    /// The start and end of the arguments' strings, and then those of the environment's.
    pub(super) strings: [u64; 4],
    /// The address and size of the auxiliary vector.
    pub(super) auxiliary_vector: (u64, u64),
}

impl Stack {
    /// `biases` are the distances by which `executable` and its dynamic loader were relocated.
    pub(super) fn new(arguments: &Arguments, executable: &ElfFile, biases: [u64; 2]) -> Stack {
        let mut stack = Stack {
            pointer: USABLE.end,
            parts: Vec::new(),
            strings: [0; 4],
            auxiliary_vector: (0, 0),
        };
        stack.push_words(&[0]);
        let name = stack.push(&[arguments.path.as_bytes(), b"\0"].concat());
        let (env, env_start) = (stack.push_strings(arguments.env), stack.pointer);
        let args = stack.push_strings(arguments.args);
        stack.strings = [stack.pointer, env_start, env_start, name];
        stack.align_for(0);
        let data = [name, stack.push(b"x86_64\0"), stack.push(&arguments.random)];
        let vector = auxiliary_vector(executable, biases, data, arguments.credentials);
        let lists = [vec![arguments.args.len() as u64], args, env].concat();
        stack.align_for(vector.len() + lists.len());
        stack.auxiliary_vector = (stack.push_words(&vector), 8 * vector.len() as u64);
        stack.push_words(&lists);
        stack
    }

    fn push(&mut self, bytes: &[u8]) -> u64 {
        self.parts.push(bytes.to_vec());
        self.pointer -= bytes.len() as u64;
        self.pointer
    }

    fn push_words(&mut self, words: &[u64]) -> u64 {
        self.push(&Vec::from_iter(
            words.iter().flat_map(|it| it.to_le_bytes()),
        ))
    }

    /// Returns the addresses of the strings, followed by a null pointer.
    fn push_strings(&mut self, strings: &[CString]) -> Vec<u64> {
        let mut addresses = vec![0];
        addresses.extend(
            strings
                .iter()
                .rev()
                .map(|it| self.push(it.as_bytes_with_nul())),
        );
        addresses.reverse();
        addresses
    }

    /// Pads the stack so that it is aligned to 16 bytes after `words` more words.
    fn align_for(&mut self, words: usize) {
        self.push(&[0; 16][..(self.pointer as usize - 8 * words) % 16]);
    }

    /// Returns the start of the stack's mapping.
    pub(super) fn lowest_page(&self) -> u64 {
        self.pointer.min(self.strings[0] - INITIAL_SIZE) & !(PAGE - 1)
    }

    /// Returns the contents from the stack pointer on.
    pub(super) fn bytes(&self) -> Vec<u8> {
        self.parts.iter().rev().flatten().copied().collect()
    }
}

fn auxiliary_vector(
    executable: &ElfFile,
    [bias, interpreter_bias]: [u64; 2],
    [name, platform, random]: [u64; 3],
    Credentials { user, group, .. }: &Credentials,
) -> Vec<u64> {
    let header = &executable.header;
    let is_secure = user.real != user.effective || group.real != group.effective;
    let entries = [
        [libc::AT_SYSINFO_EHDR, CODE_ADDRESS],
        [libc::AT_MINSIGSTKSZ, SIGNAL_STACK_MIN],
        [libc::AT_HWCAP, PORTABLE_FEATURES[1].into()],
        [libc::AT_PAGESZ, PAGE],
        [libc::AT_CLKTCK, 100],
        [
            libc::AT_PHDR,
            executable.headers_address().wrapping_add(bias),
        ],
        [libc::AT_PHENT, header.e_phentsize.into()],
        [libc::AT_PHNUM, header.e_phnum.into()],
        [libc::AT_BASE, interpreter_bias],
        [libc::AT_FLAGS, 0],
        [libc::AT_ENTRY, header.e_entry.wrapping_add(bias)],
        [libc::AT_UID, user.real.into()],
        [libc::AT_EUID, user.effective.into()],
        [libc::AT_GID, group.real.into()],
        [libc::AT_EGID, group.effective.into()],
        [libc::AT_SECURE, is_secure.into()],
        [libc::AT_RANDOM, random],
        [libc::AT_HWCAP2, 0],
        [libc::AT_EXECFN, name],
        [libc::AT_PLATFORM, platform],
        [AT_RSEQ_FEATURE_SIZE, 28],
        [AT_RSEQ_ALIGN, 32],
        [libc::AT_NULL, 0],
    ];
    entries.concat()
}
