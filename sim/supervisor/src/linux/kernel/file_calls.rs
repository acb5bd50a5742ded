//! Captures the callers of the calls on files that a report shows. This has no effect on the run.

use super::state::Kernel;
use crate::linux::{objects::DataFile, tracee::resolve};
use nix::errno::Errno;
use squall_history::{
    FileCallRecord,
    calls::{FileCall, NodeCall},
};
use squall_machine::FileCallLog;

/// The errors that disk faults cause.
const DISK_ERRORS: [Errno; 4] = [Errno::EIO, Errno::ENOSPC, Errno::EROFS, Errno::EDQUOT];

impl Kernel {
    fn describe_file_call(&self, call: Option<FileCall>, path: &str) -> Option<FileCallRecord> {
        Some(FileCallRecord {
            node: self.process.node_id()?,
            at: self.process.run_time(),
            call,
            path: path.to_string(),
            range: None,
            transferred: None,
            error: None,
        })
    }

    fn offer_file_call(&self, log: &FileCallLog, record: FileCallRecord) {
        log.offer(record, || {
            let sample = self.sample_thread(self.current, "");
            Box::new(|| resolve(vec![sample]))
        });
    }

    /// Notes that the current system call is about to make `call`.
    pub(super) fn note_file_call(&mut self, log: &FileCallLog, call: &NodeCall) {
        if let NodeCall::File(call, paths) = call
            && let Some(record) = self.describe_file_call(Some(*call), &paths[0])
        {
            self.offer_file_call(log, record.clone());
            self.call().on_file = Some(Box::new(record));
        }
    }

    /// Notes that the current system call writes `len` bytes, after it has announced that.
    pub(crate) fn note_write(&mut self, offset: u64, len: usize) {
        if let Some(record) = &mut self.call().on_file {
            record.range = Some((offset, len as u64));
        }
    }

    /// Notes that the current system call reads up to `len` bytes of `file`.
    pub(crate) fn note_read(&mut self, file: &DataFile, offset: u64, len: usize) {
        if FileCallLog::current().is_some()
            && let Some(NodeCall::File(_, paths)) = file.file.call(FileCall::Write)
            && let Ok(status) = file.status()
            && let Some(mut record) = self.describe_file_call(None, &paths[0])
        {
            record.range = Some((offset, status.len.saturating_sub(offset).min(len as u64)));
            self.call().on_file = Some(Box::new(record));
        }
    }

    /// Logs the current system call if it has failed on a file, or has transferred too little.
    pub(crate) fn conclude_file_call(&mut self, result: i64) {
        let call = self.thread().call.as_mut();
        let Some(mut record) = call.and_then(|it| it.on_file.take()) else {
            return;
        };
        let error = DISK_ERRORS.iter().find(|it| result == -(**it as i64));
        record.error = error.map(|it| format!("{it:?}"));
        let is_short = |done: &u64| *done > 0 && record.range.is_some_and(|(_, len)| *done < len);
        record.transferred = u64::try_from(result).ok().filter(is_short);
        if let Some(log) = FileCallLog::current().filter(|_| record.has_failed()) {
            self.offer_file_call(&log, *record);
        }
    }
}
