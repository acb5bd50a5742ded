//! Decides which values are secret, and keeps them out of everything that Squall stores or exports.
//!
//! There is one rule, whatever the source of a text and wherever it may be shown. Each `find_in_*`
//! function applies it to one form of text, such as a variable, a command line or a file.
//!
//! A secret has the name of its variable or setting. [`Secrets::hide`] replaces it in text for people,
//! and [`Secrets::to_variables`] in text that must be sent again.

mod automaton;
mod encodings;
mod hiding;
mod names;
mod rule;
mod search;
mod table;
#[cfg(test)]
mod tests;

pub use encodings::url_encoded;
pub use hiding::{ESCAPED_VARIABLE, SHELL_PREFIX, Secrets, from_shell};
pub use names::{is_dotenv, is_public, remove_public, suggests_credential, variable_name};
pub use rule::{
    find_in_arguments, find_in_file, find_in_private_variable, find_in_setting, find_in_text,
    find_in_variable, is_token,
};
pub use search::Found;
