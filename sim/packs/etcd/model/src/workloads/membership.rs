//! The `membership` workload: uncoordinated administrators change and list the members.
//!
//! They add learners that never start, try to promote them, and remove them. Voters are changed
//! only by the faults `grow`, `shrink` and `replace`.

use super::{Requests, calls, random::op_stream};
use crate::ops::{Answer, MemberId, MemberOp, MemberOutput, Op, Output};
use squall_scenario::{
    language::arguments,
    values::{Number, SampledSpan, Seed, Span},
    workloads::{Clients, Kind, OpSource, OpTiming, PlannedKind, asks, source},
};

arguments! {
    /// Several administrators add, promote and remove learners, and list the members.
    pub(crate) struct Membership => PlannedMembership, "the membership workload" {
        /// number of clients
        clients: Clients = Number(2),
        /// pause between a response and the next request
        think: SampledSpan = SampledSpan(Span::millis(50, 500)),
        /// `all` also changes peer URLs, uses duplicate URLs and removed ids, sends maintenance
        /// requests including leader transfers, and abandons calls
        requests: Requests = Requests::Common,
        /// seed for generating operations; if omitted, one is drawn at random
        seed: Seed,
    }
}

impl Kind for Membership {
    const NAME: &'static str = "membership";
    const EXAMPLE: &'static str = "membership: { clients: 2, think: 200ms }";

    fn clients(&self) -> u32 {
        self.clients.to_u32()
    }

    fn asks(&self) -> Vec<squall_history::Op> {
        let member = MemberId(1);
        let all = [
            MemberOp::List,
            MemberOp::AddLearner { url: url(1, 1) },
            MemberOp::Promote { member },
            MemberOp::Remove { member },
        ];
        asks(all.map(Op::Member))
    }
}

impl PlannedKind for PlannedMembership {
    fn source(&self, client: u32, _name: &str) -> Box<dyn OpSource> {
        let common = Source {
            workload: self.clone(),
            client,
            ordinal: 0,
            learners: vec![],
        };
        if self.requests == Requests::Common {
            return source(common);
        }
        let admin = calls::admin::Source::new(self.seed, client, self.think.0);
        source(calls::Mixed::new(common, admin, self.seed, client))
    }
}

/// Returns a unique peer URL at which no node listens.
fn url(client: u32, ordinal: u64) -> String {
    format!(
        "http://10.9.{}.{}:{}",
        client % 256,
        ordinal / 50_000 % 256,
        10_000 + ordinal % 50_000
    )
}

struct Source {
    workload: PlannedMembership,
    client: u32,
    ordinal: u64,
    /// The learners that this client last observed.
    learners: Vec<MemberId>,
}

impl squall_scenario::workloads::Source for Source {
    type Ask = Op;
    type Answer = Output;

    fn next(&mut self) -> Option<(OpTiming, Op)> {
        self.ordinal += 1;
        let mut rng = op_stream(self.workload.seed, self.client, self.ordinal);
        let pace = OpTiming::AfterLast(self.workload.think.0.draw(&mut rng));
        let op = match rng.below(8) {
            0..3 => MemberOp::List,
            _ if self.learners.is_empty() => MemberOp::AddLearner {
                url: url(self.client, self.ordinal),
            },
            3 => MemberOp::Promote {
                member: *rng.pick(&self.learners),
            },
            _ => MemberOp::Remove {
                member: *rng.pick(&self.learners),
            },
        };
        Some((pace, Op::Member(op)))
    }

    fn probe(&self) -> Op {
        Op::Member(MemberOp::List)
    }

    fn answered(&mut self, op: &Op, response: &Answer) {
        match (op, &response.output) {
            (_, Output::Member(MemberOutput::Members { members })) => {
                self.learners = members
                    .iter()
                    .filter(|m| m.learner)
                    .map(|m| m.member)
                    .collect();
            }
            (_, Output::Member(MemberOutput::Added { member })) => self.learners.push(*member),
            (Op::Member(MemberOp::Remove { member }), _) => self.learners.retain(|m| m != member),
            _ => {}
        }
    }

    fn unanswered(&mut self, op: &Op) {
        // This request or another client may have removed the member.
        if let Op::Member(MemberOp::Remove { member }) = op {
            self.learners.retain(|m| m != member);
        }
    }
}
