//! Draws requests that the server must reject whatever it stores, and some that are just valid.

use super::{Shape, requests::Draw};
use crate::ops::{
    kv::{
        CompareTarget, Comparison, DeleteRequest, KeyRange, KvRequest, PutRequest,
        REQUEST_BYTES_MAX, RangeRequest, TXN_STEPS_MAX, TxnRequest,
    },
    padding::padded,
};

fn txn_of(success: Vec<KvRequest>) -> KvRequest {
    KvRequest::Txn(TxnRequest {
        success,
        ..TxnRequest::default()
    })
}

impl Draw<'_> {
    /// Draws an invalid request of about this shape, or a transaction at the limit of its size.
    pub(super) fn invalid(&mut self, shape: Shape) -> KvRequest {
        match shape {
            Shape::Get | Shape::Range | Shape::Past => self.read_without_key(),
            Shape::Delete | Shape::DeleteRange => self.delete_without_key(),
            Shape::Put => self.invalid_put(),
            Shape::Reads if self.rng.ratio(1, 2) => self.long_txn(),
            Shape::Reads => {
                let step = self.read_without_key();
                self.hide_in_txn(vec![step], false)
            }
            Shape::Txn => {
                let steps = match self.rng.below(10) {
                    0 => vec![self.delete_without_key()],
                    1 => {
                        let compare = vec![Comparison {
                            keys: KeyRange::default(),
                            ..self.comparison(false)
                        }];
                        vec![KvRequest::Txn(TxnRequest {
                            compare,
                            ..TxnRequest::default()
                        })]
                    }
                    2 | 3 => vec![self.invalid_put()],
                    _ => self.duplicate_writes(),
                };
                self.hide_in_txn(steps, true)
            }
            Shape::Compact => self.compaction(),
        }
    }

    fn read_without_key(&mut self) -> KvRequest {
        KvRequest::Range(RangeRequest {
            keys: KeyRange::default(),
            ..self.range()
        })
    }

    fn delete_without_key(&mut self) -> KvRequest {
        KvRequest::Delete(DeleteRequest {
            keys: KeyRange::default(),
            ..self.delete(false)
        })
    }

    fn plain_put(&mut self, key: &str) -> PutRequest {
        PutRequest {
            key: key.to_string(),
            value: self.unique_label(),
            ..PutRequest::default()
        }
    }

    fn invalid_put(&mut self) -> KvRequest {
        let key = self.key();
        let put = self.plain_put(&key);
        KvRequest::Put(match self.rng.below(16) {
            0 => PutRequest {
                value: padded(&put.value, REQUEST_BYTES_MAX + 1),
                ..put
            },
            1..=5 => PutRequest {
                key: String::new(),
                ..put
            },
            6..=10 => PutRequest {
                ignore_value: true,
                ..put
            },
            _ => PutRequest {
                ignore_lease: true,
                lease: 1,
                ..put
            },
        })
    }

    /// Draws a put and a step that also writes its key, in either order. The put is never nested,
    /// because etcd misses some conflicts between two nested transactions.
    fn duplicate_writes(&mut self) -> Vec<KvRequest> {
        let key = self.key();
        let delete = |keys| {
            KvRequest::Delete(DeleteRequest {
                keys,
                prev_kv: false,
            })
        };
        let other = match self.rng.below(4) {
            0 => delete(KeyRange::single(&key)),
            1 => delete(KeyRange {
                key: key.clone(),
                ..self.directory.all()
            }),
            _ => KvRequest::Put(self.plain_put(&key)),
        };
        let other = match self.rng.below(6) {
            0 => txn_of(vec![other]),
            1 => KvRequest::Txn(TxnRequest {
                failure: vec![other],
                ..TxnRequest::default()
            }),
            _ => other,
        };
        let mut steps = vec![KvRequest::Put(self.plain_put(&key)), other];
        if self.rng.ratio(1, 2) {
            steps.push(KvRequest::Range(self.range()));
        }
        self.rng.shuffle(&mut steps);
        steps
    }

    /// Returns a transaction with `steps` in either branch, which need not be the one that runs.
    fn hide_in_txn(&mut self, mut steps: Vec<KvRequest>, writes: bool) -> KvRequest {
        if self.rng.ratio(1, 4) {
            steps = vec![txn_of(steps)];
        }
        let mut txn = self.txn(2, writes);
        let branch = if self.rng.ratio(1, 2) {
            &mut txn.success
        } else {
            &mut txn.failure
        };
        branch.retain(|earlier| !steps.iter().any(|step| step.conflicts_with(earlier)));
        branch.extend(steps);
        KvRequest::Txn(txn)
    }

    /// Draws a transaction with the most steps or comparisons that are allowed, or with one more.
    fn long_txn(&mut self) -> KvRequest {
        let count = TXN_STEPS_MAX + self.rng.below(2) as usize;
        let read = KvRequest::Range(RangeRequest {
            count_only: true,
            ..RangeRequest::of(KeyRange::single(&self.key()))
        });
        match self.rng.below(4) {
            0 => txn_of(vec![read; count]),
            1 => txn_of(vec![txn_of(vec![read; count - 1])]),
            2 => KvRequest::Txn(TxnRequest {
                failure: vec![read; count],
                ..TxnRequest::default()
            }),
            _ => {
                let comparison = Comparison {
                    target: CompareTarget::Version(1),
                    ..self.comparison(false)
                };
                KvRequest::Txn(TxnRequest {
                    compare: vec![comparison; count],
                    success: vec![read],
                    failure: vec![],
                })
            }
        }
    }
}
