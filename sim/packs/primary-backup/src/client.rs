//! The client, which turns operations into gRPC calls.

use crate::{
    Ticket, TicketOp,
    pb::{self, office_client::OfficeClient},
};
use squall_client::{Nodes, Stub, request_with_timeout};
use squall_history::OpResponse;
use squall_rpc::RejectionRules;
use squall_run::SimEnv;
use std::time::Duration;
use tonic::{Code, Status};

/// The errors that a node returns before it changes anything. After one of these, the operation has
/// definitely failed, so the client can safely retry it on another node.
pub(crate) const REFUSALS: RejectionRules = RejectionRules {
    before_proposing: &[(Code::FailedPrecondition, "not the primary")],
    // The prefix that distinguishes the service's error messages from those of its libraries.
    own: "not ",
    ..RejectionRules::NONE
};

/// A stub that makes a single attempt at an operation. [`squall_client::Retrying`] chooses the
/// node, retries and classifies the outcome.
pub(crate) struct TicketClient;

impl Stub<SimEnv> for TicketClient {
    type Ask = TicketOp;
    type Answer = Ticket;

    fn refusals(&self) -> &RejectionRules {
        &REFUSALS
    }

    async fn attempt(
        &mut self,
        nodes: &Nodes<SimEnv>,
        op: &TicketOp,
        timeout: Duration,
    ) -> Result<OpResponse<Ticket>, Status> {
        let take = *op == TicketOp::Take;
        let request = request_with_timeout(timeout, pb::AskRequest { take });
        let ticket = OfficeClient::new(nodes.current())
            .ask(request)
            .await?
            .into_inner();
        Ok(OpResponse {
            output: Ticket(ticket.number),
            position: None,
        })
    }
}
