//! `inotify` instances, which report changes to files and directories.

use super::events::Edges;
use crate::linux::abi::pack;
use nix::errno::Errno;
use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Arc, Mutex, MutexGuard, Weak},
};

/// The number of unread events at which further ones are replaced by `IN_Q_OVERFLOW`.
const QUEUE_MAX: usize = 16_384;

const HEADER_LEN: usize = size_of::<libc::inotify_event>();

/// The events that an instance wants for one file or directory.
struct Subscription {
    id: i32,
    mask: u32,
}

struct State {
    /// The subscriptions by the id of their file.
    subscriptions: BTreeMap<u64, Subscription>,
    last_id: i32,
    /// The unread `inotify_event` structures.
    events: VecDeque<Vec<u8>>,
    edges: Edges,
}

impl State {
    fn push(&mut self, id: i32, mask: u32, cookie: u32, name: &str) {
        let (id, mask, cookie, name) = match self.events.len() {
            ..QUEUE_MAX => (id, mask, cookie, name),
            _ => (-1, libc::IN_Q_OVERFLOW, 0, ""),
        };
        let len = (name.len() + usize::from(!name.is_empty())).next_multiple_of(HEADER_LEN);
        let header = pack!(libc::inotify_event {
            wd: id,
            mask: mask,
            cookie: cookie,
            len: len as u32
        });
        let mut event = header.0;
        event.extend(name.as_bytes());
        event.resize(HEADER_LEN + len, 0);
        // As on Linux, an event is merged with an identical one that precedes it.
        if self.events.back() != Some(&event) {
            self.events.push_back(event);
            self.edges.add();
        }
    }

    fn unsubscribe(&mut self, inode: u64) {
        if let Some(removed) = self.subscriptions.remove(&inode) {
            self.push(removed.id, libc::IN_IGNORED, 0, "");
        }
    }
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().expect("this mutex is never poisoned")
}

pub(crate) struct Inotify(Arc<Mutex<State>>);

impl Inotify {
    /// Adds or changes the subscription to `inode`, and returns its id.
    pub(crate) fn subscribe(&self, inode: u64, mask: u32) -> Result<i32, Errno> {
        let state = &mut *lock(&self.0);
        let (id, mask) = match state.subscriptions.get(&inode) {
            Some(_) if mask & libc::IN_MASK_CREATE != 0 => return Err(Errno::EEXIST),
            Some(old) if mask & libc::IN_MASK_ADD != 0 => (old.id, old.mask | mask),
            Some(old) => (old.id, mask),
            None => (state.last_id + 1, mask),
        };
        state.last_id = state.last_id.max(id);
        state.subscriptions.insert(inode, Subscription { id, mask });
        Ok(id)
    }

    pub(crate) fn unsubscribe(&self, id: i32) -> Result<(), Errno> {
        let mut state = lock(&self.0);
        let found = state.subscriptions.iter().find(|(_, other)| other.id == id);
        let inode = *found.ok_or(Errno::EINVAL)?.0;
        state.unsubscribe(inode);
        Ok(())
    }

    /// Returns the total size of the unread events in bytes.
    pub(crate) fn available(&self) -> usize {
        lock(&self.0).events.iter().map(Vec::len).sum()
    }

    pub(super) fn edges(&self) -> u64 {
        lock(&self.0).edges.count()
    }

    /// Returns as many whole events as fit in `len` bytes.
    pub(crate) fn read(&self, len: usize) -> Result<Vec<u8>, Errno> {
        let (events, mut bytes) = (&mut lock(&self.0).events, Vec::new());
        while let Some(event) = events.pop_front_if(|event| bytes.len() + event.len() <= len) {
            bytes.extend(event);
        }
        match (bytes.is_empty(), events.is_empty()) {
            (true, true) => Err(Errno::EAGAIN),
            (true, false) => Err(Errno::EINVAL),
            (false, _) => Ok(bytes),
        }
    }
}

/// The `inotify` instances of a node.
#[derive(Default)]
pub(crate) struct Notifier {
    instances: Vec<Weak<Mutex<State>>>,
    /// The number of renames so far, which is the cookie that pairs the events of the last one.
    renames: u32,
}

impl Notifier {
    pub(crate) fn create(&mut self, edges: Edges) -> Inotify {
        let state = Arc::new(Mutex::new(State {
            subscriptions: BTreeMap::new(),
            last_id: 0,
            events: VecDeque::new(),
            edges,
        }));
        self.instances.retain(|other| other.strong_count() > 0);
        self.instances.push(Arc::downgrade(&state));
        Inotify(state)
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.instances.is_empty()
    }

    /// Reports an event of the file `inode`, or of its entry `name` if it is a directory.
    pub(crate) fn report(&mut self, inode: u64, mask: u32, name: &str) {
        self.renames += u32::from(mask & libc::IN_MOVED_FROM != 0);
        let cookie = if mask & libc::IN_MOVE != 0 {
            self.renames
        } else {
            0
        };
        for instance in self.instances.iter().filter_map(Weak::upgrade) {
            let mut state = lock(&instance);
            let Some(&Subscription { id, mask: wanted }) = state.subscriptions.get(&inode) else {
                continue;
            };
            let is_wanted = wanted & mask & libc::IN_ALL_EVENTS != 0;
            if is_wanted {
                state.push(id, mask, cookie, name);
            }
            if mask == libc::IN_DELETE_SELF || (is_wanted && wanted & libc::IN_ONESHOT != 0) {
                state.unsubscribe(inode);
            }
        }
    }
}
