//! Finds, in each loop, instructions that a jump to a counter can replace.

use super::{
    instructions::{decoder, is_indirect_jump},
    operand::is_shared_access,
};
use iced_x86::{Code, Instruction, Mnemonic, OpKind, Register};
use squall_collections::DynSort;
use std::ops::Range;

/// The length of a jump or a call with a 32-bit distance.
pub(crate) const JUMP_LEN: u64 = 5;

/// The nanoseconds that a call or a `pause` adds to the estimated cost of a pass, and the most
/// that a pass costs.
const CALL_NANOS: usize = 8;
const PASS_NANOS_MAX: usize = 100;

/// The most instructions on either side of a loop's closing edge that are considered.
const REACH: usize = 12;

/// Consecutive instructions that every pass of a loop executes, and that work at another address.
/// Only the first is the target of a branch or uses shared memory, and only the last branches.
pub(crate) struct Loop {
    pub(crate) address: u64,
    pub(crate) code: Vec<u8>,
    /// A low estimate of the time that one pass takes.
    pub(crate) nanos: u8,
    pub(crate) is_one_instruction: bool,
}

impl Loop {
    pub(crate) fn end(&self) -> u64 {
        self.address + self.code.len() as u64
    }

    /// Returns true if the code is one call, which keeps its return address.
    pub(crate) fn is_call(&self) -> bool {
        self.code[0] == 0xe8
    }

    /// Appends code for the address `at` that has the same effect, and then returns to the loop.
    /// Each instruction keeps its offset. Returns `None` if a distance is too long.
    pub(crate) fn relocate(&self, at: u64, out: &mut Vec<u8>) -> Option<()> {
        let (start, mut decoder) = (out.len(), decoder(&self.code));
        let distance = |to: u64, from: usize| {
            let distance = to.wrapping_sub(at.wrapping_add((from - start) as u64));
            i32::try_from(distance as i64).ok().map(i32::to_le_bytes)
        };
        let jump = |out: &mut Vec<u8>, opcode: &[u8], to| {
            out.extend(opcode);
            distance(to, out.len() + 4).map(|it| out.extend(it))
        };
        while decoder.can_decode() {
            let (it, position) = (decoder.decode(), out.len());
            let bytes = &self.code[it.ip() as usize..it.next_ip() as usize];
            let target = self.address.wrapping_add(it.near_branch64());
            match bytes {
                [0xe8 | 0xe9 | 0xeb, ..] => return jump(out, &[0xe9], target),
                [opcode @ 0x70..=0x7f, _] | [0x0f, opcode @ 0x80..=0x8f, ..] => {
                    jump(out, &[0x0f, 0x80 | opcode & 0xf], target)?
                }
                _ => out.extend(bytes),
            }
            if it.memory_base() == Register::RIP {
                let field = position + decoder.get_constant_offsets(&it).displacement_offset();
                let data = self.address.wrapping_add(it.memory_displacement64());
                let distance = distance(data, out.len())?;
                out[field..field + 4].copy_from_slice(&distance);
            }
        }
        jump(out, &[0xe9], self.end())
    }
}

fn is_branch(it: &Instruction) -> bool {
    it.op0_kind() == OpKind::NearBranch64
}

fn continues(it: &Instruction) -> bool {
    use Mnemonic::{Int3, Jmp, Ret, Ud2};
    !matches!(it.mnemonic(), Int3 | Jmp | Ret | Ud2)
}

/// Returns true for the common instructions that neither trap nor depend on their address.
fn is_ordinary(it: &Instruction) -> bool {
    use Mnemonic::*;
    const ALL: [Mnemonic; 29] = [
        Add, And, Cmp, Cmpxchg, Dec, Imul, Inc, Lea, Mov, Movaps, Movdqa, Movdqu, Movsx, Movsxd,
        Movups, Movzx, Nop, Or, Pause, Sar, Sete, Setne, Shl, Shr, Sub, Test, Xadd, Xchg, Xor,
    ];
    // The trap of a Rust panic replaces a 64-bit constant.
    ALL.contains(&it.mnemonic()) && it.code() != Code::Mov_r64_imm64
}

/// The control flow of one function.
struct Flow<'a> {
    all: &'a [Instruction],
    code: &'a [u8],
    has_frame_pointer: bool,
    /// The index of the instruction to which each one jumps.
    targets: Vec<Option<usize>>,
    is_target: Vec<bool>,
    /// True if any instruction may be the target of a `switch`.
    has_switch: bool,
}

impl Flow<'_> {
    /// Returns the edges that close a cycle, each as its source and its target.
    fn closing_edges(&self) -> Vec<(usize, usize)> {
        let jumps = self.targets.iter().enumerate();
        let jumps = jumps.filter_map(|(from, to)| Some((from, (*to)?)));
        let backward = Vec::from_iter(jumps.filter(|(from, to)| to <= from));
        if self.has_switch || backward.is_empty() {
            return backward;
        }
        // This counts the edges of each instruction that the search has followed, from 1.
        const DONE: u8 = 4;
        let (mut steps, mut path, mut found) = (vec![0; self.all.len()], vec![0], Vec::new());
        steps[0] = 1;
        while let Some(&from) = path.last() {
            steps[from] += 1;
            let next = match steps[from] {
                2 => self.following(from),
                3 => self.targets[from],
                _ => path.pop().and(None),
            };
            match next.map(|to| (to, steps[to])) {
                Some((to, 0)) => {
                    steps[to] = 1;
                    path.push(to);
                }
                Some((_, DONE)) | None => {}
                Some((to, _)) => found.push((from, to)),
            }
        }
        found
    }

    fn following(&self, index: usize) -> Option<usize> {
        let (it, next) = (&self.all[index], self.all.get(index + 1)?);
        (continues(it) && it.next_ip() == next.ip()).then_some(index + 1)
    }

    /// Returns the shortest group of movable instructions from `start` on that has room for a jump.
    fn group(&self, start: usize) -> Option<Range<usize>> {
        for index in start.. {
            let it = &self.all[index];
            let is_movable = match self.code[it.ip() as usize..] {
                [0xe8, ..] => index == start,
                [0x70..=0x7f | 0xe9 | 0xeb, ..] | [0x0f, 0x80..=0x8f, ..] => true,
                _ => is_ordinary(it),
            };
            let may_be_entered = || {
                self.has_switch
                    || self.is_target[index]
                    || is_shared_access(it, self.has_frame_pointer)
            };
            if !is_movable || index > start && may_be_entered() {
                break;
            }
            if it.next_ip() - self.all[start].ip() >= JUMP_LEN {
                return Some(start..index + 1);
            }
            self.following(index).filter(|_| !is_branch(it))?;
        }
        None
    }

    /// Returns the smallest group that runs whenever the edge from `from` to `to` does.
    fn best_group(&self, (from, to): (usize, usize)) -> Option<Range<usize>> {
        let before = std::iter::successors(Some(from), |&it| {
            let earlier = it.checked_sub(1).filter(|_| !self.is_target[it])?;
            self.following(earlier).and(Some(earlier))
        });
        let after = std::iter::successors(Some(to), |&it| {
            self.following(it).filter(|_| self.targets[it].is_none())
        });
        let starts = after.take(REACH).chain(before.take(REACH));
        starts
            .filter_map(|it| self.group(it))
            .min_by_key(Range::len)
    }

    fn cost(&self, (from, to): (usize, usize)) -> u8 {
        let last = (to..self.all.len()).find(|it| self.targets[*it].is_some_and(|at| at <= from));
        let body = &self.all[to.min(from)..=last.filter(|_| to > from).unwrap_or(from)];
        let is_slow = |it: &&Instruction| {
            matches!(it.mnemonic(), Mnemonic::Call | Mnemonic::Pause) || it.has_lock_prefix()
        };
        // A jump back to the end of a `switch` spans the other cases.
        let most = if self.has_switch { 1 } else { PASS_NANOS_MAX };
        let calls = body.iter().filter(is_slow).take(most).count();
        (1 + CALL_NANOS * calls).min(PASS_NANOS_MAX) as u8
    }
}

/// Returns the loops of the function at `address`. `all` has its instructions in ascending order.
pub(super) fn loops(
    (address, code): (u64, &[u8]),
    all: &[Instruction],
    has_frame_pointer: bool,
    is_go: bool,
) -> Vec<Loop> {
    let target = |it: &Instruction| {
        let jumps = is_branch(it) && it.mnemonic() != Mnemonic::Call;
        let offset = jumps.then(|| it.near_branch64())?;
        let index = all.binary_search_by_key(&offset, Instruction::ip).ok();
        // A Go function starts again after its stack has grown.
        index.filter(|index| !is_go || *index > 0)
    };
    let mut flow = Flow {
        all,
        code,
        has_frame_pointer,
        targets: all.iter().map(target).collect(),
        is_target: vec![false; all.len()],
        has_switch: all.iter().any(is_indirect_jump),
    };
    for index in flow.targets.iter().flatten() {
        flow.is_target[*index] = true;
    }
    let of_edge = |edge| {
        let group = flow.best_group(edge)?;
        let (start, end) = (all[group.start].ip(), all[group.end - 1].next_ip());
        Some(Loop {
            address: address + start,
            code: code[start as usize..end as usize].to_vec(),
            nanos: flow.cost(edge),
            is_one_instruction: group.len() == 1,
        })
    };
    let mut found = Vec::from_iter(flow.closing_edges().into_iter().filter_map(of_edge));
    found.dyn_sort_by_key(|it| (it.address, it.nanos));
    found.dedup_by(|next, kept| next.address < kept.end());
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn find(code: &[u8]) -> Vec<Loop> {
        loops((0x1000, code), &Vec::from_iter(decoder(code)), false, false)
    }

    #[test]
    fn a_short_loop_moves_with_its_branch() {
        // mov eax, [rdi]; test eax, eax; je start; ret
        let [only] = &find(&[0x8b, 0x07, 0x85, 0xc0, 0x74, 0xfa, 0xc3])[..] else {
            panic!("there is one loop");
        };
        let mut moved = Vec::new();
        only.relocate(0x2000, &mut moved).unwrap();
        let all = Vec::from_iter(decoder(&moved));
        let targets = [2, 3].map(|it| all[it].near_branch64().wrapping_add(0x2000));
        assert_eq!(
            (all[2].mnemonic(), targets),
            (Mnemonic::Je, [0x1000, 0x1006])
        );
    }

    #[test]
    fn a_moved_instruction_reads_the_same_variable() {
        // cmp dword [rip + 0x100], 0; je start; ret
        let (all, mut moved) = (find(&[0x83, 0x3d, 0, 1, 0, 0, 0, 0x74, 0xf7, 0xc3]), vec![]);
        all[0].relocate(0x800, &mut moved).unwrap();
        assert_eq!(
            decoder(&moved).decode().memory_displacement64() + 0x800,
            0x1107
        );
        assert_eq!(all[0].relocate(1 << 40, &mut moved), None);
    }

    #[test]
    fn no_group_covers_the_target_of_a_branch() {
        // jmp test; start: inc eax; test: cmp eax, esi; jne start; ret
        assert!(find(&[0xeb, 2, 0xff, 0xc0, 0x39, 0xf0, 0x75, 0xfa, 0xc3]).is_empty());
    }
}
