//! Puts the secrets back that `squall test` has left out of the system file that it wrote.

use squall_input::secrets::{Found, Secrets, from_shell};
use squall_scenario::yaml::{Diagnostic, Kind, Node};

/// Replaces each variable such as `${env.SQUALL_SECRET_A}` below `node`, and adds its value to `found`.
///
/// # Errors
/// Names the first variable that Squall's environment lacks.
pub(super) fn fill(node: &mut Node, found: &mut Found) -> Result<(), Diagnostic> {
    match &mut node.kind {
        Kind::Scalar(text) => {
            let values =
                from_shell(text).map_err(|problem| Diagnostic::new(node.place, problem))?;
            if !values.is_empty() {
                *text = Secrets::of_values(&values).fill_variables(text);
                found.extend(values);
            }
            Ok(())
        }
        Kind::List(items) => items.iter_mut().try_for_each(|item| fill(item, found)),
        Kind::Map(entries) => (entries.iter_mut()).try_for_each(|(_, value)| fill(value, found)),
    }
}
