//! `squall debug`, with real gdb on small counters.

use crate::support::{binary, expect_exit, quick, root, squall, text};
use std::{
    fs,
    io::{BufRead, BufReader, Read, Write},
    os::unix::net::UnixStream,
    process::{Command, Stdio},
};
use tempfile::TempDir;

const C: &str = "cc -g -shared -fPIC -DLIBRARY -o libscale.so \"$0.c\" && \
                 cc -g -pthread -o server \"$0.c\" -L. -lscale '-Wl,-rpath,$ORIGIN'";
const SAME: &str = "the same as the saved run";

fn packet(body: &str) -> String {
    format!("${body}#{:02x}", body.bytes().fold(0, u8::wrapping_add))
}

fn hex(text: &str) -> String {
    text.bytes().map(|byte| format!("{byte:02x}")).collect()
}

struct Counter(TempDir);

impl Counter {
    /// Runs a shell command in which `$0` is the path of the sources without their extension.
    fn build(script: &str) -> Counter {
        let (dir, mut shell) = (tempfile::tempdir().unwrap(), Command::new("sh"));
        shell
            .args(["-c", script])
            .arg(root().join("sim/cli/tests/debugger/counter"));
        expect_exit(&shell.current_dir(&dir).output().unwrap(), 0);
        Counter(dir)
    }

    fn command(&self, args: &str) -> Command {
        let mut command = crate::support::command(binary());
        command
            .args(args.split_whitespace())
            .args(["--system", "system.yaml"]);
        command.current_dir(&self.0).env("SQUALL_WATCHDOG", "1");
        command
    }

    /// Saves a run with these keys in its system file, and returns its report.
    #[track_caller]
    fn save(&self, keys: &str, faults: &str, code: i32) -> String {
        let system = format!(
            "format: 1\nname: counter\nbinary: ./server\n{keys}\nports: {{ client: 80 }}\n\
             nodes: {{ main: {{ count: 1 }} }}\nprotocol: http\n\
             http: {{ counter: {{ read: 'GET /{{key}}', increment: 'POST /{{key}}' }} }}\n"
        );
        let scenario = format!(
            "format: 1\nname: x\nduration: 600ms\nfaults: [{faults}]\n\
             workloads: [counter: {{ clients: 1, keys: 1, think: 10ms }}]\n"
        );
        fs::write(self.0.path().join("system.yaml"), system).unwrap();
        fs::write(self.0.path().join("x.yaml"), scenario).unwrap();
        expect_exit(&self.command("run x.yaml --save").output().unwrap(), code)
    }

    fn debug(&self, options: &str) -> Command {
        self.command(&format!("debug reports/latest/x/0 {options}"))
    }

    /// Sends `input` as a debugger would, detaches at the next stop, and returns all responses.
    #[track_caller]
    fn converse(&self, options: &str, input: &str) -> String {
        let mut command = self.debug(&format!("--listen ./gdb.sock {options}"));
        let mut child = command
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
        assert!(lines.any(|line| line.unwrap().ends_with("target remote ./gdb.sock")));
        let mut socket = UnixStream::connect(self.0.path().join("gdb.sock")).unwrap();
        socket.write_all(input.as_bytes()).unwrap();
        let (mut responses, mut byte) = (String::new(), [0]);
        while !responses.contains("$T") {
            socket.read_exact(&mut byte).unwrap();
            responses.push(byte[0].into());
        }
        socket.write_all(packet("D").as_bytes()).unwrap();
        socket.read_to_string(&mut responses).unwrap();
        assert!(expect_exit(&child.wait_with_output().unwrap(), 0).contains(SAME));
        responses
    }

    /// Runs gdb's commands, each of which must print the text that follows it.
    #[track_caller]
    fn check(&self, options: &str, steps: &[(&str, &str)], end: &str) {
        let (mut command, path) = (self.debug(options), self.0.path().join("output"));
        command.args(["--", "-nx", "-batch"]);
        for (step, _) in steps {
            command.args(["-ex", "echo (step)\\n", "-ex", step]);
        }
        let file = fs::File::create(&path).unwrap();
        let status = command
            .stdout(file.try_clone().unwrap())
            .stderr(file)
            .status()
            .unwrap();
        let output = fs::read_to_string(path).unwrap();
        let mut parts = output.split("(step)").skip(1);
        for (step, expected) in steps {
            let is_found = parts.next().is_some_and(|part| part.contains(expected));
            assert!(is_found, "`{step}` did not print `{expected}`:\n{output}");
        }
        assert!(
            output.contains(end) && (end != SAME || status.success()),
            "{output}"
        );
    }
}

#[test]
#[ignore = "needs gdb and Go"]
fn gdb_breaks_and_prints_in_c_go_and_rust() {
    for (build, function) in [
        (C, "record"),
        (
            "CGO_ENABLED=0 go build -gcflags='-N -l' -o server \"$0.go\"",
            "main.record",
        ),
        (
            "rustc --edition 2024 -g -o server \"$0.rs\"",
            "counter::record",
        ),
    ] {
        let counter = Counter::build(build);
        counter.save("", "", 0);
        let steps = [
            (&*format!("break {function} if total == 3"), "counter."),
            ("continue", "total=3"),
            ("next", ""),
            ("print total", "= 3"),
            ("finish", "counter."),
            ("continue", "is at its end"),
            ("continue", "exited normally"),
        ];
        counter.check("", &steps, SAME);
    }
}

#[test]
#[ignore = "needs gdb"]
fn looking_changes_nothing_with_threads_forks_or_stalls() {
    let counter = Counter::build(C);
    let preempt =
        "{ at: 0s, preempt: { target: all, for: 1m, stall: 1ms..2ms, at: [stores, atomics] } }";
    for (mode, faults) in [("threads", ""), ("forks", ""), ("threads", preempt)] {
        counter.save(&format!("args: [{mode}]"), faults, 0);
        let steps = [
            ("tbreak record if total == 2", ""),
            ("continue", "total=2"),
            ("info threads", "(worker, process 1"),
            ("next", "unusual_instructions();"),
            ("print thread_local_value", "= 9"),
            ("step", "__asm__"),
            ("next", "usleep"),
            ("next", "}"),
            ("tbreak scale", ""),
            ("continue", "factor=1.5"),
            ("finish", "= 9"),
            ("print library_local", "= 6"),
            ("print total = 0", "read-only"),
            ("print $rax = 1", "read-only"),
            ("print scale(1)", "read-only"),
            ("watch -l *count", "Hardware watchpoint"),
            ("continue", "New value = 3"),
        ];
        counter.check("", &steps, SAME);
    }
}

#[test]
#[ignore = "needs gdb"]
fn breakpoints_survive_restarts_and_travel_behind_a_wrapper() {
    let wrap = "mv server real && printf '#!/bin/sh\\nexec /opt/service/bin/real\\n' >server";
    let counter = Counter::build(&format!("{C} && {wrap} && chmod +x server"));
    let kill = "{ at: 300ms, kill: { target: all, restart_after: 10ms } }";
    counter.save("setup: [{ on: n1, run: [/bin/true] }]", kill, 1);
    let steps = [
        ("when", "n1 is at 0.200000s"),
        // This is longer than the watchdog lets a run block.
        ("shell sleep 1", ""),
        ("break main", ""),
        ("continue", "Breakpoint 1, main"),
        ("when", "n1 is at 0.3"),
        ("break scale", ""),
        ("goto 100ms", "n1 at 0.100000s"),
        ("continue", "Breakpoint 2, scale"),
        ("goto 1h", "is stopped"),
        ("goto 0s", "n1 at 0.000000s"),
        ("continue", "Breakpoint 1, main"),
        ("goto soon", "a number and a unit"),
        ("goto 500ms", "n1 at 0.500000s"),
        ("continue", "Breakpoint 2, scale"),
    ];
    counter.check("--at 200ms", &steps, SAME);
    let steps = [
        ("watch library_calls", "Hardware watchpoint"),
        ("goto 305ms", "it was not running at 0.305"),
        ("continue", "New value = 1\n"),
        ("goto 200ms", "n1 at 0.200000s"),
        ("print library_calls > 1", "= 1"),
        ("goto 1ms", "n1 at 0.001000s"),
        ("continue", "Old value = 0\nNew value = 1\n"),
    ];
    counter.check("--at 200ms", &steps, SAME);
    counter.check(
        "--at 0s --process true",
        &[("info inferiors", "/true"), ("kill", "")],
        "was killed",
    );
}

#[test]
#[ignore = "needs gdb"]
fn the_first_stop_is_at_the_failure() {
    let counter = Counter::build(C);
    counter.save("args: [crashes]", "", 1);
    let steps = [
        ("backtrace", "record (total=4)"),
        ("goto 0s", ""),
        ("continue", "signal SIGSEGV"),
    ];
    counter.check("", &steps, SAME);
    counter.save("args: [calls]", "", 6);
    counter.check("", &[("backtrace", "record (total=4)")], "aborts the run");
    counter.save("args: [forgets]", "", 1);
    let steps = [
        ("break fclose", ""),
        ("continue", ""),
        ("up", "serve"),
        ("print total == 0 && *count > 3", "= 1"),
    ];
    counter.check("", &steps, SAME);
}

#[test]
#[ignore = "needs gdb"]
fn a_breakpoint_on_a_blocking_call_does_not_hide_others() {
    let counter = Counter::build(C);
    counter.save("", "", 0);
    let steps = [
        ("thread 1", "accept"),
        ("break *$pc - 2 if 0", "Breakpoint 1"),
        ("break record", ""),
        ("continue", "Breakpoint 2"),
        ("continue", "Breakpoint 2"),
        // gdb forgets the first breakpoint when its library is unloaded.
        ("goto 0s", ""),
        ("continue", "total=1"),
    ];
    counter.check("--at 50ms", &steps, SAME);
}

#[test]
#[ignore = "slow; CI runs it"]
fn an_editor_can_connect_and_interrupt() {
    let counter = Counter::build(C);
    assert!(
        counter
            .save("args: [forgets]", "", 1)
            .contains("\ndebug       ")
    );
    let responses = counter.converse("", "$vCont;c#a8\x03");
    assert!(responses.contains(&hex("is stopped")), "{responses}");
    assert!(responses.contains("$T02thread:"), "{responses}");

    // lldb continues after a stop with signal 0, which only gdb may therefore receive.
    let goto = packet(&format!("qRcmd,{}", hex("goto 0.05s"))) + &packet("vCont;c");
    for (greeting, stop) in [("qHostInfo", "$T02"), ("vMustReplyEmpty", "$T00")] {
        let responses = counter.converse("--at 0s", &(packet(greeting) + &goto));
        assert!(responses.contains(&hex("at 0.050000s")), "{responses}");
        assert!(responses.contains(stop), "{responses}");
    }

    for (options, expected) in [
        ("--listen 0.0.0.0:0", "use a loopback address"),
        ("--listen ./x.yaml", "path that does not exist"),
        ("--node n7", "set --node to one of n1"),
        ("--at 1h", "server first starts at"),
        ("--process absent", "no process `absent`"),
        ("--gdb ./absent", "install gdb"),
    ] {
        let output = counter.debug(options).output().unwrap();
        expect_exit(&output, 2);
        assert!(text(&output.stderr).contains(expected), "{output:?}");
    }
}

#[test]
fn an_in_process_system_gets_an_alternative() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("x.yaml"), quick("x", "")).unwrap();
    let plan = expect_exit(&squall(dir.path(), &["plan", "x.yaml"]), 0);
    fs::write(dir.path().join("plan.yaml"), plan).unwrap();
    let output = squall(dir.path(), &["debug", "plan.yaml"]);
    expect_exit(&output, 2);
    assert!(text(&output.stderr).contains("--args squall replay plan.yaml"));
}
