//! Slots that move from one store to another: which store has which, and the steps between.
//!
//! ```text
//!   group 0      the source            the target
//!   move     ──► freeze           ──►  install, piece by piece
//!   moved    ◄─────────────────────────┘
//!            ──► collect
//!   collected
//! ```
//!
//! Each move of a slot makes its *epoch* one larger. A request about keys says which slot it means, and in which epoch: it is refused
//! wherever the slot is not in that epoch, so nothing is written to a copy that is left behind, and nothing is read from it. Each step may
//! be taken again, by whoever leads group 0 then; one that comes late does nothing.

use super::{
    RequestError,
    change::Change,
    slots::{FIRST_EPOCH, Held, Move},
    store::Store,
};
use crate::{
    pb::{
        etcdserverpb::LeaseRevokeResponse,
        internal::{self, SlotMark, SlotPiece, SlotStep, slot_step::Step},
    },
    slot::{Slot, slot_of},
};
use std::collections::BTreeSet;

/// How many bytes of keys and values a piece has, roughly: it must fit into a command.
const PIECE_BYTES: usize = 1 << 20;

/// What goes into commands, cut so that each is small enough.
struct Pieces {
    all: Vec<SlotPiece>,
    bytes: usize,
}

impl Pieces {
    /// The piece that takes so much more.
    fn with_room(&mut self, length: usize) -> &mut SlotPiece {
        if self.bytes > 0 && self.bytes + length > PIECE_BYTES {
            self.all.push(SlotPiece::default());
            self.bytes = 0;
        }
        self.bytes += length;
        self.all.last_mut().expect("there is always one")
    }
}

impl Store {
    /// Of group 0: the group and the epoch of a slot, if it ever moved.
    pub fn owner(&self, slot: Slot) -> Option<(u64, u64)> {
        self.slots.owners.get(&slot.0).copied()
    }

    /// Of group 0: the moves that are not over.
    pub fn moves(&self) -> impl Iterator<Item = Move> {
        self.slots.moves.values().copied()
    }

    /// Of group 0: the last change of its members after which slots were spread anew.
    pub fn leveled(&self) -> u64 {
        self.slots.leveled
    }

    /// Whether a slot is here in this epoch.
    pub fn has(&self, mark: &SlotMark) -> bool {
        self.slots.has(mark)
    }

    /// Since which epoch a slot is here, or has been away.
    pub fn holding(&self, slot: Slot) -> (u64, bool) {
        self.slots
            .held
            .get(&slot.0)
            .map_or((FIRST_EPOCH, true), |held| (held.epoch, held.here))
    }

    /// A planted bug: what is known of moves counts as if it was of this epoch.
    pub fn take_for_epochs(&mut self, index: u64) {
        self.slots
            .owners
            .values_mut()
            .for_each(|(_, epoch)| *epoch = index);
    }

    /// The slots that are here and have keys.
    pub fn used_slots(&self) -> BTreeSet<Slot> {
        let live = self
            .keys
            .iter()
            .filter(|(_, versions)| versions.last().is_some_and(|v| v.value.is_some()));
        live.map(|(key, _)| slot_of(key))
            .filter(|slot| self.holding(*slot).1)
            .collect()
    }

    /// Grows whenever a slot comes or goes.
    pub fn slot_changes(&self) -> u64 {
        self.slots.changes()
    }

    /// The revision at which a slot left, if it did.
    pub fn left_at(&self, slot: Slot) -> Option<i64> {
        self.slots
            .held
            .get(&slot.0)
            .filter(|held| !held.here)
            .map(|held| held.left_at)
    }

    /// What this key and its neighbours held before this revision is forgotten. A slot brings its history with it.
    pub fn floor_at(&self, key: &[u8]) -> i64 {
        if self.slots.held.is_empty() {
            self.compacted
        } else {
            self.floor_of(slot_of(key))
        }
    }

    pub(super) fn floor_of(&self, slot: Slot) -> i64 {
        self.slots
            .held
            .get(&slot.0)
            .map_or(self.compacted, |held| held.floor)
    }

    /// A hash over what a slot holds now: but for what may go with its lease while the slot is on its way.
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

    /// A slot that is frozen for the move of this epoch, in pieces for its new store. `None`: it is not.
    pub fn export(&self, slot: Slot, epoch: u64) -> Option<Vec<SlotPiece>> {
        self.slots
            .held
            .get(&slot.0)
            .filter(|held| held.epoch == epoch && !held.here)?;
        let of_slot = self.keys.iter().filter(|(key, _)| slot_of(key) == slot);
        let versions =
            of_slot.flat_map(|(key, versions)| versions.iter().map(move |version| (key, version)));
        let mut versions: Vec<_> = versions.collect();
        // As they were made, so that who watches hears of them in that order.
        versions.sort_by_key(|(_, version)| (version.mod_revision, version.sub));
        let lease = |id: &i64| {
            self.leases.get(id).map(|lease| internal::Lease {
                id: *id,
                ttl: lease.ttl,
                grant: lease.grant,
            })
        };
        let mut on: Vec<i64> = versions.iter().map(|(_, version)| version.lease).collect();
        on.sort();
        on.dedup();
        let leases = on.iter().filter_map(lease).collect();
        let mut pieces = Pieces {
            all: vec![SlotPiece {
                revision: self.revision,
                floor: self.floor_of(slot),
                leases,
                ..Default::default()
            }],
            bytes: 0,
        };
        for answer in self.sessions.answers_of(slot) {
            let length = answer
                .answer
                .as_ref()
                .map_or(0, |answer| answer.applied.len());
            pieces.with_room(length).answers.push(answer);
        }
        for (key, version) in versions {
            pieces
                .with_room(key.len() + version.value.as_ref().map_or(0, bytes::Bytes::len))
                .versions
                .push(version.to_wire(key));
        }
        let (mut pieces, whole) = (pieces.all, self.chain);
        let count = pieces.len() as u32;
        pieces.iter_mut().zip(0..).for_each(|(piece, index)| {
            (piece.index, piece.count, piece.whole) = (index, count, whole)
        });
        Some(pieces)
    }
}

impl Change<'_> {
    /// One step of a move.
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
                let held = self.store.slots.held.get(&slot).copied();
                let floor = self.store.floor_of(Slot(slot));
                if held.map_or(FIRST_EPOCH, |held| held.epoch) < epoch
                    && held.is_none_or(|held| held.here)
                {
                    self.store.slots.held.insert(
                        slot,
                        Held {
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
                    .held
                    .get(&slot)
                    .is_some_and(|held| held.epoch == epoch && !held.here)
                {
                    self.store.forget(Slot(slot));
                }
            }
            Step::Level => self.store.slots.level(step.to, step.members),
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

    /// Takes in a piece; with the last one the slot is here.
    fn install(&mut self, slot: Slot, epoch: u64, piece: &SlotPiece) -> Result<(), RequestError> {
        if self
            .store
            .slots
            .held
            .get(&slot.0)
            .is_some_and(|held| held.epoch >= epoch && (held.here || held.epoch > epoch))
        {
            return Ok(());
        }
        let arriving = self
            .store
            .slots
            .arriving
            .entry(slot.0)
            .or_insert((epoch, vec![]));
        // Cut anew: a lease ended at the source, or its past was compacted away.
        let is_other = arriving
            .1
            .first()
            .is_some_and(|first| first.whole != piece.whole);
        if arriving.0 != epoch || is_other && piece.index == 0 {
            *arriving = (epoch, vec![]);
        } else if is_other {
            return Err(RequestError::ShardMoved);
        }
        match (piece.index as usize).cmp(&arriving.1.len()) {
            // Two leaders, one after the other, send the same.
            std::cmp::Ordering::Less => return Ok(()),
            std::cmp::Ordering::Greater => return Err(RequestError::ShardMoved),
            std::cmp::Ordering::Equal => arriving.1.push(piece.clone()),
        }
        if (arriving.1.len() as u32) < piece.count {
            return Ok(());
        }
        let (_, pieces) = self
            .store
            .slots
            .arriving
            .remove(&slot.0)
            .expect("just pushed to");
        let head = &pieces[0];
        // What was left behind when it was here before.
        self.store.forget(slot);
        self.revision = self.revision.max(head.revision + 1);
        // Leases that ended on the way.
        let mut over = BTreeSet::new();
        for lease in &head.leases {
            if !self.attach(lease.id, lease.grant, lease.ttl)? {
                over.insert(lease.id);
            }
        }
        self.store.slots.held.insert(
            slot.0,
            Held {
                epoch,
                here: true,
                floor: head.floor,
                left_at: 0,
            },
        );
        for version in pieces.iter().flat_map(|piece| &piece.versions) {
            self.store.take_in(version.clone(), head.floor);
        }
        let answers = pieces
            .iter()
            .filter(|_| !self.bugs.sessions_stay)
            .map(|piece| &piece.answers);
        answers.for_each(|answers| self.store.sessions.take_in(slot, answers));
        self.store
            .hanging_on(slot, &over)
            .into_iter()
            .for_each(|key| self.bury(key));
        // A revision of its own, even where nothing is in it: what was written at the source is older than what is written here.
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

    /// Group 0 and two with keys; the slot of `a/` is in group 1 at first.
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
            // What is restored is what was there.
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
            let lease = more.leases.first().map_or(0, |meant| meant.id);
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
                to: 3 - self.of().0,
                piece,
                members: 0,
            };
            self.apply(group, &command(Request::SlotStep(step)))
        }

        fn of(&self) -> (u64, u64) {
            self.0[0].owner(slot_of(b"a/")).unwrap_or((1, FIRST_EPOCH))
        }

        /// The values under a/, and the revisions at which they were written.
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

        /// Moves the slot of a/ to the other group, each step twice.
        fn move_it(&mut self) {
            let (from, epoch) = (self.of().0 as usize, self.of().1 + 1);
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
                (self.of(), self.0[0].moves().count()),
                ((to as u64, epoch), 0)
            );
        }
    }

    #[test]
    fn a_slot_moves_there_and_back_with_its_history() {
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
        cluster.move_it();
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
            "and its past"
        );
        assert_eq!(cluster.read(1, 0).unwrap(), []);
        assert!(
            cluster.0[1].get(b"b").is_some() && cluster.0[2].get(b"c").is_some(),
            "the others stay"
        );
        // Who watched up to revision 3 is told what came after, in order, and nothing twice.
        let told: Vec<i64> = cluster.0[2]
            .changes(4)
            .filter(|c| c.key.starts_with(b"a/"))
            .map(|c| c.version.mod_revision)
            .collect();
        assert_eq!(told, [4, 5]);
        // What is written now is newer than all of that.
        assert_eq!(cluster.put(2, "a/2", "four", 2, Command::default()), Ok(7));
        cluster.move_it();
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
        // A late copy of the first move's end takes nothing away.
        cluster.step(1, Step::Collect, 2, None).unwrap();
        cluster.step(1, Step::Freeze, 2, None).unwrap();
        assert_eq!(cluster.read(1, 0).unwrap().len(), 2);
    }

    #[test]
    fn answers_and_leases_move_with_the_slot() {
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
        cluster.move_it();
        assert_eq!(
            cluster.put(2, "a/1", "one", 2, first.clone()),
            Ok(2),
            "answered as the first time"
        );
        assert_eq!(cluster.0[2].leases()[&7].keys.len(), 1);
        lease(&mut cluster, 2, lease_step::Step::End, 2).unwrap();
        assert_eq!(cluster.read(2, 0).unwrap(), []);

        // One that is over at the target before the slot comes.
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
        cluster.move_it();
        assert_eq!(
            cluster.read(2, 0).unwrap(),
            [],
            "its key outlives it nowhere"
        );
    }

    #[test]
    fn an_id_that_was_granted_again_is_another_lease_wherever_its_keys_come_from() {
        // Which grant the moved key means, and which one is at the target already, with a key of its own.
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
            cluster.move_it();
            let left = (
                cluster.read(2, 0).unwrap().len(),
                cluster.0[2].get(b"b").is_some(),
            );
            assert_eq!(
                left,
                if moved > there { (1, false) } else { (0, true) },
                "only what hangs on the newer grant"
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
