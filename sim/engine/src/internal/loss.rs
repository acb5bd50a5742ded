//! The further runs of a program that has no worker processes of the usual kind.

pub use crate::loss_control::{Launcher, launch_with, serve};
