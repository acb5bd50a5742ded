//! No command uses a result of other inputs than the present ones without reporting that.

mod builds;
mod listings;
mod random_edits;
mod secrets;

use crate::support::{binary, command, files_below, root, test_image::TestImage, text};
use serde_json::{Value, json};
use std::{fs, os::unix::process::CommandExt, path::Path};
use tempfile::{TempDir, tempdir};

/// Defines `put FILE TEXT`, an edit that keeps the file's modification time.
const PUT: &str =
    "put() { touch -r \"$1\" ../time; echo \"$2\" >\"$1\"; touch -r ../time \"$1\"; }";

/// A project in a temporary directory.
struct Project(TempDir);

impl Project {
    fn new(files: &[(&str, &str)]) -> Project {
        let project = Project(tempdir().unwrap());
        for (name, text) in files {
            let path = project.0.path().join("project").join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        project
    }

    fn at(&self, name: &str) -> std::path::PathBuf {
        self.0.path().join("project").join(name)
    }

    #[track_caller]
    fn shell(&self, script: &str) {
        let mut shell = command("sh");
        shell.args(["-ec", &format!("{PUT}\n{script}")]);
        let output = shell.current_dir(self.at("")).output().unwrap();
        assert!(output.status.success(), "{script}: {output:?}");
    }

    fn build_server(&self) {
        let source = root().join("sim/cli/tests/compose/server.c");
        self.shell(&format!("cc -o server '{}'", source.display()));
    }

    /// Runs a command line without quotes, and returns its exit code and both of its streams.
    fn run(&self, line: &str) -> (i32, String) {
        self.run_with(line, &[])
    }

    /// Like [`Project::run`], with further variables.
    fn run_with(&self, line: &str, variables: &[(&str, &str)]) -> (i32, String) {
        let mut squall = command(binary());
        squall.envs(variables.iter().copied());
        squall.arg0("squall").args(line.split(' '));
        let path = std::env::var("PATH").unwrap();
        squall.env("PATH", format!("{}:{path}", self.at("../tools").display()));
        squall.env("SQUALL_IMAGE_CACHE", self.0.path().join("images"));
        squall
            .env_remove("RUSTFLAGS")
            .env_remove("CARGO_TARGET_DIR");
        let output = squall.current_dir(self.at("")).output().unwrap();
        let all = text(&output.stdout) + &text(&output.stderr);
        (output.status.code().unwrap(), all)
    }

    #[track_caller]
    fn expect(&self, line: &str, code: i32, part: &str) -> String {
        let (found, all) = self.run(line);
        assert!(
            found == code && all.contains(part),
            "`{line}` must exit with {code} and print {part:?}, but exited with {found}:\n{all}"
        );
        all
    }
}

const SYSTEM: &str = "format: 1\nname: app\nbinary: sh\nargs: ['{system_dir}/node.sh']\n\
    ports: { client: 80 }\nsetup: []\nenv: { MODE: good }\nmounts: { /etc/app.conf: settings }\n\
    commands: { test: { run: [bash, '{system_dir}/test.sh'] } }\n";

const SCENARIO: &str = "format: 1\nname: s\ncluster: { nodes: 1 }\nduration: 1s\n\
    workloads: [commands: { clients: 1, think: 400ms }]\n";

const NODE: &str = "read mode </etc/app.conf; exec ${0%/*}/server $mode-$MODE-new\n";

/// Reads the server's argument into `$reply`.
const REQUEST: &str = "exec 3<>/dev/tcp/n1/80; echo >&3; read reply <&3\n";

const TEST: &str = r#"set -e
cd "${0%/*}"
[ $reply = good-good-new ]
. ./helper.sh
[ ! -e override ]
[ -e required ]
[ ! -s journal ]
[ ! -x hook ]
[ ! -d spool ]
for part in parts/[fs]*; do [ $part = parts/first ]; done
read mode <current
[ $mode = good ]
./tool
"#;

/// An input of the [`service`], with the commands that break it and repair it.
struct Edit {
    /// The text by which a message must name it.
    name: &'static str,
    spoil: &'static str,
    repair: &'static str,
}

const fn edit(name: &'static str, spoil: &'static str, repair: &'static str) -> Edit {
    Edit {
        name,
        spoil,
        repair,
    }
}

impl Edit {
    /// Returns whether the edit changes only a name that runs list, which gives a warning.
    fn is_only_listed(&self) -> bool {
        self.name == LISTED.name
    }
}

const MOUNTED: Edit = edit("settings", "put settings evil", "put settings good");
const ABSENT: Edit = edit("override", ": >override", "rm override");
const LISTED: Edit = edit("`second`", ": >parts/second", "rm parts/second");

const EDITS: [Edit; 13] = [
    MOUNTED,
    ABSENT,
    LISTED,
    edit("helper.sh", "put helper.sh false", "put helper.sh 'true '"),
    edit("required", "rm required", ": >required"),
    edit("journal", "echo 1 >journal", ": >journal"),
    edit("hook", "chmod +x hook", "chmod -x hook"),
    edit("spool", "mkdir spool", "rmdir spool"),
    edit("current", "ln -sf two current", "ln -sf one current"),
    edit("one", "put one evil", "put one good"),
    edit("tool", "cp /bin/false tool", "cp /bin/true tool"),
    edit(
        "node.sh",
        "sed -i s/new/old/ node.sh",
        "sed -i s/old/new/ node.sh",
    ),
    edit(
        "system file",
        "sed -i s/good/evil/ system.yaml",
        "sed -i s/evil/good/ system.yaml",
    ),
];

/// Returns a project whose runs pass unless one of the [`EDITS`] has spoiled it.
fn service() -> Project {
    let project = Project::new(&[
        (
            "squall.toml",
            "format = 1\nsystem = \"system.yaml\"\nscenarios = [\"s.yaml\"]\n",
        ),
        ("system.yaml", SYSTEM),
        ("s.yaml", SCENARIO),
        ("node.sh", NODE),
        ("test.sh", &format!("{REQUEST}{TEST}")),
        ("helper.sh", "true \n"),
        ("settings", "good\n"),
        ("one", "good\n"),
        ("two", "evil\n"),
        ("unread", "good\n"),
        ("required", ""),
        ("journal", ""),
        ("hook", ""),
        ("parts/first", ""),
    ]);
    project.shell("ln -s one current; cp /bin/true tool");
    project.build_server();
    project
}

/// Without a recheck, only a clone reads the files of the test.
const SWEEP: &str = "sweep s.yaml --count 2 --jobs 1 --recheck 0% --cause-share 0%";
const RUN: &str = "reports/latest/s/0";

#[test]
fn a_sweep_resumes_only_with_the_files_that_its_runs_observed() {
    let project = service();
    project.expect(&format!("{SWEEP} --junit parts/junit.xml"), 0, "PASS");
    // Neither a file that no run read nor Squall's own report is an input.
    project.shell("put unread evil; touch settings");
    project.expect("sweep --resume", 0, "PASS");
    for edit in [MOUNTED, ABSENT, LISTED] {
        project.shell(edit.spoil);
        let code = if edit.is_only_listed() { 0 } else { 2 };
        project.expect("sweep --resume", code, edit.name);
        project.shell(edit.repair);
    }
    project.expect("sweep --resume", 0, "PASS");
}

#[test]
fn a_replay_names_the_file_that_makes_it_differ() {
    let project = service();
    project.shell(MOUNTED.spoil);
    project.expect("run s.yaml", 1, "INVALID");
    project.shell(MOUNTED.repair);
    let all = project.expect(&format!("replay {RUN}"), 0, "DIFFERENT RUN");
    let (_, after) = all.split_once("DIFFERENT RUN").unwrap();
    assert!(
        after.contains("settings, seen as /etc/app.conf: sha256:"),
        "{all}"
    );
}

#[test]
#[ignore = "makes four sweeps; CI runs it"]
fn shards_from_two_checkouts_merge_unless_a_file_differs() {
    let (first, second) = (service(), service());
    let other = second.at("shards").display().to_string();
    first.expect(&format!("{SWEEP} --shard 1/2 --reports shards/1"), 0, "");
    second.expect(&format!("{SWEEP} --shard 2/2 --reports shards/2"), 0, "");
    first.expect(&format!("merge shards {other} --reports merged"), 0, "PASS");
    let root = first.0.path().to_str().unwrap();
    for path in files_below(&first.at("shards")) {
        let stored = String::from_utf8_lossy(&fs::read(&path).unwrap()).into_owned();
        assert!(!stored.contains(root), "{}", path.display());
    }

    second.shell(&format!("rm -r shards; {}", MOUNTED.spoil));
    second.expect(&format!("{SWEEP} --shard 2/2 --reports shards/2"), 1, "");
    first.expect(&format!("merge shards {other}"), 2, MOUNTED.name);
    // A merged sweep has the inputs of its shards.
    first.expect(&format!("merge merged {other}"), 2, MOUNTED.name);
}

#[test]
#[ignore = "waits for a sweep; CI runs it"]
fn an_edit_during_a_sweep_is_reported_even_if_it_is_undone() {
    let project = service();
    let squall = binary().display();
    project.shell(&format!(
        "'{squall}' sweep s.yaml --count 300 --jobs 1 --cause-share 0% 2>../errors >&2 &
         until [ -s reports/latest/inputs.json ]; do kill -0 $!; sleep 0.02; done
         put helper.sh ': new'
         until grep -q unsettled reports/latest/inputs.json; do kill -0 $!; sleep 0.02; done
         put helper.sh 'true '; kill -INT $!; wait $! || true"
    ));
    let errors = fs::read_to_string(project.at("../errors")).unwrap();
    assert!(
        errors.contains("/helper.sh: changed while in use"),
        "{errors}"
    );
    project.expect("sweep --resume", 2, "changed while in use");
    project.expect("merge reports/latest", 2, "changed while in use");
}

#[test]
#[ignore = "waits for a sweep; CI runs it"]
fn a_sweep_does_not_pass_if_a_file_changes_while_it_runs() {
    let project = service();
    let squall = binary().display();
    project.shell(&format!(
        "'{squall}' sweep s.yaml --count 30 --jobs 1 >../output 2>&1 &
         until [ -s reports/latest/inputs.json ]; do kill -0 $!; sleep 0.02; done
         put helper.sh ': new'; wait $! || echo exit $? >>../output"
    ));
    let output = fs::read_to_string(project.at("../output")).unwrap();
    assert!(
        output.contains("files changed during the sweep"),
        "{output}"
    );
    assert!(output.ends_with("exit 4\n"), "{output}");
    assert!(!output.contains("Failure rate"), "{output}");
}

#[test]
#[ignore = "waits for a sweep; CI runs it"]
fn links_times_and_copies_with_the_same_contents_are_no_change() {
    let project = service();
    let squall = binary().display();
    project.shell(&format!(
        "'{squall}' sweep s.yaml --count 10 --jobs 1 >../output 2>&1 &
         until [ -s reports/latest/inputs.json ]; do
           kill -0 $!; ln server helper.sh ..; sleep 0.02; rm ../server ../helper.sh
         done
         ln server ../copy; touch node.sh server; cp one ../same; mv ../same one
         wait $! || {{ cat ../output; false; }}"
    ));
    project.expect("sweep --resume", 0, "PASS");
}

#[test]
#[ignore = "makes sixty runs; CI runs it"]
fn samples_are_not_reused_after_an_edit_to_a_file_that_only_other_timings_read() {
    let project = service();
    // Each timing reads one of two files.
    let test = "cd ${0%/*}; read x <side-$(($(od -An -N1 -tu1 /dev/urandom) % 2)); exit 1\n";
    fs::write(project.at("test.sh"), test).unwrap();
    project.shell("echo a >side-0; echo a >side-1; sed -i s/400ms/5s/ s.yaml");
    project.expect("run s.yaml", 1, "INVALID");
    let saved = fs::read_to_string(project.at(&format!("{RUN}/run.json"))).unwrap();
    let unread = ["side-0", "side-1"]
        .into_iter()
        .find(|it| !saved.contains(it));
    let reused = |name: &str| {
        let all = project.expect(&format!("keep {RUN} --exact --name {name} --json"), 0, "");
        let object: Value = serde_json::from_str(all.lines().next().unwrap()).unwrap();
        object["reused"].as_u64().unwrap()
    };
    assert_eq!([reused("a"), reused("b")], [0, 4]);
    project.shell(&format!("put {} b", unread.unwrap()));
    assert_eq!(reused("c"), 0);
}

#[test]
#[ignore = "runs a client program; CI runs it"]
fn the_files_of_a_client_program_are_inputs() {
    let system = "format: 1\nname: app\nbinary: sh\nargs: [-c, 'echo up; exec sleep 1000']\nready: up\n\
        ports: { client: 80 }\nprotocol: json-lines\n\
        client: { binary: ./client.sh, workloads: [register], mounts: { /reply: outcome } }\n";
    let scenario = "format: 1\nname: s\ncluster: { nodes: 1 }\nduration: 1s\n\
        workloads: [register: { clients: 1, keys: 1, think: 200ms }]\n";
    let client = "#!/bin/sh\nread reply </reply; while read op; do echo \"$reply\"; done\n";
    let project = Project::new(&[
        ("system.yaml", system),
        ("s.yaml", scenario),
        ("client.sh", client),
        ("outcome", "{\"outcome\":\"ok\",\"value\":null}\n"),
    ]);
    project.shell("chmod +x client.sh");
    project.expect(&format!("{SWEEP} --system system.yaml"), 1, "");
    project.shell("sed -i s/null/\\\"12\\\"/ outcome");
    project.expect(
        "sweep --resume --system system.yaml",
        2,
        "outcome, seen as /reply",
    );
}

#[test]
#[ignore = "unpacks images; CI runs it"]
fn images_their_mounts_and_compose_files_are_inputs() {
    let compose = "services:\n  app:\n    image: app:1\n    expose: [80]\n    volumes: ['./settings:/etc/app.conf:ro']\n";
    let project = Project::new(&[
        ("compose.yaml", compose),
        ("settings", "good\n"),
        ("test.sh", &REQUEST.replace("n1", "app")),
        ("s.yaml", SCENARIO),
    ]);
    project.build_server();
    let save_image = |path: &Path, version: u32| {
        let script = format!("read mode </etc/app.conf; exec server {version}");
        let image = TestImage::new().program("/usr/bin/server", &project.at("server"));
        let image = image.config("Cmd", json!(["sh", "-c", script]));
        image.write(path, "app:1")
    };
    let archive = project.at("images/app.tar");
    save_image(&archive, 1);
    project.shell(&format!(
        "SQUALL_IMAGE_CACHE=../images '{}' init --compose compose.yaml --test 'bash test.sh'",
        binary().display()
    ));
    project.expect(SWEEP, 0, "PASS");
    for edit in [
        MOUNTED,
        edit(
            "compose.yaml",
            "echo '#' >>compose.yaml",
            "sed -i '$d' compose.yaml",
        ),
    ] {
        project.shell(edit.spoil);
        project.expect("sweep --resume", 2, edit.name);
        project.shell(edit.repair);
    }
    project.expect("sweep --resume", 0, "PASS");
    let digest = save_image(&archive, 2);
    project.expect("sweep --resume", 2, &digest);
}
