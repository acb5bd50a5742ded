//! Runs unmodified Linux binaries, such as etcd, as the nodes of a simulation.
//!
//! A [`SystemFile`] gives a program's command line, its client protocol and the meaning of its
//! output. A [`BinaryPack`] boots that program under `squall-supervisor`, and takes its client,
//! workloads and checkers from the protocol.
//!
//! ```no_run
//! use squall_binary::{BinaryPack, Overrides, SystemFile};
//!
//! let file = SystemFile::load("systems/etcd.yaml".as_ref())?;
//! let pack = BinaryPack::new(file, &Overrides::default());
//! pack.check_runnable()?;
//! # Ok::<(), squall_binary::Error>(())
//! ```

mod clients;
mod error;
mod file;
mod inputs;
mod needs;
mod nodes;
mod omitted_secrets;
mod output;
mod pack;
mod standalone;
mod suite;
#[cfg(test)]
mod tests;

use squall_system_file::{events, template};

pub use error::Error;
pub use file::{
    Survey, SystemFile, default_port_warning, resolved_roles, stale_copy_warning, test_files,
    volume_notes,
};
pub use inputs::user_builds::{StaleProgram, stale_program};
pub use needs::HostNeeds;
pub use nodes::{
    BinaryNodes,
    images::{image_problems, is_path as is_image_path, load as load_image},
    programs::Overrides,
};
pub use omitted_secrets::OmittedSecrets;
pub use pack::BinaryPack;
pub use standalone::{HiddenSecrets, SCRIPT, Standalone, Violation};
