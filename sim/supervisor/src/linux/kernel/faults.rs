//! Faults on one process of the program.

use super::{signals::Signal, state::Kernel};
use crate::{linux::end::End, program::ProcessEvent};
use squall_machine::ProcessEntry;

impl Kernel {
    /// Returns the processes that have not been killed and belong to no command, oldest first.
    pub(crate) fn fault_targets(&self) -> Result<Vec<ProcessEntry>, End> {
        let live = self
            .processes
            .iter()
            .filter(|(pid, it)| it.command.is_none() && !self.killed.contains(pid));
        live.map(|(pid, process)| {
            let name = self.settings_of(*pid).unwrap_or_default().name;
            let arguments = process.tracee.memory.command_line();
            let mut arguments = arguments.map_err(End::failed("read a command line"))?;
            self.output.secrets.mask(&mut arguments);
            Ok(ProcessEntry::new(*pid, name.to_string(), &arguments))
        })
        .collect()
    }

    /// Sends a fault's signal to one process. Returns false if that process has ended.
    pub(crate) fn inject_signal(&mut self, pid: u32, number: i32) -> Result<bool, End> {
        if !self.processes.contains_key(&pid) || self.killed.contains(&pid) {
            return Ok(false);
        }
        if let Some(observer) = &mut self.output.observer {
            observer(pid, ProcessEvent::Signalled(number));
        }
        self.send_signal(
            pid,
            None,
            Signal::from_process(number, libc::SI_USER, self.init.operator()),
        )?;
        self.wakeups.task.wake();
        Ok(true)
    }
}
