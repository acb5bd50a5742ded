//! The table of the settings that seeds draw.
//!
//! A setting has a row for each *preset*: a key of `swarm` that draws it in its own way. `vary` and
//! `conditions` override the scenario's value. `chains` draw only the settings that are open, which
//! neither the file nor another preset determines.

mod chain_load;
mod cluster;
mod focus;
mod load;

use super::{
    chains::{Backbone, Shape},
    pace::Pace,
};
use crate::{
    model::{Chain, Condition, Layer, Scenario, Vary},
    site_faults::Combination,
    strategy::Draft,
};
use focus::{Chosen, Focus};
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

/// One way to draw a setting.
struct Setting {
    /// The path of the setting in a scenario.
    path: &'static str,
    preset: Preset,
}

#[rustfmt::skip]
const TABLE: &[Setting] = {
    use Preset::*;
    &[
        Setting { path: "cluster.nodes", preset: Varied(Vary::Size, cluster::size) },
        Setting { path: "cluster.shards", preset: Varied(Vary::Shards, cluster::shards) },
        Setting { path: "cluster.eager_elections", preset: Varied(Vary::Elections, cluster::elections) },
        Setting { path: "cluster.pre_vote", preset: Chains(cluster::chain_pre_vote) },
        Setting { path: "cluster.snapshot_every", preset: Varied(Vary::Snapshots, cluster::snapshots) },
        Setting { path: "cluster.network.latency", preset: Varied(Vary::Latency, cluster::latency) },
        Setting { path: "cluster.network.latency", preset: Under(Condition::Wan, 3, cluster::wide_area) },
        Setting { path: "cluster.network.latency", preset: Chains(cluster::chain_latency) },
        Setting { path: "cluster.network.bandwidth", preset: Under(Condition::SlowLinks, 2, cluster::slow_links) },
        Setting { path: "cluster.disk.sync", preset: Varied(Vary::Timeouts, cluster::sync_and_timers) },
        Setting { path: "cluster.disk.sync", preset: Under(Condition::SlowDisks, 3, cluster::slow_disks) },
        Setting { path: "cluster.disk.sync", preset: Chains(cluster::chain_sync) },
        Setting { path: "cpus", preset: Chains(cluster::chain_cpus) },
        Setting { path: "liveness.heal", preset: Varied(Vary::Heal, cluster::heal) },
        Setting { path: "liveness.within", preset: Chains(cluster::chain_deadline) },
        Setting { path: "clients.timeout", preset: Varied(Vary::ClientTimeout, cluster::client_timeout) },
        Setting { path: "clients.timeout", preset: Chains(cluster::chain_client_timeout) },
        Setting { path: "clients.sticky", preset: Varied(Vary::Sticky, cluster::sticky) },
        Setting { path: "clients.sticky", preset: Chains(cluster::chain_sticky) },
        Setting { path: "workloads", preset: Varied(Vary::Workloads, load::subset) },
        Setting { path: "workloads", preset: Chains(chain_load::subset) },
        Setting { path: "workloads.*.clients", preset: Varied(Vary::Clients, load::clients) },
        Setting { path: "workloads.*.keys", preset: Varied(Vary::Keys, load::keys) },
        Setting { path: "workloads.*.think", preset: Varied(Vary::Load, load::pace) },
        Setting { path: "workloads.*.mix", preset: Varied(Vary::Mix, load::mix) },
        Setting { path: "workloads.*.value_size", preset: Varied(Vary::ValueSize, load::value_size) },
        Setting { path: "workloads.*", preset: Chains(chain_load::arguments) },
    ]
};

/// Returns the settings that `vary` or a condition determines.
fn chosen_settings(plan: &Scenario) -> Chosen {
    let is_chosen = |row: &&Setting| match &row.preset {
        Preset::Varied(word, _) => plan.swarm.iter().any(|swarm| swarm.vary.0.contains(word)),
        Preset::Under(word, ..) => plan.swarm_shape.conditions.0.contains(word),
        Preset::Chains(_) => false,
    };
    Chosen(TABLE.iter().filter(is_chosen).map(|row| row.path).collect())
}

/// Returns the functions that draw a word of `swarm.vary`.
pub(super) fn varied(vary: Vary) -> impl Iterator<Item = DrawVaried> {
    TABLE.iter().filter_map(move |row| match row.preset {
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
        if let Preset::Under(word, odds, draw) = row.preset
            && word == condition
            && let Some(mut rng) = select(draft, condition, odds)
        {
            draw(&mut draft.plan, &mut rng);
        }
    }
}

/// Draws the condition `more-nodes`, unless the run has a `shape` that has no use for them.
pub(super) fn draw_size(draft: &mut Draft<'_>, shape: Option<&Shape>) {
    let mut binary = draft.plan.profile.binary.iter();
    let may_grow = binary.all(|binary| binary.lists_peers && binary.roles.is_empty())
        && (2..=5).contains(&draft.nodes);
    let is_useful = shape.is_none_or(|shape| match shape.backbone {
        Backbone::Rounds => !shape.holds_messages,
        Backbone::Steady => shape.main_layer() == Some(Layer::Actions),
        Backbone::Site | Backbone::Alone => shape.chain == Chain::Random,
    });
    if may_grow && is_useful && select(draft, Condition::MoreNodes, 3).is_some() {
        draft.nodes += 2;
    }
}

/// Draws the open settings for a run of this `shape`, and returns the run's pace.
pub(super) fn draw_open(
    draft: &mut Draft<'_>,
    shape: &Shape,
    due: Option<Combination>,
    rng: &mut SeededStream,
) -> Pace {
    let mut pace = Pace::of(&draft.plan, draft.nodes);
    pace.fault = due.as_ref().map(|due| due.fault);
    pace.due = due.map(|due| due.site);
    if let Some(site) = &pace.due {
        // Values of this size reach every site that depends on bytes within a few dozen writes.
        let bytes = pace.sites.iter().filter_map(|site| site.bytes).max();
        let padding = bytes.filter(|_| rng.ratio(3, 4)).unwrap_or(0) / 32;
        pace.value_size = site.value_size.max(padding);
    }
    let mut focus = Focus {
        pace,
        chosen: chosen_settings(&draft.plan),
        measured: draft.plan.cluster.clone(),
        nodes: draft.nodes,
        plan: &mut draft.plan,
        shape,
        rng,
    };
    for Setting { path, preset } in TABLE {
        if let Preset::Chains(draw) = preset
            && focus.chosen.is_open(focus.plan, path)
        {
            draw(&mut focus);
        }
    }
    focus.pace
}
