//! The subcommands, one module each.

#[cfg(feature = "etcd")]
pub(crate) mod bench;
pub(crate) mod bisect;
pub(crate) mod check;
#[cfg(feature = "etcd")]
pub(crate) mod doctor;
#[cfg(feature = "etcd")]
pub(crate) mod examples;
pub(crate) mod explain;
pub(crate) mod export;
pub(crate) mod init;
pub(crate) mod keep;
pub(crate) mod lint;
pub(crate) mod list;
pub(crate) mod merge;
pub(crate) mod new;
pub(crate) mod night;
pub(crate) mod plan;
pub(crate) mod record;
pub(crate) mod replay;
pub(crate) mod run;
pub(crate) mod schema;
pub(crate) mod score;
pub(crate) mod shrink;
pub(crate) mod sweep;
pub(crate) mod tune;
