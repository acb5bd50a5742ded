//! Reads the machine code, the symbols and the debug information of ELF files.

mod cache;
mod debug_files;
mod frame_rules;
mod functions;
mod go_table;
mod instructions;
mod labels;
mod landing_pads;
mod line_sites;
mod loops;
mod module;
mod names;
mod operand;
mod panics;
mod random;
mod sites;
mod source;
mod source_filter;
mod stall_sites;
mod symbols;

pub(super) use cache::FileCache;
pub(super) use frame_rules::{Callee, Registers};
pub(super) use instructions::prepare_decoder;
pub(super) use labels::Labels;
pub(super) use line_sites::LineSites;
pub(super) use loops::{JUMP_LEN, Loop};
pub(super) use module::Module;
pub(crate) use names::interpreter_of;
pub(super) use names::{Origin, is_runtime_file, is_virtual_machine_file};
pub(crate) use operand::{Operand, Use};
pub(crate) use random::RandomInstruction;
pub(super) use source::{SourceLine, SourceMap, Sources};
pub(crate) use stall_sites::SiteKind;
pub(super) use stall_sites::{Site, SiteTable};
pub(super) use symbols::Function;
