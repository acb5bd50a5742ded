//! A directed link between two hosts. Each link has its own random stream.

use crate::tap::{Corruption, Loss};
use squall_effect::{LinkChange, Probability};
use squall_history::{SeededStream, SimTime};
use std::{cell::Cell, time::Duration};

/// The limit on retransmission backoff under random loss. Once a segment's retransmission timeout
/// reaches this value, the segment is not lost again, so loss alone never makes a connection fail.
const LOSS_RTO_MAX: Duration = Duration::from_secs(20);

/// The longest time for which a datagram waits behind others on a link with limited bandwidth. The
/// link drops a datagram that would wait longer.
const QUEUE_DELAY_MAX: Duration = Duration::from_secs(1);

/// Returns true with the given probability, using `entropy` as the random value. `entropy` is
/// updated so that it stays uniformly distributed and can be used again.
fn occurs(probability: Probability, entropy: &mut u64) -> bool {
    let wide = u128::from(*entropy) * u128::from(probability.denominator);
    *entropy = wide as u64;
    ((wide >> 64) as u64) < u64::from(probability.numerator)
}

/// The behaviour of a link without faults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LinkProfile {
    /// The shortest one-way latency.
    pub latency_min: Duration,
    /// The longest one-way latency. Latencies are uniformly distributed between the two bounds.
    pub latency_max: Duration,
    /// The probability that a segment is lost. A lost segment arrives one retransmission timeout
    /// later.
    pub loss: Probability,
    /// The bandwidth in bytes per second, or `None` for no limit.
    pub bandwidth: Option<u64>,
}

pub(crate) struct Link {
    profile: LinkProfile,
    /// The changes made by active faults. Their effects are combined.
    changes: Vec<LinkChange>,
    /// True if traffic has met one of those changes since the latest was made.
    pub(crate) has_shaped: bool,
    cuts: u32,
    /// True if traffic has found the link cut since its latest cut.
    pub(crate) has_met_cut: Cell<bool>,
    /// If true, a corrupted segment is lost instead of being delivered.
    pub(super) verifies_checksums: bool,
    /// The time at which the bytes that wait for bandwidth have left.
    pub(super) free_at: SimTime,
    /// The longest time for which anything has waited for bandwidth since this was last reset.
    pub(crate) longest_wait: Duration,
    /// The time before which no further datagram arrives, so that varying latencies keep their order.
    last_datagram: SimTime,
    rng: SeededStream,
}

impl Link {
    pub(crate) fn new(profile: LinkProfile, rng: SeededStream) -> Link {
        Link {
            profile,
            changes: Vec::new(),
            has_shaped: false,
            cuts: 0,
            has_met_cut: Cell::new(false),
            verifies_checksums: false,
            free_at: SimTime(0),
            longest_wait: Duration::ZERO,
            last_datagram: SimTime(0),
            rng,
        }
    }

    pub(crate) fn loopback(rng: SeededStream) -> Link {
        let latency = Duration::from_micros(20);
        Link::new(
            LinkProfile {
                latency_min: latency,
                latency_max: latency,
                loss: Probability::NEVER,
                bandwidth: None,
            },
            rng,
        )
    }

    pub(crate) fn reseed(&mut self, rng: SeededStream) {
        self.rng = rng;
    }

    pub(crate) fn is_cut(&self) -> bool {
        self.cuts > 0
    }

    /// Returns the changes made by active faults.
    pub(super) fn changes(&self) -> &[LinkChange] {
        &self.changes
    }

    pub(crate) fn cut(&mut self) {
        self.cuts += 1;
        self.has_met_cut.set(false);
    }

    pub(crate) fn heal(&mut self) {
        self.cuts = self
            .cuts
            .checked_sub(1)
            .expect("cannot heal a link that is not cut");
    }

    pub(crate) fn heal_all(&mut self) {
        self.cuts = 0;
        self.changes.clear();
        self.free_at = SimTime(0);
    }

    /// Returns the current maximum latency of a segment that is neither queued nor lost.
    pub(crate) fn latency_max(&self) -> Duration {
        let more = |change: &LinkChange| match change {
            LinkChange::Delay(by) | LinkChange::Reorder(by) => by.max,
            _ => Duration::ZERO,
        };
        self.profile.latency_max + self.changes.iter().map(more).sum::<Duration>()
    }

    pub(crate) fn shape(&mut self, change: LinkChange) {
        self.changes.push(change);
        self.has_shaped = false;
        self.reset_queue();
    }

    pub(crate) fn unshape(&mut self, change: LinkChange) {
        let at = self.changes.iter().position(|c| *c == change);
        self.changes
            .remove(at.expect("cannot revert a link change that is not active"));
        self.reset_queue();
    }

    /// Lets new segments overtake those that were sent under a fault's bandwidth limit. A link with
    /// a limit of its own keeps its queue.
    fn reset_queue(&mut self) {
        if !self.has_own_limit() {
            self.free_at = SimTime(0);
        }
    }

    /// Returns whether the bandwidth is limited even without faults.
    pub(super) fn has_own_limit(&self) -> bool {
        self.profile.bandwidth.is_some()
    }

    pub(crate) fn set_profile(&mut self, profile: LinkProfile) {
        self.profile = profile;
    }

    /// Decides whether a fault duplicates a request that is sent now.
    pub(crate) fn should_duplicate(&self, rng: &mut SeededStream) -> bool {
        let rates = self.changes.iter().filter_map(|change| {
            if let LinkChange::Duplicate(rate) = change {
                Some(rate)
            } else {
                None
            }
        });
        rates
            .filter(|rate| rng.ratio(rate.numerator.into(), rate.denominator.into()))
            .count()
            > 0
    }

    /// Returns the initial retransmission timeout: twice the longest round trip, and at least
    /// `RTO_MIN`.
    pub(crate) fn rto(&self) -> Duration {
        (self.latency_max() * 4).max(super::RTO_MIN)
    }

    /// Returns the current bandwidth in bytes per second, or `None` if it is unlimited.
    pub(crate) fn bandwidth(&self) -> Option<u64> {
        let limits = self.changes.iter().filter_map(|c| {
            if let LinkChange::Bandwidth(limit) = c {
                Some(*limit)
            } else {
                None
            }
        });
        self.profile.bandwidth.into_iter().chain(limits).min()
    }

    /// Uses the link's bandwidth for `bytes` bytes, and returns the time at which they have left.
    pub(super) fn depart(&mut self, now: SimTime, bytes: usize) -> SimTime {
        let Some(bandwidth) = self.bandwidth() else {
            return now;
        };
        let nanos = bytes as u128 * 1_000_000_000 / u128::from(bandwidth.max(1));
        self.free_at = self.free_at.max(now) + Duration::from_nanos(nanos as u64);
        self.longest_wait = self.longest_wait.max(self.free_at.since(now));
        self.free_at
    }

    /// Returns the arrival time of a datagram of `bytes` bytes that is sent now, or why it is lost.
    /// A duplicated one has two results. Only `Delay` and `Reorder` faults change the order of
    /// datagrams. A corrupted datagram fails its checksum, and so is lost.
    pub(super) fn datagram_arrivals(
        &mut self,
        now: SimTime,
        bytes: usize,
        rng: &mut SeededStream,
    ) -> Vec<Result<SimTime, Loss>> {
        self.has_shaped |= !self.changes.is_empty();
        let copies = 1 + usize::from(self.should_duplicate(rng));
        (0..copies)
            .map(|_| self.datagram_arrival(now, bytes, rng))
            .collect()
    }

    fn datagram_arrival(
        &mut self,
        now: SimTime,
        bytes: usize,
        rng: &mut SeededStream,
    ) -> Result<SimTime, Loss> {
        if self.free_at > now + QUEUE_DELAY_MAX {
            return Err(Loss::LinkFull);
        }
        let latency = rng.duration(self.profile.latency_min, self.profile.latency_max);
        let mut arrives = self.depart(now, bytes) + latency;
        arrives = arrives.max(self.last_datagram);
        self.last_datagram = arrives.min(now + self.profile.latency_max);
        let mut entropy = rng.bits();
        for change in &self.changes {
            match change {
                LinkChange::Delay(by) | LinkChange::Reorder(by) => {
                    arrives = arrives + rng.duration(by.min, by.max);
                }
                LinkChange::Corrupt(rate)
                    if !self.verifies_checksums && occurs(*rate, &mut entropy) =>
                {
                    return Err(Loss::Corrupted);
                }
                _ => {}
            }
        }
        self.loss(&mut entropy).map_or(Ok(arrives), Err)
    }

    /// Returns the arrival time of a segment of `bytes` bytes that is sent now, and how it is
    /// corrupted, if at all.
    ///
    /// Every segment takes exactly three random values, for its latency, its losses and its extra
    /// delays. Profiles and faults therefore never shift the values that later segments get.
    pub(crate) fn transit(
        &mut self,
        now: SimTime,
        connection: u64,
        bytes: usize,
    ) -> (SimTime, Option<Corruption>) {
        let latency = self
            .rng
            .duration(self.profile.latency_min, self.profile.latency_max);
        let (mut entropy, mut delay_entropy) = (self.rng.bits(), self.rng.bits());
        let mut arrives = self.depart(now, bytes) + latency;
        if self.changes.is_empty() && self.profile.loss == Probability::NEVER {
            return (arrives, None);
        }
        self.has_shaped |= !self.changes.is_empty();
        for change in &self.changes {
            if let LinkChange::Delay(by) = change {
                let span = (by.max - by.min).as_nanos() + 1;
                let wide = u128::from(delay_entropy) * span;
                delay_entropy = wide as u64;
                arrives = arrives + by.min + Duration::from_nanos((wide >> 64) as u64);
            }
        }
        let slower = self.changes.iter().filter_map(|change| {
            if let LinkChange::Reorder(by) = change {
                Some(by)
            } else {
                None
            }
        });
        arrives = arrives
            + slower
                .map(|by| connection_delay(connection, by))
                .sum::<Duration>();
        let mut corrupt = self.changes.iter().filter_map(|change| {
            if let LinkChange::Corrupt(rate) = change {
                Some(rate)
            } else {
                None
            }
        });
        let flips =
            !self.verifies_checksums && corrupt.any(|rate| occurs(*rate, &mut delay_entropy));
        let mut corruption = flips.then_some(Corruption::Flipped((delay_entropy >> 61) as u8));
        let mut rto = self.rto();
        while let Some(loss) = self.loss(&mut entropy).filter(|_| rto < LOSS_RTO_MAX) {
            if loss == Loss::Corrupted {
                corruption = Some(Corruption::Detected);
            }
            arrives = arrives + rto;
            rto *= 2;
        }
        (arrives, corruption)
    }

    /// Decides whether one transmission is lost, using the link's base loss rate and the loss rates
    /// of active faults.
    fn loss(&self, entropy: &mut u64) -> Option<Loss> {
        let faults = self.changes.iter().filter_map(|change| match change {
            LinkChange::Loss(rate) => Some((*rate, Loss::Dropped)),
            LinkChange::Corrupt(rate) if self.verifies_checksums => Some((*rate, Loss::Corrupted)),
            LinkChange::Delay(_)
            | LinkChange::Bandwidth(_)
            | LinkChange::Reorder(_)
            | LinkChange::Corrupt(_)
            | LinkChange::Duplicate(_) => None,
        });
        std::iter::once((self.profile.loss, Loss::Dropped))
            .chain(faults)
            .find(|(rate, _)| rate.numerator > 0 && occurs(*rate, entropy))
            .map(|(_, loss)| loss)
    }
}

/// Returns a delay in the range `by` that depends only on the connection, so that all of its
/// segments get the same one.
fn connection_delay(connection: u64, by: &squall_effect::Span) -> Duration {
    // SplitMix64's finalizer (Steele et al., OOPSLA 2014).
    let mut z = connection.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    let span = (by.max - by.min).as_nanos() + 1;
    by.min + Duration::from_nanos(((u128::from(z ^ (z >> 31)) * span) >> 64) as u64)
}
