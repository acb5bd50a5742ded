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

/// Returns the seed of the rerun of `seed`, such as `7-masked1`, unless it has had enough. `is_masked` is
/// true if that run is a rerun itself.
pub fn masked_seed(seed: &str, is_masked: bool) -> Option<String> {
    let (origin, depth) = split(seed).filter(|_| is_masked).unwrap_or((seed, 0));
    (depth < DEPTH_MAX).then(|| format!("{origin}{INFIX}{}", depth + 1))
}

impl RunResult {
    /// Returns whether a sweep made this run to look behind a bug. The seed does not show that, because
    /// a saved plan keeps it.
    pub fn is_masked(&self) -> bool {
        self.notes.contains_key(MASKED)
    }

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
        let chain = std::iter::successors(Some("7".to_string()), |it| masked_seed(it, it != "7"));
        assert_eq!(
            Vec::from_iter(chain),
            ["7", "7-masked1", "7-masked2", "7-masked3"]
        );
        assert_eq!(
            masked_seed("7-masked3", false).unwrap(),
            "7-masked3-masked1"
        );
    }
}
