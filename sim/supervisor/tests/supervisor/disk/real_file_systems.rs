//! Compares the disk model with ext4, XFS and btrfs on loop devices.
//!
//! `SQUALL_DISK_SEQUENCES` is a range of seeds such as `0..100`, or one sequence of operations.

use super::{
    outcomes::{EXT4, Files, POSIX, after, applying, describe, search},
    sequences::sequence,
};
use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::Mutex,
};
use tempfile::TempDir;

/// The file systems, with the size of an image in bytes and the options of `mkfs`. Lazy initialization
/// would make ext4 commit its journal in the background.
const FILE_SYSTEMS: [(&str, u64, &str); 3] = [
    (
        "ext4",
        32 << 20,
        "-q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0",
    ),
    ("xfs", 300 << 20, "-q"),
    ("btrfs", 128 << 20, "-q"),
];

/// Held to start a process, and to read an image. A child that inherited a file would keep it busy.
static DESCRIPTORS: Mutex<()> = Mutex::new(());

fn succeed(command: &mut Command) {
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
}

/// A mounted image, which is unmounted even if the test fails.
struct Mount(PathBuf);

impl Drop for Mount {
    fn drop(&mut self) {
        succeed(Command::new("umount").arg(&self.0));
    }
}

/// A directory with the image of an empty file system, and copies of that.
struct Images(TempDir);

impl Images {
    fn new((kind, size, options): (&str, u64, &str)) -> Images {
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

    fn run(&self, line: &str) {
        let (program, args) = line.split_once(' ').unwrap();
        succeed(
            Command::new(program)
                .args(args.split(' '))
                .current_dir(&self.0),
        );
    }

    fn mount(&self, image: &str) -> Mount {
        self.run(&format!("mount -o loop {image} mounted"));
        Mount(self.0.path().join("mounted"))
    }

    /// Returns the files that survive a power loss after `operations`. The device then has what the
    /// kernel has written so far, which is a copy of the mounted image.
    fn outcome(&self, operations: &str) -> Files {
        self.run("cp --remove-destination empty running");
        let (mount, program) = (self.mount("running"), applying(operations));
        let mut command = Command::new(program.executable);
        command.args(program.args).env("NATIVE", "1");
        succeed(command.current_dir(mount.0.join("data")));
        self.run("cp --remove-destination running crashed");
        drop(mount);
        let (mount, mut files) = (self.mount("crashed"), Files::new());
        let guard = DESCRIPTORS.lock();
        read_files(&mount.0.join("data"), "", &mut files);
        drop(guard);
        files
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

fn selected_sequences() -> Vec<String> {
    let text = std::env::var("SQUALL_DISK_SEQUENCES").unwrap_or("0..100".to_string());
    let Some((start, end)) = text.split_once("..") else {
        return vec![text];
    };
    let [start, end] = [start, end].map(|it| it.parse().expect("expected seeds such as 0..100"));
    (start..end).map(sequence).collect()
}

#[test]
#[ignore = "needs root, loop devices, xfsprogs and btrfs-progs"]
fn every_real_outcome_is_possible_in_the_model() {
    let sequences = selected_sequences();
    let outcomes_on = |file_system| {
        let images = Images::new(file_system);
        Vec::from_iter(sequences.iter().map(|it| images.outcome(it)))
    };
    let outcomes = std::thread::scope(|scope| {
        let threads = FILE_SYSTEMS.map(|it| scope.spawn(move || outcomes_on(it)));
        threads.map(|thread| thread.join().unwrap())
    });
    let (mut impossible, mut disagreements) = (0, 0);
    for (index, operations) in sequences.iter().enumerate() {
        let real = outcomes.each_ref().map(|all| all[index].clone());
        disagreements += usize::from(real.iter().any(|files| *files != real[0]));
        for (model, guarantees, covered) in [("ext4", EXT4, 1), ("POSIX", POSIX, real.len())] {
            let wanted = real[..covered].to_vec();
            let results = after(operations, guarantees, move |node| {
                Vec::from_iter(wanted.iter().map(|files| search(node, files, 100)))
            });
            for ((result, files), (kind, ..)) in results.iter().zip(&real).zip(FILE_SYSTEMS) {
                let Err(closest) = result else { continue };
                impossible += 1;
                println!("The {model} model lacks a result of {kind} after: {operations}");
                println!(
                    "     real: {}\n  closest: {}",
                    describe(files),
                    describe(closest)
                );
            }
        }
    }
    let count = sequences.len();
    println!("{count} sequences, of which {disagreements} differ between the file systems");
    assert!(count > 0, "no sequence is selected");
    assert_eq!(impossible, 0, "real outcomes are impossible in a model");
}
