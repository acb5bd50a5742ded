//! `execve`.
//!
//! The real process never executes anything. The supervisor starts a new one, exactly as it starts
//! a program, and gives it the identity and descriptors of the old one. No path or descriptor of the
//! host passes through the program, and a failure leaves the caller intact.

use super::{
    descriptors::close_descriptor,
    files::read_data,
    open::open_existing,
    paths::{Last, named_path, read_path, resolve, status_of},
    robust,
};
use crate::{
    linux::{
        abi::{AtFlags, Dir, Ptr, Text},
        end::End,
        fs::{EXECUTE, Location},
        kernel::{Kernel, Reply, Thread, ThreadName, TimerId, Wait},
        objects::{DataFile, Object, Status},
        tracee::{Launch, is_native_executable},
    },
    program::ProcessEvent,
    script::Entry,
};
use nix::{
    errno::Errno,
    sys::memfd::{MFdFlags, memfd_create},
};
use std::{ffi::CString, fs::File, io::Write, os::unix::fs::FileExt, sync::Arc};

/// The longest argument or environment variable in bytes.
const STRING_MAX: usize = 128 << 10;

/// The most bytes that the arguments and environment may take, with their pointers. Linux allows a
/// quarter of the stack, of which `#!` lines may need a little.
const STRINGS_MAX: usize = (2 << 20) - 8192;

fn copy_to_host(k: &Kernel, source: &DataFile) -> Reply<File> {
    let len = source.status()?.len as usize;
    let bytes = read_data(k, source, 0, len)?;
    if bytes.len() < len {
        return Err(Errno::EIO.into());
    }
    let mut file = File::from(
        memfd_create("squall-executable", MFdFlags::MFD_CLOEXEC)
            .map_err(End::failed("copy an executable"))?,
    );
    file.write_all(&bytes)
        .map_err(End::failed("copy an executable"))?;
    Ok(file)
}

/// Opens the executable at `location`, which is run as `command`. Also returns its metadata.
fn open_executable(k: &mut Kernel, location: &Location, command: &str) -> Reply<(Entry, Status)> {
    let status = status_of(k, location)?;
    status.permit(&k.credentials(), EXECUTE)?;
    let is_regular = status.kind() == libc::S_IFREG;
    let file = match open_existing(k, location, status, libc::O_PATH)? {
        Object::ReadOnlyFile(open) => open.file,
        Object::DataFile(file) if is_regular => copy_to_host(k, &file)?,
        _ => return Err(Errno::EACCES.into()),
    };
    let opened_as = named_path(k, location)?;
    k.fs.log_code(&k.process, &opened_as, command);
    Ok((Entry::new(file, &location.path(), command), status))
}

fn c_string(bytes: impl Into<Vec<u8>>) -> CString {
    CString::new(bytes).expect("the string ended at its first zero byte")
}

/// Reads a null-terminated array of strings, and subtracts their size from `space`.
fn read_strings(k: &Kernel, list: Ptr<Text>, space: &mut usize) -> Result<Vec<CString>, Errno> {
    let mut strings = Vec::new();
    while !list.is_null()
        && let pointer @ 1.. = k.memory().get::<u64>(list.element(strings.len()).cast())?
    {
        let text = match k.memory().read_text(Ptr::new(pointer), STRING_MAX) {
            Err(Errno::ENAMETOOLONG) => return Err(Errno::E2BIG),
            text => text?,
        };
        *space = space.checked_sub(text.len() + 9).ok_or(Errno::E2BIG)?;
        strings.push(c_string(text));
    }
    Ok(strings)
}

/// Follows `#!` lines from a file that the caller named `name`, and adds them to `args`.
fn find_interpreter(
    k: &mut Kernel,
    (first, mut status): (Entry, Status),
    name: String,
    args: &mut Vec<CString>,
) -> Reply<(Entry, Status)> {
    let found = first.follow(name, |interpreter| -> Reply<Entry> {
        let given = k.fs.outside.layout.interpreter(interpreter);
        let location = resolve(k, libc::AT_FDCWD, &given, Last::Followed)?;
        let opened = open_executable(k, &location, &given)?;
        status = opened.1;
        Ok(opened.0)
    });
    let (entry, mut header) = (found?.ok_or(Errno::ELOOP)?, [0; 20]);
    (entry.file.read_at(&mut header, 0)).map_err(End::failed("read an executable"))?;
    if !is_native_executable(&header) {
        return Err(Errno::ENOEXEC.into());
    }
    if entry.is_interpreter() {
        args.splice(..1, entry.args.iter().cloned().map(c_string));
    }
    Ok((entry, status))
}

pub(super) fn execveat(
    k: &mut Kernel,
    dir: Dir,
    path: Text,
    args: Ptr<Text>,
    env: Ptr,
    flags: AtFlags,
) -> Reply {
    let (dir, path, flags) = (dir.0, read_path(k, path)?, flags.0);
    if flags & !(libc::AT_EMPTY_PATH | libc::AT_SYMLINK_NOFOLLOW) != 0 {
        return Err(Errno::EINVAL.into());
    }
    let location = if path.is_empty() && flags & libc::AT_EMPTY_PATH != 0 {
        Location::Descriptor(dir)
    } else {
        resolve(k, dir, &path, Last::Followed)?
    };
    let image = open_executable(k, &location, &path)?;
    let mut space = STRINGS_MAX;
    let mut args = read_strings(k, args, &mut space)?;
    let env = read_strings(k, env.cast(), &mut space)?;
    if args.is_empty() {
        args.push(CString::default());
    }
    let (name, given_path) = match path.chars().next() {
        Some(first) if dir == libc::AT_FDCWD || first == '/' => (path.clone(), path),
        Some(_) => (location.path(), format!("/dev/fd/{dir}/{path}")),
        None => (location.path(), format!("/dev/fd/{dir}")),
    };
    let thread_name = ThreadName::of_program(&name);
    let image = find_interpreter(k, image, name, &mut args)?;
    if !k.call().has_waited {
        return Err(Wait::delay(k.clock.after(k.timing.exec_delay())).into());
    }
    replace_program(k, image, &given_path, args, env)?;
    k.thread().settings.name = thread_name;
    Ok(0)
}

/// Replaces the current process's threads and memory with a new program, which was executed by
/// `given_path`.
fn replace_program(
    k: &mut Kernel,
    (image, status): (Entry, Status),
    given_path: &str,
    args: Vec<CString>,
    mut env: Vec<CString>,
) -> Reply {
    if k.commands.is_program_a_test {
        k.fs.outside.hook_python(&image.path, &mut env);
    }
    k.fs.outside.sdk_paths.add(&env);
    let [user, group] = status.ids_for_execution();
    let credentials = k.credentials().after_exec(user, group);
    let launch = Launch {
        name: &image.path,
        executable: &image.file,
        args,
        env,
        ignored_signals: k.own_process().signals.ignored(),
        credentials: credentials.clone(),
        random: k.random_bytes(16).as_chunks().0[0],
        open_loader: &|name| {
            k.fs.log_code(&k.process, name, name);
            k.fs.open_loader(&credentials, name)
        },
        will_run: true,
    };
    let (tracee, mut traced) = launch.try_start(given_path)??;
    if let (pid, Some(observer)) = (k.pid(), &mut k.output.observer) {
        let (path, file) = (&*image.path, &image.file);
        observer(pid, ProcessEvent::Executed { path, file });
    }
    traced.set_signal_mask(k.thread().traced.signal_mask()?)?;
    k.set_credentials(credentials);
    let mut main = Thread::new(k.pid(), k.pid(), traced, k.thread().settings.clone());
    for index in 0..k.threads.len() {
        if k.threads[index].pid == k.pid() {
            k.hand_over_signals(index, u64::MAX);
        }
    }
    main.pending_signals = std::mem::take(&mut k.thread().pending_signals);
    robust::release_all(k)?;
    k.end_threads();
    k.current = k.threads.len();
    k.threads.push(main);
    let process = k.own_process();
    (process.tracee, process.executable) = (Arc::new(tracee), image.path);
    process.has_executed = true;
    process.has_tested_streams = false;
    (process.sites, process.edge_names) = Default::default();
    process.signals.reset_handlers();
    process
        .timers
        .retain(|timer| matches!(timer.id, TimerId::Interval(_)));
    for fd in k.fds().all() {
        if *k.fds().closes_on_exec(fd)? {
            close_descriptor(k, fd)?;
        }
    }
    Ok(0)
}
