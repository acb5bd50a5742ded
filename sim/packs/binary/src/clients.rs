//! The clients of a system file: protocols, client programs and commands.

pub(crate) mod command_host;
pub(crate) mod outage;
pub(crate) mod protocol;
pub(crate) mod transcript;
