//! The settings that a thread inherits from its creator. None of them affects the scheduler, which
//! may choose any order.

use crate::linux::credentials::Credentials;
use std::fmt;

/// The name of a thread, padded with at least one zero byte.
#[derive(Clone, Copy, Default)]
pub(crate) struct ThreadName(pub(crate) [u8; ThreadName::LEN_MAX + 1]);

impl ThreadName {
    pub(crate) const LEN_MAX: usize = 15;

    pub(crate) fn new(text: &[u8]) -> ThreadName {
        let mut name = ThreadName::default();
        let bytes = text.iter().take(Self::LEN_MAX).take_while(|it| **it != 0);
        name.0
            .iter_mut()
            .zip(bytes)
            .for_each(|(to, from)| *to = *from);
        name
    }

    pub(crate) fn of_program(path: &str) -> ThreadName {
        ThreadName::new(path.rsplit('/').next().unwrap_or_default().as_bytes())
    }
}

impl fmt::Display for ThreadName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(String::from_utf8_lossy(&self.0).trim_end_matches('\0'))
    }
}

#[derive(Clone, Default)]
pub(crate) struct Settings {
    pub(crate) credentials: Credentials,
    pub(crate) name: ThreadName,
    /// The scheduling policy, which may include `SCHED_RESET_ON_FORK`.
    pub(crate) policy: i32,
    pub(crate) nice: i32,
    pub(crate) io_priority: u16,
    /// The CPUs that the thread may use. Bit 0 is the first CPU.
    pub(crate) affinity: u64,
}

impl Settings {
    pub(super) fn first(program: &str, cpus: u32, credentials: Credentials) -> Settings {
        Settings {
            credentials,
            name: ThreadName::of_program(program),
            affinity: u64::MAX >> (64 - cpus),
            ..Settings::default()
        }
    }

    /// Returns the policy without its flag.
    pub(crate) fn class(&self) -> i32 {
        self.policy & !libc::SCHED_RESET_ON_FORK
    }

    /// Returns the settings of a new thread or process.
    pub(crate) fn inherit(&self) -> Settings {
        let mut new = self.clone();
        if self.policy != self.class() {
            (new.policy, new.nice) = (self.class(), self.nice.max(0));
        }
        new
    }
}
