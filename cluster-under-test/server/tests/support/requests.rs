//! Random requests that two servers are to answer alike, over gRPC or as JSON.

use bytes::Bytes;
use pb::range_request::SortTarget;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use squall_cluster::pb::{etcdserverpb as pb, v3electionpb as election, v3lockpb as lock};

/// What every key begins with where the data is in shards.
pub const TAG: &str = "{t}";

/// One request, for both servers.
#[derive(Clone, Debug)]
pub enum Ask {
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

impl Ask {
    /// Whether a node may answer with what it has seen itself.
    pub fn is_answered_alone(&self) -> bool {
        match self {
            // One that reads serializably, and, in etcd, one that does nothing.
            Ask::Txn(txn) => txn
                .success
                .iter()
                .chain(&txn.failure)
                .all(|op| matches!(&op.request, Some(pb::request_op::Request::RequestRange(range)) if range.serializable)),
            ask => matches!(ask, Ask::KeepAlive(_) | Ask::TimeToLive(_) | Ask::Leases),
        }
    }

    /// What a node says of itself may be a little old: of several of them only what all must say is asked.
    pub fn of_several(self) -> Ask {
        match self {
            Ask::Range(range) => Ask::Range(pb::RangeRequest {
                serializable: false,
                ..range
            }),
            Ask::HashKv(_) | Ask::Alarms => Ask::Leases,
            ask => ask,
        }
    }
}

/// Random requests over few keys, so that they meet.
pub struct Generator {
    pub rng: ChaCha8Rng,
    /// What every key begins with; with one there are no others.
    pub tag: &'static str,
    /// What it believes to be the revision; it need not be right.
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

    /// Takes in what an answer said: the store's revision, and that of a leader's key.
    pub fn learn(&mut self, ask: &Ask, revision: Option<i64>, rev: Option<i64>) {
        self.revision = revision.unwrap_or(self.revision);
        if let (Ask::Campaign(campaign), Some(rev)) = (ask, rev) {
            let key = [
                campaign.name.as_ref(),
                format!("/{:x}", campaign.lease).as_bytes(),
            ]
            .concat()
            .into();
            self.leaders.push(election::LeaderKey {
                name: campaign.name.clone(),
                key,
                rev,
                lease: campaign.lease,
            });
        }
    }

    pub fn one_of(&mut self, percent: u32) -> bool {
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
        let length = if self.one_of(3) {
            60
        } else {
            self.rng.random_range(0..6)
        };
        let letter = self.rng.random_range(b'a'..=b'c');
        vec![letter; length].into()
    }

    fn lease(&mut self, percent: u32) -> i64 {
        match self.one_of(percent) {
            true if self.one_of(90) && !self.leases.is_empty() => {
                self.leases[self.rng.random_range(0..self.leases.len())]
            }
            true => 999,
            false => 0,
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
        let bound = |g: &mut Self| if g.one_of(12) { g.some_revision() } else { 0 };
        pb::RangeRequest {
            key: self.key(),
            range_end: self.range_end(),
            limit: if self.one_of(30) {
                self.rng.random_range(0..5)
            } else {
                0
            },
            revision: self.some_revision(),
            sort_order: self.rng.random_range(0..3),
            sort_target: self.rng.random_range(0..5),
            serializable: self.one_of(20),
            keys_only: self.one_of(15),
            count_only: self.one_of(10),
            min_mod_revision: bound(self),
            max_mod_revision: bound(self),
            min_create_revision: bound(self),
            max_create_revision: bound(self),
        }
    }

    fn put(&mut self) -> pb::PutRequest {
        let (ignore_value, ignore_lease) = (self.one_of(6), self.one_of(6));
        pb::PutRequest {
            key: self.key(),
            value: if ignore_value && self.one_of(80) {
                Bytes::new()
            } else {
                self.value()
            },
            lease: if ignore_lease && self.one_of(80) {
                0
            } else {
                self.lease(25)
            },
            prev_kv: self.one_of(40),
            ignore_value,
            ignore_lease,
        }
    }

    fn delete(&mut self) -> pb::DeleteRangeRequest {
        let range_end = if self.one_of(75) {
            Bytes::new()
        } else {
            self.range_end()
        };
        pb::DeleteRangeRequest {
            key: self.key(),
            range_end,
            prev_kv: self.one_of(40),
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
            range_end: if self.one_of(15) {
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

    /// Leaves out what one of the two servers cannot answer.
    fn whole_txn(&mut self) -> pb::TxnRequest {
        fn updates(txn: &mut pb::TxnRequest, strip: bool) -> bool {
            use pb::request_op::Request;
            let mut from_key_on = false;
            for op in txn.success.iter_mut().chain(&mut txn.failure) {
                match &mut op.request {
                    Some(Request::RequestDeleteRange(delete)) => {
                        from_key_on |= delete.range_end.as_ref() == [0]
                    }
                    Some(Request::RequestPut(put)) if strip => {
                        (put.ignore_value, put.ignore_lease) = (false, false)
                    }
                    Some(Request::RequestTxn(inner)) => from_key_on |= updates(inner, strip),
                    _ => {}
                }
            }
            from_key_on
        }
        let mut txn = self.txn(2);
        if updates(&mut txn, false) {
            updates(&mut txn, true);
        }
        txn
    }

    fn txn(&mut self, depth: u32) -> pb::TxnRequest {
        let count = |g: &mut Self, most: usize| g.rng.random_range(0..=most);
        let compare = (0..count(self, 2)).map(|_| self.compare()).collect();
        let success = (0..count(self, 4)).map(|_| self.op(depth)).collect();
        let failure = (0..count(self, 3)).map(|_| self.op(depth)).collect();
        pb::TxnRequest {
            compare,
            success,
            failure,
        }
    }

    pub fn ask(&mut self) -> Ask {
        match self.rng.random_range(0..1000) {
            0..250 => Ask::Range(self.range()),
            250..500 => Ask::Put(self.put()),
            500..600 => Ask::Delete(self.delete()),
            600..790 => Ask::Txn(self.whole_txn()),
            790..800 => {
                let revision = self.some_revision();
                Ask::Compact(pb::CompactionRequest {
                    revision,
                    physical: self.one_of(20),
                })
            }
            800..830 => {
                let id = self.rng.random_range(1..40);
                self.leases.push(id);
                let ttl = if self.one_of(5) {
                    9_000_000_001
                } else {
                    self.rng.random_range(3600..7200)
                };
                Ask::Grant(pb::LeaseGrantRequest { ttl, id })
            }
            830..850 => Ask::Revoke(pb::LeaseRevokeRequest { id: self.lease(95) }),
            850..870 => Ask::KeepAlive(self.lease(95)),
            870..890 => Ask::TimeToLive(pb::LeaseTimeToLiveRequest {
                id: self.lease(95),
                keys: self.one_of(70),
            }),
            890..900 => Ask::Leases,
            900..910 => Ask::HashKv(self.some_revision()),
            910..915 => Ask::Alarms,
            915..935 => {
                let lease = self.lease(100);
                Ask::Campaign(election::CampaignRequest {
                    name: self.line(lease),
                    lease,
                    value: self.value(),
                })
            }
            935..950 => match self.leader() {
                Some(leader) => Ask::Proclaim(election::ProclaimRequest {
                    leader: Some(leader),
                    value: self.value(),
                }),
                None => Ask::Proclaim(election::ProclaimRequest::default()),
            },
            950..960 => {
                let lease = self.lease(100);
                Ask::Leader(election::LeaderRequest {
                    name: self.line(lease),
                })
            }
            960..975 => Ask::Resign(election::ResignRequest {
                leader: self.leader(),
            }),
            975..990 => {
                let lease = self.lease(100);
                Ask::Lock(lock::LockRequest {
                    name: self.line(lease),
                    lease,
                })
            }
            _ => Ask::Unlock(lock::UnlockRequest {
                key: self.leader().map_or_else(|| self.key(), |l| l.key),
            }),
        }
    }

    /// One line a lease: nobody waits for ever here.
    fn line(&mut self, lease: i64) -> Bytes {
        format!("{}line{lease}", self.tag).into()
    }

    fn leader(&mut self) -> Option<election::LeaderKey> {
        if self.leaders.is_empty() {
            None
        } else {
            Some(self.leaders[self.rng.random_range(0..self.leaders.len())].clone())
        }
    }

    /// On a new stream there are none.
    pub fn forget_watches(&mut self) {
        self.watches.clear();
    }

    /// A watch that a compaction cancelled keeps its id in etcd until its client cancels it too; here it is
    /// gone. So ids are used again only of watches that no compaction can reach.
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
                    prev_kv: self.one_of(50),
                    watch_id: 0,
                    fragment: self.one_of(20),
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
                // Before all revisions: compacted away, or none at all.
                if create.watch_id == 0 && self.one_of(12) {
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
