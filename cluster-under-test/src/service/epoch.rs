//! Epochs of shards, as clients speak of them. Each time that a shard moves, its epoch grows by one.
//!
//! Revisions are promised by the Raft group that has the shard. A client that goes by revisions which it was told before says in which epoch
//! that was: then it is served in that epoch, or told the present one.

use crate::{mvcc::RequestError, slot::Slot};
use tonic::{
    Request, Response, Status,
    metadata::{Ascii, MetadataMap, MetadataValue},
};

/// The metadata's name, in requests and in answers.
const HEADER: &str = "squall-epoch";
/// The same, parsed once: a lookup by text parses it in each request.
static NAME: http::HeaderName = http::HeaderName::from_static(HEADER);

/// The metadata of a request about a shard that its client knows in this epoch, with its name.
pub fn epoch_header(epoch: u64) -> (&'static str, MetadataValue<Ascii>) {
    (HEADER, epoch.into())
}

/// In which epoch a shard was served, by the metadata of the answer; or in which it is now, by that of a refusal. `None`: data that is in one
/// place has none.
pub fn epoch_of(metadata: &MetadataMap) -> Option<u64> {
    metadata.as_ref().get(&NAME)?.to_str().ok()?.parse().ok()
}

/// What a request is about.
#[derive(Clone, Copy)]
pub(crate) struct About {
    /// The slot of its keys, where slots matter.
    pub(super) slot: Option<Slot>,
    /// The epoch in which the client knows it, if the client cares.
    known: Option<u64>,
}

impl From<Option<Slot>> for About {
    fn from(slot: Option<Slot>) -> About {
        About { slot, known: None }
    }
}

impl About {
    /// Adds the epoch that the request names.
    ///
    /// # Errors
    /// Where it names one that is no number, or where nothing has an epoch.
    pub(crate) fn of<T>(request: &Request<T>, slot: Option<Slot>) -> Result<About, Status> {
        let Some(value) = request.metadata().as_ref().get(&NAME) else {
            return Ok(slot.into());
        };
        if slot.is_none() {
            return Err(Status::invalid_argument(format!(
                "squall: this request is about no shard that could move: leave {HEADER} out of the metadata"
            )));
        }
        let known = value.to_str().ok().and_then(|value| value.parse().ok());
        let wrong = || {
            Status::invalid_argument(format!(
                "squall: {HEADER} is a number, from the metadata of an earlier answer"
            ))
        };
        known
            .map(|known| About {
                slot,
                known: Some(known),
            })
            .ok_or_else(wrong)
    }

    /// Whether the client goes by a later epoch than this.
    pub(super) fn is_after(self, epoch: u64) -> bool {
        self.known > Some(epoch)
    }

    /// Refuses where the client goes by another epoch than that of now, which it is told.
    pub(super) fn check(self, now: u64) -> Result<(), Status> {
        if self.known.is_none_or(|known| known == now) {
            return Ok(());
        }
        let mut status = Status::from(RequestError::ShardMoved);
        status.metadata_mut().insert(HEADER, now.into());
        Err(status)
    }
}

/// An answer, and in which epoch of its shard it was given, if it has any.
pub(super) fn given<T>(answer: T, epoch: Option<u64>) -> Response<T> {
    let mut response = Response::new(answer);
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
    fn who_goes_by_another_epoch_is_told_the_present_one() {
        let about = |epoch: &'static str, slot: Option<Slot>| {
            let mut request = Request::new(());
            request
                .metadata_mut()
                .insert(HEADER, MetadataValue::from_static(epoch));
            About::of(&request, slot)
        };
        let told = |known: &'static str, now: u64| {
            about(known, Some(Slot(1)))
                .unwrap()
                .check(now)
                .map_err(|status| epoch_of(status.metadata()))
        };
        assert_eq!(
            [told("3", 3), told("2", 3), told("4", 3)],
            [Ok(()), Err(Some(3)), Err(Some(3))]
        );
        assert_eq!(
            About::of(&Request::new(()), Some(Slot(1)))
                .unwrap()
                .check(9)
                .map_err(|_| ()),
            Ok(()),
            "who says none does not care"
        );
        for (epoch, slot) in [
            ("x", Some(Slot(1))),
            ("", Some(Slot(1))),
            ("-1", Some(Slot(1))),
            ("1", None),
        ] {
            assert_eq!(
                about(epoch, slot).map(drop).unwrap_err().code(),
                Code::InvalidArgument,
                "{epoch:?}"
            );
        }
        assert_eq!(epoch_of(given((), Some(7)).metadata()), Some(7));
        assert_eq!(epoch_of(given((), None).metadata()), None);
    }
}
