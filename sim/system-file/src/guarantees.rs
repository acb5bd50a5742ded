//! The `guarantees` of a system file.

use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_scenario::{
    Decoder, GracefulRestarts, Guarantees, Vocabulary,
    language::{Check, Value, arguments, as_written, schema},
    yaml::{Diagnostic, Kind, Node, suggest},
};

arguments! {
    /// A service's guarantees across restarts and disk errors.
    pub struct GuaranteesSection, "`guarantees`" {
        /// whether acknowledged writes survive a restart. Write `false` for a cache that `commands`
        /// or `templates` test
        durable: bool = true,
        /// whether a node resumes service after a disk error. Write `false` if it needs a restart
        /// by design
        recovers_from_disk_errors: bool = true,
        /// whether a graceful restart drops no request, or the roles for which that holds
        graceful_restarts: Graceful = Graceful(GracefulRestarts::None),
    }
}

impl GuaranteesSection {
    pub fn to_guarantees(&self) -> Guarantees {
        let mut guarantees = Guarantees::default();
        guarantees.durable = self.durable;
        guarantees.recovers_from_disk_errors = self.recovers_from_disk_errors;
        guarantees.graceful_restarts = self.graceful_restarts.0.clone();
        guarantees
    }
}

/// The value of `graceful_restarts`.
#[derive(Clone, Debug, PartialEq)]
pub struct Graceful(GracefulRestarts);

impl Value for Graceful {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let Kind::List(items) = &node.kind else {
            let is_guaranteed = bool::read(decoder, node);
            if let (None, Some(error)) = (is_guaranteed, decoder.mistakes.last_mut()) {
                error.help = Some(format!("write {}", Self::form()));
            }
            return Some(Graceful(if is_guaranteed? {
                GracefulRestarts::All
            } else {
                GracefulRestarts::None
            }));
        };
        if items.is_empty() {
            let error = Diagnostic::new(node.place, "`graceful_restarts` lists no role");
            return decoder.error(error.help(format!("write {}", Self::form())));
        }
        let names = items
            .iter()
            .map(|item| decoder.text(item, "a role").map(str::to_string));
        let names = names.collect::<Option<_>>()?;
        Some(Graceful(GracefulRestarts::Roles(names)))
    }

    fn write(&self) -> Yaml {
        match &self.0 {
            GracefulRestarts::Roles(names) => names.clone().into(),
            other => (*other == GracefulRestarts::All).into(),
        }
    }

    fn form() -> String {
        "true, false or a list of roles".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({ "anyOf": [{ "type": "boolean" }, schema::list(&json!({ "type": "string" }))] })
    }
}

/// The parts of a system file on which its `guarantees` depend.
pub(super) struct Outline<'d> {
    pub(super) has_protocol: bool,
    /// True if the file has `commands` or `templates`.
    pub(super) has_tests: bool,
    pub(super) roles: Vec<&'d str>,
}

/// Reports the `guarantees` that do not fit the rest of the file.
pub(super) fn check_guarantees(
    guarantees: &GuaranteesSection,
    file: Outline<'_>,
    check: &mut Check<'_>,
) {
    let Outline {
        has_protocol,
        has_tests,
        roles,
    } = file;
    let mut error = |message: &str, help: &str| {
        check.error("guarantees", message).help = Some(help.to_string());
    };
    if !guarantees.durable && has_protocol {
        error(
            "`durable: false` cannot be combined with `protocol`, because the checkers of the \
             built-in workloads report every lost write",
            "test a cache with `commands` alone, or remove `durable` and list the faults that \
             restart a node, such as `kill`, in `unsupported_faults`",
        );
    } else if !guarantees.durable && !has_tests {
        error(
            "`durable: false` has no effect without `commands` or `templates`",
            "remove it",
        );
    }
    let GracefulRestarts::Roles(names) = &guarantees.graceful_restarts.0 else {
        return;
    };
    if roles.is_empty() {
        let message = "`graceful_restarts` lists roles, but the file has no `nodes`";
        return error(message, "write `graceful_restarts: true`");
    }
    for name in names.iter().filter(|name| !roles.contains(&name.as_str())) {
        let message = format!("`graceful_restarts` lists `{name}`, which is not a role");
        error(&message, &suggest(name, &roles));
    }
}

#[cfg(test)]
mod tests {
    use crate::Document;
    use squall_scenario::Guarantees;

    const ROLES: &str = "nodes: { proxy: { count: 1 }, app: {} }";

    fn parse(extra: &str) -> Result<Document, String> {
        let source = format!("format: 1\nname: x\nbinary: x\n{extra}\n");
        let parsed = crate::parse("s.yaml", "".as_ref(), &source);
        Ok(parsed.map_err(|error| error.to_string())?.0)
    }

    #[test]
    fn default_guarantees_leave_the_hash_unchanged() {
        let document = |extra| parse(extra).unwrap();
        let spelled_out = document("guarantees: { durable: true, graceful_restarts: false }");
        assert_eq!(
            spelled_out.guarantees.to_guarantees(),
            Guarantees::default()
        );
        assert_eq!(spelled_out.hash(), document("").hash());
        let changed = document("guarantees: { recovers_from_disk_errors: false }");
        assert_ne!(changed.hash(), document("").hash());
    }

    #[test]
    fn graceful_restarts_cover_the_listed_roles() {
        let file = parse(&format!(
            "{ROLES}\nguarantees: {{ graceful_restarts: [app] }}"
        ));
        let graceful = file.unwrap().guarantees.graceful_restarts.0;
        let covered = [Some("app"), Some("proxy"), None].map(|role| graceful.covers(role));
        assert_eq!(covered, [true, false, false]);
    }

    #[test]
    fn unfit_guarantees_are_rejected() {
        for (rest, guarantee, expected) in [
            ("protocol: custom", "durable: false", "with `protocol`"),
            ("", "durable: false", "has no effect without `commands`"),
            ("", "graceful_restarts: [app]", "has no `nodes`"),
            (ROLES, "graceful_restarts: [apq]", "did you mean `app`"),
            (ROLES, "graceful_restarts: []", "lists no role"),
            (ROLES, "graceful_restarts: app", "or a list of roles"),
        ] {
            let error = parse(&format!("{rest}\nguarantees: {{ {guarantee} }}")).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }
}
