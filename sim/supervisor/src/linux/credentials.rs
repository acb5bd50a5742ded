//! The users, groups and capabilities of a thread, with the rules of credentials(7) and
//! capabilities(7). They are only simulated: the real process keeps the ids of Squall's own user.

use crate::container::User;
use libc::{SECBIT_KEEP_CAPS, SECBIT_NO_SETUID_FIXUP, SECBIT_NOROOT};
use nix::errno::Errno;
use squall_collections::DynSort;
use std::sync::Arc;

/// The argument -1, which leaves an id as it is.
const UNCHANGED: u32 = u32::MAX;

/// The capabilities that Docker grants by default, with Linux's numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Capability {
    Chown = 0,
    DacOverride = 1,
    Fowner = 3,
    Fsetid = 4,
    Kill = 5,
    Setgid = 6,
    Setuid = 7,
    Setpcap = 8,
    NetBindService = 10,
    NetRaw = 13,
    SysChroot = 18,
    Mknod = 27,
    AuditWrite = 29,
    Setfcap = 31,
}

impl Capability {
    /// The highest number that names a capability.
    pub(crate) const LAST: u64 = 40;

    /// The set that follows the file-system user.
    const FOR_FILES: u64 = Self::Chown.bit()
        | Self::DacOverride.bit()
        | Self::Fowner.bit()
        | Self::Fsetid.bit()
        | Self::Mknod.bit();

    const ALL: u64 = Self::FOR_FILES
        | Self::Kill.bit()
        | Self::Setgid.bit()
        | Self::Setuid.bit()
        | Self::Setpcap.bit()
        | Self::NetBindService.bit()
        | Self::NetRaw.bit()
        | Self::SysChroot.bit()
        | Self::AuditWrite.bit()
        | Self::Setfcap.bit();

    const fn bit(self) -> u64 {
        1 << self as u32
    }
}

/// A thread's sets of capabilities, with one bit for each.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Capabilities {
    pub(crate) effective: u64,
    pub(crate) permitted: u64,
    pub(crate) inheritable: u64,
    pub(crate) bounding: u64,
    pub(crate) ambient: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum IdKind {
    User,
    Group,
}

/// A request to change ids, with the arguments of its system call.
#[derive(Clone, Copy)]
pub(crate) enum IdChange {
    /// `setuid` or `setgid`.
    All(u32),
    /// `setreuid` or `setregid`.
    Two(u32, u32),
    /// `setresuid` or `setresgid`.
    Three(u32, u32, u32),
    /// `setfsuid` or `setfsgid`.
    File(u32),
}

/// The user ids or the group ids of a thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Ids {
    pub(crate) real: u32,
    pub(crate) effective: u32,
    pub(crate) saved: u32,
    pub(crate) file: u32,
}

impl Ids {
    fn new(real: u32, effective: u32, saved: u32) -> Ids {
        Ids {
            real,
            effective,
            saved,
            file: effective,
        }
    }

    fn includes(self, id: u32) -> bool {
        [self.real, self.effective, self.saved].contains(&id)
    }

    fn changed(self, change: IdChange, is_privileged: bool) -> Result<Ids, Errno> {
        let or = |new, old| if new == UNCHANGED { old } else { new };
        let has = |id| id == UNCHANGED || self.includes(id);
        let (new, needs_no_privilege) = match change {
            IdChange::All(UNCHANGED) => return Err(Errno::EINVAL),
            IdChange::All(id) if is_privileged => (Ids::new(id, id, id), false),
            IdChange::All(id) => (
                Ids::new(self.real, id, self.saved),
                id == self.real || id == self.saved,
            ),
            IdChange::Two(real, effective) => {
                let keeps_saved = real == UNCHANGED && or(effective, self.real) == self.real;
                let (real, effective) = (or(real, self.real), or(effective, self.effective));
                let saved = if keeps_saved { self.saved } else { effective };
                let has_real = real == self.real || real == self.effective;
                (Ids::new(real, effective, saved), has_real && has(effective))
            }
            IdChange::Three(real, effective, saved) => {
                let (real, saved) = (or(real, self.real), or(saved, self.saved));
                if (real, effective, saved) == (self.real, UNCHANGED, self.saved) {
                    return Ok(self);
                }
                let new = Ids::new(real, or(effective, self.effective), saved);
                (new, has(real) && has(effective) && has(saved))
            }
            IdChange::File(id) => {
                let file = or(id, self.file);
                (Ids { file, ..self }, has(id))
            }
        };
        permit(is_privileged || needs_no_privilege).map(|()| new)
    }
}

/// Fails with `EPERM` unless `is_allowed`.
pub(crate) fn permit(is_allowed: bool) -> Result<(), Errno> {
    is_allowed.then_some(()).ok_or(Errno::EPERM)
}

/// A process as the receiver of its signal or message sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Sender {
    pub(crate) pid: u32,
    pub(crate) user: u32,
    pub(crate) group: u32,
}

#[derive(Clone, Debug)]
pub(crate) struct Credentials {
    pub(crate) user: Ids,
    pub(crate) group: Ids,
    /// The supplementary groups, in ascending order.
    groups: Arc<[u32]>,
    pub(crate) capabilities: Capabilities,
    /// The `SECBIT` flags.
    pub(crate) secure_bits: i32,
    /// True if `execve` grants nothing.
    pub(crate) has_no_new_privileges: bool,
}

impl Default for Credentials {
    fn default() -> Credentials {
        Credentials::of(&User::default())
    }
}

impl Credentials {
    /// Returns the credentials with which a program of `user` starts.
    pub(crate) fn of(user: &User) -> Credentials {
        let mut credentials = Credentials {
            user: Ids::new(user.id, user.id, user.id),
            group: Ids::new(user.group, user.group, user.group),
            groups: Arc::default(),
            capabilities: Capabilities {
                bounding: Capability::ALL,
                ..Capabilities::default()
            },
            secure_bits: 0,
            has_no_new_privileges: false,
        };
        credentials.set_groups(user.groups.clone());
        credentials.after_exec(None, None)
    }

    pub(crate) fn file_user(&self) -> u32 {
        self.user.file
    }

    pub(crate) fn file_group(&self) -> u32 {
        self.group.file
    }

    pub(crate) fn groups(&self) -> &[u32] {
        &self.groups
    }

    pub(crate) fn set_groups(&mut self, mut groups: Vec<u32>) {
        groups.dyn_sort();
        self.groups = groups.into();
    }

    pub(crate) fn is_in_group(&self, group: u32) -> bool {
        group == self.file_group() || self.groups.contains(&group)
    }

    pub(crate) fn can(&self, capability: Capability) -> bool {
        self.capabilities.effective & capability.bit() != 0
    }

    pub(crate) fn has_secure_bit(&self, bit: i32) -> bool {
        self.secure_bits & bit != 0
    }

    pub(crate) fn ids(&self, kind: IdKind) -> Ids {
        match kind {
            IdKind::User => self.user,
            IdKind::Group => self.group,
        }
    }

    /// Returns the credentials that `access` checks.
    pub(crate) fn real(&self) -> Credentials {
        let mut real = self.clone();
        (real.user.file, real.group.file) = (self.user.real, self.group.real);
        real.capabilities.effective = match self.user.real {
            _ if self.has_secure_bit(SECBIT_NO_SETUID_FIXUP) => self.capabilities.effective,
            0 => self.capabilities.permitted,
            _ => 0,
        };
        real
    }

    /// Returns the credentials after `execve`. The arguments are the file's owners, if it has the
    /// set-user-ID or the set-group-ID bit.
    pub(crate) fn after_exec(&self, set_user: Option<u32>, set_group: Option<u32>) -> Credentials {
        let may_gain = !self.has_no_new_privileges;
        let [mut user, mut group] = [(set_user, self.user), (set_group, self.group)]
            .map(|(owner, ids)| owner.filter(|_| may_gain).unwrap_or(ids.effective));
        let is_root = |id| id == 0 && !self.has_secure_bit(SECBIT_NOROOT);
        let (mut sets, acts_as_root) = (self.capabilities, is_root(user));
        let mut granted = if acts_as_root || is_root(self.user.real) {
            sets.bounding | sets.inheritable
        } else {
            0
        };
        let changes_ids = user != self.user.effective || !self.is_in_group(group);
        if changes_ids {
            sets.ambient = 0;
        }
        if !may_gain && (changes_ids || granted & !sets.permitted != 0) {
            (user, group) = (self.user.real, self.group.real);
            granted &= sets.permitted;
        }
        sets.permitted = granted | sets.ambient;
        sets.effective = sets.ambient | if acts_as_root { granted } else { 0 };
        Credentials {
            user: Ids::new(self.user.real, user, user),
            group: Ids::new(self.group.real, group, group),
            capabilities: sets,
            secure_bits: self.secure_bits & !SECBIT_KEEP_CAPS,
            ..self.clone()
        }
    }

    pub(crate) fn change_ids(&mut self, kind: IdKind, change: IdChange) -> Result<(), Errno> {
        if kind == IdKind::Group {
            self.group = self.group.changed(change, self.can(Capability::Setgid))?;
            return Ok(());
        }
        let old = self.user;
        self.user = old.changed(change, self.can(Capability::Setuid))?;
        if !self.has_secure_bit(SECBIT_NO_SETUID_FIXUP) {
            self.adjust_capabilities(old, change);
        }
        Ok(())
    }

    /// Removes or restores capabilities after the user has changed from or to root.
    fn adjust_capabilities(&mut self, old: Ids, change: IdChange) {
        let (new, keeps) = (self.user, self.has_secure_bit(SECBIT_KEEP_CAPS));
        let sets = &mut self.capabilities;
        if old.includes(0) && !new.includes(0) {
            sets.ambient = 0;
            if !keeps {
                (sets.permitted, sets.effective) = (0, 0);
            }
        }
        let (ids, affected) = if matches!(change, IdChange::File(_)) {
            ((old.file, new.file), Capability::FOR_FILES)
        } else {
            ((old.effective, new.effective), Capability::ALL)
        };
        match ids {
            (0, 1..) => sets.effective &= !affected,
            (1.., 0) => sets.effective |= sets.permitted & affected,
            _ => {}
        }
    }

    pub(crate) fn may_signal(&self, target: &Credentials) -> bool {
        let is_own = |id| id == self.user.real || id == self.user.effective;
        is_own(target.user.real) || is_own(target.user.saved) || self.can(Capability::Kill)
    }

    /// Returns whether the thread may access the memory and the limits of another process.
    pub(crate) fn may_inspect(&self, target: &Credentials) -> bool {
        let is_only = |ids: Ids, id| [ids.real, ids.effective, ids.saved] == [id; 3];
        is_only(target.user, self.user.real) && is_only(target.group, self.group.real)
    }

    /// Returns whether the thread may send a message with the user and the group of `sender`.
    pub(crate) fn may_send_as(&self, sender: Sender) -> bool {
        (self.user.includes(sender.user) || self.can(Capability::Setuid))
            && (self.group.includes(sender.group) || self.can(Capability::Setgid))
    }

    /// Describes the process `pid` by its real ids, as signals and messages do.
    pub(crate) fn sender(&self, pid: u32) -> Sender {
        let (user, group) = (self.user.real, self.group.real);
        Sender { pid, user, group }
    }

    /// Describes the process `pid` by its effective ids, as connections and shared memory do.
    pub(crate) fn effective_sender(&self, pid: u32) -> Sender {
        let (user, group) = (self.user.effective, self.group.effective);
        Sender { pid, user, group }
    }
}
