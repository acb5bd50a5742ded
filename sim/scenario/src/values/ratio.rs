//! Probabilities and operation rates.

use super::{number::parse_integer, patterns::NUMBER};
use crate::{
    Decoder, Vocabulary,
    language::{Value, as_written, schema},
    yaml::Node,
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_effect::Probability;
use squall_input::units::{self, Decimal};

/// Parses a probability written as `3%`, `0.03` or `3/100`. A fraction is kept as written. The
/// other forms are normalized to whole percent if possible, or else to a fraction in lowest terms,
/// so that equal values give equal plans.
fn probability(text: &str) -> Result<Probability, String> {
    let too_fine = || {
        "this probability is too precise: as a fraction, its denominator must fit into 32 bits. \
         Use fewer digits"
            .to_string()
    };
    let too_large = || "a probability can be at most 100%".to_string();
    if let Some((above, below)) = text.split_once('/') {
        let numerator = parse_integer(above)?;
        let denominator = u32::try_from(parse_integer(below)?).map_err(|_| too_fine())?;
        let numerator = u32::try_from(numerator)
            .ok()
            .filter(|numerator| *numerator <= denominator && denominator > 0)
            .ok_or_else(too_large)?;
        return Ok(Probability {
            numerator,
            denominator,
        });
    }
    let (number, unit) = Decimal::split(text)?;
    let (numerator, denominator) = number.fraction();
    let denominator = match unit {
        "%" => denominator * 100,
        "" if numerator > denominator && numerator <= denominator * 100 => {
            return Err(format!(
                "a probability without `%` must be from 0 to 1; for a percentage, write `{}%`",
                text.trim()
            ));
        }
        "" => denominator,
        _ => return Err(String::new()),
    };
    if numerator > denominator {
        return Err(too_large());
    }
    // Scripts print floats with 17 digits. Nine decimals are the most that fit into 32 bits.
    const FINEST: u128 = 1_000_000_000;
    let step = (denominator / FINEST).max(1);
    let numerator = (numerator + step / 2) / step;
    let denominator = denominator / step;
    if numerator == 0 && !number.is_zero() {
        return Err("the smallest probability above 0 is 1e-9".to_string());
    }
    if (numerator * 100).is_multiple_of(denominator) {
        return Ok(Probability::percent((numerator * 100 / denominator) as u32));
    }
    let divisor = greatest_common_divisor(denominator, numerator);
    Ok(Probability {
        numerator: (numerator / divisor) as u32,
        denominator: (denominator / divisor) as u32,
    })
}

fn greatest_common_divisor(a: u128, b: u128) -> u128 {
    if b == 0 {
        a
    } else {
        greatest_common_divisor(b, a % b)
    }
}

/// Parses `200/s`, `200 ops/sec` or `600/min`.
fn per_second(text: &str) -> Result<PerSecond, String> {
    let Some((count, unit)) = text.split_once('/') else {
        return Err(
            parse_integer(text).map_or(String::new(), |count| format!("add the unit: `{count}/s`"))
        );
    };
    let count = count.trim_end();
    let count = parse_integer(count.strip_suffix("ops").unwrap_or(count))?;
    let period = Some(unit.trim())
        .filter(|unit| unit.chars().all(char::is_alphabetic))
        .and_then(|unit| units::duration(&format!("1{unit}")).ok());
    let period = period.ok_or_else(String::new)?.as_nanos();
    let scaled = u128::from(count) * 1_000_000_000;
    let rate = u32::try_from(scaled / period)
        .ok()
        .filter(|rate| *rate > 0 && scaled.is_multiple_of(period));
    rate.map(PerSecond).ok_or_else(|| {
        "the rate must be a whole number per second, at least 1; for slower clients, use \
         `think` instead of `rate`"
            .to_string()
    })
}

impl Value for Probability {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder.parsed(node, "a probability such as 3%, 0.03 or 3/100", probability)
    }

    fn write(&self) -> Yaml {
        self.to_text().into()
    }

    fn form() -> String {
        "10% or 1/10".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({
            "type": ["string", "number"],
            "pattern": format!(r"^\s*{NUMBER}\s*(%|/\s*{NUMBER})?\s*$"),
            "minimum": 0,
            "maximum": 1,
        })
    }
}

/// A number of operations per second, across all clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PerSecond(pub u32);

impl Value for PerSecond {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder.parsed(node, "a rate such as 200/s", per_second)
    }

    fn write(&self) -> Yaml {
        format!("{}/s", self.0).into()
    }

    fn form() -> String {
        "200/s".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        schema::pattern(&format!(r"^\s*{NUMBER}\s*(ops\s*)?/\s*[A-Za-zµμ]+\s*$"))
    }
}
