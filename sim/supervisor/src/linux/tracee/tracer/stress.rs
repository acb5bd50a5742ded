//! A test mode in which the supervisor's timer fires at random moments, about a thousand times a
//! second. Each time that it finds a thread running, that thread is checked for spinning.
//!
//! No run may differ in this mode. `SQUALL_TIMER_STRESS` enables it, and names a file that gets a
//! line for each check: its result and the number of single steps.

use crate::linux::end::End;
use squall_history::{SeededStream, stream};
use std::{fs::File, io::Write, path::PathBuf, time::Duration};

const VARIABLE: &str = "SQUALL_TIMER_STRESS";

pub(super) struct Stress {
    log: PathBuf,
    rng: SeededStream,
}

impl Stress {
    pub(super) fn from_environment() -> Option<Stress> {
        let log = std::env::var_os(VARIABLE).filter(|it| !it.is_empty())?;
        Some(Stress {
            log: log.into(),
            rng: stream(nix::unistd::gettid().as_raw() as u64, VARIABLE),
        })
    }

    pub(super) fn interval(&mut self) -> Duration {
        Duration::from_micros(self.rng.in_range(100..=1_500))
    }

    /// Returns whether a tick follows the resumption of a thread at once. The real timer would miss
    /// nearly all short turns, because the kernel lets them finish first.
    pub(super) fn ticks_at_once(&mut self) -> bool {
        self.rng.ratio(1, 32)
    }

    /// Returns the longest loop that the next check looks for, in instructions.
    pub(super) fn begin_check(&mut self) -> usize {
        // This lets the thread stop by itself first, which leaves the interruption pending.
        if self.rng.ratio(1, 4) {
            std::thread::yield_now();
        }
        self.rng.in_range(1..=48) as usize
    }

    pub(super) fn record(&self, result: &str, steps: usize) -> Result<(), End> {
        let file = File::options().append(true).create(true).open(&self.log);
        file.and_then(|mut it| it.write_all(format!("{result} {steps}\n").as_bytes()))
            .map_err(|error| {
                End::Unsupported(format!(
                    "cannot write to {} ({error}): set {VARIABLE} to a writable file, or unset it",
                    self.log.display()
                ))
            })
    }
}
