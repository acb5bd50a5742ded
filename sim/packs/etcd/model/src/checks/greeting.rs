//! The `greeting` checker: every successful hello request returns `Hello ` followed by the name in
//! the request.

use crate::checks::{Checker, Verdict, Witness, applies, verdict};
use crate::ops::{Op, OpEnd, Output, View};

pub(crate) const CHECKER: Checker = Checker {
    name: "greeting",
    client_side: true,
    prefix: true,
    about: "every hello request returns a greeting with the name that it sent",
    applies: &|view| {
        applies(view, |view| {
            view.requests().any(|op| matches!(op, Op::Hello { .. }))
        })
    },
    check: &|view| verdict(view, check),
};

fn check(view: &View<'_>) -> Verdict {
    for op in view.ops() {
        let (Op::Hello { name }, OpEnd::Ok(at, output)) = (&op.ask, &op.end) else {
            continue;
        };
        if *output
            != (Output::Greeted {
                message: format!("Hello {name}"),
            })
        {
            let summary = format!(
                "{}'s {} returned `{output}`, but `Hello {name}` was expected",
                op.client, op.id
            );
            return Witness::new("wrong-greeting", *at, vec![op.id], summary).into();
        }
    }
    Verdict::Valid
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::{ClientId, Entry, EntryKind, OpId, SimTime};

    #[test]
    fn greeting_must_name_the_client() {
        for (message, expect) in [
            ("Hello c1", "valid"),
            ("Hello c2", "invalid"),
            ("", "invalid"),
        ] {
            let request = Op::Hello { name: "c1".into() };
            let output = Output::Greeted {
                message: message.into(),
            };
            let kinds = [
                EntryKind::Invoke {
                    client: ClientId(1),
                    op: OpId(1),
                    ask: request,
                },
                EntryKind::Ok {
                    op: OpId(1),
                    output,
                    position: None,
                },
            ];
            let history: Vec<Entry> = kinds
                .into_iter()
                .map(|what| Entry {
                    t: SimTime(1),
                    what,
                })
                .collect();
            assert_eq!(check(&View::new(&history)).as_str(), expect);
        }
    }
}
