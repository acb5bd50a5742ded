//! The supervisor loads programs and chooses their addresses, also in a container.

use crate::{
    permissions::deny,
    programs::{executable, linked},
    simulation::{abort_of, assert_same_calls, run},
};
use squall_supervisor::{Exit, Program};
use std::{fs, os::unix::fs::PermissionsExt, path::PathBuf, thread};

const LOADER: &str = "/lib64/ld-linux-x86-64.so.2";

fn printer(executable: PathBuf) -> Program {
    let mut program = Program::new(executable);
    program.args = vec!["print".to_string(), "again".to_string()];
    program
}

/// Returns a copy of the test program in `dir`, with `change` applied.
fn changed(dir: &tempfile::TempDir, change: impl FnOnce(&mut Vec<u8>)) -> Program {
    let (mut bytes, path) = (
        fs::read(executable("addresses")).unwrap(),
        dir.path().join("addresses"),
    );
    change(&mut bytes);
    fs::write(&path, bytes).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    printer(path)
}

#[test]
fn addresses_and_times_are_the_same_in_a_container() {
    for (executable, headers) in [
        (
            linked("addresses", &["-fPIE", "-pie"]),
            "headers 0x555555554040",
        ),
        (linked("addresses", &["-static"]), "headers 0x400040"),
        (
            linked("addresses", &["-fPIE", "-static-pie"]),
            "headers 0x7ffff7",
        ),
    ] {
        // The path ends one word below the top of the stack.
        let path = format!(
            "/opt/service/bin/{}\0",
            executable.file_name().unwrap().display()
        );
        let name = format!("name {:#x}", 0x7fff_ffff_eff8 - path.len());
        let program = printer(executable);
        let (output, calls) = run(1, &program);
        assert_eq!(output.exit, Exit::Code(0), "{output:#?}");
        for expected in [headers, "low 0x40000000", "[heap]", "[stack]"] {
            let found = output.lines.iter().filter(|line| line.contains(expected));
            assert_eq!(found.count(), 2, "{expected} in {output:#?}");
        }
        assert!(output.lines.contains(&name), "{name} in {output:#?}");
        assert!(output.lines.contains(&"huge 0".to_string()), "{output:#?}");
        let contained = thread::spawn(move || {
            deny(libc::SYS_personality, libc::EPERM);
            deny(libc::SYS_clone3, libc::ENOSYS);
            run(1, &program)
        });
        let contained = contained.join().unwrap();
        assert_eq!(contained.0, output);
        assert_same_calls(&contained.1, &calls);
    }
}

#[test]
fn dynamic_loader_comes_from_a_mount() {
    let dir = tempfile::tempdir().unwrap();
    let expected = run(1, &changed(&dir, |_| {})).0;
    let mut program = changed(&dir, |bytes| {
        let start = bytes
            .windows(LOADER.len())
            .position(|it| it == LOADER.as_bytes());
        bytes[start.unwrap()..][..6].copy_from_slice(b"/other");
    });
    let abort = abort_of(program.clone());
    assert!(abort.message.contains("its dynamic loader"), "{abort}");
    program.mounts.extend([("/other".into(), "/lib64".into())]);
    assert_eq!(run(1, &program).0, expected);
}

#[test]
fn truncated_executable_is_rejected() {
    let dir = tempfile::tempdir().unwrap();
    for (len, reason) in [(100, "Exec format error"), (5_000, "not a valid program")] {
        let abort = abort_of(changed(&dir, |bytes| bytes.truncate(len)));
        assert!(abort.message.contains(reason), "{abort}");
    }
}
