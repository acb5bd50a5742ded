//! The table of the settings that seeds draw.
//!
//! A setting has a row for each *preset*: a key of `swarm` that draws it in its own way. `vary` and
//! `conditions` override the scenario's value. `chains` draw only the settings that are open, which
//! neither the file nor another preset determines.

mod chain_load;
mod cluster;
mod load;

use super::pace::Pace;
use crate::{
    Cluster,
    model::{Chain, Condition, Scenario, Vary},
    plan::Draft,
    site_faults::{Site, SiteFault},
};
use squall_history::{SeededStream, stream};

type DrawVaried = fn(&mut Draft<'_>, &mut SeededStream);

enum Preset {
    /// A word in `swarm.vary`. Each has its own stream.
    Varied(Vary, DrawVaried),
    /// A word in `swarm.conditions`, which applies to one seed in this many.
    Under(Condition, u64, fn(&mut Scenario, &mut SeededStream)),
    /// `swarm.chains`. These rows share one stream, and are drawn in the order of the table.
    Chains(fn(&mut Focus<'_>)),
}

/// The path of each setting in a scenario, and one way to draw it.
#[rustfmt::skip]
const TABLE: &[(&str, Preset)] = {
    use Preset::*;
    &[
        ("cluster.nodes", Varied(Vary::Size, cluster::size)),
        ("cluster.shards", Varied(Vary::Shards, cluster::shards)),
        ("cluster.eager_elections", Varied(Vary::Elections, cluster::elections)),
        ("cluster.pre_vote", Chains(cluster::chain_pre_vote)),
        ("cluster.snapshot_every", Varied(Vary::Snapshots, cluster::snapshots)),
        ("cluster.network.latency", Varied(Vary::Latency, cluster::latency)),
        ("cluster.network.latency", Under(Condition::Wan, 3, cluster::wide_area)),
        ("cluster.network.latency", Chains(cluster::chain_latency)),
        ("cluster.network.bandwidth", Under(Condition::SlowLinks, 2, cluster::slow_links)),
        ("cluster.disk.sync", Varied(Vary::Timeouts, cluster::sync_and_timers)),
        ("cluster.disk.sync", Under(Condition::SlowDisks, 3, cluster::slow_disks)),
        ("cluster.disk.sync", Chains(cluster::chain_sync)),
        ("cpus", Chains(cluster::chain_cpus)),
        ("liveness.heal", Varied(Vary::Heal, cluster::heal)),
        ("liveness.within", Chains(cluster::chain_deadline)),
        ("clients.timeout", Varied(Vary::ClientTimeout, cluster::client_timeout)),
        ("clients.timeout", Chains(cluster::chain_client_timeout)),
        ("clients.sticky", Varied(Vary::Sticky, cluster::sticky)),
        ("clients.sticky", Chains(cluster::chain_sticky)),
        ("workloads", Varied(Vary::Workloads, load::subset)),
        ("workloads", Chains(chain_load::subset)),
        ("workloads.*.clients", Varied(Vary::Clients, load::clients)),
        ("workloads.*.keys", Varied(Vary::Keys, load::keys)),
        ("workloads.*.think", Varied(Vary::Load, load::pace)),
        ("workloads.*.mix", Varied(Vary::Mix, load::mix)),
        ("workloads.*.value_size", Varied(Vary::ValueSize, load::value_size)),
        ("workloads.*", Chains(chain_load::arguments)),
    ]
};

/// A run that concentrates on one chain, while its settings are drawn.
struct Focus<'f> {
    plan: &'f mut Scenario,
    chain: Chain,
    nodes: u32,
    pace: Pace,
    /// The cluster for which `pace` was first estimated.
    measured: Cluster,
    rng: &'f mut SeededStream,
}

/// Returns whether neither the file, `vary` nor a condition determines the setting at `path`.
fn is_open(plan: &Scenario, path: &str) -> bool {
    let is_chosen = |preset: &Preset| match preset {
        Preset::Varied(word, _) => plan.swarm.iter().any(|swarm| swarm.vary.0.contains(word)),
        Preset::Under(word, ..) => plan.swarm_shape.conditions.0.contains(word),
        Preset::Chains(_) => false,
    };
    !plan.stated.has(path) && !TABLE.iter().any(|row| row.0 == path && is_chosen(&row.1))
}

/// Like [`is_open`], for an argument of one kind of workload.
fn is_open_in(plan: &Scenario, kind: &str, key: &str) -> bool {
    [kind, "*"]
        .iter()
        .all(|kind| is_open(plan, &format!("workloads.{kind}.{key}")))
}

/// Returns the functions that draw a word of `swarm.vary`.
pub(super) fn varied(vary: Vary) -> impl Iterator<Item = DrawVaried> {
    TABLE.iter().filter_map(move |row| match row.1 {
        Preset::Varied(word, draw) if word == vary => Some(draw),
        _ => None,
    })
}

/// Returns the stream of a condition that the scenario lists, for one seed in `odds`.
pub(super) fn select(draft: &Draft<'_>, condition: Condition, odds: u64) -> Option<SeededStream> {
    let mut rng = stream(draft.seed, &format!("swarm condition {}", condition.name()));
    let is_listed = draft.plan.swarm_shape.conditions.0.contains(&condition);
    (is_listed && rng.below(odds) == 0).then_some(rng)
}

/// Draws the settings of a condition, if this seed has it.
pub(super) fn draw_condition(draft: &mut Draft<'_>, condition: Condition) {
    for row in TABLE {
        if let Preset::Under(word, odds, draw) = row.1
            && word == condition
            && let Some(mut rng) = select(draft, condition, odds)
        {
            draw(&mut draft.plan, &mut rng);
        }
    }
}

/// Draws the condition `more-nodes`, unless the run has a `chain` that has no use for them.
pub(super) fn draw_size(draft: &mut Draft<'_>, chain: Option<Chain>) {
    use Chain::*;
    let mut binary = draft.plan.profile.binary.iter();
    let may_grow = binary.all(|binary| binary.lists_peers && binary.roles.is_empty())
        && (2..=5).contains(&draft.nodes);
    let is_useful = matches!(
        chain,
        None | Some(Failover | StaleLeader | NextLeader | Election | Action | Random)
    );
    if may_grow && is_useful && select(draft, Condition::MoreNodes, 3).is_some() {
        draft.nodes += 2;
    }
}

/// Draws the open settings for a run that concentrates on `chain`, and returns the run's pace.
pub(super) fn draw_open(
    draft: &mut Draft<'_>,
    chain: Chain,
    due: Option<(Site, SiteFault)>,
    rng: &mut SeededStream,
) -> Pace {
    let mut pace = Pace::of(&draft.plan, draft.nodes);
    (pace.due, pace.fault) = due.unzip();
    if let Some(site) = &pace.due {
        // Values of this size reach every site that depends on bytes within a few dozen writes.
        let bytes = pace.sites.iter().filter_map(|site| site.bytes).max();
        let padding = bytes.filter(|_| rng.ratio(3, 4)).unwrap_or(0) / 32;
        pace.value_size = site.value_size.max(padding);
    }
    let mut focus = Focus {
        pace,
        measured: draft.plan.cluster.clone(),
        nodes: draft.nodes,
        plan: &mut draft.plan,
        chain,
        rng,
    };
    for (path, preset) in TABLE {
        if let Preset::Chains(draw) = preset
            && is_open(focus.plan, path)
        {
            draw(&mut focus);
        }
    }
    focus.pace
}
