//! The transports that a system file describes: HTTP templates and client programs.

mod generic;
pub(crate) mod http;
mod json_lines;
mod sender;
#[cfg(test)]
mod tests;

pub(crate) use generic::GenericTransport;
pub(crate) use http::HttpRequest;
pub(crate) use json_lines::nodes_variable;
