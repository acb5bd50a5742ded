//! The circumstances and the random choices of one power loss.

use super::layer::OldSector;
use crate::disk::{BLOCK, DiskGuarantees, SECTOR};
use squall_effect::PowerLoss;
use squall_history::{SeededStream, SimTime, stream};

/// Makes the choices of a power loss in place of chance. Given the number of a file, or 0 for the
/// directory tree, and a number of alternatives, it returns the index of one.
pub(crate) type LossChooser<'c> = &'c mut dyn FnMut(u64, u64) -> u64;

pub(crate) struct Loss<'c> {
    pub(crate) mode: PowerLoss,
    pub(crate) guarantees: DiskGuarantees,
    pub(crate) now: SimTime,
    /// The time at which the disk last completed a sync of anything.
    pub(crate) last_sync: Option<SimTime>,
    /// The number of the change to names up to which all survive.
    pub(crate) durable_names: u64,
    /// The file that the choices are about, or 0 for the directory tree.
    pub(crate) file: u64,
    pub(crate) rng: SeededStream,
    /// Decides whether changes have reached the device out of order. The disk's own stream also
    /// gives its later latencies, which therefore do not depend on these draws.
    order_rng: SeededStream,
    pub(crate) chooser: Option<LossChooser<'c>>,
}

#[derive(Clone, Copy)]
enum Fate {
    Kept,
    Lost,
    Torn,
}

impl Loss<'_> {
    pub(crate) fn new(mode: PowerLoss, guarantees: DiskGuarantees, rng: SeededStream) -> Self {
        Loss {
            mode,
            guarantees,
            now: SimTime(0),
            last_sync: None,
            durable_names: 0,
            file: 0,
            order_rng: stream(rng.clone().bits(), "order on the device"),
            rng,
            chooser: None,
        }
    }

    /// Chooses one of `count` alternatives.
    pub(crate) fn below(&mut self, count: u64) -> u64 {
        match &mut self.chooser {
            Some(choose) => choose(self.file, count),
            None => self.rng.below(count),
        }
    }

    /// Like [`Loss::below`], for the order in which changes have reached the device.
    pub(super) fn order_below(&mut self, count: usize) -> usize {
        (match &mut self.chooser {
            Some(choose) => choose(self.file, count as u64),
            None => self.order_rng.below(count as u64),
        }) as usize
    }

    /// Decides with the given probability that a change has overtaken an earlier one.
    pub(crate) fn reorders(&mut self, numerator: usize, denominator: usize) -> bool {
        self.mode != PowerLoss::Everything && self.order_below(denominator) < numerator
    }

    fn fate(&mut self) -> Fate {
        let drawn = [Fate::Kept, Fate::Lost, Fate::Torn][self.below(3) as usize];
        match self.mode {
            PowerLoss::Chance => drawn,
            PowerLoss::Everything => Fate::Lost,
            PowerLoss::Torn => Fate::Torn,
        }
    }

    /// Decides whether a change of the file's length is lost.
    pub(super) fn loses_resize(&mut self) -> bool {
        self.below(2) == 0 || self.mode == PowerLoss::Everything
    }

    /// Returns how many of the `len` new bytes of a sector survive.
    pub(super) fn surviving_bytes(
        &mut self,
        old: &OldSector,
        len: usize,
        loses_resize: bool,
    ) -> usize {
        let fate = match self.fate() {
            Fate::Torn if self.guarantees.atomic_sectors => {
                [Fate::Kept, Fate::Lost][self.below(2) as usize]
            }
            fate => fate,
        };
        match (old.by_extension, fate) {
            (true, _) if loses_resize => 0,
            (true, _) | (false, Fate::Kept) => len,
            (false, Fate::Lost) => 0,
            (false, Fate::Torn) => self.below(len as u64 + 1) as usize,
        }
    }

    /// Returns the new length of a file that appends have grown from `durable` to `len` bytes.
    /// `sizes` has its length after each of them.
    pub(super) fn surviving_prefix(
        &mut self,
        durable: usize,
        len: usize,
        sizes: &[usize],
    ) -> usize {
        if len <= durable {
            return len;
        }
        let unit = if self.guarantees.atomic_sectors {
            SECTOR
        } else {
            1
        };
        match self.fate() {
            Fate::Kept => len,
            Fate::Lost => durable,
            Fate::Torn => {
                let (first, last) = (durable / unit, len.div_ceil(unit));
                let units = first + self.below((last - first) as u64 + 1) as usize;
                let end = (units * unit).clamp(durable, len);
                if !self.guarantees.is_ext4() || end == durable || end == len {
                    return end;
                }
                // ext4 records a length that the file has had, or the end of the pages that it has
                // written.
                let pages = [end - end % BLOCK, end.next_multiple_of(BLOCK)];
                let ends = sizes.iter().copied().chain(pages);
                let nearest = ends.filter(|it| durable < *it && *it < len);
                nearest.min_by_key(|it| it.abs_diff(end)).unwrap_or(durable)
            }
        }
    }
}
