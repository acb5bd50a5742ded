//! Runs each case natively and supervised, and compares the results and error codes.

use crate::{
    programs::program,
    simulation::{Output, run, run_twice},
};
use squall_supervisor::{Exit, Program};
use std::{os::unix::process::ExitStatusExt, process::Command};

fn run_natively(program: &Program) -> Output {
    let dir = tempfile::tempdir().unwrap();
    let mut command = Command::new(&program.executable);
    let output = command
        .args(&program.args)
        .env_clear()
        .current_dir(&dir)
        .output()
        .unwrap();
    Output {
        lines: String::from_utf8_lossy(&output.stdout)
            .lines()
            .map(String::from)
            .collect(),
        exit: match output.status.signal() {
            Some(signal) => Exit::Signal(signal),
            None => Exit::Code(output.status.code().unwrap()),
        },
    }
}

fn assert_conforms(program: &Program, exit: Exit) {
    let native = run_natively(program);
    assert!(
        !native.lines.is_empty() && native.exit == exit,
        "{native:#?}"
    );
    for supervised in [run_twice(1, program), run(2, program).0, run(3, program).0] {
        let differences: String = (native.lines.iter().zip(&supervised.lines))
            .filter(|(native, supervised)| native != supervised)
            .map(|(native, supervised)| format!("    native: {native}\nsupervised: {supervised}\n"))
            .collect();
        assert!(differences.is_empty(), "\n{differences}");
        assert_eq!(native, supervised);
    }
}

/// Defines a test for each case of a program. A case exits with code 0 unless its end is given.
macro_rules! cases {
    ($program:literal: $($case:ident $(=> $exit:expr)?,)*) => {$(
        #[test]
        fn $case() {
            let exit = [$($exit,)? Exit::Code(0)][0];
            assert_conforms(&program($program, stringify!($case)), exit);
        }
    )*};
}

cases! { "addresses":
    placing_mappings,
    stack_limit => Exit::Signal(libc::SIGSEGV),
}

cases! { "files":
    reading_and_writing,
    opening,
    resizing,
    metadata,
    holes_times_and_identities,
    directories,
    links_and_renames,
    locks,
    descriptors,
    shared_mappings,
    private_mappings,
    access_beyond_mapped_file => Exit::Signal(libc::SIGBUS),
}

cases! { "aio":
    aio_contexts,
    aio_transfers,
    aio_polls,
    transfers_with_flags,
}

cases! { "runtimes":
    auxiliary_vector,
    executed_paths,
    own_memory,
    copying_ranges,
    sending_to_a_file,
}

/// Checks the end of each line of a case whose native results depend on the host. `expected` is
/// from a recent Linux on ext4.
fn assert_results(name: &str, case: &str, expected: &[&str]) {
    let output = run_twice(1, &program(name, case));
    assert_eq!(
        (output.exit, output.lines.len()),
        (Exit::Code(0), expected.len()),
        "{output:#?}"
    );
    for (line, end) in output.lines.iter().zip(expected) {
        assert!(line.ends_with(end), "`{line}` does not end with `{end}`");
    }
}

#[test]
fn direct_aio() {
    let expected = [
        "fails: Resource temporarily unavailable",
        "= 4096",
        "fails: Invalid argument",
        "= 4096",
        "new",
        "fails: Operation not supported",
    ];
    assert_results("aio", "direct", &expected);
}

#[test]
fn auxiliary_vector_by_prctl() {
    let expected = ["= 1", "= 1", "= Invalid argument"];
    assert_results("runtimes", "auxiliary_vector_by_prctl", &expected);
}

#[test]
fn first_program_sees_its_simulated_path() {
    assert_results("runtimes", "show_path", &["/opt/service/bin/runtimes"]);
}

#[test]
fn memory_of_a_child() {
    let expected = ["= 3", "old", "= 3", "new", "= No such process"];
    assert_results("runtimes", "memory_of_a_child", &expected);
}

#[test]
fn sharing_blocks() {
    let expected = [
        "Operation not supported",
        "Operation not supported",
        "Operation not supported",
        "Bad file descriptor",
        "Bad file descriptor",
        "Is a directory",
        "Invalid cross-device link",
    ];
    assert_results("runtimes", "sharing_blocks", &expected);
}

cases! { "streams":
    pipes,
    eventfds,
    socket_pairs,
    tcp_transfer,
    sending_files,
    tcp_states,
    tcp_nonblocking_connect,
    tcp_refusal,
    tcp_half_close,
    tcp_reset,
    tcp_options,
    epoll_modes,
    epoll_errors_and_nesting,
    epoll_edges_of_sockets,
    poll_and_select,
}

cases! { "tcp":
    data_precedes_reset,
    time_wait,
    connection_in_progress,
    option_values,
    small_buffers_and_lingering,
    waiting_for_data,
    datagram_headers,
    socket_tables,
}

cases! { "threads":
    futexes,
    mutexes_and_conditions,
    thread_exits => Exit::Code(7),
    signal_masks => Exit::Signal(libc::SIGUSR2),
    nested_signals,
    interrupted_calls,
    waiting_for_signals,
    broken_pipe => Exit::Signal(libc::SIGPIPE),
    aborting => Exit::Signal(libc::SIGABRT),
    fault_handlers => Exit::Signal(libc::SIGSEGV),
    rdtsc_with_blocked_signals,
    clocks,
    identity,
}

cases! { "host":
    scheduling,
    process_files,
    hop_limit_of_one_datagram,
    clock_details,
    access_times,
}

#[test]
fn entries_of_a_read_only_directory_cannot_change() {
    let lines = run(1, &program("host", "read_only_directory")).0.lines;
    let denied = lines.iter().filter(|it| it.ends_with("Permission denied"));
    assert_eq!(denied.count(), 5, "{lines:?}");
}

cases! { "processes":
    forking,
    waiting,
    groups_and_orphans,
    executing => Exit::Code(5),
    spawning,
    missing_loader,
    fatal_signal_during_vfork,
    older_calls,
    shared_memory,
    locks_between_processes,
    shared_listener,
    spinning_on_shared_memory,
    segments,
    signal_driven_io,
    queued_signals,
    signal_descriptors,
    timers => Exit::Signal(libc::SIGALRM),
}

cases! { "special_files":
    symbolic_links,
    named_pipes,
    own_descriptors,
    notifications,
    directory_times,
}

cases! { "sockets":
    udp_datagrams,
    udp_connections,
    udp_batches,
    address_reuse,
    unix_names,
    unix_messages,
    passing_files,
    timer_descriptors,
}

/// This case is not run natively, because it would listen on every address of the computer.
#[test]
fn specific_listener_takes_precedence_over_a_wildcard_on_the_same_port() {
    let output = run_twice(1, &program("sockets", "port_shared_with_wildcard"));
    assert_eq!(output.exit, Exit::Code(0), "{output:?}");
    let results = output
        .lines
        .iter()
        .filter_map(|line| line.rsplit_once(" = "));
    let results: Vec<&str> = results.map(|(_, result)| result).collect();
    assert_eq!(results, ["0", "Address already in use", "0", "0", "0"]);
}

#[test]
fn ipv6() {
    let program = program("sockets", "ipv6");
    // Many containers have no IPv6, so the output of a native run is stored.
    let stored = Output {
        lines: include_str!("ipv6.txt").lines().map(String::from).collect(),
        exit: Exit::Code(0),
    };
    assert_eq!(run_twice(1, &program), stored);
    if std::net::UdpSocket::bind("[::1]:0").is_ok() {
        assert_conforms(&program, Exit::Code(0));
    }
}
