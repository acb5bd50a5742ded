//! One stream of watches over several Raft groups: each watch is one group's, and is told that group's revisions.
//!
//! Ids are given here, since each group would give the same ones. Asked how far a stream over several groups is, each watch is told by itself:
//! there is no revision that is right for all.

use super::{Answers, Asked, WatchService, requests::refused_range};
use crate::{
    pb::{
        etcdserverpb::{
            WatchCreateRequest, WatchRequest, WatchResponse, watch_request::RequestUnion,
        },
        internal::SlotMark,
    },
    service::{Replica, shards::Route},
};
use bytes::Bytes;
use futures_util::StreamExt as _;
use squall_env::Env;
use std::{
    collections::{BTreeMap, VecDeque},
    future::poll_fn,
    task::Poll,
};
use tokio::sync::mpsc;
use tonic::{Status, Streaming};

/// What one group is asked, and what it tells.
struct Part {
    /// `None` once no more is asked.
    ask: Option<mpsc::UnboundedSender<Asked>>,
    answers: Answers,
    /// The watches that it was asked for, and has not answered yet.
    beginning: VecDeque<i64>,
}

/// A stream, as its client sees it.
pub(super) struct Merged<E: Env> {
    service: WatchService<E>,
    requests: Option<Streaming<WatchRequest>>,
    parts: BTreeMap<u64, Part>,
    /// The group of each watch.
    watches: BTreeMap<i64, u64>,
    next_id: i64,
    /// Which group was heard last: the others come first.
    last: u64,
    answers: VecDeque<WatchResponse>,
}

enum Woken {
    Asked(Result<Option<WatchRequest>, Status>),
    Told(u64, Option<Result<WatchResponse, Status>>),
}

impl<E: Env> Merged<E> {
    pub(super) fn new(service: WatchService<E>, requests: Streaming<WatchRequest>) -> Self {
        let (parts, watches, answers) = (BTreeMap::new(), BTreeMap::new(), VecDeque::new());
        Merged {
            service,
            requests: Some(requests),
            parts,
            watches,
            next_id: 0,
            last: 0,
            answers,
        }
    }

    pub(super) async fn next(&mut self) -> Option<Result<WatchResponse, Status>> {
        loop {
            if let Some(answer) = self.answers.pop_front() {
                return Some(Ok(answer));
            }
            match self.wait().await {
                Woken::Asked(Ok(Some(request))) => self.asked(request),
                Woken::Asked(Ok(None)) => {
                    self.requests = None;
                    self.parts.values_mut().for_each(|part| part.ask = None);
                }
                Woken::Asked(Err(status)) => return Some(Err(status)),
                Woken::Told(group, Some(Ok(answer))) => self.told(group, answer),
                Woken::Told(_, Some(Err(status))) => return Some(Err(status)),
                Woken::Told(_, None) => {
                    return Some(Err(Status::unavailable("etcdserver: server stopped")));
                }
            }
        }
    }

    async fn wait(&mut self) -> Woken {
        let Merged {
            requests,
            parts,
            last,
            ..
        } = self;
        let asked = async {
            match requests {
                Some(requests) => requests.message().await,
                None => std::future::pending().await,
            }
        };
        let told = poll_fn(|cx| {
            let mut groups: Vec<(&u64, &mut Part)> = parts.iter_mut().collect();
            let after = groups.partition_point(|(group, _)| **group <= *last);
            groups.rotate_left(after);
            for (group, part) in groups {
                if let Poll::Ready(answer) = part.answers.poll_next_unpin(cx) {
                    *last = *group;
                    return Poll::Ready((*group, answer));
                }
            }
            Poll::Pending
        });
        tokio::select! {
            biased;
            asked = asked => Woken::Asked(asked),
            (group, answer) = told => Woken::Told(group, answer),
        }
    }

    fn asked(&mut self, request: WatchRequest) {
        match request.request_union {
            Some(RequestUnion::CreateRequest(create)) => self.create(create),
            Some(RequestUnion::CancelRequest(cancel)) => {
                if let Some(group) = self.watches.get(&cancel.watch_id) {
                    self.ask(*group, RequestUnion::CancelRequest(cancel), None);
                }
            }
            Some(RequestUnion::ProgressRequest(progress)) => {
                self.parts.keys().for_each(|group| {
                    self.ask(*group, RequestUnion::ProgressRequest(progress), None)
                });
            }
            None => {}
        }
    }

    fn create(&mut self, mut create: WatchCreateRequest) {
        // As etcd: an empty key is the lowest one.
        if create.key.is_empty() {
            create.key = Bytes::from_static(b"\0");
        }
        let refused = |by: &Replica<E>, why: &str| {
            let (header, cancel_reason) = (by.header_now(), why.to_string());
            WatchResponse {
                header,
                watch_id: -1,
                created: true,
                canceled: true,
                cancel_reason,
                ..Default::default()
            }
        };
        let slot = match self
            .service
            .shards
            .slot_of_range(&create.key, &create.range_end)
        {
            Ok(slot) => slot,
            Err(status) => {
                return self
                    .answers
                    .push_back(refused(self.service.shards.first(), status.message()));
            }
        };
        let Route { replica, mark } = self.service.shards.route(slot);
        // It takes no id.
        if let Some(why) = refused_range(&create.key, &create.range_end) {
            return self.answers.push_back(refused(&replica, why));
        }
        if create.watch_id != 0 && self.watches.contains_key(&create.watch_id) {
            return self.answers.push_back(refused(
                &replica,
                "mvcc: duplicate watch ID provided on the WatchStream",
            ));
        }
        if create.watch_id == 0 {
            while self.watches.contains_key(&self.next_id) {
                self.next_id += 1;
            }
            // The first one is 0, which asks its group for an id: that is 0, too.
            create.watch_id = self.next_id;
            self.next_id += 1;
        }
        let group = replica.group;
        let service = &self.service;
        let part = self.parts.entry(group).or_insert_with(|| {
            let (ask, mut asked) = mpsc::unbounded_channel();
            let requests = futures_util::stream::poll_fn(move |cx| {
                asked.poll_recv(cx).map(|request| request.map(Ok))
            });
            Part {
                ask: Some(ask),
                answers: service.answers(replica, Box::pin(requests)),
                beginning: VecDeque::new(),
            }
        });
        part.beginning.push_back(create.watch_id);
        self.watches.insert(create.watch_id, group);
        self.ask(group, RequestUnion::CreateRequest(create), mark);
    }

    fn ask(&self, group: u64, request: RequestUnion, mark: Option<SlotMark>) {
        if let Some(ask) = self.parts.get(&group).and_then(|part| part.ask.as_ref()) {
            // Who listens no more has told so.
            let _ = ask.send(Asked {
                request: WatchRequest {
                    request_union: Some(request),
                },
                mark,
            });
        }
    }

    fn told(&mut self, group: u64, answer: WatchResponse) {
        let asked_for = if answer.created {
            self.parts
                .get_mut(&group)
                .and_then(|part| part.beginning.pop_front())
        } else {
            None
        };
        if answer.canceled {
            self.watches.remove(
                &asked_for
                    .filter(|_| answer.watch_id < 0)
                    .unwrap_or(answer.watch_id),
            );
        }
        if answer.watch_id < 0 && !answer.created && self.parts.len() > 1 {
            let of_group = self.watches.iter().filter(|(_, of)| **of == group);
            return self.answers.extend(of_group.map(|(id, _)| WatchResponse {
                watch_id: *id,
                ..answer.clone()
            }));
        }
        self.answers.push_back(answer);
    }
}
