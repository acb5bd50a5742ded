//! Decides which values are secret, and keeps them out of everything that Squall stores or exports.
//!
//! A secret has the name of its variable. [`Secrets::hide`] replaces it in text for people, and
//! [`Secrets::to_variables`] in text that must be sent again.

mod hiding;
mod names;
mod search;
#[cfg(test)]
mod tests;

pub use hiding::{ESCAPED_VARIABLE, Secrets, url_encoded};
pub use names::{is_public, looks_generated, secret_part, suggests_credential};
pub use search::{find_in_arguments, find_in_text, find_in_variable};
