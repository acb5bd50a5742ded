//! Client programs that have started in the setup phase, and wait for their clients.
//!
//! A program belongs to a simulated process, so its host keeps running. The client's task is then
//! sent to that process instead of booting a new one.
//!
//! The programs of clients that the plan lacks are killed at time 0. The final reads need a program
//! without cached data, so c1 has a second one that performs no operation until then. It is dropped
//! if it contacts a node or listens on a port while it starts.

use crate::clients::client_program::{ClientProgram, StartedProgram};
use squall_history::ClientId;
use squall_machine::{Machine, Process};
use std::{
    collections::BTreeMap,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard},
};
use tokio::sync::oneshot;

type Task = Pin<Box<dyn Future<Output = ()> + Send>>;

#[derive(Default)]
struct State {
    /// The processes that wait for a task, each with its incarnation.
    waiting: BTreeMap<ClientId, (u32, oneshot::Sender<Task>)>,
    /// The program for the task that is being polled for the first time.
    offered: Option<StartedProgram>,
    /// The program that the task which is just ending leaves to the next one.
    left: Option<StartedProgram>,
}

#[derive(Default)]
pub(crate) struct Standby(Mutex<State>);

impl Standby {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("this mutex is never poisoned")
    }

    /// Runs one task with each of `programs`, and then with each that a task leaves. The current
    /// process must be that of `client`.
    pub(crate) async fn serve(&self, client: ClientId, programs: Vec<StartedProgram>) {
        let process = Process::running().expect("a client runs in a simulated process");
        let mut programs = programs.into_iter();
        while let Some(program) = programs.next().or_else(|| self.lock().left.take()) {
            let (sender, task) = oneshot::channel();
            let entry = (process.incarnation, sender);
            self.lock().waiting.insert(client, entry);
            let Ok(task) = task.await else { return };
            self.lock().offered = Some(program);
            task.await;
        }
    }

    /// Keeps a program for the next task on this host. The current task must end without waiting.
    pub(crate) fn leave(&self, program: Option<StartedProgram>) {
        self.lock().left = program;
    }

    /// Gives a new client the program that its task was started with, if any.
    pub(crate) fn equip(&self, program: Option<&mut dyn ClientProgram>) {
        let offered = self.lock().offered.take();
        if let Some((started, program)) = offered.zip(program) {
            program.adopt(started);
        }
    }

    /// Runs `task` on the host of `client`, in the process that waits there or else in a new one.
    /// The task must create its client before it first waits.
    pub(crate) fn run(self: &Arc<Self>, machine: &Arc<Machine>, client: ClientId, mut task: Task) {
        let host = machine.client_host(client.0);
        let waiting = self.lock().waiting.remove(&client);
        if let Some((incarnation, sender)) = waiting
            && machine.incarnation(host) == Some(incarnation)
        {
            match sender.send(task) {
                Ok(()) => return,
                Err(returned) => task = returned,
            }
        }
        machine.end_process(host, false);
        let standby = self.clone();
        machine.boot(host, |_| async move {
            task.await;
            standby.serve(client, vec![]).await;
            Ok(())
        });
    }
}
