//! Names the runs in which a sweep repeats a seed with the cure of a bug, to find those that it hides.

use crate::{
    bugs::BugKey,
    result::{MASKED, RunResult},
};

/// The text between a seed and the number of its rerun.
const INFIX: &str = "-masked";

/// The most reruns that follow from one seed.
const DEPTH_MAX: u32 = 3;

fn split(seed: &str) -> Option<(&str, u32)> {
    let (origin, depth) = seed.rsplit_once(INFIX)?;
    Some((origin, depth.parse().ok()?))
}

/// Returns whether `seed` is that of such a rerun.
pub fn is_masked(seed: &str) -> bool {
    split(seed).is_some()
}

/// Returns the seed of the rerun of `seed`, such as `7-masked1`, unless it has had enough.
pub fn masked_seed(seed: &str) -> Option<String> {
    let (origin, depth) = split(seed).unwrap_or((seed, 0));
    (depth < DEPTH_MAX).then(|| format!("{origin}{INFIX}{}", depth + 1))
}

impl RunResult {
    /// Records that `bugs` hid this failure in the run with the seed `origin`. `assumption` states how the
    /// plan differs from that one.
    pub fn note_hidden_by(&mut self, bugs: &[BugKey], origin: &str, assumption: &str) {
        let ids = Vec::from_iter(bugs.iter().map(BugKey::id)).join(" or ");
        let text = format!("the bug {ids} hid this one in seed {origin}, so {assumption}");
        self.notes.insert(MASKED.to_string(), text);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_has_a_limited_chain_of_reruns() {
        let chain = std::iter::successors(Some("7".to_string()), |it| masked_seed(it));
        assert_eq!(
            Vec::from_iter(chain),
            ["7", "7-masked1", "7-masked2", "7-masked3"]
        );
        assert!(is_masked("7-masked1") && !is_masked("7") && !is_masked("probe-masked"));
    }
}
