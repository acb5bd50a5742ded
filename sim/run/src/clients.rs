//! The processes of clients, which may be killed and started again.

use crate::{driver::Driver, stage::Stage};
use squall_effect::PowerLoss;
use squall_history::ClientId;
use squall_machine::SimEnv;
use std::{
    future::Future,
    sync::{Arc, OnceLock},
};

/// The clients of a run, each on a host of its own.
pub(crate) struct Clients {
    stage: Arc<Stage>,
    driver: OnceLock<Driver<SimEnv>>,
}

impl Clients {
    pub(crate) fn new(stage: Arc<Stage>) -> Clients {
        Clients {
            stage,
            driver: OnceLock::new(),
        }
    }

    /// Starts these, which are the ones that are meant from now on.
    pub(crate) fn begin(&self, driver: Driver<SimEnv>) {
        driver.start(self.stage.plan.planned_workloads(), |ordinal, life| {
            self.boot(ClientId(ordinal), life)
        });
        self.driver.get_or_init(|| driver);
    }

    fn boot(&self, client: ClientId, life: impl Future<Output = ()> + Send + 'static) {
        let machine = &self.stage.machine;
        machine.boot(machine.client_host(client.0), |_| async move {
            life.await;
            Ok(())
        });
    }

    /// Kills one. False when it does not run.
    pub(crate) fn end(&self, client: ClientId, power_loss: bool) -> bool {
        let machine = &self.stage.machine;
        let ran = machine.end(
            machine.client_host(client.0),
            power_loss.then_some(PowerLoss::Chance),
        );
        if let (true, Some(driver)) = (ran, self.driver.get()) {
            driver.was_killed(client);
        }
        ran
    }

    /// Kills all that there are, for good.
    pub(crate) fn leave(&self) {
        let Some(driver) = self.driver.get().filter(|driver| !driver.has_ended()) else {
            return;
        };
        (1..=self.stage.plan.clients()).for_each(|id| _ = self.end(ClientId(id), false));
        driver.left();
    }

    /// Starts one, with what it was told before. False when it runs.
    pub(crate) fn start(&self, client: ClientId) -> bool {
        let runs = self
            .stage
            .machine
            .is_running(self.stage.machine.client_host(client.0));
        let life = self
            .driver
            .get()
            .filter(|_| !runs)
            .and_then(|driver| driver.goes_on(client));
        life.map(|life| self.boot(client, life)).is_some()
    }

    /// Starts every one that was killed.
    pub(crate) fn start_all(&self) {
        (1..=self.stage.plan.clients()).for_each(|id| _ = self.start(ClientId(id)));
    }
}
