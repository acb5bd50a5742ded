//! Computes a caller's registers from DWARF's call frame information.

use super::debug_files::{Bytes, ElfFile};
use addr2line::gimli::{
    BaseAddresses, CfaRule, DebugFrame, EhFrame, EhFrameHdr, Evaluation, EvaluationResult,
    FrameDescriptionEntry, LittleEndian, Register, RegisterRule, SectionId, UnwindContext,
    UnwindExpression, UnwindSection, Value,
};

/// The most operations that one expression may execute.
const OPERATIONS_MAX: u32 = 200;

/// A function that reads a word of a process's memory.
pub(crate) type ReadWord<'a> = &'a dyn Fn(u64) -> Option<u64>;

/// The general registers and the instruction pointer, by their DWARF numbers.
#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) struct Registers(pub(crate) [u64; 17]);

impl Registers {
    pub(crate) const BP: usize = 6;
    pub(crate) const SP: usize = 7;
    pub(crate) const IP: usize = 16;

    fn get(&self, register: Register) -> Option<u64> {
        self.0.get(usize::from(register.0)).copied()
    }

    /// Returns from a function that uses `size` bytes of stack, and has saved the frame pointer at
    /// the top of any that it uses.
    pub(crate) fn pop(mut self, size: u64, read: ReadWord<'_>) -> Option<Registers> {
        let top = self.0[Self::SP].checked_add(size)?;
        if size >= 8 {
            self.0[Self::BP] = read(top - 8)?;
        }
        (self.0[Self::IP], self.0[Self::SP]) = (read(top)?, top.checked_add(8)?);
        Some(self)
    }

    pub(crate) fn follow_frame_pointer(mut self, read: ReadWord<'_>) -> Option<Registers> {
        self.0[Self::SP] = self.0[Self::BP];
        self.pop(8, read)
    }
}

/// A frame whose caller is wanted.
pub(crate) struct Callee<'a> {
    /// The address of its instruction in the file.
    pub(crate) address: u64,
    pub(crate) registers: Registers,
    pub(crate) read: ReadWord<'a>,
}

type EhEntry<'f> = (
    EhFrame<Bytes<'f>>,
    BaseAddresses,
    FrameDescriptionEntry<Bytes<'f>>,
);

/// Finds the entry of `.eh_frame` that describes the function at `address`.
fn eh_entry(file: &ElfFile, address: u64) -> Option<EhEntry<'_>> {
    let file = file.code()?;
    let (start, bytes) = file.section(".eh_frame")?;
    let (index_start, index) = file.section(".eh_frame_hdr").unwrap_or_default();
    let bases = BaseAddresses::default()
        .set_eh_frame(start)
        .set_eh_frame_hdr(index_start);
    let section = EhFrame::new(bytes, LittleEndian);
    let index = EhFrameHdr::new(index, LittleEndian).parse(&bases, 8).ok();
    let entry = match index.as_ref().and_then(|it| it.table()) {
        Some(it) => it.fde_for_address(&section, &bases, address, EhFrame::cie_from_offset),
        None => section.fde_for_address(&bases, address, EhFrame::cie_from_offset),
    };
    Some((section, bases, entry.ok()?))
}

/// Returns the start of the function at `address`, and the address of its table of landing pads.
pub(super) fn exception_table(file: &ElfFile, address: u64) -> Option<(u64, u64)> {
    let (_, _, entry) = eh_entry(file, address)?;
    Some((entry.initial_address(), entry.lsda()?.direct().ok()?))
}

impl Callee<'_> {
    pub(super) fn by_eh_frame(&self, file: &ElfFile) -> Option<Registers> {
        let (section, bases, entry) = eh_entry(file, self.address)?;
        self.apply(&section, &bases, &entry)
    }

    pub(super) fn by_debug_frame(&self, file: &ElfFile) -> Option<Registers> {
        let section = DebugFrame::new(file.debug_section(SectionId::DebugFrame)?, LittleEndian);
        let bases = BaseAddresses::default();
        let entry = section.fde_for_address(&bases, self.address, DebugFrame::cie_from_offset);
        self.apply(&section, &bases, &entry.ok()?)
    }

    /// Returns the caller's registers. Unknown ones are 0, as is the outermost return address.
    fn apply<'b>(
        &self,
        section: &impl UnwindSection<Bytes<'b>>,
        bases: &BaseAddresses,
        entry: &FrameDescriptionEntry<Bytes<'b>>,
    ) -> Option<Registers> {
        let mut context = UnwindContext::new();
        let row = entry
            .unwind_info_for_address(section, bases, &mut context, self.address)
            .ok()?;
        let evaluate = |expression: &UnwindExpression<usize>, initial| {
            let expression = expression.get(section).ok()?;
            self.evaluate(expression.evaluation(entry.cie().encoding()), initial)
        };
        let frame = match row.cfa() {
            CfaRule::RegisterAndOffset { register, offset } => {
                self.registers.get(*register)?.wrapping_add_signed(*offset)
            }
            CfaRule::Expression(expression) => evaluate(expression, 0)?,
        };
        let mut caller = self.registers;
        (caller.0[Registers::SP], caller.0[Registers::IP]) = (frame, 0);
        for (register, rule) in row.registers() {
            let value = match rule {
                RegisterRule::SameValue => continue,
                RegisterRule::Offset(offset) => (self.read)(frame.wrapping_add_signed(*offset)),
                RegisterRule::ValOffset(offset) => Some(frame.wrapping_add_signed(*offset)),
                RegisterRule::Register(other) => self.registers.get(*other),
                RegisterRule::Expression(it) => evaluate(it, frame).and_then(self.read),
                RegisterRule::ValExpression(it) => evaluate(it, frame),
                _ => None,
            };
            if let Some(slot) = caller.0.get_mut(usize::from(register.0)) {
                *slot = value.unwrap_or(0);
            }
        }
        Some(caller)
    }

    fn evaluate(&self, mut evaluation: Evaluation<Bytes<'_>>, initial: u64) -> Option<u64> {
        evaluation.set_initial_value(initial);
        evaluation.set_max_iterations(OPERATIONS_MAX);
        let mut state = evaluation.evaluate();
        loop {
            state = match state.ok()? {
                EvaluationResult::Complete => return evaluation.value_result()?.to_u64(!0).ok(),
                EvaluationResult::RequiresMemory {
                    address, size: 8, ..
                } => evaluation.resume_with_memory(Value::Generic((self.read)(address)?)),
                EvaluationResult::RequiresRegister { register, .. } => {
                    evaluation.resume_with_register(Value::Generic(self.registers.get(register)?))
                }
                _ => return None,
            };
        }
    }
}
