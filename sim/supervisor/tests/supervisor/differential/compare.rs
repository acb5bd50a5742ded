//! Compares two transcripts, apart from the differences in `differences.txt`.

use regex_lite::Regex;

/// The result of comparing the transcripts of a sequence.
#[derive(Debug, PartialEq)]
pub enum Comparison {
    Same,
    /// All calls were compared, and only listed differences were found.
    Listed,
    /// A listed difference left the two sides in different states, which ended the comparison.
    Diverged,
    /// The transcript up to the first difference that is not listed.
    Different(String),
}

/// The patterns of the listed differences, each with whether it ends the comparison.
pub struct Differences(Vec<(Regex, bool)>);

impl Differences {
    pub fn parse(lines: &[String]) -> Differences {
        let parse = |line: &String| {
            let (pattern, stops) = match line.split_once(' ') {
                Some(("stop", pattern)) => (pattern, true),
                Some(("continue", pattern)) => (pattern, false),
                _ => panic!("expected `stop` or `continue`, found: {line}"),
            };
            let pattern = pattern.replace(" ... ", r".*\n(.*\n)*");
            (Regex::new(&format!(r"(^|\n)({pattern})$")).unwrap(), stops)
        };
        Differences(lines.iter().map(parse).collect())
    }

    pub fn compare(&self, native: &str, supervised: &str) -> Comparison {
        let mut comparison = Comparison::Same;
        if native == supervised {
            return comparison;
        }
        let calls: Vec<&str> = native.split(';').collect();
        assert_eq!(calls.len(), supervised.split(';').count());
        for (index, call) in supervised.split(';').enumerate() {
            if call == calls[index] {
                continue;
            }
            let (_, result) = call.split_once(" = ").expect(call);
            let text = format!("{}, supervised {result}", calls[..=index].join("\n"));
            match self.0.iter().find(|(pattern, _)| pattern.is_match(&text)) {
                Some((_, true)) => return Comparison::Diverged,
                Some((_, false)) => comparison = Comparison::Listed,
                None => return Comparison::Different(text),
            }
        }
        comparison
    }
}

#[test]
fn listed_difference_hides_no_other() {
    let listed = Differences::parse(&["continue a ... b = 1, supervised 2".into()]);
    let compare = |supervised| listed.compare("b = 1;a = 0;b = 1;c = 0", supervised);
    assert_eq!(compare("b = 1;a = 0;b = 2;c = 0"), Comparison::Listed);
    for other in [
        "b = 2;a = 0;b = 1;c = 0",
        "b = 1;a = 0;b = 22;c = 0",
        "b = 1;a = 0;b = 2;c = 1",
    ] {
        assert!(
            matches!(compare(other), Comparison::Different(_)),
            "{other}"
        );
    }
}
