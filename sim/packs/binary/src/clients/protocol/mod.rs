//! The transports that a system file describes: HTTP templates, client programs, and the built-in
//! clients of stores.

mod generic;
pub(crate) mod http;
mod json_lines;
mod sender;
pub(crate) mod stores;
#[cfg(test)]
mod tests;

pub(crate) use generic::GenericTransport;
pub(crate) use http::HttpRequest;
pub(crate) use json_lines::nodes_variable;
