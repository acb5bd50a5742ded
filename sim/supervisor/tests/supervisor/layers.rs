//! Writable roots and volumes: copy on write, links, owners and sharing.

use crate::{
    programs::program,
    simulation::{Node, abort_of, run, simulate, try_simulate},
};
use squall_supervisor::{Exit, Program, VolumeKind, VolumeMount};
use std::{
    collections::BTreeSet,
    fs,
    os::unix::fs::{MetadataExt, PermissionsExt, symlink},
    path::Path,
    process::Command,
};

fn shell(script: &str) -> Program {
    let mut program = Program::new("/bin/sh");
    program.args = vec!["-ec".to_string(), script.to_string()];
    program
}

/// Makes `program` work in a volume at `/v`.
fn in_volume(mut program: Program, kind: VolumeKind, from: Option<&Path>) -> Program {
    let container = &mut program.container;
    container.workdir = Some("/v".to_string());
    container.volumes.push(VolumeMount {
        at: "/v".to_string(),
        kind,
        from: from.map(|it| it.canonicalize().unwrap()),
        is_read_only: false,
    });
    program
}

fn write_tree(root: &Path) {
    let set_mode = |name, mode| {
        fs::set_permissions(root.join(name), fs::Permissions::from_mode(mode)).unwrap()
    };
    for dir in ["d", "d/s", "e"] {
        fs::create_dir_all(root.join(dir)).unwrap();
        set_mode(dir, 0o755);
    }
    for file in ["a", "b", "d/a", "d/s/a"] {
        fs::write(root.join(file), format!("{file}\n")).unwrap();
        set_mode(file, 0o644);
    }
    symlink("a", root.join("l")).unwrap();
    symlink("d/s", root.join("m")).unwrap();
}

/// The native run comes second, so it also shows that no change has reached the host.
#[test]
#[ignore = "slow; CI runs it"]
fn changes_to_existing_files_match_linux() {
    let count: u32 = std::env::var("SQUALL_TREES").map_or(60, |it| it.parse().unwrap());
    let dir = tempfile::tempdir().unwrap();
    (0..count).for_each(|seed| write_tree(&dir.path().join(format!("{seed}/tree"))));
    let changes = program("layers", &format!("random_changes {count}"));
    let mut changes = in_volume(changes, VolumeKind::Disk, Some(dir.path()));
    let (user, own) = (&mut changes.container.user, dir.path().metadata().unwrap());
    (user.id, user.group) = (own.uid(), own.gid());
    let simulated = run(1, &changes).0;
    let native = Command::new(&changes.executable)
        .args(&changes.args)
        .current_dir(&dir)
        .output();
    let native = String::from_utf8(native.unwrap().stdout).unwrap();
    let native = Vec::from_iter(native.lines());
    for (at, (found, expected)) in simulated.lines.iter().zip(&native).enumerate() {
        assert_eq!(
            found,
            expected,
            "after {:#?}",
            &native[at.saturating_sub(40)..at]
        );
    }
    assert_eq!(
        (simulated.exit, simulated.lines.len()),
        (Exit::Code(0), native.len())
    );
}

/// Runs two programs on one node, with a kill or a power loss in between, and returns the second's output.
fn across_restart(seed: u64, loses_power: bool, [first, second]: [Program; 2]) -> String {
    simulate(seed, async move |node| {
        let output = node.start(first).finish().await;
        assert_eq!(output.exit, Exit::Code(0), "{output:?}");
        node.machine.end_process(node.host, loses_power);
        node.start(second).finish().await.lines.join(" ")
    })
}

#[test]
fn root_is_writable_and_survives_a_restart() {
    let first =
        shell("mkdir /var/lib/squall-test; echo 1 >/var/lib/squall-test/f; echo 2 >>/etc/timezone");
    let second = shell("cat /var/lib/squall-test/f /etc/timezone; ls -A /data");
    assert_eq!(across_restart(1, false, [first, second]), "1 Etc/UTC 2");
    assert!(!Path::new("/var/lib/squall-test").exists());
}

#[test]
fn only_a_volume_in_memory_is_empty_after_a_restart() {
    for (kind, expected) in [(VolumeKind::Disk, "f"), (VolumeKind::Memory, "")] {
        let both = [": >f", "ls"].map(|it| in_volume(shell(it), kind.clone(), None));
        assert_eq!(across_restart(1, false, both), expected);
    }
}

#[test]
fn power_loss_can_undo_only_the_unsynced_rename_of_an_existing_file() {
    let dir = tempfile::tempdir().unwrap();
    write_tree(dir.path());
    let outcomes = |change: &str| {
        let both = [change, "grep -H . [ab]"]
            .map(|it| in_volume(shell(it), VolumeKind::Disk, Some(dir.path())));
        Vec::from_iter(BTreeSet::from_iter(
            (0..8).map(|seed| across_restart(seed, true, both.clone())),
        ))
    };
    assert_eq!(outcomes("mv a b"), ["a:a b:b", "b:a"]);
    assert_eq!(outcomes("mv a b; sync ."), ["b:a"]);
}

#[test]
fn links_in_a_mount_resolve_inside_the_node() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("v1"), "inside\n").unwrap();
    for (name, target) in [
        ("current", "/m/v1"),
        ("log", "/dev/stdout"),
        ("name", "/etc/hostname"),
    ] {
        symlink(target, dir.path().join(name)).unwrap();
    }
    let mut program =
        shell("cat /m/current /m/name >>/m/log; sh -c \"echo child >/proc/$$/fd/1\"; exit");
    program.mounts.push(("/m".to_string(), dir.path().into()));
    assert_eq!(run(1, &program).0.lines, ["inside", "n1", "child"]);
}

fn sharing(script: &str) -> Program {
    in_volume(
        shell(script),
        VolumeKind::Shared("uploads".to_string()),
        None,
    )
}

#[test]
fn shared_volume_outlives_its_writer_and_can_be_read_only() {
    let mut reader = sharing("cat photo; rm -f photo");
    reader.container.volumes[0].is_read_only = true;
    let lines = simulate(1, async |node| {
        node.start(sharing("echo pixels >photo")).finish().await;
        node.machine.end_process(node.host, true);
        Node::new(&node.machine, 2)
            .start(reader)
            .finish()
            .await
            .lines
    });
    assert_eq!(lines[0], "pixels");
    assert!(lines[1].ends_with("Read-only file system"), "{lines:?}");
}

#[test]
fn one_node_can_lock_a_file_on_a_shared_volume() {
    let program = sharing("flock f sh -c 'flock -n f true || echo busy'");
    assert_eq!(run(1, &program).0.lines, ["busy"]);
}

#[test]
fn shared_volume_rejects_what_other_nodes_would_not_observe() {
    let two_locks = try_simulate(1, async |node| {
        let _holder = node.start(sharing("flock f sleep 9"));
        let other = Node::new(&node.machine, 2);
        other.start(sharing("sleep 1; flock f true")).finish().await
    });
    let aborts = [
        (two_locks.map(|it| it.0).unwrap_err(), "locks"),
        (abort_of(sharing("mkfifo f")), "named pipes"),
    ];
    for (abort, feature) in aborts {
        let message = abort.message;
        assert!(
            message.contains(&format!("{feature} on the shared volume `uploads`")),
            "{message}"
        );
    }
}
