//! `sweep --lines`, on servers whose comments state which lines are reached.

use crate::support::{expect_exit, root, squall, text};
use std::{collections::BTreeMap, fs, process::Command};
use tempfile::TempDir;

const SYSTEM: &str = "format: 1\nname: counter\nbinary: ./server\nargs: ['{system_dir}']\nsetup: []\n\
    ports: { client: 80 }\nnodes: { main: { count: 1 } }\nprotocol: http\n\
    http: { counter: { read: 'GET /{key}', increment: 'POST /{key}' } }\n";

const SCENARIOS: [(&str, &str); 2] = [
    (
        "a",
        "at: 0s, preempt: { target: all, for: 200ms, stall: 1ms..5ms }",
    ),
    ("b", "at: 100ms, kill: { target: all, restart_after: 1ms }"),
];

const LIBRARY: &str = "cc -g -DLIBRARY -shared -fPIC -o late.so server.c";

struct Server {
    dir: TempDir,
    source: &'static str,
}

impl Server {
    fn new(source: &'static str, builds: &[&str]) -> Server {
        let dir = tempfile::tempdir().unwrap();
        let original = root().join("sim/cli/tests/lines").join(source);
        fs::copy(original, dir.path().join(source)).unwrap();
        for build in builds {
            let (program, args) = build.split_once(' ').unwrap();
            let mut compiler = Command::new(program);
            compiler.args(args.split(' ')).current_dir(&dir);
            assert!(compiler.status().unwrap().success(), "{build}");
        }
        fs::write(dir.path().join("system.yaml"), SYSTEM).unwrap();
        for (name, fault) in SCENARIOS {
            let scenario = format!(
                "format: 1\nname: {name}\nduration: 600ms\nallow_untested: [faults]\nfaults: [{{ {fault} }}]\n\
                 workloads: [counter: {{ clients: 3, keys: 1, think: 20ms..50ms }}]\n"
            );
            fs::write(dir.path().join(format!("{name}.yaml")), scenario).unwrap();
        }
        Server { dir, source }
    }

    fn in_c(flags: &str) -> Server {
        let build = format!("cc {flags} -o server server.c -pthread -ldl");
        Server::new("server.c", &[&build, LIBRARY])
    }

    /// Runs a command, and returns its standard output and its standard error.
    #[track_caller]
    fn run(&self, command: &str, code: i32) -> [String; 2] {
        let output = squall(self.dir.path(), &Vec::from_iter(command.split(' ')));
        [expect_exit(&output, code), text(&output.stderr)]
    }

    #[track_caller]
    fn sweep(&self, args: &str, code: i32) -> [String; 2] {
        self.run(&format!("sweep --system system.yaml {args}"), code)
    }

    fn latest(&self, file: &str) -> String {
        fs::read_to_string(self.dir.path().join("reports/latest").join(file)).unwrap()
    }

    fn digests(&self) -> BTreeMap<String, String> {
        let digest = |line| {
            let record: serde_json::Value = serde_json::from_str(line).unwrap();
            (record["seed"].to_string(), record["digest"].to_string())
        };
        self.latest("records.jsonl").lines().map(digest).collect()
    }

    /// Compares the latest sweep's lines with the comments.
    #[track_caller]
    fn check_lines(&self, has_restarted: bool) {
        let (lcov, source) = (self.latest("lcov.info"), self.dir.path().join(self.source));
        let files = Vec::from_iter(lcov.lines().filter_map(|it| it.strip_prefix("SF:")));
        assert_eq!(files, [self.source]);
        for (number, line) in (1..).zip(fs::read_to_string(source).unwrap().lines()) {
            let count = match line {
                _ if line.ends_with("// reached by a restart") => u8::from(has_restarted),
                _ if line.ends_with("// reached") => 1,
                _ if line.contains("// unreached") => 0,
                _ => continue,
            };
            let expected = format!("DA:{number},{count}\n");
            assert!(lcov.contains(&expected), "{line}\n{lcov}");
        }
    }

    /// Checks the lines of a sweep with stalls and clones, and that measuring changes no digest.
    fn check_sweep(&self) {
        self.sweep("a.yaml --count 3 --jobs 1", 0);
        let digests = self.digests();
        let [output, _] = self.sweep("a.yaml --count 3 --jobs 2 --lines", 0);
        assert!(output.contains("%) in 1 file; see reports/"), "{output}");
        assert_eq!((digests.len(), self.digests()), (3, digests));
        self.check_lines(false);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_sweep_lists_unreached_lines_and_keeps_its_digests() {
    let server = Server::in_c("-g");
    server.check_sweep();
    let page = server.latest("report.html");
    assert!(page.contains("flag = 3; break; // unreached &lt;script&gt;"));
    assert!(!page.contains("flag = 4"));
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_resumed_sweep_adds_the_lines_of_a_run_that_crashes() {
    let server = Server::in_c("-g -no-pie");
    server.sweep("a.yaml b.yaml --count 1 --jobs 1 --budget 1ms --lines", 4);
    server.check_lines(false);
    server.sweep("--resume --budget 1h", 1);
    server.check_lines(true);
}

#[test]
fn a_program_without_line_tables_is_named_with_the_fix() {
    let server = Server::in_c("-s");
    let [_, errors] = server.sweep("a.yaml --count 1 --lines", 0);
    assert!(
        errors.contains("in server. Build with line tables"),
        "{errors}"
    );
}

#[test]
#[ignore = "needs Go; the slow stage `exhaustive` runs it"]
fn full_lines_of_go_and_rust_leave_out_the_standard_library() {
    Server::new("server.go", &["go build -trimpath -o server server.go"]).check_sweep();
    let rust = Server::new("server.rs", &["rustc --edition=2021 -g server.rs"]);
    rust.check_sweep();
    rust.sweep("a.yaml --count 1 --lines=std/src/net/tcp.rs", 0);
    let lcov = rust.latest("lcov.info");
    assert!(lcov.contains("/net/tcp.rs\n") && !lcov.contains("server.rs"));
}

#[test]
#[ignore = "slow; CI runs it"]
fn merging_adds_the_lines_of_all_shards() {
    let server = Server::in_c("-g");
    for shard in 1..=2 {
        let args = format!(
            "sweep a.yaml b.yaml --system system.yaml --count 1 --lines \
             --reports parts --shard {shard}/2"
        );
        squall(server.dir.path(), &Vec::from_iter(args.split(' ')));
    }
    let [_, errors] = server.run("merge parts", 1);
    assert!(!errors.contains("--lines"), "{errors}");
    server.check_lines(true);

    fs::remove_dir_all(server.dir.path().join("parts/latest/lines")).unwrap();
    let [_, errors] = server.run("merge parts", 1);
    assert!(errors.contains("every shard the same --lines"), "{errors}");
}
