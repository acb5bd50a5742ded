//! Runs a stream with several watches, and records its requests and responses.

use super::{reply, to_header};
use crate::client::{bytes, watch::to_stream_event};
use squall_client::status_to_failure;
use squall_cluster::pb::etcdserverpb::{
    self as pb, watch_client::WatchClient, watch_create_request::FilterType,
    watch_request::RequestUnion,
};
use squall_env::{Env, timeout, timeout_at};
use squall_etcd_model::ops::{
    LeaseId, StreamEvent,
    call::{
        Body, Envelope, Reply, WatchCreate, WatchMessage, WatchProgress, WatchRequest, WatchStream,
    },
};
use squall_rpc::Channel;
use squall_run::StreamSink;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};
use tokio::sync::mpsc;
use tonic::{Status, Streaming};

/// The interval at which a last progress request is repeated. etcd ignores such a request while a
/// watch is catching up.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(700);

/// An open stream, and what the client needs to resume its watches on another one.
pub(super) struct OpenStream {
    /// The sender of requests, or `None` once the client has closed its side.
    requests: Option<mpsc::UnboundedSender<pb::WatchRequest>>,
    responses: Streaming<pb::WatchResponse>,
    /// The create requests without a response, oldest first.
    creating: VecDeque<WatchCreate>,
    /// The running watches by id. Each start revision is the next one that the watch needs.
    running: BTreeMap<i64, WatchCreate>,
    /// The running watches that the client has cancelled.
    cancelling: BTreeSet<i64>,
    /// The number of progress requests without a response.
    progress_requests: u32,
}

fn to_wire(request: &WatchRequest) -> pb::WatchRequest {
    let request_union = match request {
        WatchRequest::Create(create) => {
            let filters = [
                (create.no_put, FilterType::Noput),
                (create.no_delete, FilterType::Nodelete),
            ];
            let filters = filters.into_iter().filter(|(on, _)| *on);
            Some(RequestUnion::CreateRequest(pb::WatchCreateRequest {
                key: bytes(&create.key),
                range_end: bytes(&create.range_end),
                start_revision: create.start_revision as i64,
                progress_notify: create.progress_notify,
                filters: filters.map(|(_, filter)| filter.into()).collect(),
                prev_kv: create.prev_kv,
                watch_id: create.id,
                fragment: create.fragment,
            }))
        }
        WatchRequest::Cancel { id } => Some(RequestUnion::CancelRequest(pb::WatchCancelRequest {
            watch_id: *id,
        })),
        WatchRequest::Progress => Some(RequestUnion::ProgressRequest(pb::WatchProgressRequest {})),
        WatchRequest::Empty | WatchRequest::CloseSend => None,
    };
    pb::WatchRequest { request_union }
}

fn record(sink: &StreamSink, message: WatchMessage) {
    sink.record_event(StreamEvent::Watching(Box::new(message)).into());
}

impl OpenStream {
    /// Opens a stream with its first request, without which etcd sends no response headers.
    async fn open<E: Env>(
        node: Channel<E>,
        sink: &StreamSink,
        first: &WatchRequest,
    ) -> Result<OpenStream, Status> {
        let (sender, mut receiver) = mpsc::unbounded_channel();
        let _ = sender.send(to_wire(first));
        let requests = futures_util::stream::poll_fn(move |cx| receiver.poll_recv(cx));
        let mut client = WatchClient::new(node).max_decoding_message_size(usize::MAX);
        let mut stream = OpenStream {
            responses: client.watch(requests).await?.into_inner(),
            requests: Some(sender),
            creating: VecDeque::new(),
            running: BTreeMap::new(),
            cancelling: BTreeSet::new(),
            progress_requests: 0,
        };
        record(sink, WatchMessage::Opened);
        stream.on_sent(sink, first);
        Ok(stream)
    }

    /// Sends a request, unless the client has closed its side of the stream.
    fn send(&mut self, sink: &StreamSink, request: &WatchRequest) {
        let Some(sender) = &self.requests else { return };
        if *request != WatchRequest::CloseSend {
            // If the stream is broken, its response side reports that.
            let _ = sender.send(to_wire(request));
        }
        self.on_sent(sink, request);
    }

    fn on_sent(&mut self, sink: &StreamSink, request: &WatchRequest) {
        match request {
            WatchRequest::Create(create) => self.creating.push_back(create.clone()),
            WatchRequest::Cancel { id } if self.running.contains_key(id) => {
                self.cancelling.insert(*id);
            }
            WatchRequest::Progress => self.progress_requests += 1,
            WatchRequest::CloseSend => self.requests = None,
            WatchRequest::Cancel { .. } | WatchRequest::Empty => {}
        }
        record(sink, WatchMessage::Sent(request.clone()));
    }

    fn on_response(
        &mut self,
        sink: &StreamSink,
        response: &pb::WatchResponse,
        progress: &mut WatchProgress,
    ) {
        let (id, event) = (response.watch_id, to_stream_event(response));
        let header = response.header.map(to_header);
        progress.revision = progress.revision.max(header.map_or(0, |it| it.revision));
        let advance = |watch: &mut WatchCreate, next: u64| {
            watch.start_revision = watch.start_revision.max(next);
        };
        match &event {
            StreamEvent::Created { revision } => {
                if let Some(mut watch) = self.creating.pop_front() {
                    if watch.start_revision == 0 {
                        watch.start_revision = revision + 1;
                    }
                    self.running.insert(id, WatchCreate { id, ..watch });
                }
            }
            StreamEvent::Canceled { moved, .. } if response.created => {
                let watch = self.creating.pop_front();
                progress.interrupted.extend(watch.filter(|_| *moved));
            }
            StreamEvent::Canceled {
                compacted, moved, ..
            } => {
                progress.compacted = progress.compacted.max(*compacted);
                let is_wanted = !self.cancelling.remove(&id) && (*moved || *compacted > 0);
                if let Some(mut watch) = self.running.remove(&id).filter(|_| is_wanted) {
                    advance(&mut watch, *compacted);
                    progress.interrupted.push(watch);
                }
            }
            StreamEvent::Events { events, .. } => {
                if let Some((watch, last)) = self.running.get_mut(&id).zip(events.last()) {
                    advance(watch, last.revision + u64::from(!response.fragment));
                }
            }
            StreamEvent::Progress { revision } => {
                if id == -1 {
                    self.progress_requests = self.progress_requests.saturating_sub(1);
                }
                let watches = self.running.values_mut();
                watches
                    .filter(|watch| id == -1 || id == watch.id)
                    .for_each(|watch| advance(watch, revision + 1));
            }
            _ => {}
        }
        let leases = response.events.iter();
        let envelope = Envelope {
            header,
            id,
            created: response.created,
            fragment: response.fragment,
            has_cancel_details: response.compact_revision != 0
                || !response.cancel_reason.is_empty(),
            leases: leases
                .map(|event| LeaseId(event.kv.as_ref().map_or(0, |kv| kv.lease)))
                .collect(),
        };
        record(sink, WatchMessage::Received(envelope));
        sink.record_event(event.into());
    }

    fn awaits_response(&self) -> bool {
        !self.creating.is_empty()
            || !self.cancelling.is_empty()
            || (self.progress_requests > 0 && !self.running.is_empty())
    }
}

/// Runs one period of a stream. `open` holds the stream that stays open between operations.
pub(super) async fn run<E: Env>(
    node: Channel<E>,
    open: &mut Option<OpenStream>,
    sink: &StreamSink,
    op: &WatchStream,
    time_left: Duration,
) -> Result<Reply, Status> {
    let millis = Duration::from_millis;
    let deadline = E::now() + time_left;
    let mut steps = op.steps.iter().peekable();
    let mut stream = if op.continues {
        open.take()
            .ok_or_else(|| Status::not_found("the stream ended when its client restarted"))?
    } else {
        *open = None;
        let first = steps.next().map_or(&WatchRequest::Empty, |it| &it.request);
        let limit = time_left.saturating_sub(millis(op.duration_ms + op.drain_ms));
        timeout::<E, _>(limit.max(millis(50)), OpenStream::open(node, sink, first))
            .await
            .map_err(|_| Status::unavailable("the watch stream did not open in time"))??
    };
    let start = E::now();
    let end = start + millis(op.duration_ms);
    let limit = deadline.min(end + millis(op.drain_ms));
    // The time of the next progress request, once all steps are sent and the duration is over.
    let mut drain_at = end;
    let mut progress = WatchProgress {
        is_open: true,
        ..Default::default()
    };
    loop {
        let now = E::now();
        while let Some(step) = steps.next_if(|step| {
            start + millis(step.at_ms) <= now && (step.pipelined || stream.creating.is_empty())
        }) {
            stream.send(sink, &step.request);
        }
        let is_draining = now >= end && steps.peek().is_none();
        if now >= limit || (is_draining && drain_at > end && !stream.awaits_response()) {
            break;
        }
        if is_draining && now >= drain_at {
            // Do not wait for the earlier requests, which etcd may have ignored.
            stream.progress_requests = 0;
            stream.send(sink, &WatchRequest::Progress);
            drain_at = now + PROGRESS_INTERVAL;
            continue;
        }
        let next_step = steps.peek().map(|step| start + millis(step.at_ms));
        let wake_at = next_step.into_iter().chain([drain_at]);
        let wake_at = wake_at.filter(|at| *at > now).fold(limit, Ord::min);
        let code = match timeout_at::<E, _>(wake_at, stream.responses.message()).await {
            Err(_) => continue,
            Ok(Ok(Some(response))) => {
                stream.on_response(sink, &response, &mut progress);
                continue;
            }
            Ok(Ok(None)) => "ok",
            Ok(Err(status)) => status_to_failure(&status).code,
        };
        let code = code.to_string();
        record(sink, WatchMessage::Ended { code });
        progress.is_open = false;
        break;
    }
    progress.is_open &= op.keep_open && stream.requests.is_some();
    let running = stream.running.values();
    progress.running = running
        .filter(|watch| !stream.cancelling.contains(&watch.id))
        .cloned()
        .collect();
    let unsent = steps.filter_map(|step| match &step.request {
        WatchRequest::Create(create) => Some(create.clone()),
        _ => None,
    });
    progress.interrupted.extend(unsent);
    // The next operation's requests must not be pipelined behind these.
    progress.is_open &= stream.creating.is_empty();
    progress.interrupted.extend(stream.creating.drain(..));
    *open = progress.is_open.then_some(stream);
    Ok(reply(None, Body::Watched(progress)))
}
