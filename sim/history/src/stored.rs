//! Converts what earlier formats of the history stored.

mod envelope;
mod prose;
pub(crate) mod text_effects;
