//! Derives the last part of a failure's fingerprint: the cause. It distinguishes failures that have
//! the same checker and kind of violation, such as two different panics.
//!
//! The cause is the template of an error message: its words without the values that vary between
//! seeds.

mod stored;

use sha2::{Digest, Sha256};
use squall_history::{Identity, IncidentKind, Subject};
use squall_judge::{Finding, Verdict, stored::current_fingerprint};
use stored::with_original_wording;

pub(crate) use squall_judge::NO_PANIC;

/// The number of words of an error message that appear in a fingerprint. The hash in the
/// fingerprint covers all the words.
const WORDS_SHOWN: usize = 5;

/// The words with which the standard library's panic messages begin, such as `index` in "index out
/// of bounds". These messages are too generic to identify the code that panicked.
const STANDARD_PANICS: &[&str] = &[
    "assertion",
    "attempt",
    "called",
    "explicit",
    "index",
    "internal",
    "range",
];

/// The fingerprint reported for a canary scenario whose planted bug was not found.
pub(crate) const NOT_CAUGHT: &str = "canary/not-caught";

/// Returns whether the fingerprint `stored` equals `current` or is a prefix of it. Earlier releases
/// stored fingerprints without the final `/CAUSE` part, and named some kinds differently.
pub(crate) fn covers(stored: &str, current: &str) -> bool {
    current_fingerprint(current)
        .strip_prefix(&*current_fingerprint(stored))
        .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Returns the fingerprint of a run with these verdicts and their `findings`. `base` is the
/// `CHECKER/KIND` of the run's main violation, or `None` if there is no violation.
pub(crate) fn of_run(
    base: Option<String>,
    verdicts: &[(&'static str, Verdict)],
    findings: &[Finding],
) -> Option<String> {
    let Some(base) = base else {
        return verdicts
            .iter()
            .find(|(_, verdict)| matches!(verdict, Verdict::Unknown(_)))
            .map(|(name, _)| format!("unknown/{name}"));
    };
    let mut all = findings.iter().map(fingerprint_of);
    Some(all.find(|it| covers(&base, it)).unwrap_or(base))
}

/// Returns `CHECKER/KIND`, followed by `/CAUSE` if the finding has a subject.
pub fn fingerprint_of(finding: &Finding) -> String {
    let Finding { checker, kind, .. } = finding;
    match cause_of(finding) {
        Some(cause) => format!("{checker}/{kind}/{cause}"),
        None => format!("{checker}/{kind}"),
    }
}

/// Returns the part of a finding's fingerprint that follows its kind, if there is one.
pub fn cause_of(finding: &Finding) -> Option<String> {
    let subject = finding.subject.as_ref()?;
    Some(of_parts(subject, &finding.cause, &finding.function))
}

/// Like [`cause_of`], but without the parts that an unrelated edit or unrelated output changes.
pub fn stable_cause_of(finding: &Finding) -> Option<String> {
    let cause = match &finding.first_error {
        Some(error) => of_parts(&Subject::Error(error.clone()), &None, &finding.function),
        None => cause_of(finding)?,
    };
    Some(without_line(&cause))
}

/// Removes the line number of a panic from the cause part of a fingerprint.
pub fn without_line(cause: &str) -> String {
    let parts = cause
        .split('/')
        .map(|part| location(part).map_or(part, |(file, _)| file));
    Vec::from_iter(parts).join("/")
}

/// Like [`cause_of`], for a record that stores only the summary of a violation.
pub(crate) fn of_summary(summary: &str) -> String {
    let identity = Identity::from_stored_summary(summary);
    of_parts(&identity.subject, &identity.cause, &identity.function)
}

/// An underlying error and a failing function are further parts, so that a fingerprint that was
/// stored without them still [`covers`] the result.
fn of_parts(subject: &Subject, underlying: &Option<String>, function: &Option<String>) -> String {
    // A check or a command is identified by its name, whatever it prints.
    let name = |name: &str, punctuation: &str| {
        let is_kept = |c: &char| c.is_ascii_alphanumeric() || punctuation.contains(*c);
        name.chars().take_while(is_kept).collect()
    };
    let mut parts = vec![match subject {
        Subject::Assertion(message) => of_assertion(message),
        Subject::Check(check) | Subject::Invariant(check) => name(check, "-_"),
        Subject::State(part) => name(part, "-_"),
        Subject::Expectation(subject) => name(subject, "-_."),
        Subject::Command(command) => name(command, "-_./"),
        Subject::Endpoint(endpoint) => of_assertion(endpoint),
        Subject::Error(message) => of_error(message),
    }];
    parts.extend(underlying.iter().map(|error| cause(error, None)));
    parts.extend(function.iter().map(|it| format!("in-{}", of_function(it))));
    parts.join("/")
}

/// Returns the first words of an assertion's message, and a hash of its exact text.
pub(crate) fn of_assertion(message: &str) -> String {
    let words = message.split(|c: char| !c.is_alphanumeric());
    let words = words.filter(|word| word.is_ascii() && (1..=20).contains(&word.len()));
    let shown = String::from_iter(
        words
            .take(WORDS_SHOWN + 3)
            .map(|word| word.to_lowercase() + "-"),
    );
    shown + &hex::encode(&Sha256::digest(message)[..4])
}

/// Returns whether a violation is the failure of an assertion in a program's code.
pub(crate) fn is_assertion(checker: &str, kind: &str) -> bool {
    checker == NO_PANIC && kind == IncidentKind::Assertion.name()
}

/// Like [`is_assertion`], but also true for an invariant, and for an assertion of a scenario.
pub(crate) fn is_named_property(checker: &str, kind: &str) -> bool {
    checker == squall_judge::NEVER
        || is_assertion(checker, kind)
        || (checker == NO_PANIC && kind == IncidentKind::Invariant.name())
}

/// The start of the fingerprint of a failed check.
pub(crate) const FAILED_CHECK: &str = "no-panic/failed-check";

/// Returns the last identifiers in the name of a function, joined by dots.
fn of_function(name: &str) -> String {
    let words = name.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    let words = Vec::from_iter(words.filter(|word| !word.is_empty()));
    words[words.len().saturating_sub(WORDS_SHOWN)..].join(".")
}

fn of_error(message: &str) -> String {
    let message = message.trim();
    let location = message.split_whitespace().next_back().and_then(location);
    cause(message.lines().next().unwrap_or_default(), location)
}

/// Returns the cause part of the fingerprint for a crashed process. `reason` has the form `EXIT
/// STATUS: STANDARD ERROR`.
pub(crate) fn of_crash(reason: &str) -> String {
    let (exit, stderr) = reason.split_once(": ").unwrap_or((reason, ""));
    let lines: Vec<&str> = stderr
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty() && !line.starts_with("note:"))
        .collect();
    // The default panic hook prints the location, and the message on the next line. The first panic
    // causes any later ones.
    let panic = lines
        .iter()
        .enumerate()
        .filter(|(_, line)| line.starts_with("thread "))
        .find_map(|(i, line)| {
            let location = location(line.split_whitespace().next_back()?)?;
            Some(cause(lines.get(i + 1)?, Some(location)))
        });
    panic.unwrap_or_else(|| cause(lines.last().copied().unwrap_or(exit), None))
}

/// Parses `src/store.rs:12:5` into the file name and the line.
fn location(word: &str) -> Option<(&str, u32)> {
    let mut parts = word.rsplit('/').next()?.split(':');
    let file = parts.next().filter(|file| {
        file.ends_with(".rs")
            && file
                .bytes()
                .all(|b| b.is_ascii_alphanumeric() || b"._-".contains(&b))
    })?;
    Some((file, parts.next()?.parse().ok()?))
}

/// Returns the words of `message` that do not vary between seeds, in lower case.
fn constant_words(message: &str) -> String {
    let template = without_values(message);
    let is_constant =
        |token: &&str| !token.contains(|c: char| c.is_ascii_digit() || c == '/' || c == '=');
    let tokens = template.split_whitespace().filter(is_constant);
    let words: Vec<String> = tokens
        .flat_map(|token| token.split(|c: char| !c.is_alphabetic()))
        .filter(|word| !word.is_empty())
        .map(str::to_lowercase)
        .collect();
    words.join(" ")
}

fn cause(message: &str, location: Option<(&str, u32)>) -> String {
    let template = with_original_wording(constant_words(message));
    let words: Vec<&str> = template.split_whitespace().collect();
    let hash = Sha256::digest(format!(
        "{template} {}",
        location.map_or("", |(file, _)| file)
    ));
    let shown = words
        .iter()
        .filter(|word| word.is_ascii() && word.len() <= 20)
        .take(WORDS_SHOWN);
    let mut cause: String = shown.map(|word| format!("{word}-")).collect();
    cause.push_str(&hex::encode(&hash[..2]));
    // A line number changes whenever the file is edited, so it is used only if nothing else
    // identifies the code.
    match location.filter(|_| {
        words
            .first()
            .is_some_and(|word| STANDARD_PANICS.contains(word))
    }) {
        Some((file, line)) => format!("{cause}/{file}:{line}"),
        None => cause,
    }
}

/// Removes the parts of `message` that are usually keys or values: text in braces or brackets, and
/// quoted single words.
fn without_values(message: &str) -> String {
    let (mut out, mut depth, mut rest) = (String::new(), 0_usize, message);
    while let Some(c) = rest.chars().next() {
        rest = &rest[c.len_utf8()..];
        let is_quote = matches!(c, '"' | '`') || (c == '\'' && !out.ends_with(char::is_alphabetic));
        if let Some((quoted, after)) = is_quote.then(|| rest.split_once(c)).flatten() {
            if depth == 0 && (quoted.contains(' ') || quoted.contains("::")) {
                out.push_str(quoted);
            }
            out.push(' ');
            rest = after;
            continue;
        }
        match c {
            '{' | '[' => depth += 1,
            '}' | ']' => depth = depth.saturating_sub(1),
            '(' | ')' => out.push(' '),
            _ if depth == 0 => out.push(c),
            _ => {}
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{
        Entry, EntryKind, ExitDetails, Incident, NodeId, Notice, Observation, Party, SimTime,
        error_incident,
    };
    use squall_judge::{findings, program_findings};

    fn fingerprint_with_cause(verdicts: &[(&'static str, Verdict)]) -> Option<String> {
        let findings = squall_judge::findings(verdicts, &[]);
        of_run(crate::fingerprint(verdicts), verdicts, &findings)
    }

    #[test]
    fn fingerprints_separate_causes_and_extend_those_of_earlier_releases() {
        let panic = |summary: &str| {
            fingerprint_with_cause(&[(
                "no-panic",
                Verdict::invalid("panic", SimTime(1), summary.into()),
            )])
            .unwrap()
        };
        let gap = panic("n1 panicked: gap after index 7 at log.rs:3");
        assert!(gap.starts_with("no-panic/panic/gap-after-index-"), "{gap}");
        assert_eq!(gap, panic("n2 panicked: gap after index 90 at log.rs:3"));
        assert_ne!(gap, panic("n1 panicked: two leaders at log.rs:3"));
        let undecided = |checker| {
            fingerprint_with_cause(&[
                ("liveness", Verdict::Valid),
                (checker, Verdict::Unknown("why".into())),
            ])
        };
        assert_eq!(
            [undecided("durable"), undecided("linearizable")].map(Option::unwrap),
            ["unknown/durable", "unknown/linearizable"]
        );
        let lost = [
            (
                "no-panic",
                Verdict::invalid("panic", SimTime(2), "x".into()),
            ),
            ("durable", Verdict::invalid("lost", SimTime(1), "y".into())),
        ];
        assert_eq!(
            fingerprint_with_cause(&lost).as_deref(),
            Some("durable/lost")
        );
        assert_eq!(
            fingerprint_with_cause(&[("liveness", Verdict::Valid)]),
            None
        );
    }

    #[test]
    fn rewording_a_message_cannot_change_a_fingerprint() {
        let crash = Identity::error("SIGSEGV".into(), Some("gap".into()), Some("f".into()));
        let node = NodeId(1);
        let failures = |wording: &str| {
            let incident = |kind, identity: Identity| {
                let mut incident = error_incident(kind, identity, vec![wording.to_string()]);
                incident.message = wording.to_string();
                let host = Party::Node(node);
                Notice::Incident { host, incident }.into()
            };
            let details = ExitDetails::new(crash.clone(), vec![wording.to_string()]);
            let (message, name) = (wording.to_string(), || "sums".to_string());
            let saw = Observation::Panicked { message };
            let entries = [
                incident(IncidentKind::Assertion, Subject::Assertion(name()).into()),
                incident(IncidentKind::FailedCheck, Subject::Check(name()).into()),
                incident(IncidentKind::FailedCommand, Subject::Command(name()).into()),
                incident(IncidentKind::ClientCrash, crash.clone()),
                Notice::Exit { node, details }.into(),
                EntryKind::Node { node, saw },
            ];
            let history = entries.map(|what| Entry {
                t: SimTime(1),
                what,
            });
            let verdicts = squall_judge::check_history(&history, &[], &[]).verdicts;
            let of_run = of_run(
                crate::fingerprint(&verdicts),
                &verdicts,
                &findings(&verdicts, &history),
            );
            let mut all = program_findings(&history);
            assert_eq!(of_run, Some(fingerprint_of(&all[0])));
            all.iter_mut()
                .for_each(|it| it.witness.summary = wording.to_string());
            Vec::from_iter(all.iter().map(fingerprint_of))
        };
        // These are the summaries from which earlier releases derived the fingerprints.
        let released = [
            (
                "assertion",
                "n1 violated an assertion: \"sums\" at a.c:1".to_string(),
            ),
            (
                "failed-check",
                "n1 failed a check: sums exited with code 1".to_string(),
            ),
            (
                "failed-command",
                "c1 ran a failing command: sums timed out".to_string(),
            ),
            ("client-crash", format!("c1 crashed: {crash}")),
            ("panic", format!("n1 panicked: {crash}")),
        ]
        .map(|(kind, summary)| format!("no-panic/{kind}/{}", of_summary(&summary)));
        assert_eq!(released[2], "no-panic/failed-command/sums");
        for wording in [
            "",
            "other words",
            "\"x\" failed; underlying error: y; failing function: z",
        ] {
            assert_eq!(failures(wording), released, "{wording}");
        }
    }

    #[test]
    fn the_failing_function_extends_a_cause() {
        for crash in [
            "n1 panicked: signal 11",
            "n1 panicked: signal 6; underlying error: gap",
        ] {
            let summary = format!("{crash}{}store::Log<T>::append", Incident::FUNCTION);
            assert_eq!(
                of_summary(&summary),
                of_summary(crash) + "/in-store.Log.T.append"
            );
        }
    }

    #[test]
    fn rewording_the_cluster_keeps_its_causes() {
        let cause = |message: &str| of_summary(&format!("n1 exited with an error: {message}"));
        let (corrupt, fix) = (
            "the log is corrupt: wal/01.log at byte 7:",
            "restore the file, or replace the node",
        );
        for (current, original) in [
            (
                "the file has 3 bytes, expected 9",
                "the file has 3 bytes, and had 9",
            ),
            (
                "a segment is missing after 01.log",
                "the segment before it is 01.log, one is missing",
            ),
        ] {
            let original = format!("{corrupt} {original}; this node must not go on with it: {fix}");
            let current = format!("{corrupt} {current}; {fix}");
            assert_eq!(cause(&current), cause(&original));
        }
        assert!(cause("raft: the snapshot is truncated").starts_with("raft-a-snapshot-that-is-"));
        assert!(cause("the snapshot is truncated").starts_with("the-snapshot-is-truncated-"));
    }

    #[test]
    fn values_and_nodes_do_not_change_the_cause() {
        for (one, other) in [
            (
                "n1 panicked: balance of \"bob\" is -3 at bank.rs:10",
                "n3 panicked: balance of \"eve\" is -250 at bank.rs:14",
            ),
            (
                "n1 panicked: bad vote Vote { term: 2, for: None } at a.rs:1",
                "n2 panicked: bad vote Vote { term: 9, for: Some(2) } at a.rs:1",
            ),
            (
                "n1 stopped: gap in wal/0001.log after [a, b]",
                "n2 stopped: gap in wal/00ff.log after []",
            ),
            (
                "n1 panicked: no lock for 'x' key=a",
                "n1 panicked: no lock for 'yy' key=b",
            ),
            (
                "n1 panicked: assertion `a == b` failed\n left: Leader at a.rs:1",
                "n1 panicked: assertion `a == b` failed\n left: Idle at a.rs:1",
            ),
        ] {
            assert_eq!(of_summary(one), of_summary(other), "{one}");
        }
    }

    #[test]
    fn different_messages_and_places_are_different_causes() {
        let causes = [
            "n1 panicked: the log has a gap at log.rs:3",
            "n1 panicked: the log has a gap at snapshot.rs:3",
            "n1 panicked: the log has a gap before the snapshot at log.rs:3",
            "n1 panicked: called `Option::unwrap()` on a `None` value at log.rs:3",
            "n1 panicked: called `Option::unwrap()` on a `None` value at log.rs:30",
            "n1 panicked: called `Result::unwrap()` on an `Err` value: \"no quorum\" at log.rs:3",
            "n1 panicked: called `Result::unwrap()` on an `Err` value: \"disk full\" at log.rs:3",
            "n1 panicked: 日志损坏",
            "n1 panicked: ",
        ]
        .map(of_summary);
        assert_eq!(
            causes
                .iter()
                .collect::<std::collections::BTreeSet<_>>()
                .len(),
            causes.len(),
            "{causes:?}"
        );
        assert!(
            causes[0].starts_with("the-log-has-a-gap-") && causes[4].ends_with("/log.rs:30"),
            "{causes:?}"
        );
        assert!(
            causes
                .iter()
                .all(|cause| !cause.is_empty() && cause.bytes().all(|b| b.is_ascii_graphic())),
            "{causes:?}"
        );
    }

    #[test]
    fn a_crash_is_identified_by_its_panic_or_its_last_line() {
        let panic = |noise: &str, message: &str| {
            of_crash(&format!(
                "exit code 70: {noise}\nthread 'main' (7) panicked at src/check.rs:4:9:\n\
                 {message}\nnote: backtrace\nerror: a bug"
            ))
        };
        assert_eq!(
            panic("electing", "no owner for 3"),
            panic("syncing", "no owner for 4")
        );
        assert_ne!(
            panic("electing", "no owner for 3"),
            panic("electing", "two owners for 3")
        );
        assert!(
            of_crash("signal: hello\nfatal runtime error: stack overflow")
                .starts_with("fatal-runtime-error-stack-overflow-")
        );
        assert!(of_crash("killed by a signal: ").starts_with("killed-by-a-signal-"));
    }
}
