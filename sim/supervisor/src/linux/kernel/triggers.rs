//! Reports the calls at which faults can fire.
//!
//! A handler announces a call just before it takes effect. If a fault fires there, the handler
//! stops, and runs again before any other thread once the fault has been applied.

use super::{
    reply::{Reply, Stop},
    state::Kernel,
    thread::{OnSignal, Wait},
};
use crate::linux::{
    fs::Location,
    objects::{Address, DataFile, Object},
};
use crate::program::OutputStream;
use squall_history::calls::{FileCall, NodeCall, Side};
use squall_machine::FileCallLog;

impl Kernel {
    /// Reports the start of the call that `describe` returns, unless an earlier attempt has. This
    /// ends the previous step of a system call that has several, such as a write with `O_SYNC`.
    pub(crate) fn announce(
        &mut self,
        describe: impl FnOnce(&mut Kernel) -> Option<NodeCall>,
    ) -> Reply<()> {
        let counts = (self.process.reports_calls()
            && !self.commands.is_program_a_command
            && self.own_process().command.is_none())
            || self.process.may_run_own_server();
        let log = FileCallLog::current();
        let Some(call) = (counts || log.is_some()).then(|| describe(self)).flatten() else {
            return Ok(());
        };
        if let Some(log) = log {
            self.note_file_call(&log, &call);
        }
        if !counts {
            return Ok(());
        }
        if let Some(previous) = self.call().announced.take_if(|it| *it != call) {
            self.process.report_call(Side::After, &previous);
        }
        if self.call().announced.is_none() && !self.process.is_held() {
            if let Some(delay) = self.process.delay_before(&call) {
                return Err(Wait::delay(self.clock.after(delay.as_nanos() as u64)).into());
            }
            self.process.report_call(Side::Before, &call);
            self.call().announced = Some(call);
        }
        self.call().awaits_fault = self.process.is_held();
        if self.call().awaits_fault {
            Err(Wait::io(None, OnSignal::Defer).into())
        } else {
            Ok(())
        }
    }

    /// Announces a change to an open file, if it has a name on the disk.
    pub(crate) fn announce_file(&mut self, call: FileCall, file: &DataFile) -> Reply<()> {
        self.announce(|_| file.file.call(call))
    }

    /// Announces a change to directory entries, if they are on the disk.
    pub(crate) fn announce_entries(&mut self, call: FileCall, entries: &[&Location]) -> Reply<()> {
        self.announce(|k| {
            let paths = entries.iter().map(|it| k.fs.fault_target(&it.path()));
            let paths = paths.collect::<Option<Vec<_>>>()?;
            Some(NodeCall::file(
                call,
                &Vec::from_iter(paths.iter().map(String::as_str)),
            ))
        })
    }

    /// Announces a write of `len` bytes to `fd`, if that sends something to another host now.
    pub(crate) fn announce_send(&mut self, fd: i32, to: Option<&Address>, len: usize) -> Reply<()> {
        self.announce(|k| {
            let Object::Socket(socket) = &mut k.file(fd).ok()?.object else {
                return None;
            };
            let to = to.filter(|_| !socket.is_stream()).cloned();
            let Address::Ip(to) = to.or_else(|| socket.transport.peer_address().ok())? else {
                return None;
            };
            let sends = socket
                .transport
                .stream()
                .is_none_or(|it| len > 0 && it.can_send());
            k.process.send_call(to.ip()).filter(|_| sends)
        })
    }

    /// Announces a write of `bytes` to `fd`, if that ends a line of a test's standard output.
    pub(crate) fn announce_print(&mut self, fd: i32, bytes: &[u8]) -> Reply<()> {
        self.announce(|k| {
            let prints = k.commands.is_program_a_test
                && matches!(
                    k.file(fd).ok()?.object,
                    Object::Output(OutputStream::Stdout)
                )
                && bytes.contains(&b'\n');
            prints.then_some(NodeCall::Print)
        })
    }

    /// Reports the end of the current system call, if `reply` ends it.
    pub(crate) fn conclude(&mut self, reply: &Reply) {
        if !matches!(reply, Ok(_) | Err(Stop::Failed(_) | Stop::Unavailable(..))) {
            return;
        }
        self.process.count_system_call();
        if let Some(call) = self
            .thread()
            .call
            .as_mut()
            .and_then(|it| it.announced.take())
            && (reply.is_ok() || matches!(call, NodeCall::File(..)))
        {
            self.process.report_call(Side::After, &call);
        }
    }

    /// Returns whether the current thread was held before a call, and can now make it.
    pub(crate) fn resumes_held_call(&mut self) -> bool {
        let thread = self
            .threads
            .get_mut(self.current)
            .filter(|it| it.is_runnable());
        let call = thread.and_then(|it| it.call.as_mut());
        call.is_some_and(|call| std::mem::take(&mut call.awaits_fault))
    }
}
