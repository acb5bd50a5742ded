//! Tests that the flags of earlier releases are still accepted.

use super::{RELEASES, fixture};
use crate::support::{expect_exit, squall, text};
use std::{collections::BTreeSet, fs};

#[test]
#[ignore = "starts `squall` about 200 times"]
fn released_flags_are_accepted() {
    let dir = tempfile::tempdir().unwrap();
    // `--help` stops the parser only after it has accepted every earlier flag and value.
    let parse = |line: &str| {
        squall(
            dir.path(),
            &line
                .split(' ')
                .skip(1)
                .chain(["--help"])
                .collect::<Vec<_>>(),
        )
    };
    let mut seen = BTreeSet::new();
    for release in RELEASES {
        let flags = fs::read_to_string(fixture(release, "flags.txt")).unwrap();
        let lines: Vec<&str> = flags
            .lines()
            .filter(|line| line.starts_with("squall "))
            .collect();
        assert!(lines.len() > 25, "{release}");
        for line in lines
            .into_iter()
            .filter(|line| seen.insert(line.to_string()))
        {
            let out = parse(line);
            assert!(
                out.status.success(),
                "{release}: {line}: {}",
                text(&out.stderr)
            );
        }
    }
    for wrong in [
        "squall run --no-such-flag",
        "squall check --time-limit soon",
        "squall list nothing",
    ] {
        expect_exit(&parse(wrong), 2);
    }
}

#[test]
fn renamed_flags_and_commands_keep_their_old_spellings() {
    let dir = tempfile::tempdir().unwrap();
    let run = |line: &str| squall(dir.path(), &line.split(' ').collect::<Vec<_>>());
    // Each case has a command, the current spelling, an old spelling, and the flag's value.
    for (command, current, old, value) in [
        ("run", "--save", "--keep", ""),
        ("replay", "--save", "--keep", ""),
        ("replay", "--causes-of", "--led-to", " c1"),
        ("sweep", "--sensitivity", "--bites", ""),
        ("sweep", "--sensitivity", "--expect-detection", ""),
        ("check", "--nil-means-absent", "--nil-is-seen", ""),
        ("init", "--path", "--squall", " dir"),
        ("night init", "--scheduler", "--engine", " cron"),
        ("night init", "--squall", "--binary", " x"),
        ("night init", "--budget", "--time-budget", " 1h"),
        ("bisect", "--squall", "--binary", " x"),
        ("check", "--budget", "--time-limit", " 1s"),
        ("sweep", "--budget", "--time-budget", " 1h"),
        ("sweep", "--run-timeout", "--timeout", " 1m"),
        ("test", "--simulated-timeout", "--timeout", " 1m"),
        ("verify", "--count", "--timings", " 5"),
        ("night add", "--nights", "--history", " a.jsonl"),
        ("night mark-known", "--nights", "--history", " a.jsonl"),
    ] {
        expect_exit(&run(&format!("{command} {old}{value} --help")), 0);
        // Giving both spellings repeats one argument, which shows that they mean the same.
        let both = run(&format!("{command} {current}{value} {old}{value}"));
        expect_exit(&both, 2);
        let error = text(&both.stderr);
        assert!(
            error.contains(&format!("argument '{current}")) && error.contains("multiple times"),
            "{command} {old}: {error}"
        );
    }
    for (current, old) in [
        ("night mark-known", "night know"),
        ("night mark-known", "night acknowledge"),
        ("bench simulator", "bench world"),
    ] {
        let help = |command: &str| expect_exit(&run(&format!("{command} --help")), 0);
        assert_eq!(help(old), help(current), "{old}");
    }
}
