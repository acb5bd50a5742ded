//! The `tickets` checker, which tests that a history is linearizable with respect to a counter.

use crate::{Ticket, TicketOp};
use squall_judge::{Checker, check_linearizable};
use squall_linear::{Model, OpKind};

pub(crate) const TICKETS: Checker = Checker {
    name: "tickets",
    client_side: true,
    prefix: true,
    about: "each ticket is issued once, in order, and a read returns the latest one",
    applies: &|view| view.requests().any(|op| op.get::<TicketOp>().is_some()),
    check: &|view| check_linearizable(view, &TicketModel),
};

/// The sequential specification of the service. Its state is the number of tickets issued.
struct TicketModel;

impl Model for TicketModel {
    type State = u64;
    type Input = TicketOp;
    type Output = Ticket;

    fn init(&self) -> u64 {
        0
    }

    fn step(&self, taken: &u64, op: &TicketOp, result: Option<&Ticket>) -> Option<u64> {
        let after = match op {
            TicketOp::Take => taken + 1,
            TicketOp::Last => *taken,
        };
        // An operation with an unknown outcome has no result to compare.
        result
            .is_none_or(|ticket| ticket.0 == after)
            .then_some(after)
    }

    fn show_state(&self, taken: &u64) -> String {
        format!("{taken} taken")
    }

    fn show_call(&self, op: &TicketOp, result: Option<&Ticket>) -> String {
        result.map_or_else(|| op.to_string(), |ticket| format!("{op}: {ticket}"))
    }

    // The remaining methods are optional hints that speed up the search.

    fn op_kind(&self, op: &TicketOp, _result: Option<&Ticket>) -> OpKind {
        match op {
            TicketOp::Take => OpKind::Changes,
            TicketOp::Last => OpKind::Observes,
        }
    }

    fn can_prune(&self) -> bool {
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{ClientId, Entry, EntryKind, OpId, SimTime, View};

    /// Checks a history and returns the verdict.
    ///
    /// Each call is an operation with its result, such as `take 1`, followed by its invocation and
    /// response times. The result `?` means that there was no response.
    fn verdict(calls: &[(&str, u64, u64)]) -> &'static str {
        let mut history: Vec<Entry<TicketOp, Ticket, Ticket>> = vec![];
        for (i, (call, invoked, returned)) in calls.iter().enumerate() {
            let (name, result) = call.split_once(' ').unwrap();
            let op = OpId(i as u64);
            history.push(Entry {
                t: SimTime(*invoked),
                what: EntryKind::Invoke {
                    client: ClientId(1),
                    op,
                    ask: if name == "take" {
                        TicketOp::Take
                    } else {
                        TicketOp::Last
                    },
                },
            });
            if let Ok(number) = result.parse() {
                history.push(Entry {
                    t: SimTime(*returned),
                    what: EntryKind::Ok {
                        op,
                        output: Ticket(number),
                        position: None,
                    },
                });
            }
        }
        history.sort_by_key(|entry| entry.t);
        let history: Vec<Entry> = history.into_iter().map(Entry::untyped).collect();
        (TICKETS.check)(&View::new(&history)).as_str()
    }

    #[test]
    fn accepts_sequential_tickets() {
        let calls = [("take 1", 1, 2), ("take 2", 3, 4), ("last 2", 5, 6)];
        assert_eq!(verdict(&calls), "valid");
    }

    #[test]
    fn accepts_concurrent_takes() {
        let calls = [("take 1", 1, 5), ("take 2", 2, 4), ("last 2", 6, 7)];
        assert_eq!(verdict(&calls), "valid");
    }

    #[test]
    fn rejects_a_duplicate_ticket() {
        assert_eq!(verdict(&[("take 1", 1, 2), ("take 1", 3, 4)]), "invalid");
    }

    #[test]
    fn rejects_a_stale_read() {
        assert_eq!(verdict(&[("take 1", 1, 2), ("last 0", 3, 4)]), "invalid");
    }

    #[test]
    fn a_take_without_a_response_explains_only_one_missing_ticket() {
        assert_eq!(verdict(&[("take ?", 1, 0), ("take 2", 3, 4)]), "valid");
        assert_eq!(verdict(&[("take ?", 1, 0), ("take 3", 3, 4)]), "invalid");
    }
}
