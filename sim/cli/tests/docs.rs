//! Tests of the README, the contributor guide and the manual: their commands run, their links
//! resolve, their code excerpts match the sources, and each page has one index.
//!
//! To run the commands of some pages only, set `SQUALL_DOCS` to a comma-separated list of
//! substrings of their paths: `SQUALL_DOCS=tutorial,guides/ cargo test --workspace docs::`. The
//! rules for code blocks are described in [`steps`].

mod content;
mod indexes;
mod links;
mod markdown;
mod mentions;
mod pattern;
mod ports;
mod repository;
mod runner;
mod shell;
mod steps;
