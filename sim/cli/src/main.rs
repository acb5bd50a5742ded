//! The `squall` binary: the command line with the built-in systems.

use squall_allocator as _;
use std::{process::ExitCode, sync::Arc};

fn main() -> ExitCode {
    // Lets `squall ... | head` exit quietly when the pipe closes.
    sigpipe::reset();
    squall_commands::main(vec![
        #[cfg(feature = "etcd")]
        Arc::new(squall_etcd::Etcd),
        #[cfg(feature = "etcd")]
        Arc::new(squall_primary_backup::PrimaryBackup),
        #[cfg(feature = "etcd")]
        Arc::new(squall_primary_backup::PrimaryBackupKv),
        Arc::new(squall_generic::Generic),
    ])
}
