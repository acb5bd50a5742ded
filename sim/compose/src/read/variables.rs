//! The variables that Compose files can refer to.

use super::{
    dotenv::{self, Values},
    files::Files,
    substitute::Substitution,
};
use std::{cell::RefCell, collections::BTreeSet, path::Path, rc::Rc};

/// The references to variables in all of a project's files.
#[derive(Default)]
pub(crate) struct References {
    /// The names and values that were found.
    pub(crate) found: BTreeSet<(String, String)>,
    pub(crate) unset: BTreeSet<String>,
}

/// The variables of the shell, and behind them those of `.env` files.
#[derive(Clone, Default)]
pub(crate) struct Variables {
    pub(super) defaults: Values,
    pub(crate) references: Rc<RefCell<References>>,
}

impl Variables {
    pub(crate) fn get(&self, name: &str) -> Option<String> {
        let value = std::env::var(name)
            .ok()
            .or_else(|| self.defaults.get(name).cloned())?;
        self.references
            .borrow_mut()
            .found
            .insert((name.to_string(), value.clone()));
        Some(value)
    }

    /// Passes `action` a substitution with these variables, and behind them those of `more`.
    pub(crate) fn with<T>(&self, more: &Values, action: impl FnOnce(&Substitution<'_>) -> T) -> T {
        action(&Substitution {
            get: &|name| self.get(name).or_else(|| more.get(name).cloned()),
            on_unset: &|name| _ = self.references.borrow_mut().unset.insert(name.to_string()),
        })
    }

    pub(super) fn substitute(&self, text: &str) -> Result<String, String> {
        self.with(&Values::new(), |it| it.apply(text))
    }

    /// Returns these variables, with those of the files at `paths` behind them.
    pub(super) fn extended(
        &self,
        paths: &[impl AsRef<Path>],
        files: &Files,
    ) -> Result<Variables, String> {
        let mut defaults = Values::new();
        for path in paths.iter().map(AsRef::as_ref) {
            let text = files.private_text(path)?;
            self.with(&Values::new(), |outer| {
                dotenv::parse(path, &text, outer, &mut defaults)
            })?;
        }
        defaults.extend(self.defaults.clone());
        Ok(Variables {
            defaults,
            references: self.references.clone(),
        })
    }
}
