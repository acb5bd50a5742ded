//! Records the order in which a process sends to other hosts and reads from them.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    sync::atomic::{AtomicBool, Ordering},
};

/// The latest traffic with one host. The values are positions among all sends and reads of the
/// process, counted from 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Contact {
    /// The last send or attempt to connect.
    pub sent: u64,
    /// The last send that a read followed, and the last read.
    pub exchange: Option<(u64, u64)>,
}

/// The contacts of one process. It records nothing until it is first taken.
#[derive(Default)]
pub(crate) struct ContactLog {
    is_enabled: AtomicBool,
    /// The last position, and the contacts by address.
    state: spin::Mutex<(u64, BTreeMap<IpAddr, Contact>)>,
}

impl ContactLog {
    #[inline]
    pub(crate) fn note_send(&self, to: IpAddr) {
        if self.is_enabled.load(Ordering::Relaxed) {
            let (position, contacts) = &mut *self.state.lock();
            *position += 1;
            contacts.entry(to.to_canonical()).or_default().sent = *position;
        }
    }

    #[inline]
    pub(crate) fn note_read(&self, from: IpAddr) {
        if self.is_enabled.load(Ordering::Relaxed) {
            let (position, contacts) = &mut *self.state.lock();
            *position += 1;
            if let Some(contact) = contacts.get_mut(&from.to_canonical()) {
                contact.exchange = Some((contact.sent, *position));
            }
        }
    }

    pub(crate) fn take(&self) -> BTreeMap<IpAddr, Contact> {
        self.is_enabled.store(true, Ordering::Relaxed);
        std::mem::take(&mut *self.state.lock()).1
    }
}
