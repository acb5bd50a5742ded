//! A small seeded generator (SplitMix64), and the ways in which a read is corrupted.

pub struct Rng(pub u64);

impl Rng {
    pub fn below(&mut self, n: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94D0_49BB_1331_11EB);
        ((mixed ^ mixed >> 31) % n as u64) as usize
    }

    pub fn one_in(&mut self, n: usize) -> bool {
        self.below(n) == 0
    }

    pub fn pick<T: Clone>(&mut self, all: &[T]) -> Option<T> {
        (!all.is_empty()).then(|| all[self.below(all.len())].clone())
    }

    pub fn corruption(&mut self) -> Corruption {
        [
            Corruption::Reorder,
            Corruption::Duplicate,
            Corruption::Future,
            Corruption::Stale,
        ][self.below(4)]
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Corruption {
    /// Swaps two elements of a result, or the results of two reads.
    Reorder,
    /// Repeats an element of a result, or the result of another read.
    Duplicate,
    /// Makes a read return a state from later in the history.
    Future,
    /// Makes a read return a state from earlier in the history.
    Stale,
}

impl Corruption {
    /// Swaps or repeats elements of a list. Returns false if this corruption does not apply to it.
    pub fn garble<T: Copy>(self, list: &mut Vec<T>, rng: &mut Rng) -> bool {
        match (self, list.len()) {
            (Corruption::Reorder, len @ 2..) => list.swap(rng.below(len), rng.below(len)),
            (Corruption::Duplicate, len @ 1..) => {
                list.insert(rng.below(len + 1), list[rng.below(len)])
            }
            _ => return false,
        }
        true
    }
}
