//! Generates random requests for comparing two servers, over gRPC or JSON.

use bytes::Bytes;
use pb::{range_request::SortTarget, request_op::Request::RequestRange};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use squall_cluster::pb::{etcdserverpb as pb, v3electionpb as election, v3lockpb as lock};

/// The prefix of all keys in tests of a sharded cluster. The common prefix places all keys in the
/// same shard.
pub const TAG: &str = "{t}";

/// A request to send to both servers.
#[derive(Clone, Debug)]
pub enum EtcdRequest {
    Range(pb::RangeRequest),
    Put(pb::PutRequest),
    Delete(pb::DeleteRangeRequest),
    Txn(pb::TxnRequest),
    Compact(pb::CompactionRequest),
    Grant(pb::LeaseGrantRequest),
    Revoke(pb::LeaseRevokeRequest),
    KeepAlive(i64),
    TimeToLive(pb::LeaseTimeToLiveRequest),
    Leases,
    HashKv(i64),
    Alarms,
    Campaign(election::CampaignRequest),
    Proclaim(election::ProclaimRequest),
    Leader(election::LeaderRequest),
    Resign(election::ResignRequest),
    Lock(lock::LockRequest),
    Unlock(lock::UnlockRequest),
}

impl EtcdRequest {
    /// Returns true if a node may serve this request from its local, possibly stale, state.
    pub fn is_served_locally(&self) -> bool {
        match self {
            // Applies if all operations are serializable reads or, in etcd, if there are none.
            EtcdRequest::Txn(txn) => {
                txn.success.iter().chain(&txn.failure).all(
                    |op| matches!(&op.request, Some(RequestRange(range)) if range.serializable),
                )
            }
            request => matches!(
                request,
                EtcdRequest::KeepAlive(_) | EtcdRequest::TimeToLive(_) | EtcdRequest::Leases
            ),
        }
    }

    /// Adapts this request for a multi-node cluster. If different nodes could respond to it
    /// differently, returns a substitute request to which all nodes must give the same response.
    pub fn for_multiple_nodes(self) -> EtcdRequest {
        match self {
            EtcdRequest::Range(range) => EtcdRequest::Range(pb::RangeRequest {
                serializable: false,
                ..range
            }),
            EtcdRequest::HashKv(_) | EtcdRequest::Alarms => EtcdRequest::Leases,
            request => request,
        }
    }
}

/// A generator of random requests. It uses only a few keys, so that requests often affect the same
/// key.
pub struct Generator {
    pub rng: ChaCha8Rng,
    /// The prefix of every generated key. If the prefix is empty, the generator also produces edge
    /// cases such as the empty key.
    pub tag: &'static str,
    /// The last observed revision of the store, which may be out of date.
    revision: i64,
    leases: Vec<i64>,
    leaders: Vec<election::LeaderKey>,
    watches: Vec<i64>,
}

impl Generator {
    pub fn new(seed: u64, tag: &'static str) -> Generator {
        let rng = ChaCha8Rng::seed_from_u64(seed);
        Generator {
            rng,
            tag,
            revision: 1,
            leases: vec![],
            leaders: vec![],
            watches: vec![],
        }
    }

    /// Records the store revision that a response reported. If `request` is a successful election
    /// campaign, also records its leader key for use in later requests.
    pub fn observe(
        &mut self,
        request: &EtcdRequest,
        revision: Option<i64>,
        leader_revision: Option<i64>,
    ) {
        self.revision = revision.unwrap_or(self.revision);
        if let (EtcdRequest::Campaign(campaign), Some(leader_revision)) = (request, leader_revision)
        {
            let key = [
                campaign.name.as_ref(),
                format!("/{:x}", campaign.lease).as_bytes(),
            ]
            .concat()
            .into();
            self.leaders.push(election::LeaderKey {
                name: campaign.name.clone(),
                key,
                rev: leader_revision,
                lease: campaign.lease,
            });
        }
    }

    /// Returns true with a probability of `percent` %.
    pub fn chance(&mut self, percent: u32) -> bool {
        self.rng.random_range(0..100) < percent
    }

    fn key(&mut self) -> Bytes {
        match self.rng.random_range(0..40) {
            0 if self.tag.is_empty() => Bytes::new(),
            1 if self.tag.is_empty() => Bytes::from_static(b"\0"),
            2 if self.tag.is_empty() => Bytes::from_static(b"\xff\xfe"),
            n => format!("{}k{}", self.tag, n % 12).into(),
        }
    }

    fn range_end(&mut self) -> Bytes {
        match self.rng.random_range(0..10) {
            0..=4 => Bytes::new(),
            5 if self.tag.is_empty() => Bytes::from_static(b"\0"),
            5 | 6 => format!("{}l", self.tag).into(),
            _ => self.key(),
        }
    }

    fn value(&mut self) -> Bytes {
        let length = if self.chance(3) {
            60
        } else {
            self.rng.random_range(0..6)
        };
        let letter = self.rng.random_range(b'a'..=b'c');
        vec![letter; length].into()
    }

    fn lease(&mut self, percent: u32) -> i64 {
        if !self.chance(percent) {
            0
        } else if self.chance(90) && !self.leases.is_empty() {
            self.leases[self.rng.random_range(0..self.leases.len())]
        } else {
            999
        }
    }

    fn some_revision(&mut self) -> i64 {
        match self.rng.random_range(0..12) {
            0..=5 => 0,
            6..=9 => self
                .rng
                .random_range((self.revision - 30).max(0)..=self.revision),
            10 => self.rng.random_range(0..=self.revision),
            _ => self.revision + self.rng.random_range(0..3),
        }
    }

    fn range(&mut self) -> pb::RangeRequest {
        let bound = |g: &mut Self| if g.chance(12) { g.some_revision() } else { 0 };
        pb::RangeRequest {
            key: self.key(),
            range_end: self.range_end(),
            limit: if self.chance(30) {
                self.rng.random_range(0..5)
            } else {
                0
            },
            revision: self.some_revision(),
            sort_order: self.rng.random_range(0..3),
            sort_target: self.rng.random_range(0..5),
            serializable: self.chance(20),
            keys_only: self.chance(15),
            count_only: self.chance(10),
            min_mod_revision: bound(self),
            max_mod_revision: bound(self),
            min_create_revision: bound(self),
            max_create_revision: bound(self),
        }
    }

    fn put(&mut self) -> pb::PutRequest {
        let (ignore_value, ignore_lease) = (self.chance(6), self.chance(6));
        pb::PutRequest {
            key: self.key(),
            value: if ignore_value && self.chance(80) {
                Bytes::new()
            } else {
                self.value()
            },
            lease: if ignore_lease && self.chance(80) {
                0
            } else {
                self.lease(25)
            },
            prev_kv: self.chance(40),
            ignore_value,
            ignore_lease,
        }
    }

    fn delete(&mut self) -> pb::DeleteRangeRequest {
        let range_end = if self.chance(75) {
            Bytes::new()
        } else {
            self.range_end()
        };
        pb::DeleteRangeRequest {
            key: self.key(),
            range_end,
            prev_kv: self.chance(40),
        }
    }

    fn compare(&mut self) -> pb::Compare {
        use pb::compare::TargetUnion;
        let target = self.rng.random_range(0..5);
        let union = match target {
            0 => TargetUnion::Version(self.rng.random_range(0..4)),
            1 => TargetUnion::CreateRevision(self.some_revision()),
            2 => TargetUnion::ModRevision(self.some_revision()),
            3 => TargetUnion::Value(self.value()),
            _ => TargetUnion::Lease(self.lease(50)),
        };
        pb::Compare {
            result: self.rng.random_range(0..4),
            target,
            key: self.key(),
            range_end: if self.chance(15) {
                self.range_end()
            } else {
                Bytes::new()
            },
            target_union: Some(union),
        }
    }

    fn op(&mut self, depth: u32) -> pb::RequestOp {
        use pb::request_op::Request;
        let request = match self.rng.random_range(0..10) {
            0..=2 => Request::RequestRange(pb::RangeRequest {
                sort_target: SortTarget::Key.into(),
                ..self.range()
            }),
            3..=6 => Request::RequestPut(self.put()),
            7..=8 => Request::RequestDeleteRange(self.delete()),
            _ if depth > 0 => Request::RequestTxn(self.txn(depth - 1)),
            _ => Request::RequestPut(self.put()),
        };
        pb::RequestOp {
            request: Some(request),
        }
    }

    /// Generates a transaction that both etcd and `squall-node` can handle. If the transaction
    /// deletes a range with no upper bound, `ignore_value` and `ignore_lease` are cleared on all
    /// its puts.
    fn comparable_txn(&mut self) -> pb::TxnRequest {
        fn scan_ops(txn: &mut pb::TxnRequest, strip: bool) -> bool {
            use pb::request_op::Request;
            let mut has_open_delete = false;
            for op in txn.success.iter_mut().chain(&mut txn.failure) {
                match &mut op.request {
                    Some(Request::RequestDeleteRange(delete)) => {
                        has_open_delete |= delete.range_end.as_ref() == [0]
                    }
                    Some(Request::RequestPut(put)) if strip => {
                        (put.ignore_value, put.ignore_lease) = (false, false)
                    }
                    Some(Request::RequestTxn(inner)) => has_open_delete |= scan_ops(inner, strip),
                    _ => {}
                }
            }
            has_open_delete
        }
        let mut txn = self.txn(2);
        if scan_ops(&mut txn, false) {
            scan_ops(&mut txn, true);
        }
        txn
    }

    fn txn(&mut self, depth: u32) -> pb::TxnRequest {
        let count = |g: &mut Self, max: usize| g.rng.random_range(0..=max);
        let compare = (0..count(self, 2)).map(|_| self.compare()).collect();
        let success = (0..count(self, 4)).map(|_| self.op(depth)).collect();
        let failure = (0..count(self, 3)).map(|_| self.op(depth)).collect();
        pb::TxnRequest {
            compare,
            success,
            failure,
        }
    }

    pub fn next_request(&mut self) -> EtcdRequest {
        match self.rng.random_range(0..1000) {
            0..250 => EtcdRequest::Range(self.range()),
            250..500 => EtcdRequest::Put(self.put()),
            500..600 => EtcdRequest::Delete(self.delete()),
            600..790 => EtcdRequest::Txn(self.comparable_txn()),
            790..800 => {
                let revision = self.some_revision();
                EtcdRequest::Compact(pb::CompactionRequest {
                    revision,
                    physical: self.chance(20),
                })
            }
            800..830 => {
                let id = self.rng.random_range(1..40);
                self.leases.push(id);
                let ttl = if self.chance(5) {
                    9_000_000_001
                } else {
                    self.rng.random_range(3600..7200)
                };
                EtcdRequest::Grant(pb::LeaseGrantRequest { ttl, id })
            }
            830..850 => EtcdRequest::Revoke(pb::LeaseRevokeRequest { id: self.lease(95) }),
            850..870 => EtcdRequest::KeepAlive(self.lease(95)),
            870..890 => EtcdRequest::TimeToLive(pb::LeaseTimeToLiveRequest {
                id: self.lease(95),
                keys: self.chance(70),
            }),
            890..900 => EtcdRequest::Leases,
            900..910 => EtcdRequest::HashKv(self.some_revision()),
            910..915 => EtcdRequest::Alarms,
            915..935 => {
                let lease = self.lease(100);
                EtcdRequest::Campaign(election::CampaignRequest {
                    name: self.queue_name(lease),
                    lease,
                    value: self.value(),
                })
            }
            935..950 => match self.leader() {
                Some(leader) => EtcdRequest::Proclaim(election::ProclaimRequest {
                    leader: Some(leader),
                    value: self.value(),
                }),
                None => EtcdRequest::Proclaim(election::ProclaimRequest::default()),
            },
            950..960 => {
                let lease = self.lease(100);
                EtcdRequest::Leader(election::LeaderRequest {
                    name: self.queue_name(lease),
                })
            }
            960..975 => EtcdRequest::Resign(election::ResignRequest {
                leader: self.leader(),
            }),
            975..990 => {
                let lease = self.lease(100);
                EtcdRequest::Lock(lock::LockRequest {
                    name: self.queue_name(lease),
                    lease,
                })
            }
            _ => EtcdRequest::Unlock(lock::UnlockRequest {
                key: self.leader().map_or_else(|| self.key(), |l| l.key),
            }),
        }
    }

    /// Returns a lock or election name that only `lease` uses, so that a request never waits for
    /// another holder.
    fn queue_name(&mut self, lease: i64) -> Bytes {
        format!("{}line{lease}", self.tag).into()
    }

    fn leader(&mut self) -> Option<election::LeaderKey> {
        if self.leaders.is_empty() {
            None
        } else {
            Some(self.leaders[self.rng.random_range(0..self.leaders.len())].clone())
        }
    }

    /// Clears the known watch ids. Call this when opening a new stream.
    pub fn forget_watches(&mut self) {
        self.watches.clear();
    }

    /// Generates a request that creates or cancels a watch.
    ///
    /// A request reuses a watch id only if no compaction can cancel that watch, because the servers
    /// differ after such a cancellation. etcd reserves the id until the client cancels the watch
    /// too, while `squall-node` frees the id.
    pub fn watch(&mut self) -> pb::WatchRequest {
        use pb::watch_request::RequestUnion;
        let union = match self.rng.random_range(0..10) {
            0..=7 => {
                let mut create = pb::WatchCreateRequest {
                    key: self.key(),
                    range_end: self.range_end(),
                    start_revision: self.some_revision(),
                    progress_notify: false,
                    filters: (0..2)
                        .filter(|_| self.rng.random_range(0..6) == 0)
                        .collect(),
                    prev_kv: self.chance(50),
                    watch_id: 0,
                    fragment: self.chance(20),
                };
                match self.rng.random_range(0..10) {
                    0 if !self.watches.is_empty() => {
                        create.watch_id = self.watches[self.rng.random_range(0..self.watches.len())]
                    }
                    1..=3 => {
                        create.watch_id = 1000 + self.rng.random_range(0..1_000_000);
                        create.start_revision = 0;
                        self.watches.push(create.watch_id);
                    }
                    _ => {}
                }
                // A negative start revision precedes all revisions, whether or not any were
                // compacted.
                if create.watch_id == 0 && self.chance(12) {
                    create.start_revision = -self.rng.random_range(1..4);
                }
                RequestUnion::CreateRequest(create)
            }
            _ => {
                let watch_id = if self.watches.is_empty() {
                    77
                } else {
                    self.watches.swap_remove(0)
                };
                RequestUnion::CancelRequest(pb::WatchCancelRequest { watch_id })
            }
        };
        pb::WatchRequest {
            request_union: Some(union),
        }
    }
}
