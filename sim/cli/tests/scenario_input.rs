//! Every command reads scenarios and plans in the same encodings, and every flag has the same
//! grammar for durations and sizes.

use crate::support::{binary, commands_in, expect_exit, quick, squall, text};
use std::{
    fs,
    io::Write,
    path::Path,
    process::{Command, Output, Stdio},
};

fn utf16(text: &str) -> Vec<u8> {
    format!("\u{feff}{}", text.replace('\n', "\r\n"))
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect()
}

fn piped(mut command: Command, input: &[u8]) -> Output {
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    child.stdin.take().unwrap().write_all(input).unwrap();
    child.wait_with_output().unwrap()
}

fn squall_piped(dir: &Path, args: &[&str], input: &[u8]) -> Output {
    let mut command = crate::support::command(binary());
    command
        .args(args)
        .current_dir(dir)
        .env_remove("GITHUB_ACTIONS")
        .env_remove("GITHUB_STEP_SUMMARY");
    piped(command, input)
}

fn digest(output: &Output) -> String {
    let record: serde_json::Value = serde_json::from_str(&expect_exit(output, 0)).unwrap();
    record["digest"].as_str().unwrap().to_string()
}

#[test]
fn encodings_and_pipes_give_the_same_plan() {
    let (dir, source) = (
        tempfile::tempdir().unwrap(),
        quick("encoded", "about: \"Café\"\n"),
    );
    let plan = |bytes: &[u8]| {
        fs::write(dir.path().join("s.yaml"), bytes).unwrap();
        expect_exit(&squall(dir.path(), &["plan", "s.yaml"]), 0)
    };
    let expected = plan(source.as_bytes());
    let gzipped = piped(Command::new("gzip"), &utf16(&source)).stdout;
    fs::write(dir.path().join("s.yaml.gz"), gzipped).unwrap();
    assert_eq!(
        expect_exit(&squall(dir.path(), &["plan", "s.yaml.gz"]), 0),
        expected
    );
    for bytes in [
        utf16(&source),
        format!("\u{feff}{source}").into_bytes(),
        source.replace('\n', "\r\n").into_bytes(),
    ] {
        assert_eq!(plan(&bytes), expected);
        assert_eq!(
            expect_exit(&squall_piped(dir.path(), &["plan", "-"], &bytes), 0),
            expected
        );
        assert_eq!(
            expect_exit(
                &squall_piped(dir.path(), &["lint", "s.yaml", "/dev/stdin"], &bytes),
                0
            ),
            "2 files, 0 errors\n"
        );
    }
}

#[test]
fn run_and_replay_give_the_same_digest_for_a_piped_utf16_file() {
    let (dir, source) = (tempfile::tempdir().unwrap(), quick("piped", ""));
    fs::write(dir.path().join("s.yaml"), &source).unwrap();
    let expected = digest(&squall(dir.path(), &["run", "s.yaml", "--json"]));
    let plan = expect_exit(&squall(dir.path(), &["plan", "s.yaml"]), 0);
    assert_eq!(
        digest(&squall_piped(
            dir.path(),
            &["run", "-", "--json"],
            &utf16(&source)
        )),
        expected
    );
    assert_eq!(
        digest(&squall_piped(
            dir.path(),
            &["replay", "/dev/stdin", "--json"],
            &utf16(&plan)
        )),
        expected
    );
}

#[test]
fn nothing_is_guessed_from_the_contents() {
    let dir = tempfile::tempdir().unwrap();
    let source = quick("unmarked", "");
    let utf32 = source.chars().flat_map(|c| u32::from(c).to_le_bytes());
    let gzipped = piped(Command::new("gzip"), source.as_bytes()).stdout;
    for (bytes, fix) in [
        (utf32.collect(), "`iconv "),
        (utf16(&source)[2..].to_vec(), "`iconv "),
        (gzipped, "`zcat`"),
        (source.replace('\n', "\r").into_bytes(), "`tr "),
    ] {
        fs::write(dir.path().join("s.yaml"), bytes).unwrap();
        let output = squall(dir.path(), &["lint", "s.yaml"]);
        expect_exit(&output, 65);
        let shown = text(&output.stderr);
        assert!(
            shown.contains(fix) && shown.contains("s.yaml:1:"),
            "{shown}"
        );
    }
}

#[test]
fn every_command_reports_invalid_utf8_at_its_position() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("plan.yaml"), b"format: 1\nabout: caf\xe9\n").unwrap();
    for command in [
        "lint", "plan", "run", "sweep", "replay", "shrink", "explain", "keep",
    ] {
        let output = squall(dir.path(), &[command, "plan.yaml"]);
        expect_exit(&output, 65);
        let shown = text(&output.stderr);
        assert!(
            shown.contains("save it as UTF-8") && shown.contains("plan.yaml:2:11"),
            "{command}: {shown}"
        );
    }
}

/// Tests a cluster that starts with only n1, while its faults and a network zone refer to nodes
/// that join later.
#[test]
fn faults_reach_nodes_that_joined_and_skip_those_that_have_not() {
    let dir = tempfile::tempdir().unwrap();
    let source = "format: 1\nname: joined\n\
         cluster: { nodes: 1, network: { zones: { groups: [[n3]], between: 5ms } } }\n\
         workloads: [ register: { clients: 1, think: 200ms } ]\nduration: 4s\nfaults:\n\
         - { at: 500ms, grow: { nodes: 2 } }\n\
         - { id: early, every: 100ms, repeat: 1, within: 0s..4s, pause: { target: n1, \
         for: 1ms } }\n\
         - { id: late, at: 2s, pause: { target: n3, for: 10ms } }\n\
         - { id: leave, at: 2500ms, shrink: { target: n1 } }\n";
    fs::write(dir.path().join("s.yaml"), source).unwrap();
    // Only a plan can have a fault before its node joins.
    let plan = expect_exit(&squall(dir.path(), &["plan", "s.yaml"]), 0)
        .replace("pause: { target: n1, for: 1ms }", "restart: { target: n2 }");
    fs::write(dir.path().join("plan.yaml"), plan).unwrap();
    expect_exit(
        &squall(dir.path(), &["replay", "plan.yaml", "--history", "h.jsonl"]),
        0,
    );
    let history = fs::read_to_string(dir.path().join("h.jsonl")).unwrap();
    let effects = |id: &str| {
        history
            .lines()
            .filter(|line| line.contains(&format!("\"{id}\"")))
            .collect::<Vec<_>>()
            .join("\n")
    };
    assert!(
        effects("early-1").contains("no-target") && !effects("early-1").contains("boot"),
        "{}",
        effects("early-1")
    );
    assert!(
        effects("late").contains("{\"node\":3}") && effects("late").contains("started"),
        "{}",
        effects("late")
    );
    assert!(effects("leave").contains("applied"), "{}", effects("leave"));
}

/// A flag that takes a value: its subcommand, name, value name and help text.
struct Flag {
    command: Vec<String>,
    name: String,
    value: String,
    help: String,
}

/// Returns the flags of a command and all its subcommands, according to `-h`.
fn flags(command: &[String]) -> Vec<Flag> {
    let args: Vec<&str> = command
        .iter()
        .map(String::as_str)
        .chain(["-h"])
        .chain(command.is_empty().then_some("--all"))
        .collect();
    let help = expect_exit(&squall(Path::new("."), &args), 0);
    let section = |title: &str| help.split_once(title).map_or("", |(_, rest)| rest);
    let entry = |text: &str| {
        let (name, rest) = text.split_once(" <")?;
        let (value, help) = rest.split_once('>').filter(|_| !name.contains(' '))?;
        Some(Flag {
            command: command.to_vec(),
            name: format!("--{name}"),
            value: value.to_string(),
            help: help.to_string(),
        })
    };
    let mut all: Vec<Flag> = section("Options:")
        .split("\n      --")
        .filter_map(entry)
        .collect();
    for name in commands_in(&help) {
        all.extend(flags(&[command, &[name.to_string()]].concat()));
    }
    all
}

#[test]
#[ignore = "slow; CI runs it"]
fn every_duration_and_size_flag_has_the_same_grammar() {
    let mut checked = 0;
    for flag in flags(&[]) {
        let (accepted, rejected): (&[&str], _) = match flag.value.as_str() {
            "TIME" => (&["1.5s", "2 minutes", "1h30m"], "5MB"),
            "FROM..TO" => (&["0 .. 1.5 s", "1s..2min"], "5MB..6MB"),
            "SIZE" => (&["2GB", "2GiB", "1.5 g"], "5s"),
            _ => {
                let by_name = ["seconds", "memory", "timeout", "budget"]
                    .iter()
                    .any(|word| flag.name.contains(word));
                let by_help = ["seconds", "bytes", "memory"]
                    .iter()
                    .any(|word| flag.help.contains(word));
                assert!(
                    !by_name && !by_help,
                    "{:?} {} must have the value name TIME or SIZE",
                    flag.command,
                    flag.name
                );
                continue;
            }
        };
        // Values are parsed before `--help` takes effect.
        let code = |value: &str| {
            let args: Vec<&str> = flag
                .command
                .iter()
                .map(String::as_str)
                .chain([flag.name.as_str(), value, "--help"])
                .collect();
            squall(Path::new("."), &args).status.code()
        };
        for value in accepted {
            assert_eq!(
                code(value),
                Some(0),
                "{:?} {} {value}",
                flag.command,
                flag.name
            );
        }
        assert_eq!(
            code(rejected),
            Some(2),
            "{:?} {} {rejected}",
            flag.command,
            flag.name
        );
        checked += 1;
    }
    assert!(checked >= 10, "only {checked} flags were found");
}

#[test]
fn sweep_takes_a_scenario_from_standard_input() {
    let dir = tempfile::tempdir().unwrap();
    let args = ["sweep", "-", "--count", "1", "--jobs", "1"];
    let shown = expect_exit(
        &squall_piped(dir.path(), &args, &utf16(&quick("from-a-pipe", ""))),
        0,
    );
    assert!(shown.contains("from-a-pipe"), "{shown}");
}

#[test]
fn a_huge_input_is_rejected_without_reading_all_of_it() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("s.yaml"), quick("s", "")).unwrap();
    for (file, line, code) in [
        ("huge.yaml", "lint huge.yaml", 65),
        ("huge.yaml", "plan /dev/zero", 65),
        ("huge.yaml", "replay /dev/zero", 65),
        ("huge.yaml", "run s.yaml --system huge.yaml", 65),
        ("known-failures.yaml", "sweep s.yaml --count 1", 65),
        ("compose.yaml", "init --compose compose.yaml --test true", 2),
        ("squall.toml", "lint s.yaml", 2),
    ] {
        // The file is sparse, and larger than the memory.
        let path = dir.path().join(file);
        fs::File::create(&path).unwrap().set_len(1 << 40).unwrap();
        let output = squall(dir.path(), &Vec::from_iter(line.split(' ')));
        let shown = expect_exit(&output, code) + &text(&output.stderr);
        assert!(shown.contains("the limit of 16 MiB"), "{line}: {shown}");
        fs::remove_file(path).unwrap();
    }
}

#[test]
fn shares_of_reads_and_writes_give_the_mix_to_write() {
    for guess in ["reads: 70%", "write_ratio: 0.3", "reads: 70, writes: 30"] {
        let text =
            format!("format: 1\nname: x\nduration: 1s\nworkloads: [register: {{ {guess} }}]\n");
        let error = crate::support::parse("x", &text).unwrap_err().to_string();
        assert!(
            error.contains("write `mix: { get: 70, put: 30 }`"),
            "{error}"
        );
    }
}
