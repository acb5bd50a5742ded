//! Deprecated names from earlier releases.

#[deprecated(note = "renamed to `await_on_machine`")]
#[doc(hidden)]
pub use crate::await_on_machine as outside;
#[deprecated(note = "renamed to `is_inside_node`")]
#[doc(hidden)]
pub use crate::is_inside_node as is_inside;

/// Aliases in `named`.
pub(crate) mod named {
    #[deprecated(note = "renamed to `CodeSite`")]
    #[doc(hidden)]
    pub use crate::named::CodeSite as Place;
    #[deprecated(note = "renamed to `CodeSiteKind`")]
    #[doc(hidden)]
    pub use crate::named::CodeSiteKind as PlaceKind;
    #[deprecated(note = "renamed to `code_sites`")]
    #[doc(hidden)]
    pub use crate::named::code_sites as places;
}
