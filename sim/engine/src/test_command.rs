//! `squall test`: runs one command under many thread schedules and power losses.
//!
//! [`TestCommand::write_files`] describes each of the command's programs by an ordinary system file
//! and scenarios, and [`TestFiles::run`] sweeps those.

mod files;
pub(crate) mod options;
pub(crate) mod outcome;
mod toolchain;

pub use files::TestFiles;
pub use options::TestCommand;
pub use outcome::TestOutcome;
