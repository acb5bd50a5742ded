//! A real process under `ptrace`. This module starts, stops and inspects it, and knows nothing of
//! the simulation.

mod address_space;
mod breakpoints;
mod code;
mod copy;
mod counters;
mod cpuid;
mod elf_image;
mod filter;
pub(crate) mod host_limits;
mod image;
mod inject;
mod inspect;
mod line_probes;
mod line_table;
mod loader;
mod memory;
mod outer_filter;
mod placement;
mod process;
mod running;
mod sanitizers;
pub(crate) mod sdk_environment;
pub(crate) mod sdk_library;
mod seams;
mod spin;
mod stack;
mod startup;
mod step_over;
mod thread;
mod tracer;
mod trap_signal;
mod vdso;
mod watchdog;

pub(crate) use address_space::Backing;
pub(crate) use breakpoints::{Breakpoints, Location};
pub use code::recorded_sources;
pub(crate) use code::{SiteKind, Use, interpreter_of};
pub(crate) use copy::{AnonymousFiles, NewIds, SavedProcess};
pub use cpuid::cpu_profile;
pub(crate) use cpuid::{Cpu, check_cpu_level, cpu_flags, cpuid};
pub(crate) use image::Selection;
pub(crate) use inspect::{Inspector, Watchpoint};
pub(crate) use loader::is_native_executable;
pub(crate) use memory::{Accesses, Buffers, Excerpts, Memory, Region};
pub(crate) use process::Tracee;
pub(crate) use running::{Instruction, Interposer, Trap};
pub use sanitizers::has_leak_sanitizer;
pub(crate) use stack::{Backtrace, Blocked, GoExit, GoLock, Sample, Unwinder, resolve};
pub(crate) use startup::Launch;
pub(crate) use thread::{CRASH_SIGNALS, TracedThread};
pub(crate) use tracer::{prepare_clone, prepare_template, prepare_thread, reclaim_core};
pub(crate) use watchdog::{LoopEvidence, Watchdog};

/// The lowest signal of which several instances can be pending.
pub(crate) const FIRST_REALTIME_SIGNAL: i32 = 32;
