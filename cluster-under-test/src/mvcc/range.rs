//! Range reads.

use super::{RangeBugs, RequestError, Store, Version};
use crate::pb::etcdserverpb::{
    RangeRequest, RangeResponse,
    range_request::{SortOrder, SortTarget},
};
use bytes::Bytes;
use squall_collections::DynSort;

/// Executes a range request, and returns the response without a header. Revision 0 means the
/// current revision.
pub fn range(store: &Store, request: &RangeRequest) -> Result<RangeResponse, RequestError> {
    range_with_bugs(store, request, RangeBugs::default())
}

/// Like [`range`], with the given planted bugs enabled.
pub(crate) fn range_with_bugs(
    store: &Store,
    request: &RangeRequest,
    bugs: RangeBugs,
) -> Result<RangeResponse, RequestError> {
    let at = match request.revision {
        requested if requested > store.revision => return Err(RequestError::FutureRevision),
        requested if requested > 0 && requested < store.compacted_for(&request.key) => {
            return Err(RequestError::Compacted);
        }
        requested if requested > 0 => requested,
        _ => store.revision,
    };
    let live = store.scan(&request.key, &request.range_end, at);
    if request.count_only {
        return Ok(RangeResponse {
            count: live.count() as i64,
            ..Default::default()
        });
    }
    let mut found: Vec<(&Bytes, &Version)> = live.collect();
    // `count` ignores the limit and the revision filters.
    let mut count = found.len() as i64;
    let between = |n: i64, min: i64, max: i64| (min == 0 || n >= min) && (max == 0 || n <= max);
    found.retain(|(_, v)| {
        let created = if bugs.create_filter_uses_mod {
            v.mod_revision
        } else {
            v.create_revision
        };
        between(
            v.mod_revision,
            request.min_mod_revision,
            request.max_mod_revision,
        ) && between(v.create_revision, request.min_create_revision, 0)
            && between(created, 0, request.max_create_revision)
    });
    let limit = usize::try_from(request.limit).unwrap_or(0);
    // Like etcd, without a sort order or filters, take only the first `limit + 1` keys before
    // sorting.
    let filters = [
        request.min_mod_revision,
        request.max_mod_revision,
        request.min_create_revision,
        request.max_create_revision,
    ];
    if limit > 0 && request.sort_order() == SortOrder::None && filters == [0; 4] {
        found.truncate(limit + 1);
        if bugs.count_stops_at_limit {
            count = found.len() as i64;
        }
    }
    sort(&mut found, request.sort_target(), request.sort_order());
    let more = limit > 0 && found.len() > limit;
    if more {
        found.truncate(limit);
    }
    let kvs = found
        .into_iter()
        .map(|(key, v)| v.to_kv(key, request.keys_only))
        .collect();
    Ok(RangeResponse {
        header: None,
        kvs,
        more,
        count,
    })
}

fn sort(found: &mut [(&Bytes, &Version)], target: SortTarget, order: SortOrder) {
    let order = match (target, order) {
        // The results are already in key order. In etcd, other targets ascend by default.
        (SortTarget::Key, SortOrder::None) => return,
        (_, SortOrder::None) => SortOrder::Ascend,
        (_, order) => order,
    };
    found.dyn_sort_by(|(key_a, a), (key_b, b)| match target {
        SortTarget::Key => key_a.cmp(key_b),
        SortTarget::Version => a.version.cmp(&b.version),
        SortTarget::Create => a.create_revision.cmp(&b.create_revision),
        SortTarget::Mod => a.mod_revision.cmp(&b.mod_revision),
        SortTarget::Value => a.value.cmp(&b.value),
    });
    if order == SortOrder::Descend {
        found.reverse();
    }
}
