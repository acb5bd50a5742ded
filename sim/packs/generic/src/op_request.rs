//! Describes requests in the service-independent terms that checkers and symptoms use.

use crate::{
    request::Request,
    response::Response,
    spec::{Action, Returns},
};
use squall_history::{Access, OpRequest, Output};

impl OpRequest for Request {
    fn verb(&self) -> &'static str {
        self.op
    }

    fn may_write(&self) -> bool {
        self.accesses().any(|(op, ..)| op.action != Action::Read)
    }

    /// Transactions connect the keys of their workload.
    fn independent_part(&self) -> Option<String> {
        let spec = self.spec();
        let has_steps = spec
            .operations
            .iter()
            .any(|op| op.returns == Returns::Steps);
        let key = if has_steps { "" } else { &self.key };
        Some(format!("{}/{key}", spec.name))
    }

    /// A dequeue or a release may succeed without changing anything.
    fn changes_stored_state(&self) -> bool {
        self.accesses().any(|(op, ..)| op.action == Action::Store)
    }

    fn named_keys(&self) -> Vec<&str> {
        self.accesses().map(|(_, key, _)| key).collect()
    }

    fn accesses_to<'o>(&'o self, key: &str, output: Option<&'o Output>) -> Vec<Access<&'o str>> {
        let response = output.and_then(|it| it.get::<Response>());
        accesses(self, key, response.filter(|it| it.problem().is_none()))
    }
}

/// Returns what `request` did to `key`. The operation that inspects a key determines its kind.
fn accesses<'o>(
    request: &'o Request,
    key: &str,
    response: Option<&'o Response>,
) -> Vec<Access<&'o str>> {
    let (inspection, mut all) = (request.spec().inspection, Vec::new());
    let steps = request.accesses().enumerate();
    for (index, (op, _, value)) in steps.filter(|(_, step)| step.1 == key) {
        let found = response.map(|it| it.values(index).iter().map(String::as_str));
        let (stored, expected) = (Some(value), Some(request.expected.as_str()));
        match (inspection.action, inspection.returns, op.action, response) {
            (Action::Take, _, Action::Store, _) => all.push(Access::Enqueue(value)),
            (Action::Take, ..) => all.push(Access::Dequeue(found.and_then(|mut it| it.next()))),
            (_, Returns::Value, Action::Read, _) => {
                all.extend(found.map(|mut it| Access::Read(it.next())));
            }
            (_, Returns::Value, _, Some(Response::Applied(true))) => {
                all.extend([Access::Read(expected), Access::Write(stored)]);
            }
            (_, Returns::Value, _, Some(Response::Applied(false))) => {
                all.extend([Access::Differs(expected), Access::Rejected(stored)]);
            }
            (_, Returns::Value, ..) => {
                all.push(Access::Write(
                    stored.filter(|_| op.returns != Returns::Removal),
                ));
            }
            (_, Returns::Set | Returns::List, Action::Read, _) => {
                all.extend(found.map(|it| Access::Members(it.collect())));
            }
            (_, Returns::Set | Returns::List, ..) => all.push(Access::Add(value)),
            (_, Returns::Count, _, Some(Response::Count(count))) => all.push(Access::Count(*count)),
            (_, Returns::Count, Action::Store, _) => all.push(Access::Increment(1)),
            // The checkers of locks and banks state their own findings.
            _ => {}
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::{Access::*, *};
    use crate::WorkloadSpec;

    #[test]
    fn describes_the_operations_of_each_workload() {
        let (list, value) = (vec!["a".to_string()], Some("a".to_string()));
        let (new, old) = (Some("new"), Some("old"));
        let cases = [
            (
                "register read",
                Some(Response::Value(None)),
                vec![Read(None)],
            ),
            ("register read", None, vec![]),
            ("register write", None, vec![Write(new)]),
            ("register delete", Some(Response::Absent), vec![Write(None)]),
            (
                "register cas",
                Some(Response::Applied(true)),
                vec![Read(old), Write(new)],
            ),
            (
                "register cas",
                Some(Response::Applied(false)),
                vec![Differs(old), Rejected(new)],
            ),
            ("set add", Some(Response::Done), vec![Add("new")]),
            (
                "list-append read",
                Some(Response::List(list)),
                vec![Members(vec!["a"])],
            ),
            ("counter increment", None, vec![Increment(1)]),
            ("counter read", Some(Response::Count(3)), vec![Count(3)]),
            ("queue enqueue", None, vec![Enqueue("new")]),
            (
                "queue dequeue",
                Some(Response::Value(value)),
                vec![Dequeue(Some("a"))],
            ),
            ("queue dequeue", None, vec![Dequeue(None)]),
            ("lock acquire", Some(Response::Applied(true)), vec![]),
        ];
        for (name, response, expected) in &cases {
            let (workload, op) = name.split_once(' ').unwrap();
            let spec = WorkloadSpec::named(workload).unwrap();
            let mut request = Request::of(spec, spec.operation(op).unwrap(), "k");
            (request.value, request.expected) = ("new".into(), "old".into());
            assert_eq!(
                accesses(&request, "k", response.as_ref()),
                *expected,
                "{name}"
            );
            assert_eq!(accesses(&request, "other", response.as_ref()), [], "{name}");
        }
    }
}
