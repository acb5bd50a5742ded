//! A YAML tree in which every value has its source position, and a decoder that collects all errors
//! of a file.
//!
//! Scalars stay text until the decoder expects a type, so `no` never becomes a boolean by accident.

mod alias;
mod decode;
mod diagnostic;
mod document;
mod emit;
mod hints;
mod node;
mod spaces;
pub(crate) mod tree;
mod typed;

pub use alias::Alias;
pub use decode::{Decoder, Fields};
pub(crate) use decode::{invalid, name_keys};
pub use diagnostic::{Diagnostic, Diagnostics, SourceLocation};
pub(crate) use document::document_tree;
pub(crate) use emit::emit;
pub use emit::flow;
pub(crate) use hints::is_same_word;
pub use hints::suggest;
pub(crate) use node::merged;
pub use node::{Kind, Node};
pub use tree::SOURCE_MAX;
pub(crate) use tree::parse_tree;
pub use typed::as_written;
