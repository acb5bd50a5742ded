//! The steps that move a slot from one Raft group's store to another's.
//!
//! ```text
//!   group 0      the source            the target
//!   move     ──► freeze           ──►  install, piece by piece
//!   moved    ◄─────────────────────────┘
//!            ──► collect
//!   collected
//! ```
//!
//! Each move increments the slot's *epoch*. A request names its slot and epoch, and a store rejects
//! it unless it serves the slot in that epoch. So a stale copy is never read or written. Steps are
//! idempotent: any leader of group 0 may repeat one, and a late step does nothing.

use super::{
    RequestError,
    slots::{FIRST_EPOCH, Move, SlotState},
    store::Store,
    write_batch::WriteBatch,
};
use crate::{
    Limit,
    pb::{
        etcdserverpb::LeaseRevokeResponse,
        internal::{self, SlotMark, SlotPiece, SlotStep, slot_step::Step},
    },
    slot::{Slot, slot_of},
};
use squall_collections::{Collect, DynSort};
use std::collections::BTreeSet;

/// A builder that splits the data of a moving slot into pieces, each small enough for one command.
struct Pieces {
    all: Vec<SlotPiece>,
    bytes: usize,
    piece_bytes: usize,
}

impl Pieces {
    /// Returns the last piece of the slot's data, after starting a new piece if the last one has no
    /// room for `length` more bytes.
    fn reserve(&mut self, length: usize) -> &mut SlotPiece {
        if self.bytes > 0 && self.bytes + length > self.piece_bytes {
            self.all.push(SlotPiece::default());
            self.bytes = 0;
        }
        self.bytes += length;
        self.all.last_mut().expect("there is at least one piece")
    }
}

impl Store {
    /// Returns the Raft group that owns a hash slot, and the slot's epoch, which increases with
    /// each move. Returns `None` if the slot has never moved. Only group 0's store tracks owners.
    pub fn owner(&self, slot: Slot) -> Option<(u64, u64)> {
        self.slots.owners.get(&slot.0).copied()
    }

    /// Returns the slot moves in progress. Only group 0's store tracks moves.
    pub fn moves(&self) -> impl Iterator<Item = Move> {
        self.slots.moves.values().copied()
    }

    /// Returns the log index of the membership change that last triggered a rebalance of slots.
    /// Only group 0's store tracks this index.
    pub fn rebalanced_at(&self) -> u64 {
        self.slots.rebalanced_at
    }

    /// Returns whether this store serves the hash slot that `mark` names, in the epoch that `mark`
    /// names. Each move of a slot starts a new epoch.
    pub fn serves(&self, mark: &SlotMark) -> bool {
        self.slots.serves(mark)
    }

    /// Returns `(epoch, here)` for a hash slot. `epoch` numbers the slot's last move into or out of
    /// this store, and `here` is true if the slot is now in this store. Returns `(FIRST_EPOCH,
    /// true)` if the slot has never moved in or out.
    pub fn slot_state(&self, slot: Slot) -> (u64, bool) {
        self.slots
            .states
            .get(&slot.0)
            .map_or((FIRST_EPOCH, true), |state| (state.epoch, state.here))
    }

    /// Overwrites the epoch (move counter) of every hash slot that has moved with `index`. Used
    /// only by a planted bug.
    pub fn overwrite_epochs(&mut self, index: u64) {
        self.slots
            .owners
            .values_mut()
            .for_each(|(_, epoch)| *epoch = index);
    }

    /// Returns the slots that this store serves and that have live keys.
    pub fn used_slots(&self) -> BTreeSet<Slot> {
        let live = self
            .keys
            .iter()
            .filter(|(_, versions)| versions.last().is_some_and(|v| v.value.is_some()));
        live.map(|(key, _)| slot_of(key))
            .filter(|slot| self.slot_state(*slot).1)
            .collect_set()
    }

    /// Returns a counter that increases whenever a slot moves into or out of this store.
    pub fn slot_changes(&self) -> u64 {
        self.slots.changes()
    }

    /// Returns the revision at which a hash slot moved out of this store, or `None` if the slot
    /// never left or has since returned.
    pub fn left_at(&self, slot: Slot) -> Option<i64> {
        self.slots
            .states
            .get(&slot.0)
            .filter(|state| !state.here)
            .map(|state| state.left_at)
    }

    /// Returns the compaction revision for this key's slot. It can differ from
    /// [`Store::compacted`], because a moved slot brings its own history.
    pub fn compacted_for(&self, key: &[u8]) -> i64 {
        if self.slots.states.is_empty() {
            self.compacted
        } else {
            self.compacted_for_slot(slot_of(key))
        }
    }

    pub(super) fn compacted_for_slot(&self, slot: Slot) -> i64 {
        self.slots
            .states
            .get(&slot.0)
            .map_or(self.compacted, |state| state.floor)
    }

    /// Hashes a slot's current data. Leased keys are excluded, because they can expire during a
    /// move.
    pub fn hash_slot(&self, slot: Slot) -> u32 {
        let mut hash = 0;
        let last = self
            .keys
            .iter()
            .filter_map(|(key, versions)| Some((key, versions.last()?)));
        for (key, v) in
            last.filter(|(key, v)| v.lease == 0 && v.value.is_some() && slot_of(key) == slot)
        {
            hash = crc32c::crc32c_append(hash, key);
            for n in [v.create_revision, v.mod_revision, v.version] {
                hash = crc32c::crc32c_append(hash, &n.to_le_bytes());
            }
            hash = crc32c::crc32c_append(hash, v.value.as_deref().unwrap_or_default());
        }
        hash
    }

    /// Returns whether this store needs no further copy of the piece `index` of the export `whole`,
    /// because it holds that piece or has installed the slot.
    pub(crate) fn has_piece(&self, slot: Slot, epoch: u64, whole: u32, index: u32) -> bool {
        let incoming = self
            .slots
            .incoming
            .get(&slot.0)
            .filter(|(of, _)| *of == epoch);
        let piece = incoming.and_then(|(_, pieces)| pieces.get(index as usize));
        piece.is_some_and(|piece| piece.whole == whole) || self.has_installed(slot, epoch)
    }

    /// Returns whether the move numbered `epoch`, or a later one, has taken effect in this store.
    fn has_installed(&self, slot: Slot, epoch: u64) -> bool {
        self.slots
            .states
            .get(&slot.0)
            .is_some_and(|state| state.epoch >= epoch && (state.here || state.epoch > epoch))
    }

    /// Splits a hash slot's data into pieces to send to its new owner. Returns `None` unless this
    /// store has stopped serving the slot for the move numbered `epoch`.
    pub fn export(&self, slot: Slot, epoch: u64) -> Option<Vec<SlotPiece>> {
        self.export_pieces(slot, epoch, Limit::SHARD_PIECE_BYTES.default_value())
    }

    /// Like [`export`](Self::export), with pieces of about `piece_bytes`.
    pub(crate) fn export_pieces(
        &self,
        slot: Slot,
        epoch: u64,
        piece_bytes: usize,
    ) -> Option<Vec<SlotPiece>> {
        self.slots
            .states
            .get(&slot.0)
            .filter(|state| state.epoch == epoch && !state.here)?;
        let of_slot = self.keys.iter().filter(|(key, _)| slot_of(key) == slot);
        let versions =
            of_slot.flat_map(|(key, versions)| versions.iter().map(move |version| (key, version)));
        let mut versions: Vec<_> = versions.collect();
        // Keep the write order, so that watches on the target see the same order.
        versions.dyn_sort_by_key(|(_, version)| (version.mod_revision, version.sub));
        let lease = |id: &i64| {
            self.leases.get(id).map(|lease| internal::Lease {
                id: *id,
                ttl: lease.ttl,
                grant: lease.grant,
            })
        };
        let mut lease_ids: Vec<i64> = versions.iter().map(|(_, version)| version.lease).collect();
        lease_ids.dyn_sort();
        lease_ids.dedup();
        let leases = lease_ids.iter().filter_map(lease).collect();
        let mut pieces = Pieces {
            piece_bytes,
            all: vec![SlotPiece {
                revision: self.revision,
                floor: self.compacted_for_slot(slot),
                leases,
                ..Default::default()
            }],
            bytes: 0,
        };
        for response in self.sessions.export_slot(slot) {
            let length = response
                .answer
                .as_ref()
                .map_or(0, |response| response.applied.len());
            pieces.reserve(length).answers.push(response);
        }
        for (key, version) in versions {
            pieces
                .reserve(key.len() + version.value.as_ref().map_or(0, bytes::Bytes::len))
                .versions
                .push(version.to_wire(key));
        }
        let (mut pieces, whole) = (pieces.all, self.running_hash);
        let count = pieces.len() as u32;
        pieces.iter_mut().zip(0..).for_each(|(piece, index)| {
            (piece.index, piece.count, piece.whole) = (index, count, whole)
        });
        Some(pieces)
    }
}

impl WriteBatch<'_> {
    /// Applies one step of a slot move.
    pub(super) fn slot_step(
        &mut self,
        step: &SlotStep,
    ) -> Result<LeaseRevokeResponse, RequestError> {
        let (slot, epoch) = (step.slot as u16, step.epoch);
        match step.step() {
            Step::Move => self.begin_move(Slot(slot), step.from, step.to)?,
            Step::Moved => {
                if let Some(m) = self
                    .store
                    .slots
                    .moves
                    .get_mut(&slot)
                    .filter(|m| m.epoch == epoch)
                {
                    m.installed = true;
                    self.store.slots.owners.insert(slot, (m.to, epoch));
                }
            }
            Step::Collected => {
                if self
                    .store
                    .slots
                    .moves
                    .get(&slot)
                    .is_some_and(|m| m.epoch == epoch && m.installed)
                {
                    self.store.slots.moves.remove(&slot);
                }
            }
            Step::Freeze => {
                let state = self.store.slots.states.get(&slot).copied();
                let floor = self.store.compacted_for_slot(Slot(slot));
                if state.map_or(FIRST_EPOCH, |state| state.epoch) < epoch
                    && state.is_none_or(|state| state.here)
                {
                    self.store.slots.states.insert(
                        slot,
                        SlotState {
                            epoch,
                            here: false,
                            floor,
                            left_at: self.store.revision,
                        },
                    );
                }
            }
            Step::Install => self.install(
                Slot(slot),
                epoch,
                step.piece.as_ref().ok_or(RequestError::ShardMoved)?,
            )?,
            Step::Collect => {
                if self
                    .store
                    .slots
                    .states
                    .get(&slot)
                    .is_some_and(|state| state.epoch == epoch && !state.here)
                {
                    self.store.drop_slot(Slot(slot));
                }
            }
            Step::Level => self.store.slots.rebalance(step.to, step.members),
        }
        for n in [slot.into(), epoch, step.step as u64] {
            self.store.fold(&n.to_le_bytes());
        }
        Ok(LeaseRevokeResponse::default())
    }

    fn begin_move(&mut self, slot: Slot, first: u64, to: u64) -> Result<(), RequestError> {
        let slots = &mut self.store.slots;
        let (from, epoch) = slots
            .owners
            .get(&slot.0)
            .copied()
            .unwrap_or((first, FIRST_EPOCH));
        if from == to || slots.moves.contains_key(&slot.0) {
            return Err(RequestError::ShardMoving);
        }
        slots.moves.insert(
            slot.0,
            Move {
                slot,
                from,
                to,
                epoch: epoch + 1,
                installed: false,
            },
        );
        Ok(())
    }

    /// Buffers one piece of an incoming slot, and installs the slot after the last piece.
    fn install(&mut self, slot: Slot, epoch: u64, piece: &SlotPiece) -> Result<(), RequestError> {
        if self.store.has_installed(slot, epoch) {
            return Ok(());
        }
        let incoming = self
            .store
            .slots
            .incoming
            .entry(slot.0)
            .or_insert((epoch, vec![]));
        // The source may have exported again with other contents, after a lease expiry or a
        // compaction.
        let is_other = incoming
            .1
            .first()
            .is_some_and(|first| first.whole != piece.whole);
        if incoming.0 != epoch || is_other && piece.index == 0 {
            *incoming = (epoch, vec![]);
        } else if is_other {
            return Err(RequestError::ShardMoved);
        }
        match (piece.index as usize).cmp(&incoming.1.len()) {
            // A new leader may resend pieces that its predecessor sent.
            std::cmp::Ordering::Less => return Ok(()),
            std::cmp::Ordering::Greater => return Err(RequestError::ShardMoved),
            std::cmp::Ordering::Equal => incoming.1.push(piece.clone()),
        }
        if (incoming.1.len() as u32) < piece.count {
            return Ok(());
        }
        let (_, pieces) = self
            .store
            .slots
            .incoming
            .remove(&slot.0)
            .expect("the entry was inserted above");
        let head = &pieces[0];
        // Remove any stale copy from an earlier stay in this store.
        self.store.drop_slot(slot);
        self.revision = self.revision.max(head.revision + 1);
        // Collect the leases that ended during the move.
        let mut ended_leases = BTreeSet::new();
        for lease in &head.leases {
            if !self.attach(lease.id, lease.grant, lease.ttl)? {
                ended_leases.insert(lease.id);
            }
        }
        self.store.slots.states.insert(
            slot.0,
            SlotState {
                epoch,
                here: true,
                floor: head.floor,
                left_at: 0,
            },
        );
        for version in pieces.iter().flat_map(|piece| &piece.versions) {
            self.store.import_version(version.clone(), head.floor);
        }
        let responses = pieces
            .iter()
            .filter(|_| !self.bugs.sessions_stay)
            .flat_map(|piece| &piece.answers);
        (self.store.sessions).import_slot(slot, &Vec::from_iter(responses));
        self.store
            .keys_attached_to(slot, &ended_leases)
            .into_iter()
            .for_each(|key| self.write_tombstone(key));
        // Always create a revision, so that later writes here are newer than all of the source's.
        self.changed = true;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        mvcc::{apply_once, range},
        pb::{
            etcdserverpb::{LeaseGrantRequest, PutRequest, RangeRequest},
            internal::{
                Command, LeaseMeant, LeaseStep, SessionJoin, SessionMark, command::Request,
                lease_step,
            },
        },
    };
    use squall_env::real::TokioEnv;

    /// The stores of group 0 and two data groups. The slot of `a/` starts in group 1.
    struct Cluster([Store; 3]);

    fn command(request: Request) -> Command {
        Command {
            request: Some(request),
            ..Default::default()
        }
    }

    impl Cluster {
        fn apply(&mut self, group: usize, command: &Command) -> Result<i64, RequestError> {
            let applied = apply_once::<TokioEnv>(&mut self.0[group], command, 1).unwrap();
            // Check that every state survives a snapshot.
            let restored = Store::from_snapshot(self.0[group].to_snapshot());
            assert_eq!(
                (&restored, restored.full_hash()),
                (&self.0[group], self.0[group].full_hash())
            );
            applied.result.map(|_| applied.revision)
        }

        fn put(
            &mut self,
            group: usize,
            key: &str,
            value: &str,
            epoch: u64,
            more: Command,
        ) -> Result<i64, RequestError> {
            let lease = more
                .leases
                .first()
                .map_or(0, |expected_grants| expected_grants.id);
            let put = PutRequest {
                key: key.to_string().into(),
                value: value.to_string().into(),
                lease,
                ..Default::default()
            };
            let slot = Some(SlotMark {
                slot: slot_of(key.as_bytes()).0.into(),
                epoch,
            });
            self.apply(
                group,
                &Command {
                    request: Some(Request::Put(put)),
                    slot,
                    ..more
                },
            )
        }

        fn step(
            &mut self,
            group: usize,
            step: Step,
            epoch: u64,
            piece: Option<SlotPiece>,
        ) -> Result<i64, RequestError> {
            let slot = slot_of(b"a/").0.into();
            let step = SlotStep {
                step: step.into(),
                slot,
                epoch,
                from: 1,
                to: 3 - self.owner().0,
                piece,
                members: 0,
            };
            self.apply(group, &command(Request::SlotStep(step)))
        }

        fn owner(&self) -> (u64, u64) {
            self.0[0].owner(slot_of(b"a/")).unwrap_or((1, FIRST_EPOCH))
        }

        /// Returns the values under `a/` and their modification revisions.
        fn read(&self, group: usize, revision: i64) -> Result<Vec<(String, i64)>, RequestError> {
            let all = RangeRequest {
                key: "a/".into(),
                range_end: "a0".into(),
                revision,
                ..Default::default()
            };
            let text = |value: &bytes::Bytes| String::from_utf8(value.to_vec()).unwrap();
            Ok(range(&self.0[group], &all)?
                .kvs
                .iter()
                .map(|kv| (text(&kv.value), kv.mod_revision))
                .collect())
        }

        /// Moves the slot of `a/` to the other data group, repeating steps to check that they are
        /// idempotent.
        fn move_slot(&mut self) {
            let (from, epoch) = (self.owner().0 as usize, self.owner().1 + 1);
            let to = 3 - from;
            self.step(0, Step::Move, 0, None).unwrap();
            assert_eq!(
                self.step(0, Step::Move, 0, None),
                Err(RequestError::ShardMoving)
            );
            for _ in 0..2 {
                self.step(from, Step::Freeze, epoch, None).unwrap();
                let pieces = self.0[from].export(slot_of(b"a/"), epoch).unwrap();
                for piece in pieces {
                    self.step(to, Step::Install, epoch, Some(piece)).unwrap();
                }
            }
            for _ in 0..2 {
                self.step(0, Step::Moved, epoch, None).unwrap();
                self.step(from, Step::Collect, epoch, None).unwrap();
            }
            assert_eq!(self.0[0].moves().count(), 1);
            self.step(0, Step::Collected, epoch, None).unwrap();
            assert_eq!(
                (self.owner(), self.0[0].moves().count()),
                ((to as u64, epoch), 0)
            );
        }
    }

    #[test]
    fn slot_keeps_its_history_across_moves() {
        let mut cluster = Cluster(Default::default());
        for (key, value) in [
            ("a/1", "one"),
            ("b", "other"),
            ("a/2", "two"),
            ("a/1", "three"),
        ] {
            cluster.put(1, key, value, 1, Command::default()).unwrap();
        }
        cluster.put(2, "c", "busy", 1, Command::default()).unwrap();
        cluster.move_slot();
        assert_eq!(
            cluster.put(1, "a/1", "lost", 1, Command::default()),
            Err(RequestError::ShardMoved)
        );
        assert_eq!(
            cluster.put(2, "a/1", "lost", 1, Command::default()),
            Err(RequestError::ShardMoved)
        );
        let here = [("three".to_string(), 5), ("two".to_string(), 4)];
        assert_eq!(cluster.read(2, 0).unwrap(), here);
        assert_eq!(
            cluster.read(2, 3).unwrap(),
            [("one".to_string(), 2)],
            "history must move with the slot"
        );
        assert_eq!(cluster.read(1, 0).unwrap(), []);
        assert!(
            cluster.0[1].get(b"b").is_some() && cluster.0[2].get(b"c").is_some(),
            "keys in other slots must stay"
        );
        // A watch that has seen revision 3 receives each later change once, in order.
        let revisions: Vec<i64> = cluster.0[2]
            .changes(4)
            .filter(|c| c.key.starts_with(b"a/"))
            .map(|c| c.version.mod_revision)
            .collect();
        assert_eq!(revisions, [4, 5]);
        // A new write gets a later revision than the imported ones.
        assert_eq!(cluster.put(2, "a/2", "four", 2, Command::default()), Ok(7));
        cluster.move_slot();
        assert_eq!(
            cluster.put(2, "a/1", "lost", 2, Command::default()),
            Err(RequestError::ShardMoved)
        );
        assert_eq!(
            cluster.read(1, 0).unwrap(),
            [("three".to_string(), 5), ("four".to_string(), 7)]
        );
        assert!(
            cluster
                .put(1, "a/1", "five", 3, Command::default())
                .unwrap()
                > 8
        );
        // Late duplicates of the first move's steps remove nothing.
        cluster.step(1, Step::Collect, 2, None).unwrap();
        cluster.step(1, Step::Freeze, 2, None).unwrap();
        assert_eq!(cluster.read(1, 0).unwrap().len(), 2);
    }

    #[test]
    fn a_session_that_the_previous_owner_evicted_repeats_no_request() {
        let mut cluster = Cluster(Default::default());
        let join = |cluster: &mut Cluster, group, session, most| {
            let request = Request::SessionJoin(SessionJoin { session, most });
            cluster.apply(group, &command(request)).unwrap();
        };
        let put = |cluster: &mut Cluster, group: usize, session| {
            let session = Some(SessionMark {
                session,
                sequence: 1,
                answered: 1,
            });
            let more = Command {
                session,
                ..Default::default()
            };
            cluster.put(group, "a/1", "one", group as u64, more)
        };
        (1..=2).for_each(|group| join(&mut cluster, group, 1, 9));
        assert_eq!(put(&mut cluster, 1, 1), Ok(2));
        // Only the first group evicts session 1, and it has not joined session 3 yet.
        join(&mut cluster, 1, 2, 1);
        (2..=3).for_each(|session| join(&mut cluster, 2, session, 9));
        cluster.move_slot();
        assert_eq!(put(&mut cluster, 2, 1), Err(RequestError::SessionNotFound));
        assert!(put(&mut cluster, 2, 2).is_ok() && put(&mut cluster, 2, 3).is_ok());
    }

    #[test]
    fn cached_responses_and_leases_move_with_the_slot() {
        let mut cluster = Cluster(Default::default());
        for group in [1, 2] {
            cluster
                .apply(
                    group,
                    &command(Request::SessionJoin(SessionJoin {
                        session: 1,
                        most: 9,
                    })),
                )
                .unwrap();
        }
        cluster
            .apply(
                0,
                &command(Request::LeaseGrant(LeaseGrantRequest { id: 7, ttl: 60 })),
            )
            .unwrap();
        let lease = |cluster: &mut Cluster, group: usize, step: lease_step::Step, to| {
            let step = LeaseStep {
                step: step.into(),
                id: 7,
                grant: 1,
                ttl: 60,
                group: to,
            };
            cluster.apply(group, &command(Request::LeaseStep(step)))
        };
        lease(&mut cluster, 0, lease_step::Step::Note, 1).unwrap();
        lease(&mut cluster, 1, lease_step::Step::Attach, 1).unwrap();
        let first = Command {
            session: Some(SessionMark {
                session: 1,
                sequence: 1,
                answered: 1,
            }),
            leases: vec![LeaseMeant { id: 7, grant: 1 }],
            ..Default::default()
        };
        assert_eq!(cluster.put(1, "a/1", "one", 1, first.clone()), Ok(2));
        lease(&mut cluster, 0, lease_step::Step::Note, 2).unwrap();
        cluster.move_slot();
        assert_eq!(
            cluster.put(2, "a/1", "one", 2, first.clone()),
            Ok(2),
            "a retry must get the cached response"
        );
        assert_eq!(cluster.0[2].leases()[&7].keys.len(), 1);
        lease(&mut cluster, 2, lease_step::Step::End, 2).unwrap();
        assert_eq!(cluster.read(2, 0).unwrap(), []);

        // Now end the lease at the target before the slot arrives.
        let mut cluster = Cluster(Default::default());
        lease(&mut cluster, 1, lease_step::Step::Attach, 1).unwrap();
        cluster
            .put(
                1,
                "a/1",
                "one",
                1,
                Command {
                    session: None,
                    ..first
                },
            )
            .unwrap();
        lease(&mut cluster, 2, lease_step::Step::End, 2).unwrap();
        cluster.move_slot();
        assert_eq!(
            cluster.read(2, 0).unwrap(),
            [],
            "the key must not outlive its lease"
        );
    }

    #[test]
    fn newer_grant_of_a_lease_id_wins_after_a_move() {
        // `moved` is the grant of the moving key. `there` is the grant of a key already at the
        // target.
        for (moved, there) in [(1, 2), (2, 1)] {
            let mut cluster = Cluster(Default::default());
            for (group, key, grant) in [(1, "a/1", moved), (2, "b", there)] {
                let step = LeaseStep {
                    step: lease_step::Step::Attach.into(),
                    id: 7,
                    grant,
                    ttl: 60,
                    group: group as u64,
                };
                cluster
                    .apply(group, &command(Request::LeaseStep(step)))
                    .unwrap();
                let more = Command {
                    leases: vec![LeaseMeant { id: 7, grant }],
                    ..Default::default()
                };
                cluster.put(group, key, "v", 1, more).unwrap();
            }
            cluster.move_slot();
            let left = (
                cluster.read(2, 0).unwrap().len(),
                cluster.0[2].get(b"b").is_some(),
            );
            assert_eq!(
                left,
                if moved > there { (1, false) } else { (0, true) },
                "only the newer grant's key must remain"
            );
            assert_eq!(
                (
                    cluster.0[2].leases()[&7].grant,
                    cluster.0[2].leases()[&7].keys.len()
                ),
                (2, 1)
            );
        }
    }
}
