//! Runs random sequences of file and socket calls natively and supervised, and compares the results.
//!
//! `SQUALL_SEQUENCES=0..100000` selects the seeds. `SQUALL_EXAMPLES` is the number of differing
//! sequences to shrink and print.

mod compare;
mod execute;
mod grammar;

use compare::{Comparison, Differences};
use execute::{natively, supervised};
use grammar::Grammar;
use std::{collections::BTreeMap, env, fs, path::Path};

/// The number of sequences that one process runs.
const BATCH: usize = 250;

/// Returns the lines of a file in this directory, without comments.
fn read_lines(name: &str) -> Vec<String> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/supervisor/differential");
    let text = fs::read_to_string(dir.join(name)).unwrap();
    let lines = text
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.map(String::from).collect()
}

fn seeds() -> Vec<u64> {
    let text = env::var("SQUALL_SEQUENCES").unwrap_or("0..500".into());
    let range = (text.split_once(".."))
        .and_then(|(start, end)| Some(start.parse().ok()?..end.parse().ok()?));
    let range = range.filter(|range: &std::ops::Range<u64>| !range.is_empty());
    range
        .expect("SQUALL_SEQUENCES must be a range such as 0..1000")
        .collect()
}

/// Compares the transcripts of `sequence`. A busy kernel may deliver a loopback packet after the
/// next call, so a difference counts only if it persists when the native run pauses between calls.
fn confirm(listed: &Differences, sequence: &str, native: &str, supervised: &str) -> Comparison {
    let mut comparison = listed.compare(native, supervised);
    let uses_network = sequence.contains("tcp") || sequence.contains("udp");
    for pause_micros in [100, 2_000, 20_000] {
        if !uses_network || !matches!(comparison, Comparison::Different(_)) {
            break;
        }

        comparison = listed.compare(&natively(&[sequence.into()], pause_micros)[0], supervised);
    }
    comparison
}

/// Removes calls from `sequence` until it needs all of them to differ. Returns the transcript of
/// that difference, which is `text` at first.
fn shrink(listed: &Differences, seed: u64, mut sequence: String, mut text: String) -> String {
    loop {
        let calls: Vec<&str> = sequence.split(';').take(text.lines().count()).collect();
        if calls.len() == 1 {
            return text;
        }
        let without =
            |len: usize, start: usize| [&calls[..start], &calls[start + len..]].concat().join(";");
        let candidates: Vec<String> = ([4, 1].into_iter().filter(|len| *len < calls.len()))
            .flat_map(|len| (0..=calls.len() - len).map(move |start| without(len, start)))
            .collect();
        let transcripts = natively(&candidates, 0)
            .into_iter()
            .zip(supervised(&candidates, seed));
        let smaller = transcripts
            .zip(candidates)
            .find_map(|((native, supervised), candidate)| {
                match listed.compare(&native, &supervised) {
                    Comparison::Different(text) => Some((candidate, text)),
                    _ => None,
                }
            });
        match smaller {
            Some(smaller) => (sequence, text) = smaller,
            None => return text,
        }
    }
}

/// Returns the name and the results of the call that differs, without numbers.
fn kind_of(text: &str) -> String {
    let (call, results) = text.lines().last().unwrap().split_once(" = ").unwrap();
    let results = results
        .split([' ', ','])
        .filter(|word| !word.contains(char::is_numeric));
    call.split(' ').take(1).chain(results).collect()
}

#[test]
fn random_sequences_agree_with_linux() {
    let grammar = Grammar::parse(&read_lines("grammar.txt"));
    let listed = Differences::parse(&read_lines("differences.txt"));
    let (seeds, mut examples) = (seeds(), BTreeMap::new());
    let [mut same, mut tolerated, mut diverged, mut different] = [0; 4];
    for batch in seeds.chunks(BATCH) {
        let sequences = Vec::from_iter(batch.iter().map(|seed| grammar.sequence(*seed)));
        let (native, supervised) = (natively(&sequences, 0), supervised(&sequences, batch[0]));
        for (i, seed) in batch.iter().enumerate() {
            match confirm(&listed, &sequences[i], &native[i], &supervised[i]) {
                Comparison::Same => same += 1,
                Comparison::Listed => tolerated += 1,
                Comparison::Diverged => diverged += 1,
                Comparison::Different(text) => {
                    different += 1;
                    println!("seed {seed}: {}", text.lines().last().unwrap());
                    examples.entry(kind_of(&text)).or_insert((*seed, text));
                }
            }
        }
    }
    let limit = env::var("SQUALL_EXAMPLES").map_or(Ok(3), |text| text.parse());
    for (seed, text) in examples
        .into_values()
        .take(limit.expect("SQUALL_EXAMPLES must be a number"))
    {
        let text = shrink(&listed, seed, grammar.sequence(seed), text);
        println!(
            "\nSQUALL_SEQUENCES={seed}..{} shrinks to:\n{text}",
            seed + 1
        );
    }
    println!(
        "\n{same} sequences are identical, {tolerated} have listed differences, \
         {diverged} end at a listed difference, and {different} differ"
    );
    assert_eq!(different, 0, "sequences differ from Linux");
}
