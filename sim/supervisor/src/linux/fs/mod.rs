//! The file system that a program sees. See docs/reference/containers.md#a-nodes-file-system.

mod bytecode;
mod executables;
mod generated;
mod host_files;
mod initial_files;
mod locks;
mod mappings;
mod mounts;
mod namespace;
mod outside;
mod permissions;
mod project_times;
mod python_hook;
mod resolver;
mod sdk_paths;
mod sources;

pub(crate) use locks::{Lock, LockOwner, Locks};
pub(crate) use mappings::Mappings;
pub(crate) use namespace::{FileSystem, parent};
pub(crate) use outside::Outside;
pub(crate) use permissions::{EXECUTE, READ, WRITE};
pub(crate) use resolver::{Files, Last, Location, Step, resolve};
pub(crate) use sdk_paths::SDK_FILE;

/// The size in bytes of the memory that programs see.
pub(crate) const MEMORY_SIZE: u64 = 8 << 30;

/// The kernel version that programs see.
pub(crate) const KERNEL_RELEASE: &str = "6.1.0-squall";
