//! A request that the tests themselves send in a plan's run.

use super::step::{Keep, Line};
use crate::{
    language::arguments,
    values::{List, Number},
};

arguments! {
    /// A request of the running tests.
    pub struct Awaited, "a request of the tests" {
        /// its method and its path, with `*` for any part
        request: Line,
        /// its number among the tests' requests that match
        number: Number<1, 1_000_000> = Number(1),
        /// the variables that it sets. A path that starts with `sent/` is a part of the request itself
        keep: List<Keep>,
    }
}

impl Awaited {
    /// Returns whether the method and the path in `name` are those of this request.
    pub(super) fn matches(&self, name: &str) -> bool {
        let mut wanted = self.request.0.split('/');
        let mut found = name.split('/');
        wanted.all(|part| {
            found
                .next()
                .is_some_and(|segment| part == "*" || part == segment)
        }) && found.next().is_none()
    }

    /// Returns the index of this request among the `names` of all that the tests have sent.
    pub fn find<'n>(&self, names: impl Iterator<Item = &'n str>) -> Option<usize> {
        let mut matching = names.enumerate().filter(|(_, name)| self.matches(name));
        matching
            .nth(self.number.0 as usize - 1)
            .map(|(index, _)| index)
    }

    /// Returns a phrase such as ``request number 2 to `POST /users` ``.
    pub fn describe(&self) -> String {
        format!("request number {} to `{}`", self.number.0, self.request.0)
    }
}
