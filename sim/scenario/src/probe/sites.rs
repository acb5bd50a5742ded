//! Groups the file calls of probe runs into sites, and attributes each to a cause.

use super::{
    observed::ChangeSite,
    observed::{Change, Observed},
};
use crate::{Site, SiteCause};
use squall_history::calls::{FileCall, is_valid_pattern};
use std::{collections::BTreeMap, time::Duration};

/// The most sites of one cause. A service may name its files after keys.
const SITES_MAX: usize = 64;

/// The number of writes during which some nodes may still be starting.
const WARM_UP_WRITES: usize = 10;

/// The number of writes for each occurrence above which a site is not part of every write.
const RARE_WRITES: u64 = 15;

/// The factor by which large values must make a site more frequent, if it depends on their bytes.
const SPEED_UP: u64 = 4;

/// Adds a site, unless an earlier cause explains it. Triggers separate recovery from service, so a call
/// can be a site of both.
fn insert(sites: &mut Vec<Site>, new: Site) {
    let is_recovery = |site: &Site| site.cause == SiteCause::Recovery;
    let is_same = |old: &Site| {
        (old.call, &old.path, is_recovery(old)) == (new.call, &new.path, is_recovery(&new))
    };
    let count = sites.iter().filter(|old| old.cause == new.cause).count();
    if count < SITES_MAX && is_valid_pattern(&new.path) && !sites.iter().any(is_same) {
        sites.push(new);
    }
}

/// Adds the sites of the calls that `select` accepts. Those in a recovery have that as their cause.
pub(super) fn add(
    sites: &mut Vec<Site>,
    run: &Observed,
    cause: SiteCause,
    select: impl Fn(&Change) -> bool,
) {
    for change in run
        .changes
        .iter()
        .filter(|change| !change.is_scratch && select(change))
    {
        let ChangeSite { call, path } = change.site.clone();
        let cause = if change.in_recovery {
            SiteCause::Recovery
        } else {
            cause
        };
        insert(
            sites,
            Site {
                call,
                path,
                cause,
                writes: 0,
                value_size: 0,
                bytes: None,
            },
        );
    }
}

/// Adds the sites of a run that had steady load until `end`.
pub(super) fn add_load(sites: &mut Vec<Site>, run: &Observed, end: Duration, value_size: u64) {
    let Some(start) = run.acknowledged(WARM_UP_WRITES).or(run.acknowledged(1)) else {
        return;
    };
    let mut times: BTreeMap<_, BTreeMap<_, Vec<Duration>>> = BTreeMap::new();
    for change in &run.changes {
        if !change.in_recovery && !change.is_scratch && (start..end).contains(&change.at) {
            let of_site = times.entry(&change.site).or_default();
            of_site.entry(change.node).or_default().push(change.at);
        }
    }
    let period = |times: &Vec<Duration>| {
        let count = times.len() as u64;
        let total = run.writes_until(end);
        let until_last = run.writes_until(times[times.len() - 1]);
        let is_periodic = total - until_last <= 2 * until_last / count;
        (if is_periodic { until_last } else { total }) / count
    };
    // A call that occurs only at the beginning belongs to the forming of the cluster.
    let is_early = |at: &Duration| run.writes_until(*at) * 4 < run.writes_until(end);
    times.retain(|_, by_node| !by_node.values().flatten().all(is_early));
    for (site, by_node) in times {
        let ChangeSite { call, path } = site.clone();
        let writes = by_node.values().map(period).min().unwrap_or(1).max(1);
        let is_same =
            |old: &&mut Site| (old.call, &old.path, old.cause) == (call, &path, SiteCause::Load);
        let bytes = (value_size > 0).then_some(writes * value_size);
        match sites.iter_mut().find(is_same) {
            Some(old) => old.bytes = bytes.filter(|_| writes * SPEED_UP <= old.writes),
            None => insert(
                sites,
                Site {
                    call,
                    path,
                    cause: SiteCause::Load,
                    writes,
                    value_size,
                    bytes: None,
                },
            ),
        }
    }
}

fn rotations(sites: &[Site]) -> impl Iterator<Item = &Site> {
    sites.iter().filter(|site| {
        site.writes > RARE_WRITES && !matches!(site.call, FileCall::Write | FileCall::Sync)
    })
}

/// Returns the number of writes after which a node has added, replaced or discarded its files.
pub(super) fn cycle(sites: &[Site]) -> Option<u64> {
    rotations(sites).map(|site| site.writes).max()
}

/// Returns whether a node has replaced or discarded a file, and not only added one.
pub(super) fn has_compacted(sites: &[Site]) -> bool {
    rotations(sites).any(|site| site.call != FileCall::Create)
}
