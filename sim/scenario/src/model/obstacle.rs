//! The result of a check that finds that part of a scenario cannot work.

/// The reason why something cannot work, and the fix.
#[derive(Clone, Copy)]
pub(crate) struct Obstacle<'t> {
    pub(crate) reason: &'t str,
    pub(crate) help: &'t str,
}
