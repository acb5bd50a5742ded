//! Reads container images into a cache. Nothing in this crate is part of the API.
//!
//! `Store::fetch` finds an image, unpacks it if necessary, and returns its directory in the cache.
//! `Image::at` opens that directory. See `docs/reference/containers.md#images` for the limits.

mod cache;
mod catalog;
mod compression;
mod config;
mod digest;
mod entries;
mod image;
mod index;
#[doc(hidden)]
pub mod internal;
mod limits;
mod reference;
mod source;
mod store;
#[cfg(test)]
mod tests;
mod tools;
mod tree;
mod unpack;
