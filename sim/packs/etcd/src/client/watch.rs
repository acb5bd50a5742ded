//! Runs watches and records their events.

use super::{bytes, prefix_range, text, to_unsigned};
use squall_cluster::{
    WATCH_MOVED,
    pb::{
        etcdserverpb::{
            WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse,
            watch_client::WatchClient, watch_create_request::FilterType,
            watch_request::RequestUnion,
        },
        mvccpb::{Event, event::EventType},
    },
};
use squall_env::{Env, timeout_at};
use squall_etcd_model::ops::{Answer, ChangeKind, Output, PrevKeyValue, StreamEvent, WatchEvent};
use squall_rpc::Channel;
use squall_run::StreamSink;
use std::time::Duration;
use tokio::sync::mpsc;
use tonic::{Request, Status};

/// The interval between progress requests.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(700);

fn to_watch_event(event: &Event) -> Option<WatchEvent> {
    let kv = event.kv.as_ref()?;
    let before = event.prev_kv.as_ref().map(|kv| PrevKeyValue {
        value: text(&kv.value),
        revision: to_unsigned(kv.mod_revision),
        created: to_unsigned(kv.create_revision),
        version: to_unsigned(kv.version),
    });
    Some(WatchEvent {
        key: text(&kv.key),
        value: (event.r#type() == EventType::Put).then(|| text(&kv.value)),
        revision: to_unsigned(kv.mod_revision),
        created: to_unsigned(kv.create_revision),
        version: to_unsigned(kv.version),
        before,
    })
}

/// Converts a watch response to the stream event that the history records.
pub(super) fn to_stream_event(reply: &WatchResponse) -> StreamEvent {
    let revision = reply.header.as_ref().map_or(0, |h| to_unsigned(h.revision));
    if reply.canceled {
        let (compacted, why) = (
            to_unsigned(reply.compact_revision),
            reply.cancel_reason.clone(),
        );
        return StreamEvent::Canceled {
            compacted,
            moved: why == WATCH_MOVED,
            why,
        };
    }
    if reply.created {
        return StreamEvent::Created { revision };
    }
    if reply.events.is_empty() {
        StreamEvent::Progress { revision }
    } else {
        StreamEvent::Events {
            revision,
            events: reply.events.iter().filter_map(to_watch_event).collect(),
        }
    }
}

/// The parameters of one watch.
pub(super) struct WatchOptions<'w> {
    pub(super) prefix: &'w str,
    /// If true, watch only the key that equals `prefix`.
    pub(super) single: bool,
    /// The kind of event to filter out.
    pub(super) without: Option<ChangeKind>,
    /// The first revision to report, or `None` to report only new changes.
    pub(super) from: Option<u64>,
    /// If true, request progress notifications periodically.
    pub(super) progress: bool,
    pub(super) duration: Duration,
}

fn filter(without: ChangeKind) -> FilterType {
    match without {
        ChangeKind::Puts => FilterType::Noput,
        ChangeKind::Deletes => FilterType::Nodelete,
    }
}

/// Runs a watch on one node and records its events in `sink`. Returns the revision at which a later
/// watch should resume.
///
/// Creating the watch may take `time_left` minus the watch's duration, but at least 50 ms.
pub(super) async fn watch<E: Env>(
    node: Channel<E>,
    sink: &StreamSink,
    WatchOptions {
        prefix,
        single,
        without,
        from,
        progress,
        duration,
    }: WatchOptions<'_>,
    time_left: Duration,
) -> Result<Answer, Status> {
    let start = E::now();
    let (sender, requests) = mpsc::channel::<WatchRequest>(4);
    let requests = futures_util::stream::unfold(requests, |mut requests| async {
        Some((requests.recv().await?, requests))
    });
    let (key, range_end) = prefix_range(prefix);
    let create = WatchCreateRequest {
        key: if prefix.is_empty() { bytes("\0") } else { key },
        range_end: if single {
            Default::default()
        } else {
            range_end
        },
        filters: without
            .into_iter()
            .map(|kind| filter(kind).into())
            .collect(),
        start_revision: from.map_or(0, |from| from as i64),
        prev_kv: true,
        progress_notify: progress,
        ..Default::default()
    };
    let wrap = |union| WatchRequest {
        request_union: Some(union),
    };
    let _ = sender.send(wrap(RequestUnion::CreateRequest(create))).await;
    if progress {
        // Request progress immediately, while a watch that starts in the past is still catching up.
        // This triggers etcd's bug 15220.
        let _ = sender
            .send(wrap(RequestUnion::ProgressRequest(WatchProgressRequest {})))
            .await;
    }
    let create_deadline = start
        + time_left
            .saturating_sub(duration)
            .max(Duration::from_millis(50));
    let timed_out = || Status::unavailable("timed out creating the watch");
    let mut client = WatchClient::new(node).max_decoding_message_size(usize::MAX);
    let mut responses = timeout_at::<E, _>(create_deadline, client.watch(Request::new(requests)))
        .await
        .map_err(|_| timed_out())??
        .into_inner();
    let (end, mut progress_at) = (start + time_left.min(duration), start + PROGRESS_INTERVAL);
    let mut created = false;
    let mut next = from.unwrap_or(0);
    loop {
        let until = if created {
            end.min(progress_at)
        } else {
            create_deadline
        };
        let reply = match timeout_at::<E, _>(until, responses.message()).await {
            Ok(Ok(Some(reply))) => reply,
            // The stream broke, but the events received so far are still valid.
            Ok(Ok(None) | Err(_)) if created => break,
            Ok(Ok(None)) => {
                return Err(Status::unavailable(
                    "the stream ended before the watch was created",
                ));
            }
            Ok(Err(status)) => return Err(status),
            Err(_) if !created => return Err(timed_out()),
            Err(_) if E::now() >= end => break,
            Err(_) => {
                progress_at = E::now() + PROGRESS_INTERVAL;
                if !progress {
                    continue;
                }
                let _ =
                    sender.try_send(wrap(RequestUnion::ProgressRequest(WatchProgressRequest {})));
                continue;
            }
        };
        let stream_event = to_stream_event(&reply);
        match &stream_event {
            StreamEvent::Created { revision } => {
                created = true;
                next = next.max(if from.is_none() { revision + 1 } else { 0 });
            }
            StreamEvent::Events { events, .. } => {
                next = next.max(events.last().map_or(0, |event| event.revision + 1))
            }
            // Progress that arrives before the `created` response is not about this watch.
            StreamEvent::Progress { .. } if !created => {}
            StreamEvent::Progress { revision } => next = next.max(revision + 1),
            StreamEvent::Canceled { compacted, .. } => {
                // Resume at the oldest revision that has not been compacted.
                next = next.max(*compacted);
                sink.record_event(stream_event.into());
                break;
            }
            StreamEvent::Observing | StreamEvent::Leader { .. } | StreamEvent::Watching(_) => {}
        }
        sink.record_event(stream_event.into());
    }
    Ok(Answer::from(Output::Watched { next }))
}
