//! Safe wrappers for the operating system's interfaces that `nix` does not cover. This is the only
//! module of the crate that contains `unsafe` code.

#![allow(unsafe_code)]
#![deny(clippy::undocumented_unsafe_blocks)]

pub(crate) mod cores;
pub(crate) mod faulting;
pub(crate) mod file_view;
pub(crate) mod fork;
pub(crate) mod limits;
pub(crate) mod maps;
pub(crate) mod pages;
pub(crate) mod plain;
pub(crate) mod sdk_code;
pub(crate) mod shared_bytes;
pub(crate) mod spawn;
pub(crate) mod trace;
pub(crate) mod vdso_code;
