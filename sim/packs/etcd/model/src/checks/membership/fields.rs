//! Checks every field of the responses to the membership requests of `requests: all`.

use crate::{
    checks::{Witness, facts::Facts, witness},
    ops::{
        CompletedOp, MemberId, MemberInfo, MemberOp, MemberOutput, Op, OpEnd, Output,
        call::{AdminRequest, Body, Call, Member, Rejection},
    },
};
use std::collections::BTreeSet;

/// Returns the request and, if it has one, the response of a [`Call::Admin`].
fn admin(op: &CompletedOp) -> Option<(&AdminRequest, Option<&Body>)> {
    let Call::Admin { request, .. } = op.ask.call()? else {
        return None;
    };
    let reply = op.output().and_then(Output::reply);
    Some((request, reply.map(|reply| &reply.body)))
}

/// Returns the membership operations among `ops` as [`MemberOp`]s. The response to a change also
/// becomes a list, because it has the members after that change.
pub(super) fn to_member_ops(ops: &[CompletedOp]) -> Vec<CompletedOp> {
    let mut all = vec![];
    for op in ops {
        let Some((request, body)) = admin(op) else {
            all.extend(matches!(op.ask, Op::Member(_)).then(|| op.clone()));
            continue;
        };
        let mut add = |request, output| {
            let end = match (&op.end, body) {
                (OpEnd::Ok(at, _), Some(Body::Rejected { .. })) => OpEnd::Fail(*at),
                (OpEnd::Ok(at, _), _) => OpEnd::Ok(*at, Output::Member(output)),
                (other, _) => other.clone(),
            };
            let ask = Op::Member(request);
            all.push(CompletedOp {
                ask,
                end,
                ..op.clone()
            });
        };
        match request {
            AdminRequest::List {
                linearizable: false,
            } => continue,
            AdminRequest::Remove { member } => {
                add(MemberOp::Remove { member: *member }, MemberOutput::Removed);
            }
            _ => {}
        }
        if let Some(Body::Members { added, members }) = body {
            if let Some(added) = added {
                let (url, member) = (added.peer_urls.join(","), added.id);
                add(MemberOp::AddLearner { url }, MemberOutput::Added { member });
            }
            let members = members
                .iter()
                .filter(|it| !it.is_node)
                .map(|it| MemberInfo {
                    member: it.id,
                    learner: it.learner,
                });
            let members = members.collect();
            add(MemberOp::List, MemberOutput::Members { members });
        }
    }
    all
}

fn is_valid(urls: &[String]) -> bool {
    !urls.is_empty()
        && urls
            .iter()
            .all(|url| url.starts_with("http://") || url.starts_with("https://"))
}

fn same_urls(first: &[String], second: &[String]) -> bool {
    first.len() == second.len() && first.iter().all(|url| second.contains(url))
}

/// The membership requests of a history.
struct History<'v> {
    facts: &'v Facts,
    /// The operations that are [`Call::Admin`].
    calls: Vec<(&'v CompletedOp, &'v AdminRequest, Option<&'v Body>)>,
    /// The result of [`to_member_ops`].
    member_ops: &'v [CompletedOp],
}

/// Checks the responses to [`Call::Admin`]. `member_ops` is the result of [`to_member_ops`].
pub(super) fn check(
    ops: &[CompletedOp],
    member_ops: &[CompletedOp],
    facts: &Facts,
) -> Option<Witness> {
    let calls = ops
        .iter()
        .filter_map(|op| admin(op).map(|(request, body)| (op, request, body)));
    let history = History {
        facts,
        calls: calls.collect(),
        member_ops,
    };
    history.calls.iter().find_map(|(op, request, body)| {
        let problem = match (*body)? {
            Body::Members { added, members } => history
                .check_success(op, request, added.as_ref(), members)
                .or_else(|| history.check_list(op, request, members))?,
            Body::Rejected { reason, .. } => history.check_rejection(op, request, reason)?,
            _ => return None,
        };
        let summary = format!(
            "{}'s {} `{request}` returned `{}`, but {problem}",
            op.client,
            op.id,
            op.output()?
        );
        Some(witness("wrong-response", &[op], summary))
    })
}

impl History<'_> {
    /// Returns the removals of `member` that may have taken effect.
    fn removals(&self, member: MemberId) -> impl Iterator<Item = &CompletedOp> {
        self.member_ops.iter().filter(move |op| {
            op.ask == Op::Member(MemberOp::Remove { member }) && !matches!(op.end, OpEnd::Fail(_))
        })
    }

    /// Returns the operation that added `member`, if a response shows it.
    fn addition(&self, member: MemberId) -> Option<&CompletedOp> {
        let added = Output::Member(MemberOutput::Added { member });
        self.member_ops
            .iter()
            .find(|op| op.output() == Some(&added))
    }

    /// Returns whether `member` certainly existed during the whole of `op`.
    fn exists_during(&self, member: MemberId, op: &CompletedOp) -> bool {
        self.addition(member)
            .is_some_and(|added| added.ended_at < op.invoked_at)
            && self
                .removals(member)
                .all(|it| it.id == op.id || it.invoked_at > op.ended_at)
    }

    /// Returns whether `member` was removed before `op`, or if the client made up its id.
    fn is_absent_before(&self, member: MemberId, op: &CompletedOp) -> bool {
        self.removals(member).any(|it| it.ended_at < op.invoked_at)
            || !self.is_known_before(member, op)
    }

    /// Returns whether a response before `op` mentions `member`.
    fn is_known_before(&self, member: MemberId, op: &CompletedOp) -> bool {
        let mentions = |it: &CompletedOp| match it.output() {
            Some(Output::Member(MemberOutput::Added { member: id })) => *id == member,
            Some(Output::Member(MemberOutput::Members { members })) => {
                members.iter().any(|it| it.member == member)
            }
            Some(Output::Reply(reply)) => match &reply.body {
                Body::Members { members, .. } => members.iter().any(|it| it.id == member),
                Body::Status(status) => status.leader == member.0,
                _ => false,
            },
            _ => false,
        };
        let all = self
            .member_ops
            .iter()
            .chain(self.calls.iter().map(|call| call.0));
        all.filter(|it| it.ended_at < op.invoked_at).any(mentions)
    }

    /// Returns the problem with a request's success and its own effect, if there is one.
    fn check_success(
        &self,
        op: &CompletedOp,
        request: &AdminRequest,
        added: Option<&Member>,
        members: &[Member],
    ) -> Option<&'static str> {
        let listed = |id: &MemberId| members.iter().find(|it| it.id == *id);
        match request {
            AdminRequest::Update { member, .. }
            | AdminRequest::Promote { member }
            | AdminRequest::Remove { member }
                if self.is_absent_before(*member, op) =>
            {
                Some("that member did not exist")
            }
            AdminRequest::Add { urls, .. } if !is_valid(urls) => Some("its URLs are invalid"),
            // The built-in cluster has etcd's default limit of one learner.
            AdminRequest::Add { learner: true, .. }
                if self.facts.is_built_in
                    && members
                        .iter()
                        .any(|it| it.learner && self.exists_during(it.id, op)) =>
            {
                Some("the cluster already had a learner")
            }
            AdminRequest::Add { learner, .. } => {
                let is_removal = |it: &CompletedOp| {
                    matches!(it.ask, Op::Member(MemberOp::Remove { .. }))
                        && it.invoked_at < op.ended_at
                        && it.ended_at > op.invoked_at
                };
                let may_be_removed = self.member_ops.iter().any(is_removal);
                match added {
                    None => (!may_be_removed).then_some("it does not include the new member"),
                    Some(added) if self.is_known_before(added.id, op) => Some("that id was in use"),
                    Some(added) if added.learner != *learner => {
                        Some("the new member has the wrong role")
                    }
                    Some(added) => (listed(&added.id).is_none() && !may_be_removed)
                        .then_some("the list does not include the new member"),
                }
            }
            AdminRequest::Remove { member } => listed(member).map(|_| "it still lists that member"),
            AdminRequest::Promote { member } => {
                let was_node_learner = self.facts.learners.contains(&member.0);
                match self.addition(*member) {
                    Some(_) => Some("that learner has never started"),
                    None if self.facts.is_built_in && !was_node_learner => {
                        Some("that member was not a learner that has started")
                    }
                    None => None,
                }
            }
            _ => None,
        }
    }

    /// Returns the problem with the members in a response, if there is one.
    fn check_list(
        &self,
        op: &CompletedOp,
        request: &AdminRequest,
        members: &[Member],
    ) -> Option<&'static str> {
        let (mut ids, mut urls) = (BTreeSet::new(), BTreeSet::new());
        let is_current = *request
            != AdminRequest::List {
                linearizable: false,
            };
        for member in members {
            if member.id.0 == 0 || !ids.insert(member.id) || member.peer_urls.is_empty() {
                return Some("a member has no URL, no id or another member's id");
            }
            if !member.peer_urls.iter().all(|url| urls.insert(url)) {
                return Some("two members have the same peer URL");
            }
            let Some(added) = self.addition(member.id) else {
                continue;
            };
            if !member.name.is_empty() || !member.client_urls.is_empty() {
                return Some("a member that has never started has a name or client URLs");
            }
            let writes = self.url_writes(member.id, added);
            // The response to a change includes that change.
            let is_before = |it: &CompletedOp| it.ended_at < op.invoked_at || it.id == op.id;
            let is_overwritten = |write: &CompletedOp| {
                let mut later = writes
                    .iter()
                    .filter(|(it, _)| it.invoked_at > write.ended_at);
                is_current && later.any(|(it, _)| is_before(it))
            };
            let explains = |(write, urls): &(&CompletedOp, Vec<String>)| {
                same_urls(urls, &member.peer_urls)
                    && write.invoked_at < op.ended_at
                    && !is_overwritten(write)
            };
            if !writes.iter().any(explains) {
                return Some("a member does not have the URLs that it was last given");
            }
        }
        None
    }

    /// Returns the operations that may have set the URLs of `member`, with those URLs.
    fn url_writes<'a>(
        &'a self,
        member: MemberId,
        added: &'a CompletedOp,
    ) -> Vec<(&'a CompletedOp, Vec<String>)> {
        let mut writes = vec![];
        for (op, request, body) in &self.calls {
            let has_failed =
                matches!(op.end, OpEnd::Fail(_)) || matches!(body, Some(Body::Rejected { .. }));
            match request {
                AdminRequest::Add { urls, .. } if op.id == added.id => {
                    writes.push((*op, urls.clone()))
                }
                AdminRequest::Update { member: id, urls } if *id == member && !has_failed => {
                    writes.push((*op, urls.clone()));
                }
                _ => {}
            }
        }
        if let Op::Member(MemberOp::AddLearner { url }) = &added.ask
            && writes.iter().all(|(op, _)| op.id != added.id)
        {
            writes.push((added, vec![url.clone()]));
        }
        writes
    }

    /// Returns the reason why a request must not be rejected for `reason`, if there is one.
    fn check_rejection(
        &self,
        op: &CompletedOp,
        request: &AdminRequest,
        reason: &Rejection,
    ) -> Option<&'static str> {
        use {AdminRequest as A, Rejection as R};
        match (request, reason) {
            (
                A::Update { member, .. } | A::Promote { member } | A::Remove { member },
                R::MemberNotFound,
            ) => self
                .exists_during(*member, op)
                .then_some("that member existed"),
            (A::Add { urls, .. } | A::Update { urls, .. }, R::InvalidUrls) => {
                is_valid(urls).then_some("its URLs are valid")
            }
            (A::Add { urls, .. } | A::Update { urls, .. }, R::UrlExists) => {
                let own = if let A::Update { member, .. } = request {
                    Some(*member)
                } else {
                    None
                };
                // A workload repeats only URLs that it has seen in a list.
                let is_taken = |(it, _, body): &(&CompletedOp, _, Option<&Body>)| {
                    let has_url = |it: &Member| {
                        Some(it.id) != own && it.peer_urls.iter().any(|url| urls.contains(url))
                    };
                    it.ended_at < op.invoked_at
                        && matches!(body, Some(Body::Members { members, .. }) if members.iter().any(has_url))
                };
                (!self.calls.iter().any(is_taken)).then_some("no other member has had those URLs")
            }
            (A::Promote { member }, R::NotLearner) => self
                .exists_during(*member, op)
                .then_some("that member is a learner"),
            (A::Add { learner: true, .. }, R::TooManyLearners)
            | (A::Promote { .. }, R::LearnerNotReady) => None,
            (
                A::List { .. }
                | A::Add { .. }
                | A::Update { .. }
                | A::Promote { .. }
                | A::Remove { .. },
                _,
            ) => Some("that error does not apply to the request"),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::{
        checks::{
            Verdict,
            membership::check,
            script::{Script, rejected},
        },
        ops::{
            MemberId, View,
            call::{AdminRequest as R, Body, Call, Member, Rejection},
        },
    };

    const LEARNER: MemberId = MemberId(1 << 40);

    fn urls(host: &str) -> Vec<String> {
        vec![format!("http://{host}")]
    }

    fn member(id: MemberId, host: &str) -> Member {
        Member {
            id,
            name: String::new(),
            peer_urls: urls(host),
            client_urls: vec![],
            learner: id == LEARNER,
            is_node: false,
        }
    }

    /// Returns a list of a voter at `n1`, and of the learner at `host` if it is given.
    fn list(host: Option<&str>, is_added: bool) -> Body {
        let learner = host.map(|host| member(LEARNER, host));
        Body::Members {
            added: learner.clone().filter(|_| is_added),
            members: [member(MemberId(1), "n1")]
                .into_iter()
                .chain(learner)
                .collect(),
        }
    }

    #[test]
    fn classifies_membership_responses() {
        let add = |urls| R::Add {
            urls,
            learner: true,
        };
        let update = |host| R::Update {
            member: LEARNER,
            urls: urls(host),
        };
        let (remove, promote) = (
            |member| R::Remove { member },
            |member| R::Promote { member },
        );
        let query = |linearizable| R::List { linearizable };
        let at = |host| list(Some(host), false);
        let removed = || (remove(LEARNER), list(None, false));
        let wrong = "wrong-response";
        for (steps, expect) in [
            (
                vec![(update("b"), at("b")), (query(true), at("b"))],
                "valid",
            ),
            (
                vec![(update("b"), at("b")), (query(false), at("a"))],
                "valid",
            ),
            (vec![(update("b"), at("b")), (query(true), at("a"))], wrong),
            (vec![(update("b"), at("a"))], wrong),
            (vec![(update("n1"), at("n1"))], wrong),
            (
                vec![(update("n1"), rejected(Rejection::UrlExists))],
                "valid",
            ),
            (vec![(update("a"), rejected(Rejection::UrlExists))], wrong),
            (
                vec![(update("b"), rejected(Rejection::MemberNotFound))],
                wrong,
            ),
            (vec![(update("b"), rejected(Rejection::InvalidUrls))], wrong),
            (vec![(remove(LEARNER), at("a"))], wrong),
            (vec![(remove(MemberId(77)), at("a"))], wrong),
            (
                vec![
                    removed(),
                    (remove(LEARNER), rejected(Rejection::MemberNotFound)),
                ],
                "valid",
            ),
            (vec![removed(), removed()], wrong),
            (
                vec![removed(), (query(true), at("a"))],
                "removed-member-listed",
            ),
            (vec![removed(), (add(vec![]), list(None, false))], wrong),
            (
                vec![(promote(LEARNER), rejected(Rejection::LearnerNotReady))],
                "valid",
            ),
            (
                vec![(promote(LEARNER), rejected(Rejection::NotLearner))],
                wrong,
            ),
            (vec![(promote(LEARNER), at("a"))], wrong),
            (vec![(promote(MemberId(1)), at("a"))], wrong),
            (vec![(add(urls("b")), at("a"))], wrong),
            (vec![removed(), (add(urls("b")), list(None, false))], wrong),
        ] {
            let first = (add(urls("a")), list(Some("a"), true));
            let script = [first]
                .iter()
                .chain(&steps)
                .cloned()
                .fold(Script::new(), |script, (request, body)| {
                    script.call(Call::Admin { hop: 0, request }, body)
                });
            let verdict = match check(&View::new(&script.entries)) {
                Verdict::Invalid(witness) => witness.kind,
                other => other.as_str(),
            };
            assert_eq!(verdict, expect, "{steps:?}");
        }
    }
}
