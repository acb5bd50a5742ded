//! Items for Squall's own crates. They are not part of the API, and may change in any release.

pub mod platform;

pub use crate::{
    net::{CutOff, CutOffKind},
    pause::Pauses,
};
