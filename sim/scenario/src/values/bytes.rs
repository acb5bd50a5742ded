//! Sizes and transfer rates, in bytes.

use super::patterns::NUMBER;
use crate::{
    Decoder, Vocabulary,
    language::{Part, Value, Visit, as_written, schema},
    yaml::Node,
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_history::SeededStream;
use squall_input::units;

/// Formats a size in the largest unit that divides it exactly.
fn format(bytes: u64) -> String {
    match bytes {
        n if n > 0 && n.is_multiple_of(1 << 20) => format!("{}MiB", n >> 20),
        n if n > 0 && n.is_multiple_of(1 << 10) => format!("{}KiB", n >> 10),
        n => format!("{n}B"),
    }
}

/// A number of bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Bytes(pub(crate) u64);

impl Value for Bytes {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder.parsed(node, "a size such as 64KiB", |text| {
            match units::bytes(text)? {
                u64::MAX => Err("the size is too large".to_string()),
                bytes => Ok(Bytes(bytes)),
            }
        })
    }

    fn write(&self) -> Yaml {
        format(self.0).into()
    }

    fn form() -> String {
        "a number of bytes such as 64KiB".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        let text = schema::pattern(&format!(r"^\s*{NUMBER}\s*([BKMGTbkmgt][A-Za-z]*)?\s*$"));
        json!({ "anyOf": [text, { "type": "integer", "minimum": 0 }] })
    }
}

/// A size or a range of sizes such as `0B..64KiB`, of at most `LIMIT` bytes. It stays a range in a
/// plan, and each use draws its own size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ByteRange<const LIMIT: u64> {
    pub(crate) min: u64,
    pub(crate) max: u64,
}

impl<const LIMIT: u64> ByteRange<LIMIT> {
    /// The size 0.
    pub const ZERO: Self = ByteRange { min: 0, max: 0 };

    /// Draws a size log-uniformly: each power of two in the range is equally likely, so most sizes
    /// are small. Takes nothing from `rng` if there is only one size.
    pub fn draw(self, rng: &mut SeededStream) -> u64 {
        if self.min == self.max {
            return self.min;
        }
        let bits = |size: u64| u64::from(u64::BITS - size.leading_zeros());
        let high = ((1_u128 << rng.in_range(bits(self.min)..=bits(self.max))) - 1) as u64;
        rng.in_range(high.div_ceil(2).max(self.min)..=high.min(self.max))
    }
}

impl<const LIMIT: u64> Value for ByteRange<LIMIT> {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let what = "a size such as 1KiB, or a range such as 0B..64KiB";
        decoder.parsed(node, what, |text| {
            if text.contains("...") {
                return Err("write a range with two dots".to_string());
            }
            let (min, max) = text.split_once("..").unwrap_or((text, text));
            let min = units::bytes(min)?;
            let max = units::bytes(max)?;
            if min > max {
                Err("put the smaller value first".to_string())
            } else if max > LIMIT {
                Err(format!("the size must be at most {}", format(LIMIT)))
            } else {
                Ok(ByteRange { min, max })
            }
        })
    }

    fn write(&self) -> Yaml {
        if self.min == self.max {
            format(self.min).into()
        } else {
            format!("{}..{}", format(self.min), format(self.max)).into()
        }
    }

    fn form() -> String {
        "1KiB, or a range such as 0B..64KiB".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        let size = format!(r"\s*{NUMBER}\s*([BKMGTbkmgt][A-Za-z]*)?\s*");
        let text = schema::pattern(&format!(r"^{size}(\.\.{size})?$"));
        json!({ "anyOf": [text, { "type": "integer", "minimum": 0, "maximum": LIMIT }] })
    }

    /// Visits the upper end of the range.
    fn parts(&mut self, key: &'static str, visit: &mut Visit<'_>) {
        visit(key, Part::Number(&mut self.max, self.min, LIMIT));
    }
}

/// A positive rate in bytes per second.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ByteRate(pub(crate) u64);

impl Value for ByteRate {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder.parsed(
            node,
            "a rate such as 64KiB/s",
            |text| match units::byte_rate(text)? {
                0 => Err(
                    "the rate must be at least 1B/s; to cut a link, use `partition`".to_string(),
                ),
                bytes => Ok(ByteRate(bytes)),
            },
        )
    }

    fn write(&self) -> Yaml {
        format!("{}/s", format(self.0)).into()
    }

    fn form() -> String {
        "64KiB/s".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        schema::pattern(&format!(
            r"^\s*{NUMBER}\s*[BKMGTbkmgt][A-Za-z]*\s*(/\s*[Ss][A-Za-z]*\s*)?$"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drawn_sizes_cover_the_range_and_are_mostly_small() {
        let mut rng = squall_history::stream(1, "sizes");
        for (min, max, median_max) in [(0, 65_536, 1_024), (100, 3_000, 1_024), (5, 5, 5)] {
            let range = ByteRange::<65_536> { min, max };
            let mut sizes: Vec<u64> = (0..500).map(|_| range.draw(&mut rng)).collect();
            sizes.sort_unstable();
            assert!((min..=min + min / 4).contains(&sizes[0]), "{range:?}");
            assert!((max - max / 4..=max).contains(&sizes[499]), "{range:?}");
            assert!(sizes[250] <= median_max, "{range:?}");
        }
    }
}
