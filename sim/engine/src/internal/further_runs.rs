//! The further runs of a program that has no worker processes of the usual kind.

pub use crate::lab::{
    further_runs::{Launcher, launch_with},
    jobs::serve,
};
