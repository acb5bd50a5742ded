//! Merges the watch streams of several Raft groups into one client stream.
//!
//! Each watch belongs to one group and reports that group's revisions. Watch ids are assigned here,
//! because the groups' ids would collide. No single revision describes several groups, so a
//! progress request gets a separate response for each watch.
//!
//! etcd responds to create and cancel requests in their order, and clients rely on that to match the
//! responses. Groups respond independently, so a request is deferred if its response could overtake
//! an earlier one.

use super::{ResponseStream, RoutedRequest, WatchService, requests::range_error};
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

/// The watch stream of one group.
struct GroupStream {
    /// The sender for requests, or `None` once the client has closed its side.
    requests: Option<mpsc::UnboundedSender<RoutedRequest>>,
    responses: ResponseStream,
    /// The ids of the watches whose creation the group has not confirmed yet, oldest first.
    creating: VecDeque<i64>,
}

/// A client's watch stream in a sharded cluster, which merges the streams of several Raft groups.
pub(super) struct MergedStream<E: Env> {
    service: WatchService<E>,
    requests: Option<Streaming<WatchRequest>>,
    streams: BTreeMap<u64, GroupStream>,
    /// The id of the Raft group that serves each watch, by watch id.
    watches: BTreeMap<i64, u64>,
    next_id: i64,
    /// The id of the watch whose cancellation its group has not confirmed yet.
    cancelling: Option<i64>,
    /// The request that waits for earlier responses. No further request is read meanwhile.
    deferred: Option<RequestUnion>,
    /// The group that responded last. For fairness, the others are polled first.
    last_group: u64,
    responses: VecDeque<WatchResponse>,
}

enum Wakeup {
    Request(Result<Option<WatchRequest>, Status>),
    Response(u64, Option<Result<WatchResponse, Status>>),
}

impl<E: Env> MergedStream<E> {
    pub(super) fn new(service: WatchService<E>, requests: Streaming<WatchRequest>) -> Self {
        let (parts, watches, responses) = (BTreeMap::new(), BTreeMap::new(), VecDeque::new());
        MergedStream {
            service,
            requests: Some(requests),
            streams: parts,
            watches,
            next_id: 0,
            cancelling: None,
            deferred: None,
            last_group: 0,
            responses,
        }
    }

    pub(super) async fn next(&mut self) -> Option<Result<WatchResponse, Status>> {
        loop {
            if let Some(response) = self.responses.pop_front() {
                return Some(Ok(response));
            }
            if self.deferred.is_some() && !self.awaits_response(None) {
                let request_union = self.deferred.take();
                self.handle_request(WatchRequest { request_union });
                continue;
            }
            match self.wait().await {
                Wakeup::Request(Ok(Some(request))) => self.handle_request(request),
                Wakeup::Request(Ok(None)) => {
                    self.requests = None;
                    self.streams
                        .values_mut()
                        .for_each(|part| part.requests = None);
                }
                Wakeup::Request(Err(status)) => return Some(Err(status)),
                Wakeup::Response(group, Some(Ok(response))) => {
                    self.handle_response(group, response)
                }
                Wakeup::Response(_, Some(Err(status))) => return Some(Err(status)),
                Wakeup::Response(_, None) => {
                    return Some(Err(Status::unavailable("etcdserver: server stopped")));
                }
            }
        }
    }

    /// Returns whether a cancellation is unconfirmed, or a creation in a group other than `except`.
    fn awaits_response(&self, except: Option<u64>) -> bool {
        let mut streams = self.streams.iter();
        self.cancelling.is_some()
            || streams.any(|(group, part)| Some(*group) != except && !part.creating.is_empty())
    }

    async fn wait(&mut self) -> Wakeup {
        let MergedStream {
            requests,
            streams: parts,
            last_group: last,
            deferred,
            ..
        } = self;
        let next_request = async {
            match requests.as_mut().filter(|_| deferred.is_none()) {
                Some(requests) => requests.message().await,
                None => std::future::pending().await,
            }
        };
        let next_response = poll_fn(|cx| {
            let mut groups: Vec<(&u64, &mut GroupStream)> = parts.iter_mut().collect();
            let after = groups.partition_point(|(group, _)| **group <= *last);
            groups.rotate_left(after);
            for (group, part) in groups {
                if let Poll::Ready(response) = part.responses.poll_next_unpin(cx) {
                    *last = *group;
                    return Poll::Ready((*group, response));
                }
            }
            Poll::Pending
        });
        tokio::select! {
            biased;
            next_request = next_request => Wakeup::Request(next_request),
            (group, response) = next_response => Wakeup::Response(group, response),
        }
    }

    fn handle_request(&mut self, request: WatchRequest) {
        match request.request_union {
            Some(RequestUnion::CreateRequest(create)) => self.create(create),
            cancel @ Some(RequestUnion::CancelRequest(_)) if self.awaits_response(None) => {
                self.deferred = cancel;
            }
            Some(RequestUnion::CancelRequest(cancel)) => {
                if let Some(group) = self.watches.get(&cancel.watch_id) {
                    self.cancelling = Some(cancel.watch_id);
                    self.send(*group, RequestUnion::CancelRequest(cancel), None);
                }
            }
            Some(RequestUnion::ProgressRequest(progress)) => {
                self.streams.keys().for_each(|group| {
                    self.send(*group, RequestUnion::ProgressRequest(progress), None)
                });
            }
            None => {}
        }
    }

    /// Returns the route to the group that serves a new watch, or the response that rejects it.
    fn route(&self, create: &WatchCreateRequest) -> Result<Route<E>, Box<WatchResponse>> {
        let rejection = |by: &Replica<E>, reason: &str| {
            Box::new(WatchResponse {
                header: by.header_now(),
                watch_id: -1,
                created: true,
                canceled: true,
                cancel_reason: reason.to_string(),
                ..Default::default()
            })
        };
        let shards = &self.service.shards;
        let slot = shards
            .slot_of_range(&create.key, &create.range_end)
            .map_err(|status| rejection(shards.first(), status.message()))?;
        let route = shards.route(slot);
        // Reject an invalid range here, so that it does not consume an id.
        if let Some(reason) = range_error(&create.key, &create.range_end) {
            return Err(rejection(&route.replica, reason));
        }
        if create.watch_id != 0 && self.watches.contains_key(&create.watch_id) {
            let reason = "mvcc: duplicate watch ID provided on the WatchStream";
            return Err(rejection(&route.replica, reason));
        }
        Ok(route)
    }

    fn create(&mut self, mut create: WatchCreateRequest) {
        // As in etcd, an empty key means the lowest key.
        if create.key.is_empty() {
            create.key = Bytes::from_static(b"\0");
        }
        let route = self.route(&create);
        if self.awaits_response(route.as_ref().ok().map(|route| route.replica.group)) {
            self.deferred = Some(RequestUnion::CreateRequest(create));
            return;
        }
        let Route { replica, mark } = match route {
            Ok(route) => route,
            Err(rejection) => return self.responses.push_back(*rejection),
        };
        if create.watch_id == 0 {
            while self.watches.contains_key(&self.next_id) {
                self.next_id += 1;
            }
            // The first id is 0, which asks the group to assign one. The group also assigns 0
            // first.
            create.watch_id = self.next_id;
            self.next_id += 1;
        }
        let group = replica.group;
        let service = &self.service;
        let part = self.streams.entry(group).or_insert_with(|| {
            let (sender, mut receiver) = mpsc::unbounded_channel();
            let requests = futures_util::stream::poll_fn(move |cx| {
                receiver.poll_recv(cx).map(|request| request.map(Ok))
            });
            GroupStream {
                requests: Some(sender),
                responses: service.responses(replica, Box::pin(requests)),
                creating: VecDeque::new(),
            }
        });
        part.creating.push_back(create.watch_id);
        self.watches.insert(create.watch_id, group);
        self.send(group, RequestUnion::CreateRequest(create), mark);
    }

    fn send(&self, group: u64, request: RequestUnion, mark: Option<SlotMark>) {
        if let Some(sender) = self
            .streams
            .get(&group)
            .and_then(|part| part.requests.as_ref())
        {
            // If the group's stream has ended, its response side reports that.
            let _ = sender.send(RoutedRequest {
                request: WatchRequest {
                    request_union: Some(request),
                },
                mark,
            });
        }
    }

    fn handle_response(&mut self, group: u64, response: WatchResponse) {
        let requested_id = if response.created {
            self.streams
                .get_mut(&group)
                .and_then(|part| part.creating.pop_front())
        } else {
            None
        };
        if response.canceled {
            self.cancelling
                .take_if(|id| !response.created && *id == response.watch_id);
            self.watches.remove(
                &requested_id
                    .filter(|_| response.watch_id < 0)
                    .unwrap_or(response.watch_id),
            );
        }
        if response.watch_id < 0 && !response.created && self.streams.len() > 1 {
            let of_group = self.watches.iter().filter(|(_, of)| **of == group);
            return self.responses.extend(of_group.map(|(id, _)| WatchResponse {
                watch_id: *id,
                ..response.clone()
            }));
        }
        self.responses.push_back(response);
    }
}
