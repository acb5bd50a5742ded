//! The file system that a program sees: its node's disk at `/data`, a few directories in memory, and
//! read-only files around them.

mod bytecode;
mod generated;
mod host_paths;
mod locks;
mod mappings;
mod namespace;
mod outside;
mod project;
mod project_times;
mod python_hook;
mod sdk_paths;

pub(crate) use locks::{Lock, LockOwner, Locks};
pub(crate) use mappings::Mappings;
pub(crate) use namespace::{FileSystem, Location};
pub(crate) use outside::Outside;
pub(crate) use sdk_paths::SDK_FILE;

/// The size in bytes of the memory that programs see.
pub(crate) const MEMORY_SIZE: u64 = 8 << 30;

/// The kernel version that programs see.
pub(crate) const KERNEL_RELEASE: &str = "6.1.0-squall";
