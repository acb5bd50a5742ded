//! Transactions, evaluated in the same order as in etcd.

use super::{
    RequestError, Version, planted, range_with_bugs,
    write_batch::{self, WriteBatch},
};
use crate::pb::etcdserverpb::{
    Compare, DeleteRangeRequest, DeleteRangeResponse, PutResponse, RangeResponse, RequestOp,
    ResponseHeader, ResponseOp, TxnRequest, TxnResponse,
    compare::{CompareResult, CompareTarget, TargetUnion},
    request_op::Request,
    response_op::Response,
};
use std::cmp::Ordering;

impl WriteBatch<'_> {
    /// Evaluates a transaction's comparisons, then runs the operations of the chosen branch in
    /// order. All writes share one revision.
    pub(super) fn txn(&mut self, txn: &TxnRequest) -> Result<TxnResponse, RequestError> {
        if self.bugs.not_atomic {
            planted::apply_first_write(self, txn)?;
        }
        // Validate everything before the first write, so that a rejected transaction has no effect.
        let mut path = Vec::new();
        let succeeded = self.choose_branches(txn, &mut path);
        // Validate in etcd's order: puts, then reads.
        let mut deleted = Vec::new();
        self.check_path(txn, &mut path.iter().copied(), &mut |request| {
            self.check_put(request, &mut deleted)
        })?;
        self.check_path(txn, &mut path.iter().copied(), &mut |request| {
            self.check_read(request)
        })?;
        let mut path = path.into_iter();
        path.next();
        let responses = self.run(
            if succeeded {
                &txn.success
            } else {
                &txn.failure
            },
            &mut path,
        )?;
        Ok(TxnResponse {
            header: None,
            succeeded,
            responses,
        })
    }

    /// Evaluates a transaction's comparisons against the state before the transaction, and returns
    /// whether they all hold. Appends that result to `path`, followed by the results for the nested
    /// transactions in the chosen branch.
    fn choose_branches(&self, txn: &TxnRequest, path: &mut Vec<bool>) -> bool {
        let succeeded = txn.compare.iter().all(|c| self.compare(c));
        path.push(succeeded);
        for op in if succeeded {
            &txn.success
        } else {
            &txn.failure
        } {
            if let Some(Request::RequestTxn(inner)) = &op.request {
                self.choose_branches(inner, path);
            }
        }
        succeeded
    }

    /// Calls `check` on each operation that the transaction will execute, in execution order.
    fn check_path<'t>(
        &self,
        txn: &'t TxnRequest,
        path: &mut impl Iterator<Item = bool>,
        check: &mut impl FnMut(&'t Request) -> Result<(), RequestError>,
    ) -> Result<(), RequestError> {
        let succeeded = path
            .next()
            .expect("each transaction on the path was evaluated");
        for op in if succeeded {
            &txn.success
        } else {
            &txn.failure
        } {
            match &op.request {
                Some(Request::RequestTxn(inner)) => self.check_path(inner, path, check)?,
                Some(request) => check(request)?,
                None => {}
            }
        }
        Ok(())
    }

    /// Validates `request` if it is a put. Adds `request` to `deleted` if it is a deletion.
    ///
    /// A put with `ignore_value` or `ignore_lease` needs an existing key, so it is rejected if the
    /// same transaction has already deleted the key. etcd detects that case too late.
    fn check_put<'t>(
        &self,
        request: &'t Request,
        deleted: &mut Vec<&'t DeleteRangeRequest>,
    ) -> Result<(), RequestError> {
        match request {
            Request::RequestPut(put) => {
                let is_deleted = || {
                    deleted
                        .iter()
                        .any(|d| covers(&d.key, &d.range_end, &put.key))
                };
                if (put.ignore_value || put.ignore_lease)
                    && (self.current(&put.key).is_none() || is_deleted())
                {
                    return Err(RequestError::KeyNotFound);
                }
                if !self.has_lease(put.lease) {
                    return Err(RequestError::LeaseNotFound);
                }
            }
            Request::RequestDeleteRange(delete) => deleted.push(delete),
            Request::RequestRange(_) | Request::RequestTxn(_) => {}
        }
        Ok(())
    }

    fn check_read(&self, request: &Request) -> Result<(), RequestError> {
        match request {
            Request::RequestRange(range) if range.revision > self.store.revision => {
                Err(RequestError::FutureRevision)
            }
            Request::RequestRange(range)
                if range.revision > 0 && range.revision < self.store.compacted_for(&range.key) =>
            {
                Err(RequestError::Compacted)
            }
            _ => Ok(()),
        }
    }

    fn run(
        &mut self,
        ops: &[RequestOp],
        path: &mut impl Iterator<Item = bool>,
    ) -> Result<Vec<ResponseOp>, RequestError> {
        let mut responses = Vec::with_capacity(ops.len());
        for op in ops {
            if self.bugs.revision_per_op && !matches!(op.request, Some(Request::RequestRange(_))) {
                write_batch::planted::split_revision(self);
            }
            let response = match &op.request {
                Some(Request::RequestRange(request)) => {
                    // Reads inside a transaction see its earlier writes.
                    let shown = std::mem::replace(&mut self.store.revision, self.revision);
                    let result = if self.bugs.reads_now {
                        planted::range_ignoring_revision(self.store, request)
                    } else {
                        range_with_bugs(self.store, request, self.bugs.range)
                    };
                    self.store.revision = shown;
                    Response::ResponseRange(RangeResponse {
                        header: self.inner_header(),
                        ..result?
                    })
                }
                Some(Request::RequestPut(put)) => {
                    let put = self.put(put)?;
                    Response::ResponsePut(PutResponse {
                        header: self.inner_header(),
                        ..put
                    })
                }
                Some(Request::RequestDeleteRange(delete)) => {
                    let deleted = self.delete(delete);
                    Response::ResponseDeleteRange(DeleteRangeResponse {
                        header: self.inner_header(),
                        ..deleted
                    })
                }
                Some(Request::RequestTxn(inner)) => {
                    let succeeded = path
                        .next()
                        .expect("each transaction on the path was evaluated");
                    let responses = self.run(
                        if succeeded {
                            &inner.success
                        } else {
                            &inner.failure
                        },
                        path,
                    )?;
                    // etcd 3.5 returns an empty header here.
                    Response::ResponseTxn(TxnResponse {
                        header: Some(ResponseHeader::default()),
                        succeeded,
                        responses,
                    })
                }
                None => continue,
            };
            responses.push(ResponseOp {
                response: Some(response),
            });
        }
        Ok(responses)
    }

    /// Returns the response header for one operation of a transaction. As in etcd, the header
    /// contains only the revision that the operation saw.
    fn inner_header(&self) -> Option<ResponseHeader> {
        let revision = if self.changed {
            self.revision
        } else {
            self.store.revision
        };
        Some(ResponseHeader {
            revision,
            ..Default::default()
        })
    }

    fn compare(&self, compare: &Compare) -> bool {
        if self.bugs.no_fencing && planted::is_fencing_compare(compare) {
            return true;
        }
        let now = if self.bugs.not_atomic {
            self.revision
        } else {
            self.store.revision
        };
        if compare.range_end.is_empty() {
            return compare_one(compare, self.store.at(&compare.key, now));
        }
        let mut found = self
            .store
            .scan(&compare.key, &compare.range_end, now)
            .peekable();
        // An empty range compares like a missing key.
        if found.peek().is_none() {
            return compare_one(compare, None);
        }
        if self.bugs.compare_first_key {
            return compare_one(compare, found.next().map(|(_, version)| version));
        }
        found.all(|(_, version)| compare_one(compare, Some(version)))
    }
}

/// Returns whether an etcd range contains `key`.
fn covers(start: &[u8], range_end: &[u8], key: &[u8]) -> bool {
    match range_end {
        [] => key == start,
        [0] => key >= start,
        end => key >= start && key < end,
    }
}

fn compare_one(compare: &Compare, version: Option<&Version>) -> bool {
    let number = |of: fn(&Version) -> i64| version.map_or(0, of);
    let target = compare.target_union.as_ref();
    // As in etcd, an unknown target compares as equal, and an unknown operator always succeeds.
    let ordering = match CompareTarget::try_from(compare.target) {
        Err(_) => Ordering::Equal,
        Ok(CompareTarget::Value) => {
            // On a missing key a value compare is false, even NOT_EQUAL.
            let Some(value) = version.and_then(|v| v.value.as_ref()) else {
                return false;
            };
            let target = if let Some(TargetUnion::Value(target)) = target {
                target.as_ref()
            } else {
                &[]
            };
            value.as_ref().cmp(target)
        }
        Ok(CompareTarget::Version) => {
            number(|v| v.version).cmp(&if let Some(TargetUnion::Version(n)) = target {
                *n
            } else {
                0
            })
        }
        Ok(CompareTarget::Create) => {
            number(|v| v.create_revision).cmp(&if let Some(TargetUnion::CreateRevision(n)) = target
            {
                *n
            } else {
                0
            })
        }
        Ok(CompareTarget::Mod) => {
            number(|v| v.mod_revision).cmp(&if let Some(TargetUnion::ModRevision(n)) = target {
                *n
            } else {
                0
            })
        }
        Ok(CompareTarget::Lease) => {
            number(|v| v.lease).cmp(&if let Some(TargetUnion::Lease(n)) = target {
                *n
            } else {
                0
            })
        }
    };
    match CompareResult::try_from(compare.result) {
        Err(_) => true,
        Ok(CompareResult::Equal) => ordering == Ordering::Equal,
        Ok(CompareResult::Greater) => ordering == Ordering::Greater,
        Ok(CompareResult::Less) => ordering == Ordering::Less,
        Ok(CompareResult::NotEqual) => ordering != Ordering::Equal,
    }
}
