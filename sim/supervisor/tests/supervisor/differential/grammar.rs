//! Generates sequences of calls from the rules in `grammar.txt`.

use squall_history::{SeededStream, stream};
use std::collections::BTreeMap;

/// The choices of each rule. A choice is repeated according to its weight.
pub struct Grammar(BTreeMap<String, Vec<String>>);

impl Grammar {
    pub fn parse(lines: &[String]) -> Grammar {
        let mut rules = BTreeMap::<String, Vec<String>>::new();
        for line in lines {
            let (name, choices) = line.split_once(" = ").expect(line);
            for choice in choices.split('|').map(str::trim) {
                let (weight, text) = choice.split_once("* ").unwrap_or(("1", choice));
                let copies = vec![text.to_string(); weight.parse().expect(line)];
                rules.entry(name.to_string()).or_default().extend(copies);
            }
        }
        Grammar(rules)
    }

    /// Returns the calls for `seed`, with `;` between them.
    pub fn sequence(&self, seed: u64) -> String {
        self.expand("sequence", &mut stream(seed, "differential"))
    }

    fn expand(&self, rule: &str, rng: &mut SeededStream) -> String {
        let mut rest = rng.pick(self.0.get(rule).expect(rule)).as_str();
        let mut text = String::new();
        while let Some((before, after)) = rest.split_once('<') {
            let (inner, after) = after.split_once('>').expect(rule);
            let (name, count) = inner.split_once(' ').unwrap_or((inner, "1"));
            let parts = (0..count.parse().expect(rule)).map(|_: u32| self.expand(name, rng));
            text = text + before + &Vec::from_iter(parts).join("; ");
            rest = after;
        }
        text + rest
    }
}
