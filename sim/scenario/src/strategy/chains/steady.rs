//! The backbone of steady load, which is interrupted now and then.

use super::{policy::Demand, timeline::Timeline};
use crate::{Target, faults::build};

impl Timeline<'_> {
    /// Lets the service work, and then often restarts it or removes its leader.
    pub(super) fn steady(&mut self, demand: Demand, steps_clocks: bool) {
        let cycle = self.pace.cycle();
        match demand {
            Demand::Storage => {
                let writes = cycle * self.pick(&[1, 1, 2, 5]) / 4;
                self.rush(self.time_for(writes));
            }
            Demand::Contention => {
                let writes = self.pick(&[150, 300, cycle * 2]);
                // Stalls slow the service down.
                self.rush(self.time_for(writes) * 3 / 2);
            }
            Demand::Retries | Demand::Locks | Demand::Nothing => {
                let length = self.failovers(50, 250);
                self.wait(length);
            }
        }
        // A restart shows whether the files agree with the memory.
        match self
            .rng
            .below(if demand == Demand::Storage { 3 } else { 7 })
        {
            0 => self.stop(&Target::All),
            1 if steps_clocks => self.repeat_start_time(),
            1 | 2 => self.restart(&Target::All),
            3..=5 if self.nodes > 1 => {
                let length = self.failovers(110, 300);
                self.fill();
                self.outage(self.here(), &self.leader(), length);
                self.wait(length + self.pace.failover / 2);
            }
            _ => {}
        }
    }

    /// Starts the nodes twice at the same wall time, as on hosts without a battery-backed clock.
    fn repeat_start_time(&mut self) {
        let layers = std::mem::take(&mut self.layers);
        let first = self.now;
        self.aim_at_variant("same start time", "");
        self.add_now(build::restart(&Target::All));
        self.recover();
        self.work();
        self.jump(self.here(), &Target::All, -1, self.now - first);
        self.add_now(build::restart(&Target::All));
        self.recover();
        self.layers = layers;
    }
}
