//! The processes of clients, which may be killed and started again.

use crate::{
    clients::{command_clients::CommandClients, driver::Driver, progress::Order},
    context::RunContext,
    pack::BoxFuture,
};
use squall_effect::{Party, PowerLoss};
use squall_history::{
    ClientId, EffectChange,
    EffectResult::{Applied, NoTarget},
    FaultRef, NodeId,
};
use squall_machine::SimEnv;
use std::{
    collections::BTreeSet,
    sync::{Arc, OnceLock},
};

/// The clients of a run. Each has its own host, except for those that run commands.
pub(crate) struct Clients {
    context: Arc<RunContext>,
    driver: OnceLock<Driver<SimEnv>>,
    pub(crate) commands: Option<CommandClients>,
}

impl Clients {
    pub(crate) fn new(context: Arc<RunContext>, commands: Option<CommandClients>) -> Clients {
        Clients {
            context,
            driver: OnceLock::new(),
            commands,
        }
    }

    /// Starts the clients of `driver`, and keeps the driver for later kills and restarts.
    pub(crate) fn begin(&self, driver: Driver<SimEnv>) {
        driver.start(self.context.plan.planned_workloads(), |ordinal, task| {
            self.boot(ClientId(ordinal), task)
        });
        self.driver.get_or_init(|| driver);
    }

    /// Returns the driver of the clients, which must have begun.
    pub(crate) fn driver(&self) -> &Driver<SimEnv> {
        self.driver
            .get()
            .expect("the clients begin before any fault")
    }

    fn commands_of(&self, client: ClientId) -> Option<&CommandClients> {
        self.commands
            .as_ref()
            .filter(|_| self.context.plan.command_clients().contains(&client.0))
    }

    fn boot(&self, client: ClientId, task: BoxFuture<'static, ()>) {
        let context = &self.context;
        context.standby.run(&context.machine, client, task);
    }

    /// Kills a client. Returns false if it was not running.
    pub(crate) fn end(&self, client: ClientId, power_loss: bool) -> bool {
        if let Some(commands) = self.commands_of(client) {
            return commands.set_down(client, true);
        }
        let machine = &self.context.machine;
        let ran = machine.end(
            machine.client_host(client.0),
            power_loss.then_some(PowerLoss::Chance),
        );
        if let (true, Some(driver)) = (ran, self.driver.get()) {
            driver.on_client_killed(client);
        }
        ran
    }

    /// Makes running clients send operations through the nodes among `targets`, and records that.
    pub(crate) fn send(&self, fault: &FaultRef, is_write: bool, count: u32, targets: &[Party]) {
        let machine = &self.context.machine;
        let mut clients = self.context.plan.senders(is_write);
        clients.retain(|it| machine.is_running(machine.client_host(*it)));
        let orders = (0..count).flat_map(|_| targets).filter_map(|it| match *it {
            Party::Node(node) => Some(Order { is_write, node }),
            Party::Client(_) => None,
        });
        let clients = clients.into_iter().map(ClientId).collect();
        let nodes = (self.driver.get()).map_or(vec![], |it| it.order(clients, orders.collect()));
        let names = BTreeSet::from_iter(&nodes)
            .into_iter()
            .map(NodeId::to_string);
        let (names, noun) = (
            Vec::from_iter(names).join(", "),
            ["read", "write"][usize::from(is_write)],
        );
        let (text, result) = match nodes.len() {
            0 if targets.is_empty() => ("its target had no node".to_string(), NoTarget),
            0 => (format!("no running client could {noun}"), NoTarget),
            1 => (format!("send a {noun} through {names}"), Applied),
            count => (format!("send {count} {noun}s through {names}"), Applied),
        };
        (self.context).record_effect(fault, vec![], EffectChange::Said { text }, result);
    }

    /// Kills all clients permanently.
    pub(crate) fn kill_all(&self) {
        self.commands.iter().for_each(CommandClients::leave);
        let Some(driver) = self.driver.get().filter(|driver| !driver.has_ended()) else {
            return;
        };
        (1..=self.context.plan.clients()).for_each(|id| _ = self.end(ClientId(id), false));
        driver.remove_all_clients();
    }

    /// Restarts a client with its remaining operations. Returns false if it is already running or
    /// was removed.
    pub(crate) fn start(&self, client: ClientId) -> bool {
        if let Some(commands) = self.commands_of(client) {
            return commands.set_down(client, false);
        }
        let runs = self
            .context
            .machine
            .is_running(self.context.machine.client_host(client.0));
        let task = self
            .driver
            .get()
            .filter(|_| !runs)
            .and_then(|driver| driver.restart(client));
        task.map(|task| self.boot(client, task)).is_some()
    }

    /// Restarts every client that was killed.
    pub(crate) fn start_all(&self) {
        (1..=self.context.plan.clients()).for_each(|id| _ = self.start(ClientId(id)));
    }
}
