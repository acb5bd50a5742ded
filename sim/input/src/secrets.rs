//! Decides which values are secret, and keeps them out of everything that Squall stores or exports.
//!
//! [`find_in_variable`] is the rule for every variable, wherever it is defined.
//!
//! A secret has the name of its variable. [`Secrets::hide`] replaces it in text for people, and
//! [`Secrets::to_variables`] in text that must be sent again.

mod hiding;
mod names;
mod rule;
mod search;
#[cfg(test)]
mod tests;

pub use hiding::{ESCAPED_VARIABLE, Secrets, url_encoded};
pub use names::{is_dotenv, is_public, suggests_credential};
pub use rule::{find_in_private_variable, find_in_variable, is_token};
pub use search::{Found, find_in_arguments, find_in_setting, find_in_text};
