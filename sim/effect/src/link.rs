//! Degradation of network links.

use crate::Span;
use std::fmt;

/// A way to make a network link slower or less reliable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkChange {
    /// Adds one-way latency, drawn at random for each TCP segment.
    Delay(Span),
    /// Drops each segment with this probability, which causes a retransmission delay.
    Loss(Probability),
    /// Limits the bandwidth, in bytes per second.
    Bandwidth(u64),
    /// Delays each connection by its own random amount, so that data on different connections
    /// arrives out of order.
    Reorder(Span),
    /// With this probability, flips a bit in a TCP segment's first byte, which is part of an HTTP/2
    /// frame's length.
    Corrupt(Probability),
    /// With this probability, sends a request a second time over another connection.
    Duplicate(Probability),
}

impl fmt::Display for LinkChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LinkChange::Delay(by) => write!(f, "delay by {}", by.to_text()),
            LinkChange::Loss(rate) => write!(f, "lose {}", rate.to_text()),
            LinkChange::Bandwidth(limit) => write!(f, "at most {limit}B/s"),
            LinkChange::Reorder(by) => write!(f, "delay each connection by {}", by.to_text()),
            LinkChange::Corrupt(rate) => write!(f, "corrupt {}", rate.to_text()),
            LinkChange::Duplicate(rate) => {
                write!(f, "send {} of the requests twice", rate.to_text())
            }
        }
    }
}

/// A probability, held as an exact fraction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Probability {
    /// The fraction's numerator.
    pub numerator: u32,
    /// The fraction's denominator.
    pub denominator: u32,
}

impl Probability {
    /// A probability of 0.
    pub const NEVER: Probability = Probability {
        numerator: 0,
        denominator: 1,
    };
    /// A probability of 1.
    pub const ALWAYS: Probability = Probability::percent(100);

    /// Returns a probability of `numerator` percent.
    pub const fn percent(numerator: u32) -> Probability {
        Probability {
            numerator,
            denominator: 100,
        }
    }

    /// Returns whether the probability is above 90%.
    pub fn exceeds_90_percent(self) -> bool {
        u64::from(self.numerator) * 10 > u64::from(self.denominator) * 9
    }

    /// Formats the probability as in a scenario: `3%` or `1/200`.
    pub fn to_text(self) -> String {
        match self.denominator {
            100 => format!("{}%", self.numerator),
            denominator => format!("{}/{denominator}", self.numerator),
        }
    }
}
