//! The switches that rust_operators.py inserts. The variable `BUG` selects a mutant, which reports its stages.

use std::io::{self, Write};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::{env, process};

const NAMES: &[&str] = &include!("mutant_names.inc");

#[derive(PartialEq)]
enum Mode {
    Original,
    Survey,
    Mutant(usize),
}

static MODE: LazyLock<Mode> = LazyLock::new(|| {
    let name = env::var_os("BUG").unwrap_or("none".into());
    match NAMES.iter().position(|known| name == *known) {
        Some(id) => Mode::Mutant(id),
        None if name == "none" => Mode::Original,
        None if name == "survey" => Mode::Survey,
        None => {
            eprintln!("unknown BUG {name:?}; expected none, survey or the name of a mutant");
            process::exit(2)
        }
    }
});

/// Returns whether to deviate from the original here. `differs` says if that would change anything.
pub fn on(id: usize, differs: bool) -> bool {
    static REACHED: [AtomicBool; NAMES.len()] = [const { AtomicBool::new(false) }; NAMES.len()];
    static TRIGGERED: [AtomicBool; NAMES.len()] = [const { AtomicBool::new(false) }; NAMES.len()];
    let subject = match *MODE {
        Mode::Survey => NAMES[id],
        Mode::Mutant(selected) if selected == id => "planted bug",
        _ => return false,
    };
    report(&REACHED[id], subject, "reached");
    if differs {
        report(&TRIGGERED[id], subject, "triggered");
    }
    differs && *MODE != Mode::Survey
}

pub fn constant(id: usize, value: bool, original: bool) -> bool {
    original != on(id, original != value)
}

/// A comparison whose result is inverted for equal operands.
pub fn boundary<T: PartialOrd>(id: usize, left: T, compare: fn(&T, &T) -> bool, right: T) -> bool {
    compare(&left, &right) != on(id, left == right)
}

pub fn ignore<T, E>(id: usize, result: Result<T, E>) -> Result<(), E> {
    if on(id, result.is_err()) {
        Ok(())
    } else {
        result.map(drop)
    }
}

/// Makes a type without an `is_empty` of its own count as never empty.
pub trait NeverEmpty {
    fn is_empty(&self) -> bool {
        false
    }
}

impl<T> NeverEmpty for T {}

fn report(reported: &AtomicBool, subject: &str, stage: &str) {
    if !reported.load(Relaxed) && !reported.swap(true, Relaxed) {
        let line = format!(
            r#"{{"antithesis_assert": {{"message": "{subject} {stage}", "assert_type": "reachability", "must_hit": true, "hit": true, "condition": true}}}}"#
        ) + "\n";
        _ = io::stderr().write(line.as_bytes());
    }
}
