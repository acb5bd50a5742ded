//! Chooses the node on whose disk each shared volume lies, so that it has that node's faults and locks.
//!
//! The candidates are the roles that mount the volume for writing and are not jobs. These
//! properties rank them, in this order:
//!
//! 1. The role cannot finish, or a role without its volumes waits for it and for no other writer.
//! 2. Another writer waits for it.
//! 3. Any role waits for it.
//! 4. It has a client port.
//! 5. It has a health check.
//!
//! After a tie, or if the best role is unfit, the volume lies in the machine's shared store, which
//! has no faults.

use super::{lifecycle::Condition, nodes::NodeKind, sections::Restart};
use squall_history::NodeId;

/// The node that has a shared volume on its disk.
#[derive(Clone, Copy)]
pub struct Home<'k> {
    /// The node's id.
    pub node: NodeId,
    /// The node's role.
    pub kind: &'k NodeKind,
    /// The volume's mount point there.
    pub at: &'k str,
}

/// One role's mount of a shared volume.
pub struct SharedMount<'k> {
    /// The volume's name.
    pub name: &'k str,
    /// The mount point in the role's nodes.
    pub at: &'k str,
    /// The node whose disk has the volume, if one does.
    pub home: Option<Home<'k>>,
    /// True if the role is the home.
    pub is_own: bool,
    /// True if the role is a job that never runs at the same time as another user of the volume.
    pub is_alone: bool,
    /// True if the role is a job that can write, and completes before the home first starts.
    pub prepares_home: bool,
    /// True if the role keeps running and can write, although its disk faults do not reach the volume.
    pub lacks_faults: bool,
}

impl NodeKind {
    /// Returns whether the role may be a one-off task, which can exit with 0 although it is not a job.
    pub fn may_finish(&self, has_health_check: bool) -> bool {
        self.restart == Restart::OnFailure && !self.listens && !has_health_check
    }
}

/// Returns the name, the mount point and the write access of each shared volume of `kind`.
fn mounts(kind: &NodeKind) -> impl Iterator<Item = (&str, &str, bool)> {
    kind.container.volumes.0.iter().filter_map(|(at, it)| {
        let volume = it.stored()?;
        Some((&*volume.shared.as_ref()?.0, at.as_str(), !volume.read_only))
    })
}

/// Returns the shared volumes of `kind`, which is one of `kinds`.
pub fn shared_mounts<'k>(kinds: &'k [NodeKind], kind: &'k NodeKind) -> Vec<SharedMount<'k>> {
    let describe = |(name, at, can_write): (&'k str, &'k str, bool)| {
        let home = home_of(kinds, name);
        let is_own = home.is_some_and(|it| it.kind.role == kind.role);
        let mut others = kinds
            .iter()
            .filter(|it| it.role != kind.role && mounts(it).any(|it| it.0 == name));
        SharedMount {
            name,
            at,
            home,
            is_own,
            is_alone: kind.is_job
                && kind.count == Some(1)
                && others.all(|it| follows(kinds, it, kind) || follows(kinds, kind, it)),
            prepares_home: can_write && home.is_some_and(|it| follows(kinds, it.kind, kind)),
            lacks_faults: can_write && !kind.is_job && !is_own,
        }
    };
    mounts(kind).map(describe).collect()
}

/// Returns whether `later` starts only after the job `earlier` has completed.
fn follows(kinds: &[NodeKind], later: &NodeKind, earlier: &NodeKind) -> bool {
    let (mut seen, mut pending) = (Vec::new(), vec![later]);
    while let Some(kind) = pending.pop() {
        for (role, awaited) in &kind.depends_on {
            if earlier.role.as_ref() == Some(role) && awaited.0 == Condition::Completed {
                return true;
            }
            if !seen.contains(&role) {
                seen.push(role);
                pending.extend(kinds.iter().filter(|it| it.role.as_ref() == Some(role)));
            }
        }
    }
    false
}

/// Returns the home of the volume `name`: its only lasting writer, or else the one that looks most like
/// its server. A backup service often mounts a volume for writing, but waits for the server and has no port.
/// A task that prepares the volume is awaited too, so the roles that may finish rank last.
fn home_of<'k>(kinds: &'k [NodeKind], name: &str) -> Option<Home<'k>> {
    let mount_point = |kind: &'k NodeKind| {
        Some(
            mounts(kind)
                .find(|it| it.0 == name && it.2 && !kind.is_job)?
                .1,
        )
    };
    let writers = || kinds.iter().filter(|it| mount_point(it).is_some());
    let has_check = |kind: &NodeKind| kind.container.health.iter().any(|it| it.0.is_some());
    let may_finish = |kind: &NodeKind| kind.may_finish(has_check(kind));
    let rank = |kind: &NodeKind| {
        let awaits = |other: &NodeKind| {
            other
                .depends_on
                .iter()
                .any(|it| kind.role.as_ref() == Some(&it.0))
        };
        // A role that is awaited for something other than its volumes is a server.
        let shares = |other: &NodeKind| mounts(other).any(|a| mounts(kind).any(|b| a.0 == b.0));
        let is_writer = |role: &String| writers().any(|it| it.role.as_ref() == Some(role));
        let awaits_one = |other: &NodeKind| {
            other
                .depends_on
                .iter()
                .filter(|it| is_writer(&it.0))
                .count()
                == 1
        };
        let serves = kinds
            .iter()
            .any(|it| awaits(it) && awaits_one(it) && !shares(it));
        (
            serves || !may_finish(kind),
            writers().any(awaits),
            kinds.iter().any(awaits),
            kind.listens,
            has_check(kind),
        )
    };
    let best = writers().map(rank).max()?;
    let [kind] = Vec::from_iter(writers().filter(|it| rank(it) == best))[..] else {
        return None;
    };
    // These expect an empty disk, but another node may have written to the volume first.
    let needs_empty_disk =
        kind.prepare.is_some() || (kind.container.image.is_none() && !kind.files.is_empty());
    // A cache is emptied, and no job would prepare it again.
    let prepares = |it: &NodeKind| {
        (it.is_job || (may_finish(it) && it.role != kind.role))
            && mounts(it).any(|it| it.0 == name && it.2)
    };
    let is_unfit = needs_empty_disk || (kind.is_cache && kinds.iter().any(prepares));
    let earlier = kinds.iter().take_while(|it| it.role != kind.role);
    let node = NodeId(earlier.map(|it| it.count).sum::<Option<u32>>()? + 1);
    let at = mount_point(kind)?;
    (kind.count == Some(1) && !is_unfit).then_some(Home { node, kind, at })
}
