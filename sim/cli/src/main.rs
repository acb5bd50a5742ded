//! The `squall` binary: the command line with the systems that we ship.

use squall_allocator as _;
use std::{process::ExitCode, sync::Arc};

fn main() -> ExitCode {
    // `squall ... | head` ends quietly when head has seen enough, as other tools do.
    sigpipe::reset();
    squall_commands::main(vec![
        Arc::new(squall_etcd::Etcd),
        Arc::new(squall_primary_backup::PrimaryBackup),
        Arc::new(squall_primary_backup::PrimaryBackupKv),
    ])
}
