//! Users, capabilities and the process with the id 1.
//!
//! `users.txt` has the output of each case on Linux, so that the tests need no privileges. A runner
//! that has them also compares the file with its own kernel.

use crate::{
    programs::{executable, linked, program},
    simulation::{Output, run, run_twice, simulate},
};
use sha2::{Digest, Sha256};
use squall_effect::Signal;
use squall_image::{HostAccess, Image, Store};
use squall_supervisor::{Exit, Program};
use std::{fs, path::Path, process::Command, sync::Arc};

fn output(text: &str, exit: Exit) -> Output {
    let lines = text.lines().map(String::from).collect();
    Output { lines, exit }
}

/// Returns the recorded output of `case`, which `native` must also print if it is able to start.
fn on_linux(case: &str, native: &mut Command) -> Output {
    let mut sections = include_str!("users.txt").split("# ");
    let text = sections.find_map(|it| it.strip_prefix(case)).unwrap();
    let printed = native.arg(case).output().ok();
    if let Some(printed) = printed.filter(|it| it.status.success()) {
        assert_eq!(String::from_utf8_lossy(&printed.stdout), text.trim_start());
    }
    output(text.trim_start(), Exit::Code(0))
}

fn as_root(case: &str) -> Program {
    let mut program = program("users", case);
    let user = &mut program.container.user;
    (user.id, user.group) = (0, 0);
    program
}

fn assert_conforms(case: &str) {
    let expected = on_linux(case, Command::new(executable("users")).arg("like_docker"));
    assert_eq!(run(1, &as_root(case)).0, expected);
}

/// Returns an image that has only the test program.
fn image_in(dir: &Path) -> Arc<Image> {
    let tar = |args: &[&str]| {
        let mut tar = Command::new("tar");
        let status = tar.arg("cf").args(args).current_dir(dir).status();
        assert!(status.unwrap().success());
    };
    fs::copy(linked("users", &["-static"]), dir.join("users")).unwrap();
    tar(&["layer", "users"]);
    let digest = hex::encode(Sha256::digest(fs::read(dir.join("layer")).unwrap()));
    let layers = format!(r#"{{"type":"layers","diff_ids":["sha256:{digest}"]}}"#);
    let config = format!(r#"{{"os":"linux","architecture":"amd64","rootfs":{layers}}}"#);
    let manifest = r#"[{"Config":"config.json","Layers":["layer"]}]"#;
    fs::write(dir.join("config.json"), config).unwrap();
    fs::write(dir.join("manifest.json"), manifest).unwrap();
    tar(&["image.tar", "layer", "config.json", "manifest.json"]);
    let store = Store::within(&dir.join("cache")).unwrap();
    let unpacked = store.fetch("./image.tar", dir).unwrap();
    Arc::new(Image::at(&unpacked, HostAccess::default()).unwrap())
}

fn stop(program: Program) -> Output {
    simulate(1, async |node| {
        let running = node.start_until_ready(program).await;
        node.machine.signal(node.host, Signal::Terminate);
        running.finish().await
    })
}

#[test]
fn random_changes_of_ids_and_capabilities_match_linux() {
    assert_conforms("random_changes");
}

#[test]
fn a_new_program_gets_the_credentials_that_linux_gives_it() {
    assert_conforms("executing");
}

#[test]
fn each_thread_has_its_own_user() {
    assert_conforms("threads_and_groups");
}

#[test]
fn signals_sockets_and_shared_memory_distinguish_users() {
    assert_conforms("between_users");
}

#[test]
fn the_program_of_an_image_is_process_1() {
    let dir = tempfile::tempdir().unwrap();
    let image = image_in(dir.path());
    let case = |name| {
        let mut program = as_root(name);
        program.executable = "/users".into();
        program.container.image = Some(image.clone());
        program
    };
    let mut native = Command::new("unshare");
    native.args(["--pid", "--fork"]).arg(executable("users"));
    let expected = on_linux("first_process", &mut native);
    assert_eq!(run_twice(1, &case("first_process")), expected);
    assert_eq!(stop(case("wrapper")), output("not stopped", Exit::Code(0)));
    let aborted = run(1, &case("aborting")).0;
    assert_eq!(aborted.exit, Exit::Signal(libc::SIGABRT));
}

#[test]
fn an_init_forwards_signals_and_exits_with_the_program() {
    let case = |name| {
        let mut program = as_root(name);
        let container = &mut program.container;
        (container.has_init, container.host_name) = (true, Some("db".into()));
        program
    };
    let forwarded = output("handled 10\nlogged", Exit::Code(0));
    assert_eq!(run_twice(1, &case("below_init")), forwarded);
    let terminated = output("", Exit::Signal(libc::SIGTERM));
    assert_eq!(stop(case("wrapper")), terminated);
}

#[test]
fn the_name_server_has_the_address_that_containers_expect() {
    let resolved = run(1, &as_root("resolving")).0;
    assert_eq!(resolved, output("10.0.0.1", Exit::Code(0)));
}
