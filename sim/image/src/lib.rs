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
mod limits;
mod reference;
mod source;
mod store;
#[cfg(test)]
mod tests;
mod tools;
mod tree;
mod unpack;

pub use cache::user_cache;
pub use config::{Config, Health};
pub use image::{HostAccess, Image, describe_cached_path, path_in_node, split_cached_path};
pub use index::Node;
pub use reference::{REMOTE, is_path};
pub use store::Store;
