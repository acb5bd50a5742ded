//! Commands that are printed for a project.

pub use crate::program::{UNPACKED_PROGRAMS, set_printed_program, set_project_system};
