//! Describes system calls for error messages and for the call log.

use nix::errno::Errno;
use syscalls::Sysno;

/// Returns the name of the system call `number`.
pub(crate) fn name(number: u64) -> String {
    Sysno::new(number as usize).map_or_else(
        || format!("syscall_{number}"),
        |call| call.name().to_string(),
    )
}

/// Returns one line of the call log. `result` is `None` for a call that is repeated after a signal
/// handler, and `data` is the checksum of the memory that the call read or wrote.
pub(crate) fn describe(
    thread: u32,
    number: u64,
    args: [u64; 6],
    result: Option<i64>,
    data: u32,
) -> String {
    let result = match result {
        None => "restarted".to_string(),
        Some(error @ -4095..0) => format!("{:?}", Errno::from_raw(-error as i32)),
        Some(address @ 0x1_0000_0000..) => format!("{address:#x}"),
        Some(value) => value.to_string(),
    };
    let data = match data {
        0 => String::new(),
        checksum => format!(" data {checksum:08x}"),
    };
    let [a, b, c, ..] = args;
    format!(
        "thread {thread} {}({a:#x}, {b:#x}, {c:#x}) = {result}{data}",
        name(number)
    )
}
