//! The commands that run alongside a program. Each is identified by the id of its first process.

use super::output::Output;
use crate::{
    linux::fs::Outside,
    program::{CommandRequest, Exit, TestSelection, UnavailableCalls},
    traffic::Traffic,
};
use std::{
    collections::BTreeMap,
    mem::swap,
    task::{Context, Poll},
};
use tokio::sync::{mpsc::UnboundedReceiver, oneshot};

/// The state that a command does not share with the program.
pub(super) struct Command {
    pub(super) outside: Outside,
    pub(super) output: Output,
    /// The way in which the first process ended.
    pub(super) exit: Option<Exit>,
    pub(super) traffic: Option<Traffic>,
    pub(super) unavailable: UnavailableCalls,
    pub(super) caller: oneshot::Sender<Exit>,
}

#[derive(Default)]
pub(crate) struct Commands {
    pub(crate) requests: Option<UnboundedReceiver<CommandRequest>>,
    /// True if the program ends with its first process.
    pub(crate) is_program_a_command: bool,
    /// The value of `RunOptions::is_test`.
    pub(crate) is_program_a_test: bool,
    /// The value of `Container::follows_main_traffic`.
    pub(crate) follows_main_traffic: bool,
    /// The value of `RunOptions::finds_deadlocks`.
    pub(crate) finds_deadlocks: bool,
    /// The value of `RunOptions::test_selection`, until it has completed.
    pub(crate) test_selection: Option<TestSelection>,
    /// The unavailable calls of the program itself.
    pub(crate) unavailable: UnavailableCalls,
    pub(super) running: BTreeMap<u32, Command>,
    /// The command that has exchanged its files and its output for those of the program.
    current: Option<u32>,
}

impl Commands {
    /// Makes `outside` and `output` those of `command`, or those of the program for `None`.
    pub(super) fn switch(
        &mut self,
        command: Option<u32>,
        outside: &mut Outside,
        output: &mut Output,
    ) {
        if self.current == command {
            return;
        }
        for id in self.current.iter().chain(&command) {
            let own = self
                .running
                .get_mut(id)
                .expect("a command outlives its processes");
            swap(&mut own.outside, outside);
            swap(&mut own.output, output);
        }
        self.current = command;
    }

    /// Returns the program's own output, given that of the current process.
    pub(super) fn program_output<'o>(&'o mut self, current: &'o mut Output) -> &'o mut Output {
        let command = self.current.and_then(|id| self.running.get_mut(&id));
        command.map_or(current, |it| &mut it.output)
    }

    /// Returns the record of the current command's traffic, if it has one.
    pub(crate) fn traffic(&self) -> Option<Traffic> {
        self.running.get(&self.current?)?.traffic.clone()
    }

    /// Returns the unavailable calls of the current command, or else those of the program.
    pub(crate) fn current_unavailable(&self) -> &UnavailableCalls {
        let command = self.current.and_then(|id| self.running.get(&id));
        command.map_or(&self.unavailable, |it| &it.unavailable)
    }

    pub(super) fn next_request(&mut self, cx: &mut Context<'_>) -> Option<CommandRequest> {
        match self.requests.as_mut()?.poll_recv(cx) {
            Poll::Ready(request) => request,
            Poll::Pending => None,
        }
    }
}
