//! Recovers the roles of a saved run whose plan has no `node_roles`, from the run's report.

use super::LoadedScenario;
use squall_scenario::RoleNodes;
use std::{fs, path::Path};

/// The files of a saved run that are plans.
const PLANS: [&str; 3] = ["plan.yaml", "plan.min.yaml", "regression.yaml"];

/// Returns the text of the plan at `path` with the reported roles as `node_roles`, if they are not
/// the current ones.
pub(super) fn with_changed_roles(path: &Path, loaded: &LoadedScenario) -> Option<String> {
    let source = &loaded.source;
    let has_key = source.lines().any(|line| line.starts_with("node_roles:"));
    if has_key || !PLANS.iter().any(|name| path.ends_with(name)) {
        return None;
    }
    let report = fs::read_to_string(path.with_file_name("report.txt")).ok()?;
    let list = report
        .lines()
        .find_map(|line| line.strip_prefix("roles       "))?;
    let reported = parse(list)?;
    let size = loaded.scenario.cluster.smallest();
    let roles = loaded.scenario.roles(size).into_iter();
    let current = roles.flat_map(|RoleNodes { role, nodes }| vec![role.name.as_str(); nodes.len()]);
    // The report does not describe a plan that was shrunk to fewer nodes.
    (reported.len() == size as usize && !current.eq(reported.iter().copied()))
        .then(|| format!("{source}\nnode_roles: {reported:?} # from report.txt\n"))
}

/// Returns the role of each node in `n1 db; n2, n3 web`, or in `n1 db; n2 web-1, n3 web-2`.
fn parse(list: &str) -> Option<Vec<&str>> {
    let mut all = Vec::new();
    for group in list.split("; ") {
        let nodes = Vec::from_iter(group.split(", "));
        let (_, name) = group.rsplit_once(' ')?;
        let role = match nodes[..] {
            [first, _, ..] if first.contains(' ') => name.rsplit_once('-')?.0,
            _ => name,
        };
        all.extend(vec![role; nodes.len()]);
    }
    Some(all)
}
