//! Orders the seeds of runs.

/// A seed in sortable form: its numeric value if it is a number, and otherwise its text.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Seed(Option<u64>, Box<str>);

impl Seed {
    pub(crate) fn number(number: u64) -> Seed {
        Seed(Some(number), "".into())
    }

    pub(crate) fn of(text: &str) -> Seed {
        match text.parse::<u64>() {
            Ok(number) if number.to_string() == text => Seed::number(number),
            _ => Seed(None, text.into()),
        }
    }
}

impl std::fmt::Display for Seed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0
            .map_or(f.write_str(&self.1), |number| write!(f, "{number}"))
    }
}
