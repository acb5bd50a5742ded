//! Finds and replaces instructions in the machine code of ELF files.

mod functions;
mod instructions;
mod random;
mod sites;

pub(super) use instructions::prepare_decoder;
pub(crate) use random::RandomInstruction;
