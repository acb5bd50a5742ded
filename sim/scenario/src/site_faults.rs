//! The file sites at which a search aims, and the faults that fit each.

use crate::{Scenario, SiteCause, model::Chain};
use squall_history::calls::{CallFilter, CallPoint, Callers, FileCall, Period, Side};

/// A kind of file operation that faults can aim at.
#[derive(Clone)]
pub(crate) struct Site {
    pub(crate) call: FileCall,
    /// The pattern for the file's path, or `None` for any file.
    pub(crate) path: Option<String>,
    pub(crate) cause: SiteCause,
    /// The number of client writes that make a node reach it.
    pub(crate) writes: u64,
    pub(crate) value_size: u64,
    /// The bytes of values that do so too, if it depends on them.
    pub(crate) bytes: Option<u64>,
    /// The role of the calling node, or `None` for any.
    pub(crate) on: Option<Callers>,
}

impl Site {
    /// Returns the pattern for the file's path.
    pub(crate) fn pattern(&self) -> &str {
        self.path.as_deref().unwrap_or("**")
    }

    /// Returns a name that distinguishes it from the other sites, whatever the role.
    pub(crate) fn name(&self) -> String {
        let period = match self.cause {
            SiteCause::Recovery => " in recovery",
            _ => "",
        };
        format!("{} {}{period}", self.call.name(), self.pattern())
    }

    /// Returns whether nearly every write reaches it.
    pub(crate) fn is_frequent(&self) -> bool {
        self.cause == SiteCause::Load && self.writes <= 4
    }

    /// Returns the filter that selects this side of the call.
    pub(crate) fn calls(&self, side: Side) -> CallFilter {
        let mut filter = CallFilter::new(CallPoint::File(side, self.call));
        filter.path = self.path.clone();
        filter.on = self.on;
        filter.during = Some(match self.cause {
            SiteCause::Recovery => Period::Recovery,
            _ => Period::Service,
        });
        filter
    }
}

/// Returns the calibrated sites that faults can wait for.
pub(crate) fn sites_of(scenario: &Scenario) -> Vec<Site> {
    let all = scenario
        .calibration()
        .into_iter()
        .flat_map(|calibration| &calibration.sites);
    let site = |site: &crate::Site| Site {
        call: site.call,
        path: Some(site.path.clone()),
        cause: site.cause,
        writes: site.writes,
        value_size: site.value_size,
        bytes: site.bytes,
        on: None,
    };
    all.filter(|site| reports(scenario, site.call))
        .map(site)
        .collect()
}

/// What happens at a site.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SiteFault {
    Crash,
    /// The call fails or, if it only changes a name, the next write or sync does.
    Error,
    /// The reads that follow are cut short, or fail.
    ReadError,
    Stall,
}

/// A fault at a site, which the seeds of a chain take in turn.
pub(crate) struct Combination {
    pub(crate) site: Site,
    pub(crate) fault: SiteFault,
}

impl SiteFault {
    pub(crate) const ALL: [SiteFault; 4] = [Self::Crash, Self::Error, Self::ReadError, Self::Stall];

    /// Returns the chain whose seeds take turns with this fault.
    pub(crate) fn chain(self) -> Chain {
        match self {
            SiteFault::Crash => Chain::CrashAtCall,
            SiteFault::Error | SiteFault::ReadError => Chain::DiskError,
            SiteFault::Stall => Chain::Stall,
        }
    }

    /// Returns whether the fault can show something at `site` that it would not show at another.
    pub(crate) fn fits(self, site: &Site) -> bool {
        let begins_step = !matches!(site.call, FileCall::Write | FileCall::Sync);
        match (self, site.cause) {
            (SiteFault::Crash | SiteFault::Error, _) => true,
            (_, SiteCause::Recovery | SiteCause::Shutdown) => false,
            (SiteFault::ReadError, _) if site.is_frequent() => site.call == FileCall::Sync,
            (SiteFault::ReadError, _) => begins_step,
            (SiteFault::Stall, cause) => cause == SiteCause::Load && !site.is_frequent(),
        }
    }
}

/// Returns whether faults can wait for this call. An in-process system reports only its syncs.
pub(crate) fn reports(plan: &Scenario, call: FileCall) -> bool {
    call == FileCall::Sync || plan.system_file().is_some()
}
