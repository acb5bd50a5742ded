//! Linux's rules for the permissions and the owners of files.

use crate::linux::{
    credentials::{Capability, Credentials},
    objects::Status,
};
use libc::{S_ISGID, S_ISUID, S_ISVTX, S_IXGRP};
use nix::errno::Errno;

/// The kinds of access, which can be combined.
pub(crate) const READ: u32 = 4;
pub(crate) const WRITE: u32 = 2;
pub(crate) const EXECUTE: u32 = 1;

/// The id with which `chown` leaves the user or the group as it is.
const UNCHANGED: u32 = u32::MAX;

fn allow_if(condition: bool, errno: Errno) -> Result<(), Errno> {
    condition.then_some(()).ok_or(errno)
}

impl Status {
    /// Checks that `user` has all the `wanted` kinds of access.
    pub(crate) fn permit(&self, user: &Credentials, wanted: u32) -> Result<(), Errno> {
        let granted = match self.owner {
            [owner, _] if owner == user.file_user() => self.mode >> 6,
            [_, group] if user.is_in_group(group) => self.mode >> 3,
            _ => self.mode,
        };
        let can_be_overridden = wanted & EXECUTE == 0 || self.is_dir() || self.mode & 0o111 != 0;
        allow_if(
            wanted & !granted == 0 || can_be_overridden && user.can(Capability::DacOverride),
            Errno::EACCES,
        )
    }

    /// Checks that `user` has the rights of the owner.
    pub(crate) fn require_owner(&self, user: &Credentials) -> Result<(), Errno> {
        allow_if(
            self.owner[0] == user.file_user() || user.can(Capability::Fowner),
            Errno::EPERM,
        )
    }

    /// Checks that `user` may add an entry to this directory, or remove or replace `existing`.
    pub(crate) fn permit_entry(
        &self,
        user: &Credentials,
        existing: Option<Status>,
    ) -> Result<(), Errno> {
        allow_if(self.is_dir(), Errno::ENOTDIR)?;
        self.permit(user, WRITE | EXECUTE)?;
        match existing.filter(|_| self.mode & S_ISVTX != 0) {
            Some(entry) => entry.require_owner(user).or(self.require_owner(user)),
            None => Ok(()),
        }
    }

    /// Sets the owner of a file that `user` has just created in `dir`.
    pub(crate) fn inherit(&mut self, user: &Credentials, dir: Option<Status>) {
        self.owner = [user.file_user(), user.file_group()];
        if let Some(dir) = dir.filter(|it| it.mode & S_ISGID != 0) {
            self.owner[1] = dir.owner[1];
            self.mode |= if self.is_dir() { S_ISGID } else { 0 };
        }
    }

    /// Applies `chmod`.
    pub(crate) fn change_mode(&mut self, user: &Credentials, mode: u32) -> Result<(), Errno> {
        self.require_owner(user)?;
        self.mode = self.kind() | mode & 0o7777;
        if !user.is_in_group(self.owner[1]) && !user.can(Capability::Fsetid) {
            self.mode &= !S_ISGID;
        }
        Ok(())
    }

    /// Applies `chown`.
    pub(crate) fn change_owner(&mut self, user: &Credentials, ids: [u32; 2]) -> Result<(), Errno> {
        let [owner, group] = [0, 1].map(|it| {
            if ids[it] == UNCHANGED {
                self.owner[it]
            } else {
                ids[it]
            }
        });
        let stays_own = [owner, self.owner[0]] == [user.file_user(); 2]
            && (group == self.owner[1] || user.is_in_group(group));
        allow_if(
            ids == [UNCHANGED; 2] || stays_own || user.can(Capability::Chown),
            Errno::EPERM,
        )?;
        if !self.is_dir() {
            self.mode &= !(S_ISUID | self.ids_for_execution()[1].map_or(0, |_| S_ISGID));
        }
        self.owner = [owner, group];
        Ok(())
    }

    /// Returns the user and the group that a process gets by executing this file, if any.
    pub(crate) fn ids_for_execution(&self) -> [Option<u32>; 2] {
        let has = |bits| self.mode & bits == bits;
        [
            has(S_ISUID).then_some(self.owner[0]),
            has(S_ISGID | S_IXGRP).then_some(self.owner[1]),
        ]
    }
}
