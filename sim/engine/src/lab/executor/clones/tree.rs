//! A template, and the checkpoints that descend from it.
//!
//! A run starts at the latest checkpoint that admits it. If it shares more with an earlier run, it
//! leaves a new checkpoint just before the two part, so no run is ever made for a checkpoint alone.

use super::{
    Request,
    parent::{Cloned, Ending, Failure, Monitor, Peer},
    protocol::{Command, Message, Order, SentPlan},
    template::Template,
};
use crate::lab::{executor::stop, work};
use squall_history::SimTime;
use squall_run::{Course, Pack, Past, PauseAt};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// The work that a checkpoint must save each of its clones. It costs about half as much.
const SAVING_MIN: u64 = 2_000;

/// The most checkpoints that one run leaves.
pub(super) const NEW_CHECKPOINTS_MAX: usize = 2;

/// A run so far.
pub(super) struct Trace {
    pub(super) course: Arc<Course>,
    pub(super) past: Past,
}

/// Returns the first time at which `course` leaves one of the `earlier` runs, and before which a
/// checkpoint would save enough over one at the time `from`.
pub(super) fn next_parting(
    earlier: &[Arc<Trace>],
    course: &Course,
    from: SimTime,
) -> Option<SimTime> {
    let parting = |trace: &Arc<Trace>| {
        let at = trace.course.first_change(&trace.past, course);
        let saved = (trace.past.work_before(at))
            .saturating_sub(trace.past.work_before(SimTime(from.0 + 1)));
        (at <= trace.past.now && saved >= SAVING_MIN).then_some(at)
    };
    earlier.iter().filter_map(parting).min()
}

/// A clone that is frozen in mid-run.
struct Checkpoint {
    trace: Trace,
    peer: Peer,
    parent: Place,
    last_use: u64,
    /// True if it exists only until its own run has finished.
    is_parked: bool,
}

/// The id of a checkpoint, or `None` for the template.
type Place = Option<u32>;

pub(super) struct Tree {
    pub(super) key: String,
    /// By their process ids.
    checkpoints: BTreeMap<u32, Checkpoint>,
    pub(super) template: Template,
    last_use: u64,
    /// The work of the setup phase that has been charged.
    charged: u64,
    /// False once a checkpoint has failed to continue its own run.
    can_branch: bool,
}

impl Tree {
    pub(super) fn new(key: String, template: Template) -> Tree {
        Tree {
            key,
            checkpoints: BTreeMap::new(),
            template,
            last_use: 0,
            charged: 0,
            can_branch: true,
        }
    }

    /// Returns the latest checkpoint from which `course` can continue.
    pub(super) fn latest_for(&self, course: &Course) -> Place {
        let all = self
            .checkpoints
            .iter()
            .map(|(id, checkpoint)| (id, &checkpoint.trace));
        let fitting = all.filter(|(_, trace)| trace.course.admits(&trace.past, course));
        let latest = fitting.max_by_key(|(_, trace)| trace.past.now);
        latest.map(|(id, _)| *id)
    }

    /// Makes the run of `request`. With a `course` it may use a checkpoint, and leaves new ones where it
    /// parts from the `earlier` runs, or else at the `planned` time. `serial` orders the uses of all trees.
    pub(super) fn run(
        &mut self,
        request: &mut Request<'_>,
        course: Option<&Arc<Course>>,
        (earlier, planned): (&[Arc<Trace>], Option<SimTime>),
        pack: &dyn Pack,
        serial: u64,
    ) -> Result<Cloned, Failure> {
        let mut monitor = request.should_continue.take().map(Monitor::new);
        let mut course = course.filter(|_| self.can_branch);
        let mut place = course.and_then(|course| self.latest_for(course));
        let mut created = 0;
        let mut cpu = Duration::ZERO;
        let mut start = SimTime(0);
        loop {
            self.note_use(place, serial);
            let now = place.map_or(SimTime(0), |id| self.checkpoints[&id].trace.past.now);
            if created == 0 {
                start = now;
            }
            let time = (course.filter(|_| created < NEW_CHECKPOINTS_MAX)).and_then(|course| {
                next_parting(earlier, course, now).or(planned.filter(|_| place.is_none()))
            });
            let work = course.and(request.park_after);
            let pause_at = PauseAt { time, work };
            let ending = match self.fork(place, request, monitor.as_ref(), pause_at) {
                Ok((id, mut peer)) => match (peer.follow(pack, monitor.as_mut()), course) {
                    (Ok(Ending::Paused(past, own_cpu)), Some(course)) => {
                        let course = course.clone();
                        let done = past.work_before(SimTime::MAX);
                        let is_parked = work.is_some_and(|limit| done >= limit);
                        let checkpoint = Checkpoint {
                            is_parked,
                            trace: Trace {
                                course,
                                past: *past,
                            },
                            peer,
                            parent: place,
                            last_use: serial,
                        };
                        self.checkpoints.insert(id, checkpoint);
                        if is_parked {
                            return Err(Failure::Parked(done));
                        }
                        place = Some(id);
                        created += 1;
                        cpu += own_cpu;
                        continue;
                    }
                    (ending, _) => {
                        self.reap(place, id);
                        ending?
                    }
                },
                Err(failure) => {
                    self.remove(place.ok_or(failure)?);
                    Ending::Refused
                }
            };
            if let Ending::Finished(mut cloned) = ending {
                work::charge_shared(cloned.work.setup.saturating_sub(self.charged));
                self.charged = cloned.work.setup;
                cloned.run.cpu += cpu;
                cloned.start = start;
                let mut ancestors = self.lineage(place).into_iter().flatten();
                if let Some(id) = ancestors.rfind(|id| self.checkpoints[id].is_parked) {
                    self.remove(id);
                }
                return Ok(*cloned);
            }
            // A monitor stops only a run that has come from another one's checkpoint.
            self.can_branch &= created == 0;
            (place, course, created) = (None, None, 0);
        }
    }

    /// Starts a clone at `place`, and returns it with its process id.
    fn fork(
        &mut self,
        place: Place,
        request: &Request<'_>,
        monitor: Option<&Monitor>,
        pause_at: PauseAt,
    ) -> Result<(u32, Peer), Failure> {
        let plan = request.plan;
        if place.is_none() {
            self.template.set_plan(plan);
        }
        let mut faults = plan.planned_faults().iter();
        let order = Order {
            plan: place.map(|_| SentPlan {
                yaml: plan.to_yaml_text(),
                loss_run: plan.loss_run().cloned(),
            }),
            change: request.change.clone(),
            passed_calls: monitor.map(|monitor| monitor.passed_calls),
            by_phases: request.by_phases,
            record: request.record.clone(),
            pause_at,
            has_stalls: faults.any(|fault| fault.fault.preemption().is_some()),
            may_stop: stop::is_accepting(),
        };
        let (mut clone, socket) = Peer::pair()?;
        match self
            .peer(place)
            .call(&Command::Fork(order.into()), Some(socket))?
        {
            Message::Forked(id) => {
                clone.pid = Some(id);
                Ok((id, clone))
            }
            _ => Err(Failure::Unfinished),
        }
    }

    fn peer(&mut self, place: Place) -> &mut Peer {
        match place.and_then(|id| self.checkpoints.get_mut(&id)) {
            Some(checkpoint) => &mut checkpoint.peer,
            None => &mut self.template.peer,
        }
    }

    /// Returns `place` and all that it descends from, which end with the template.
    fn lineage(&self, place: Place) -> Vec<Place> {
        let parent = |place: &Place| place.map(|id| self.checkpoints[&id].parent);
        std::iter::successors(Some(place), parent).collect()
    }

    fn note_use(&mut self, place: Place, serial: u64) {
        self.last_use = serial;
        for id in self.lineage(place).into_iter().flatten() {
            self.checkpoints
                .entry(id)
                .and_modify(|checkpoint| checkpoint.last_use = serial);
        }
    }

    /// Ends a clone of `parent`. Its programs may be children of any simulation that it descends from.
    fn reap(&mut self, parent: Place, clone: u32) {
        let mut clone = Some(clone);
        for place in self.lineage(parent) {
            _ = self.peer(place).call(&Command::Reap(clone.take()), None);
        }
    }

    /// Ends a checkpoint, after those that descend from it.
    fn remove(&mut self, id: u32) {
        while let Some(child) = self.child_of(Some(id)) {
            self.remove(child);
        }
        if let Some(checkpoint) = self.checkpoints.remove(&id) {
            self.reap(checkpoint.parent, id);
        }
    }

    fn child_of(&self, place: Place) -> Option<u32> {
        let mut all = self.checkpoints.iter();
        all.find(|(_, checkpoint)| checkpoint.parent == place)
            .map(|(id, _)| *id)
    }

    /// Returns the checkpoint without descendants that has been unused for longest, or else the
    /// template, with its last use.
    pub(super) fn stalest(&self) -> (u64, Place) {
        let leaves = self
            .checkpoints
            .iter()
            .filter(|(id, _)| self.child_of(Some(**id)).is_none());
        let uses = leaves.map(|(id, checkpoint)| (checkpoint.last_use, Some(*id)));
        uses.min().unwrap_or((self.last_use, None))
    }

    /// Ends the [stalest](Self::stalest) checkpoint. Returns false if there is none.
    pub(super) fn prune(&mut self) -> bool {
        let (_, stalest) = self.stalest();
        stalest.map(|id| self.remove(id)).is_some()
    }

    /// Ends the checkpoints whose last use was before `serial`, unless a parked run needs them.
    pub(super) fn prune_before(&mut self, serial: u64) {
        let is_unwanted = |tree: &Tree, id: u32| {
            let checkpoint = &tree.checkpoints[&id];
            checkpoint.last_use < serial
                && !checkpoint.is_parked
                && tree.child_of(Some(id)).is_none()
        };
        while let Some(id) = self
            .checkpoints
            .keys()
            .copied()
            .find(|id| is_unwanted(self, *id))
        {
            self.remove(id);
        }
    }

    /// Returns the number of its frozen simulations.
    pub(super) fn size(&self) -> usize {
        1 + self.checkpoints.len()
    }
}

impl Drop for Tree {
    fn drop(&mut self) {
        while self.prune() {}
    }
}
