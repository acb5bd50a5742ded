//! The three routes by which the Antithesis SDKs send messages.

use crate::{
    programs::linked,
    simulation::{Node, simulate},
};
use squall_history::SimTime;
use squall_machine::{Machine, MachineConfig};
use squall_supervisor::{
    CommandRunner, ProcessEvent, Program, RunOptions, SDK_MESSAGE_MAX, fingerprint, run_with,
};
use std::{collections::BTreeSet, fs, process::Command};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

const FROM_LIBRARY: [&str; 3] = [r#"{"a":1}"#, r#"{"é€😀":1}"#, r#"{"cut""#];
const FROM_FILE: [&str; 4] = ["one", r#"{"a":"\"}"}"#, "two", "last"];

pub fn sdk(case: &str) -> Program {
    let mut program = Program::new(linked("sdk", &["-ldl"]));
    program.args = vec![case.into()];
    program
}

/// Returns a script that can run the test program as `/sdk`.
fn shell(script: &str) -> Program {
    let mut program = Program::new("/bin/sh");
    program.args = vec!["-ec".into(), script.into()];
    program.mounts = vec![("/sdk".into(), sdk("").executable)];
    program
}

fn options(sender: UnboundedSender<String>) -> RunOptions {
    let mut options = RunOptions::default();
    options.observer = Some(Box::new(move |_, event| match event {
        ProcessEvent::SdkMessage(bytes) => _ = sender.send(String::from_utf8_lossy(bytes).into()),
        ProcessEvent::SdkMessageTooLong => _ = sender.send("too long".into()),
        _ => {}
    }));
    options
}

fn start(node: &Node, program: Program) -> UnboundedReceiver<String> {
    let (sender, receiver) = unbounded_channel();
    node.machine.boot(node.host, |_| async move {
        run_with(program, options(sender), |_, line| println!("{line}")).await;
        std::future::pending().await
    });
    receiver
}

async fn collect(mut receiver: UnboundedReceiver<String>) -> Vec<String> {
    let mut all = Vec::new();
    while receiver.recv_many(&mut all, 100).await > 0 {}
    all
}

fn messages(program: Program) -> Vec<String> {
    simulate(1, async |node| collect(start(&node, program)).await)
}

#[test]
fn library_is_supplied_and_replaces_a_copy_on_the_disk() {
    assert_eq!(messages(sdk("library")), FROM_LIBRARY);
    let script = "echo >libvoidstar.so; /sdk library ./libvoidstar.so";
    assert_eq!(messages(shell(script)), FROM_LIBRARY);
}

#[test]
fn library_replaces_the_one_that_a_program_was_linked_with() {
    let dir = tempfile::tempdir().unwrap();
    let function = "void fuzz_json_data(char *text, long len)";
    for (source, flags) in [
        (" {}", "-shared -fPIC -o libvoidstar.so"),
        (
            r#"; int main() { fuzz_json_data("{}", 2); }"#,
            "-L. -lvoidstar -Wl,-rpath,$ORIGIN",
        ),
    ] {
        fs::write(dir.path().join("a.c"), [function, source].concat()).unwrap();
        let mut cc = Command::new("cc");
        cc.arg("a.c").args(flags.split(' ')).current_dir(&dir);
        assert!(cc.status().unwrap().success());
    }
    let program = Program::new(dir.path().join("a.out"));
    assert!(!fingerprint(&program).contains_key("library libvoidstar.so"));
    assert_eq!(messages(program), ["{}"]);
}

#[test]
fn file_is_captured_at_any_path() {
    assert_eq!(messages(sdk("file")), FROM_FILE);
    for path in [
        "/data/out",
        "./out",
        "/var/run/absent/out",
        "/usr/out",
        "/data",
        "/dev/null",
        "",
    ] {
        let mut program = sdk("file");
        program.env = vec![("ANTITHESIS_SDK_LOCAL_OUTPUT".into(), path.into())];
        assert_eq!(messages(program), FROM_FILE, "{path}");
    }
    for wrapper in ["ANTITHESIS_SDK_LOCAL_OUTPUT=/tmp/out", "env -i"] {
        assert_eq!(messages(shell(&format!("{wrapper} /sdk file"))), FROM_FILE);
    }
}

#[test]
fn scripts_can_treat_the_file_like_any_other() {
    let script = "mkdir -p $ANTITHESIS_OUTPUT_DIR; file=$ANTITHESIS_OUTPUT_DIR/sdk.jsonl
        touch $file; echo 1 >$file; printf 2 >>$file; rm $file; echo 3 >/tmp/a; mv /tmp/a $file";
    for prefix in ["", "export ANTITHESIS_OUTPUT_DIR=/out/a;"] {
        assert_eq!(messages(shell(&[prefix, script].concat())), ["1", "2", "3"]);
    }
}

#[test]
fn assertions_are_recognised_in_any_file() {
    let script =
        r#"exec >/tmp/own; echo '{"a":1}'; printf '{ "antithesis_assert":'; echo '1}'; echo b"#;
    assert_eq!(messages(shell(script)), [r#"{ "antithesis_assert":1}"#]);
    for target in ["/tmp/own", "/dev/stdout"] {
        let script = format!(
            r#"exec >{target}; printf 'a\n{{"antithesis_assert":1}}\nb {{"antithesis_assert":2}}\n{{"anti'
            printf 'thesis_assert":3}}\n{{"anti'; echo 'dote":4}}'"#
        );
        let expected = [1, 3].map(|it| format!(r#"{{"antithesis_assert":{it}}}"#));
        assert_eq!(messages(shell(&script)), expected, "{target}");
    }
    let cleared = "env -i sh -c 'echo 1 >$ANTITHESIS_OUTPUT_DIR/sdk.jsonl'";
    assert_eq!(messages(shell(cleared)), ["1"]);
}

#[test]
fn empty_directory_removes_the_variables_except_for_an_sdk() {
    let mut program = shell("if env | grep ANTITHESIS; then exit; fi; /sdk file");
    program.env = vec![("ANTITHESIS_OUTPUT_DIR".into(), String::new())];
    assert_eq!(messages(program), FROM_FILE);
}

#[test]
fn kill_discards_a_fragment_but_not_a_whole_object() {
    assert_eq!(messages(sdk("killed")), [r#"{"whole":1}"#; 2]);
}

#[test]
fn long_messages_are_reported_once() {
    let longest = "x".repeat(SDK_MESSAGE_MAX);
    let expected = [
        &longest, "too long", "too long", &longest, "too long", "next",
    ];
    assert!(messages(sdk("sizes")) == expected);
}

#[test]
fn simulation_can_react_before_the_next_call() {
    simulate(1, async |node| {
        let mut receiver = start(&node, sdk("sequence"));
        for _ in 0..20 {
            assert!(receiver.recv().await.is_some() && receiver.is_empty());
        }
    });
}

#[test]
fn random_numbers_follow_the_seed_and_differ_between_processes() {
    let [first, again, reseeded] = [2, 2, 3].map(|seed| {
        let (mut config, program) = (MachineConfig::minimal(1), sdk("random"));
        config.reseed = Some((SimTime(500_000_000), seed));
        let body = |machine| async move { collect(start(&Node::new(&machine, 1), program)).await };
        Machine::run(config, body).unwrap()
    });
    assert_eq!(first, again);
    assert_eq!(BTreeSet::from_iter([first, reseeded].concat()).len(), 4);
}

#[test]
fn commands_report_alone_and_alongside_a_program() {
    let [lone, joining, program] = [sdk("library"), sdk("file"), shell("sleep 5")];
    let all = simulate(1, async |node| {
        let (sender, receiver) = unbounded_channel();
        node.machine.boot(node.host, |_| async move {
            let mut shared = options(sender.clone());
            CommandRunner::alone_with(move || options(sender.clone()))
                .run(lone, |_, _| {})
                .await;
            let runner = CommandRunner::beside(&mut shared);
            tokio::join!(
                run_with(program, shared, |_, _| {}),
                runner.run(joining, |_, _| {})
            );
            std::future::pending().await
        });
        collect(receiver).await
    });
    assert_eq!(all, [&FROM_LIBRARY[..], &FROM_FILE].concat());
}
