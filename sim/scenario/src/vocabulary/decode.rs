//! Decodes names that a system under test defines. If a name belongs to another system, the error
//! says so.

use super::system::{Decoder, Service};
use crate::yaml::{Kind, Node};
use std::sync::Arc;

impl Decoder {
    /// Returns the scenario's system, or all registered systems if the scenario's system is not
    /// known.
    pub fn services(&self) -> &[Arc<Service>] {
        self.scope
            .service
            .as_ref()
            .map_or(&self.scope.vocabulary.services[..], std::slice::from_ref)
    }

    /// Decodes `node` as one of `words`. If the text is not among them but another system defines
    /// it, the error names that system. `select` returns the names that a system defines.
    pub(crate) fn word_of_service<T: Copy>(
        &mut self,
        node: &Node,
        what: &str,
        words: &[(&str, T)],
        select: impl Fn(&Service) -> Vec<&'static str>,
    ) -> Option<T> {
        let errors_before = self.mistakes.len();
        let read = self.word(node, what, words);
        if let (Kind::Scalar(text), Some(error)) =
            (&node.kind, self.mistakes.get(errors_before).cloned())
            && let Some(help) = self.other_system_hint(text, words.is_empty(), select)
        {
            self.mistakes[errors_before] = error.help(help);
        }
        read
    }

    /// Returns help text that names the other system that defines `name`. `select` returns the
    /// names that a system defines.
    ///
    /// If no system defines `name` and `has_none` is true, the text says instead that the
    /// scenario's system defines no such names.
    pub(crate) fn other_system_hint(
        &self,
        name: &str,
        has_none: bool,
        select: impl Fn(&Service) -> Vec<&'static str>,
    ) -> Option<String> {
        let service = self.scope.service.as_ref()?;
        let other = self
            .scope
            .vocabulary
            .services
            .iter()
            .find(|other| select(other).contains(&name));
        match other {
            Some(other) => Some(format!(
                "this name belongs to the system `{}`, but this scenario tests `{}`",
                other.name, service.name
            )),
            None => has_none.then(|| {
                format!(
                    "the system `{}` defines no names that can be used here",
                    service.name
                )
            }),
        }
    }
}
