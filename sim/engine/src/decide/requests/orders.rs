//! Lists the undisturbed runs that could explain the results of a pair or a cut.

use squall_history::{ResendRecord, Status};
use squall_run::Order;
use squall_scenario::requests::Resend;

fn sending(sends: [bool; 2]) -> Order {
    Order {
        sends,
        ..Order::default()
    }
}

/// Returns the orders to compare `record` with. In the first, every request that it sent takes effect.
pub(super) fn candidates(resend: &Resend, record: &ResendRecord, is_patient: bool) -> Vec<Order> {
    let statuses = record
        .answers
        .each_ref()
        .map(|answer| answer.as_ref().map(|answer| answer.status));
    let succeeded = statuses.map(|status| status.is_some_and(Status::is_success));
    if resend.with.is_none() {
        let plain = of_cut(succeeded);
        // A kill also loses sessions and the like, whenever it comes. Restarts are costly, though.
        let killed = plain.iter().map(|order| Order {
            killed: record.killed,
            ..*order
        });
        let killed = Vec::from_iter(killed.filter(|order| order.killed.is_some()));
        return if is_patient && !killed.is_empty() {
            killed
        } else {
            [plain, killed].concat()
        };
    }
    let mut all = vec![sending([true; 2])];
    // Copies differ only in which of them the later requests refer to.
    if resend.request != resend.with || resend.request.iter().any(|step| !step.keep.0.is_empty()) {
        all.push(Order {
            is_swapped: true,
            ..all[0]
        });
    }
    // A request that has failed need not have had an effect, but one without a response hangs.
    let is_refused =
        |index: usize| !succeeded[index] && statuses[index] != Some(Status::UNANSWERED);
    for sends in [[true, false], [false, true], [false, false]] {
        all.extend(
            (0..2)
                .all(|index| sends[index] || is_refused(index))
                .then(|| sending(sends)),
        );
    }
    all
}

fn of_cut([first, retry]: [bool; 2]) -> Vec<Order> {
    let lost = |sends| Order {
        loses_response: true,
        ..sending(sends)
    };
    match (first, retry) {
        (true, _) => vec![sending([true, false])],
        (_, true) => vec![sending([false, true]), lost([true, true])],
        _ => vec![
            lost([true, true]),
            lost([true, false]),
            sending([false, false]),
        ],
    }
}
