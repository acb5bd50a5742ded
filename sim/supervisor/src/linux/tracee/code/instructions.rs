//! Separates the instructions of a function from the data between them.

use iced_x86::{Decoder, DecoderOptions, Instruction, Mnemonic, OpKind};
use squall_collections::DynSort;

pub(super) fn decoder(code: &[u8]) -> Decoder<'_> {
    Decoder::new(64, code, DecoderOptions::NONE)
}

/// Builds the decoder's tables, which all threads share.
pub(crate) fn prepare_decoder() {
    _ = decoder(&[]);
}

pub(super) fn is_indirect_jump(it: &Instruction) -> bool {
    it.mnemonic() == Mnemonic::Jmp && it.op0_kind() != OpKind::NearBranch64
}

/// Returns the instructions of a function, in any order. Their addresses count from its start.
pub(super) fn instructions(function: &[u8]) -> Vec<Instruction> {
    let reached = reachable(function);
    if !reached.iter().any(is_indirect_jump) {
        return reached;
    }
    // The targets of a `switch` are unknown.
    with_unreached(function, reached)
}

/// Like [`instructions`], but in ascending order, and with the handlers of exceptions.
pub(super) fn all_instructions(function: &[u8]) -> Vec<Instruction> {
    let mut all = with_unreached(function, reachable(function));
    all.dyn_sort_by_key(Instruction::ip);
    all
}

/// Decodes all bytes of a function, or returns only `reached` if some look like data.
fn with_unreached(function: &[u8], reached: Vec<Instruction>) -> Vec<Instruction> {
    let all = Vec::from_iter(decoder(function));
    let is_listed = |it: &Instruction| all.binary_search_by_key(&it.ip(), Instruction::ip).is_ok();
    let is_code = !all.iter().any(Instruction::is_invalid) && reached.iter().all(is_listed);
    if is_code { all } else { reached }
}

/// Returns the instructions to which direct branches lead from the start of a function.
fn reachable(function: &[u8]) -> Vec<Instruction> {
    use Mnemonic::{INVALID, Jmp, Ret, Ud2};
    let (mut decoder, mut is_seen) = (decoder(function), vec![false; function.len()]);
    let (mut pending, mut reached) = (vec![0_u64], Vec::new());
    while let Some(address) = pending.pop() {
        let position = address as usize;
        if is_seen.get(position) != Some(&false) || decoder.set_position(position).is_err() {
            continue;
        }
        is_seen[position] = true;
        decoder.set_ip(address);
        let instruction = decoder.decode();
        if instruction.op0_kind() == OpKind::NearBranch64 {
            pending.push(instruction.near_branch64());
        }
        if !matches!(instruction.mnemonic(), INVALID | Jmp | Ret | Ud2) {
            pending.push(instruction.next_ip());
        }
        reached.push(instruction);
    }
    reached
}
