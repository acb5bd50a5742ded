//! The strategies that turn a scenario and a seed into settings and faults.
//!
//! [`plan`](crate::plan()) calls each step of [`Strategy`] for every entry of [`REGISTRY`] that
//! applies, before it starts the next step. A strategy draws from streams with labels of its
//! own, so it does not change what the others draw.

mod addresses;
mod aimed;
pub(crate) mod chains;
mod conditions;
pub(crate) mod crash_points;
mod draft;
mod interface;
pub(crate) mod pace;
mod params;
mod picked;
mod registry;
pub(crate) mod requests;
mod rotation;
mod rounds;
mod settings;
mod steps;
mod test_schedules;
#[cfg(test)]
mod tests;
mod unseen;
mod vary;
mod warm_up;

pub(crate) use chains::combinations;
pub(crate) use draft::{Draft, Occurrence, SEEDS_PER_SETUP};
pub(crate) use interface::{Share, Strategy};
pub(crate) use registry::{REGISTRY, check};
pub(crate) use rotation::Rotation;
