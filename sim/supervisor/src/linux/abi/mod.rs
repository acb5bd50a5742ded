//! The types of the arguments of system calls.

mod integers;
mod pointer;
mod structure;

pub(crate) use integers::*;
pub(crate) use pointer::{Ptr, Text, field};
pub(crate) use structure::{Encoded, Packed, Time, pack};
