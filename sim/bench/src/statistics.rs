//! Summarizes repeated measurements.

use std::fmt;

/// The minimum, median and maximum of some measurements.
#[derive(Clone, Copy, Debug, Default)]
pub struct Spread {
    /// The smallest value.
    pub min: f64,
    /// The middle value or, for an even count, the larger of the two middle values.
    pub median: f64,
    /// The largest value.
    pub max: f64,
}

impl Spread {
    /// Returns the spread of `values`, or `None` if there are none.
    pub fn of(values: impl IntoIterator<Item = f64>) -> Option<Spread> {
        let mut values = Vec::from_iter(values);
        values.sort_by(f64::total_cmp);
        Some(Spread {
            min: *values.first()?,
            median: values[values.len() / 2],
            max: *values.last()?,
        })
    }
}

impl fmt::Display for Spread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Spread { min, median, max } = self;
        write!(f, "min {min:.1}  median {median:.1}  max {max:.1}")
    }
}
