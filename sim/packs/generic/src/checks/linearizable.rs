//! The `linearizable` checker, which applies the models of `squall-linear`.

use super::calls::{any_request, calls, objects, worst};
use squall_judge::Checker;

pub(super) const CHECKER: Checker = Checker {
    name: "linearizable",
    about: "objects behave as if each operation took effect at one instant between its request \
            and its response",
    client_side: true,
    prefix: true,
    applies: &|view| {
        any_request(view, |op| {
            op.spec().definition().linearizable.is_some() && op.guarantee.orders_operations()
        })
    },
    check: &|view| {
        worst(objects(&calls(view)).iter().filter_map(|object| {
            let check = object.workload.definition().linearizable?;
            object
                .guarantee
                .orders_operations()
                .then(|| check(view, object))
        }))
    },
};
