//! The `squall-epoch` metadata. A shard's epoch increases by one each time the shard moves.
//!
//! Revisions are specific to the Raft group that owns the shard. A client that relies on earlier
//! revisions sends the epoch in which it saw them. The request is then served in that epoch, or
//! rejected with the current one.

use crate::{mvcc::RequestError, slot::Slot};
use tonic::{
    Request, Response, Status,
    metadata::{Ascii, MetadataMap, MetadataValue},
};

/// The gRPC metadata key that carries a shard's epoch, in both requests and responses.
const HEADER: &str = "squall-epoch";
/// [`HEADER`] in parsed form, because a lookup by string would parse it on every request.
static NAME: http::HeaderName = http::HeaderName::from_static(HEADER);

/// Returns the gRPC metadata key and value that make the server reject a request unless its shard's
/// epoch equals `epoch`. A shard's epoch increases each time the shard moves to another Raft group.
pub fn epoch_header(epoch: u64) -> (&'static str, MetadataValue<Ascii>) {
    (HEADER, epoch.into())
}

/// Returns the shard's epoch from the metadata of a response or a rejection. Returns `None` if the
/// cluster is not sharded.
pub fn epoch_of(metadata: &MetadataMap) -> Option<u64> {
    metadata.as_ref().get(&NAME)?.to_str().ok()?.parse().ok()
}

/// The shard that a request addresses.
#[derive(Clone, Copy)]
pub(crate) struct ShardTarget {
    /// The slot of the request's keys, or `None` if routing does not depend on slots.
    pub(super) slot: Option<Slot>,
    /// The epoch that the client requires the shard to have, if any. The epoch increases each time
    /// the shard moves.
    client_epoch: Option<u64>,
}

impl From<Option<Slot>> for ShardTarget {
    fn from(slot: Option<Slot>) -> ShardTarget {
        ShardTarget {
            slot,
            client_epoch: None,
        }
    }
}

impl ShardTarget {
    /// Combines `slot` with the epoch in the request's metadata.
    ///
    /// # Errors
    /// Fails if the epoch is not a number, or if the request has an epoch but no slot.
    pub(crate) fn from_request<T>(
        request: &Request<T>,
        slot: Option<Slot>,
    ) -> Result<ShardTarget, Status> {
        let Some(value) = request.metadata().as_ref().get(&NAME) else {
            return Ok(slot.into());
        };
        if slot.is_none() {
            return Err(Status::invalid_argument(format!(
                "squall: this request does not address a movable shard: remove {HEADER} from the \
                 metadata"
            )));
        }
        let epoch = value.to_str().ok().and_then(|value| value.parse().ok());
        let wrong = || {
            Status::invalid_argument(format!(
                "squall: {HEADER} must be a number from the metadata of an earlier response"
            ))
        };
        epoch
            .map(|epoch| ShardTarget {
                slot,
                client_epoch: Some(epoch),
            })
            .ok_or_else(wrong)
    }

    /// Returns whether the client requires a later epoch than `epoch`.
    pub(super) fn is_after(self, epoch: u64) -> bool {
        self.client_epoch > Some(epoch)
    }

    /// Fails if the client requires an epoch other than `now`, the shard's current epoch. The
    /// error's metadata carries the current epoch.
    pub(super) fn check(self, now: u64) -> Result<(), Status> {
        if self.client_epoch.is_none_or(|epoch| epoch == now) {
            return Ok(());
        }
        let mut status = Status::from(RequestError::ShardMoved);
        status.metadata_mut().insert(HEADER, now.into());
        Err(status)
    }
}

/// Builds a response with the shard's epoch, if any, in its metadata.
pub(super) fn response_with_epoch<T>(message: T, epoch: Option<u64>) -> Response<T> {
    let mut response = Response::new(message);
    if let Some(epoch) = epoch {
        response.metadata_mut().insert(HEADER, epoch.into());
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;
    use tonic::Code;

    #[test]
    fn epoch_mismatch_reports_the_current_epoch() {
        let target = |epoch: &'static str, slot: Option<Slot>| {
            let mut request = Request::new(());
            request
                .metadata_mut()
                .insert(HEADER, MetadataValue::from_static(epoch));
            ShardTarget::from_request(&request, slot)
        };
        let check = |epoch: &'static str, now: u64| {
            target(epoch, Some(Slot(1)))
                .unwrap()
                .check(now)
                .map_err(|status| epoch_of(status.metadata()))
        };
        assert_eq!(
            [check("3", 3), check("2", 3), check("4", 3)],
            [Ok(()), Err(Some(3)), Err(Some(3))]
        );
        assert_eq!(
            ShardTarget::from_request(&Request::new(()), Some(Slot(1)))
                .unwrap()
                .check(9)
                .map_err(|_| ()),
            Ok(()),
            "a request without an epoch is valid in any epoch"
        );
        for (epoch, slot) in [
            ("x", Some(Slot(1))),
            ("", Some(Slot(1))),
            ("-1", Some(Slot(1))),
            ("1", None),
        ] {
            assert_eq!(
                target(epoch, slot).map(drop).unwrap_err().code(),
                Code::InvalidArgument,
                "{epoch:?}"
            );
        }
        assert_eq!(
            epoch_of(response_with_epoch((), Some(7)).metadata()),
            Some(7)
        );
        assert_eq!(epoch_of(response_with_epoch((), None).metadata()), None);
    }
}
