//! Runs operations on a loop image, and captures what a power loss leaves of it.

use crate::disk::outcomes::{Files, applying};
use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::Mutex,
};
use tempfile::TempDir;

/// The file systems, with the size of an image in bytes and the options of `mkfs`. Lazy initialization
/// would make ext4 commit its journal in the background.
pub const FILE_SYSTEMS: [(&str, u64, &str); 3] = [
    (
        "ext4",
        32 << 20,
        "-q -b 4096 -J size=4 -E lazy_itable_init=0,lazy_journal_init=0",
    ),
    ("xfs", 300 << 20, "-q"),
    ("btrfs", 128 << 20, "-q"),
];

/// Held to start a process, and to read an image. A child that inherited a file would keep it busy.
static DESCRIPTORS: Mutex<()> = Mutex::new(());

/// Held by each test, because the supervisor starts processes without [`DESCRIPTORS`].
pub static ONE_TEST: Mutex<()> = Mutex::new(());

/// Returns the output of a command that must succeed.
fn succeed(command: &mut Command) -> String {
    let child = {
        let _guard = DESCRIPTORS.lock();
        command
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
    };
    let output = child.and_then(|child| child.wait_with_output());
    let succeeded = output.as_ref().is_ok_and(|it| it.status.success());
    assert!(succeeded, "{command:?}: {output:?}");
    String::from_utf8(output.unwrap().stdout).unwrap()
}

/// A mounted image, which is unmounted even if the test fails.
pub struct Mount(PathBuf);

impl Drop for Mount {
    fn drop(&mut self) {
        succeed(Command::new("umount").arg(&self.0));
    }
}

/// A directory with the image of an empty file system, and copies of that.
pub struct Images(TempDir);

impl Images {
    pub fn new((kind, size, options): (&str, u64, &str)) -> Images {
        let images = Images(tempfile::tempdir().unwrap());
        let empty = fs::File::create(images.0.path().join("empty")).unwrap();
        empty.set_len(size).unwrap();
        drop(empty);
        images.run(&format!("mkfs.{kind} {options} empty"));
        images.run("mkdir mounted");
        let mount = images.mount("empty");
        images.run("mkdir mounted/data");
        drop(mount);
        images.run("fallocate --dig-holes empty");
        images
    }

    pub fn run(&self, line: &str) -> String {
        let (program, args) = line.split_once(' ').unwrap();
        succeed(
            Command::new(program)
                .args(args.split(' '))
                .current_dir(&self.0),
        )
    }

    fn mount(&self, image: &str) -> Mount {
        self.run(&format!("mount -o loop {image} mounted"));
        Mount(self.0.path().join("mounted"))
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Returns the position on an ext4 image of a block of its journal.
    pub fn journal_block(&self, index: u32) -> u64 {
        let mut debugfs = Command::new("debugfs");
        debugfs.args(["-R", &format!("bmap <8> {index}"), "empty"]);
        succeed(debugfs.current_dir(&self.0))
            .trim()
            .parse()
            .unwrap()
    }

    /// Mounts an empty file system, whose image is `running`.
    pub fn start(&self) -> Mount {
        self.run("cp --remove-destination empty running");
        self.mount("running")
    }

    /// Applies `operations` with the variables `env`, and returns the errors and the data they print.
    pub fn apply(&self, mount: &Mount, operations: &str, env: &[(&str, &str)]) -> Vec<String> {
        let program = applying(operations);
        let mut command = Command::new(program.executable);
        command
            .args(program.args)
            .env("NATIVE", "1")
            .envs(env.iter().copied());
        if operations.contains("fail ") {
            let device = self.run("findmnt --noheadings --output SOURCE --mountpoint mounted");
            command.env("LOOP_DEVICE", device.trim());
        }
        let output = succeed(command.current_dir(mount.0.join("data")));
        let results = output
            .lines()
            .filter(|it| *it != "ready" && !it.starts_with("fail "));
        results.map(String::from).collect()
    }

    /// Returns the files of the image `crashed`.
    pub fn recover(&self) -> Files {
        let (mount, mut files) = (self.mount("crashed"), Files::new());
        let guard = DESCRIPTORS.lock();
        read_files(&mount.0.join("data"), "", &mut files);
        drop(guard);
        files
    }

    /// Returns the files that survive a power loss after `operations`, and the output of those. The
    /// device then has what the kernel has written so far, which is a copy of the mounted image.
    pub fn outcome(&self, operations: &str, env: &[(&str, &str)]) -> (Files, Vec<String>) {
        let mount = self.start();
        let lines = self.apply(&mount, operations, env);
        self.run("cp --remove-destination running crashed");
        drop(mount);
        (self.recover(), lines)
    }
}

fn read_files(root: &Path, dir: &str, files: &mut Files) {
    for entry in fs::read_dir(root.join(dir)).unwrap() {
        let entry = entry.unwrap();
        let path = format!("{dir}{}", entry.file_name().display());
        if entry.file_type().unwrap().is_dir() {
            read_files(root, &format!("{path}/"), files);
            files.insert(path + "/", Vec::new());
        } else {
            files.insert(path, fs::read(entry.path()).unwrap());
        }
    }
}
