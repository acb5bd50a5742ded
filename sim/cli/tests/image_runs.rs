//! The sources of images, and the commands that work on saved runs of them.

use crate::support::{binary, expect_exit, root, test_image::TestImage, text};
use serde_json::{Value, json};
use std::{fs, os::unix::fs::PermissionsExt, path::PathBuf, process::Command};
use tempfile::TempDir;

/// Builds a counter whose debug information is in a separate file, and whose source is in `/src`. The
/// host has no loader at the path that it names.
const BUILD: &str = "cp \"$0\" . && flags=\"-g -fdebug-prefix-map=$PWD=/src counter.c\" && \
    cc $flags -shared -fPIC -DLIBRARY -o libscale.so && cc $flags -pthread -o server -L. -lscale \
    -Wl,-dynamic-linker,/app/loader && \
    objcopy --only-keep-debug server server.debug && objcopy -S --add-gnu-debuglink=server.debug server";

const SYSTEM: &str = "format: 1\nname: counter\nimage: app:1\nports: { client: 80 }\n\
    volumes: { /var/app: disk }\nprotocol: http\n\
    http: { counter: { read: 'GET /{key}', increment: 'POST /{key}' } }\n";

const SCENARIO: &str = "format: 1\nname: x\nduration: 600ms\ncluster: { nodes: 1 }\n\
    workloads: [counter: { clients: 1, keys: 1, think: 10ms }]\n";

/// Stands for any of the tools. It offers `offered.tar` under the id in the file `id`.
const TOOL: &str = "#!/bin/sh\necho \"${0##*/} $*\" >>calls\ncase $* in\n\
    *inspect*) exec /bin/cat id ;;\n*) exec /bin/cat offered.tar ;;\nesac\n";

const RUN: &str = "reports/latest/x/0";

struct Project {
    dir: TempDir,
    image: TestImage,
}

impl Project {
    fn new() -> Project {
        let (build, mut shell) = (tempfile::tempdir().unwrap(), Command::new("sh"));
        shell
            .args(["-c", BUILD])
            .arg(root().join("sim/cli/tests/debugger/counter.c"));
        expect_exit(&shell.current_dir(&build).output().unwrap(), 0);
        let files = [
            "/app/server",
            "/usr/lib/libscale.so",
            "/usr/lib/debug/app/server.debug",
            "/src/counter.c",
        ];
        let base = TestImage::new().link("/app/loader", "/lib64/ld-linux-x86-64.so.2");
        let image = files.iter().fold(base, |image, path| {
            let built = build.path().join(path.rsplit('/').next().unwrap());
            image.file(path, 0o755, fs::read(built).unwrap())
        });
        let project = Project {
            dir: tempfile::tempdir().unwrap(),
            image,
        };
        project.write("system.yaml", SYSTEM);
        project.write("x.yaml", SCENARIO);
        project
    }

    fn at(&self, path: &str) -> PathBuf {
        self.dir.path().join(path)
    }

    fn write(&self, path: &str, contents: &str) {
        fs::create_dir_all(self.at(path).parent().unwrap()).unwrap();
        fs::write(self.at(path), contents).unwrap();
        fs::set_permissions(self.at(path), fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// Reads a file, and removes it.
    fn take(&self, path: &str) -> String {
        let contents = fs::read_to_string(self.at(path)).unwrap();
        fs::remove_file(self.at(path)).unwrap();
        contents
    }

    /// Writes an image whose counter has this behaviour, and returns its digest.
    fn save_image(&self, archive: &str, mode: &str) -> String {
        let script = format!("echo {mode} >/var/app/mode; exec /app/server {mode}");
        let image = self
            .image
            .clone()
            .config("Cmd", json!(["sh", "-c", script]));
        image.write(&self.at(archive), "app:1")
    }

    /// Returns a command that can find no real container tool.
    fn command(&self, args: &str) -> Command {
        let mut command = crate::support::command(binary());
        command.args(args.split(' ')).current_dir(&self.dir);
        if !args.contains("--run-programs") {
            command.args(["--system", "system.yaml"]);
        }
        command.env("PATH", self.at("tools"));
        command
            .env("SQUALL_IMAGE_CACHE", self.at("unpacked"))
            .env("SQUALL_IMAGES", "elsewhere");
        command
    }

    #[track_caller]
    fn expect(&self, args: &str, code: i32, part: &str) -> String {
        expect(&mut self.command(args), code, part)
    }
}

#[track_caller]
fn expect(command: &mut Command, code: i32, part: &str) -> String {
    let output = command.output().unwrap();
    let output = expect_exit(&output, code) + &text(&output.stderr);
    assert!(output.contains(part), "no `{part}` in:\n{output}");
    output
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_saved_run_depends_on_the_digest_and_on_no_location() {
    let project = Project::new();
    let old = project.save_image("images/app.tar", "crashes");
    let report = project.expect("run x.yaml --verbose", 1, "counter.c:39");
    assert!(
        report.contains(&old) && !report.contains("images-1"),
        "{report}"
    );

    fs::rename(project.at("images"), project.at("elsewhere")).unwrap();
    let mut replay = project.command(&format!("replay {RUN}"));
    replay
        .env_remove("SQUALL_IMAGE_CACHE")
        .env("TMPDIR", project.at(""));
    // A file is an unwritable home even for root.
    let report = expect(
        replay.env("XDG_CACHE_HOME", project.at("x.yaml")),
        1,
        "unpacking the image app:1",
    );
    assert!(!report.contains("different environment"), "{report}");

    project
        .command(&format!("replay {RUN} --files copy"))
        .output()
        .unwrap();
    assert_eq!(project.take("copy/n1/var/app/mode"), "crashes\n");
    project.expect(
        &format!("keep {RUN} --name crash --exact --budget 1"),
        0,
        "crash",
    );
    project.expect(
        "sweep x.yaml --count 1 --reports old",
        1,
        "crash seed 0: invalid",
    );

    let new = project.save_image("elsewhere/app.tar", "works");
    project.expect(
        &format!("replay {RUN}"),
        0,
        &format!("{old} -> sh in the image {new}"),
    );
    project.expect("sweep x.yaml --count 1", 0, "\n crash ");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_portable_archive_needs_no_image_and_starts_no_tool() {
    let project = Project::new();
    let digest = project.save_image("images/app.tar", "crashes");
    project.expect("run x.yaml", 1, "INVALID");
    let listed = format!("image {}: /app/server\n", &digest[7..19]);
    let list = project.expect(&format!("export {RUN} --portable"), 0, &listed);
    assert!(
        !list.contains("/usr/bin/cat") && !list.contains("images-1"),
        "{list}"
    );
    for dir in ["images", "unpacked"] {
        fs::remove_dir_all(project.at(dir)).unwrap();
    }
    project.write("tools/docker", TOOL);
    let report = project.expect("replay --run-programs x-0.zip", 1, "SIGSEGV");
    assert!(!report.contains("different environment"), "{report}");
    assert!(!project.at("calls").exists() && !project.at("unpacked").exists());
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_tool_is_asked_once_for_each_command_and_exports_each_version_once() {
    let project = Project::new();
    project.write("tools/skopeo", TOOL);
    project.expect(
        "run x.yaml",
        2,
        "docker is not installed; podman is not installed",
    );
    project.write(
        "tools/docker",
        "#!/bin/sh\necho No such image >&2; exit 1\n",
    );
    project.expect("run x.yaml", 2, "docker failed: No such image");
    for (tool, mode, digit) in [("podman", "old", "1"), ("docker", "new", "2")] {
        let (digest, id) = (project.save_image("offered.tar", mode), digit.repeat(64));
        project.write("id", &id);
        project.write(&format!("tools/{tool}"), TOOL);
        project.expect(
            "sweep x.yaml --count 2 --jobs 2",
            0,
            "exporting the image app:1",
        );
        project.expect("run x.yaml --verbose", 0, &digest);
        let inspect = format!("{tool} image inspect --format {{{{.Id}}}} app:1\n");
        assert_eq!(
            project.take("calls"),
            format!("{inspect}{tool} save sha256:{id}\n{inspect}")
        );
    }
    project.expect(
        "run x.yaml --node-binary docker://example.invalid/app:1",
        0,
        "with skopeo",
    );
    assert!(
        project
            .take("calls")
            .contains("copy --quiet docker://example.invalid/app@sha256:")
    );
    project.expect("run x.yaml --node-binary=--option", 2, "expected a name");
}

#[test]
fn clones_give_the_same_runs_and_a_damaged_cache_gives_no_verdict() {
    let project = Project::new();
    let digest = project.save_image("images/app.tar", "works");
    let [cloned, fresh] = ["1", "0"].map(|clones| {
        let mut sweep = project.command("sweep x.yaml --count 4 --jobs 1");
        assert!(!expect(sweep.env("SQUALL_CLONES", clones), 0, "4 passed").contains("cloning"));
        let records = project.take("reports/latest/records.jsonl");
        let digest = |line| {
            Some(
                serde_json::from_str::<Value>(line).unwrap()["digest"]
                    .as_str()?
                    .to_string(),
            )
        };
        Vec::from_iter(records.lines().filter_map(digest))
    });
    assert_eq!((cloned.len(), cloned), (4, fresh));
    let library = format!(
        "unpacked/images-1/{}/squall-root/usr/lib/libscale.so",
        &digest[7..]
    );
    fs::remove_file(project.at(&library)).unwrap();
    project.expect("run x.yaml", 6, "is damaged. Delete");
}

#[test]
fn a_nightly_job_finds_its_images_or_names_them() {
    let project = Project::new();
    project.save_image("elsewhere/app.tar", "works");
    project.write("tools/docker", TOOL);
    let init = "night init x.yaml --squall squall --scheduler";
    project.expect(&format!("{init} cron"), 0, "squall-night.sh");
    let script = project.take("squall-night.sh");
    assert!(
        script.contains("export SQUALL_IMAGES=elsewhere\n") && script.contains("/tools"),
        "{script}"
    );
    project.expect(&format!("{init} github"), 0, "needs `app:1`");
    fs::rename(project.at("elsewhere"), project.at("images")).unwrap();
    project.expect(&format!("{init} gitlab"), 0, "needs `images/app.tar`");
}

#[test]
#[ignore = "needs gdb"]
fn gdb_finds_libraries_debug_files_and_sources_in_the_image() {
    let project = Project::new();
    project.save_image("images/app.tar", "works");
    project.expect("run x.yaml --save", 0, "VALID");
    let mut debug = project.command(&format!(
        "debug {RUN} --process /app/server --gdb /usr/bin/gdb"
    ));
    debug.args([
        "--",
        "-nx",
        "-batch",
        "-ex",
        "tbreak scale",
        "-ex",
        "continue",
        "-ex",
        "up",
    ]);
    let output = expect(&mut debug, 0, "the same as the saved run");
    assert!(!output.contains("dynamic linker"), "{output}");
    assert!(
        output.contains("factor=1.5") && output.contains("scale(1.5);"),
        "{output}"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_volume_is_a_device_of_its_own() {
    let project = Project::new();
    let script = "cd /var/app; : >f; echo devices $(stat -c %d / . f); exec /app/server correct";
    let image = project.image.clone().tools(&["stat"]);
    let image = image.config("Cmd", json!(["sh", "-c", script]));
    image.write(&project.at("images/app.tar"), "app:1");
    project.command("run x.yaml --save").output().unwrap();
    let log = project.take(&format!("{RUN}/nodes/n1.log"));
    let line = log.split("devices ").nth(1).expect(&log);
    let devices = Vec::from_iter(line.split_whitespace().take(3));
    assert!(
        devices[0] != devices[1] && devices[1] == devices[2],
        "{log}"
    );
}
