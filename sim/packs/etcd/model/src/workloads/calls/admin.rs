//! Membership and maintenance requests with every field.
//!
//! Changes concern only learners that never start, and ids that do not exist. A voter that never
//! starts would count towards etcd's quorum.

use super::{Weights, pause, round::draw_hop};
use crate::ops::{
    Answer, MemberId, Op, Output, SeededStream,
    call::{AdminRequest, Body, Call, Member},
    stream,
};
use squall_scenario::{values::Span, workloads::OpTiming};

/// The start of the peer URLs of all members that never start.
const UNUSED_URLS: &str = "http://10.9.";

#[derive(Clone, Copy, PartialEq)]
enum Action {
    List,
    ListSerializably,
    Add,
    AddDuplicate,
    AddInvalid,
    Update,
    UpdateToDuplicate,
    UpdateToOwn,
    Promote,
    PromoteVoter,
    Remove,
    UseMissingMember,
    Status,
    Hash,
    HashKv,
    Alarm,
    Defragment,
    Snapshot,
    MoveLeader,
    MoveLeaderToLearner,
}

const ACTIONS: [(Action, u64); 20] = [
    (Action::List, 6),
    (Action::ListSerializably, 2),
    (Action::Add, 10),
    (Action::AddDuplicate, 4),
    (Action::AddInvalid, 2),
    (Action::Update, 6),
    (Action::UpdateToDuplicate, 3),
    (Action::UpdateToOwn, 2),
    (Action::Promote, 3),
    (Action::PromoteVoter, 2),
    (Action::Remove, 6),
    (Action::UseMissingMember, 6),
    (Action::Status, 12),
    (Action::Hash, 1),
    (Action::HashKv, 14),
    (Action::Alarm, 2),
    (Action::Defragment, 1),
    (Action::Snapshot, 2),
    (Action::MoveLeader, 1),
    (Action::MoveLeaderToLearner, 2),
];

pub(in crate::workloads) struct Source {
    seed: u64,
    client: u32,
    ordinal: u64,
    think: Span,
    actions: Weights<Action>,
    /// The members in the last response.
    members: Vec<Member>,
    /// The member that sent the last response, if that response had members. A node that has just
    /// responded is very unlikely to be removed before the next request.
    responder: Option<Member>,
    removed: Vec<MemberId>,
    /// The leader in the last response, if that response was a status.
    leader: Option<MemberId>,
    /// The highest revision in a response.
    revision: u64,
    /// The last revision that was hashed.
    hashed: u64,
}

impl Source {
    pub(in crate::workloads) fn new(seed: u64, client: u32, think: Span) -> Source {
        Source {
            seed,
            client,
            ordinal: 0,
            think,
            actions: Weights::draw(seed, "admin actions", &ACTIONS),
            members: vec![],
            responder: None,
            removed: vec![],
            leader: None,
            revision: 1,
            hashed: 0,
        }
    }

    /// Returns the member that never starts, if there is one.
    fn learner(&self) -> Option<&Member> {
        let is_unused = |it: &&Member| it.peer_urls.iter().all(|url| url.starts_with(UNUSED_URLS));
        self.members.iter().find(is_unused)
    }

    /// Returns one or two peer URLs that no other request uses.
    fn new_urls(&self, rng: &mut SeededStream) -> Vec<String> {
        let host = (self.client % 256, 128 + self.ordinal / 20_000 % 128);
        let port = |nth| 10_000 + self.ordinal % 20_000 * 2 + nth;
        let url = |nth| format!("{UNUSED_URLS}{}.{}:{}", host.0, host.1, port(nth));
        (0..rng.in_range(1..=2)).map(url).collect()
    }

    /// Returns the request for `action`, or `None` if the client does not know enough for it.
    fn request(&self, action: Action, rng: &mut SeededStream) -> Option<AdminRequest> {
        use AdminRequest as R;
        let mut urls = self.new_urls(rng);
        let learner = self.learner().map(|it| it.id);
        let with_duplicate = |mut urls: Vec<String>| {
            *urls.last_mut()? = self.responder.as_ref()?.peer_urls.first()?.clone();
            Some(urls)
        };
        Some(match action {
            Action::List => R::List { linearizable: true },
            Action::ListSerializably => R::List {
                linearizable: false,
            },
            Action::Add if learner.is_some() && rng.ratio(3, 4) => return None,
            Action::Add => R::Add {
                urls,
                learner: true,
            },
            Action::AddDuplicate => R::Add {
                urls: with_duplicate(urls)?,
                learner: true,
            },
            Action::AddInvalid => {
                urls.pop();
                urls.extend((!urls.is_empty() || rng.ratio(1, 2)).then(|| "not a URL".to_string()));
                R::Add {
                    urls,
                    learner: rng.ratio(1, 2),
                }
            }
            Action::Update => R::Update {
                member: learner?,
                urls,
            },
            Action::UpdateToDuplicate => R::Update {
                member: learner?,
                urls: with_duplicate(urls)?,
            },
            Action::UpdateToOwn => {
                urls[0].clone_from(self.learner()?.peer_urls.first()?);
                R::Update {
                    member: learner?,
                    urls,
                }
            }
            Action::Promote => R::Promote { member: learner? },
            Action::PromoteVoter => R::Promote {
                member: self.leader?,
            },
            Action::Remove => R::Remove { member: learner? },
            Action::UseMissingMember => {
                let member = if self.removed.is_empty() || rng.ratio(1, 3) {
                    MemberId(rng.bits() | 1 << 63)
                } else {
                    *rng.pick(&self.removed)
                };
                match rng.below(4) {
                    0 => R::Update { member, urls },
                    1 => R::Promote { member },
                    2 => R::MoveLeader { target: member },
                    _ => R::Remove { member },
                }
            }
            Action::Status => R::Status,
            Action::Hash => R::Hash,
            Action::HashKv => R::HashKv {
                revision: match rng.below(8) {
                    0 => 0,
                    1 => self.revision + 1_000_000,
                    2 => rng.in_range(1..=self.revision),
                    3 => self.revision,
                    _ => self.hashed,
                },
            },
            Action::Alarm => R::Alarm {
                clear: self.leader.filter(|_| rng.ratio(1, 2)),
            },
            Action::Defragment => R::Defragment,
            Action::Snapshot => R::Snapshot,
            Action::MoveLeader if self.members.is_empty() => return None,
            Action::MoveLeader => R::MoveLeader {
                target: rng.pick(&self.members).id,
            },
            Action::MoveLeaderToLearner => R::MoveLeader { target: learner? },
        })
    }
}

impl squall_scenario::workloads::Source for Source {
    type Ask = Op;
    type Answer = Output;

    fn next(&mut self) -> Option<(OpTiming, Op)> {
        self.ordinal += 1;
        let mut rng = stream(self.seed, &format!("{} call {}", self.client, self.ordinal));
        let timing = pause(self.think.draw(&mut rng));
        let request = (0..4).find_map(|_| {
            let action = self.actions.pick(&mut rng, |_| true)?;
            self.request(action, &mut rng)
        });
        let request = request.unwrap_or(AdminRequest::List { linearizable: true });
        // Statuses and hashes are compared across nodes.
        let hop = match request {
            AdminRequest::Status | AdminRequest::HashKv { .. } => rng.below(5) as u32,
            _ => draw_hop(&mut rng),
        };
        Some((timing, Call::Admin { hop, request }.into()))
    }

    fn probe(&self) -> Op {
        let request = AdminRequest::List { linearizable: true };
        Call::Admin { hop: 0, request }.into()
    }

    fn answered(&mut self, op: &Op, response: &Answer) {
        let (Some(Call::Admin { request, .. }), Some(reply)) = (op.call(), response.output.reply())
        else {
            return;
        };
        let header = reply.header.unwrap_or_default();
        self.revision = self.revision.max(header.revision);
        (self.responder, self.leader) = (None, None);
        match (request, &reply.body) {
            (_, Body::Members { members, .. }) => {
                let is_current = *request
                    != AdminRequest::List {
                        linearizable: false,
                    };
                let responder = members
                    .iter()
                    .find(|it| is_current && it.id.0 == header.member);
                self.responder = responder.cloned();
                self.members.clone_from(members);
                if let AdminRequest::Remove { member } = request {
                    self.removed.push(*member);
                }
            }
            (_, Body::Status(status)) => {
                self.leader = Some(MemberId(status.leader)).filter(|it| it.0 != 0)
            }
            (AdminRequest::HashKv { revision: 0 }, Body::Hash { .. }) => {
                self.hashed = header.revision
            }
            (AdminRequest::HashKv { revision }, Body::Hash { .. }) => self.hashed = *revision,
            (AdminRequest::HashKv { revision }, _) if *revision == self.hashed => self.hashed = 0,
            (AdminRequest::Remove { member }, _) => self.members.retain(|it| it.id != *member),
            _ => {}
        }
    }

    fn unanswered(&mut self, _op: &Op) {
        (self.responder, self.leader) = (None, None);
    }
}
