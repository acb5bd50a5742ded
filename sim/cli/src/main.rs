//! The `squall` binary: the command line with the built-in systems.

use squall_allocator as _;
use squall_engine::Stamp;
use std::{process::ExitCode, sync::Arc};

fn main() -> ExitCode {
    // Lets `squall ... | head` exit quietly when the pipe closes.
    sigpipe::reset();
    let stamp = Stamp {
        sources: option_env!("SQUALL_SOURCE"),
        commit: env!("SQUALL_COMMIT"),
        url: env!("SQUALL_ORIGIN_URL"),
    };
    stamp.install();
    squall_commands::main(vec![
        #[cfg(feature = "cluster")]
        Arc::new(squall_etcd::Etcd),
        #[cfg(feature = "cluster")]
        Arc::new(squall_primary_backup::PrimaryBackup),
        #[cfg(feature = "cluster")]
        Arc::new(squall_primary_backup::PrimaryBackupKv),
        Arc::new(squall_generic::Generic),
    ])
}
