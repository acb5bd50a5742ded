//! Describes the data that an instruction uses.

use iced_x86::{Instruction, Mnemonic, OpKind, Register};

/// The way in which an instruction uses memory.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Use {
    Load,
    Store,
    /// A load and a store of this many bytes, between which another CPU can intervene.
    Update(u8),
    Atomic,
}

/// The data of a site.
#[derive(Clone, Copy)]
pub(crate) enum Operand {
    None,
    /// The address `base + index * scale + offset`. `rip` stands for the instruction's own address.
    Memory {
        base: Register,
        index: Register,
        scale: u8,
        offset: i32,
        how: Use,
    },
    /// The first argument of a call. `callee` is the index of the function, unless it is imported.
    Argument {
        callee: Option<u32>,
    },
}

/// Returns whether an instruction uses memory outside its stack frame and its thread's variables.
pub(super) fn is_shared_access(it: &Instruction, has_frame_pointer: bool) -> bool {
    let base = it.memory_base();
    it.op_kinds().any(|kind| kind == OpKind::Memory)
        && !matches!(it.mnemonic(), Mnemonic::Lea | Mnemonic::Nop)
        && base != Register::RSP
        && !(base == Register::RBP && has_frame_pointer)
        && it.segment_prefix() != Register::FS
}

impl Use {
    pub(super) fn of(it: &Instruction) -> Use {
        use Mnemonic::*;
        match it.mnemonic() {
            mnemonic if mnemonic == Xchg || it.has_lock_prefix() => Use::Atomic,
            _ if it.op0_kind() != OpKind::Memory => Use::Load,
            Adc | Add | And | Dec | Inc | Neg | Not | Or | Sar | Sbb | Shl | Shr | Sub | Xor => {
                Use::Update(integer_size(it))
            }
            Bt | Call | Cmp | Div | Fild | Fld | Idiv | Imul | Jmp | Mul | Push | Test => Use::Load,
            _ => Use::Store,
        }
    }
}

fn integer_size(it: &Instruction) -> u8 {
    use iced_x86::MemorySize::*;
    match it.memory_size() {
        UInt64 | Int64 => 8,
        UInt32 | Int32 => 4,
        UInt16 | Int16 => 2,
        _ => 1,
    }
}

/// Returns the number of a 64-bit general register in machine code.
fn number_of(register: Register) -> Option<usize> {
    (register as usize)
        .checked_sub(Register::RAX as usize)
        .filter(|it| *it < 16)
}

impl Operand {
    pub(crate) fn of(it: &Instruction) -> Operand {
        let (base, index) = (it.memory_base(), it.memory_index());
        let origin = if base == Register::RIP { it.ip() } else { 0 };
        let offset = i32::try_from(it.memory_displacement64().wrapping_sub(origin) as i64);
        let is_plain = |it| matches!(it, Register::None | Register::RIP) || number_of(it).is_some();
        match offset {
            Ok(offset) if is_plain(base) && is_plain(index) => Operand::Memory {
                base,
                index,
                scale: it.memory_index_scale() as u8,
                offset,
                how: Use::of(it),
            },
            _ => Operand::None,
        }
    }

    /// Returns the memory that the instruction at `at` uses. `read` returns a general register.
    pub(crate) fn memory(self, at: u64, mut read: impl FnMut(usize) -> u64) -> Option<(u64, Use)> {
        let Operand::Memory {
            base,
            index,
            scale,
            offset,
            how,
        } = self
        else {
            return None;
        };
        let mut value = |register| match register {
            Register::RIP => at,
            other => number_of(other).map_or(0, &mut read),
        };
        let sum = value(base).wrapping_add(value(index).wrapping_mul(scale.into()));
        Some((sum.wrapping_add_signed(offset.into()), how))
    }
}
