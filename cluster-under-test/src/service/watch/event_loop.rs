//! The event loop of one watch stream.

use super::{RoutedRequest, state::StreamState};
use crate::{Failpoint, pb::etcdserverpb::WatchResponse};
use futures_util::{FutureExt as _, TryStreamExt as _};
use squall_env::Env;
use tonic::Status;

/// The reason that an idle stream woke up.
enum Wakeup {
    Applied(bool),
    Request(Result<Option<RoutedRequest>, Status>),
    ProgressDue,
}

impl<E: Env> StreamState<E> {
    pub(super) async fn next(&mut self) -> Option<Result<WatchResponse, Status>> {
        loop {
            if let Some(response) = self.responses.pop_front() {
                if !response.events.is_empty() {
                    // This failpoint can only delay, so ignore its result.
                    let _ = E::failpoint(Failpoint::BeforeWatchSend).await;
                }
                return Some(Ok(response));
            }
            // Handle requests first, so that a client that cannot keep up can still cancel.
            if let Some(next_request) = self
                .requests
                .as_mut()
                .and_then(|requests| requests.try_next().now_or_never())
            {
                match next_request {
                    Ok(Some(request)) => self.handle_request(request),
                    Ok(None) => self.requests = None,
                    Err(status) => return Some(Err(status)),
                }
                continue;
            }
            if self.queue_more() {
                self.serve_progress_requests();
                // Yield between batches, so that a long scan does not starve other tasks.
                if self.responses.is_empty() {
                    yield_now().await;
                }
                continue;
            }
            match self.wait().await {
                Wakeup::Applied(true) => {}
                Wakeup::Applied(false) => {
                    return Some(Err(Status::unavailable("etcdserver: server stopped")));
                }
                Wakeup::Request(Ok(Some(request))) => self.handle_request(request),
                Wakeup::Request(Ok(None)) => self.requests = None,
                Wakeup::Request(Err(status)) => return Some(Err(status)),
                Wakeup::ProgressDue => self.notify_progress(),
            }
        }
    }

    async fn wait(&mut self) -> Wakeup {
        let wants_progress = self.progress_watches > 0;
        let next_request = async {
            match &mut self.requests {
                Some(requests) => requests.try_next().await,
                None => std::future::pending().await,
            }
        };
        let progress_due = async {
            if wants_progress {
                E::sleep_until(self.next_progress_at).await
            } else {
                std::future::pending().await
            }
        };
        tokio::select! {
            biased;
            applied = self.progress.changed() => Wakeup::Applied(applied.is_ok()),
            next_request = next_request => Wakeup::Request(next_request),
            () = progress_due => Wakeup::ProgressDue,
        }
    }
}

/// Yields once, so that other ready tasks can run.
async fn yield_now() {
    let mut waited = false;
    std::future::poll_fn(|cx| {
        if std::mem::replace(&mut waited, true) {
            std::task::Poll::Ready(())
        } else {
            cx.waker().wake_by_ref();
            std::task::Poll::Pending
        }
    })
    .await;
}
