//! The further runs of a program that has no worker processes of the usual kind.

pub use crate::{
    further_runs::{Launcher, launch_with},
    run::follow_up::serve,
};
