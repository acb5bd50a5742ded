//! Extracts from a regular expression the phrases that a program must contain to print a matching line.
//!
//! A line joins constant phrases with values. Punctuation, words with digits and everything that the
//! expression leaves open therefore end a phrase. The first or the last word of a longer phrase may be a
//! value too, if the program has a placeholder there.

use std::{iter::Peekable, str::Chars};

/// The fewest letters of a phrase. Any file has the shorter ones.
const LETTERS_MIN: usize = 3;

/// The fewest words of a phrase of which one may be a value.
const WORDS_WITH_VALUE_MIN: usize = 3;

/// A condition on the texts that a program contains.
pub(super) enum Phrases {
    Text(String),
    All(Vec<Phrases>),
    Any(Vec<Phrases>),
}

impl Phrases {
    /// Parses a valid regular expression.
    pub(super) fn of(pattern: &str) -> Phrases {
        alternatives(&mut pattern.chars().peekable())
    }

    /// Returns the texts that the condition depends on.
    pub(super) fn texts(&self) -> Vec<&str> {
        match self {
            Phrases::Text(text) => vec![text],
            Phrases::All(parts) | Phrases::Any(parts) => {
                parts.iter().flat_map(Phrases::texts).collect()
            }
        }
    }

    /// Returns whether a program with the texts that satisfy `has` meets the condition, or `None` if
    /// the expression can match without any phrase.
    pub(super) fn are_met(&self, has: &dyn Fn(&str) -> bool) -> Option<bool> {
        match self {
            Phrases::Text(text) => Some(has(text)),
            Phrases::All(parts) => parts.iter().filter_map(|part| part.are_met(has)).min(),
            Phrases::Any(parts) => {
                let results = Vec::from_iter(parts.iter().map(|part| part.are_met(has)));
                let is_met = results.contains(&Some(true));
                (is_met || !results.contains(&None)).then_some(is_met)
            }
        }
    }
}

/// One element of a sequence.
enum Atom {
    Letter(char),
    Group(Phrases),
    /// A class, an anchor, or anything optional.
    Open,
}

/// Parses up to the end of the current group, and consumes that.
fn alternatives(rest: &mut Peekable<Chars<'_>>) -> Phrases {
    let (mut all, mut atoms) = (Vec::new(), Vec::new());
    while let Some(letter) = rest.next() {
        match letter {
            ')' => break,
            '|' => all.push(sequence(std::mem::take(&mut atoms))),
            '(' => atoms.push(group(rest)),
            '[' => {
                skip_class(rest);
                atoms.push(Atom::Open);
            }
            '\\' => atoms.push(escape(rest)),
            '?' | '*' | '+' | '{' => {
                let is_optional = match letter {
                    '{' => take_until(rest, '}').starts_with(['0', ',']),
                    _ => letter != '+',
                };
                // This only makes the repetition lazy.
                rest.next_if_eq(&'?');
                atoms.pop_if(|_| is_optional);
                atoms.push(Atom::Open);
            }
            '.' | '^' | '$' => atoms.push(Atom::Open),
            _ => atoms.push(Atom::Letter(letter)),
        }
    }
    all.push(sequence(atoms));
    Phrases::Any(all)
}

fn take_until(rest: &mut Peekable<Chars<'_>>, end: char) -> String {
    rest.take_while(|letter| *letter != end).collect()
}

fn group(rest: &mut Peekable<Chars<'_>>) -> Atom {
    // A name ends with `>`, and flags with `:`, or with `)` if they stand alone.
    if rest.next_if_eq(&'?').is_some() && rest.find(|letter| ">:)".contains(*letter)) == Some(')') {
        return Atom::Open;
    }
    Atom::Group(alternatives(rest))
}

fn skip_class(rest: &mut Peekable<Chars<'_>>) {
    rest.next_if_eq(&'^');
    rest.next_if_eq(&']');
    while let Some(letter) = rest.next() {
        match letter {
            ']' => return,
            '\\' => _ = rest.next(),
            '[' if rest.peek() == Some(&':') => _ = take_until(rest, ']'),
            _ => {}
        }
    }
}

fn escape(rest: &mut Peekable<Chars<'_>>) -> Atom {
    let digits = match rest.next() {
        Some(letter) if !letter.is_ascii_alphanumeric() => return Atom::Letter(letter),
        Some('x') => 2,
        Some('u') => 4,
        Some('U') => 8,
        _ => return Atom::Open,
    };
    if rest.peek() == Some(&'{') {
        take_until(rest, '}');
    } else {
        rest.nth(digits - 1);
    }
    Atom::Open
}

fn sequence(atoms: Vec<Atom>) -> Phrases {
    let (mut parts, mut literal) = (Vec::new(), String::new());
    for atom in atoms {
        match atom {
            Atom::Letter(letter) => literal.push(letter),
            Atom::Group(inner) => {
                parts.push(inner);
                literal.push('.');
            }
            Atom::Open => literal.push('.'),
        }
    }
    let is_in_phrase = |letter: char| letter.is_alphanumeric() || " -_'".contains(letter);
    for clause in literal.split(|letter| !is_in_phrase(letter)) {
        let words = Vec::from_iter(clause.split(' '));
        let is_value = |word: &&str| word.is_empty() || word.contains(|it: char| it.is_numeric());
        parts.extend(words.split(is_value).filter_map(phrase));
    }
    Phrases::All(parts)
}

fn phrase(words: &[&str]) -> Option<Phrases> {
    let whole = words.join(" ");
    let whole = whole.trim_matches(|letter: char| !letter.is_alphabetic());
    if whole.chars().filter(|it| it.is_alphabetic()).count() < LETTERS_MIN {
        return None;
    }
    let mut forms = vec![whole.to_string()];
    if words.len() >= WORDS_WITH_VALUE_MIN {
        let (start, end) = (words[..words.len() - 1].join(" "), words[1..].join(" "));
        forms.extend(["%", "{", "$", "#{"].map(|value| format!("{start} {value}")));
        forms.extend(["%s", "%v", "}"].map(|value| format!("{value} {end}")));
    }
    Some(Phrases::Any(forms.into_iter().map(Phrases::Text).collect()))
}

#[cfg(test)]
mod tests {
    use super::Phrases;

    #[test]
    fn a_program_needs_each_constant_phrase_of_some_alternative() {
        for (pattern, program, expected) in [
            ("index is damaged", "the index is damaged", Some(true)),
            ("index is damaged", "index was damaged", Some(false)),
            ("index is damaged", "index is corrupt", Some(false)),
            ("^index is damaged$", "index is %s", Some(true)),
            ("node n2 is down", "node %s is down", Some(true)),
            (r"\+switch-master", "switch-master", Some(true)),
            (r"ERROR.*lost \d+ keys", "ERROR, lost {} keys", Some(true)),
            (r"EROR.*lost \d+ keys", "ERROR, lost {} keys", Some(false)),
            ("disk (full|gone)", "disk %s, gone", Some(true)),
            ("disk (?<how>full|gone)", "disk %s, slow", Some(false)),
            ("(fatal )?colou?r[a-z]{0,3}", "color", Some(true)),
            (r"(?i)\x1b\[31mgap|torn", "torn", Some(true)),
            (r"[]abc[:alpha:]]+ E\d{4}", "", None),
        ] {
            let is_met = Phrases::of(pattern).are_met(&|text| program.contains(text));
            assert_eq!(is_met, expected, "{pattern} in {program}");
        }
    }
}
