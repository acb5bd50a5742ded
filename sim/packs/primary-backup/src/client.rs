//! The client, which turns operations into gRPC calls.

use crate::{
    Ask, Ticket,
    pb::{self, office_client::OfficeClient},
};
use squall_client::{Nodes, Stub, within};
use squall_history::Answer;
use squall_rpc::Refusals;
use squall_run::SimEnv;
use std::time::Duration;
use tonic::{Code, Status};

/// The errors that a node returns before it changes anything. After one of these, the operation has
/// definitely failed, so the client can safely retry it on another node.
pub(crate) const REFUSALS: Refusals = Refusals {
    before_proposing: &[(Code::FailedPrecondition, "not the primary")],
    // The prefix that distinguishes the service's error messages from those of its libraries.
    own: "not ",
    ..Refusals::NONE
};

/// A stub that makes a single attempt at an operation. [`squall_client::Retrying`] chooses the
/// node, retries and classifies the outcome.
pub(crate) struct TicketClient;

impl Stub<SimEnv> for TicketClient {
    type Ask = Ask;
    type Answer = Ticket;

    fn refusals(&self) -> &Refusals {
        &REFUSALS
    }

    async fn attempt(
        &mut self,
        nodes: &Nodes<SimEnv>,
        op: &Ask,
        timeout: Duration,
    ) -> Result<Answer<Ticket>, Status> {
        let take = *op == Ask::Take;
        let request = within(timeout, pb::AskRequest { take });
        let ticket = OfficeClient::new(nodes.current())
            .ask(request)
            .await?
            .into_inner();
        Ok(Answer {
            output: Ticket(ticket.number),
            position: None,
        })
    }
}
