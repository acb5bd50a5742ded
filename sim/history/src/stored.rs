//! Converts what earlier formats of the history stored.

pub(crate) mod effect;
pub(crate) mod format_6;
mod prose;
pub(crate) mod text_effects;
