//! The `promises` of a system file.

use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_scenario::{
    Decoder, GracefulRestarts, Promises, Vocabulary,
    language::{Check, Value, arguments, as_written, schema},
    yaml::{Diagnostic, Kind, Node, suggest},
};

arguments! {
    /// A service's guarantees across restarts and disk errors.
    pub(crate) struct PromisesSection, "`promises`" {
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

impl PromisesSection {
    pub(crate) fn to_promises(&self) -> Promises {
        let mut promises = Promises::default();
        promises.durable = self.durable;
        promises.recovers_from_disk_errors = self.recovers_from_disk_errors;
        promises.graceful_restarts = self.graceful_restarts.0.clone();
        promises
    }
}

/// The value of `graceful_restarts`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Graceful(GracefulRestarts);

impl Value for Graceful {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let Kind::List(items) = &node.kind else {
            let is_promised = bool::read(decoder, node);
            if let (None, Some(error)) = (is_promised, decoder.mistakes.last_mut()) {
                error.help = Some(format!("write {}", Self::form()));
            }
            return Some(Graceful(match is_promised? {
                true => GracefulRestarts::All,
                false => GracefulRestarts::None,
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

/// The parts of a system file on which its `promises` depend.
pub(super) struct Outline<'d> {
    pub(super) has_protocol: bool,
    /// True if the file has `commands` or `templates`.
    pub(super) has_tests: bool,
    pub(super) roles: Vec<&'d str>,
}

/// Reports the `promises` that do not fit the rest of the file.
pub(super) fn check_promises(promises: &PromisesSection, file: Outline<'_>, check: &mut Check<'_>) {
    let Outline {
        has_protocol,
        has_tests,
        roles,
    } = file;
    let mut error = |message: &str, help: &str| {
        check.error("promises", message).help = Some(help.to_string());
    };
    if !promises.durable && has_protocol {
        error(
            "`durable: false` cannot be combined with `protocol`, because the checkers of the \
             built-in workloads report every lost write",
            "test a cache with `commands` alone, or remove `durable` and list the faults that \
             restart a node, such as `kill`, in `unsupported_faults`",
        );
    } else if !promises.durable && !has_tests {
        error(
            "`durable: false` has no effect without `commands` or `templates`",
            "remove it",
        );
    }
    let GracefulRestarts::Roles(names) = &promises.graceful_restarts.0 else {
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
    use crate::SystemFile;
    use squall_scenario::Promises;

    const ROLES: &str = "nodes: { proxy: { count: 1 }, app: {} }";

    fn parse(extra: &str) -> Result<SystemFile, String> {
        let source = format!("format: 1\nname: x\nbinary: x\n{extra}\n");
        SystemFile::parse("s.yaml".as_ref(), &source).map_err(|error| error.to_string())
    }

    #[test]
    fn default_promises_leave_the_hash_unchanged() {
        let document = |extra| parse(extra).unwrap().document;
        let spelled_out = document("promises: { durable: true, graceful_restarts: false }");
        assert_eq!(spelled_out.promises.to_promises(), Promises::default());
        assert_eq!(spelled_out.hash(), document("").hash());
        let changed = document("promises: { recovers_from_disk_errors: false }");
        assert_ne!(changed.hash(), document("").hash());
    }

    #[test]
    fn graceful_restarts_cover_the_listed_roles() {
        let file = parse(&format!(
            "{ROLES}\npromises: {{ graceful_restarts: [app] }}"
        ));
        let graceful = file.unwrap().document.promises.graceful_restarts.0;
        let covered = [Some("app"), Some("proxy"), None].map(|role| graceful.covers(role));
        assert_eq!(covered, [true, false, false]);
    }

    #[test]
    fn unfit_promises_are_rejected() {
        for (rest, promise, expected) in [
            ("protocol: custom", "durable: false", "with `protocol`"),
            ("", "durable: false", "has no effect without `commands`"),
            ("", "graceful_restarts: [app]", "has no `nodes`"),
            (ROLES, "graceful_restarts: [apq]", "did you mean `app`"),
            (ROLES, "graceful_restarts: []", "lists no role"),
            (ROLES, "graceful_restarts: app", "or a list of roles"),
        ] {
            let error = parse(&format!("{rest}\npromises: {{ {promise} }}")).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }
}
