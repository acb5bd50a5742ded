//! Describes system calls for error messages and for the call log.

use super::{sdk, table::parameters};
use crate::linux::tracee::Accesses;
use nix::errno::Errno;
use std::{
    borrow::Cow,
    fmt::{self, Write},
};
use syscalls::Sysno;

/// Returns the name of the system call `number`.
pub(crate) fn name(number: u64) -> Cow<'static, str> {
    let name = Sysno::new(number as usize).map(|call| call.name());
    name.or_else(|| Some(sdk::find(number)?.0))
        .map_or_else(|| format!("syscall_{number}").into(), Cow::from)
}

/// A completed system call. Its description is one line of the call log.
pub(crate) struct CompletedCall {
    pub(crate) thread: u32,
    pub(crate) number: u64,
    pub(crate) args: [u64; 6],
    /// The result, or `None` for a call that is repeated after a signal handler.
    pub(crate) result: Option<i64>,
    pub(crate) accesses: Accesses,
}

impl CompletedCall {
    /// Replaces the contents of `line` with the description, so that one buffer serves all calls.
    pub(crate) fn describe(&self, line: &mut String) -> fmt::Result {
        line.clear();
        write!(line, "thread {} {}(", self.thread, name(self.number))?;
        match parameters(self.number) {
            None => line.push_str("..."),
            Some(parameters) => {
                for (index, show) in parameters.iter().enumerate() {
                    line.push_str(if index == 0 { "" } else { ", " });
                    show(self.args[index], &self.accesses.excerpts, line)?;
                }
            }
        }
        line.push_str(") = ");
        match self.result {
            None => write!(line, "restarted"),
            Some(error @ -4095..0) => write!(line, "-1 {:?}", Errno::from_raw(-error as i32)),
            Some(address @ 0x1_0000_0000..) => write!(line, "{address:#x}"),
            Some(value) => write!(line, "{value}"),
        }?;
        if let Some(summary) = &self.accesses.summary {
            write!(line, " {summary}")?;
        }
        if self.accesses.checksum != 0 {
            write!(line, " data {:08x}", self.accesses.checksum)?;
        }
        Ok(())
    }
}
